"""Variables, spaces, and batches of rows over them."""

import math
import weakref
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from hashlib import blake2b
from typing import Any, Literal, NamedTuple, TypeVar, cast, get_args

import numpy as np
from numpy.typing import NDArray

Result = TypeVar("Result")

Kind = Literal["binary", "categorical", "count", "real"]

_DTYPES: dict[str, np.dtype[Any]] = {
    "binary": np.dtype(np.uint8),
    "categorical": np.dtype(np.int32),
    "count": np.dtype(np.int64),
    "real": np.dtype(np.float64),
}

_LARGEST = int(np.iinfo(np.int64).max)

TEXT_BYTES = 256
"""Categories of a text, whose letters are bytes."""


class SpaceError(ValueError):
    """Two definitions of variables do not fit together.

    Not `BatchError`, which is about rows that do not fit a space.
    """


class BatchError(ValueError):
    """Rows that do not fit their space. `reason` is a short name that receivers count by.

    Reasons: `space` (a variable is missing or unknown), `shape`, `type`, `range`, `finite`, `size`.
    Not `SpaceError`, which is about the definitions of the variables themselves.
    """

    def __init__(self, reason: str, text: str) -> None:
        super().__init__(text)
        self.reason = reason


# --- variables and spaces ---------------------------------------------------------------------------------------------


class Units(NamedTuple):
    """How the values of a numeric variable relate to the numbers of a user's table.

    Arguments:
        step: the resolution of the numbers, such as 0.1; 0 if they have none.
        mean, deviation: a number is value × deviation + mean.
        unit: the unit of the numbers, or `date` for days since 1970.
        low, high: the bounds of the values, as far as they are known without the rows.
    """

    step: float = 0.0
    mean: float = 0.0
    deviation: float = 1.0
    unit: str = ""
    low: float | None = None
    high: float | None = None


@dataclass(frozen=True)
class Variable:
    """One named variable of a player.

    Arguments:
        name: how the variable is called wherever it occurs.
        kind: `binary` (0 or 1), `categorical` (0 … categories-1), `count` (0, 1, 2, …) or `real`.
        shape: shape of one row's value; `()` is a scalar.
        categories: number of categories, for `categorical` only.
        low: smallest value allowed, for `real` only.
        high: largest value allowed, for `real` only.
        publish: whether generated values of it may leave the player.
        units: the resolution and scale of a table's column, for models that reproduce its decimals.
        gap_of: the variable whose gaps this categorical variable describes; see `games.grid`.

    Raises:
        SpaceError: an unknown kind, a bad shape, `categories` missing or given for another kind.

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
        """`values` as a read-only array `[n, *shape]` of this variable's dtype.

        Raises:
            BatchError: not an array of numbers, another shape, or a value outside the kind.
        """
        try:
            array = np.asarray(values)
        except Exception as error:  # whatever the values themselves raise when they are asked
            raise BatchError("type", f"variable {self.name!r} came as no array: {error}") from None
        if array.dtype.kind not in ("biuf" if self.kind == "real" else "biu"):
            raise BatchError("type", f"variable {self.name!r} ({self.kind}) came as dtype {array.dtype}")
        if array.ndim != 1 + len(self.shape) or array.shape[1:] != self.shape:
            raise BatchError(
                "shape", f"variable {self.name!r} came with shape {array.shape}, expected (n, *{self.shape})"
            )
        if array.dtype.kind == "f" and not np.isfinite(array).all():
            raise BatchError("finite", f"variable {self.name!r} holds NaN or an infinity")
        low, high = self.bounds
        unsigned = array.dtype.kind in "bu"  # spares a pass over bits and bytes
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
        if checked is array and not _immutable(array):
            checked = array.copy()
        checked.flags.writeable = False
        return checked


def _immutable(array: NDArray[Any]) -> bool:
    """Whether these values cannot be written to, through this array or one that it is a view of."""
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
        SpaceError: two variables have one name, or there is none.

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
        twice = sorted({n for n in names if names.count(n) > 1})
        if twice:
            raise SpaceError(f"two variables are called {', '.join(map(repr, twice))}")

    @cached_property
    def _by_name(self) -> dict[str, Variable]:
        return {v.name: v for v in self.variables}

    @cached_property
    def names(self) -> tuple[str, ...]:
        """The names, in order."""
        return tuple(self._by_name)

    @cached_property
    def row_bytes(self) -> int:
        """Bytes of the values of a row."""
        return sum(v.size * v.dtype.itemsize for v in self.variables)

    @property
    def labels(self) -> tuple[str, ...]:
        """The names of the scalar categorical variables, any of which can be the class of a row."""
        return tuple(v.name for v in self.variables if v.kind == "categorical" and not v.shape and v.gap_of is None)

    @property
    def cells(self) -> float:
        """How many different rows there are; infinite if a variable is a count or real."""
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
        """The part of this space that may be published; None when that is nothing."""
        published = tuple(v for v in self.variables if v.publish)
        return Space(published) if published else None

    def intersection(self, other: "Space") -> "Space | None":
        """The variables shared with `other`, in this space's order; None when there is none.

        Raises:
            SpaceError: one name stands for different variables (kind, shape, categories or bounds).
        """
        shared = [v for v in self.variables if v.name in other]
        for mine in shared:
            theirs = replace(other[mine.name], publish=mine.publish)
            if mine != theirs:
                raise SpaceError(f"variable {mine.name!r} is {mine} here and {theirs} there; rename one of them")
        return Space(tuple(shared)) if shared else None

    def batch(self, arrays: Mapping[str, Any]) -> "Batch":
        """A checked batch over this space from `arrays`, name → `[n, *shape]`.

        Raises:
            BatchError: see there for the reasons.
        """
        if set(arrays) != set(self._by_name):
            missing = [n for n in self.names if n not in arrays]
            unknown = [repr(n) for n in arrays if n not in self._by_name]
            raise BatchError("space", f"missing variables {missing}, unknown variables [{', '.join(unknown)}]")
        checked = {v.name: v.check(arrays[v.name]) for v in self.variables}
        rows = {len(a) for a in checked.values()}
        if len(rows) > 1:
            raise BatchError("shape", f"variables differ in their number of rows: {sorted(rows)}")
        return _batch(self, checked, rows.pop())

    def empty(self) -> "Batch":
        """The batch of no rows."""
        return self.batch({v.name: np.empty((0, *v.shape), v.dtype) for v in self.variables})


# --- batches ----------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False, init=False)
class Batch:
    """Rows over a space, checked and read-only. Made by `Space.batch`, never directly.

    `batch[name]` is `[n, *shape]`; `len(batch)` is n. Rows that a player publishes may be promised: they are then made
    when they are first read.
    """

    space: Space
    _arrays: Mapping[str, NDArray[Any]] | None
    _rows: int = field(repr=False)
    _known: tuple[Any, Any] | None = field(default=None, repr=False)
    promise: "Promise | None" = field(default=None, repr=False)
    """What the rows wait for; None once they are there."""

    def __repr__(self) -> str:
        return f"<Batch of {len(self):,} rows over {describe_variables(self.space)}>"

    def __init__(self, *_: Any, **__: Any) -> None:
        raise TypeError("batches are made by Space.batch(arrays), which checks them")

    @property
    def arrays(self) -> Mapping[str, NDArray[Any]]:
        """The values by variable, `[n, *shape]` each."""
        return cast("Mapping[str, NDArray[Any]]", self.made()._arrays)

    def made(self) -> "Batch":
        """Makes the rows if they are only promised, and returns this batch."""
        promise = self.promise
        if promise is not None:
            promise.make()
        return self

    def __getitem__(self, name: str) -> NDArray[Any]:
        return self.arrays[name]

    def __len__(self) -> int:
        return self._rows

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, Batch)
            and self.space == other.space
            and all(np.array_equal(self[n], other[n]) for n in self.arrays)
        )

    def __reduce__(self) -> tuple[Any, ...]:
        return Space.batch, (self.space, dict(self.arrays))  # checked again where it arrives

    @property
    def nbytes(self) -> int:
        """Bytes of the values alone."""
        return self._rows * self.space.row_bytes

    def matrix(self, names: Sequence[str] | None = None) -> NDArray[np.float64]:
        """The values of each row, flattened and joined: `[n, d]`.

        Arguments:
            names: the variables wanted, in this order; None for all, in the order of the space.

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
        """`make(self)`, computed once for all calls in a row with an equal `who`, such as a family.

        Listeners share what they hear, and so what they have to compute of it. The result must not be changed.
        """
        before = self.made()._known
        if before is None or (before[0] is not who and before[0] != who):
            return self.remember(who, make(self))
        return cast("Result", before[1])

    def remember(self, who: Any, result: Result) -> Result:
        """Makes `known` return this result to all calls in a row with an equal `who`."""
        self.__dict__["_known"] = who, result
        return result

    def digest(self) -> bytes:
        """32 bytes that tell these rows from all others, by names, types, shapes and values."""
        checksum = blake2b(digest_size=32)
        for name in sorted(self.arrays):
            values = np.ascontiguousarray(self.arrays[name])
            checksum.update(repr((name, values.dtype.str, values.shape)).encode())
            checksum.update(values.tobytes())
        return checksum.digest()

    def select(self, rows: NDArray[Any] | Sequence[int] | int | slice) -> "Batch":
        """The rows at these positions."""
        chosen = rows if isinstance(rows, slice) else np.atleast_1d(rows)
        return self._derive(self.space, {n: a[chosen] for n, a in self.arrays.items()})

    def cut(self, parts: int) -> "list[Batch]":
        """Equally long parts, one after the other."""
        rows, names = len(self) // parts, tuple(self.arrays)
        arrays = [a.reshape(parts, rows, *a.shape[1:]) for a in self.arrays.values()]
        return [_batch(self.space, dict(zip(names, one)), rows) for one in zip(*arrays, strict=True)]  # noqa: B905

    def restrict(self, space: Space) -> "Batch":
        """The columns of `space`, which must be part of this batch's space.

        Raises:
            BatchError: a variable of `space` is not here.
            SpaceError: it is here, but with another kind, shape or range.
        """
        if space is self.space or space == self.space:
            return self
        shared = space.intersection(self.space)
        missing = [n for n in space.names if shared is None or n not in shared]
        if missing:
            raise BatchError("space", f"missing variables {missing}")
        if (promise := self.promise) is not None:
            return promise.batch(space, len(self))
        return self._derive(space, {n: self.arrays[n] for n in space.names})

    def _derive(self, space: Space, arrays: dict[str, NDArray[Any]]) -> "Batch":
        for array in arrays.values():
            array.flags.writeable = False
        return _batch(space, arrays, len(next(iter(arrays.values()))))

    @staticmethod
    def concatenate(batches: Sequence["Batch"]) -> "Batch":
        """All rows of batches over one space, in order.

        Raises:
            SpaceError: no batch, or spaces differ.
        """
        if not batches:
            raise SpaceError("concatenate needs at least one batch")
        space = batches[0].space
        if any(b.space != space for b in batches):
            raise SpaceError("concatenate needs batches over one space")
        return batches[0]._derive(space, {n: np.concatenate([b[n] for b in batches]) for n in space.names})


class Promise(ABC):
    """Rows that are still to be made. Batches wait for them, and let go of the promise when it is kept."""

    def __init__(self) -> None:
        self._waiting: list[weakref.ref[Batch]] = []
        self._kept: Batch | None = None

    def batch(self, space: Space, rows: int) -> Batch:
        """A batch of so many rows over a space, which holds all of their variables or some."""
        promised = _batch(space, None, rows, self)
        self._waiting.append(weakref.ref(promised))
        if self._kept is not None:  # another thread has just made them
            self.keep(self._kept)
        return promised

    @abstractmethod
    def make(self) -> None:
        """Calls `keep`, or raises why there are no rows."""

    def keep(self, rows: Batch) -> None:
        """Gives each batch its own variables of the rows."""
        self._kept = rows
        for promised in self._waiting:
            if (batch := promised()) is not None:
                own = rows.restrict(batch.space)
                batch.__dict__.update(_arrays=own._arrays, _known=own._known, promise=None)


def _batch(
    space: Space, checked: Mapping[str, NDArray[Any]] | None, rows: int, promise: Promise | None = None
) -> Batch:
    """A batch of arrays that have been checked, or are promised."""
    batch = object.__new__(Batch)
    batch.__dict__.update(space=space, _arrays=checked, _rows=rows, promise=promise)
    return batch


# --- checks and conversions -------------------------------------------------------------------------------------------


def describe_variables(space: Space, most: int = 6) -> str:
    """The names of variables in a few words, with the shapes of those that hold several values a row.

    >>> describe_variables(Space((Variable("x", "binary", (8, 8)), Variable("c", "categorical", categories=3))))
    'x (8×8), c'
    """
    named = [f"{v.name} ({'×'.join(map(str, v.shape))})" if v.shape else v.name for v in space.variables[:most]]
    return ", ".join(named) + (f" and {len(space.variables) - most} more" if len(space.variables) > most else "")


def require_real(space: Space, model: str) -> None:
    """Checks that a space has real variables without bounds only.

    Arguments:
        model: what the error calls the model, with its article.

    Raises:
        SpaceError: a variable that is not real, or that has bounds.
    """
    discrete = [f"{v.name} ({v.kind})" for v in space if v.kind != "real"]
    if discrete:
        raise SpaceError(f"{model} is over real variables, the space has {', '.join(discrete)}")
    bounded = [v.name for v in space if v.low is not None or v.high is not None]
    if bounded:
        raise SpaceError(
            f"{model} knows no bounds, but {', '.join(bounded)} has some; "
            "transform it, or declare it without low and high"
        )


def to_matrix(space: Space, batch: Batch) -> NDArray[np.float64]:
    """The values of each row, flattened and joined in the order of `space`: `[n, d]`.

    Raises:
        SpaceError: the batch lacks a variable, which a model of vectors cannot complete.

    >>> space = Space((Variable("x", "real", (2,)), Variable("y", "real")))
    >>> to_matrix(space, space.batch({"x": [[1, 2]], "y": [3]}))
    array([[1., 2., 3.]])
    """
    missing = [name for name in space.names if name not in batch.space]
    if missing:
        raise SpaceError(
            f"rows came without {', '.join(missing)}, which this model cannot complete; "
            "let the sender publish it, or take a model that completes missing variables"
        )
    return batch.matrix(space.names)


def from_matrix(space: Space, matrix: NDArray[np.float64]) -> Batch:
    """The rows over `space` whose values, flattened and joined, are `matrix`, `[n, d]`.

    Raises:
        BatchError: a value that is not finite.
    """
    parts = np.split(matrix, np.cumsum([v.size for v in space])[:-1], axis=1)
    return space.batch({v.name: part.reshape(len(matrix), *v.shape) for v, part in zip(space, parts, strict=True)})


def is_text(variable: Variable) -> bool:
    """Whether rows hold texts in this variable, as `data.texts.text_variable` makes them."""
    return variable.kind == "categorical" and len(variable.shape) == 1 and variable.categories == TEXT_BYTES


def require_count(subject: str, value: object, *, least: int = 1, error: type[ValueError] = ValueError) -> None:
    """Raises `error` unless a setting is a whole number ≥ `least`. Its message begins with `subject`, verb included."""
    if not isinstance(value, int) or isinstance(value, bool) or value < least:
        raise error(f"{subject} {value!r}, expected a whole number of at least {least}")
