"""The keys of the sections `topology` and `alpha`."""

from typing import Any, Literal

from pydantic import field_validator, model_validator

from .....games import fleet
from .....games.adversaries import RULES as WEIGHTING_RULES
from .....topology._support.plugins import check_reference
from ..input_path import InputPath
from ..section import ColumnRoles, Conflict, Key, NoEffect, Section, given, key, means_nothing

DEFAULT_SELF_WEIGHT = 0.3

TUNED = "tuned"
"""The scheme whose weights are chosen for the data and the network, once the players exist."""

_NOT_WITH_FILE = Conflict(lambda s, e: s.file, means_nothing("topology.file"))
_NOT_WITH_RECURRING = Conflict(
    lambda s, e: e.changes.recurring and not _suits_recurring(s, e.changes.kind),
    "{key} is set, but changes.kind {e.changes.kind} makes its own edges and weights; leave it out",
    "play",
)
_UNUSED_BY_BASE = NoEffect(lambda s, e: e.changes.kind == "base", "changes.kind base fixes all weights")


def _suits_recurring(alpha: AlphaSection, kind: str) -> bool:
    from .....topology.recurring import RECURRING_SCHEMES  # It imports SciPy, which loading does not need.

    return alpha.edges is None and (kind == "cycle" or alpha.scheme in RECURRING_SCHEMES)


def _is_deterministic(generator: str | None) -> bool:
    from .....topology.generators import is_deterministic  # It imports SciPy, which loading does not need.

    return is_deterministic(generator or "")


class TopologySection(Section):
    """The graph, given as a networkx generator with its arguments or as a graph file."""

    generator: str | None = key(
        None,
        "A networkx or [built-in generator](../guides/graphs.md), an [overlay](networks.md#sites-and-latencies), "
        "`edges` for a list of pairs, "
        "or an array graph for a [fleet](../explanation/engines.md#the-vectorised-engine-fleet).",
        label="graph",
    )
    arguments: dict[str, Any] = key(
        {},
        "The generator's arguments.",
        _NOT_WITH_FILE,
        label="graph parameters",
        parts={"n": Key(label="graph size n")},
    )
    seed: int = key(
        0,
        "The generator's seed.",
        _NOT_WITH_FILE,
        NoEffect(
            lambda s, e: _is_deterministic(s.generator),
            "generator {s.generator!r} always makes the same graph",
            "use a random generator such as small_world",
        ),
        label="seed of the graph",
        ge=0,
        lt=1 << 32,
    )
    file: InputPath | None = key(
        None, "A [graph file](../guides/graphs.md#use-your-own-graph), instead of a generator.", label="graph file"
    )
    directed: bool | None = key(
        None,
        "Whether to read the file as directed.",
        Conflict(
            lambda s, e: s.generator and s.generator not in fleet.ARRAY_GRAPHS, means_nothing("topology.generator")
        ),
    )
    isolated: Literal["alone", "drop"] = key(
        "alone", "Players without neighbours play `alone` or are removed (`drop`)."
    )
    columns: ColumnRoles = key(
        {},
        "The [roles of the file's columns](networks.md#file-columns) (inferred).",
        NoEffect(lambda s, e: not (s.file or e.changes.files), "no file is read", "set topology.file"),
    )

    @property
    def _is_own(self) -> bool:
        """Whether the user has chosen the edges, in a file, a list or a function."""
        return self.generator in (None, "edges") or ":" in str(self.generator)

    @model_validator(mode="after")
    def _one_of_two(self) -> TopologySection:
        if (self.generator is None) == (self.file is None):
            raise ValueError("give either `generator` or `file`; topology={file: my.graphml} replaces both")
        return self


class AlphaSection(Section):
    """The section `alpha` of an experiment, which defines the aggregation weights α by a scheme and a self-weight."""

    scheme: str | None = key(
        None,
        "The [aggregation weights](networks.md#weights), such as `uniform`, `metropolis` or `tuned`. The default is "
        "the `explicit` α values if there are any, then the edge weights, and otherwise `uniform`.",
        _NOT_WITH_RECURRING,
        _UNUSED_BY_BASE,
        label="weighting scheme",
    )
    self_weight: float | dict[str, float] = key(
        DEFAULT_SELF_WEIGHT,
        "The weight of private data: a number, or a mapping by player with a `default`.",
        _UNUSED_BY_BASE,
        label="self-weight α",
        unit="weight of own data",
    )
    edges: list[tuple[str, str, float]] | None = key(
        None,
        "Explicit weights `[[sender, receiver, α], …]`, including self-loops.",
        _NOT_WITH_RECURRING,
        label="edge weights",
    )
    target_pooled: float | None = key(
        None,
        "The distance to the pooled data for which weights are [tuned](forecasts.md#tuned-weights) (a quarter of that "
        "of training alone).",
        NoEffect(lambda s, e: s.scheme != TUNED, "the weights are not tuned", "set alpha.scheme=tuned"),
        label="target of tuning",
        gt=0,
        allow_inf_nan=False,
    )
    anchored: bool = key(True, "Whether real data must reach every player.", label="real data must reach all players")
    rule: str | dict[str, Any] | None = key(
        None,
        "A [rule](methods.md#extensions) that changes the weights during play: "
        "[`learned`](../guides/graphs.md#choose-the-weights), `screen`, `trust` or your own.",
        Conflict(
            lambda s, e: given(e.defence),
            "alpha.rule and defence both set the weights of the players; leave one of them out",
        ),
        label="weighting rule",
    )

    @field_validator("rule")
    @classmethod
    def _check_rule(cls, value: Any) -> Any:
        if value is not None:
            check_reference("weighting rule", value, WEIGHTING_RULES)
        return value
