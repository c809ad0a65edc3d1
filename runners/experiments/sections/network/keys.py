"""The keys of the section `network`."""

from collections.abc import Callable
from pathlib import Path
from typing import Any, Literal

from pydantic import (
    Field,
    ValidationError,
    field_validator,
    model_validator,
)

from ....network.durations import Duration
from ....network.public_networks import GENERATED, PUBLIC_NETWORKS, is_on_disk
from ....network.settings import Churn
from ..section import ColumnRoles, Section


def _duration(value: Any) -> Any:
    """Expands the short form of a duration to a mapping.

    A number stands for a constant duration, and a string names the kind of distribution.
    """
    if isinstance(value, str):
        return {"kind": value}
    return {"mean": value} if isinstance(value, int | float) and not isinstance(value, bool) else value


class EdgeSection(Section):
    """The link settings of one edge. Omitted keys take the values of the `network` section."""

    sender: str
    listener: str
    latency: Duration | None = None
    bandwidth: float | None = None
    loss: float | None = None
    duplication: float | None = None
    ordered: bool | None = None

    _short = field_validator("latency", mode="before")(_duration)


class PartitionSection(Section):
    """A network partition: a time window in which messages are delivered only within each group of players."""

    start: float
    end: float
    groups: list[list[str]]


class SitesSection(Section):
    """The physical network, given as a `file` or as a table of `regions`; see `runners.Routes.read`.

    `file` may name a public network. If that network is not on this machine, `if_missing` chooses whether to download
    it or to use a generated network of the same size instead. Using the generated network causes a warning.
    """

    file: str | None = None
    regions: dict[str, dict[str, float]] = {}
    assignment: Literal["auto", "name", "order", "sample", "even"] | dict[str, str | list[str]] = "auto"
    seed: int = Field(0, ge=0)
    unit: str | None = None
    round_trip: bool = False
    fill_zeros: bool = True
    within: float | None = Field(None, ge=0, allow_inf_nan=False)
    per_km: float | None = Field(None, ge=0, allow_inf_nan=False)
    capacity: float | None = Field(None, gt=0, allow_inf_nan=False)
    if_missing: Literal["download", "generate"] = "download"
    columns: ColumnRoles = {}

    @model_validator(mode="before")
    @classmethod
    def _file_that_is_played(cls, value: Any) -> Any:
        """Replaces a public network that is not on this machine by a generated one, if `if_missing` is `generate`.

        The stored experiment then names the network that was actually used.
        """
        if isinstance(value, str):
            return {"file": value}
        if not isinstance(value, dict) or value.get("if_missing") != "generate":
            return value
        name = str(value.get("file"))
        return {**value, "file": GENERATED + name} if name in PUBLIC_NETWORKS and not is_on_disk(name) else value

    @field_validator("assignment", mode="wrap")
    @classmethod
    def _one_error_for_all_forms(cls, value: Any, validate: Callable[[Any], Any]) -> Any:
        try:
            return validate(value)
        except ValidationError:
            raise ValueError("expected auto, name, order, sample, even, or a mapping from players to sites") from None

    @model_validator(mode="after")
    def _one_source(self) -> "SitesSection":
        if self.file is not None and self.regions:
            raise ValueError("give either `file` or `regions`")
        if self.unit is not None and self.regions:
            raise ValueError("`unit` is for files; write the latencies of regions with their unit, as in 40 ms")
        return self


class NetworkSection(Section):
    """The simulated network of the `virtual` engine (discrete-event simulation); see `runners.Network`.

    `events_file` is a table with the columns time, player and what. `time_origin` is the date or number that
    corresponds to the start of the run in the event files and the contact list.
    """

    compute: Duration = Duration()
    speed: dict[str, float] = {}
    latency: Duration = Duration(mean=0.0)
    bandwidth: float | None = None
    loss: float = 0.0
    duplication: float = 0.0
    ordered: bool = False
    edges: list[EdgeSection] = []
    churn: Churn | None = None
    link_churn: Churn | None = None
    events: list[tuple[float, str, str]] = []
    events_file: Path | None = None
    events_columns: ColumnRoles = {}
    time_origin: str | None = None
    partitions: list[PartitionSection] = []
    sites: SitesSection = SitesSection()
    uplink: float | dict[str, float] | None = None
    downlink: float | dict[str, float] | None = None
    message_size: float | None = None
    read_at: Literal["end", "start"] = "end"
    in_seconds: bool = False

    _short = field_validator("compute", "latency", mode="before")(_duration)

    @model_validator(mode="after")
    def _unit_of_durations(self) -> "NetworkSection":
        """Sets `in_seconds` if the durations in a trace file have a time unit.

        A stored experiment keeps only the numbers, so the unit would otherwise be lost.
        """
        durations = (self.compute, self.latency, *(edge.latency for edge in self.edges))
        if any(one is not None and one.in_seconds for one in durations):
            vars(self)["in_seconds"] = True
        return self
