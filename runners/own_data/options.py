"""The settings for which options such as `epsilon` stand, in the commands and in Python."""

import math
from collections.abc import Sequence
from typing import Any


def recipe_settings(epsilon: float | None) -> list[str]:
    """Returns the settings as `key=value`, or none if the option is not given."""
    if epsilon is None:
        return []
    if not 0 < epsilon < math.inf:
        raise ValueError(
            f"epsilon is {epsilon:g}, expected a finite number above 0, such as 1 or 4; leave it out for no privacy"
        )
    return [f"privacy.epsilon={float(epsilon)}", "privacy.recipe=true"]


def with_options[T: str | tuple[str, Any]](options: Sequence[T], settings: Sequence[T]) -> list[T]:
    """Returns the settings of the options, followed by the user's `settings`.

    A setting of a whole section overrides only the options that it names, so it cannot drop a budget by accident.

    >>> with_options(["privacy.epsilon=1", "privacy.recipe=true"], ["privacy={recipe: false}"])[2:]
    ['privacy={recipe: false}', 'privacy.epsilon=1']
    """
    from ..experiments.files.overrides import setting_key, setting_value  # The import would slow down --help.

    combined = list(options)
    for setting in settings:
        combined.append(setting)
        for option in options:
            section, _, key = setting_key(option).partition(".")
            if key and setting_key(setting) == section:
                value = setting_value(setting)
                if isinstance(value, dict) and key not in value:
                    combined.append(option)
    return combined
