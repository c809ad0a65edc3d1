"""Checks of options and of states that several models share."""


def require_at_least(least: int, **options: float) -> None:
    """Raises a `ValueError` that names the first option below `least`."""
    for name, value in options.items():
        if value < least:
            raise ValueError(f"{name} is {value}, expected at least {least}")


def require_choice(name: str, value: str, choices: tuple[str, ...]) -> None:
    """Raises a `ValueError` if an option is none of its choices."""
    if value not in choices:
        raise ValueError(f"{name} is {value!r}, expected {' or '.join(map(repr, choices))}")


def not_learned(model: str, remedy: str = "") -> ValueError:
    """The error of a model that is used before its first `learn`."""
    return ValueError(
        f"this {model} has not learned yet; a player without data starts when it has heard somebody{remedy}"
    )
