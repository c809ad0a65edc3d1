"""An experiment: its sections and keys, and how it is loaded, overridden and dumped."""

import copy
import difflib
import json
import re
import shlex
import warnings
from collections.abc import Sequence
from dataclasses import is_dataclass
from functools import cache
from pathlib import Path
from typing import Any, Literal, get_type_hints

from pydantic import BaseModel, ConfigDict, Field, ValidationError, field_validator, model_validator

from ...games import Gossip
from ...games.data.schema import Schema
from ...games.data.table import TABLE_SUFFIXES
from ...games.player_spec import MAX_ROWS, StepSize, Stream
from ...topology import RULES, UnknownNameError
from ...topology.ignored import warn_ignored
from ..engines.averaging import Exchange
from ..engines.cluster.deployment import Resources
from ..engines.network import Churn, Duration
from ..storage.directory import format_of, has_consent, require_readable
from ..storage.paths import RunPath, run_path
from .files import (
    YamlError,
    built_in_list,
    built_in_names,
    built_in_text,
    dump_yaml,
    is_whole_of_format_1,
    read_yaml,
    renewed,
    renewed_settings,
)


class ExperimentError(ValueError):
    """An invalid experiment file or `--set`.

    Not `GameError`: each key is read here one by one, before there is a game.
    """


# --- sections and their keys -----------------------------------------------------------------------------------------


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
    """

    scheme: str | None = None
    self_weight: float | dict[str, float] = 0.3
    edges: list[tuple[str, str, float]] | None = None
    anchored: bool = True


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


class EdgeSection(Section):
    """Another link for one edge; what is left out is as for the others."""

    sender: str
    listener: str
    latency: Duration | None = None
    bandwidth: float | None = None
    loss: float | None = None
    duplication: float | None = None
    ordered: bool | None = None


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


# --- loading and dumping ---------------------------------------------------------------------------------------------


def experiment_names() -> dict[str, str]:
    """The built-in experiments: name → description, sorted."""
    return built_in_names("experiments")


def load_experiment(source: str | RunPath, settings: list[str] | None = None, *, to_play: bool = True) -> Experiment:
    """A built-in experiment by name, or one from a YAML file, with settings applied.

    Arguments:
        source: a name of `experiment_names()`, or the path or URL of a YAML file.
        settings: `key=value` each; see `override`.
        to_play: whether it is to be played, perhaps on the Ray cluster that it names. The owner of a cluster can run
            code on the machines that join it, so that `settings` have to name it too. So they have to name where
            `observe` sends the figures, unless a run goes on that was allowed to.

    Raises:
        UnknownNameError: no built-in experiment has this name, and there is no such file.
        StorageError: nothing here can reach the storage of the URL.
        ExperimentError: the file cannot be read, or a key or value is wrong; the nearest key is suggested. Or the file
            alone names a Ray cluster, or where figures go.
        NewerVersionError: it is of a run that a newer version played.
    """
    where = run_path(source)
    source = str(source)
    if isinstance(where, Path) and source in built_in_list("experiments"):
        return parse_experiment(built_in_text("experiments", source), source, settings)
    if not where.is_file():
        if where.suffix in (".yaml", ".yml"):
            raise ExperimentError(f"there is no file {source}; `nashgossip list` shows the built-in experiments")
        raise UnknownNameError("experiment", source, experiment_names())
    require_readable(where.parent, format_of(where.parent))
    try:
        text = where.read_text(encoding="utf-8")
    except (OSError, UnicodeDecodeError) as error:
        raise ExperimentError(f"{where} cannot be read as text: {error}") from None
    stored = (where.parent / "about.json").is_file()
    content: dict[str, Any] = {"name": file_name(where), **_read_mapping(text, source, stored=stored)}
    if stored:
        content = with_stored_split(_with_columns(content, where.parent / "columns.json"))
    experiment = experiment_of(content, source, settings)
    if to_play:
        observed = has_consent(where) and experiment.observe == experiment_of(content, source).observe
        _require_consent(experiment, source, settings or [], observed=observed)
    return experiment


def parse_experiment(text: str, source: str = "the experiment", settings: list[str] | None = None) -> Experiment:
    """The experiment that a text in YAML holds; see `experiment_of`."""
    return experiment_of(_read_mapping(text, source), source, settings)


def experiment_of(
    content: dict[str, Any], source: str = "the experiment", settings: Sequence[str] | None = None
) -> Experiment:
    """The experiment of a mapping as YAML gives it, with settings applied. Errors name `source`, where it comes from.

    Raises:
        ExperimentError: a key or value is wrong; the nearest key is suggested.
    """
    format_1 = is_whole_of_format_1(content)
    content = renewed(_nested(content, source))  # a copy: the caller's mapping is not modified
    try:
        applied = _with_settings(content, settings or [])
        # A setting may choose another runner: drop the keys that only the runner of the file uses, and apply again.
        runner = _runner(applied)
        if runner != _runner(content) or format_1:
            play = content.get("play")
            if not format_1 and isinstance(play, dict) and play.get("exchange", "data") != "data":
                warn_ignored(f"play.exchange has no effect: the runner {runner!r} exchanges data; use runner rounds")
            applied = _with_settings(used_by(content, runner, network=format_1), settings or [])
        return Experiment.model_validate(applied)
    except ValidationError as error:
        raise ExperimentError(f"{source}: " + "; ".join(_explain(e) for e in error.errors()[:5])) from None


def dump_experiment(experiment: Experiment) -> str:
    """The experiment with every default written out, as YAML."""
    return dump_yaml(experiment.model_dump(mode="json"))


def file_name(where: RunPath) -> str:
    """The default name of an experiment, made from the name of its file."""
    return re.sub(r"[^A-Za-z0-9_.-]+", "-", where.stem).strip("-_.")[:64] or "experiment"


def with_stored_split(content: dict[str, Any]) -> dict[str, Any]:
    """Pins a stored experiment to the rows that it held out: without `data.holdout_gaps` those with gaps were not."""
    data = content.get("data")
    if not isinstance(data, dict) or data.get("source", "synthetic") == "synthetic":
        return content
    return {**content, "data": {"holdout_gaps": False, **data}}


def _with_columns(content: dict[str, Any], file: RunPath) -> dict[str, Any]:
    """Pins a stored experiment to the columns that its run used: a later version might choose others."""
    data = content.get("data")
    if not file.is_file() or not isinstance(data, dict):
        return content
    named_as_table = str(data.get("file")).lower().removesuffix(".gz").endswith(TABLE_SUFFIXES)
    if data.get("source") != "table" and not (data.get("source") == "npz" and named_as_table):
        return content
    if data.get("columns") is not None or data.get("schema") is not None:
        return content
    used = [column["name"] for column in json.loads(file.read_text("utf-8")) if column["variable"] is not None]
    return {**content, "data": {**data, "columns": used}}


def _require_consent(plan: Experiment, source: str, settings: Sequence[str], *, observed: bool) -> None:
    """Refuses a Ray cluster or a remote tracker that only the file names, and not the settings.

    `plan` has `settings` applied; `observed` says that the figures of this run went to its trackers already.
    """
    allowed: dict[str, Any] = {}
    for setting in settings:
        if setting.partition("=")[0].strip() not in plan.variants:
            override(allowed, setting)
    cluster = ClusterSection.model_validate(allowed.get("cluster", {}))
    observe = ObserveSection.model_validate(allowed.get("observe", {}))
    address, on_ray = plan.cluster.address, plan.play.runner == "ray" or plan.data.where == "players"
    if on_ray and address not in (None, "auto", "local", cluster.address):
        raise ExperimentError(
            f"{source} names the Ray cluster {address}, whose owner could run code on this machine; if you trust them, "
            f"add --address {shlex.quote(address)}, else play here with --address local"
        )
    mlflow, wandb = plan.observe.mlflow, plan.observe.wandb
    if mlflow.enabled and mlflow.tracking not in (None, observe.mlflow.tracking) and not observed:
        raise ExperimentError(
            f"{source} names the MLflow store {mlflow.tracking}, whose owner would get the figures of the run; if you "
            f"trust them, add --set {shlex.quote(f'observe.mlflow.tracking={mlflow.tracking}')}, else keep the figures "
            "here with --set observe.mlflow.tracking=null"
        )
    if wandb.enabled and wandb.online and not observe.wandb.online and not observed:
        name = wandb.project if wandb.entity is None else f"{wandb.entity}/{wandb.project}"
        raise ExperimentError(
            f"{source} names the project {name} of Weights & Biases, whose owner would get the figures of the run; if "
            "you trust them, add --set observe.wandb.online=true, else keep the figures here with "
            "--set observe.wandb.online=false"
        )


def _read_mapping(text: str, source: str, *, stored: bool = False) -> dict[str, Any]:
    try:
        content = read_yaml(text, stored=stored)
    except YamlError as error:
        raise ExperimentError(f"{source} is not YAML: {error}") from None
    if not isinstance(content, dict):
        what = "nothing" if content is None else type(content).__name__
        raise ExperimentError(f"{source} holds {what}, expected keys such as topology and model")
    return content


def _nested(content: dict[str, Any], source: str) -> dict[str, Any]:
    """The mapping with its dotted keys, such as `play.moves`, in their sections."""
    dotted = [key for key in content if isinstance(key, str) and "." in key]
    if not dotted:
        return content
    nested = copy.deepcopy({key: value for key, value in content.items() if key not in dotted})
    for key in dotted:
        section, _, rest = key.partition(".")
        if isinstance(nested.get(section), dict) and rest in nested[section]:
            raise ExperimentError(f"{source} gives {key} twice, also as {rest!r} in {section!r}; leave one")
        _put(nested, key, content[key])
    return nested


def _runner(content: dict[str, Any]) -> Any:
    play = content.get("play")
    return play.get("runner", "rounds") if isinstance(play, dict) else "rounds"


def used_by(content: dict[str, Any], runner: Any, *, network: bool = False) -> dict[str, Any]:
    """The mapping of an experiment without the keys that `runner` does not use.

    An unused `network` stays, to be refused, unless `network` is true: runs of format 1 passed over it.
    """
    unused = {key for key, runners in USED_BY.items() if runner not in runners and (network or key != "network")}
    kept = {key: value for key, value in content.items() if key not in unused}
    if isinstance(kept.get("play"), dict):
        kept["play"] = {key: value for key, value in kept["play"].items() if f"play.{key}" not in unused}
    return kept


# --- settings and variants -------------------------------------------------------------------------------------------


def override(content: dict[str, Any], setting: str) -> None:
    """Applies `key=value` in place; the key is dotted (`play.moves`), or its last part where only one key ends so.

    Raises:
        ExperimentError: no such key (the nearest is suggested), or no `=`.
    """
    key, equals, value = setting.partition("=")
    if not equals:
        raise ExperimentError(f"--set {setting!r} has no '='; expected key=value, such as play.moves=100")
    try:
        _put(content, key.strip(), read_yaml(value, key=key.strip()))
    except YamlError as error:
        raise ExperimentError(f"the value of --set {setting!r:.200} is not YAML: {error}") from None


def _with_settings(content: dict[str, Any], settings: Sequence[str]) -> dict[str, Any]:
    """A copy with the variants applied that `--set NAME=CHOICE` chooses, and then the other settings, which prevail."""
    content = copy.deepcopy(content)
    variants = content.get("variants")
    chosen: dict[str, str] = {}
    rest = []
    for setting in settings:
        key, _, value = setting.partition("=")
        if isinstance(variants, dict) and key.strip() in variants:
            chosen[key.strip()] = value.strip()
        else:
            rest.append(setting)
    if chosen:
        _choose(content, chosen)
    for setting in rest:
        override(content, setting)
    return content


class _Variants(Section):
    """The two sections that are read before all others, as choices change those."""

    variants: dict[str, dict[str, dict[str, Any]]]
    chosen: dict[str, str]


def _choose(content: dict[str, Any], chosen: dict[str, str]) -> None:
    """Applies the chosen variants in place, in the order of the file.

    A variant is a named choice among groups of settings: `variants: {scale: {paper: {play.moves: 1000}}}`. A key such
    as `scale=paper` in a group holds settings that apply only together with that choice. The section `chosen` remembers
    the choices; it is not applied again when a file is loaded.
    """
    sections = _Variants(variants=content["variants"], chosen=content.get("chosen") or {})
    variants, all_chosen = sections.variants, sections.chosen | chosen
    for name in sorted(chosen, key=list(variants).index):
        choice, choices = chosen[name], variants[name]
        if choice not in choices:
            raise ExperimentError(f"{name} is {choice!r}, expected one of: {', '.join(choices)}")
        for key, value in choices[choice].items():
            other, equals, wanted = key.partition("=")
            if not equals:
                _put(content, key, value)
            elif other not in variants:
                raise ExperimentError(
                    f"variant {name}={choice} asks for {key!r}, expected one of: {', '.join(variants)}"
                )
            elif not isinstance(value, dict):
                raise ExperimentError(
                    f"variant {name}={choice} has {value!r} under {key!r}, expected settings such as {{play.moves: 10}}"
                )
            elif all_chosen.get(other) == wanted:
                for inner, setting in value.items():
                    _put(content, inner, setting)
    content["chosen"] = all_chosen


def _put(content: dict[str, Any], key: str, value: Any) -> None:
    """Sets one dotted key in place; the sections on the way are made where they are missing."""
    ((key, value),) = renewed_settings({key: value}).items()
    *sections, last = _full_key(key).split(".")
    place = content
    for section in sections:
        if not isinstance(place.get(section), dict):
            place[section] = {}
        place = place[section]
    place[last] = value


def _full_key(key: str) -> str:
    """The dotted key that a key, or the last part of one, stands for."""
    keys = _keys(Experiment)
    if key in keys or any(key.startswith(f"{name}.") for name, free in keys.items() if free):
        return key
    ends = [name for name in keys if name.rsplit(".", 1)[-1] == key]
    if len(ends) == 1:
        return ends[0]
    if ends:
        raise ExperimentError(f"key {key!r} could be {' or '.join(ends)}; write one of them")
    raise ExperimentError(_unknown_key(key))


def _unknown_key(key: str) -> str:
    names = {short: name for name in _keys(Experiment) for short in (name.rsplit(".", 1)[-1], name)}
    near = difflib.get_close_matches(key, names, n=1, cutoff=0.4)
    near = near or difflib.get_close_matches(key.rsplit(".", 1)[-1], names, n=1, cutoff=0.4)
    hint = f"did you mean {names[near[0]]!r}?" if near else "see docs/experiment-keys.md for the keys"
    return f"unknown key {key!r}; {hint}"


@cache
def _keys(section: Any, prefix: str = "") -> dict[str, bool]:
    """Every dotted key → whether it holds a mapping with keys of its own."""
    keys: dict[str, bool] = {}
    for name in section.model_fields if issubclass(section, BaseModel) else section.__dataclass_fields__:
        annotation = get_type_hints(section)[name]
        keys[prefix + name] = "dict" in str(annotation)
        if isinstance(annotation, type) and (issubclass(annotation, BaseModel) or is_dataclass(annotation)):
            keys |= _keys(annotation, f"{prefix}{name}.")
    return keys


def _explain(error: Any) -> str:
    """One error of pydantic as a sentence that names the key."""
    key = ".".join(str(part) for part in error["loc"] if part not in ("float", "dict[str,float]"))
    if error["type"] in ("extra_forbidden", "unexpected_keyword_argument"):
        return _unknown_key(key)
    if error["type"] == "missing":
        return f"{key} is missing"
    value = f" (came: {error['input']!r:.60})" if not isinstance(error["input"], dict) else ""
    return f"{key or 'the experiment'}: {error['msg'].removeprefix('Value error, ')}{value}"
