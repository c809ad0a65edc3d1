"""The keys of the sections `topology` and `alpha`."""

from pathlib import Path
from typing import Any, Literal

from pydantic import (
    Field,
    field_validator,
    model_validator,
)

from .....games.adversaries import RULES as WEIGHTING_RULES
from .....topology._support.plugins import check_reference
from ..section import ColumnRoles, Section


class TopologySection(Section):
    """The graph, given as a networkx generator with its arguments or as a graph file.

    `directed` makes the edges of a file one-way (true) or two-way (false), regardless of what the file declares.
    `isolated` determines whether players without a neighbour train `alone` or are removed (`drop`). `columns` names the
    roles of the file's columns. `rules_version` 1 infers the roles in all graph, event and latency files as earlier
    versions did, and is set for the runs that they stored.
    """

    generator: str | None = None
    arguments: dict[str, Any] = {}
    seed: int = Field(0, ge=0, lt=1 << 32)
    file: Path | None = None
    directed: bool | None = None
    isolated: Literal["alone", "drop"] = "alone"
    columns: ColumnRoles = {}
    rules_version: Literal[1, 2] = 2

    @model_validator(mode="after")
    def _one_of_two(self) -> "TopologySection":
        if (self.generator is None) == (self.file is None):
            raise ValueError("give either `generator` or `file`; topology={file: my.graphml} replaces both")
        return self


class AlphaSection(Section):
    """The section `alpha` of an experiment, which defines the aggregation weights α by a scheme and a self-weight.

    `self_weight` is one number for all players, or a mapping by player in which `default` covers the players that are
    not named. If no `scheme` is given, the α from the graph file or from `edges` are used. If there are none, the
    graph's edge weights are used. These weights may be uniform.

    `anchored: false` allows games in which real data does not reach every player. Such games drift and collapse. `rule`
    is a weighting rule that changes the weights during play: `learned`, `screen`, `trust` or `my_module:Name`.
    """

    scheme: str | None = None
    self_weight: float | dict[str, float] = 0.3
    edges: list[tuple[str, str, float]] | None = None
    anchored: bool = True
    rule: str | dict[str, Any] | None = None

    @field_validator("rule")
    @classmethod
    def _check_rule(cls, value: Any) -> Any:
        if value is not None:
            check_reference("weighting rule", value, WEIGHTING_RULES)
        return value
