"""The schema of an experiment file."""

from collections.abc import Callable, Mapping
from typing import Any, Literal, Self

from pydantic import PrivateAttr, model_validator

from ...agents.metrics.gains import CaresAbout
from ...games import Gossip
from ...games.data.spec import Preprocessing
from ...topology._support.values.mappings import without
from ..storage.paths import RunPath
from .default_models import default_kind, exchange_of, with_table_models
from .files.inputs import Inputs
from .files.quantities import without_units
from .left_out import DEFAULT_KIND, LeftOut, says_auto, without_default
from .sections.adversaries import ConductSection, DefenceSection, VerifierSection
from .sections.audit.keys import AuditSection
from .sections.changes.keys import ChangesSection
from .sections.cluster import ClusterSection
from .sections.data.keys import DataSection
from .sections.gossip import GOSSIP_KEYS
from .sections.model.keys import ModelSection
from .sections.network.keys import NetworkSection
from .sections.observe import ObserveSection
from .sections.play import PlaySection
from .sections.privacy.keys import PrivacySection
from .sections.section import ExperimentError as ExperimentError
from .sections.section import Section, key
from .sections.topology.keys import AlphaSection, TopologySection

DESCRIPTIVE_KEYS = ("description", "cares_about", "after_play")
"""The keys that affect neither play nor scores. Experiments that differ in these alone have the same results."""

UNNAMED = "data"
"""The name of an experiment on data that has no file name, such as a data frame."""


class Experiment(Section):
    """A complete experiment, with one attribute for each top-level key of an experiment file."""

    name: str = key(..., "The experiment's name (the file name).", pattern=r"^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$")
    description: str = key("", "A description of the experiment.")
    cares_about: CaresAbout | None = key(
        None,
        "Whether players serve their `own` population or that of `all` players. The headline begins with that "
        "[gain](outcomes.md#gain-over-training-alone), and `predict` assumes that population (`all`).",
    )
    seed: int = key(0, "The seed of the data, the split and all random streams.", label="seed", ge=0)
    topology: TopologySection
    player_order: Literal["sorted", "listed"] | None = key(
        None,
        "The [order of the players](networks.md#order-of-players) on your own graph: `sorted` by name, or as `listed` "
        "in the graph (`sorted`).",
    )
    alpha: AlphaSection = AlphaSection()
    data: DataSection = DataSection()
    model: ModelSection
    gossip: Gossip = key(Gossip(), parts=GOSSIP_KEYS)
    network: NetworkSection = NetworkSection()
    changes: ChangesSection = ChangesSection()
    conduct: ConductSection = ConductSection()
    defence: DefenceSection = DefenceSection()
    verifier: VerifierSection = VerifierSection()
    commons: list[str] = key(
        [], "The nodes that are shared data pools. They publish their real rows.", label="shared data pools"
    )
    privacy: PrivacySection = key(
        PrivacySection(),
        "[Differential privacy](../guides/privacy.md) budgets. Entries of `privacy.players` inherit missing keys.",
    )
    play: PlaySection = PlaySection()
    cluster: ClusterSection = key(
        ClusterSection(), "The [address, resources and restarts](../guides/cluster.md) of `ray`."
    )
    observe: ObserveSection = ObserveSection()
    audit: AuditSection = AuditSection()
    after_play: list[Literal["plots", "leak", "report"]] = key(
        [],
        "The [steps that follow the play](commands.md#steps-after-play).",
    )
    variants: dict[str, dict[str, dict[str, Any]]] = key(
        {},
        "Named groups of settings. Given `{scale: {paper: {play.moves: 1000}}}`, `--set scale=paper` selects one. "
        "Groups apply in file order, and other settings override them. Inside another variant, `scale=paper: {…}` "
        "applies only if both variants are selected.",
    )
    chosen: dict[str, str] = key({}, "The selected variants, as recorded by a run.")

    _inputs: Inputs = PrivateAttr(default_factory=Inputs)
    _releases: RunPath | None = PrivateAttr(default=None)
    _is_stored: bool = PrivateAttr(default=False)
    _repairs: bool = PrivateAttr(default=True)
    _preprocessing: Preprocessing | None = PrivateAttr(default=None)
    _sites: Mapping[str, str | None] | None = PrivateAttr(default=None)
    _left_out: LeftOut = PrivateAttr(default_factory=LeftOut)

    def __repr__(self) -> str:
        return f"<Experiment {self.name} on {self.play.runner}, seed {self.seed}>"

    @model_validator(mode="wrap")
    @classmethod
    def _with_defaults(cls, value: Any, validate: Callable[[Any], Self]) -> Self:
        """Fills in the defaults that depend on other keys, converts units, and records which keys the mapping lacks."""
        if not isinstance(value, dict):
            return validate(value)
        experiment = validate(without_units(_with_default_model(_with_default_play(value))))
        experiment._left_out = LeftOut.of(value, experiment)
        return experiment


def with_keys(experiment: Experiment, section: str, /, **keys: Any) -> Experiment:
    """Returns a copy of an experiment with other values in a section. They are not validated."""
    return experiment.model_copy(update={section: getattr(experiment, section).model_copy(update=keys)})


def inputs_of(experiment: Experiment) -> Inputs:
    """Returns the `Inputs` of an experiment: the folders searched for its input files, and where each was found."""
    return experiment._inputs


def left_out(experiment: Experiment) -> frozenset[str]:
    """Returns the dotted keys that the user has not given, of those whose values depend on other keys or the data."""
    set_in_copy = {f"play.{name}" for name in experiment.play.model_fields_set}
    return experiment._left_out.unchanged_in(experiment) - set_in_copy


def has_auto_moves(experiment: Experiment) -> bool:
    """Returns whether `play.moves` is `auto`, and has not been replaced in a copy of the experiment."""
    return experiment._left_out.auto_moves and experiment.play.moves == PlaySection().moves


def defaulted_keys(experiment: Experiment) -> frozenset[str]:
    """Returns the keys of `left_out`, with `model.kind` for any default model."""
    has_default_model = experiment._left_out.model == experiment.model.kind
    return left_out(experiment) | ({"model.kind"} if has_default_model else set())


def with_all_given(experiment: Experiment) -> Experiment:
    """Returns an experiment in which every key counts as given, as in that of a stored run."""
    complete = experiment.model_copy()
    complete._left_out = LeftOut()
    return complete


def runner_of(content: Mapping[str, Any]) -> Any:
    """Returns the engine of an experiment's mapping. By default it is `virtual` if it `needs_simulation`."""
    play = content.get("play")
    if isinstance(play, dict) and "runner" in play:
        return play["runner"]
    return "virtual" if needs_simulation(content) else "rounds"


def needs_simulation(content: Mapping[str, Any]) -> bool:
    """Returns whether the mapping of an experiment has a network, a limit of time, or a barrier among neighbours."""
    play = content.get("play")
    if isinstance(play, dict) and (play.get("time_limit") or play.get("deadline") or play.get("mode") == "neighbours"):
        return True
    return bool(content.get("network"))


def bound_to_run(experiment: Experiment, folder: RunPath) -> Experiment:
    """Returns the experiment of a stored run. With secret noise, its games use the releases in the run's folder."""
    if not experiment.privacy.has_secret_noise:
        return experiment
    bound = experiment.model_copy()
    bound._releases = folder.absolute()
    return bound


def as_stored(experiment: Experiment, *, repairs: bool) -> Experiment:
    """Returns an experiment whose data is not checked again, given the `Preprocessing.repairs` of its run."""
    stored = experiment.model_copy()
    stored._is_stored = True
    stored._repairs = repairs
    return stored


def is_stored(experiment: Experiment) -> bool:
    """Returns whether an experiment was loaded by `load_stored`."""
    return experiment._is_stored


def releases_folder(experiment: Experiment) -> RunPath | None:
    """Returns the folder of the run whose releases an experiment must use, or None if it draws its own."""
    return experiment._releases


def with_sites(experiment: Experiment, sites: Mapping[str, str | None]) -> Experiment:
    """Returns an experiment that knows the site of each node, for a process that cannot read the data."""
    bound = experiment.model_copy()
    bound._sites = sites
    return bound


def known_sites(experiment: Experiment) -> Mapping[str, str | None] | None:
    """Returns the sites that `with_sites` has set, or None if they follow from the data."""
    return experiment._sites


def read_in_driver(experiment: Experiment, preprocessing: Preprocessing | None) -> Experiment:
    """Returns an experiment whose rows are all read here, but with the `preprocessing` of the run that played it."""
    here = with_keys(experiment, "data", where="driver")
    here._preprocessing = preprocessing
    return here


def stored_preprocessing(experiment: Experiment) -> Preprocessing | None:
    """Returns the preprocessing that `read_in_driver` has set, or None if it follows from the keys."""
    return experiment._preprocessing


def _with_default_play(content: dict[str, Any]) -> dict[str, Any]:
    """Chooses an engine that simulates a given network, the cap of `auto` moves, and synchronous play for FedAvg."""
    if not isinstance(content.get("play", {}), dict):
        return content
    play = dict(content.get("play", {}))
    if says_auto(content):
        play["moves"] = PlaySection().moves
    if needs_simulation(content):
        play.setdefault("runner", "virtual")
    if exchange_of(content) == "fedavg" and play.get("runner") in ("virtual", "ray"):
        play.setdefault("mode", "synchronous")
    return {**content, "play": play} if play else content


def _with_default_model(content: dict[str, Any]) -> dict[str, Any]:
    """Chooses the default generator if the experiment names no kind or family.

    A stored experiment always names its model, as `kind` or `DEFAULT_KIND`, so this default does not affect it.
    """
    content = without_default(content)
    model = content.get("model", {})
    if not isinstance(model, dict):
        return content
    if "kind" in model or model.get("family") is not None:
        return {**content, "model": without(model, DEFAULT_KIND)}
    if DEFAULT_KIND in model:
        return {**content, "model": {**without(model, DEFAULT_KIND), "kind": model[DEFAULT_KIND]}}
    kind = default_kind(content)
    if kind is None:
        return content
    content = with_table_models(content)
    return {**content, "model": {**content.get("model", {}), "kind": kind}}
