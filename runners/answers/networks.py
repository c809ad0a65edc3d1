"""Summarises and words how the players' networks were computed: on which devices, and whether in stacks."""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from ...games.model_hooks import Computation
from ...topology._support.phrases import Detail, counted

_MANY = 16
"""The number of networks from which a user may expect stacking, so that its line is printed without `--details`."""


def networks_section(computations: Sequence[Computation]) -> dict[str, Any] | None:
    """Returns the section `networks` of a summary, in which all numbers count players, or None without a network."""
    if not computations:
        return None
    return {
        "devices": dict(Counter(one.device for one in computations)),
        "stacked": sum(one.why_alone is None for one in computations),
        "alone": dict(Counter(filter(None, (one.why_alone for one in computations)))),
        "sampled_alone": dict(Counter(filter(None, (one.why_sampled_alone for one in computations)))),
        "notes": dict(Counter(note for one in computations for note in one.notes)),
    }


def networks_texts(section: Mapping[str, Any] | None) -> dict[str, str]:
    """Returns the lines of an answer by title.

    >>> alone = Computation("cuda", "they have a train_step")
    >>> networks_texts(networks_section([alone, *[Computation("cuda", None)] * 19]))
    {'networks': '20 on cuda; 19 stacked; 1 alone, because they have a train_step'}
    """
    if section is None:
        return {}
    devices = section["devices"]
    clauses = [", ".join(f"{count:,} on {device}" for device, count in devices.items())]
    clauses.append(f"{section['stacked']:,} stacked")
    clauses += [f"{count:,} alone, because {why}" for why, count in section["alone"].items()]
    clauses += [f"{count:,} sampled alone, because {why}" for why, count in section["sampled_alone"].items()]
    text = "; ".join(clauses)
    is_essential = sum(devices.values()) >= _MANY or section["stacked"] or set(devices) != {"cpu"}
    texts = {"networks": text if is_essential else Detail(text)}
    if notes := [f"{note}, at {counted(count, 'player')}" for note, count in section["notes"].items()]:
        texts["modules"] = "; ".join(notes)
    return texts
