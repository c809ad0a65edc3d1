"""A named variable, and the validation of its values."""

import math
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Literal, NamedTuple, get_args

import numpy as np
from numpy.typing import NDArray

from .common_numbers import CommonNumbers

Kind = Literal["binary", "categorical", "count", "real"]


_DTYPES: dict[str, np.dtype[Any]] = {
    "binary": np.dtype(np.uint8),
    "categorical": np.dtype(np.int32),
    "count": np.dtype(np.int64),
    "real": np.dtype(np.float64),
}


_LARGEST = int(np.iinfo(np.int64).max)


TEXT_BYTES = 256
"""The number of categories of a text variable, whose symbols are bytes."""


FEWEST_ROWS = 5
"""A category or an exact number is rare if fewer people have it. Protected releases do not reproduce rare values."""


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
            `games.metadata.grid`.
        rules: the rules of a schema that concern the variable, as JSON; see
            `games.data.preprocessing.schemas.declared_rules`. They do not take part in comparisons of variables.
        common: the categories that at least five people of the whole game have, if the categories were found in the
            cells of a table. None means that they are declared. It does not take part in comparisons either.
        numbers: the counterpart of `common` for a numeric column, or None if the game has not determined it.
        flags: the counterpart for a vector: the positions that hold only 0 and 1, each for at least five people.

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
    common: tuple[int, ...] | None = field(default=None, repr=False, compare=False, metadata={"seeds_noise": False})
    numbers: CommonNumbers | None = field(default=None, repr=False, compare=False, metadata={"seeds_noise": False})
    flags: tuple[int, ...] = field(default=(), repr=False, compare=False, metadata={"seeds_noise": False})

    def __post_init__(self) -> None:
        object.__setattr__(self, "flags", tuple(self.flags))
        object.__setattr__(self, "shape", tuple(int(s) for s in self.shape))
        if self.units is not None:
            object.__setattr__(self, "units", Units(*self.units))
        if isinstance(self.numbers, dict):  # It was stored as plain values.
            object.__setattr__(self, "numbers", CommonNumbers(**self.numbers))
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
