"""The keys of the section `changes`."""

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

from pydantic import (
    field_validator,
)

from .....topology import RULES
from ..section import ColumnRoles, Section, key
from ..topology.keys import TopologySection


@dataclass(frozen=True)
class _Kind:
    """A kind of changing graph. `building` has its builder.

    Arguments:
        keys: the keys of the section that it reads, separated by spaces.
        recurring: whether its graphs replace the edges of the topology and keep changing, by default at every move.
    """

    keys: str
    recurring: bool = False


KINDS = {
    "rewiring": _Kind("every fraction seed"),
    "failing-edges": _Kind("failure_rate repair_rate seed"),
    "files": _Kind("files"),
    "membership": _Kind("events events_file events_columns rule"),
    "contacts": _Kind("every"),
    "one-peer-exponential": _Kind("moves_per_graph", recurring=True),
    "random-regular": _Kind("moves_per_graph degree seed", recurring=True),
    "random-out": _Kind("moves_per_graph degree seed", recurring=True),
    "random-matching": _Kind("moves_per_graph seed", recurring=True),
    "cycle": _Kind("moves_per_graph graphs", recurring=True),
}
"""The values of `changes.kind`, other than `none`."""

RECURRING_KINDS = tuple(name for name, kind in KINDS.items() if kind.recurring)

if TYPE_CHECKING:
    _Name = str
else:
    _Name = Literal["none", *KINDS]

_KINDS_TEXT = (
    "[A changing graph](changing-graphs.md) on `virtual`: "
    + ", ".join(f"`{name}`" for name in KINDS if name not in RECURRING_KINDS)
    + ", or the recurring graphs "
    + ", ".join(f"`{name}`" for name in RECURRING_KINDS)
    + ". `ray` supports `membership` and the recurring graphs."
)


class ChangesSection(Section):
    """The section `changes` of an experiment, which defines how the graph changes during a run."""

    kind: _Name = key("none", _KINDS_TEXT, label="kind of graph change")
    moves_per_graph: int = key(
        1, "The number of moves played on each recurring graph.", label="lifetime of a graph (moves)", ge=1
    )
    degree: int = key(2, "The degree of random graphs.", label="degree of the random graphs", ge=1)
    graphs: list[TopologySection] = key([], "The graphs of a `cycle`.")
    every: float = key(
        50.0,
        "The time between rewirings, or the window length of `contacts`.",
        label="interval between graph changes ({time})",
        gt=0,
    )
    fraction: float = key(
        0.2, "The fraction of edges that a rewiring moves.", label="fraction of edges rewired", ge=0, le=1
    )
    failure_rate: float = key(0.01, "The rate at which an edge fails.", label="link failure rate (per {tick})", ge=0)
    repair_rate: float = key(0.1, "The rate at which it is repaired.", label="link repair rate (per {tick})", gt=0)
    seed: int = key(0, "The seed of random changes.")
    files: list[tuple[float, Path]] = key([], "The graphs of `files`: `[[start time, file], …]`.")
    events: list[tuple[float, str, str]] = key([], "The joins and leaves of `membership`.")
    events_file: Path | None = key(None, "A table of such events.")
    events_columns: ColumnRoles = key({}, "The [roles of its columns](file-columns.md) (inferred).")
    rule: str = key(RULES[0], "How the other players of `membership` adjust their weights.")

    @field_validator("files", mode="before")
    @classmethod
    def _not_one_file(cls, value: Any) -> Any:
        if isinstance(value, str):
            raise ValueError(
                "expected [[time, graph file], …]; a contact list is given as topology.file, and a table of joins and "
                "leaves as changes.events_file"
            )
        return value
