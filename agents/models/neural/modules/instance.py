"""One torch module on one device, with its training, its sampling and its state."""

import math
from collections.abc import Iterator
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from types import SimpleNamespace
from typing import Any, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn

from ....activity import note_activity
from ...protocol import State
from ...seeding import has_accelerator, seeded_globals
from ..adapting.attributes import Snapshot, decoded, encoded
from ..adapting.moving import move_tensors
from ..population.guards import with_gradients
from ..population.layout import Layout, UnstackableError, layout_of
from ..population.member import TURNED_OFF, Member, Task
from ..population.stack import Values
from ..tensors import as_array
from ..trainer.adam import Adam
from ..trainer.devices import Placement
from ..trainer.modes import ModeSwitch
from ..trainer.trainer import Trainer
from . import contract
from .design import Design
from .jobs import MOST_SAMPLED, Sampling, Training
from .lightning import LightningSteps
from .randomness.draws import Draws

FEWEST_STACKED = 16
"""The number of modules from which they are stacked. Smaller games stay the same to the bit on all engines."""

_MOST_STACKED_WEIGHTS = 50_000
_MOST_STACKED_VALUES = 2**15
"""The sizes of a module and of its minibatch up to which a stack is faster than separate calls."""

_MOST_THREADED_WEIGHTS = 5_000_000
"""The size of a module up to which several may hold their activations and a copy of their state at once."""

_CACHED_VALUES, _FEWEST_SAMPLED = 2**16, 64
"""The values and the least number of rows that are sampled at once, so that activations stay in the CPU cache."""

_BETAS = 0.9, 0.99

_LABEL_HINT = "the labels go only to a parameter named y"


@final
class Instance:
    """A new module. It is created on the CPU and then moved, so that no weight depends on the device.

    Attributes:
        design, seed: the arguments.
        device: the device of the `placement`.
        network: the module.
        trainer: the object that runs it.
        member: its place in a population, or the reason for which it plays alone.
        has_own_stream: whether it uses `Draws`. That depends on the new module and the size of its game alone.
        most_sampled: the largest number of rows in one call of `sample`.
        may_run_beside_others: for each task, whether it may run in a thread beside other modules.
        is_new: whether it has neither been trained nor loaded a state.
        creates: whether its first step has created layers or other objects, or None before that step.
    """

    def __init__(self, design: Design, seed: int, placement: Placement) -> None:
        self.design = design
        self.seed = seed
        self.device = placement.device
        with seeded_globals(seed):
            self.network = design.build(seed, self.device)
        if has_accelerator() or self.device.type != "cpu":
            move_tensors(self.network, self.device)
        self._mode = ModeSwitch(self.network)
        self.trainer = Trainer(self.network, placement, self._mode, threads=design.threads)
        if design.method == "loss":
            self.trainer.adam = Adam((), _BETAS)
        # Neither the member nor the snapshot refers to this object, so that a replaced module is freed at once.
        read_layout = partial(_layout_of, self._mode, self.device)
        self.member = Member(self.trainer, read_layout, FEWEST_STACKED, design.obstacle)
        layout = self.member.layout_for("training")
        self._first_layout = layout
        self.has_own_stream = False
        is_large = False
        if layout is not None:
            too_large = _size_obstacle(design, layout) if self.device.type == "cpu" else None
            # The stream slows a small module that plays alone by up to a third.
            self.has_own_stream = too_large is not None or design.game_size >= FEWEST_STACKED
            is_large = too_large is not None and design.stacked
            if not design.stacked:
                self.member.obstacle = TURNED_OFF
            elif not self.has_own_stream:
                self.member.obstacle = f"the game has fewer than {FEWEST_STACKED} players"
            else:
                self.member.obstacle = too_large
        self.most_sampled = MOST_SAMPLED
        if self.has_own_stream and self.device.type == "cpu":
            cached_rows = max(_CACHED_VALUES // math.prod(design.shape), _FEWEST_SAMPLED)
            self.most_sampled = min(cached_rows, MOST_SAMPLED)
        self.may_run_beside_others: dict[Task, bool] = dict.fromkeys(("training", "sampling"), is_large)
        self.is_new = True
        self.creates: bool | None = None
        self._lightning: LightningSteps | None = None
        if design.method == "training_step":
            with self.trainer.running(seed):
                self._lightning = LightningSteps(self.network)
        self._is_double = any(p.dtype == torch.float64 for p in self.network.parameters())
        self._parameters: list[nn.Parameter] = []
        owner = SimpleNamespace(network=self.network, device=self.device)
        self._untrained = Snapshot(owner, {"device"}, saves_constants=True)

    def train(self, job: Training, *, is_alone: bool = True) -> dict[int, float]:
        """Takes the steps of a move, and returns the known losses by the number of their step.

        Unless the module `is_alone`, the global generators are neither reserved nor seeded for it.

        Raises:
            LossError, MemoryLimitError: see `Trainer.take_steps`.
            ValueError: the module has created parameters that could not be trained or stored.
        """
        self.is_new = False
        self.member.forget_layout()
        x, y, minibatches = map(self.tensor, (job.x, job.y, job.minibatches))
        seed = job.seed if is_alone else None
        draws = self._draws(job.seed, is_alone=is_alone)

        def own_step(k: int) -> Tensor | float | None:
            rows = minibatches[k]
            loss = self._call(x.index_select(0, rows), y.index_select(0, rows), k, job.size)
            self.complete()
            return loss

        def losses(k: int) -> Iterator[Tensor]:
            rows = minibatches[k]
            minibatch = x.index_select(0, rows), y.index_select(0, rows)
            with draws:
                loss = self.loss(self.network, *minibatch)
            yield loss
            self.complete()

        def update(k: int) -> None:
            self.trainer.adam.step(job.rates[k])

        if self.design.method == "loss":
            if self.creates is None:  # An object may arrive with gradients.
                self.network.zero_grad()
            known = self.trainer.descend(losses, update, job.size, seed=seed, taken=job.taken)
        else:
            known = self.trainer.take_steps(own_step, job.size, seed=seed, taken=job.taken)
        contract.require_same_parameters(self.network, self._parameters, by_identity=self.design.method == "loss")
        return known

    def sample(self, job: Sampling, *, is_alone: bool = True) -> NDArray[Any]:
        """Returns at least as many samples as the job asks for, `[n, *shape]`. `is_alone` is as for `train`."""
        self.member.forget_layout()
        draws = self._draws(job.seed, is_alone=is_alone)
        with self.trainer.running(job.seed if is_alone else None):
            return np.concatenate(
                [self._samples(self.network, classes, draws) for classes in job.chunks(self.most_sampled)]
            )

    def first_values(self, job: Training | Sampling, network: nn.Module, *, is_alone: bool = True) -> Values:
        """Returns the first samples of a job, or the loss and the gradients of its first step. Nothing is trained.

        Raises:
            UnstackableError: `is_alone` is false, and the module has used torch's global generator.
        """
        draws = self._draws(job.seed, is_alone=is_alone)
        with self.trainer.running(job.seed) if isinstance(job, Sampling) else self.trainer.training(job.seed):
            random_state = torch.get_rng_state()
            values = self._first_values(job, network, draws)
            if not is_alone and not torch.equal(random_state, torch.get_rng_state()):
                raise UnstackableError("they draw with a rare function of torch, or in compiled code")
        return values

    def loss(self, network: nn.Module, x: Tensor, y: Tensor) -> Tensor:
        """Returns the mean loss of a minibatch under this module, or under a copy of it."""
        return contract.mean_loss(network, x, self.design.labels(y))

    def draw(self, network: nn.Module, y: Tensor) -> Tensor:
        """Returns one sample for each class from this module, or from a copy of it."""
        note_activity()
        return contract.samples(network, len(y), self.design.labels(y), self.design.shape)

    def tensor(self, values: NDArray[Any]) -> Tensor:
        """Returns integers as int64, and floats in the precision of the module, on its device."""
        if values.dtype.kind != "f":
            return torch.from_numpy(values.astype(np.int64)).to(self.device)
        return torch.from_numpy(values).to(self.device, torch.float64 if self._is_double else torch.float32)

    def complete(self, *, may_create: bool = True) -> None:
        """Takes over the layers, optimisers and other objects that the module has created in its first step."""
        if self.creates is not None:
            return
        self.is_new = False
        self.creates = may_create and self._untrained.adopt()
        self._parameters = list(self.network.parameters())
        if self.design.method == "loss":
            self.trainer.adam.parameters = [*self._parameters]

    def _draws(self, seed: int, *, is_alone: bool) -> AbstractContextManager[Any]:
        return Draws(seed, is_alone=is_alone) if self.has_own_stream else nullcontext()

    def _first_values(self, job: Training | Sampling, network: nn.Module, draws: AbstractContextManager[Any]) -> Values:
        if isinstance(job, Sampling):
            return [self._samples(network, job.chunks(self.most_sampled)[0], draws)]
        rows = job.minibatches[0]
        minibatch = self.tensor(job.x[rows]), self.tensor(job.y[rows])
        with draws:
            loss = self.loss(network, *minibatch)
        return with_gradients(loss, network)

    def _samples(self, network: nn.Module, classes: NDArray[Any], draws: AbstractContextManager[Any]) -> NDArray[Any]:
        y = self.tensor(classes)
        with torch.no_grad(), draws:
            drawn = self.draw(network, y)
        return as_array(drawn)

    # --- trials -------------------------------------------------------------------------------------------------------

    def try_step(self, seed: int) -> list[Tensor | float | None]:
        """Takes a step on uniform noise, or else on random bits, and returns its loss in a list, if either is accepted.

        Raises:
            ContractError: the step shows that the module does not fit the data.
        """
        design = self.design
        noise = np.random.default_rng(seed).random((design.batch, *design.shape))
        if "vocab_size" in design.known:
            noise = (noise * design.known["vocab_size"]).astype(np.int64)
        y = self.tensor(self.trial_classes(len(noise)))
        call = f"{design.name}.{design.method}(x{', y' if design.is_conditional else ''})"
        call += f" with x of the shape {noise.shape}"
        if design.is_conditional:
            call += f" and y below {design.known['classes']}"
        losses: list[Tensor | float | None] = []

        def attempt(x: NDArray[Any]) -> None:
            losses.append(self._call(self.tensor(x), y, 0, 1))

        with self.trainer.training(seed):
            if not contract.tried(partial(attempt, noise), call, _LABEL_HINT):
                contract.tried(partial(attempt, noise.round()), call, _LABEL_HINT)
        if design.method == "loss":
            if losses:
                contract.require_gradients(self.network)
            self.network.zero_grad()
        return losses

    def trial_classes(self, n: int) -> NDArray[np.int64]:
        """Returns n classes, of which the first is the largest."""
        return np.resize(np.arange(self.design.known["classes"])[::-1], n)

    def _call(self, x: Tensor, y: Tensor, k: int, steps: int) -> Tensor | float | None:
        """Lets the module take step k of a move with its own optimisers, or else computes its gradients."""
        if self._lightning is not None:
            return self._lightning.step(x, y, k, steps)
        if self.design.method == "train_step":
            return contract.own_step(self.network, x, self.design.labels(y))
        loss = self.loss(self.network, x, y)
        loss.backward()  # type: ignore[no-untyped-call]
        return loss.detach()

    # --- state --------------------------------------------------------------------------------------------------------

    def state(self) -> State:
        """Returns the values of the module and of its optimisers.

        Raises:
            ValueError: training has created an object that a checkpoint cannot hold.
        """
        parameters = dict(self.network.named_parameters())
        gradients = {name: p.grad for name, p in parameters.items() if p.grad is not None and not p.grad.is_sparse}
        has_adam = self.design.method == "loss" and self.creates is not None
        state = {
            "changes": self._untrained.saved_tensors() if self._is_as_built else self._untrained.saved_changes(),
            "adam": self.trainer.adam.packed() if has_adam else None,
            "extra": self._extra_state(),
            "creates": self.creates,
            "seed": self.seed,
            "trainable": [p.requires_grad for p in parameters.values()],  # A GAN may leave a network frozen.
            "gradients": encoded(gradients),
        }
        return state if self._lightning is None else state | {"lightning": self._lightning.state()}

    def load_in_place(self, state: State) -> bool:
        """Restores a result of `state()` with the same seed, if only the values of tensors differ from that state.

        The module then continues like a new one that has loaded the state, but keeps its row in a population.

        Returns:
            Whether the state was loaded. If not, nothing has changed.
        """
        member = self.member
        is_only_stacked = member.obstacle is None and member.samples_alone is None and not member.is_exposed
        if not (self.is_new or is_only_stacked) or not self._is_as_built or self.creates:
            return False
        if state.get("creates", True) is not False or any(map(state.get, ("extra", "buffers", "gradients"))):
            return False
        parameters = list(self.network.parameters())
        if [one.requires_grad for one in parameters] != list(state["trainable"]):
            return False
        pairs = self._untrained.matching_tensors(state["changes"])
        if pairs is None:
            return False
        self.complete(may_create=False)
        self.trainer.adam.load_packed(state["adam"])
        with torch.no_grad():
            for tensor, values in pairs:
                tensor.copy_(values)
        for parameter in parameters:
            parameter.grad = None
        member.start_over()
        return True

    def load(self, state: State) -> None:
        """Restores a result of `state()` in a new instance with the seed of that state."""
        self.is_new = False
        creates = state.get("creates", True)
        if creates:
            self._untrained.copy_constants()  # The step may change tensors that a state of an older format lacks.
            self.try_step(self.seed)
        if creates is not None:
            self.complete(may_create=creates)
        self._untrained.load_changes(state["changes"])
        if self.trainer.adam.parameters:
            self.trainer.adam.load_packed(state["adam"])
        if self._lightning is not None and "lightning" in state:
            self._lightning.load(state["lightning"])
        if extra := state.get("extra"):
            entries = self.network.state_dict()
            entries.update({name: decoded(value, torch.device("cpu")) for name, value in extra.items()})
            self.network.load_state_dict(entries)
            move_tensors(self.network, self.device)
        for name, saved in state.get("buffers", {}).items():  # A state may hold constant buffers apart.
            if not np.array_equal(as_array(values := self.network.get_buffer(name)), saved):
                values.detach().copy_(torch.as_tensor(np.array(saved)))
        for parameter, flag in zip(self.network.parameters(), state["trainable"], strict=True):
            parameter.requires_grad = bool(flag)
        gradients = decoded(state.get("gradients", {}), self.device)
        for name, parameter in self.network.named_parameters():
            parameter.grad = torch.empty_like(parameter).copy_(gradients[name]) if name in gradients else None
        self.member.forget_layout()

    @property
    def _is_as_built(self) -> bool:
        """Whether the module is known to hold its first tensors and plain values, so that only their values differ."""
        return self._first_layout is not None and self.member.is_known_to_have(self._first_layout)

    def _extra_state(self) -> State:
        """Returns the entries of the module's `state_dict` that a snapshot does not see, as plain values."""
        parts = self.network.modules()
        seen = {id(one) for part in parts for one in (*part._parameters.values(), *part._buffers.values())}
        entries = self.network.state_dict(keep_vars=True)
        return {name: encoded(value) for name, value in entries.items() if id(value) not in seen}


def _layout_of(mode: ModeSwitch, device: torch.device) -> Layout:
    """Returns the present layout of a module, or raises `UnstackableError` if it must always be computed alone."""
    if device.type not in ("cpu", "cuda"):
        raise UnstackableError(f"they are on the device {device.type}")
    if any(type(part).train is not nn.Module.train for part in mode.network.modules()):
        raise UnstackableError("a layer has its own method train")
    layout = layout_of(mode.network)
    if sum(map(Tensor.numel, layout.tensors)) > _MOST_THREADED_WEIGHTS:
        raise UnstackableError(f"they have more than {_MOST_THREADED_WEIGHTS:,} weights")
    return layout._replace(key=layout.key + repr(mode.fixed_names).encode())


def _size_obstacle(design: Design, layout: Layout) -> str | None:
    """Returns why a stack of such modules would be slower than separate calls, or None."""
    if sum(map(Tensor.numel, layout.trained)) > _MOST_STACKED_WEIGHTS:
        return f"they have more than {_MOST_STACKED_WEIGHTS:,} weights"
    if design.batch * math.prod(design.shape) > _MOST_STACKED_VALUES:
        return f"a minibatch has more than {_MOST_STACKED_VALUES:,} values"
    if sum(map(Tensor.numel, layout.tensors)) > 2 * _MOST_STACKED_WEIGHTS:
        return "their frozen weights and buffers are too large"
    return None
