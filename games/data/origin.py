"""What the layout of a file says about a variable."""

from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class Origin:
    """How a file stores a variable. A privacy budget treats the layout of a file as public, but not its values.

    Arguments:
        absent: whether the file has no column or array for the variable, which is therefore missing in all rows.
        optional: whether the type of its array can mark a missing value.
        inferred: whether the values of one row can change its kind, its categories or its scale.
        bounds: the range of its values that follows from the type of its array, or None.
    """

    absent: bool = False
    optional: bool = False
    inferred: bool = False
    bounds: tuple[float, float] | None = None
