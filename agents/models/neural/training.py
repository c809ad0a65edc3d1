"""The base class of PyTorch models. It trains them on weighted sources, and samples from them.

Before the first step under a privacy budget, trials on invented rows refuse code that writes row values into the
network or the generated rows, or that lets one row change the losses of others. Beside weights and buffers, checkpoints
then hold only the attributes that did not depend on the rows in these trials.
"""

import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from functools import cached_property
from typing import Any, ClassVar, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn

from ....games import Batch, Privacy, Space
from ....games.model_hooks import Computation
from ....games.model_traits import ModelTags
from ....games.privacy import PrivacyError
from ....topology._support.values.mappings import without
from ..accounting import PrivacyPlan
from ..encoding import Encoding
from ..protocol import Source, State, require_at_least
from ..sampling import PrivateMinibatches, minibatches
from ..schedule_accounting import ScheduleAccountant, StepAccountant, dp_sgd_accountant
from ..seeding import seed_of, seeded_globals
from .adapting.attributes import Path, Snapshot
from .adapting.side_effects import require_no_side_channel, require_rows_apart
from .population.layout import Layout, UnstackableError, layout_of
from .population.member import TURNED_OFF, Member
from .stacked_models import FEWEST, Answers, run_in_stacks
from .steps import PrivateSteps, RowLosses, SourceRows
from .tensors import Rows, TorchStream, as_array, to_batch, torch_stream
from .trainer.adam import Adam
from .trainer.devices import Placement, choose_device
from .trainer.errors import MemoryLimitError, is_out_of_memory
from .trainer.modes import TrainingMode
from .trainer.trainer import Losses, Trainer
from .trainer.weights import learned_tensors, load_arrays

_INTERNAL = {
    *("accountant", "_mode", "_trainer", "_private", "_query", "device_as_given", "_row_encoding"),
    *("_member", "_settings_key", "_untrained_values", "_harmless_paths", "_pace", "_taken"),
}
"""The attributes of `TorchModel` that are neither settings of a model nor changed by its subclass."""

_COMPARED = (str, int, float, tuple, type(None), Space, torch.device)
"""The types of the attributes that count as settings."""


class TorchModel[Net: nn.Module](ABC):
    """The base class of generative models with a PyTorch network.

    The network is trained by Adam, optionally with DP-SGD.

    A subclass provides the network, its losses on a minibatch (`losses`), and sampling (`draw` or `generate`). One call
    of `learn` takes `steps` Adam steps, each on a minibatch that is sampled from the sources in proportion to their
    weights.

    The network is in training mode only during these steps. Layers that `make` returns in evaluation mode stay in that
    mode. The global generators of torch, NumPy and Python are seeded from `rng`, so `losses` and `draw` may use them.

    `state` also holds the frozen parameters and the attributes that training has changed, such as averaged weights. To
    find them, the model keeps a copy of their initial values. Modules must exist before training.

    Arguments:
        space: the variables.
        make: a function that creates the network on the CPU.
        parts: divides the network into the parts that are trained on private rows. It maps the name of each part to the
            prefixes of that part's parameter names. With DP-SGD, the gradient of each part is clipped separately. By
            default the whole network is one part, named `all`.
        batch: the batch size.
        steps: the number of gradient steps per call of `learn`.
        warmup: the number of gradient steps in the first call of `learn`, or None to use `steps`. In that call a player
            trains only on its private rows, before it sends anything. This option cannot be combined with a privacy
            budget.
        rate: the learning rate.
        decay: the number of steps after which the learning rate has halved (it decays like 1/t); None for no decay.
        restart: whether the learning rate is reset to `rate` after the warm-up, when the first messages arrive. It has
            no effect without `warmup` and `decay`.
        anew: whether each call of `learn` retrains from the initial weights, like the first call. It cannot be combined
            with a privacy budget.
        epochs: the number of epochs per call of `learn`. An epoch samples as many rows as the sources have in
            total, from each source in proportion to its weight. If given, this option replaces `steps` and `warmup`. It
            cannot be combined with a privacy budget.
        chunk: the number of rows per forward pass. The gradients of a minibatch are accumulated over such chunks, so
            that on a CPU the activations stay in the cache.
        seed: the seed of the initial weights.
        device: `auto`, `cpu`, `cuda`, …. `auto` selects a CUDA device if there is one.
        threads: the number of threads per CPU operation.
        stacked: whether eight or more built-in networks may run as one stacked network on the CPU.
        privacy: the differential privacy budget of the private rows; None for no privacy. With a budget, the private
            rows are used only through `PrivateSteps`, provided that `losses` only passes them on to its `RowLosses`.
            The first call of `learn` tests this on invented rows, but cannot detect every other use.
        plan: the planned training, from which the noise is calibrated; None if `privacy` specifies the noise.
            With calibrated noise, the model takes only the planned steps, at no more than the planned sampling rates.

    Attributes:
        network, space, batch, chunk, device, threads: the network that `make` created, and the values of the arguments
            with the same names.
        accountant: the privacy accountant, or None without a budget. Setting it to None disables privacy.

    Raises:
        PrivacyError: the network mixes information across rows; see also `GradientAccountant`.
        ValueError: a numeric option is out of range, or the device is not available.

    >>> from nashgossip.games import Variable
    >>> class Normal(TorchModel):
    ...     "A normal distribution of unknown mean μ and variance 1."
    ...     def losses(self, minibatch, stream):
    ...         x = torch.cat([part.rows["x"] for part in minibatch])
    ...         yield RowLosses(lambda rows: (rows["x"] - self.network["mean"]).square().sum(1) / 2, {"x": x})
    ...     def generate(self, n, rng):
    ...         mean = self.network["mean"].detach().cpu().numpy()
    ...         return self.space.batch({"x": mean + rng.standard_normal((n, 2))})
    >>> space = Space((Variable("x", "real", (2,)),))
    >>> model = Normal(space, lambda: nn.ParameterDict({"mean": torch.zeros(2)}), steps=200, rate=0.05)
    >>> model.learn([Source(space.batch({"x": np.full((50, 2), 3.0)}), 1.0)], np.random.default_rng(0))
    >>> model.generate(1000, np.random.default_rng(1))["x"].mean(axis=0).round().tolist()
    [3.0, 3.0]
    """

    model_tags = ModelTags(privacy="steps")
    space: Space
    stratifies: bool = False
    """Whether `generate` supports stratified sampling.

    Set it to True if the model draws every array of random numbers with the rows along the first axis.
    """

    _changes_only_by_gradients: ClassVar[bool] = False
    """Whether frozen parameters and attributes are known to stay constant, so that no copy of them is needed."""

    def __init__(
        self,
        space: Space,
        make: Callable[[], Net],
        *,
        parts: Mapping[str, tuple[str, ...]] | None = None,
        batch: int = 100,
        steps: int = 20,
        warmup: int | None = None,
        rate: float = 1e-3,
        decay: float | None = None,
        restart: bool = False,
        anew: bool = False,
        epochs: float | None = None,
        chunk: int = 250,
        seed: int = 0,
        device: str = "auto",
        threads: int = 1,
        stacked: bool = True,
        privacy: Privacy | None = None,
        plan: PrivacyPlan | None = None,
    ) -> None:
        if privacy is not None and not privacy.finite:
            privacy = None
        if privacy is not None and (warmup is not None or epochs is not None or anew):
            raise ValueError(
                "warmup, epochs and anew cannot be used with a privacy budget, which counts `steps` per call and pays "
                "for each step once; leave them out"
            )
        if epochs is not None and not 0 < epochs < math.inf:
            raise ValueError(f"epochs is {epochs}, expected a number above 0")
        restart_at = warmup if restart else None
        warmup = steps if warmup is None else warmup
        require_at_least(1, batch=batch, steps=steps, warmup=warmup, chunk=chunk, threads=threads)
        if not 0 < rate < math.inf:
            raise ValueError(f"rate is {rate}, expected a finite learning rate above 0")
        self.space = space
        self.device, self.device_as_given = choose_device(device), str(device)
        self.batch, self.chunk = batch, chunk
        self.threads, self._steps, self._warmup = threads, steps, warmup
        with seeded_globals(seed):
            self.network = make()
        self.network.to(self.device)
        self._mode = TrainingMode(self.network, type(self))
        self._trainer = Trainer(self.network, Placement(self.device), self._mode, threads=threads)
        self._trainer.adam = Adam(p for p in self.network.parameters() if p.requires_grad)
        self._pace = rate, decay, restart_at
        self._taken = 0
        self._first = self._trained_state() if anew else None
        self._epochs = epochs
        self._member = Member(self._trainer, self._layout, FEWEST, None if stacked else TURNED_OFF)
        self._member.is_exposed = True
        self.accountant: StepAccountant | None = None
        self._private: PrivateSteps | None = None
        self._row_encoding = Encoding()
        self._harmless_paths: set[Path] | None = None
        if privacy is not None:
            self.accountant = dp_sgd_accountant(privacy, None if plan is None else plan.schedule(batch, steps))
            with self._mode.training():
                self._private = PrivateSteps(self.network, parts or {"all": ("",)}, self.accountant)
            with suppress(AttributeError):  # A subclass may set attributes later. `learn` then detects the fault.
                require_rows_apart(self, self._trial_losses, _INTERNAL)

    @abstractmethod
    def losses(self, minibatch: Sequence[SourceRows], stream: Any) -> Iterator[RowLosses]:
        """Yields the losses of a minibatch. A gradient step minimises the sum of these losses.

        Arguments:
            minibatch: the rows of each source.
            stream: the random stream, for `tensors.uniform` and `tensors.normal`. A model may also pass the stream
                directly to torch.
        """

    def draw(self, n: int, stream: TorchStream) -> Rows:
        """Samples n new rows as tensors, which `generate` converts to a batch.

        Floats are clipped to the range of their variable, and are valid for discrete variables too. A bit is sampled
        with the given probability, a count is rounded up or down at random, and a category is rounded.
        """
        raise NotImplementedError(f"{type(self).__name__} needs a method `draw` or `generate`")

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n new rows over `space`.

        Raises:
            MemoryLimitError: the device has too little memory for `chunk` rows at a time.
        """
        stream = torch_stream(rng, self.device)
        if n == 0:
            return self.space.empty()
        try:
            with torch.no_grad(), self._running(stream):
                return to_batch(self.space, self._row_encoding, self.draw(n, stream), rng)
        except Exception as error:
            if not is_out_of_memory(error):
                raise
            raise MemoryLimitError(
                "memory ran out while rows were drawn; reduce the model's option chunk, or the length of texts "
                "(data.options.length)"
            ) from error

    @property
    def steps(self) -> int:
        """The number of gradient steps taken so far."""
        return self._taken

    def planned_steps(self, moves: int) -> int | None:
        """Returns the total number of gradient steps that the model takes in a run of `moves` moves.

        The result is None if the option `epochs` is set, because the number then depends on the received rows.
        """
        if self._epochs is not None:
            return None
        return self._warmup + moves * (self._steps if self._first is None else self._warmup)

    @final
    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Takes gradient steps on minibatches from the sources.

        With a privacy budget, this method takes only as many steps as the remaining budget allows, which may be none.

        Raises:
            LossError: a loss was not finite. The model is left unchanged.
            MemoryLimitError: memory ran out. The model is left unchanged.
            PrivacyError: with a privacy budget, `losses` was found to use private rows outside of DP-SGD.
        """
        self._member.has_played = True
        before = self._other_state()
        try:
            if self.accountant is not None:
                self._row_encoding.disable(has_budget=True)
            self._row_encoding.fit(sources)
            if self._private is not None and self.accountant is not None and any(source.own for source in sources):
                self._learn_privately(self._private, sources, rng)
            else:
                self._learn_openly(sources, rng)
        except Exception:
            self._load_other_state(before)
            raise

    def _learn_openly(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        stream = torch_stream(rng, self.device)
        steps = self._next_steps
        if self._epochs is not None:
            steps = max(1, round(self._epochs * sum(len(s.batch) for s in sources if s.weight > 0) / self.batch))
        picks = list(minibatches(sources, self.batch, steps, rng))

        def losses(k: int) -> Iterator[Tensor]:
            for each in self.losses(self._minibatch(sources, picks[k]), stream):
                yield from each.sums(self.batch, self.chunk)

        if self._first is None:
            self._train(losses, steps, stream)
            return
        before = self._trained_state()  # a failed call would otherwise restore only the initial weights
        self._untrained_values.undo()
        self._load_trained_state(self._first)
        try:
            self._train(losses, steps, stream)
        except Exception:
            self._load_trained_state(before)
            raise

    def get_parameters(self) -> dict[str, NDArray[Any]]:
        """Returns each trainable parameter once, and the floating-point buffers, by name."""
        learned = learned_tensors(self.network)
        return {name: as_array(values) for name, values in learned.items() if values.is_floating_point()}

    def buffer_names(self) -> set[str]:
        """Returns the names under which `get_parameters` may return buffers, such as batch statistics."""
        return {name for name, _ in self.network.named_buffers()}

    def set_parameters(self, parameters: Mapping[str, NDArray[Any]]) -> None:
        """Sets the parameters, given in the form that `get_parameters` returns."""
        self._row_encoding.disable(has_budget=self.accountant is not None)  # Each player would have other units.
        own = learned_tensors(self.network)  # its tensors share memory with the network
        with torch.no_grad():
            for name, values in parameters.items():
                own[name].copy_(torch.as_tensor(np.asarray(values)))

    @final
    def state(self) -> State:
        """Returns the state of the network, the optimiser, the changed attributes and any privacy accountant."""
        spent = {} if self.accountant is None else {"privacy": self.accountant.state()}
        return {**self._trained_state(), **self._other_state(), **spent}

    @final
    def load(self, state: State) -> None:
        """Restores a result of `state()`. This model then continues exactly like the saved model.

        Raises:
            ArchitectureError: the saved model had a different network.
            PrivacyError: only one of the two models has a privacy budget.
        """
        if ("privacy" in state) != (self.accountant is not None):
            raise PrivacyError("only one of the state and this model has privacy; use the original privacy settings")
        self._load_other_state(state)  # It comes first, because training may have created buffers.
        self._load_trained_state(state)
        if isinstance(self.accountant, ScheduleAccountant) and self._private is not None:
            self.accountant = self._private.accountant = self.accountant.for_state(state["privacy"])
        if self.accountant is not None:
            self.accountant.load(state["privacy"])

    @property
    def kind(self) -> Hashable:
        """The key by which model calls are batched. Eight or more models with equal keys run as one stacked network.

        Keys are equal if the models have the same settings and the same network, and will take the same number of
        steps in their next call of `learn`. Only built-in networks that implement `draw` are stacked, and only without
        a privacy budget, `epochs` and `anew`. The key of other models is None.
        """
        layout = self._member.layout_for("training")
        if layout is None:
            return None
        return self._settings_key, layout.key, self._next_steps

    @cached_property
    def _settings_key(self) -> Hashable:
        return type(self), tuple(self._plain_settings().items()), self._pace

    def _layout(self) -> Layout:
        if self.accountant is not None or self._epochs is not None or self._first is not None:
            raise UnstackableError("they have a privacy budget, or the option epochs or anew")
        if self.device.type != "cpu":
            raise UnstackableError("they are on a GPU")
        if not self._mode.stackable or type(self).generate is not TorchModel.generate:
            raise UnstackableError("this kind of network cannot be stacked")
        return layout_of(self.network)

    def _computation(self) -> Computation | None:
        return self._member.computation()

    def _plain_settings(self) -> dict[str, Any]:
        attributes = without(vars(self), *_INTERNAL)
        return {name: value for name, value in attributes.items() if isinstance(value, _COMPARED)}

    @final
    def at_once(self, method: str, models: Sequence[TorchModel[Any]], requests: Sequence[tuple[Any, ...]]) -> Answers:
        """Calls `learn` or `generate` for several models at once, by running their networks as one batched network.

        See `Batchable.at_once` for the arguments and the result.
        """
        return run_in_stacks(method, models, requests)

    @property
    def _next_steps(self) -> int:
        """The number of gradient steps in the next call of `learn`."""
        return self._steps if self._taken and self._first is None else self._warmup

    def _train(self, losses: Losses, steps: int, stream: torch.Generator) -> None:
        def update(k: int) -> None:
            self._trainer.adam.step(self._rate_at(self._taken + k))

        with self._trainer.undoing_failure():
            self._trainer.descend(losses, update, steps, seed=self._seed_of(stream), taken=self._taken)
        self._taken += steps

    def _rate_at(self, step: int) -> float:
        """Returns the learning rate; see Loshchilov & Hutter, *SGDR*, 2017, for the restart."""
        rate, decay, restart = self._pace
        since = step if restart is None or step < restart else step - restart
        return rate if decay is None else rate / (1 + since / decay)

    def _running(self, stream: torch.Generator | None = None) -> AbstractContextManager[None]:
        """Prepares for calls of the network within the block; see `Trainer.running`. `stream` is not advanced."""
        return self._trainer.running(None if stream is None else self._seed_of(stream))

    def _seed_of(self, stream: torch.Generator) -> int | None:
        """Returns a seed for the global generators, or None if the model cannot use them."""
        return seed_of(stream.initial_seed()) if self._mode.may_be_random else None

    def _trained_state(self) -> State:
        """Returns the parameters, the number of steps and Adam's moments."""
        arrays = {name: as_array(tensor) for name, tensor in learned_tensors(self.network).items()}
        return {"module": arrays, "steps": self._taken, "moments": self._trainer.adam.moments()}

    def _load_trained_state(self, state: State) -> None:
        load_arrays(self.network, state["module"])
        self._taken = int(state["steps"])
        self._trainer.adam.load_moments(state["moments"])

    @cached_property
    def _untrained_values(self) -> Snapshot:
        """The values that `_trained_state` lacks, from before the first training or loading."""
        if self._private is not None:
            _ = self._query  # It is fixed now too, so that a restored model draws the same noise.
        ignored = {*_INTERNAL, "_first", *(f"network.{name}" for name in learned_tensors(self.network))}
        return Snapshot(self, ignored | set(vars(self)) if self._changes_only_by_gradients else ignored)

    def _other_state(self) -> State:
        """Returns the parts of the state that `_trained_state` and the accountant lack. Empty parts are left out."""
        attributes = self._untrained_values.saved_changes(self._may_store)
        parts = {"attributes": attributes, "scales": self._row_encoding.state()}
        return {name: part for name, part in parts.items() if part}

    def _may_store(self, path: Path) -> bool:
        """Returns whether a change is stored. After DP-SGD, only weights and what trials found harmless are."""
        if self._harmless_paths is None or path in self._harmless_paths:
            return True
        owner = getattr(self, path[0], None)
        return isinstance(owner, nn.Module) and ".".join(path[1:]) in owner.state_dict()

    def _load_other_state(self, state: State) -> None:
        self._untrained_values.load_changes(state.get("attributes", ()))
        # A trained model without scales has learned the unchanged values.
        self._row_encoding.load(state.get("scales", None if state.get("steps") else {}))

    def _learn_privately(self, private: PrivateSteps, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Takes DP-SGD steps. They are charged to the budget in advance, and a failed step is not refunded."""
        if self._harmless_paths is None and self._mode.runs_users_code:
            self._harmless_paths = require_no_side_channel(self, self._trial_losses, _INTERNAL)
        filled = PrivateMinibatches(sources, self.batch, private.accountant.max_rate)
        coins, stream = private.streams(filled, self._steps, rng, self.device, (self._query, self._trained_state()))
        steps = private.accountant.affordable(filled.rate, self._steps)
        if steps == 0:
            return
        private.accountant.spend(filled.rate, steps)
        picks = filled.picks(steps, coins)

        def losses(k: int) -> Iterator[Tensor]:
            minibatch = self._minibatch(sources, picks[k], expected=filled.size)
            return private.losses(self.losses(minibatch, stream), filled.size, self.chunk, stream)

        self._train(losses, steps, stream)

    @cached_property
    def _query(self) -> object:
        """The settings that determine the gradients of the private rows, given the weights of the network."""
        settings = without(self._plain_settings(), "chunk", "device", "threads")
        layers = [(name, type(layer).__name__, layer.extra_repr()) for name, layer in self.network.named_modules()]
        implementation = next(base for base in type(self).__mro__ if not _is_empty(base))
        return implementation.__name__, settings, layers, self._pace

    def _minibatch(
        self, sources: Sequence[Source], picks: Sequence[NDArray[np.int64]], *, expected: int = 0
    ) -> list[SourceRows]:
        """Builds a minibatch from the rows that `picks` selects from each source.

        `expected` is the expected batch size if the model trains with DP-SGD, and 0 otherwise.
        """
        minibatch = []
        for source, pick in zip(sources, picks, strict=True):
            private = source.own and expected > 0
            count = source.weight * expected if private else len(pick)
            minibatch.append(SourceRows(source, self._scaled_tensors(source.batch, pick), count, private))
        return minibatch

    def _scaled_tensors(self, batch: Batch, pick: NDArray[np.int64] | slice = slice(None)) -> Rows:
        """Returns the selected rows on the device and the scale of the network, without variables that it lacks."""
        arrays = {name: np.array(batch[name][pick]) for name in batch.space.names if name in self.space}
        rows = {}
        for name, values in self._row_encoding.encode(arrays).items():
            dtype = torch.int64 if batch.space[name].kind == "categorical" else torch.float32
            rows[name] = torch.from_numpy(values).to(self.device, dtype)
        return rows

    def _trial_losses(self, rows: Batch, stream: torch.Generator) -> Iterator[RowLosses]:
        """Yields the losses of a minibatch that consists of these rows, as if they were private."""
        minibatch = self._minibatch([Source(rows, 1.0, own=True)], [np.arange(len(rows))], expected=len(rows))
        with self._mode.training():
            yield from self.losses(minibatch, stream)


def _is_empty(model_class: type) -> bool:
    """Returns whether a class has only one base class, and only the members that Python gives to every class."""
    members = [name for name in vars(model_class) if name == "__init__" or not name.startswith(("__", "_abc_"))]
    return not members and len(model_class.__bases__) == 1
