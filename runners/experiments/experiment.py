"""The schema of an experiment file."""

import json
import warnings
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Annotated, Any, Literal, get_args

from pydantic import (
    AfterValidator,
    BaseModel,
    ConfigDict,
    Field,
    PrivateAttr,
    ValidationError,
    field_validator,
    model_validator,
)

from ...games import Gossip
from ...games.adversaries import RULES as WEIGHTING_RULES
from ...games.data.tables.schema import Schema
from ...games.player_spec import MAX_ROWS, Stream
from ...games.step_size import StepSize
from ...topology import RULES
from ...topology._support.plugins import check_reference
from ..engines.cluster.deployment import Resources
from ..engines.local.averaging import Exchange
from ..engines.local.waiting import Mode
from ..network.durations import Duration
from ..network.public_networks import GENERATED, PUBLIC_NETWORKS, is_on_disk
from ..network.settings import Churn
from .files.inputs import Inputs
from .files.plain_yaml import read_yaml
from .files.quantities import without_units


class ExperimentError(ValueError):
    """An experiment file or a `--set` override is invalid.

    Unlike `GameError`, this error is raised for individual keys, before a game exists.
    """


class Section(BaseModel):
    """An immutable section of an experiment file, which rejects unknown keys."""

    model_config = ConfigDict(
        extra="forbid",
        frozen=True,
        validate_default=True,
        coerce_numbers_to_str=True,
        ser_json_inf_nan="constants",  # an infinite epsilon in a variant or a list must not come back as null
    )


_Columns = Annotated[dict[str, Any], AfterValidator(lambda roles: json.loads(json.dumps(roles, default=str)))]
"""The roles of a file's columns; see `topology.read_graph`. Keys become text, as they are in a stored experiment."""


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
    columns: _Columns = {}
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


class SplitSection(Section):
    """How the rows are partitioned among the players (IID or non-IID). `options` are passed to the split."""

    kind: str = "iid"
    options: dict[str, Any] = {}


_Size = Annotated[int, Field(ge=1, le=1_000_000_000_000)]


class SizeRange(Section):
    """A range of training set sizes for the players.

    The sizes form a geometric progression from `min` to `max` rows, and are assigned to the players at random.
    """

    min: _Size
    max: _Size

    @model_validator(mode="after")
    def _ascending(self) -> "SizeRange":
        if self.min > self.max:
            raise ValueError("min is above max")
        return self


with warnings.catch_warnings():
    warnings.filterwarnings("ignore", 'Field name "schema"')  # the field shadows a deprecated pydantic method

    class _WithSchema(Section):
        """A base class that adds the key `schema`, which declares the columns of a table, to a section.

        If the value names a file, the file is read immediately, so that a stored experiment includes its content.
        """

        schema: dict[str, Any] | None = None  # type: ignore[assignment]

        @field_validator("schema", mode="before")
        @classmethod
        def _read_schema(cls, value: Any) -> Any:
            if isinstance(value, str | Path):
                try:
                    value = read_yaml(Path(value).read_text("utf-8-sig"), key="data.schema") or {}
                except OSError as error:
                    raise ValueError(f"its file cannot be read ({error.strerror})") from None
                except ValueError as error:
                    raise ValueError(f"its file is not YAML: {error}") from None
            if value is not None:
                Schema.of(value)
            return value


class DataSection(_WithSchema):
    """The section `data` of an experiment, which defines the players' private data.

    The source is a named data set with options, a file, or `synthetic` rows that are drawn from the model's family.

    A file is a `table`, an archive of arrays (`npz`), or a folder of `images` or of `text`. `label` names the class of
    each row, and `player` names the table column that assigns rows to players. `columns` lists the only columns to
    keep, and `drop` lists columns to remove. `schema` declares the columns of a table, as a mapping or a YAML file.
    `rules_version` is the version of the rules for reading tables and texts, which a stored run keeps.

    The fraction `holdout` of each player's rows is held out. `train_rows` limits the number of remaining training rows.
    It is one number for all players, a list with one number per player, or a `SizeRange`. Rows beyond the limit are
    held out too.

    Several keys are meant for black-box models. `noise` is the standard deviation of Gaussian noise that is added once
    to real-valued variables. With `judge`, the driver trains an evaluation classifier on all rows to classify generated
    rows. `test` holds the options that load the test set (`part: test`); alternatively, the fraction `test_share` of
    the rows is set aside before the rest is partitioned. `test_groups` names a variable by whose values accuracy is
    broken down. `distil` extends each player's data with copies of its rows. The copies are labelled by classifiers
    trained on the other players' rows. `pool` extends each player's data with the other players' real rows. `observed`
    names the variables that each player's rows contain. `missing` gives the share of each player's rows that lack a
    variable. In both mappings, the entry `default` covers the players that are not named.

    `players` gives individual players (or `default`) their own data set options; players with the same options split
    one data set. `where` chooses whether the driver or the players' own processes read the rows. With a `stream`, each
    move draws a new sample from the player's private rows. If the stream is `shared`, every player holds the rows of
    all players, and all players draw the same sample.
    """

    source: str = "synthetic"
    options: dict[str, Any] = {}
    file: Path | None = None
    label: str | None = None
    player: str | None = None
    columns: list[str] | None = None
    drop: list[str] = []
    split: SplitSection = SplitSection()
    holdout: float = Field(0.2, ge=0, lt=1)
    holdout_gaps: bool = True
    rules_version: int = Field(3, ge=1, le=3)
    train_rows: _Size | list[_Size] | SizeRange | None = None
    rows: int = Field(200, ge=1, le=1_000_000_000_000)
    spread: float = Field(1.0, gt=0)
    noise: float = Field(0.0, ge=0, allow_inf_nan=False)
    judge: bool = False
    test: dict[str, Any] | None = None
    test_share: float = Field(0.0, ge=0, lt=1)
    test_groups: str | None = None
    distil: bool = False
    pool: bool = False
    players: dict[str, dict[str, Any]] = {}
    observed: dict[str, list[str]] = {}
    missing: dict[str, dict[str, float]] = {}
    where: Literal["driver", "players"] = "driver"
    stream: Stream | None = None

    @field_validator("train_rows", mode="wrap")
    @classmethod
    def _one_error_for_all_forms(cls, value: Any, validate: Callable[[Any], Any]) -> Any:
        try:
            return validate(value)
        except ValidationError:
            came = f" (got: {value!r:.60})" if isinstance(value, dict) else ""  # other values are shown by the caller
            raise ValueError(
                "expected a whole number of at least 1, a list with one such number per player, or an ascending range "
                f"such as {{min: 20, max: 500}}{came}"
            ) from None

    @model_validator(mode="after")
    def _schema_of_table(self) -> "DataSection":
        if self.schema is not None and self.source != "table":
            raise ValueError(f"source is {self.source!r}, but a schema declares a table; leave it out")
        return self


class ModelSection(Section):
    """The section `model` of an experiment, which defines the model that the players train.

    The model is either an exponential `family`, or a black-box model that is given by its `kind` and `options`.

    `players` overrides `kind` and `options` for individual players.
    """

    kind: str = "family"
    family: str | None = None
    players: dict[str, dict[str, Any]] = {}
    dimension: int = Field(4, ge=1, le=10_000)
    classes: int = Field(3, ge=1, le=10_000)
    options: dict[str, Any] = {}
    smoothing: float = Field(0.0, ge=0, allow_inf_nan=False)
    step: StepSize = StepSize()
    start: Literal["data", "reference", "common"] = "data"

    @model_validator(mode="after")
    def _family_or_kind(self) -> "ModelSection":
        if self.kind == "family" and self.family is None:
            raise ValueError("give `family`, or the `kind` of a black-box model")
        if self.kind != "family" and self.family is not None:
            raise ValueError(
                f"family is {self.family!r} and kind {self.kind!r}, expected one of them; to change from one to the "
                "other replace the whole section, as in --set 'model={kind: NAME}'"
            )
        return self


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
    columns: _Columns = {}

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
    events_columns: _Columns = {}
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
    events_columns: _Columns = {}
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


class ConductSection(Section):
    """The section `conduct` of an experiment, which defines the Byzantine (hostile) players and their attacks.

    `players` maps the names of individual players to their behaviour. In addition, the fraction `share` of all players
    is drawn at random and given the common `behaviour`.

    A behaviour consists of a `kind` from `games.adversaries.ATTACKS` and its options. `seed` determines which players
    are drawn for the share.
    """

    players: dict[str, dict[str, Any]] = {}
    share: float = Field(0.0, ge=0, le=1)
    behaviour: dict[str, Any] = {}
    seed: int = Field(0, ge=0)


class OneDefenceSection(Section):
    """A player's defence (robust aggregation) against Byzantine neighbours; see `games.Defence`.

    Setting `screen` or `trust` to `{}` enables that defence with its default options. `kind` names a custom defence,
    `my_module:Name`, which receives `options`.
    """

    kind: str | None = None
    options: dict[str, Any] = {}

    screen: dict[str, float] | None = None
    trust: dict[str, float] | None = None
    clip: float | None = None
    rows: int = 100


class DefenceSection(OneDefenceSection):
    """The defence of all players. `players` overrides it for individual players, where `{}` means no defence."""

    players: dict[str, OneDefenceSection] = {}


class OneVerifierSection(Section):
    """A player's verifier, which scores the received rows and filters them.

    It keeps either the fraction `keep` of the rows with the best scores, or the rows that score at least `least`.

    `kind` names the scoring function: one of `games.adversaries.SCORES`, `judge` (an evaluation classifier) or
    `my_module:Name`. `options` are passed to the scoring function.
    """

    kind: str | None = None
    options: dict[str, Any] = {}
    keep: float | None = Field(None, gt=0, le=1)
    least: float | None = None


class VerifierSection(OneVerifierSection):
    """The verifier of all players. `players` overrides it for individual players, where `{}` means no verifier."""

    players: dict[str, OneVerifierSection] = {}


class OnePrivacySection(Section):
    """A player's differential privacy budget; see `games.Privacy`. An infinite ε means no privacy."""

    epsilon: float = Field(float("inf"), gt=0)
    delta: float = Field(1e-5, gt=0, lt=1)
    clip: float | None = Field(None, gt=0, allow_inf_nan=False)
    noise: float | None = Field(None, gt=0, allow_inf_nan=False)


class PrivacySection(OnePrivacySection):
    """The privacy budget of all players. `players` overrides it for individual players.

    `noise_version` 1 is set for the runs that earlier versions stored; see `games.Privacy`.
    """

    players: dict[str, OnePrivacySection] = {}
    noise_version: Literal[1, 2] = 2


class PlaySection(Section):
    """The engine and its settings.

    `every` is the interval between records, in rounds or, in asynchronous play, in seconds. `exchange` is what players
    send each other: `data`, or the baselines `parameters` and `fedavg`. `metrics` maps names to custom player metrics,
    each given as `my_module:Name`. `baseline` determines whether each model is also trained alone, to measure its gain.
    `mode` determines which other players a player waits for, and `deadline` limits the wait; see `runners.Virtual`.
    """

    runner: str = "rounds"
    moves: int = Field(200, ge=1)
    samples: int = Field(100, ge=1, le=MAX_ROWS)
    mode: Mode = "asynchronous"
    deadline: float | None = Field(None, gt=0, allow_inf_nan=False)
    exchange: Exchange = "data"
    rate: float | None = Field(20.0, gt=0, allow_inf_nan=False)
    every: float | None = Field(None, gt=0, allow_inf_nan=False)
    patience: float = Field(600.0, gt=0)
    workers: int | None = Field(None, ge=1, le=10_000)
    measure: int = Field(1000, ge=0, le=1_000_000)
    measurements: int = Field(2, ge=2, le=1_000_000)
    regret_steps: int = Field(0, ge=0)
    baseline: Literal["auto", True, False] = "auto"
    checkpoint_seconds: float = Field(10.0, gt=0)
    precision: Literal["float32", "float64"] = "float32"
    metrics: dict[str, str | dict[str, Any]] = {}

    @field_validator("metrics")
    @classmethod
    def _check_metrics(cls, value: dict[str, Any]) -> Any:
        for reference in value.values():
            check_reference("player metric", reference)
        return value


class AuditSection(Section):
    """The settings that determine which messages a run stores for `nashgossip audit`.

    That command performs membership inference attacks on the stored messages.

    The run stores every `stride`-th batch that a sender publishes. `batches` is the number of newest stored batches
    that are kept. `canaries` is the number of artificial rows that are inserted into each player's private rows.
    """

    batches: int = Field(0, ge=0, le=1000)
    stride: int = Field(1, ge=1)
    canaries: int = Field(0, ge=0, le=10_000)


class ClusterSection(Section):
    """The placement of actors and the handling of their failures on the `ray` engine; see `runners.Deployment`.

    `nodes` gives individual players their own node labels, and `players` gives them their own resources, for example
    `{big: {gpus: 1, memory: 20e9}}`. `lease` no longer has any effect.
    """

    address: str | None = None
    namespace: str = Field("nashgossip", pattern=r"^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$")
    players_per_actor: int | None = Field(None, ge=1)
    cpus: float | None = Field(None, ge=0, allow_inf_nan=False)
    gpus: float = Field(0.0, ge=0, allow_inf_nan=False)
    placement: Literal["default", "spread"] = "default"
    labels: dict[str, str] = {}
    nodes: dict[str, dict[str, str]] = {}
    players: dict[str, Resources] = {}
    on_failure: Literal["fail", "skip", "restart"] = "restart"
    restarts: int = Field(10, ge=0)
    lease: float = Field(600.0, gt=0)
    oversubscribe: bool = False
    start_timeout: float | None = Field(None, gt=0)
    metrics: bool = True


class _ObserverSection(Section):
    """The base class of the sections that configure experiment trackers. It has the keys that all trackers share.

    The whole section can be written as `true` or `false`. Setting any key of the section enables the tracker.
    """

    enabled: bool = False
    series: int = Field(100, ge=0)

    @model_validator(mode="before")
    @classmethod
    def _switched(cls, value: Any) -> Any:
        if isinstance(value, bool):
            return {"enabled": value}
        return {"enabled": True, **value} if isinstance(value, dict) and value else value


class TensorBoardSection(_ObserverSection):
    """The settings for writing TensorBoard event files to the run directory.

    Up to `series` players get a curve of their own.
    """


class MlflowSection(_ObserverSection):
    """The settings for MLflow tracking.

    Metrics are written to a file store in the run directory, or to the store or server at the URI `tracking`.
    """

    experiment: str = "nashgossip"
    tracking: str | None = None


class WandbSection(_ObserverSection):
    """The settings for logging to Weights & Biases.

    Metrics are written to files in the run directory. They are uploaded during the run only if `online` is true.
    """

    project: str = "nashgossip"
    entity: str | None = None
    online: bool = False


class ObserveSection(Section):
    """The experiment trackers. Each requires the package extra of the same name."""

    tensorboard: TensorBoardSection = TensorBoardSection()
    mlflow: MlflowSection = MlflowSection()
    wandb: WandbSection = WandbSection()


class Experiment(Section):
    """A complete experiment, with one attribute for each top-level key of an experiment file."""

    name: str = Field(pattern=r"^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$")
    description: str = ""
    seed: int = Field(0, ge=0)
    topology: TopologySection
    alpha: AlphaSection = AlphaSection()
    data: DataSection = DataSection()
    model: ModelSection
    gossip: Gossip = Gossip()
    network: NetworkSection = NetworkSection()
    changes: ChangesSection = ChangesSection()
    conduct: ConductSection = ConductSection()
    defence: DefenceSection = DefenceSection()
    verifier: VerifierSection = VerifierSection()
    commons: list[str] = Field(default_factory=list)
    privacy: PrivacySection = PrivacySection()
    play: PlaySection = PlaySection()
    cluster: ClusterSection = ClusterSection()
    observe: ObserveSection = ObserveSection()
    audit: AuditSection = AuditSection()
    variants: dict[str, dict[str, dict[str, Any]]] = Field(default_factory=dict)
    chosen: dict[str, str] = Field(default_factory=dict)

    _inputs: Inputs = PrivateAttr(default_factory=Inputs)

    def __setstate__(self, state: dict[Any, Any]) -> None:
        private = state.get("__pydantic_private__") or {"_inputs": Inputs()}  # Pickles of released versions have none.
        super().__setstate__({**state, "__pydantic_private__": private})

    @model_validator(mode="before")
    @classmethod
    def _numbers_for_quantities(cls, value: Any) -> Any:
        return without_units(value) if isinstance(value, dict) else value

    @model_validator(mode="before")
    @classmethod
    def _model_of_tables(cls, value: Any) -> Any:
        """Chooses a default model if the data is a table and the experiment names no model.

        The default is `trees`. If the players average parameters, it is `naive-bayes`, because trees have no parameters
        to average.

        A stored experiment always names its model, so this default does not affect it.
        """
        data = value.get("data") if isinstance(value, dict) and "model" not in value else None
        if not (isinstance(data, dict) and data.get("source") == "table"):
            return value
        averages = isinstance(play := value.get("play"), dict) and play.get("exchange", "data") != "data"
        return {**value, "model": {"kind": "naive-bayes" if averages else "trees"}}


USED_BY = {
    "network": ("fleet", "virtual"),
    "cluster": ("ray",),
    "play.mode": ("fleet", "ray", "rounds", "virtual"),
    "play.deadline": ("virtual",),
    "play.exchange": ("rounds",),
    "play.rate": ("ray",),
    "play.patience": ("ray",),
    "play.workers": ("fleet", "ray", "rounds"),
    "play.checkpoint_seconds": ("ray", "rounds", "virtual"),
    "play.precision": ("fleet",),
}
"""The sections and keys that only some engines use, each with the names of these engines."""


def inputs_of(experiment: Experiment) -> Inputs:
    """Returns the `Inputs` of an experiment: the folders searched for its input files, and where each was found."""
    return experiment._inputs


def given(section: Any) -> dict[str, Any]:
    """Returns the keys of a section whose values differ from their defaults, with these values."""
    defaults = _defaults(section.__class__)
    return {key: getattr(section, key) for key, default in defaults.items() if getattr(section, key) != default}


@cache
def _defaults(kind: type) -> dict[str, Any]:
    """Returns the defaults of a class of sections. They are cached because pydantic is slow to build them."""
    if issubclass(kind, BaseModel):
        return {key: field.get_default(call_default_factory=True) for key, field in kind.model_fields.items()}
    return vars(kind())
