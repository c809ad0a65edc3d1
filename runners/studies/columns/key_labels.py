"""The names and units under which the keys of an experiment appear in figures."""

import re

from ....agents.metrics.declaration import Heading
from ...experiments.experiment import Experiment
from ...experiments.sections.section import all_keys

_LABELS = {name: Heading(declared.label, declared.unit) for name, declared, _ in all_keys(Experiment) if declared.label}

_SECTIONS = {
    "topology.arguments": "graph parameter",
    "topology": "graph",
    "alpha": "weights",
    "data.split.options": "partition parameter",
    "data.options": "data option",
    "model.options": "model option",
    "changes": "graph changes",
    "conduct": "attack",
    "play": "",
}
"""Maps a key prefix to the words that replace it in a label. It applies only to keys without a label."""


def key_label(key: str, time_unit: str | None = None) -> Heading:
    """Returns the label of an experiment key, with the unit of its plain numbers.

    A key without a label of its own, such as an option of the user's model, is spelled out word by word.

    Arguments:
        key: the dotted key.
        time_unit: the unit of simulated time, or None if it is not known.

    >>> print(key_label("network.latency.mean", "s"), key_label("model.options.hidden_units"), sep="; ")
    mean latency (s); model option hidden units
    """
    if match := re.fullmatch(r"(\w+)\.players\.([^.]+)\.(.+)", key):
        general = key_label(f"{match[1]}.{match[3]}", time_unit)
        return Heading(f"player {match[2]}: {general.name}", general.unit)
    if label := _LABELS.get(key) or _LABELS.get(key.removesuffix(".kind").removesuffix(".default")):
        tick = "s" if time_unit == "s" else "unit of time"
        return Heading(label.name, label.unit.format(time=time_unit or "units of time", tick=tick))
    for section, words in _SECTIONS.items():
        if key.startswith(f"{section}."):
            key = words + key.removeprefix(section)
            break
    return Heading(re.sub(r"[._]", " ", key).strip())
