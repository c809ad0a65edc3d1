"""The personal model `ensemble`, for classes and for a numeric target."""

import copy
import math
from collections.abc import Callable, Sequence
from dataclasses import asdict
from functools import partial
from typing import Any, Self, final, get_args

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Space
from ....games.space import groups_of
from ....games.variables.variable import Units
from ....topology import require_name
from ....topology._support.values.mappings import only
from ....topology._support.values.shares import row_shares
from ..encoding import Inputs
from ..numerics import normalised, totals_by
from ..protocol import Array, Mask, Source, State, has_numeric_target, limited_threads, not_learned
from ..states import restored
from ..trees.class_prior import Prior, prior_ratios
from .discriminant import Rows
from .own_stack import OwnStack
from .scaling import limits_of, within
from .stacking import ClassStack, Expert, ValueStack, network_prior

_CHUNK = 4096
"""The number of rows that are predicted at once, which bounds the size of temporary arrays."""

_LARGEST_ARRAY = 256
"""Larger arrays are reduced to principal components. So are images, whose single pixels are generated poorly."""

_FARTHEST, _LARGEST = 30.0, 1e18
"""The usual distance, in ranges of the private rows, from which noisy rows are ignored, and the limit on any value."""

_DISCRIMINANT_VALUES, _DISCRIMINANT_ROWS = 4_000_000, 1000
"""The discriminant beside a committee reads so many values of private rows and of stand-ins, or so many rows."""

_UNSEEN = 1e-6
"""The probability of a class that no training row has."""


_START_SECONDS = 0.6

_ROW_SECONDS = 1.3e-5
"""The rough cost on a core of 2 GHz of each training row, per square root of its number of values."""


class Ensemble:
    """Fits a `Committee` to private and received rows. Its state holds parameters, and no rows.

    Missing values get indicators. Images, and arrays of more than 256 values, are reduced to at most 128 principal
    components. The predictions are for the overall population; `own_stack` describes those for the player's own.

    Arguments:
        space: the variables, including the label. Images are flattened.
        label: the name of the class variable or of the numeric target.
        noisy: whether the received rows carry privacy noise. They then get a model of their own, whose weight beside
            that of the private rows is cross-validated; see `stacking`.
    """

    _prior: Prior = "fitted"

    def __init__(self, space: Space, label: str | None, *, noisy: bool = False) -> None:
        self.space = space
        self.inputs = Inputs(space, label, lossless=True)
        self._label = label
        self.noisy = noisy
        self._is_reduced = any(v.size > _LARGEST_ARRAY or len(v.shape) > 1 for v in space)
        self._model: Expert | ClassStack | ValueStack | None = None
        self._lowest: float | None = None
        self._factors: Array | None = None
        self._limits: Array | None = None
        self._own: OwnStack | None = None
        # The fit of `_own` is postponed, because most measurements do not need it.
        self._fit_own: Callable[..., OwnStack] | None = None
        self._answers_own = False

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Fits a new committee to the labelled rows. Raises `ValueError` if there are none."""
        rows, own = self._examples(sources)
        units = self.space[self.inputs.label].units or Units()
        classes = self.inputs.classes
        real = (int(own.sum()) or len(own)) if self._is_reduced else None
        self._model = self._factors = None
        self._prepare_own(rows, own, rng)
        self._limits = None if classes else limits_of(rows.y)
        if self.noisy and own.any() and not own.all():
            self._model = self._stacked(_bounded(rows), own, real, rng)
            self._lowest = _zero_below(rows.y[own], units)
            return
        self._model = Expert.reduced(rows, classes, real, rng)
        self._lowest = _zero_below(rows.y, units)
        if classes:
            private, received = (totals_by(rows.y, rows.weights * mask, classes) for mask in (own, ~own))
            self._factors = prior_ratios(self._prior, private, received)

    def state(self) -> State:
        """Returns the fitted parameters."""
        own = self._own_stack()
        state = {
            "inputs": self.inputs.state(),
            "committee": None,
            "factors": self._factors,
            "axes": None,
            "lowest": self._lowest,
            "limits": self._limits,
            "own": None if own is None else asdict(own),
        }
        if self._model is None:
            return state
        model = asdict(self._model)
        return {**state, **model} if isinstance(self._model, Expert) else {**state, "stack": model}

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        self.inputs.load(state["inputs"])
        if "stack" not in state:
            self._model = state["committee"] and restored(Expert, only(state, ("committee", "axes")))
        elif self.inputs.is_numeric:
            self._model = restored(ValueStack, state["stack"])
        else:
            self._model = restored(ClassStack, state["stack"])
        self._factors = state["factors"]
        self._lowest = state["lowest"]
        self._limits = state.get("limits")
        self._own = restored(OwnStack, state["own"]) if state.get("own") else None
        self._fit_own = None

    def _for_own_population(self) -> Self | None:
        """Returns a copy that predicts for the player's own population, or None without labelled private rows."""
        if self._own_stack() is None:
            return None
        model = copy.copy(self)
        model._answers_own = True
        return model

    def _use_own_covariance(
        self, stand_ins: Sequence[Source], private: Sequence[Source], rng: np.random.Generator
    ) -> None:
        """Adds a discriminant to a classifier that has learned from these protected stand-ins alone."""
        assert isinstance(self._model, Expert)
        if labelled := self.inputs.labelled(private):
            most = max(_DISCRIMINANT_VALUES // math.prod(self.inputs.shape), _DISCRIMINANT_ROWS)
            rows, _ = self._rows(_thinned(self.inputs.labelled(stand_ins), most))
            own, _ = self._rows(_thinned(labelled, most))
            prior = self._model.prior
            if self._factors is not None:
                prior = normalised(prior * self._factors)
            self._factors = None
            self._model = ClassStack.with_own_covariance(
                self._model, prior, _bounded(rows), _bounded(own), self.inputs.shape, rng
            )

    def _learn_own(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Bases the answer for the own population on other sources than `learn` had. Without own ones there is none."""
        self._own = self._fit_own = None
        if labelled := self.inputs.labelled(sources):
            self._prepare_own(*self._rows(labelled), rng)

    def _reuse_own(self, played: Ensemble) -> None:
        """Spares a model that was trained alone the fits that `played` has made of the same private rows."""
        if self._fit_own is not None:
            self._fit_own = partial(self._fit_own, played=played._own_stack())

    def _prepare_own(self, rows: Rows, own: Mask, rng: np.random.Generator) -> None:
        self._own = self._fit_own = None
        if not own.any():
            return
        rows = _bounded(rows)
        received = None if own.all() else rows.select(~own)
        # A stream of its own leaves the overall answer as it is, and gives training alone the same folds and trees.
        self._fit_own = partial(
            OwnStack.fit, rows.select(own), received, self.inputs.classes, self._is_reduced, rng.spawn(1)[0]
        )

    def _own_stack(self) -> OwnStack | None:
        if self._fit_own is not None:
            with limited_threads(1):  # The result must not depend on which caller needs it first.
                self._own = self._fit_own()
            self._fit_own = None
        return self._own

    def _stacked(self, rows: Rows, own: Mask, real: int | None, rng: np.random.Generator) -> ClassStack | ValueStack:
        """Fits separate models to the private rows, which `own` marks, and to the received rows."""
        private, received = rows.select(own), rows.select(~own)
        if self.inputs.is_numeric:
            return ValueStack.fit(private, received, real, rng)
        prior, of_own, of_received = (
            totals_by(one.y, one.weights, self.inputs.classes) for one in (rows, private, received)
        )
        if self._prior == "equal":
            prior = normalised(prior > 0)
        elif self._prior == "received":
            prior = network_prior(of_own, of_received)
        has_arrays = any(variable.shape for variable in self.space)
        return ClassStack.fit(private, received, prior, self.inputs.shape if has_arrays else None, real, rng)

    def _examples(self, sources: Sequence[Source]) -> tuple[Rows, Mask]:
        """Fits the encoding of the inputs. Returns the encoded rows, and the mask of the private ones."""
        labelled = self.inputs.require_labelled(sources)
        # Noise must not decide the scales, nor what replaces a missing value.
        exact = [source for source in labelled if source.own and self.noisy]
        self.inputs.fit_scaling(exact or labelled)
        rows, own = self._rows(labelled)
        if not exact:
            return rows, own
        kept = own | _is_plausible(rows.x, rows.x[own])
        if self.inputs.is_numeric:
            kept &= own | _is_plausible(rows.y[:, None], rows.y[own, None])
        return (rows, own) if kept.all() else (rows.select(kept), own[kept])

    def _rows(self, labelled: Sequence[Source]) -> tuple[Rows, Mask]:
        inputs, targets, weights = self.inputs.examples(labelled)
        batches = [source.batch for source in labelled]
        own = np.repeat([source.own for source in labelled], list(map(len, batches)))
        return Rows(inputs.reshape(len(targets), -1), targets, weights, groups_of(batches)), own

    def _outputs(self, batch: Batch) -> Array:
        if self._model is None:
            raise not_learned("model")
        outputs = [np.empty((0, self.inputs.outputs))]
        for rows in batch._blocks(_CHUNK):
            x = self.inputs.encode(rows).reshape(len(rows), -1)
            answer = within(self._limits, self._model(x))
            if self._answers_own and self._own is not None:
                answer = self._own(x, answer, self._model.prior)
            elif self._factors is not None:
                answer = answer * self._factors
            outputs.append(answer)
        return np.concatenate(outputs)


@final
class EnsembleClassifier(Ensemble):
    """The ensemble for classes. `prior` is its class prior once rows have been received, as for `TreeModel`."""

    def __init__(self, space: Space, label: str | None, *, prior: Prior = "fitted", noisy: bool = False) -> None:
        super().__init__(space, label, noisy=noisy)
        require_name("prior", prior, get_args(Prior))
        self._prior = prior

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns the probability of each class, `[n, classes]`."""
        return row_shares(self._outputs(batch) + _UNSEEN)


@final
class EnsembleRegressor(Ensemble):
    """The ensemble for a numeric target."""

    def predict_values(self, batch: Batch) -> Array:
        """Returns the predicted target of each row, `[n]`, on the scale of its variable."""
        values = self._outputs(batch)[:, 0]
        return values if self._lowest is None else np.maximum(values, self._lowest)


def ensemble_for(space: Space, label: str | None) -> type[Ensemble]:
    """Returns the class of the ensemble that predicts this variable."""
    return EnsembleRegressor if has_numeric_target(space, label) else EnsembleClassifier


def _thinned(sources: Sequence[Source], most: int) -> list[Source]:
    """Returns about `most` evenly spaced rows of the sources, which keep their weights."""
    step = math.ceil(sum(len(source.batch) for source in sources) / most)
    return [source._replace(batch=source.batch.select(slice(None, None, step))) for source in sources]


def _bounded(rows: Rows) -> Rows:
    return rows._replace(x=rows.x.clip(-_LARGEST, _LARGEST))


def _is_plausible(x: NDArray[Any], own: NDArray[Any]) -> Mask:
    """Returns which rows are near the private ones in most columns. A sender with few rows may miss their scale."""
    ranges = np.ptp(own, axis=0)
    columns = np.flatnonzero(ranges > 0)
    is_near = np.abs(x[:, columns] - own[:, columns].mean(axis=0)) <= _FARTHEST * ranges[columns]
    return np.asarray(2 * is_near.sum(axis=1) >= len(columns))


def _zero_below(targets: NDArray[Any], units: Units) -> float | None:
    """Returns the value that stands for 0 in the user's unit, if no target lies below it, as with counts and prices."""
    zero = -units.mean / units.deviation
    return zero if targets.min() >= zero - 1e-9 * abs(zero) else None


def training_seconds(rows: int, width: int) -> float:
    """Returns the time to train and score a player's ensemble on rows of `width` values."""
    return _START_SECONDS + _ROW_SECONDS * rows * math.sqrt(width)
