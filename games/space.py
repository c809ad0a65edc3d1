"""Variables, spaces of variables, and validated batches of rows."""

import math
import weakref
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Container, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from hashlib import blake2b
from typing import Any, Literal, NamedTuple, TypeAlias, TypeVar, cast, final, get_args

import numpy as np
from numpy.lib.mixins import NDArrayOperatorsMixin
from numpy.typing import NDArray

from ..topology._support.phrases import first_names

Result = TypeVar("Result")

Kind = Literal["binary", "categorical", "count", "real"]

Groups: TypeAlias = NDArray[np.int64]
"""A number for the patient or other group of each row, `[n]`. A row with 0 is a group of its own."""

_DTYPES: dict[str, np.dtype[Any]] = {
    "binary": np.dtype(np.uint8),
    "categorical": np.dtype(np.int32),
    "count": np.dtype(np.int64),
    "real": np.dtype(np.float64),
}

_LARGEST = int(np.iinfo(np.int64).max)

WHITE = 255
"""The value of a white pixel in an image of bytes."""

TEXT_BYTES = 256
"""The number of categories of a text variable, whose symbols are bytes."""


class SpaceError(ValueError):
    """A definition of variables is invalid, or two definitions are incompatible.

    Rows that do not match a space raise `BatchError` instead.
    """


class BatchError(ValueError):
    """Rows do not match their space. Receivers count rejected messages by the attribute `reason`.

    The reasons are `space` (a variable is missing or unknown), `shape`, `type`, `range`, `finite`, `size` and
    `weights` (of a class-balanced message). Invalid definitions of variables raise `SpaceError` instead.
    """

    def __init__(self, reason: str, text: str) -> None:
        super().__init__(text)
        self.reason = reason


# --- variables and spaces ---------------------------------------------------------------------------------------------


class Units(NamedTuple):
    """How the values of a numeric variable relate to the numbers of a user's table.

    Arguments:
        step: the resolution of the numbers, such as 0.1; 0 if they have none.
        mean, deviation: the constants of the standardisation. The number in the table is value × deviation + mean.
        unit: the unit of the numbers, or `date` for days since 1970.
        low, high: the bounds of the values, if they are known without reading the rows.
    """

    step: float = 0.0
    mean: float = 0.0
    deviation: float = 1.0
    unit: str = ""
    low: float | None = None
    high: float | None = None


INTEGERS = Units(step=1.0, unit="integer")
"""The units of a real variable that was read from an array of integers."""

COUNTS = INTEGERS._replace(low=0.0)
"""The same for an array without negative values."""


@dataclass(frozen=True)
class Variable:
    """One named variable of a player.

    Arguments:
        name: the name, which identifies the variable across players.
        kind: `binary` (0 or 1), `categorical` (0 … categories-1), `count` (0, 1, 2, …) or `real`.
        shape: the shape of the value in one row; `()` is a scalar.
        categories: number of categories, for `categorical` only.
        low: smallest value allowed, for `real` only.
        high: largest value allowed, for `real` only.
        publish: whether the player may send generated values of this variable to others.
        units: the resolution and scale of a table's column, for models that reproduce its decimals.
        gap_of: the name of the variable whose missing values this categorical variable marks; see
            `games.data.preprocessing.schemas.grid`.
        rules: the rules of a schema that concern the variable, as JSON; see
            `games.data.preprocessing.schemas.declared_rules`. They do not take part in comparisons of variables.

    Raises:
        SpaceError: the kind, shape or bounds are invalid, or `categories` is missing or given for another kind.

    >>> Variable("digit", "categorical", categories=10).dtype
    dtype('int32')
    """

    name: str
    kind: Kind
    shape: tuple[int, ...] = ()
    categories: int | None = None
    low: float | None = None
    high: float | None = None
    publish: bool = True
    units: Units | None = field(default=None, repr=False)
    gap_of: str | None = field(default=None, repr=False)
    rules: str = field(default="", repr=False, compare=False, metadata={"seeds_noise": False})

    def __post_init__(self) -> None:
        object.__setattr__(self, "shape", tuple(int(s) for s in self.shape))
        if self.units is not None:
            object.__setattr__(self, "units", Units(*self.units))
        if self.kind not in get_args(Kind):
            raise SpaceError(
                f"variable {self.name!r} has kind {self.kind!r}, expected one of {', '.join(get_args(Kind))}"
            )
        if any(s < 1 for s in self.shape):
            raise SpaceError(f"variable {self.name!r} has shape {self.shape}, expected positive sizes")
        if (self.kind == "categorical") != (self.categories is not None):
            raise SpaceError(f"variable {self.name!r} is {self.kind}: give `categories` for categorical variables only")
        if self.categories is not None and self.categories < 1:
            raise SpaceError(f"variable {self.name!r} has {self.categories} categories, expected at least 1")
        if self.kind != "real" and (self.low is not None or self.high is not None):
            raise SpaceError(f"variable {self.name!r} is {self.kind}: `low` and `high` bound real variables only")
        if self.kind == "real" and not self.bounds[0] < self.bounds[1]:
            raise SpaceError(f"variable {self.name!r} has bounds {self.low} and {self.high}, expected low < high")

    @cached_property
    def dtype(self) -> np.dtype[Any]:
        """The dtype in which batches hold this variable."""
        return _DTYPES[self.kind]

    @cached_property
    def size(self) -> int:
        """Number of values in a row."""
        return math.prod(self.shape)

    @cached_property
    def bounds(self) -> tuple[float, float]:
        """The smallest and the largest value allowed; infinite where a real variable has no bound."""
        if self.kind == "real":
            return -math.inf if self.low is None else self.low, math.inf if self.high is None else self.high
        return 0, {"binary": 1, "categorical": (self.categories or 1) - 1, "count": _LARGEST}[self.kind]

    def check(self, values: Any) -> NDArray[Any]:
        """Validates `values`, and returns them as a read-only array `[n, *shape]` of this variable's dtype.

        Raises:
            BatchError: the values are not numeric, have another shape, or are not finite or out of range.
        """
        try:
            array = np.asarray(values)
        except Exception as error:  # a custom `__array__` can raise anything
            raise BatchError("type", f"variable {self.name!r} is not an array: {error}") from None
        if array.dtype.kind not in ("biuf" if self.kind == "real" else "biu"):
            raise BatchError("type", f"variable {self.name!r} ({self.kind}) has dtype {array.dtype}")
        if array.ndim != 1 + len(self.shape) or array.shape[1:] != self.shape:
            raise BatchError("shape", f"variable {self.name!r} has shape {array.shape}, expected (n, *{self.shape})")
        if array.dtype.kind == "f" and not np.isfinite(array).all():
            raise BatchError("finite", f"variable {self.name!r} holds NaN or an infinity")
        low, high = self.bounds
        unsigned = array.dtype.kind in "bu"  # unsigned values need no check against 0
        if array.size and low > -math.inf and not (low == 0 and unsigned) and array.min() < low:
            raise BatchError("range", f"variable {self.name!r} ({self.kind}) holds {array.min()}, below {low}")
        if array.size and high < math.inf and array.max() > high:
            raise BatchError("range", f"variable {self.name!r} ({self.kind}) holds {array.max()}, above {high}")
        if array.dtype == self.dtype:
            checked = np.ascontiguousarray(array)
        else:
            with np.errstate(over="ignore"):  # a number beyond float64 becomes an infinity, which is refused
                checked = array.astype(self.dtype, order="C", copy=False)
        if self.kind == "real" and array.dtype.itemsize > 8 and not np.isfinite(checked).all():
            raise BatchError("finite", f"variable {self.name!r} holds a number beyond the range of float64")
        if checked is array and not is_immutable(array):
            checked = array.copy()
        checked.flags.writeable = False
        return checked


def is_numeric_scalar(variable: Variable) -> bool:
    """Returns whether a variable is one real number or count per row, so that predicting it is regression."""
    return variable.kind in ("real", "count") and not variable.shape


def is_immutable(array: NDArray[Any]) -> bool:
    """Returns whether an array is read-only, and so is every array that it is a view of.

    An array in the memory of another object, such as a buffer, does not count.
    """
    base: Any = array
    while isinstance(base, np.ndarray):
        if base.flags.writeable:
            return False
        base = base.base
    return base is None


@dataclass(frozen=True)
class Space:
    """The variables of a player, in a fixed order.

    Raises:
        SpaceError: there is no variable, or two variables have the same name.

    >>> space = Space((Variable("x", "binary", (2,)), Variable("c", "categorical", categories=3)))
    >>> batch = space.batch({"x": [[0, 1]], "c": [2]})
    >>> len(batch), batch["c"]
    (1, array([2], dtype=int32))
    """

    variables: tuple[Variable, ...]

    def __post_init__(self) -> None:
        object.__setattr__(self, "variables", tuple(self.variables))
        if not self.variables:
            raise SpaceError("a space needs at least one variable")
        names = [v.name for v in self.variables]
        if len(set(names)) < len(names):
            twice = sorted({n for n in names if names.count(n) > 1})
            raise SpaceError(f"two variables are called {', '.join(map(repr, twice))}")

    @cached_property
    def _by_name(self) -> dict[str, Variable]:
        return {v.name: v for v in self.variables}

    @cached_property
    def names(self) -> tuple[str, ...]:
        """The names of the variables, in order."""
        return tuple(self._by_name)

    @cached_property
    def row_bytes(self) -> int:
        """The size of the values of one row, in bytes."""
        return sum(v.size * v.dtype.itemsize for v in self.variables)

    @property
    def labels(self) -> tuple[str, ...]:
        """The names of the scalar categorical variables, any of which can be the class of a row."""
        return tuple(v.name for v in self.variables if v.kind == "categorical" and not v.shape and v.gap_of is None)

    @property
    def cells(self) -> float:
        """The number of distinct possible rows. The number is infinite if there is a count or real-valued variable."""
        if any(v.kind in ("count", "real") for v in self.variables):
            return math.inf
        return math.prod(float(v.categories or 2) for v in self.variables for _ in range(v.size))

    def __contains__(self, name: object) -> bool:
        return name in self._by_name

    def __getitem__(self, name: str) -> Variable:
        try:
            return self._by_name[name]
        except KeyError:
            raise SpaceError(f"no variable {name!r} in this space; it has {', '.join(self.names)}") from None

    def __iter__(self) -> Iterator[Variable]:
        return iter(self.variables)

    def publishable(self) -> "Space | None":
        """Returns the space of the variables that may be published, or None if there are none."""
        published = tuple(v for v in self.variables if v.publish)
        if len(published) == len(self.variables):
            return self
        return Space(published) if published else None

    def intersection(self, other: "Space") -> "Space | None":
        """Returns the variables shared with `other`, in this space's order, or None if there are none.

        Raises:
            SpaceError: one name refers to variables that differ in kind, shape, categories or bounds.
        """
        shared = [v for v in self.variables if v.name in other]
        for mine in shared:
            theirs = other[mine.name]
            if theirs.publish != mine.publish:
                theirs = replace(theirs, publish=mine.publish)
            if mine is not theirs and mine != theirs:
                raise SpaceError(f"variable {mine.name!r} is {mine} here and {theirs} there; rename one of them")
        return Space(tuple(shared)) if shared else None

    def _only(self, names: Container[object]) -> "Space":
        """Returns the space of the variables with these names, in their present order."""
        return Space(tuple(v for v in self if v.name in names))

    def _without(self, name: str | None) -> "Space":
        """Returns the space of all other variables."""
        return Space(tuple(v for v in self if v.name != name))

    def batch(self, arrays: Mapping[str, Any]) -> "Batch":
        """Validates a mapping from variable names to arrays `[n, *shape]`, and returns it as a batch.

        Raises:
            BatchError: the arrays do not match the variables of this space.
        """
        if set(arrays) != set(self._by_name):
            raise _other_variables(self, arrays)
        checked = {v.name: v.check(arrays[v.name]) for v in self.variables}
        return _batch(self, checked, _common_length(checked))

    def empty(self) -> "Batch":
        """Returns a batch without rows."""
        return self.batch({v.name: np.empty((0, *v.shape), v.dtype) for v in self.variables})


# --- batches ----------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False, init=False)
class Batch:
    """Validated, read-only rows over a space. Create a batch with `Space.batch`.

    `batch[name]` is an array `[n, *shape]`, and `len(batch)` is n. A published batch may be lazy, in which case its
    rows are generated on first access.
    """

    space: Space
    _arrays: Mapping[str, NDArray[Any]] | None
    _rows: int = field(repr=False)
    _known: tuple[Any, Any] | None = field(default=None, repr=False)
    promise: "Promise | None" = field(default=None, repr=False)
    """The pending computation of a lazy batch's rows, or None once the rows exist."""
    _pixels: tuple[str, ...] = field(default=(), repr=False)
    """The real variables that are still stored as bytes; see `batch_with_pixels`."""
    _groups: Groups | None = field(default=None, repr=False)
    """The groups of private rows; see `with_groups`."""

    def __repr__(self) -> str:
        return f"<Batch of {len(self):,} rows over {describe_variables(self.space)}>"

    def __init__(self, *_: Any, **__: Any) -> None:
        raise TypeError("batches are made by Space.batch(arrays), which checks them")

    @property
    def arrays(self) -> Mapping[str, NDArray[Any]]:
        """The values by variable, `[n, *shape]` each."""
        if self._pixels:
            self._scale_pixels()
        return cast("Mapping[str, NDArray[Any]]", self.made()._arrays)

    @property
    def compact(self) -> Mapping[str, Any]:
        """Like `arrays`, but images that are still stored as bytes are `Pixels`, which `batch_with_pixels` keeps."""
        names = self._pixels
        return {n: Pixels(a) if n in names and a.dtype == np.uint8 else a for n, a in self._stored.items()}

    @property
    def _stored(self) -> Mapping[str, NDArray[Any]]:
        """The values by variable, with pixels that may still be bytes."""
        return cast("Mapping[str, NDArray[Any]]", self.made()._arrays)

    def _scale_pixels(self) -> None:
        names = self._pixels
        arrays = dict(self._stored)
        for name in names:
            if arrays[name].dtype == np.uint8:  # Another thread may have scaled them.
                arrays[name] = np.divide(arrays[name], WHITE, order="C")
                arrays[name].flags.writeable = False
        self.__dict__.update(_arrays=arrays, _pixels=())

    def made(self) -> "Batch":
        """Generates the rows if the batch is lazy, and returns the batch."""
        promise = self.promise
        if promise is not None:
            promise.make()
        return self

    def __getitem__(self, name: str) -> NDArray[Any]:
        if name in self._pixels:
            self._scale_pixels()
        return self._stored[name]

    def __len__(self) -> int:
        return self._rows

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, Batch)
            and self.space == other.space
            and all(np.array_equal(self[n], other[n]) for n in self.arrays)
        )

    def __reduce__(self) -> tuple[Any, ...]:
        state = None if self._groups is None else {"_groups": self._groups}
        return Space.batch, (self.space, dict(self.arrays)), state  # validated again when it is unpickled

    @property
    def nbytes(self) -> int:
        """The size of the values in bytes, without any overhead."""
        return self._rows * self.space.row_bytes

    def matrix(self, names: Sequence[str] | None = None) -> NDArray[np.float64]:
        """Returns the rows as a matrix `[n, d]`, with the variables flattened and concatenated.

        Arguments:
            names: the variables to include, in this order; None for all, in the order of the space.

        >>> space = Space((Variable("x", "real", (2,)), Variable("y", "binary")))
        >>> space.batch({"x": [[1, 2]], "y": [0]}).matrix()
        array([[1., 2., 0.]])
        """
        wanted = self.space.names if names is None else names
        if len(wanted) == 1:
            return self.arrays[wanted[0]].reshape(len(self), self.space[wanted[0]].size).astype(np.float64)
        columns = [self.arrays[name].reshape(len(self), self.space[name].size) for name in wanted]
        return np.concatenate([np.empty((len(self), 0)), *columns], axis=1)

    def known(self, who: Any, make: "Callable[[Batch], Result]") -> Result:
        """Returns the result of `make(self)`, and caches it in the batch under the key `who`.

        The key is an object such as an exponential family. Only the result for the latest key is kept.

        Receivers of the same batch thus compute its statistics only once. The caller must not modify the result.
        """
        before = (self if self.promise is None else self.made())._known
        if before is None or (before[0] is not who and before[0] != who):
            return self.remember(who, make(self))
        result: Result = before[1]
        return result

    def remember(self, who: Any, result: Result) -> Result:
        """Caches `result` in the batch under the key `who`, and returns it. The method `known` reads this cache."""
        self.__dict__["_known"] = who, result
        return result

    def digest(self) -> bytes:
        """Returns a 32-byte hash of the names, dtypes, shapes and values of the arrays."""
        checksum = blake2b(digest_size=32)
        for name in sorted(self.arrays):
            values = np.ascontiguousarray(self.arrays[name])
            checksum.update(repr((name, values.dtype.str, values.shape)).encode())
            checksum.update(values.reshape(-1).data)
        return checksum.digest()

    def select(self, rows: NDArray[Any] | Sequence[int] | int | slice) -> "Batch":
        """Returns a batch of the rows at the given indices."""
        chosen = rows if isinstance(rows, slice) else np.atleast_1d(rows)
        pixels = self._pixels
        selected = self._derive(self.space, {n: a[chosen] for n, a in self._stored.items()})
        if pixels:
            selected.__dict__["_pixels"] = pixels
        if self._groups is not None:
            selected.__dict__["_groups"] = self._groups[chosen]
        return selected

    def cut(self, parts: int) -> "list[Batch]":
        """Splits the batch into `parts` consecutive batches of equal length."""
        rows, names = len(self) // parts, tuple(self.arrays)
        arrays = [a.reshape(parts, rows, *a.shape[1:]) for a in self.arrays.values()]
        return [_batch(self.space, dict(zip(names, one)), rows) for one in zip(*arrays, strict=True)]  # noqa: B905

    def restrict(self, space: Space) -> "Batch":
        """Returns the batch with only the variables of `space`. These variables must all be in this batch's space.

        Raises:
            BatchError: the batch lacks a variable of `space`.
            SpaceError: a variable has another kind, shape or range in the batch.
        """
        if space is self.space or space == self.space:
            return self
        shared = space.intersection(self.space)
        missing = [n for n in space.names if shared is None or n not in shared]
        if missing:
            raise BatchError("space", f"missing variables {missing}")
        if (promise := self.promise) is not None:
            return promise.batch(space, len(self))
        if self._pixels:
            compact = self.compact
            return with_groups(batch_with_pixels(space, {n: compact[n] for n in space.names}), self._groups)
        return with_groups(self._derive(space, {n: self.arrays[n] for n in space.names}), self._groups)

    def _derive(self, space: Space, arrays: dict[str, NDArray[Any]]) -> "Batch":
        for array in arrays.values():
            array.flags.writeable = False
        return _batch(space, arrays, len(next(iter(arrays.values()))))

    @staticmethod
    def concatenate(batches: Sequence["Batch"]) -> "Batch":
        """Concatenates batches over the same space, in order.

        Raises:
            SpaceError: there is no batch, or the spaces differ.
        """
        if not batches:
            raise SpaceError("concatenate needs at least one batch")
        space = batches[0].space
        if any(b.space != space for b in batches):
            raise SpaceError("concatenate needs batches over one space")
        joined = batches[0]._derive(space, {n: np.concatenate([b[n] for b in batches]) for n in space.names})
        return with_groups(joined, groups_of(batches))


def with_groups(batch: Batch, groups: Groups | None) -> Batch:
    """Returns the rows with these groups, or without any. `games.folds` keeps the rows of a group together.

    The groups follow their rows through `select`, `restrict`, `concatenate` and pickling. They are no variable, so
    they are not modelled, compared or hashed. A sender removes them from its messages.
    """
    if groups is batch._groups:
        return batch
    copy = object.__new__(Batch)
    copy.__dict__.update(batch.made().__dict__, _groups=groups)
    return copy


def groups_of(batches: Sequence[Batch]) -> Groups | None:
    """Returns the groups of the rows of all batches, or None if no batch has groups."""
    if all(batch._groups is None for batch in batches):
        return None
    return np.concatenate([np.zeros(len(b), np.int64) if b._groups is None else b._groups for b in batches])


def over_space(space: Space, batch: Batch) -> Batch:
    """Validates rows against a space whose variables may have other kinds or bounds, and keeps their groups."""
    return with_groups(space.batch({name: batch[name] for name in space.names}), batch._groups)


class Promise(ABC):
    """A deferred computation of rows. A lazy batch holds a promise in place of its rows until they are generated."""

    def __init__(self) -> None:
        self._waiting: list[weakref.ref[Batch]] = []
        self._kept: Batch | None = None

    def batch(self, space: Space, rows: int) -> Batch:
        """Returns a lazy batch with `rows` rows over `space`. The space may be a subset of the promised variables."""
        promised = _batch(space, None, rows, self)
        self._waiting.append(weakref.ref(promised))
        if self._kept is not None:  # another thread has just made them
            self.keep(self._kept)
        return promised

    @abstractmethod
    def make(self) -> None:
        """Generates the rows and passes them to `keep`, or raises the error that prevented their generation."""

    def keep(self, rows: Batch) -> None:
        """Stores the generated `rows`, and fills the lazy batches that are waiting for them.

        Each batch gets only the variables of its own space.
        """
        self._kept = rows
        for promised in self._waiting:
            if (batch := promised()) is not None:
                own = rows.restrict(batch.space)
                batch.__dict__.update(_arrays=own.arrays, _known=own._known, promise=None)


@final
@dataclass(frozen=True, eq=False)
class Pixels(NDArrayOperatorsMixin):
    """Intensities in [0, 1] that are stored as the bytes `levels`, from 0 to 255.

    Indexing converts only the chosen values to floats. Arithmetic and the functions of NumPy convert all of them.

    >>> Pixels(np.uint8([[0, 51], [255, 255]]))[0]
    array([0. , 0.2])
    >>> 1 - Pixels(np.uint8([0, 51]))
    array([1. , 0.8])
    """

    levels: NDArray[np.uint8]

    @property
    def shape(self) -> tuple[int, ...]:
        """The shape of the array."""
        return self.levels.shape

    def __len__(self) -> int:
        return len(self.levels)

    def __getitem__(self, index: Any) -> NDArray[np.float64]:
        return np.asarray(np.divide(self.levels[index], WHITE, order="C"))

    def __array__(self, dtype: Any = None, copy: bool | None = None) -> NDArray[Any]:
        return np.asarray(self[...], dtype)

    def __array_ufunc__(self, ufunc: np.ufunc, method: str, /, *inputs: Any, **options: Any) -> Any:
        if any(isinstance(one, Pixels) for one in options.get("out", ())):  # Bytes cannot hold the result.
            return NotImplemented
        arrays = [np.asarray(one) if isinstance(one, Pixels) else one for one in inputs]
        return getattr(ufunc, method)(*arrays, **options)


def batch_with_pixels(space: Space, arrays: Mapping[str, Any], pixels: Collection[str] = ()) -> Batch:
    """Returns a batch like `Space.batch`, which keeps as bytes the arrays that are `Pixels`.

    They are scaled to [0, 1] on first access, and `select`, `restrict` and `compact` do not access them. A data set
    that is only divided among players, or passed to an encoder, therefore takes one byte per pixel instead of eight.

    Arguments:
        pixels: further real variables that are given as plain bytes from 0 to 255.

    >>> batch_with_pixels(Space((Variable("x", "real"),)), {"x": np.uint8([0, 51])}, ["x"]).select(1)["x"]
    array([0.2])
    """
    if set(arrays) != set(space.names):
        raise _other_variables(space, arrays)
    checked = {}
    kept = []
    for variable in space:
        values = Pixels(arrays[variable.name]) if variable.name in pixels else arrays[variable.name]
        low, high = variable.bounds
        if isinstance(values, Pixels) and low <= 0 and high >= 1:
            checked[variable.name] = _checked_bytes(variable, values)
            kept.append(variable.name)
        else:
            checked[variable.name] = variable.check(values)
    batch = _batch(space, checked, _common_length(checked))
    batch.__dict__["_pixels"] = tuple(kept)
    return batch


def _checked_bytes(variable: Variable, pixels: Pixels) -> NDArray[np.uint8]:
    """Returns the bytes of images as a read-only array, after checking the first image against the variable."""
    variable.check(pixels[:1])
    levels = pixels.levels.astype(np.uint8, order="C", casting="no", copy=not is_immutable(pixels.levels))
    levels.flags.writeable = False
    return levels


def _other_variables(space: Space, arrays: Mapping[str, Any]) -> BatchError:
    missing = [n for n in space.names if n not in arrays]
    unknown = [repr(n) for n in arrays if n not in space]
    return BatchError("space", f"missing variables {missing}, unknown variables [{', '.join(unknown)}]")


def _common_length(arrays: Mapping[str, NDArray[Any]]) -> int:
    rows = {len(a) for a in arrays.values()}
    if len(rows) > 1:
        raise BatchError("shape", f"variables differ in their number of rows: {sorted(rows)}")
    return rows.pop()


def _batch(
    space: Space, checked: Mapping[str, NDArray[Any]] | None, rows: int, promise: Promise | None = None
) -> Batch:
    """Creates a batch without validation, from arrays that are already validated or from a promise."""
    batch = object.__new__(Batch)
    batch.__dict__.update(space=space, _arrays=checked, _rows=rows, promise=promise)
    return batch


# --- checks and conversions -------------------------------------------------------------------------------------------


def describe_variables(space: Space, most: int = 6) -> str:
    """Returns a short list of the variable names, with the shapes of array-valued variables.

    >>> describe_variables(Space((Variable("x", "binary", (8, 8)), Variable("c", "categorical", categories=3))))
    'x (8×8), c'
    """
    named = [f"{v.name} ({'×'.join(map(str, v.shape))})" if v.shape else v.name for v in space]
    return first_names(named, most)


def require_real(space: Space, model: str) -> None:
    """Checks that all variables of a space are real-valued and unbounded.

    Arguments:
        model: the name of the model for the error message, with its article.

    Raises:
        SpaceError: a variable is not real-valued, or has bounds.
    """
    discrete = [f"{v.name} ({v.kind})" for v in space if v.kind != "real"]
    if discrete:
        raise SpaceError(f"{model} is over real variables, the space has {', '.join(discrete)}")
    bounded = [v.name for v in space if v.low is not None or v.high is not None]
    if bounded:
        raise SpaceError(
            f"{model} does not support bounds, but {', '.join(bounded)} is bounded; "
            "transform it, or declare it without low and high"
        )


def require_known(space: Space, batch: Batch) -> None:
    """Raises `SpaceError` if a batch has a variable that the space of a model lacks."""
    unknown = [name for name in batch.space.names if name not in space]
    if unknown:
        raise SpaceError(f"rows hold {', '.join(unknown)}, but the model is over {', '.join(space.names)}")


def to_matrix(space: Space, batch: Batch) -> NDArray[np.float64]:
    """Returns the rows as a matrix `[n, d]`, with the variables flattened and concatenated in the order of `space`.

    Raises:
        SpaceError: the batch lacks a variable of the space.

    >>> space = Space((Variable("x", "real", (2,)), Variable("y", "real")))
    >>> to_matrix(space, space.batch({"x": [[1, 2]], "y": [3]}))
    array([[1., 2., 3.]])
    """
    missing = [name for name in space.names if name not in batch.space]
    if missing:
        raise SpaceError(
            f"the rows lack {', '.join(missing)}, which this model cannot complete; "
            "let the sender publish it, or take a model that completes missing variables"
        )
    return batch.matrix(space.names)


def from_matrix(space: Space, matrix: NDArray[np.float64]) -> Batch:
    """Converts a matrix `[n, d]` to a batch over `space`. It is the inverse of `to_matrix`.

    Raises:
        BatchError: a value is not finite.
    """
    return space.batch(split_matrix(space, matrix))


def split_matrix(space: Space, matrix: NDArray[np.float64]) -> dict[str, NDArray[np.float64]]:
    """Returns the columns of each variable in a matrix `[n, d]` as an array `[n, *shape]`, without validating them."""
    parts = np.split(matrix, np.cumsum([v.size for v in space])[:-1], axis=1)
    return {v.name: part.reshape(len(matrix), *v.shape) for v, part in zip(space, parts, strict=True)}


def is_text(variable: Variable) -> bool:
    """Returns whether a variable stores text as bytes, like those from `games.metadata.texts.text_variable`."""
    return variable.kind == "categorical" and len(variable.shape) == 1 and variable.categories == TEXT_BYTES


def holds_integers(variable: Variable) -> bool:
    """Returns whether a real variable was read from an array of integers."""
    return variable.units in (INTEGERS, COUNTS)


def with_integers(variable: Variable, values: NDArray[Any]) -> NDArray[Any]:
    """Rounds generated values if their variable holds integers, and returns other values unchanged.

    >>> with_integers(Variable("n", "real", units=COUNTS), np.array([-0.7, 1.6]))
    array([0., 2.])
    """
    if not holds_integers(variable):
        return values
    if variable.units == COUNTS:
        values = values.clip(min=0)
    return np.asarray(np.rint(values))


def require_count(subject: str, value: object, *, least: int = 1, error: type[ValueError] = ValueError) -> None:
    """Raises `error` unless `value` is a whole number of at least `least`.

    The error message begins with `subject`, followed by the value, so `subject` must end with a verb, as in
    `rows of a stream are`.
    """
    if not isinstance(value, int) or isinstance(value, bool) or value < least:
        raise error(f"{subject} {value!r}, expected a whole number of at least {least}")
