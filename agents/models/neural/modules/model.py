"""The adapter that lets a plain torch module play."""

import copy
import math
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from functools import partial
from typing import Any, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn

from .....games import Batch, Space, SpaceError
from .....games.model_traits import ModelTags
from .....topology._support.signatures import parameters_of
from .....topology._support.values.mappings import only
from ...describing.description import Description
from ...protocol import Array, Source, State, contributing, not_learned, note_activity, require_at_least
from ...sampling import allocated_indices, mixture_shares, row_weights, stratified_picks
from ...seeding import draw_seed, has_accelerator, seeded_globals
from ...wrapping.flat_rows import completed, hot_deck, picked_rows
from ..adapting.attributes import Snapshot, decoded, encoded, move_tensors
from ..adapting.copying import copy_network
from ..devices import choose_device
from ..modes import ModeSwitch
from ..stacks.stack import tensors_of
from ..steps import LossError, take_steps, use_threads
from ..tensors import as_array
from . import contract
from .adam import Adam
from .loss_history import LossHistory
from .rows import RowArray, TokenArray
from .schedule import Schedule
from .stacked import Sampling, Training, run_stacked

_CHUNK = 500
"""The largest number of rows that one call of `sample` is asked for."""

_MOST_STACKED_WEIGHTS = 50_000
_MOST_STACKED_VALUES = 2**15
"""The sizes of a module and of its minibatch up to which a stack is faster than separate calls."""

_WITHOUT_SCORES = "a module is scored through a predictor, which needs a label that its methods take as a parameter y"

_LABEL_HINT = "the labels go only to a parameter named y"

_TRIAL_ROWS = 5
"""The rows of the trial sample. The number is unlikely to equal the length of another axis."""

type _TrainingRows = tuple[NDArray[Any], NDArray[Any], NDArray[np.int64]]
"""Encoded rows, their classes, and the indices of the rows in the order in which the minibatches take them."""


@final
class ModuleModel:
    """Trains and samples a plain `torch.nn.Module`. An experiment builds it for a module that is given as its kind.

    The module has the method `sample(n)`, and one of two others:

    - `loss(x)` returns the mean loss of a minibatch, or one value for each row. It is minimised by Adam.
    - `train_step(x)` takes one step with the module's own optimisers. If it returns a number, that is recorded as its
      loss.

    If these methods have a parameter `y`, it gets the class of each row, `[n]`. The classes for `sample` are drawn from
    the class shares of the training mixture. Without a label, they are all 0.

    Minibatches are drawn from the sources in proportion to their weights. Images have the shape `[n, channels, height,
    width]` and values between 0 and 1. Tables are one matrix with standardised numbers and one-hot categories. A
    missing value or label is that of a near row. Samples are converted back, and may be flat.

    A constructor asks for tokens with a parameter `vocab_size` that has neither a default nor an option. `x` and the
    samples are then integers, `[n, length]`, and `shape` is `(length,)`. The tokens of a text are its bytes, padded
    with 0.

    The module is in training mode during steps, and samples in evaluation mode without gradients. The global random
    generators are seeded from `rng`, and new tensors are created on `device`. `state` holds the module's tensors and
    extra state, and all else that training changes, such as optimisers and counters.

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
        device: `auto`, `cpu`, `cuda`, …. `auto` selects a CUDA device if there is one.
        threads: the number of threads per CPU operation.
        tries: whether the constructor tries a second module on noise, and discards it.

    Attributes:
        network: the module.

    Raises:
        ValueError: the module lacks a method or does not fit the data, or a numeric option is out of range.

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

    _batches_classes = True
    model_tags = ModelTags(label=True, few_exchanges=True)
    _model_description = Description(trains_on_release=True, takes_pixels=True, without_scores=_WITHOUT_SCORES)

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
        tries: bool = True,
    ) -> None:
        require_at_least(1, threads=threads)
        module_class = module if isinstance(module, type) else type(module)
        self._is_conditional = contract.is_conditional(module_class)
        if label is not None and not (label in space.labels and self._is_conditional):
            raise SpaceError(f"the label {label!r} must be a scalar categorical variable, and needs a parameter y")
        self.space, self.label = space, label
        self.device, self._requested_device = choose_device(device), str(device)
        self._threads = threads
        self._schedule = Schedule(batch, steps, warmup, rate)
        self._anew = anew
        self._steps_per_move = None if anew else steps  # However short, a move then completes its fit.
        if anew:
            self._schedule.long_move = 1
        encoding = TokenArray if contract.asks_for_tokens(module, options or ()) else RowArray
        self._rows = encoding(space, label)
        self._classes = 1 if label is None else space[label].categories or 1
        self._shares: Array | None = None
        self._history = LossHistory()
        if label is not None:  # A game takes these methods as the sign of a class variable.
            self.class_shares = self._class_shares
            self.generate_classes = self._generate_classes

        self._module, self._options, self._seed = module, dict(options or {}), seed
        self._trains_itself = contract.training_method(module_class) == "train_step"
        self._can_stack: dict[str, bool] = {}  # By method, once it has been tried.
        self._start()
        if tries:
            self._try_module()
            self._start()

    @property
    def _wrapped(self) -> Any:
        return self.network

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Takes gradient steps on minibatches from the sources.

        Raises:
            LossError: a loss or a parameter was not finite.
            MemoryLimitError: memory ran out.
            ValueError: the module has created parameters or other objects that could not be trained or stored.
        """
        if (training := self._training_of(sources, rng)) is not None:
            self._train(training)

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n new rows."""
        return self._sample(self._sampling_of(n, rng))

    @property
    def kind(self) -> Hashable:
        """The key by which the calls of small modules with a `loss` are batched, or None; see `at_once`."""
        return self._kind

    def at_once(
        self, method: str, models: Sequence[ModuleModel], requests: Sequence[tuple[Any, ...]]
    ) -> list[tuple[Any] | None]:
        """Trains or samples 16 or more models as one stacked network; see `Batchable.at_once`."""
        return run_stacked(method, models, requests)

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Returns complete rows, whose missing variables are those of a near one among 1,000 generated rows."""
        return completed(self, batch, rng, label=self.label)

    def state(self) -> State:
        """Returns the values of the module and its optimisers, with the scale of the rows."""
        parameters = dict(self.network.named_parameters())
        gradients = {name: p.grad for name, p in parameters.items() if p.grad is not None and not p.grad.is_sparse}
        return {
            "changes": self._untrained.saved_changes(),
            "adam": self._optimizer and self._optimizer.saved(),
            "extra": self._extra_state(),
            "creates": self._creates,
            "seed": self._seed,
            "trainable": [p.requires_grad for p in parameters.values()],  # A GAN may leave a network frozen.
            "gradients": encoded(gradients),
            "rows": self._rows.state(),
            "shares": None if self._shares is None else self._shares.copy(),
            "losses": self._history.state(),
        }

    def load(self, state: State) -> None:
        """Restores a result of `state()`. This model then continues exactly like the saved model."""
        seed = int(state.get("seed", self._seed))  # The state holds the changes to the module of that seed.
        if seed != self._seed or self._shares is not None:  # Training sets the shares before it touches the module.
            self._seed = seed
            self._start()
        creates = state.get("creates", True)
        if creates:
            self._try_step()
        if creates is not None:
            self._complete(may_create=creates)
        self._untrained.load_changes(state["changes"])
        if self._optimizer is not None:
            self._optimizer.load(state["adam"])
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
        self._rows.load(state["rows"])
        self._shares = None if state["shares"] is None else np.array(state["shares"])
        self._history.load(state["losses"])

    def _recorded_loss_curve(self) -> list[tuple[int, float]]:
        return self._history.points()

    def _class_shares(self) -> Array:
        if self._shares is None:
            raise not_learned("module")
        return self._shares.copy()

    def _generate_classes(self, batch: Batch, rng: np.random.Generator) -> Batch:
        return self._sample(self._sampling_of(batch, rng))

    # --- training -----------------------------------------------------------------------------------------------------

    def _training_of(self, sources: Sequence[Source], rng: np.random.Generator) -> Training | None:
        """Sets the scale and draws the minibatches of a move. The result is None if there are no rows."""
        sources = contributing(sources)
        if not sources:
            return None
        if self._anew:
            self._seed = draw_seed(rng)
            self._start()
        is_first = self._anew or not self._history.steps
        steps = self._schedule.steps(sum(len(source.batch) for source in sources), is_first=is_first)
        prepare = self._for_short_move if steps < self._schedule.long_move else self._for_long_move
        x, y, picks = prepare(sources, steps, rng)
        minibatches = self._as_tensor(picks.reshape(steps, -1))
        return Training(self._as_tensor(x), self._as_tensor(y), minibatches, int(rng.integers(2**63)))

    def _train(self, training: Training) -> None:
        x, y, minibatches, seed = training
        steps = training.size

        def step(k: int) -> Tensor | float | None:
            note_activity()  # The user did not choose the length of a move, so only a step may count as a stall.
            rows = minibatches[k]
            return self._step(x.index_select(0, rows), y.index_select(0, rows), k, steps)

        with self._running(seed), self._training():
            losses = take_steps(step, steps, self._history.steps, self._parameters)
        contract.require_same_parameters(self.network, self._parameters, by_identity=not self._trains_itself)
        if not self._history.steps:  # What cannot be stored must not surface only at the end of a run.
            self.state()
        self._history.add(losses, steps)

    def _for_long_move(self, sources: Sequence[Source], steps: int, rng: np.random.Generator) -> _TrainingRows:
        """Encodes all rows. Each occurs in the minibatches as often as its weight asks for, up to rounding."""
        x, y, weights = self._fit(sources, rng)
        return x, y, rng.permutation(allocated_indices(weights, steps * self._schedule.batch, rng))

    def _for_short_move(self, sources: Sequence[Source], steps: int, rng: np.random.Generator) -> _TrainingRows:
        """Encodes only the rows of the minibatches, and keeps the scale while they fit it and no new one is due."""
        n = steps * self._schedule.batch
        picks = stratified_picks(sources, n, rng)
        rows = picked_rows([source.batch for source in sources], picks, self.space, rng, label=self.label)
        is_due = self._schedule.fits_scale(sum(len(source.batch) for source in sources), steps, self._history.steps)
        x = None if is_due else self._rows.encode_if_near(rows)
        if x is None:
            self._fit(sources, rng)
            x = self._rows.encode(rows)
        elif self.label is not None and all(self.label in source.batch.space for source in sources):
            self._shares = mixture_shares(sources, self.label)
        return x, self._classes_of(rows), rng.permutation(n)

    def _fit(self, sources: Sequence[Source], rng: np.random.Generator) -> tuple[NDArray[Any], NDArray[Any], Array]:
        """Sets the scale and the class shares from all rows, and returns them encoded, with classes and weights."""
        rows = hot_deck([source.batch for source in sources], self.space, rng, label=self.label)
        weights = row_weights(sources)
        weights /= weights.sum()
        classes = self._classes_of(rows)
        self._shares = np.bincount(classes, weights, self._classes).astype(np.float64)
        return self._rows.fit(rows, weights, [len(source.batch) for source in sources]), classes, weights

    def _classes_of(self, rows: Batch) -> NDArray[Any]:
        return np.zeros(len(rows), np.int64) if self.label is None else rows[self.label]

    def _step(self, x: Tensor, y: Tensor, k: int, steps: int) -> Tensor | float | None:
        if self._optimizer is not None:
            _drop_gradients(self._parameters)
        loss = self._call(x, y)
        if self._creates is None:
            self._complete()
        if self._optimizer is not None:
            self._optimizer.step(self._schedule.rate(k, steps, self._history.steps))
        return loss

    def _call(self, x: Tensor, y: Tensor) -> Tensor | float | None:
        """Lets the module take its own step, or computes its gradients, and returns the loss."""
        if self._trains_itself:
            return contract.own_step(self.network, x, self._labels(y))
        loss = contract.mean_loss(self.network, x, self._labels(y))
        loss.backward()  # type: ignore[no-untyped-call]
        return loss.detach()

    @contextmanager
    def _training(self) -> Iterator[None]:
        try:
            with self._mode.training(), torch.enable_grad():
                yield
        finally:
            if not self._trains_itself:  # Otherwise the module may be accumulating gradients across moves.
                _drop_gradients(self._parameters or self.network.parameters())

    # --- sampling -----------------------------------------------------------------------------------------------------

    def _sampling_of(self, wanted: int | Batch, rng: np.random.Generator) -> Sampling:
        """Prepares the sampling of a number of rows, or of a row for each class in a batch."""
        if isinstance(wanted, Batch):
            classes = wanted[str(self.label)]
        else:
            ends = self._class_shares().cumsum()
            classes = (ends / ends[-1]).searchsorted(rng.random(wanted), "right")  # `choice` is slower.
        if not len(classes):
            return Sampling(classes, (), 0)
        # A single row is repeated, because modules often fail on it, as with `squeeze()`.
        y = self._as_tensor(classes if len(classes) > 1 else classes.repeat(2))
        chunks = [y] if len(y) <= _CHUNK else y.tensor_split(math.ceil(len(y) / _CHUNK))
        return Sampling(classes, chunks, int(rng.integers(2**63)))

    def _sample(self, sampling: Sampling) -> Batch:
        if not sampling.size:
            return self.space.empty()
        with self._running(sampling.seed):
            drawn = np.concatenate([self._draw(chunk) for chunk in sampling.chunks])
        return self._decoded(drawn, sampling)

    def _decoded(self, drawn: NDArray[Any], sampling: Sampling) -> Batch:
        if not np.isfinite(drawn).all():
            raise LossError(f"the samples are not finite after step {self._history.steps}; reduce the learning rate")
        labels = {} if self.label is None else {self.label: sampling.classes}
        return self._rows.decode(drawn[: sampling.size], labels)

    def _draw(self, y: Tensor) -> NDArray[Any]:
        note_activity()
        with torch.no_grad():
            return as_array(contract.samples(self.network, len(y), self._labels(y), self._rows.shape))

    # --- calls of the module ------------------------------------------------------------------------------------------

    @contextmanager
    def _running(self, seed: int) -> Iterator[None]:
        use_threads(self._threads)
        # A default device slows every operation down, so the CPU gets none.
        with seeded_globals(seed), nullcontext() if self.device.type == "cpu" else self.device:
            yield

    def _labels(self, y: Tensor) -> dict[str, Tensor]:
        return {"y": y} if self._is_conditional else {}

    def _as_tensor(self, values: NDArray[Any]) -> Tensor:
        """Returns integers as int64, and floats in the precision of the module."""
        if values.dtype.kind != "f":
            return torch.from_numpy(values.astype(np.int64)).to(self.device)
        is_double = any(p.dtype == torch.float64 for p in self._parameters or self.network.parameters())
        return torch.from_numpy(values).to(self.device, torch.float64 if is_double else torch.float32)

    def _extra_state(self) -> State:
        """Returns the entries of the module's `state_dict` that a snapshot does not see, as plain values."""
        parts = self.network.modules()
        seen = {id(one) for part in parts for one in (*part._parameters.values(), *part._buffers.values())}
        entries = self.network.state_dict(keep_vars=True)
        return {name: encoded(value) for name, value in entries.items() if id(value) not in seen}

    # --- construction -------------------------------------------------------------------------------------------------

    def _start(self) -> None:
        """Replaces the module by a new one. It is created on the CPU, so that no weight depends on the device."""
        for name in ("network", "_mode", "_tensors", "_untrained"):  # Two modules may not fit in memory.
            vars(self).pop(name, None)
        self._optimizer: Adam | None = None
        self._parameters: list[nn.Parameter] = []  # It is filled after the first step.
        self._creates: bool | None = None  # Whether the first step has created objects; None before that step.
        with seeded_globals(self._seed):
            self.network = self._new_module()
        if has_accelerator() or self.device.type != "cpu":
            move_tensors(self.network, self.device)
        self._mode = ModeSwitch(self.network)
        self._tensors = tensors_of(self.network)
        ignored = {*vars(self), "_untrained", "_kind"} - {"network"}
        self._untrained = Snapshot(self, ignored, saves_constants=True)
        self._kind = self._stacking_key()

    def _restarted(self, seed: int) -> ModuleModel:
        """Returns a scratch copy of this model with a new module."""
        other = copy.copy(self)
        other._seed = seed
        other._start()
        return other

    def _stacking_key(self) -> Hashable:
        """Returns a key that is equal for modules that differ only in their weights, if stacking may pay."""
        tensors = self._tensors.values()
        if self._trains_itself or self._anew or self.device.type != "cpu" or any(map(nn.parameter.is_lazy, tensors)):
            return None
        is_small = sum(map(Tensor.numel, tensors)) <= _MOST_STACKED_WEIGHTS
        has_few_rows = self._schedule.batch * math.prod(self._rows.shape) <= _MOST_STACKED_VALUES
        has_hooks = any(one._backward_hooks or one._post_accumulate_grad_hooks for one in tensors)
        if not (is_small and has_few_rows) or has_hooks:
            return None
        settings = self._schedule.batch, self._rows.shape, self._threads, repr(self._options)
        return hash((*settings, self._untrained.outline(tensors)))

    def _new_module(self) -> nn.Module:
        if isinstance(self._module, nn.Module):
            return copy_network(self._module)
        known = {
            "shape": self._rows.shape,
            "classes": self._classes,
            "space": self.space,
            "label": self.label,
            "seed": self._seed,
            "device": self.device,
        }
        if isinstance(self._rows, TokenArray):
            known["vocab_size"] = self._rows.vocab_size
        named = parameters_of(self._module)
        filled = only(known, named)
        return self._module(**filled | copy_network(self._options))  # It may change a list that all players get.

    def _complete(self, *, may_create: bool = True) -> None:
        """Takes over the layers, optimisers and other objects that the module has created in its first step."""
        self._creates = may_create and self._untrained.adopt()
        self._parameters += self.network.parameters()  # In place, because the running move holds this list.
        if not self._trains_itself:
            self._optimizer = Adam(self._parameters)

    def _try_module(self) -> None:
        """Raises `ContractError` if a step on noise or a sample shows that the module does not fit the data."""
        if self._try_step():
            call = f"{type(self.network).__name__}.sample(n{', y' if self._is_conditional else ''})"
            draw = partial(self._draw, self._trial_classes(_TRIAL_ROWS))
            with self._running(self._seed):
                contract.tried(draw, call, "sample runs in evaluation mode without gradients")

    def _try_step(self) -> bool:
        """Takes a step on uniform noise, or else on random bits, and returns whether the module accepts either."""
        noise = np.random.default_rng(self._seed).random((self._schedule.batch, *self._rows.shape))
        if isinstance(self._rows, TokenArray):
            noise = (noise * self._rows.vocab_size).astype(np.int64)
        y = self._trial_classes(len(noise))
        attempts = (partial(self._call, self._as_tensor(x), y) for x in (noise, noise.round()))
        name, labels = type(self.network).__name__, ", y" if self._is_conditional else ""
        call = f"{name}.{contract.training_method(type(self.network))}(x{labels})"
        data = f"x of the shape {noise.shape}" + (f" and y below {self._classes}" if labels else "")
        with self._running(self._seed), self._training():
            is_accepted = any(contract.tried(one, f"{call} with {data}", _LABEL_HINT) for one in attempts)
            if is_accepted and not self._trains_itself:
                contract.require_gradients(self.network)
        return is_accepted

    def _trial_classes(self, n: int) -> Tensor:
        return self._as_tensor(np.resize(np.arange(self._classes)[::-1], n))


def _drop_gradients(parameters: Iterable[Tensor]) -> None:
    """Does what `zero_grad` does, without its overhead."""
    for parameter in parameters:
        parameter.grad = None
