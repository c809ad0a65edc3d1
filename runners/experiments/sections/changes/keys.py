"""The keys of the section `changes`."""

from typing import TYPE_CHECKING, Literal

from .....topology import RULES
from .....topology.schemes import PUBLISHED_SCHEMES
from ..input_path import InputPath
from ..section import ColumnRoles, Conflict, NoEffect, Section, key, only_with_kind
from ..topology.keys import TopologySection

_REWIRING_SCHEMES = ("uniform", "degree", *PUBLISHED_SCHEMES)

KINDS = {
    "rewiring": "every fraction seed",
    "failing-edges": "failure_rate repair_rate seed",
    "files": "files",
    "membership": "events events_file events_columns rule",
    "contacts": "every",
    "one-peer-exponential": "moves_per_graph",
    "base": "moves_per_graph degree",
    "random-regular": "moves_per_graph degree seed",
    "random-out": "moves_per_graph degree seed",
    "random-matching": "moves_per_graph seed",
    "cycle": "moves_per_graph graphs",
}
"""The values of `changes.kind` other than `none`, with the keys that each reads. `build_changes` builds them."""

RECURRING_KINDS = tuple(name for name, keys in KINDS.items() if "moves_per_graph" in keys)
"""The kinds whose graphs replace the edges of the topology and keep changing, by default at every move."""

if TYPE_CHECKING:
    _Name = str
else:
    _Name = Literal["none", *KINDS]

_KINDS_TEXT = (
    "[A changing graph](networks.md#time-varying-graphs): "
    + ", ".join(f"`{name}`" for name in KINDS if name not in RECURRING_KINDS)
    + ", or the recurring graphs "
    + ", ".join(f"`{name}`" for name in RECURRING_KINDS)
    + ". Real time supports `membership` and the recurring graphs."
)

_UNPLAYABLE = (
    Conflict(
        lambda s, e: (
            s.kind == "rewiring"
            and (e.alpha.scheme not in (None, *_REWIRING_SCHEMES) or isinstance(e.alpha.self_weight, dict))
        ),
        "changes.kind rewiring computes new weights for each graph: it needs one alpha.self_weight for all players, "
        f"and one of the schemes {', '.join(_REWIRING_SCHEMES)}",
        "play",
    ),
    Conflict(
        lambda s, e: s.kind == "files" and not s.files,
        "changes.kind is files: give changes.files, [[time, graph file], …]",
        "play",
    ),
    Conflict(
        lambda s, e: s.kind == "membership" and not (s.events or s.events_file),
        "changes.kind is membership: give changes.events, [[time, player, join or leave], …], or changes.events_file",
        "play",
    ),
    Conflict(
        lambda s, e: s.kind == "contacts" and not e.topology.file,
        "changes.kind is contacts: give the contact list as the topology, as in topology={{file: contacts.csv}}",
        "play",
    ),
    Conflict(
        lambda s, e: s.kind == "cycle" and not s.graphs,
        "changes.kind is cycle: give changes.graphs, such as [{{generator: ring}}, {{file: star.graphml}}]",
        "play",
    ),
)


def _read_by_kinds(name: str) -> NoEffect:
    """Returns the condition of a key that only the kinds which list it in `KINDS` read."""
    return only_with_kind(*(kind for kind, keys in KINDS.items() if name in keys.split()))


class ChangesSection(Section):
    """The section `changes` of an experiment, which defines how the graph changes during a run."""

    kind: _Name = key("none", _KINDS_TEXT, *_UNPLAYABLE, label="kind of graph change")
    moves_per_graph: int = key(
        1,
        "The number of moves played on each recurring graph.",
        _read_by_kinds("moves_per_graph"),
        label="lifetime of a graph",
        unit="moves",
        ge=1,
    )
    degree: int = key(
        2,
        "The degree of random graphs, or the largest degree k of the Base-(k+1) graphs.",
        _read_by_kinds("degree"),
        label="degree of the changing graphs",
        ge=1,
    )
    graphs: list[TopologySection] = key([], "The graphs of a `cycle`.", _read_by_kinds("graphs"))
    every: float = key(
        50.0,
        "The time between rewirings, or the window length of `contacts`.",
        NoEffect(lambda s, e: s.recurring, "{at}kind is {s.kind}", "set {at}moves_per_graph"),
        _read_by_kinds("every"),
        label="interval between graph changes",
        unit="{time}",
        gt=0,
    )
    fraction: float = key(
        0.2,
        "The fraction of edges that a rewiring moves.",
        _read_by_kinds("fraction"),
        label="fraction of edges rewired",
        ge=0,
        le=1,
    )
    failure_rate: float = key(
        0.01,
        "The rate at which an edge fails.",
        _read_by_kinds("failure_rate"),
        label="link failure rate",
        unit="per {tick}",
        ge=0,
    )
    repair_rate: float = key(
        0.1,
        "The rate at which it is repaired.",
        _read_by_kinds("repair_rate"),
        label="link repair rate",
        unit="per {tick}",
        gt=0,
    )
    seed: int = key(0, "The seed of random changes.", _read_by_kinds("seed"))
    files: list[tuple[float, InputPath]] = key(
        [], "The graphs of `files`: `[[start time, file], …]`.", _read_by_kinds("files")
    )
    events: list[tuple[float, str, str]] = key([], "The joins and leaves of `membership`.", _read_by_kinds("events"))
    events_file: InputPath | None = key(None, "A table of such events.", _read_by_kinds("events_file"))
    events_columns: ColumnRoles = key(
        {},
        "The [roles of its columns](networks.md#file-columns) (inferred).",
        _read_by_kinds("events_columns"),
        NoEffect(lambda s, e: not s.events_file, "no file is read", "set {at}events_file"),
    )
    rule: str = key(RULES[0], "How the other players of `membership` adjust their weights.", _read_by_kinds("rule"))

    @property
    def recurring(self) -> bool:
        """Whether `kind` is one of `RECURRING_KINDS`."""
        return self.kind in RECURRING_KINDS
