"""The encoding of rows as the numbers on which networks, estimators and users' generators train."""

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple, final

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, BatchError, Space, SpaceError, Variable
from ...games.exchange.moments import Moments
from ...games.metadata.grid import PRESENT
from ...topology._support.ignored import warn_caller
from ...topology._support.notes import Note
from ...topology._support.values.blocks import blocks_of
from .numerics import normalised
from .protocol import Array, Mask, Matrix, Source, State, contributing, has_numeric_target
from .sampling import row_weights

type Arrays = Mapping[str, NDArray[Any]]
"""Values by variable name, each `[n, *shape]`. Unlike those of a batch, they need not be valid for their variables."""

Map = tuple[Any, Any]
"""A shift and a scale. Each is a number, or has the shape of the variable."""

Rule = Callable[[NDArray[Any]], Map]
"""A function that chooses the map for the values of a variable, `[n, …]`."""

_UNCHANGED = (0.0, 1.0)

_LEAST_SPREAD, _LARGEST = 0.03, 3.0
"""The least standard deviation and the largest root mean square of values that stay unchanged, as pixels do."""

_MARGIN, _NARROWEST = 0.1, 0.5
"""Values fit the range from 0 to 1 if they leave it by at most `_MARGIN`, as noise does, and span `_NARROWEST`."""

_MOST_CHANNELS = 4


_CHUNK = 4096
"""The number of rows that are converted at once, which bounds the size of temporary arrays."""


@final
class Encoding:
    """The map x ↦ (x − shift) / scale of real variables and counts, and its inverse, which returns valid rows.

    The map of a variable is fixed by the first rows that have the variable. Until then, its values stay unchanged.

    Arguments:
        variables: the variables to scale. Bits and categories are left out.
        rule: the function that chooses a map; None for `standardising`.
        dtype: the precision in which values are scaled.

    >>> space = Space((Variable("age", "count"),))
    >>> rows, encoding = space.batch({"age": [40, 60]}), Encoding(space)
    >>> encoding.fit([Source(rows, 1.0)])
    >>> encoding.encode(rows.arrays)["age"].tolist()
    [-1.0, 1.0]
    >>> encoding.decode(space, {"age": np.array([0.42, -9.0])})["age"].tolist()
    [54, 0]
    """

    def __init__(self, variables: Iterable[Variable] = (), rule: Rule | None = None, dtype: Any = np.float32) -> None:
        self._names = [v.name for v in variables if v.kind in ("real", "count")]
        self._rule = rule or standardising
        self._dtype = dtype
        self._maps: dict[str, Map] = {}
        self._has_budget: bool | None = None  # It is None unless `disable` has left rows to be checked.

    def fit(self, sources: Sequence[Source]) -> None:
        """Fixes the maps of the variables that have none yet. After `disable`, it only checks the first rows."""
        for name in self._names:
            if name in self._maps and self._has_budget is None:
                continue
            parts = [s.batch[name] for s in contributing(sources) if name in s.batch.space]
            if not parts:
                continue
            shift, scale = self._rule(np.concatenate(parts))
            fitted = np.asarray(shift).tolist(), np.asarray(scale).tolist()
            if self._maps.setdefault(name, fitted) != fitted:
                _report_unscaled(name, has_budget=self._has_budget)
        self._has_budget = None

    def disable(self, *, has_budget: bool) -> None:
        """Leaves all values unchanged from now on, for a privacy budget or else for an exchange of parameters.

        Values that need a map raise `ValueError`. Under a budget they cause a warning instead, because whether a player
        takes part must not depend on its private rows.
        """
        if len(self._maps) < len(self._names):
            self._has_budget = has_budget
        for name in self._changing:
            _report_unscaled(name, has_budget=has_budget)
        self.load(None)

    def encode(self, arrays: Arrays) -> Arrays:
        """Returns the values on the scale of the model. Those of variables without a map keep their type."""
        encoded = dict(arrays)
        for name, (shift, scale) in self._changing.items():
            if name in arrays:
                encoded[name] = (arrays[name].astype(self._dtype) - shift) / scale
        return encoded

    def decode(self, space: Space, arrays: Arrays, rng: np.random.Generator | None = None) -> Batch:
        """Converts the output of a model to a batch over `space`, on the scale of the data.

        Floats are clipped to the range of their variable, and are rounded if it is discrete. With `rng`, bits and
        counts are rounded at random, which keeps their mean: 0.3 becomes 1 with the probability 0.3.

        Raises:
            BatchError: a value is not valid for its variable, such as NaN.
        """
        decoded = dict(arrays)
        for name, (shift, scale) in self._changing.items():
            decoded[name] = arrays[name].astype(self._dtype) * scale + shift
        valid = {}
        for v in space:
            values = _valid(v, decoded[v.name], rng)
            values = values.astype(v.dtype, copy=values is decoded[v.name])
            values.flags.writeable = False  # The array is new, so the batch need not copy it.
            valid[v.name] = values
        return space.batch(valid)

    def scale_of(self, name: str) -> Any:
        """Returns the number or the list by which a variable is divided."""
        return self._maps.get(name, _UNCHANGED)[1]

    def log_volume(self, batch: Batch) -> float:
        """Returns the amount by which the log-density of a row is higher on the scale of the model."""
        return sum(float(np.log(np.broadcast_to(self.scale_of(v.name), v.shape)).sum()) for v in batch.space)

    def state(self) -> State:
        """Returns the shift and the scale of each variable that has them."""
        return {name: list(pair) for name, pair in self._maps.items()}

    def load(self, state: State | None) -> None:
        """Restores a result of `state()`. None stands for a model that was trained on unchanged values."""
        if state is None:
            state = dict.fromkeys(self._names, _UNCHANGED)
        self._maps = {name: (shift, scale) for name, (shift, scale) in state.items()}

    @property
    def _changing(self) -> Arrays:
        """The shift and the scale, `[2, …]`, of each variable that its map changes."""
        return {name: np.array(pair, self._dtype) for name, pair in self._maps.items() if pair != _UNCHANGED}


# --- rules ------------------------------------------------------------------------------------------------------------


def standardising(values: NDArray[Any], weights: Array | None = None) -> tuple[Array, Array]:
    """Returns the map that gives each column the mean 0 and the variance 1. The rows may have `weights`, `[n]`."""
    mean = _average(values, weights)
    return mean, standard_scale(mean, _average((values - mean) ** 2, weights))


def _average(values: NDArray[Any], weights: Array | None) -> Any:
    """Returns `np.average` over the rows, whose checks take longer than the sum of a small table."""
    if weights is None:
        return values.mean(axis=0)
    return (values * weights.reshape(-1, *[1] * (values.ndim - 1))).sum(axis=0) / weights.sum()


def standard_scale(mean: Array, variance: Array) -> Array:
    """Returns the standard deviation of each column, or 1 if the column is constant up to rounding errors."""
    deviation = np.sqrt(variance)
    return np.where(deviation > 1e-12 * np.abs(mean), deviation, 1.0)


def by_moments(values: NDArray[Any]) -> Map:
    """Returns the map that gives values about the spread of pixels between 0 and 1. Columns are mapped one by one."""
    mean, deviation = values.mean(), values.std()
    is_image = values.ndim > 2
    if (values.ndim > 1 and 0 < deviation < _LEAST_SPREAD) or (is_image and math.hypot(mean, deviation) > _LARGEST):
        return mean, 3 * deviation or 1.0
    means, deviations = values.mean(axis=0), values.std(axis=0)
    is_large = np.hypot(means, deviations) > _LARGEST
    if is_image or not is_large.any():
        return _UNCHANGED
    # A single column is never magnified, because it may be narrow at this player alone.
    return np.where(is_large, means, 0.0), np.where(is_large, np.maximum(3 * deviations, 1.0), 1.0)


def by_range(values: NDArray[Any]) -> Map:
    """Returns the map that puts values between 0 and 1."""
    low, high = values.min(), values.max()
    is_inside = low >= -_MARGIN and high <= 1 + _MARGIN
    if is_inside and (high - low >= _NARROWEST or high == low):
        return _UNCHANGED
    return low, high - low or 1.0


# --- the shape of rows ------------------------------------------------------------------------------------------------


def has_channels_last(variable: Variable) -> bool:
    """Returns whether a variable is an image of the shape `[height, width, channels]`."""
    return len(variable.shape) == 3 and variable.shape[2] <= _MOST_CHANNELS < variable.shape[0]


def is_single_array(variables: Sequence[Variable]) -> bool:
    """Returns whether the variables are one array of numbers or bits, which a network gets in its own shape."""
    return len(variables) == 1 and bool(variables[0].shape) and variables[0].kind != "categorical"


def network_shape(variables: Sequence[Variable]) -> tuple[int, ...]:
    """Returns the shape in which a network gets a row.

    That of a single image is `[channels, height, width]`. Other variables form one vector of `one_hot_columns`.
    """
    if not is_single_array(variables):
        return (sum(map(one_hot_width, variables)),)
    (array,) = variables
    if has_channels_last(array):
        return array.shape[2], *array.shape[:2]
    return (1, *array.shape) if len(array.shape) == 2 else array.shape


def in_network_shape(variables: Sequence[Variable], values: NDArray[Any]) -> NDArray[Any]:
    """Returns the values of rows in the shape `[n, *network_shape]`."""
    if is_single_array(variables) and has_channels_last(variables[0]):
        return values.reshape(-1, *variables[0].shape).transpose(0, 3, 1, 2)
    return values.reshape(-1, *network_shape(variables))


# --- categories -------------------------------------------------------------------------------------------------------


def one_hot_columns(variable: Variable, batch: Batch) -> Array:
    """Returns the flattened values of a variable, `[n, width]`. Categories are one-hot, and other values unchanged."""
    values = batch[variable.name]
    if variable.categories is not None:
        values = values[..., None] == np.arange(variable.categories)
    return values.reshape(len(batch), one_hot_width(variable)).astype(np.float64)


def one_hot_width(variable: Variable) -> int:
    """Returns the number of columns that `one_hot_columns` gives a variable."""
    return variable.size * (variable.categories or 1)


def number_columns(variables: Sequence[Variable]) -> Mask:
    """Returns which of the `one_hot_columns` of the variables hold real values or counts."""
    return np.repeat([v.kind in ("real", "count") for v in variables], list(map(one_hot_width, variables)))


def _valid(variable: Variable, values: NDArray[Any], rng: np.random.Generator | None) -> NDArray[Any]:
    """Clips and rounds floats; see `Encoding.decode`."""
    if values.dtype.kind != "f" or variable.bounds == (-math.inf, math.inf):
        return values
    # Double precision is needed, because float32 may round a bound outwards.
    clipped = values.astype(np.float64, copy=False).clip(*variable.bounds)
    if variable.kind == "real":
        return clipped
    if not np.isfinite(values).all():
        raise BatchError("finite", f"variable {variable.name!r} holds NaN or an infinity")
    nearest = clipped.round()
    if rng is None or variable.kind == "categorical" or np.array_equal(nearest, clipped):
        return nearest
    lower = np.floor(clipped)
    return np.asarray(lower + (rng.random(clipped.shape) < clipped - lower))


def _report_unscaled(name: str, *, has_budget: bool | None) -> None:
    text = (
        f"the values of {name} are far from the range 0 to 1, and a network cannot rescale them under a privacy budget "
        "or if players exchange parameters, so it would generate another scale; divide them by a public constant"
    )
    if not has_budget:
        raise ValueError(text)
    warn_caller(text, UserWarning)


# --- the inputs of predictors -----------------------------------------------------------------------------------------


class Examples(NamedTuple):
    """Labelled training rows: `inputs` `[n, *shape]`, `targets` `[n]`, and `weights` `[n]`, which sum to 1."""

    inputs: Matrix
    targets: NDArray[Any]
    weights: Array


@final
class Inputs:
    """Encodes rows as the float32 input of a classifier or a regressor.

    A single array variable keeps its values, and an image gets the shape `[channels, height, width]`. Other variables
    form one vector, in which categories are one-hot, and numbers are standardised. Missing values become the mean of
    the training rows. Variables that only mark missing values are not used.

    Arguments:
        space: the variables, including the label.
        label: the name of the class variable or of the numeric target.
        standardise: whether a single array is standardised too. The pixels of one channel share their scale.
        lossless: whether a table keeps double precision, which it needs beside an outlier, and its missing values. A
            cell that is marked as missing then loses its imputed value, and gets an indicator.

    Attributes:
        shape: the shape of one encoded row.
        is_numeric: whether the label is a numeric target.
        classes: the number of classes, which is 0 for a numeric target.
        outputs: the number of outputs of a network: one for each class, or one for a numeric target.
        target_mean, target_deviation: the mean and the standard deviation of a numeric target in the training rows.
        kept_private_images: whether training fell back on the private images, because generated ones failed their
            check. It serves the run's warning, and is no part of `state`.

    Raises:
        SpaceError: the label is no scalar categorical or numeric variable of `space`, or there is no other variable.
    """

    kept_private_images = False

    def __init__(self, space: Space, label: str | None, *, standardise: bool = False, lossless: bool = False) -> None:
        self._variables = tuple(v for v in space if v.name != label and v.gap_of is None)
        self.is_numeric = has_numeric_target(space, label)
        if label is None or not (self.is_numeric or label in space.labels) or not self._variables:
            raise SpaceError(
                f"a classifier needs a class label and another variable, but it has {', '.join(space.names)} and the "
                f"label {label}; name the label, or a regressor's numeric target, and use a generator that models it"
            )
        inputs = {v.name for v in self._variables} if lossless else set()
        self._dtype: Any = np.float64 if lossless else np.float32
        self._gaps = {v.gap_of: v for v in space if v.gap_of in inputs}
        self._variables += tuple(self._gaps.values())
        self.label, self.classes = label, space[label].categories or 0
        self.outputs = self.classes or 1
        self.target_mean = 0.0
        self.target_deviation = 1.0
        self._array = is_single_array(self._variables)
        self.shape = network_shape(self._variables)
        self._numbers = number_columns(self._variables)
        self._unscaled = self._array and not standardise
        width = 0 if self._unscaled else len(self._numbers)
        self._mean, self._scale = np.zeros(width), np.ones(width)

    def fit(self, sources: Sequence[Source]) -> Examples:
        """Returns the encoded rows that have a label, and sets the means and scales of a table from them.

        Raises:
            ValueError: no row has both a label and another variable.
        """
        used = self.require_labelled(sources)
        self.fit_scaling(used)
        return self.examples(used)

    def require_labelled(self, sources: Sequence[Source]) -> list[Source]:
        """Returns the `labelled` sources, and raises `ValueError` if there are none."""
        if used := self.labelled(sources):
            return used
        raise ValueError(Note(f"no training row has the label {self.label} and another variable", kind="no labels"))

    def labelled(self, sources: Sequence[Source]) -> list[Source]:
        """Returns the sources that have a weight, the label and another variable."""
        return [s for s in contributing(sources) if self.label in s.batch.space and self._has(s.batch)]

    def fit_scaling(self, labelled: Sequence[Source]) -> None:
        """Sets the means and scales from labelled sources."""
        weights = normalised(row_weights(labelled))
        if self.is_numeric:
            targets = self._targets(labelled)
            mean = weights @ targets
            self.target_mean = float(mean)
            self.target_deviation = math.sqrt(weights @ (targets - mean) ** 2)
        if self._unscaled:
            return
        if self._array:
            self._set_scaling(*_array_moments(labelled, self._variables[0].name))
            return
        inputs = self._raw([s.batch for s in labelled])
        known = weights[:, None] * ~np.isnan(inputs)
        known /= np.maximum(known.sum(axis=0), np.finfo(np.float64).tiny)
        mean = np.nansum(known * inputs, axis=0)
        self._set_scaling(mean, np.nansum(known * (inputs - mean) ** 2, axis=0))

    def use_moments(self, moments: Mapping[str, Moments]) -> None:
        """Sets the means and scales from the moments of the variables. One without any is not scaled."""
        if self.is_numeric and self.label in moments:
            self.target_mean = moments[self.label].mean.item()
            self.target_deviation = math.sqrt(moments[self.label].variance.item())
        if self._unscaled:
            return
        columns = []
        for variable in self._variables:
            zeros = np.zeros(one_hot_width(variable))
            columns.append(moments.get(variable.name, Moments(0, zeros, zeros)))
        self._set_scaling(np.hstack([one.mean for one in columns]), np.hstack([one.variance for one in columns]))

    def examples(self, labelled: Sequence[Source]) -> Examples:
        """Returns the encoded rows of labelled sources."""
        inputs = self._standardised(self._raw([s.batch for s in labelled]))
        return Examples(inputs, self._targets(labelled), normalised(row_weights(labelled)))

    def encode(self, batch: Batch) -> Matrix:
        """Returns the encoded rows, `[n, *shape]`. Raises `SpaceError` if they have none of the input variables."""
        if not self._has(batch):
            raise SpaceError(f"got rows over {', '.join(batch.space.names)}, expected {self._variables[0].name}")
        return self._standardised(self._raw([batch]))

    def state(self) -> State:
        """Returns the means and scales."""
        state = {"mean": self._mean.copy(), "scale": self._scale.copy()}
        if self.is_numeric:
            state["target"] = np.array([self.target_mean, self.target_deviation])
        return state

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        self._mean, self._scale = np.array(state["mean"], np.float64), np.array(state["scale"], np.float64)
        if self.is_numeric:
            self.target_mean, self.target_deviation = map(float, state["target"])

    def _targets(self, labelled: Sequence[Source]) -> NDArray[Any]:
        values = np.concatenate([source.batch[self.label] for source in labelled])
        return values.astype(np.float64 if self.is_numeric else np.int64)

    def _set_scaling(self, mean: Array, variance: Array) -> None:
        if len(self.shape) > 1:
            mean = in_network_shape(self._variables, mean).ravel()
            by_channel = in_network_shape(self._variables, variance).reshape(self.shape[0], -1)
            variance = np.repeat(by_channel.mean(axis=1), by_channel.shape[1])
        self._mean = mean
        self._scale = np.where(self._numbers, standard_scale(mean, variance), 1.0)

    def _has(self, batch: Batch) -> bool:
        return any(v.name in batch.space for v in self._variables)

    def _raw(self, batches: Sequence[Batch]) -> NDArray[Any]:
        """Returns the rows of all batches in one array, with NaN for missing values."""
        if not self._array:
            return np.concatenate(
                [np.hstack([self._table_columns(v, rows) for v in self._variables]) for rows in batches]
            )
        values = np.concatenate([rows[self._variables[0].name] for rows in batches], dtype=np.float32)
        return in_network_shape(self._variables, values)

    def _table_columns(self, variable: Variable, rows: Batch) -> Array:
        if variable.name not in rows.space:
            return np.full((len(rows), one_hot_width(variable)), np.nan)
        columns = one_hot_columns(variable, rows)
        gap = self._gaps.get(variable.name)
        if gap is None or gap.name not in rows.space:
            return columns
        return np.where(rows[gap.name][:, None] == PRESENT, columns, np.nan)

    def _standardised(self, raw: NDArray[Any]) -> Matrix:
        if self._unscaled:
            return raw
        if self._array:
            raw -= self._mean.reshape(self.shape).astype(np.float32)
            raw /= self._scale.reshape(self.shape).astype(np.float32)
            return raw
        filled = np.where(np.isnan(raw), self._mean, raw)
        return np.asarray((filled - self._mean * self._numbers) / self._scale, self._dtype)


def _array_moments(sources: Sequence[Source], name: str) -> tuple[Array, Array]:
    """Returns the mean and the variance of each value of an array.

    Every row counts equally, because the classes of distant players have almost no weight, but must be scaled too.
    """
    arrays = [source.batch[name].reshape(len(source.batch), -1) for source in sources]
    chunks = [chunk for x in arrays for chunk in blocks_of(x, _CHUNK)]
    rows = sum(map(len, chunks))
    mean = np.sum([x.sum(axis=0, dtype=np.float64) for x in chunks], axis=0) / rows
    return mean, np.sum([((x - mean) ** 2).sum(axis=0) for x in chunks], axis=0) / rows
