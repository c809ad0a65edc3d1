"""Converts the states that `rounds` and `virtual` saved in released versions."""

from collections.abc import Callable, Mapping
from functools import wraps
from typing import Any

Restore = Callable[[Any, Mapping[str, Any]], None]

_SENT_LATE = 1 << 62
"""The value of `Transfer.sent` if it was not saved. The age of the message then counts from its arrival."""


def loads_earlier_states(restore: Restore) -> Restore:
    """Decorates `Simulation._restore`, so that it accepts these states."""

    @wraps(restore)
    def restoring(simulation: Any, state: Mapping[str, Any]) -> None:
        if "number" in state:
            state = _with_event_queue(simulation, state)
        restore(simulation, _completed(state))

    return restoring


def _with_event_queue(simulation: Any, state: Mapping[str, Any]) -> dict[str, Any]:
    """Converts a state of `rounds` without events, which was saved after all deliveries and before the moves."""
    from ..engines.local.event_queue import MOVE  # The tables of old names are imported before any engine.

    number = state["number"]
    return {
        **simulation._world.state(),
        **state,
        "time": number - 1.0,
        "progress": number - 1.0,
        "queue": [[number, MOVE, k, "move", [k, 0]] for k in range(len(simulation._nodes))],
        "counts": {"delivered": state["sent"], "bytes": state["size"]},
    }


def _completed(state: Mapping[str, Any]) -> dict[str, Any]:
    """Adds the entries that were not saved, and moves the reasons for an absence that stood under `down`."""
    completed = {"seconds": 0.0, "observed_at": state["time"], "progress": state["time"], "heard": (), **state}
    completed["presence"] = {**state["presence"], **state["presence"].get("down", {})}
    if not state.get("transit"):
        completed["transit"] = {k: [_SENT_LATE] for _, _, k, *_ in state["queue"]}
    return completed
