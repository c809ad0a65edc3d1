"""Converts the quantities with units in an experiment, such as `40 ms`, to plain numbers."""

from collections.abc import Mapping, Sequence
from typing import Any

from ....topology._support.units import Dimension, Timed, is_quantity, quantity

_DURATIONS = ("network.compute", "network.latency", "network.edges.*.latency")
"""The experiment keys whose value may be either a duration with a unit or the name of a distribution."""

_KEYS: dict[Dimension, tuple[str, ...]] = {
    "time": (
        *(f"{key}{part}" for key in _DURATIONS for part in ("", ".mean", ".trace.*")),
        *(f"network.{key}.{part}" for key in ("churn", "link_churn") for part in ("up", "down")),
        *("network.events.*.0", "network.partitions.*.start", "network.partitions.*.end"),
        *("network.sites.within", "network.sites.per_km", "network.sites.regions.*.*"),
        *("changes.every", "changes.files.*.0", "changes.events.*.0", "play.deadline", "play.time_limit"),
        "network.example_time",
    ),
    "bandwidth": (
        *("network.bandwidth", "network.edges.*.bandwidth", "network.sites.capacity"),
        *("network.uplink", "network.uplink.*", "network.downlink", "network.downlink.*"),
    ),
    "size": ("network.message_size",),
    "rate": ("changes.failure_rate", "changes.repair_rate"),
}
"""The keys that take a unit. A star stands for every item of a list or a mapping."""


def without_units(content: dict[str, Any]) -> dict[str, Any]:
    """Returns a copy of an experiment's mapping, with quantities that have units converted to seconds and bytes.

    If any quantity has a unit of time, `network.in_seconds` is set in the copy.

    Raises:
        ValueError: a quantity is invalid. The message names its key.

    >>> without_units({"play": {"deadline": "2 min"}})
    {'play': {'deadline': 120.0}, 'network': {'in_seconds': True}}
    """
    timed: list[str] = []

    def converted(value: Any, path: Sequence[str], key: str, dimension: Dimension, *, may_be_name: bool) -> Any:
        if not path:
            number = value if may_be_name and not is_quantity(value) else quantity(value, dimension, key)
            if isinstance(number, Timed):
                timed.append(key)
                return float(number)
            return number
        if not isinstance(value, Mapping | list | tuple):
            return value
        items = {
            name: converted(item, path[1:], f"{key}.{name}".lstrip("."), dimension, may_be_name=may_be_name)
            if path[0] in ("*", str(name))
            else item
            for name, item in (value.items() if isinstance(value, Mapping) else enumerate(value))
        }
        return items if isinstance(value, Mapping) else list(items.values())

    for dimension, keys in _KEYS.items():
        for key in keys:
            content = converted(content, key.split("."), "", dimension, may_be_name=key in _DURATIONS)
    if timed and isinstance(network := content.get("network", {}), dict):
        content["network"] = {**network, "in_seconds": True}
    return content
