"""The methods with which `Run` wrote its directory in released versions. They now belong to `RunWriter`."""

from collections.abc import Callable
from typing import Any

from ...topology._compat.adapters import released, warn_old

_SUCCESSORS = {
    "conclude": "write_results",
    "describe": "describe",
    "discard": "discard",
    "foretell": "write_expected_errors",
    "keep_first_words": "keep_first_words",
    "keep_written": "keep_written",
    "predict": "write_prediction",
    "reopen": "reopen",
    "save": "save",
    "write_expected_errors": "write_expected_errors",
    "writing": "lock",
}


def with_writing_methods(run_class: Any) -> Any:
    """Adds the former writing methods to the class `Run`."""
    for old, new in _SUCCESSORS.items():
        setattr(run_class, old, _forwarding(old, new))
    return run_class


def _forwarding(old: str, new: str) -> Callable[..., Any]:
    def method(self: Any, *arguments: Any, **options: Any) -> Any:
        warn_old(f"Run.{old}", f"it is now runners.runs.RunWriter(run).{new}")
        writer = released("runners.runs.RunWriter")(self)
        result = getattr(writer, new)(*arguments, **options)
        if old == "conclude":  # It returned sentences instead of errors.
            unwritten = released("runners.runs.writer.unwritten")
            return [unwritten(name, error) for name, error in result.items()]
        return result

    method.__name__ = old
    method.__doc__ = f"Old name of `RunWriter.{new}`."
    return method
