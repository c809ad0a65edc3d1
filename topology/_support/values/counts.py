"""Checks arguments that must be whole numbers."""


def require_count(subject: str, value: object, *, least: int = 1, error: type[ValueError] = ValueError) -> None:
    """Raises `error` unless `value` is a whole number of at least `least`.

    The error message begins with `subject`, followed by the value, so `subject` must end with a verb, as in
    `rows of a stream are`.
    """
    if not isinstance(value, int) or isinstance(value, bool) or value < least:
        raise error(f"{subject} {value!r}, expected a whole number of at least {least}")
