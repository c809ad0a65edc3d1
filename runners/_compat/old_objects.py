"""Accepts sections and runs that a program builds, copies or unpickles as it did with a released version."""

from typing import Any

from ...topology._compat.adapters import released


def unpickles_without_new_keys(section: Any) -> Any:
    """Lets every section be unpickled with the defaults of the keys that its version did not have."""
    restore = section.__setstate__

    def setstate(self: Any, state: dict[str, Any]) -> None:
        values = dict(state["__dict__"])
        for name, field in type(self).model_fields.items():
            if name not in values:
                values[name] = field.get_default(call_default_factory=True)
        restore(self, {**state, "__dict__": values})

    section.__setstate__ = setstate
    return section


def unpickles_old_run(run_class: Any) -> Any:
    """Lets `Run` be unpickled from a state that holds its path instead of a `RunDirectory`."""

    def setstate(self: Any, state: dict[str, Any]) -> None:
        vars(self).update(state)
        if "_directory" not in state and "_absolute" in state:
            directory = released("runners.runs.directory.RunDirectory")
            self._directory = directory(state["_absolute"], begun=state.get("_begun", False))

    run_class.__setstate__ = setstate
    return run_class
