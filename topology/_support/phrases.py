"""Lists and counts in messages to the user."""

from collections.abc import Sequence


def abridged(items: Sequence[str], most: int) -> str:
    """Joins the first `most` items with commas, and adds an ellipsis if there are more, as in `a, b, …`."""
    return ", ".join(items[:most]) + ", …" * (len(items) > most)


def counted(count: int, thing: str, plural: str | None = None) -> str:
    """Returns a count with its noun, in the plural unless the count is 1.

    >>> counted(1, "class", "classes"), counted(2, "class", "classes"), counted(1200, "row")
    ('1 class', '2 classes', '1,200 rows')
    """
    return f"1 {thing}" if count == 1 else f"{count:,} {plural or thing + 's'}"


def first_names(names: Sequence[str], most: int) -> str:
    """Joins the first `most` names with commas, and appends the number of omitted names."""
    return ", ".join(names[:most]) + (f" and {len(names) - most} more" if len(names) > most else "")
