"""The schema of an experiment file."""

import warnings
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, field_validator, model_validator

from ...games import Gossip
from ...games.adversaries import RULES as WEIGHTING_RULES
from ...games.data.schema import Schema
from ...games.player_spec import MAX_ROWS, Stream
from ...games.step_size import StepSize
from ...topology import RULES
from ...topology.old_names import forward_moved_names
from ...topology.plugins import check_reference
from ..engines.averaging import Exchange
from ..engines.cluster.deployment import Resources
from ..engines.durations import Duration
from ..engines.network import Churn
from .plain_yaml import read_yaml


class ExperimentError(ValueError):
    """An invalid experiment file or `--set`.

    Not `GameError`: each key is read here one by one, before there is a game.
    """


class Section(BaseModel):
    """A section of an experiment file: unknown keys are refused, and nothing changes after it was read."""

    model_config = ConfigDict(
        extra="forbid",
        frozen=True,
        validate_default=True,
        coerce_numbers_to_str=True,
        ser_json_inf_nan="constants",  # an infinite epsilon in a variant or a list must not come back as null
    )


class TopologySection(Section):
    """The graph: a generator of networkx with its arguments, or a graph file.

    `directed` makes the lines of a file one-way (true) or two-way (false), whatever it says itself. Players without a
    neighbour play `alone`, or are left out (`drop`).
    """

    generator: str | None = None
    arguments: dict[str, Any] = {}
    seed: int = Field(0, ge=0, lt=1 << 32)
    file: Path | None = None
    directed: bool | None = None
    isolated: Literal["alone", "drop"] = "alone"

    @model_validator(mode="after")
    def _one_of_two(self) -> "TopologySection":
        if (self.generator is None) == (self.file is None):
            raise ValueError("give either `generator` or `file`; topology={file: my.graphml} replaces both")
        return self


class AlphaSection(Section):
    """The α: the scheme, and the self-weight of all players or of some (`default` stands for the others).

    `anchored: false` admits games in which real data does not reach everyone: they drift and collapse.
    Without a scheme the α of the graph file or of `edges` hold, if there are any; else they are uniform.
    `rule` is a weighting rule that changes them during play: `screen`, `trust` or `my_module:Name`.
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
    """How the rows are dealt out to the players; `options` are those of the split."""

    kind: str = "iid"
    options: dict[str, Any] = {}


with warnings.catch_warnings():
    warnings.filterwarnings("ignore", 'Field name "schema"')  # it hides a deprecated method of pydantic

    class _WithSchema(Section):
        """The key `schema`. A file is read at once, so that a stored experiment holds its content."""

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
    """Private data: a data set by name with its options, a file, or `synthetic` rows of the model's family.

    A file is a `table`, an archive of arrays (`npz`), or a folder of `images`; `label` names the class of each row, and
    `player` the column of a table that says whose row it is. `columns` are the only ones of a table to keep, and `drop`
    those to leave out. `schema` declares the columns of a table, as a mapping or a YAML file.

    Of black boxes: `noise` is the standard deviation of Gaussian noise added to real values, once; `judge` makes the
    laboratory train a classifier on all rows, which tells the classes of what is generated; `test` holds options that
    load the rows on which players are tested (`part: test`), or `test_share` of the rows are set aside for that
    before any are dealt out, and `test_groups` names a variable by whose values accuracy is told apart; `distil` adds
    to each player's rows copies that classifiers trained on the others' rows have labelled, and `pool` adds the
    others' rows themselves; `observed` names the variables that a player's rows hold, and `missing` the share of its
    rows that lack a variable (`default` stands for the other players). `players` gives single players (or `default`)
    options of a data set of their own; players with the same options split one data set. `where` says which process
    reads the rows: the one that starts the game, or those in which the players run. With a `stream` each move draws new
    rows from the private ones; if it is `shared`, all have the rows of all, and draw the same ones.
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

    @model_validator(mode="after")
    def _schema_of_table(self) -> "DataSection":
        if self.schema is not None and self.source != "table":
            raise ValueError(f"source is {self.source!r}, but a schema declares a table; leave it out")
        return self


class ModelSection(Section):
    """What the players learn: an exponential family, or black boxes of a `kind` with its `options`.

    `players` overrides `kind` and `options` for single players.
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
            raise ValueError("give `family`, or a `kind` of black box")
        if self.kind != "family" and self.family is not None:
            raise ValueError(
                f"family is {self.family!r} and kind {self.kind!r}, expected one of them; to change from one to the "
                "other replace the whole section, as in --set 'model={kind: NAME}'"
            )
        return self


def _duration(value: Any) -> Any:
    """Expands the short forms of a duration: a number is a constant time, and a text is a kind."""
    if isinstance(value, str):
        return {"kind": value}
    return {"mean": value} if isinstance(value, int | float) and not isinstance(value, bool) else value


class EdgeSection(Section):
    """Another link for one edge; what is left out is as for the others."""

    sender: str
    listener: str
    latency: Duration | None = None
    bandwidth: float | None = None
    loss: float | None = None
    duplication: float | None = None
    ordered: bool | None = None

    _short = field_validator("latency", mode="before")(_duration)


class PartitionSection(Section):
    """A time window in which messages pass inside each group only."""

    start: float
    end: float
    groups: list[list[str]]


class NetworkSection(Section):
    """The world of virtual time; see `runners.Network`. `events_file` is CSV: time, player, what."""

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
    partitions: list[PartitionSection] = []

    _short = field_validator("compute", "latency", mode="before")(_duration)


class ChangesSection(Section):
    """A graph that changes: `rewiring`, `failing-edges`, graph files that take over in turn, or a `membership`.

    `files` has pairs of a time and the graph file in force from then on, the first at time 0. `membership` takes
    `events` of (time, player, join or leave), and the rule by which the others make up for them.
    """

    kind: Literal["none", "rewiring", "failing-edges", "files", "membership"] = "none"
    every: float = Field(50.0, gt=0)
    fraction: float = Field(0.2, ge=0, le=1)
    failure_rate: float = Field(0.01, ge=0)
    repair_rate: float = Field(0.1, gt=0)
    seed: int = 0
    files: list[tuple[float, Path]] = []
    events: list[tuple[float, str, str]] = []
    rule: str = RULES[0]


class ConductSection(Section):
    """Players that do not keep to the rules: `players` by name, and a `share` of all of them with one `behaviour`.

    A behaviour has a `kind` of `games.adversaries.ATTACKS` and the options of it; `seed` draws the players of the
    share.
    """

    players: dict[str, dict[str, Any]] = {}
    share: float = Field(0.0, ge=0, le=1)
    behaviour: dict[str, Any] = {}
    seed: int = Field(0, ge=0)


class OneDefenceSection(Section):
    """What a listener does against bad neighbours; see `games.Defence`. `{}` is a screen, or trust, by its defaults.

    `kind` names a defence of one's own, `my_module:Name`, which takes `options`.
    """

    kind: str | None = None
    options: dict[str, Any] = {}

    screen: dict[str, float] | None = None
    trust: dict[str, float] | None = None
    clip: float | None = None
    rows: int = 100


class DefenceSection(OneDefenceSection):
    """The defence of all players; `players` gives single ones another, `{}` none."""

    players: dict[str, OneDefenceSection] = {}


class OneVerifierSection(Section):
    """Which rows of a message a listener learns from: the share `keep`, the best ones, or those that score `least`.

    `kind` is one of `games.adversaries.SCORES`, `judge`, or `my_module:Name`, and takes `options`.
    """

    kind: str | None = None
    options: dict[str, Any] = {}
    keep: float | None = Field(None, gt=0, le=1)
    least: float | None = None


class VerifierSection(OneVerifierSection):
    """The verifier of all players; `players` gives single ones another, `{}` none."""

    players: dict[str, OneVerifierSection] = {}


class OnePrivacySection(Section):
    """What a player lets others learn of its private rows; see `games.Privacy`. An infinite ε is no privacy."""

    epsilon: float = Field(float("inf"), gt=0)
    delta: float = Field(1e-5, gt=0, lt=1)
    clip: float | None = Field(None, gt=0, allow_inf_nan=False)
    noise: float | None = Field(None, gt=0, allow_inf_nan=False)


class PrivacySection(OnePrivacySection):
    """The privacy of all players; `players` gives single ones another."""

    players: dict[str, OnePrivacySection] = {}


class PlaySection(Section):
    """The engine and its settings; `every` counts rounds, or seconds in asynchronous play.

    `exchange` is what players give each other: `data`, or for comparison `parameters` or `fedavg`.
    `metrics` maps names to player metrics of your own, each `my_module:Name`.
    """

    runner: str = "rounds"
    moves: int = Field(200, ge=1)
    samples: int = Field(100, ge=1, le=MAX_ROWS)
    mode: Literal["asynchronous", "synchronous"] = "asynchronous"
    exchange: Exchange = "data"
    rate: float | None = Field(20.0, gt=0, allow_inf_nan=False)
    every: float | None = Field(None, gt=0, allow_inf_nan=False)
    patience: float = Field(600.0, gt=0)
    workers: int | None = Field(None, ge=1, le=10_000)
    measure: int = Field(1000, ge=0, le=1_000_000)
    measurements: int = Field(2, ge=2, le=1_000_000)
    regret_steps: int = Field(0, ge=0)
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
    """What `nashgossip audit` needs of a run: the newest `batches` of every sender, of every `stride`-th publication.

    `canaries` made-up rows are planted among each player's private rows.
    """

    batches: int = Field(0, ge=0, le=1000)
    stride: int = Field(1, ge=1)
    canaries: int = Field(0, ge=0, le=10_000)


class ClusterSection(Section):
    """Of the runner `ray`: where the actors live, and what happens when one dies; see `runners.Deployment`.

    `nodes` gives single players labels of nodes of their own, `players` resources: `{big: {gpus: 1, memory: 20e9}}`.
    `lease` has no meaning any more.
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
    metrics: bool = True


class _ObserverSection(Section):
    """Keys that all observers have: `true` and `false` stand for the whole section, and other keys switch it on."""

    enabled: bool = False
    series: int = Field(100, ge=0)

    @model_validator(mode="before")
    @classmethod
    def _switched(cls, value: Any) -> Any:
        if isinstance(value, bool):
            return {"enabled": value}
        return {"enabled": True, **value} if isinstance(value, dict) and value else value


class TensorBoardSection(_ObserverSection):
    """TensorBoard: event files in the run directory; `series` players have a curve of their own."""


class MlflowSection(_ObserverSection):
    """MLflow: a store of files in the run directory, or the store or server at the URI `tracking`."""

    experiment: str = "nashgossip"
    tracking: str | None = None


class WandbSection(_ObserverSection):
    """Weights & Biases: files in the run directory; sent as it is played only if `online`."""

    project: str = "nashgossip"
    entity: str | None = None
    online: bool = False


class ObserveSection(Section):
    """Experiment trackers; each needs the extra of its name."""

    tensorboard: TensorBoardSection = TensorBoardSection()
    mlflow: MlflowSection = MlflowSection()
    wandb: WandbSection = WandbSection()


class Experiment(Section):
    """A whole experiment."""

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

    @model_validator(mode="before")
    @classmethod
    def _model_of_tables(cls, value: Any) -> Any:
        """Players of a table learn `naive-bayes` unless a model is named: it takes mixed columns with gaps."""
        data = value.get("data") if isinstance(value, dict) and "model" not in value else None
        own = isinstance(data, dict) and data.get("source") == "table"
        return {**value, "model": {"kind": "naive-bayes"}} if own else value


USED_BY = {
    "network": ("fleet", "virtual"),
    "cluster": ("ray",),
    "play.mode": ("fleet", "ray", "rounds"),
    "play.exchange": ("rounds",),
    "play.rate": ("ray",),
    "play.patience": ("ray",),
    "play.workers": ("fleet", "ray", "rounds"),
    "play.checkpoint_seconds": ("ray", "rounds", "virtual"),
    "play.precision": ("fleet",),
}
"""Sections and keys that not every runner uses → the runners that do."""


def given(section: Any) -> dict[str, Any]:
    """The keys of a section that do not hold their default, with their values."""
    if isinstance(section, BaseModel):
        defaults = {k: f.get_default(call_default_factory=True) for k, f in type(section).model_fields.items()}
    else:
        defaults = vars(type(section)())
    return {key: getattr(section, key) for key, default in defaults.items() if getattr(section, key) != default}


forward_moved_names(__name__)
