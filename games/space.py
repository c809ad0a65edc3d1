"""Spaces of variables, and the validated batches of rows over them."""

import math
import sys
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Container, Iterator, Mapping, Sequence
from contextvars import ContextVar
from dataclasses import dataclass, replace
from functools import cached_property
from hashlib import blake2b
from typing import Any, cast

import numpy as np
from numpy.typing import NDArray

from ..topology._support.phrases import first_names
from ..topology._support.values.arrays import Array, Integers
from .metadata.texts import decode_texts, encode_texts
from .variables.pixels import WHITE, Pixels
from .variables.variable import BatchError, SpaceError, Variable, is_immutable, is_text

Groups = Integers
"""A number for the patient or other group of each row, `[n]`. A row with 0 is a group of its own."""

CODEBOOK: ContextVar[Any] = ContextVar("codebook", default=None)
"""The `Codebook` of the player that is calling a user's function on batches, if any."""

_PACKAGE = __name__.partition(".")[0] + "."

_MOST_SCALED = 2**23
"""The number of pixels up to which a batch keeps their intensities, which take eight times the memory of bytes."""

_HASHED_ROWS = 1024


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
    def _indicators(self) -> dict[str, str]:
        """For each variable that may have missing values, the name of the variable that marks them."""
        return {v.gap_of: v.name for v in self.variables if v.gap_of is not None}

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

    def publishable(self) -> Space | None:
        """Returns the space of the variables that may be published, or None if there are none."""
        published = tuple(v for v in self.variables if v.publish)
        if len(published) == len(self.variables):
            return self
        return Space(published) if published else None

    def intersection(self, other: Space) -> Space | None:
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

    def _only(self, names: Container[object]) -> Space:
        """Returns the space of the variables with these names, in their present order."""
        return Space(tuple(v for v in self if v.name in names))

    def _without(self, name: str | None) -> Space:
        """Returns the space of all other variables."""
        return Space(tuple(v for v in self if v.name != name))

    def batch(self, arrays: Mapping[str, Any]) -> Batch:
        """Validates a mapping from variable names to arrays `[n, *shape]`, and returns it as a batch.

        Raises:
            BatchError: the arrays do not match the variables of this space.
        """
        if set(arrays) != set(self._by_name):
            raise _other_variables(self, arrays)
        checked = {v.name: v.check(arrays[v.name]) for v in self.variables}
        return _batch(self, checked, _common_length(checked))

    def empty(self) -> Batch:
        """Returns a batch without rows."""
        return self.batch({v.name: np.empty((0, *v.shape), v.dtype) for v in self.variables})


# --- batches ----------------------------------------------------------------------------------------------------------


@dataclass(eq=False, init=False, slots=True, weakref_slot=True)
class Batch:
    """Validated, read-only rows over a space. Create a batch with `Space.batch`.

    `batch[name]` is an array `[n, *shape]`, and `len(batch)` is n. A published batch may be lazy, in which case its
    rows are generated on first access.
    """

    space: Space
    _arrays: Mapping[str, NDArray[Any]] | None
    _rows: int
    _known: tuple[Any, Any] | None
    promise: Promise | None
    """The pending computation of a lazy batch's rows, or None once the rows exist."""
    _pixels: tuple[str, ...]
    """The real variables that are still stored as bytes; see `batch_with_pixels`."""
    _groups: Groups | None
    """The groups of private rows; see `with_groups`."""

    def __repr__(self) -> str:
        return f"<Batch of {len(self):,} rows over {describe_variables(self.space)}>"

    def __init__(self, *_: Any, **__: Any) -> None:
        raise TypeError("batches are made by Space.batch(arrays), which checks them")

    @property
    def arrays(self) -> Mapping[str, NDArray[Any]]:
        """The values by variable, `[n, *shape]` each."""
        if not self._pixels:
            return self._stored
        if self._keeps_bytes:
            return {name: self._values(name) for name in self._stored}
        self._scale_pixels()
        return self._stored

    @property
    def compact(self) -> Mapping[str, Any]:
        """Like `arrays`, but images that are still stored as bytes are `Pixels`, which `batch_with_pixels` keeps."""
        names = self._pixels
        return {n: Pixels(a) if n in names and a.dtype == np.uint8 else a for n, a in self._stored.items()}

    @property
    def _stored(self) -> Mapping[str, NDArray[Any]]:
        """The values by variable, with pixels that may still be bytes."""
        if self.promise is not None:
            self.made()
        assert self._arrays is not None  # A promise either fills them or raises an error.
        return self._arrays

    @property
    def _keeps_bytes(self) -> bool:
        return any(self._stored[name].size > _MOST_SCALED for name in self._pixels)

    def _values(self, name: str) -> NDArray[Any]:
        if name in self._pixels and not self._keeps_bytes:
            self._scale_pixels()
        values = self.compact[name] if name in self._pixels else self._stored[name]
        if isinstance(values, Pixels):
            values = values[...]
            values.flags.writeable = False
        return values

    def _scale_pixels(self) -> None:
        """Replaces bytes by their intensities for good, so that further accesses cost nothing."""
        names = self._pixels
        arrays = dict(self._stored)
        for name in names:
            if arrays[name].dtype == np.uint8:  # Another thread may have scaled them.
                arrays[name] = np.divide(arrays[name], WHITE, order="C")
                arrays[name].flags.writeable = False
        self._arrays = arrays
        self._pixels = ()

    def made(self) -> Batch:
        """Generates the rows if the batch is lazy, and returns the batch."""
        promise = self.promise
        if promise is not None:
            promise.make()
        return self

    def __getitem__(self, name: str) -> NDArray[Any]:
        values = self._values(name) if self._pixels else self._stored[name]
        codebook = CODEBOOK.get()
        # Models compare codes with numbers on purpose, also when a user's function calls them.
        if codebook is None or sys._getframe(1).f_globals.get("__name__", "").startswith(_PACKAGE):
            return values
        return cast("NDArray[Any]", codebook.guarded(self.space[name], values))

    def __len__(self) -> int:
        return self._rows

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, Batch)
            and self.space == other.space
            and all(np.array_equal(self[n], other[n]) for n in self.space.names)
        )

    def __reduce__(self) -> tuple[Any, ...]:
        state = None if self._groups is None else {"_groups": self._groups}
        return Space.batch, (self.space, dict(self.arrays)), state  # validated again when it is unpickled

    def __setstate__(self, state: Mapping[str, Groups]) -> None:
        self._groups = state["_groups"]

    @property
    def nbytes(self) -> int:
        """The size of the values in bytes, without any overhead."""
        return self._rows * self.space.row_bytes

    def matrix(self, names: Sequence[str] | None = None) -> Array:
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

    def known[Result](self, who: Any, make: Callable[[Batch], Result]) -> Result:
        """Returns the result of `make(self)`, and caches it in the batch under the key `who`.

        The key is an object such as an exponential family. Only the result for the latest key is kept.

        Receivers of the same batch thus compute its statistics only once. The caller must not modify the result.
        """
        before: tuple[Any, Result] | None = self._known if self.promise is None else self.made()._known
        if before is not None:
            key, result = before
            if key is who or key == who:
                return result
        return self.remember(who, make(self))

    def remember[Result](self, who: Any, result: Result) -> Result:
        """Caches `result` in the batch under the key `who`, and returns it. The method `known` reads this cache."""
        self._known = who, result
        return result

    def digest(self) -> bytes:
        """Returns a 32-byte hash of the names, dtypes, shapes and values of the arrays."""
        checksum = blake2b(digest_size=32)
        for name, values in sorted(self.compact.items()):
            checksum.update(repr((name, values[:0].dtype.str, values.shape)).encode())
            for start in range(0, len(self), _HASHED_ROWS):
                checksum.update(np.ascontiguousarray(values[start : start + _HASHED_ROWS]).reshape(-1).data)
        return checksum.digest()

    def select(self, rows: NDArray[Any] | Sequence[int] | int | slice) -> Batch:
        """Returns a batch of the rows at the given indices."""
        chosen = rows if isinstance(rows, slice) else np.atleast_1d(rows)
        if isinstance(chosen, np.ndarray) and not chosen.size:  # NumPy reads an empty list as floats.
            chosen = chosen.astype(np.intp)
        pixels = self._pixels
        selected = self._derive(self.space, {n: a[chosen] for n, a in self._stored.items()})
        selected._pixels = pixels
        if self._groups is not None:
            selected._groups = self._groups[chosen]
        return selected

    def replace(self, values: Mapping[str, Any] | None = None, /, **named: Any) -> Batch:
        """Returns a batch with new values for some variables. The values of a text may be strings.

        Raises:
            BatchError: a value does not fit its variable, or the variables have different numbers of rows.

        >>> from nashgossip.games.metadata.texts import text_variable
        >>> rows = Space((text_variable(8),)).empty().replace(text=["one", "two"])
        >>> rows.replace(text=[text.upper() for text in rows.texts()]).texts()
        ['ONE', 'TWO']
        """
        arrays = dict(self.arrays)
        for name, new in {**(values or {}), **named}.items():
            is_strings = is_text(self.space[name]) and all(isinstance(one, str) for one in new)
            arrays[name] = encode_texts(list(new), self.space[name].size) if is_strings else new
        return self.space.batch(arrays)

    def named(self) -> Any:
        """Returns the `Rows` in the user's names and units, inside a metric, weighting rule, attack or verifier.

        Raises:
            SpaceError: no player is calling such a function.
        """
        if (codebook := CODEBOOK.get()) is None:
            raise SpaceError("only a function that a player calls knows the names; elsewhere, use Dataset.table(batch)")
        return codebook.rows(self)

    def texts(self, name: str | None = None) -> list[str]:
        """Returns a variable of texts as strings. The name may be left out if there is only one.

        Raises:
            SpaceError: there is no such variable, or there are several.
        """
        names = [v.name for v in self.space if is_text(v) and name in (None, v.name)]
        if len(names) != 1:
            raise SpaceError(f"{self!r} has {len(names)} such variables of texts, expected one")
        return decode_texts(self[names[0]])

    def cut(self, parts: int) -> list[Batch]:
        """Splits the batch into `parts` consecutive batches of equal length."""
        rows = len(self) // parts
        pieces: list[dict[str, NDArray[Any]]] = [{} for _ in range(parts)]
        for name, values in self.arrays.items():
            for piece, part in zip(pieces, values.reshape(parts, rows, *values.shape[1:]), strict=True):
                piece[name] = part
        return [_batch(self.space, piece, rows) for piece in pieces]

    def _blocks(self, size: int) -> Iterator[Batch]:
        """Yields consecutive rows in batches, to bound the memory. Only the last may have fewer than `size` rows."""
        for start in range(0, len(self), size):
            yield self.select(slice(start, start + size))

    def restrict(self, space: Space) -> Batch:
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
        pixels = tuple(name for name in self._pixels if name in space)
        restricted = self._derive(space, {name: self._stored[name] for name in space.names})
        restricted._pixels = pixels
        restricted._groups = self._groups
        return restricted

    def _derive(self, space: Space, arrays: dict[str, NDArray[Any]]) -> Batch:
        for array in arrays.values():
            array.flags.writeable = False
        return _batch(space, arrays, _common_length(arrays))

    @staticmethod
    def concatenate(batches: Sequence[Batch]) -> Batch:
        """Concatenates batches over the same space, in order. `Rows` give `Rows`.

        Raises:
            SpaceError: there is no batch, or the spaces differ.
        """
        if not batches:
            raise SpaceError("concatenate needs at least one batch")
        for rows in batches:
            if not isinstance(rows, Batch) and hasattr(rows, "concatenate"):
                return cast("Batch", rows.concatenate(batches))
        space = batches[0].space
        if any(b.space is not space and b.space != space for b in batches):
            raise SpaceError("concatenate needs batches over one space")
        joined = batches[0]._derive(space, {n: np.concatenate([b[n] for b in batches]) for n in space.names})
        return with_groups(joined, groups_of(batches))


def gathered(batches: Sequence[Batch], picks: Sequence[NDArray[Any]]) -> Batch:
    """Concatenates the rows at the given indices of each batch, without their groups. The batches have one space."""
    parts = [(batch.arrays, rows) for batch, rows in zip(batches, picks, strict=True)]
    space = batches[0].space
    joined = {name: np.concatenate([arrays[name].take(rows, 0) for arrays, rows in parts]) for name in space.names}
    return batches[0]._derive(space, joined)


def with_groups(batch: Batch, groups: Groups | None) -> Batch:
    """Returns the rows with these groups, or without any. `games.folds` keeps the rows of a group together.

    The groups follow their rows through `select`, `restrict`, `concatenate` and pickling. They are no variable, so
    they are not modelled, compared or hashed. A sender removes them from its messages.
    """
    if groups is batch._groups:
        return batch
    pixels = batch._pixels  # It is read first, because another thread may scale the pixels.
    copy = _batch(batch.space, batch._stored, len(batch))
    copy._known = batch._known
    copy._pixels = pixels
    copy._groups = groups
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

    __slots__ = ("_kept", "_waiting")

    def __init__(self) -> None:
        self._waiting: list[Batch] = []
        self._kept: Batch | None = None

    def batch(self, space: Space, rows: int) -> Batch:
        """Returns a lazy batch with `rows` rows over `space`. The space may be a subset of the promised variables."""
        promised = _batch(space, None, rows, self)
        self._waiting.append(promised)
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
        for batch in self._waiting:
            own = rows if batch.space is rows.space else rows.restrict(batch.space)
            batch._arrays = own.arrays
            batch._known = own._known
            batch.promise = None


def batch_with_pixels(space: Space, arrays: Mapping[str, Any], pixels: Collection[str] = ()) -> Batch:
    """Returns a batch like `Space.batch`, which keeps as bytes the arrays that are `Pixels`.

    They are scaled to [0, 1] on first access, and `select`, `restrict` and `compact` do not access them. A data set
    that is only divided among players, or passed to an encoder, therefore takes one byte per pixel instead of eight.
    Many pixels are scaled anew at each access, unless a player trains on them in each move.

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
    batch._pixels = tuple(kept)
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
    batch.space = space
    batch._arrays = checked
    batch._rows = rows
    batch.promise = promise
    batch._known = batch._groups = None
    batch._pixels = ()
    return batch


def describe_variables(space: Space) -> str:
    """Returns a short list of the variable names, with the shapes of array-valued variables.

    >>> describe_variables(Space((Variable("x", "binary", (8, 8)), Variable("c", "categorical", categories=3))))
    'x (8×8), c'
    """
    named = [f"{v.name} ({'×'.join(map(str, v.shape))})" if v.shape else v.name for v in space]
    return first_names(named, 6)
