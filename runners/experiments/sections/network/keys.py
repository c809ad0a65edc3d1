"""The keys of the section `network`."""

from typing import Any, Literal

from pydantic import field_validator, model_validator

from .....topology._support.input_files import Given
from ....network.durations import Duration
from ....network.public_networks import GENERATED, PUBLIC_NETWORKS, is_on_disk
from ....network.settings import Churn
from ....network.timetables import trace_times
from ..input_path import InputName, InputPath
from ..section import ColumnRoles, Key, NoEffect, Section, expecting, key, only_with_kind


def _duration(value: Any) -> Any:
    """Expands the short form of a duration to a mapping.

    A number stands for a constant duration, and a string names the kind of distribution.
    """
    if isinstance(value, str):
        return {"kind": value}
    if isinstance(value, dict) and isinstance(value.get("file"), Given):  # Validation keeps only its name.
        return {**value, "trace": value.get("trace") or trace_times(value["file"])}
    return {"mean": value} if isinstance(value, int | float) and not isinstance(value, bool) else value


def _duration_keys(one: str, many: str, *of_mean: NoEffect, mean_label: str) -> dict[str, Key]:
    """Returns the keys of a `Duration`, which figures call `one` in the singular and `many` in the plural."""
    no_mean = NoEffect(
        lambda s, e: s.kind != "trace" and not s.is_custom and not s.mean, "{at}mean is 0", "set {at}mean"
    )
    # 0 is the default mean of a latency
    own_mean = NoEffect(lambda s, e: s.kind == "trace" and s.mean, "a trace has its own mean", "scale the trace")
    no_trace = NoEffect(
        lambda s, e: s.kind != "trace" and s.file is None, "{at}kind is {s.kind!r}", "set {at}kind=trace"
    )
    built_in = NoEffect(lambda s, e: not s.is_custom, "{at}kind is {s.kind!r}", "set {at}kind=my_module:Name")
    return {
        "kind": Key(conditions=(no_mean,), label=f"distribution of {many}"),
        "mean": Key(conditions=(own_mean, *of_mean), label=mean_label, unit="{time}"),
        "sigma": Key(conditions=(only_with_kind("lognormal"),), label=f"standard deviation of log {one}"),
        "shape": Key(conditions=(only_with_kind("pareto"),), label=f"Pareto shape of {many}"),
        "trace": Key(conditions=(no_trace,)),
        "file": Key(conditions=(only_with_kind("trace"),)),
        "options": Key(conditions=(built_in,)),
    }


_COMPUTE_KEYS = _duration_keys("compute time", "compute times", mean_label="mean compute time per move")
_LATENCY_KEYS = _duration_keys(
    "latency",
    "latencies",
    NoEffect(lambda s, e: s.is_custom and s.mean, "your function sets the latency", "pass it in {at}options"),
    mean_label="mean latency",
)
_NEEDS_SITES = NoEffect(lambda s, e: s.file is None and not s.regions, "there are no sites", "set {at}file")


class EdgeSection(Section):
    """The link settings of one edge. Omitted keys take the values of the `network` section."""

    sender: str
    listener: str
    latency: Duration | None = key(None, parts=_LATENCY_KEYS)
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
    """The physical network, given as a `file` or as a table of `regions`; see `runners.Routes.read`."""

    file: InputName | None = key(
        None,
        "The [physical network](networks.md#sites-and-latencies): a latency matrix or list, a map or a public network.",
        label="physical network",
    )
    regions: dict[str, dict[str, float]] = key({}, "Latencies between regions, instead of a file.")
    assignment: Literal["auto", "name", "order", "sample", "even"] | dict[str, str | list[str]] = key(
        "auto", "How players are placed on sites.", _NEEDS_SITES, label="placement of players on sites"
    )
    seed: int = key(
        0,
        "The seed of that placement.",
        _NEEDS_SITES,
        NoEffect(lambda s, e: s.assignment != "sample", "no sites are drawn", "set {at}assignment=sample"),
        ge=0,
    )
    unit: str | None = key(None, "The unit of a latency matrix.", _NEEDS_SITES)
    round_trip: bool = key(False, "Whether the matrix holds round-trip times.", _NEEDS_SITES)
    fill_zeros: bool = key(
        True,
        "Whether its zeros are filled in.",
        _NEEDS_SITES,
        NoEffect(lambda s, e: s.regions, "a zero in {at}regions is always a latency"),
    )
    within: float | None = key(
        None,
        "The latency within a site (the diagonal).",
        _NEEDS_SITES,
        label="latency within a site",
        unit="{time}",
        ge=0,
        allow_inf_nan=False,
    )
    per_km: float | None = key(
        None,
        "The latency per km of a graph with distances (8.5 µs).",
        _NEEDS_SITES,
        label="latency per km",
        unit="{time}",
        ge=0,
        allow_inf_nan=False,
    )
    capacity: float | None = key(
        None,
        "The link bandwidth of such a graph (unlimited).",
        _NEEDS_SITES,
        label="core link bandwidth",
        unit="bytes per {tick}",
        gt=0,
        allow_inf_nan=False,
    )
    if_missing: Literal["download", "generate"] = key(
        "download",
        "A missing public network is fetched (`download`) or replaced by a synthetic one (`generate`).",
        _NEEDS_SITES,
        NoEffect(
            lambda s, e: (s.file or "").removeprefix(GENERATED) not in PUBLIC_NETWORKS,
            "{at}file names no public network",
        ),
    )
    columns: ColumnRoles = key(
        {}, "The [roles of the columns](networks.md#file-columns) of a latency list or a map (inferred).", _NEEDS_SITES
    )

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

    _assignment_forms = field_validator("assignment", mode="wrap")(
        expecting("auto, name, order, sample, even, or a mapping from players to sites")
    )

    @model_validator(mode="after")
    def _one_source(self) -> SitesSection:
        if self.file is not None and self.regions:
            raise ValueError("give either `file` or `regions`")
        return self


class NetworkSection(Section):
    """The simulated network of `virtual` and `ray` (discrete-event simulation); see `runners.Network`."""

    compute: Duration = key(
        Duration(),
        "The compute time of a move.",
        label="compute time per move",
        unit="{time}",
        parts=_COMPUTE_KEYS,
    )
    example_time: float | None = key(
        None,
        "The time to train a personal network on one example, so that [compute time reflects work](methods.md).",
        NoEffect(
            lambda s, e: e.model.personal.kind is None and not e.model.players,
            "no player has a personal network",
            "set model.personal.kind=mlp",
        ),
        label="training time per example",
        unit="{time}",
        gt=0,
        allow_inf_nan=False,
    )
    speed: dict[str, float] = key({}, "Relative speeds by player.", label="relative speed of players")
    latency: Duration = key(
        Duration(mean=0.0),
        "The delay of a message.",
        label="latency",
        unit="{time}",
        parts=_LATENCY_KEYS,
    )
    bandwidth: float | None = key(
        None, "The bandwidth of each link (unlimited).", label="link bandwidth", unit="bytes per {tick}"
    )
    loss: float = key(0.0, "The probability that a message is lost.", label="message loss probability")
    duplication: float = key(
        0.0, "The probability that a message arrives twice.", label="message duplication probability"
    )
    ordered: bool = key(
        False,
        "Whether a link keeps the order of messages.",
        NoEffect(
            lambda s, e: (
                s.latency.kind == "constant" and (s.bandwidth, s.sites.capacity) == (None, None) and not s.edges
            ),
            "with a constant latency messages always arrive in order",
            "set network.latency.kind=exponential",
        ),
        label="in-order delivery",
    )
    edges: list[EdgeSection] = key([], "These link settings for single edges.")
    churn: Churn | None = key(
        None,
        "The mean times that a player is `up` and `down`.",
        parts={
            "up": Key(label="mean uptime of a player", unit="{time}"),
            "down": Key(label="mean downtime of a player", unit="{time}"),
        },
    )
    link_churn: Churn | None = key(
        None,
        "The same for links.",
        parts={
            "up": Key(label="mean uptime of a link", unit="{time}"),
            "down": Key(label="mean downtime of a link", unit="{time}"),
        },
    )
    events: list[tuple[float, str, str]] = key([], "Scheduled events `[[time, player, event], …]`.")
    events_file: InputPath | None = key(None, "A table of time, player and event.")
    events_columns: ColumnRoles = key(
        {},
        "The [roles of its columns](networks.md#file-columns) (inferred).",
        NoEffect(lambda s, e: not s.events_file, "no file is read", "set network.events_file"),
    )
    time_origin: str | None = key(
        None,
        "The start time of the run on the clock of event files and contact lists.",
        NoEffect(
            lambda s, e: not (s.events_file or e.changes.events_file or e.changes.kind == "contacts"),
            "no file of events or contacts is played",
            "set network.events_file",
        ),
    )
    partitions: list[PartitionSection] = key([], "Periods in which messages stay within `groups`.")
    sites: SitesSection = SitesSection()
    uplink: float | dict[str, float] | None = key(
        None,
        "The bandwidth of a player's [shared uplink](networks.md#sites-and-latencies) (unlimited).",
        label="uplink bandwidth",
        unit="bytes per {tick}",
    )
    downlink: float | dict[str, float] | None = key(
        None, "The same for its downlink.", label="downlink bandwidth", unit="bytes per {tick}"
    )
    message_size: float | None = key(
        None, "The size assumed for every message (its real size).", label="nominal message size", unit="bytes"
    )
    read_at: Literal["start", "end"] = key(
        "start",
        "A simulated asynchronous move [reads its messages](networks.md#schedules) at its `start` or `end`.",
        label="when a move reads its messages",
    )
    in_seconds: bool = key(False, "Whether times are in seconds. A time with a unit sets it.")

    _short = field_validator("compute", "latency", mode="before")(_duration)

    @model_validator(mode="after")
    def _unit_of_durations(self) -> NetworkSection:
        """Sets `in_seconds` if the durations in a trace file have a time unit.

        A stored experiment keeps only the numbers, so the unit would otherwise be lost.
        """
        durations = (self.compute, self.latency, *(edge.latency for edge in self.edges))
        if any(one is not None and one.in_seconds for one in durations):
            vars(self)["in_seconds"] = True
        return self
