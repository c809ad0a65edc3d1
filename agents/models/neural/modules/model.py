"""The adapter that lets a plain torch module play."""

from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import Any, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import nn

from .....games import Batch, Space, SpaceError
from .....games.exchange.moments import Extent
from .....games.model_hooks import Computation
from .....games.model_traits import ModelTags, building_on_cpu
from ...protocol import Source, State, require_at_least
from ...seeding import seeded_for
from ...wrapping.flat_rows import completed
from ..population.member import Task
from ..tensors import as_array
from . import contract, side_by_side
from .design import Design
from .exchanged import exchanged_tensors
from .instance import FEWEST_STACKED
from .jobs import Jobs, trainings
from .learner import Learner
from .loss_history import LossHistory
from .placing import Placed
from .rows import RowArray, TokenArray
from .schedule import Schedule
from .stacked import run_in_stacks
from .trial import try_module

_WITHOUT_SCORES = (
    "a module is scored through a predictor, which needs a label that its methods take as a parameter y, and an "
    "exchange of rows instead of parameters"
)

_SIDE_BY_SIDE = "large modules"

_SHARES = "<class shares>"
"""The name under which the class shares are averaged with the parameters."""


@final
class ModuleModel:
    """Trains and samples a plain `torch.nn.Module`. An experiment builds it for a module that is given as its kind.

    The module has the method `sample(n)`, and one of three others:

    - `loss(x)` returns the mean loss of a minibatch, or one value for each row. It is minimised by Adam.
    - `train_step(x)` takes one step with the module's own optimisers. If it returns a number, that is recorded as its
      loss.
    - `training_step` of a `LightningModule` gets the batch `[x, y]`, `[x]` or `x`, whichever it can unpack first. The
      module keeps its optimisers, schedulers and hooks of training. A move counts as an epoch, and nothing is logged
      or validated. The option `rate` does not apply.

    If these methods have a parameter `y`, it gets the class of each row, `[n]`. The classes for `sample` are drawn from
    the class shares of the training mixture. Without a label, they are all 0.

    Minibatches are drawn from the sources in proportion to their weights. Images have the shape `[n, channels, height,
    width]`, and are mapped linearly to the range 0 to 1. Channels in different units are mapped separately. If the
    private images fill that range already, received pixels that overshoot it are clipped. Tables are one matrix with
    standardised numbers and one-hot categories. A missing value is that of a similar row of the same class, and a
    missing label that of any similar row. Samples are converted back, and may be flat. Those of images are clipped.
    If the class sets `needs_compressed_outliers = True`, the outliers of its images are compressed, and saturated
    pixels are replaced.

    A constructor asks for tokens with a parameter `vocab_size` that has neither a default nor an option. `x` and the
    samples are then integers, `[n, length]`, and `shape` is `(length,)`. The tokens of a text are its bytes, padded
    with 0.

    The module is in training mode during steps, and samples in evaluation mode without gradients. The global random
    generators, and the `Draws` of a module that could be stacked, are seeded from `rng`.

    `state` holds the module's tensors and extra state, and all else that training changes, such as optimisers and
    counters. A change inside a library's object is usually noticed only if that has a `state_dict`. A class whose
    instances share a trained layer, or other state that training changes, is refused.

    On a GPU, the module first runs as it was written, and then with the GPU as torch's default device. If it still
    mixes devices, `auto` moves it to the CPU. Kernels are deterministic where torch has such kernels, and it warns of
    the others. Attention is therefore trained with the plain kernel, which needs more memory, unless the module selects
    another with `sdpa_kernel`. The user's seeds and flags are restored after each call.

    The baselines that exchange parameters average the parameters, the buffers and the class shares. All players then
    use one scale, which is measured on all their rows before play. Other attributes stay with each player.

    Arguments:
        space: the variables.
        module: the class of the module, or a module, which is copied. The constructor gets those of the arguments
            `shape` (of one row), `classes`, `space`, `label`, `seed` and `device` that it names.
        label: the name of the class variable for `y`, or None.
        options: further arguments of the constructor.
        steps: the number of gradient steps per move. By default it follows from the number of training rows.
        warmup: the same for the first call of `learn`, on the private rows alone. The default is `steps` if that is
            given.
        batch: the batch size.
        rate: the largest learning rate for `loss`. In each move, the rate rises over 10 steps, and falls to 0 over the
            second half of the steps. Moves of fewer than 40 steps share one such cycle of about 375 steps.
        anew: whether each call of `learn` trains a new module with new optimisers, like the first call. A class gets a
            new seed from `rng`, and a module that is given as an object is copied again.
        seed: the seed of the initial weights.
        device: `auto`, `cpu`, `cuda`, …. `auto` selects a CUDA device if there is one and the module works on it.
        threads: the number of threads per CPU operation.
        stacked: whether modules may be computed together, if that is safe. 16 or more then run as one stacked
            network. On the CPU, large ones run in parallel threads instead.
        game_size: the number of players, which an experiment supplies. Below 16, a small module is never stacked, and
            keeps torch's random numbers.
        tries: whether the constructor tries other instances of the module on noise, and discards them.

    Raises:
        ValueError: the module lacks a method or does not fit the data, its instances share state, or a numeric option
            is out of range.

    >>> from nashgossip.games import Variable
    >>> class Normal(nn.Module):
    ...     def __init__(self, shape):
    ...         super().__init__()
    ...         self.mean = nn.Parameter(torch.zeros(shape))
    ...     def loss(self, x):
    ...         return (x - self.mean).square().sum(1) / 2
    ...     def sample(self, n):
    ...         return self.mean + torch.randn(n, *self.mean.shape)
    >>> space, rng = Space((Variable("age", "real"),)), np.random.default_rng(0)
    >>> model = ModuleModel(space, Normal)
    >>> model.learn([Source(space.batch({"age": [39.0, 41.0]}), 1.0)], rng)
    >>> round(float(model.generate(1000, rng)["age"].mean()))
    40
    """

    at_once_generates_classes = True
    model_tags = ModelTags(label=True, few_exchanges=True, integers="pixels", without_scores=_WITHOUT_SCORES)

    def __init__(
        self,
        space: Space,
        module: type[nn.Module] | nn.Module,
        *,
        label: str | None = None,
        options: Mapping[str, Any] | None = None,
        steps: int | None = None,
        warmup: int | None = None,
        batch: int = 128,
        rate: float = 2e-3,
        anew: bool = False,
        seed: int = 0,
        device: str = "auto",
        threads: int = 1,
        stacked: bool = True,
        game_size: int = FEWEST_STACKED,
        tries: bool = True,
    ) -> None:
        require_at_least(1, threads=threads)
        module = contract.uncompiled(module)
        module_class = module if isinstance(module, type) else type(module)
        method = contract.training_method(module_class)
        is_conditional = contract.is_conditional(module_class)
        if label is not None and not (label in space.labels and is_conditional):
            raise SpaceError(f"the label {label!r} must be a scalar categorical variable, and needs a parameter y")
        self.space = space
        self.label = label
        self.device_as_given = str(device)
        self._anew = anew
        self.gradient_steps_of_move = None if anew else steps  # However short, a move then completes its fit.
        schedule = Schedule(batch, steps, warmup, rate)
        if anew:
            schedule.long_move = 1
        rows: RowArray | TokenArray
        if contract.asks_for_tokens(module, options or ()):
            rows = TokenArray(space, label)
        else:
            tames_outliers = bool(getattr(module_class, "needs_compressed_outliers", False))
            rows = RowArray(space, label, tames_outliers=tames_outliers)
        self._jobs = Jobs(space, label, rows, schedule)
        self._history = LossHistory()
        if label is not None:  # A game takes these methods as the sign of a class variable.
            self.class_shares = self._jobs.class_shares
            self.generate_classes = self._generate_classes

        known: dict[str, Any] = {"shape": rows.shape, "classes": self._jobs.classes, "space": space, "label": label}
        if isinstance(rows, TokenArray):
            known["vocab_size"] = rows.vocab_size
        design = Design(
            module=module,
            known=known,
            options=dict(options or {}),
            method=method,
            is_conditional=is_conditional,
            batch=batch,
            threads=threads,
            stacked=stacked,
            game_size=game_size,
            obstacle=_obstacle(method, anew=anew),
        )
        self._stacked_kind = batch, rows.shape, is_conditional, threads
        self._placed = Placed(design, seed, self.device_as_given)
        self._learner = Learner(self._placed, self._jobs, self._history, anew)
        self._exchanged_names: set[str] | None = None
        if tries:
            self._placed.tried(try_module)

    @property
    def network(self) -> nn.Module:
        """The module."""
        member = self._placed.instance.member
        member.forget_layout()  # The caller may change it.
        member.is_exposed = True
        return self._placed.instance.network

    @property
    def device(self) -> torch.device:
        """The device on which the module computes."""
        return self._placed.instance.device

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Takes gradient steps on minibatches from the sources.

        Raises:
            LossError: a loss or a parameter was not finite.
            MemoryLimitError: memory ran out.
            ValueError: the module has created parameters or other objects that could not be trained or stored.
        """
        if (order := self._learner.order(sources, rng)) is not None:
            self._learner.train(*trainings([order]))

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n new rows."""
        return self._learner.sample(self._jobs.sampling(n, rng))

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Returns complete rows, whose missing variables are those of a near one among 1,000 generated rows."""
        return completed(self, batch, rng, label=self.label)

    def state(self) -> State:
        """Returns the values of the module and its optimisers, with the scale of the rows."""
        shares = self._jobs.shares
        state = {
            **self._placed.instance.state(),
            "rows": self._jobs.rows.state(),
            "shares": None if shares is None else shares.copy(),
            "losses": self._history.state(),
        }
        return state | {"device_faults": dict(self._placed.faults)} if self._placed.faults else state

    def load(self, state: State) -> None:
        """Restores a result of `state()`. On the same kind of device, the model continues like the saved one."""
        seed = int(state.get("seed", self._placed.instance.seed))  # The state holds the changes to that module.
        self._placed.load(seed, state, state.get("device_faults", {}))
        self._jobs.rows.load(state["rows"])
        self._jobs.shares = None if state["shares"] is None else np.array(state["shares"])
        self._history.load(state["losses"])

    def _generate_classes(self, batch: Batch, rng: np.random.Generator) -> Batch:
        return self._learner.sample(self._jobs.sampling(batch, rng))

    # --- calls of many models -----------------------------------------------------------------------------------------

    @property
    def kind(self) -> Hashable:
        """The key by which calls are batched, or None if the module plays alone; see `at_once`."""
        instance = self._placed.instance
        if instance.member.obstacle is None:
            return self._stacked_kind
        return _SIDE_BY_SIDE if side_by_side.is_possible(instance) else None

    @property
    def parallel_calls(self) -> int:
        """The number of threads in which such modules run side by side; see `Batchable`."""
        return side_by_side.threads_for(self._placed.instance) if self.kind == _SIDE_BY_SIDE else 1

    def at_once(
        self, method: str, models: Sequence[ModuleModel], requests: Sequence[tuple[Any, ...]]
    ) -> Iterable[tuple[Any] | None]:
        """Trains or samples small modules in stacks, and large ones side by side; see `Batchable.at_once`."""
        task: Task = "training" if method == "learn" else "sampling"
        run = side_by_side.run_in_threads if self.kind == _SIDE_BY_SIDE else run_in_stacks
        with seeded_for(self):
            return run(task, [model._learner for model in models], requests)

    # --- the exchange of parameters -----------------------------------------------------------------------------------

    def get_parameters(self) -> dict[str, NDArray[Any]]:
        """Returns the parameters, the floating-point buffers and the class shares by name.

        Raises:
            ValueError: the module starts anew in each move, or creates parameters during training.
        """
        if self._anew:
            raise ValueError("with anew, a module would discard the averaged parameters; leave that option out")
        tensors = exchanged_tensors(self._placed.instance.network)
        self._exchanged_names = self._exchanged_names or set(tensors)
        if created := tensors.keys() - self._exchanged_names:
            raise ValueError(f"training has created {min(created)}, too late to be averaged; use the constructor")
        arrays = {name: as_array(one) for name, one in tensors.items()}
        shares = self._jobs.shares
        if shares is None:
            shares = np.full(self._jobs.classes, 1 / self._jobs.classes)
        return arrays | {_SHARES: shares.astype(np.float32)}

    def buffer_names(self) -> set[str]:
        """Returns the names under which `get_parameters` may return arrays that no gradient trains."""
        return {_SHARES, *(name for name, _ in self._placed.instance.network.named_buffers())}

    def set_parameters(self, parameters: Mapping[str, NDArray[Any]]) -> None:
        """Sets the parameters, given in the form that `get_parameters` returns."""
        for name, one in exchanged_tensors(self._placed.instance.network).items():
            one.copy_(torch.as_tensor(np.array(parameters[name])))
        shares = np.maximum(parameters[_SHARES], 0, dtype=np.float64)
        if shares.any():  # An attack may leave none.
            self._jobs.shares = shares / shares.sum()

    def use_common_scale(self, extents: Mapping[str, Extent]) -> None:
        """Fixes the scale of the rows, given the extent of each variable in the rows of all players."""
        self._jobs.rows.fix(extents)

    # --- what a run reports -------------------------------------------------------------------------------------------

    @property
    def model_for_user(self) -> Any:
        """The module for a user. It is on the CPU if it works there, because its code may assume that device."""
        instance = self._placed.instance
        if instance.device.type == "cpu":
            return self.network
        with building_on_cpu():
            copied = Placed(instance.design, instance.seed, self.device_as_given)
        copied.tried(try_module)
        copied.restart(instance.seed, instance.state())
        return copied.instance.network

    def recorded_loss_curve(self) -> list[tuple[int, float]]:
        """Returns pairs of a step's number and the mean loss since the previous pair."""
        return self._history.points()

    def _computation(self) -> Computation | None:
        found = self._placed.instance.member.computation()
        notes = self._placed.why_on_cpu, self._jobs.rows.note
        return found and found._replace(notes=tuple(filter(None, notes)))


def _obstacle(method: str, *, anew: bool) -> str | None:
    """Returns why a module that is trained in this way is never stacked, or None."""
    if method != "loss":
        return f"they have a {method}"
    return "they start anew in each move" if anew else None
