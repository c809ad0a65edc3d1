"""Storing the final models of a run, and restoring them without the private rows."""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from functools import partial
from operator import itemgetter
from pathlib import Path
from typing import Any, Protocol

import numpy as np

from ....agents import Commons, ExponentialFamilyModel, GenerativeModel
from ....agents.garbage import allocating_in_bulk
from ....agents.models.seeding import seeded_call, seeded_for
from ....agents.parts import model_of
from ....agents.player import restored_model
from ....games import Batch, Dataset, FleetGame, Game, PlayerSpec, Space, Variable, family_for
from ....games.data.preprocessing.columns.gap_variables import without_gaps
from ....games.game import specs_of
from ....games.metadata.columns import Column
from ...answers.columns import MOST_PLAYERS
from ...engines.observation import Observation
from ...evaluation.copied_rows import table_columns
from ...experiments.building import game_and_data
from ...experiments.experiment import Experiment, with_sites
from ...experiments.files.inputs import GAME_INPUTS
from ...experiments.files.loading import load_stored
from ...experiments.players import model_factories
from ...experiments.sections.data.players import model_entries
from ...experiments.sections.model.devices import on_present_devices
from ...experiments.sections.player_names import node_named
from ...storage.checkpoints import CheckpointStore, stores_in
from ...storage.formats import checkpoint_settings, load_fitted, may_have_other_sites
from ...storage.model_files import index_entry, state_of, write_index
from ...storage.paths import RunPath
from ..directory import MODELS, RunDirectoryError
from ..outdated import outdated_experiment, refusal
from .conditions import rows_given
from .preprocessors import read_columns, read_preprocessors, require_same_columns
from .synthetic import GenerationError
from .within_rules import rows_within_rules

_GENERATE = 1041
"""The key of the random stream for generated rows."""

_AT_ONCE = 10_000
"""The number of rows that a model generates in one call."""


class StoredRun(Protocol):
    """The properties of `Run` that locate its models."""

    @property
    def path(self) -> RunPath: ...
    @property
    def folder(self) -> Path: ...
    @property
    def experiment(self) -> Experiment: ...
    @property
    def ended(self) -> bool: ...


@allocating_in_bulk()
def keep_models(run: Path, game: Game | FleetGame, last: Observation, seed: int) -> None:
    """Writes the index of `models/`, with each player's variables, and its model unless that has a file already.

    `last` is the last observation. It must hold the players' states or, for a fleet, their mean parameters.
    """
    spaces: dict[Space, int] = {}
    players = []
    for k, player in enumerate(game.players[:MOST_PLAYERS] if isinstance(game, FleetGame) else game.players):
        spec = PlayerSpec(game.family) if isinstance(game, FleetGame) else game.specs[player]
        if last.mean_parameters is not None:
            state: Any = {"mean": np.asarray(last.mean_parameters[k], np.float64), "steps": 0}
        elif (found := last._findings.get(player)) and found.generator is not None:
            state = found.generator
        else:
            state = _model_state(spec, k, last.states.get(player), seed)
        players.append(
            {
                "name": str(player),
                "owner": spec.owner,
                "space": spaces.setdefault(spec.variables, len(spaces)),
                "label": stored_label(spec),
                "commons": spec.commons,
                "release": spec.release_kind,
                "encoders": dict(spec.encoders),
                **index_entry(run / MODELS, state),
            }
        )
    described = [[asdict(variable) for variable in space] for space in spaces]
    write_index(run / MODELS, {"spaces": described, "players": players})


def stored_label(spec: PlayerSpec) -> str | None:
    """Returns the class variable of a player, as `StoredPlayer.label` has it."""
    return getattr(spec.family, "label", spec.label)


def stored_players(
    run: StoredRun, needs: tuple[str, ...] = ("model.",)
) -> tuple[Experiment, list[StoredPlayer], tuple[Column, ...], list[str]]:
    """Returns a run's experiment, its trained players, its table columns, and notes for the user.

    `needs` lists the prefixes of the keys whose input files must be present.
    """
    models = CheckpointStore(run.folder, MODELS)
    experiment, notes = on_present_devices(load_stored(run.folder, needs=needs))
    if models.numbers():
        tree = models.load(0)
        experiment = with_sites(experiment, {entry["name"]: entry["owner"] for entry in tree["players"]})
        return experiment, *_from_models(run, experiment, tree), notes
    notes.append("the models are those of the newest checkpoint, a little before the last move")
    return experiment, *_from_checkpoints(run), notes


@dataclass(frozen=True)
class StoredPlayer:
    """A player of a stored run, with everything that is needed to generate rows from its model.

    It holds the player's position and name in the graph, the owner of its rows, and its model.

    `state` is None if the model has learned nothing. `latents` are the model's latent variables. `condition` holds the
    values that generated rows must have, and `filled` holds the columns whose missing values are filled in.
    """

    position: int
    name: str
    owner: str | None
    space: Space
    new_model: Callable[[], GenerativeModel]
    state: Mapping[str, Any] | None
    label: str | None
    encoders: Mapping[str, str]
    latents: frozenset[str] = frozenset()
    condition: Mapping[str, Any] | None = None
    filled: tuple[Column, ...] = ()

    @property
    def title(self) -> str:
        return self.name if self.owner is None else self.owner

    def published(self) -> Space:
        """Returns the variables that the player publishes, or raises `GenerationError` if it cannot generate rows."""
        if self.state is None:
            raise GenerationError(
                f"player {self.title} has learned nothing that it could generate from; choose another one"
            )
        if (published := self.space.publishable()) is None:
            raise GenerationError(f"player {self.title} publishes none of its variables; choose another one")
        return published

    def generate(self, rows: int, seed: int) -> Batch:
        return Batch.concatenate(list(self.chunks(rows, seed)))

    def model(self) -> GenerativeModel:
        model = self.new_model()
        state = dict(self.state or {})
        if getattr(model, "accountant", None) is None:
            state.pop("privacy", None)  # The model is not trained further, so it needs no privacy accountant.
        load_fitted(model, state)
        return model

    def sample(self, rows: int) -> Batch:
        """Returns generated rows with all variables of the model, which are the same in each call."""
        model = self.model()
        with seeded_for(model, 0):
            return model.generate(rows, np.random.default_rng(0))

    def chunks(self, rows: int, seed: int) -> Iterator[Batch]:
        model = self.model()
        published = Space(tuple(v for v in model.space if v.publish and v.name not in self.latents))
        rng = np.random.default_rng(np.random.SeedSequence(seed, spawn_key=(_GENERATE, self.position)))

        def draw(count: int) -> Batch:
            with seeded_call(model, rng):
                batch = rows_given(model, self.condition, count, rng) if self.condition else model.generate(count, rng)
            return without_gaps(batch, self.filled).restrict(published)

        for begun in range(0, rows, _AT_ONCE):
            yield rows_within_rules(draw, min(_AT_ONCE, rows - begun), self.condition or (), self.title, rng)


def players_of(game: Game, states: Iterable[Any], seed: int) -> list[StoredPlayer]:
    """Returns the players of a game, given their states in the order of the graph."""
    specs = specs_of(game)
    return [
        StoredPlayer(
            k,
            str(player),
            spec.owner,
            spec.variables,
            partial(model_of, spec),
            _model_state(spec, k, state, seed),
            spec.label,
            spec.encoders,
        )
        for k, (player, spec, state) in enumerate(zip(game.players, specs, states, strict=True))
    ]


def player_named(name: Hashable, players: Sequence[StoredPlayer]) -> StoredPlayer:
    """Returns the player that has this site, or else this node; see `node_named`."""
    node = node_named(str(name), {one.name: one.owner for one in players})
    return next(one for one in players if one.name == node)


def _model_state(spec: PlayerSpec, position: int, player_state: Mapping[str, Any] | None, seed: int) -> Any:
    """Returns the state of a player's fitted model, or None if the player is absent or has learned nothing."""
    if player_state is None or not player_state["ready"]:
        return None
    if player_state["model"] is None:
        return restored_model(spec, player_state, seed=seed, index=position).state()
    return player_state["model"]


def _from_models(
    run: StoredRun, experiment: Experiment, tree: Mapping[str, Any]
) -> tuple[list[StoredPlayer], tuple[Column, ...]]:
    """Restores the players and the table columns of a run from its stored models.

    `tree` is the data that `keep_models` wrote.
    """
    spaces = [[Variable(**{**v, "shape": tuple(v["shape"])}) for v in space] for space in tree["spaces"]]
    names = [entry["name"] for entry in tree["players"]]
    players = []
    settings = model_entries(experiment, names)
    for k, entry in enumerate(tree["players"]):
        latents = _latents(experiment, settings.get(entry["name"], {}))
        space = Space(tuple(v for v in spaces[entry["space"]] if v.name not in latents))  # the model adds these itself
        new_model = partial(_new_model, experiment, names, k, space, entry)
        described = state_of(run.path / MODELS, entry), entry["label"], entry.get("encoders", {})
        players.append(StoredPlayer(k, entry["name"], entry["owner"], space, new_model, *described, latents))
    return players, read_columns(run.folder, read_preprocessors(run.folder, experiment, names))


def _latents(experiment: Experiment, own: Mapping[str, Any]) -> frozenset[str]:
    """Returns the names of the latent variables of a player, given its `own` entry in `model.players`.

    They are read from the options of the player's model. If the option `generator` names a second model that generates
    the rows, the latent variables of that model are included too.
    """
    options = {**experiment.model.options, **own.get("options", {})}
    beside = (options.get("generator") or {}).get("options") or {}
    return frozenset((*(options.get("latents") or ()), *(beside.get("latents") or ())))


def _new_model(
    experiment: Experiment, names: list[str], k: int, space: Space, entry: Mapping[str, Any]
) -> GenerativeModel:
    """Creates an untrained model of the kind that player number k had in the run.

    The model is built from the player's variables, so the player's data are not needed.
    """
    if entry["commons"]:
        return Commons(space)
    family = experiment.model.family
    if family is not None:
        label = entry["label"] if family.startswith("class-conditional-") else None
        return ExponentialFamilyModel(family_for(family, space, label=label, **experiment.model.options))
    label = entry["label"] if entry["label"] in space else None
    (factory,) = model_factories(experiment, names, {k: Dataset("the run", space.empty(), label)})
    given = model_entries(experiment, names).get(entry["name"], {}).get("release", experiment.model.release)
    model: GenerativeModel = factory(entry.get("release") or PlayerSpec(model=factory, release=given).release_kind)
    return model


def _from_checkpoints(run: StoredRun) -> tuple[list[StoredPlayer], tuple[Column, ...]]:
    """Restores the players and the table columns from the newest checkpoints of a run.

    This is used for a run that has no folder `models`, such as an unfinished one.

    The models are built as at the start of the run, so the experiment's data must be available.
    """
    if run.experiment.data.where == "players":
        raise GenerationError(
            f"the models of {run.path} stayed with their players (data.where=players); play with data.where=driver to "
            "generate rows afterwards"
        )
    states = _newest_states(run.folder / "checkpoints")
    if not states:
        remedy = f"run {run.path / 'experiment.yaml'}" if run.ended else f"resume {run.path}"
        raise GenerationError(f"{run.path} keeps no models; to create them, run: nashgossip {remedy}")
    outdated = outdated_experiment(run.folder / "experiment.yaml")
    if outdated is not None and may_have_other_sites(outdated):
        raise GenerationError(refusal(run.path))
    settings = [] if outdated is None else checkpoint_settings(outdated)  # The rows only determine the variables here.
    try:
        game = game_and_data(on_present_devices(load_stored(run.folder, settings, needs=GAME_INPUTS))[0])[0]
    except (OSError, ValueError) as error:
        raise GenerationError(
            f"{run.path} keeps its models only in checkpoints, which need the data of the experiment: {error}"
        ) from error
    assert isinstance(game, Game)  # The checkpoints of a fleet hold no player objects.
    try:
        require_same_columns(run.path, read_columns(run.folder, ()), table_columns(game))
    except RunDirectoryError:
        if outdated is None:
            raise
        raise GenerationError(refusal(run.path)) from None
    return players_of(game, map(states.get, range(len(game.players))), run.experiment.seed), table_columns(game)


def _newest_states(folder: RunPath) -> dict[int, Any]:
    """Returns the newest state of each player in the checkpoints of any engine, by the position of the player."""
    states: dict[int, Any] = {}
    of_simulated_actors = []
    for store in stores_in(folder):
        newest = store.latest()
        tree = {} if newest is None else newest[1]
        if "players" in tree.get("play", ()):
            states.update(enumerate(tree["play"]["players"]))
        elif "ensemble" in tree:
            states.update(tree["ensemble"]["players"])
        elif "players" in tree:
            of_simulated_actors.append(tree)
    # A run that was resumed on fewer processes also has the older checkpoints of the others.
    for tree in sorted(of_simulated_actors, key=itemgetter("time")):
        states.update({position: state for position, state, _ in tree["players"]})
    return states
