"""The keys of the section `changes`."""

from pathlib import Path
from typing import Any, Literal, get_args

from pydantic import (
    Field,
    field_validator,
)

from .....topology import RULES
from ..section import ColumnRoles, Section
from ..topology.keys import TopologySection

_Recurring = Literal["one-peer-exponential", "random-regular", "random-out", "random-matching", "cycle"]


RECURRING_KINDS: tuple[str, ...] = get_args(_Recurring)
"""The values of `changes.kind` for graphs that keep changing, by default at every move."""


class ChangesSection(Section):
    """The section `changes` of an experiment, which defines how the graph changes during a run.

    The graph can change by `rewiring`, by `failing-edges`, by a sequence of graph files, or by `membership`.

    `files` lists pairs of a start time and the graph file that applies from then on. `membership` takes `events` of the
    form (time, player, join or leave) or an `events_file`, and the `rule` by which the other players adjust their
    weights. `contacts` plays the contact list in `topology.file`, in windows of length `every`.

    The kinds in `RECURRING_KINDS` replace the edges of the topology, and keep each graph for `moves_per_graph` moves. A
    `cycle` repeats its `graphs`, and random graphs have a `degree`.
    """

    kind: Literal["none", "rewiring", "failing-edges", "files", "membership", "contacts", _Recurring] = "none"
    moves_per_graph: int = Field(1, ge=1)
    degree: int = Field(2, ge=1)
    graphs: list[TopologySection] = []
    every: float = Field(50.0, gt=0)
    fraction: float = Field(0.2, ge=0, le=1)
    failure_rate: float = Field(0.01, ge=0)
    repair_rate: float = Field(0.1, gt=0)
    seed: int = 0
    files: list[tuple[float, Path]] = []
    events: list[tuple[float, str, str]] = []
    events_file: Path | None = None
    events_columns: ColumnRoles = {}
    rule: str = RULES[0]

    @field_validator("files", mode="before")
    @classmethod
    def _not_one_file(cls, value: Any) -> Any:
        if isinstance(value, str):
            raise ValueError(
                "expected [[time, graph file], …]; a contact list is given as topology.file, and a table of joins and "
                "leaves as changes.events_file"
            )
        return value
