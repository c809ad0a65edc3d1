"""Storing the final models of a run, and generating synthetic rows from them in the columns of a user's table."""

import json
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from functools import partial
from typing import Any

import numpy as np

from ...agents import Commons, ExponentialFamilyModel, GenerativeModel
from ...agents.blueprint import model_of
from ...games import Batch, Dataset, FleetGame, Game, PlayerSpec, Space, Variable, family_for
from ...games.data.tables.columns import Column
from ...games.data.tables.gap_variables import without_gaps
from ...topology import require_name
from ...topology._support.json_text import load_json
from .._compat.upgrade import upgraded_checkpoint
from ..engines.observation import Observation
from ..evaluation.outcome import Outcome
from ..evaluation.quality.examiner import table_columns
from ..experiments.building import build_game
from ..experiments.experiment import Experiment
from ..experiments.files.inputs import GAME_INPUTS
from ..experiments.files.loading import load_stored
from ..experiments.players import model_factories
from ..experiments.sections.data.loading import lexicon_of
from ..experiments.sections.model.devices import on_present_devices
from ..experiments.sections.player_names import by_player
from ..storage.atomic import write_whole
from ..storage.checkpoints import CheckpointStore, stores_in
from ..storage.paths import RunPath
from .conditions import condition_of, rows_given
from .records import MOST_PLAYERS, evenly_spaced
from .run import Run, RunDirectoryError
from .synthetic import IN_MEMORY, DeferredBatches, GenerationError, Synthetic
from .within_rules import rows_within_rules, rule_notes

_COLUMNS = "columns.json"

_MODELS = "models"

_GENERATE = 1041
"""The key of the random stream for generated rows."""

_AT_ONCE = 10_000
"""The number of rows that a model generates in one call."""

_MANY_TOO_LOW = 0.01
"""The user gets a note if more than this fraction of a column's generated values is clipped at its lower bound."""

_MOST_ROWS, _MOST_VALUES = 100_000_000, 10_000_000_000
"""The maximum numbers of rows and of values that one call of `generate` may request, summed over all players."""

_SAMPLED_PLAYERS, _SAMPLED_ROWS = 20, 1000
"""The number of players, and the number of rows per player, in the sample that estimates clipping.

If the output is streamed, this sample is used to estimate how many generated values are clipped at a lower bound.
"""


# --- storing models --------------------------------------------------------------------------------------------------


def keep_columns(run: RunPath, game: Game | FleetGame) -> None:
    """Writes the column descriptions of a user's table to `columns.json`. No rows are written.

    Nothing is written if the data do not come from such a table.
    """
    if columns := table_columns(game):
        text = json.dumps([column.as_json() for column in columns], ensure_ascii=False, indent=2)
        write_whole(run / _COLUMNS, f"{text}\n".encode())


def keep_models(run: RunPath, game: Game | FleetGame, last: Observation) -> None:
    """Writes the model of each player, and its variables, to `models/`.

    `last` is the last observation. It must hold the players' states or, for a fleet, their mean parameters.
    """
    spaces: dict[Space, int] = {}
    players = []
    for k, player in enumerate(game.players[:MOST_PLAYERS] if isinstance(game, FleetGame) else game.players):
        spec = PlayerSpec(game.family) if isinstance(game, FleetGame) else game.specs[player]
        if last.mean_parameters is not None:
            state: Any = {"mean": np.asarray(last.mean_parameters[k], np.float64), "steps": 0}
        else:
            state = _model_state(last.states.get(player))
        players.append(
            {
                "name": str(player),
                "owner": spec.owner,
                "space": spaces.setdefault(spec.variables, len(spaces)),
                "label": getattr(spec.family, "label", spec.label),
                "commons": spec.commons,
                "encoders": dict(spec.encoders),
                "state": state,
            }
        )
    described = [[asdict(variable) for variable in space] for space in spaces]
    CheckpointStore(run, _MODELS, kept=1).save({"spaces": described, "players": players}, 0)


# --- generating rows -------------------------------------------------------------------------------------------------


def generate(
    run: "RunPath | str | Outcome",
    player: Hashable | None = None,
    *,
    rows: int = 1000,
    seed: int = 0,
    given: Mapping[str, Any] | None = None,
    fill_gaps: bool = False,
) -> Synthetic:
    """Generates synthetic rows from the models of a run. The rows contain only the variables that players publish.

    Neither the private rows nor their source file are needed. Models that were trained with differential privacy stay
    within their budget, however many rows are generated.

    An output of up to 1,000,000 values is sampled immediately. Larger outputs are sampled lazily, so that
    `Synthetic.write` needs constant memory. The rows are the same in both cases.

    Arguments:
        run: a run directory, its URL, or the outcome of `play(..., keep_states=True)`.
        player: the player whose model is used, by its name in the graph or in the table, or None for all players.
        rows: the number of rows per player.
        seed: the random seed. The same seed gives a player the same rows, whichever other players are selected.
        given: the cells that every row must have, by column, such as `{"diagnosis": "flu"}`. A cell value of None
            requests a missing value. If a player's model cannot generate such rows, the player is left out with a note.
        fill_gaps: whether missing values are filled in. Censored values such as `<5` are kept.

    Raises:
        GenerationError: the run has stored no models, the player has learned nothing, no model can satisfy the
            condition, or more than 100,000,000 rows or 10,000,000,000 values are requested in total.
        UnknownNameError: no player has the given name. The message suggests the most similar name.
        ValueError: `rows` is below 1.
    """
    np.random.SeedSequence(seed)  # refuses a bad seed now, even if the rows are drawn later
    if rows < 1:
        raise ValueError(f"rows is {rows}, expected at least 1")
    notes: list[str] = []
    if isinstance(run, Outcome):
        if not run.states or run.examiner is None:
            raise GenerationError(
                "this outcome holds no models; play with keep_states=True, on a runner other than fleet"
            )
        game, alphabets = run.examiner.game, run.examiner.alphabets
        players, columns = _players_of(game, map(run.states.get, game.players)), table_columns(game)
    else:
        plan, players, columns, notes = stored_players(Run.existing(run))
        alphabets = lexicon_of(plan).alphabets if plan.data.source == "words" else {}

    if player is None:
        chosen = [one for one in players if one.state is not None]
        if not chosen:
            raise GenerationError("no player has learned anything that it could generate from")
        if silent := [one.title for one in players if one.state is None]:
            notes.append(f"left out, as they have learned nothing: {', '.join(silent[:10])}")
    else:
        chosen = [one for one in players if one.name == str(player)]
        if not chosen:
            require_name("player", str(player), [one.title for one in players])
            chosen = [one for one in players if one.title == str(player)]
    if given:
        chosen = _conditioned(chosen, given, columns, notes)
    if fill_gaps:
        chosen = [replace(one, filled=tuple(columns)) for one in chosen]
    by_title = {one.title: one for one in chosen}
    spaces = {title: one.published() for title, one in by_title.items()}
    all_rows, values = int(rows) * len(spaces), int(rows) * sum(v.size for space in spaces.values() for v in space)
    for count, most, what in ((all_rows, _MOST_ROWS, "rows"), (values, _MOST_VALUES, "values")):
        if count > most:
            raise GenerationError(
                f"{count:,} {what} are requested in all, expected at most {most:,}; ask for fewer rows or one player, "
                "and use other seeds for more"
            )
    encoders = {name: text for one in chosen for name, text in one.encoders.items() if name in spaces[one.title]}
    label = next((one.label for one in chosen if one.label is not None), None)
    notes += [f"{name} holds features of the encoder {text}, not its input" for name, text in encoders.items()]
    if private := dict.fromkeys(v.name for one in chosen for v in one.space if not v.publish):
        notes.append(f"left out where a player does not publish them: {', '.join(private)}")
    notes += rule_notes(one.new_model() for one in chosen if any(v.rules for v in one.space))
    if values <= IN_MEMORY:
        batches = {title: one.generate(rows, seed) for title, one in by_title.items()}
        return Synthetic(batches, columns, alphabets, (*notes, *_clipping_notes(columns, batches)), label, encoders)
    if any(column.least is not None for column in columns):
        sampled = [chosen[k] for k in evenly_spaced(len(chosen), _SAMPLED_PLAYERS)]
        sample = {one.title: one.generate(min(rows, _SAMPLED_ROWS), seed) for one in sampled}
        notes += [f"{note} (estimated from a sample)" for note in _clipping_notes(columns, sample)]
    deferred = DeferredBatches(spaces, rows, lambda title: by_title[title].chunks(rows, seed))
    return Synthetic(deferred, columns, alphabets, tuple(notes), label, encoders)


def stored_players(
    run: Run, needs: tuple[str, ...] = ("model.",)
) -> tuple[Experiment, list["_Player"], tuple[Column, ...], list[str]]:
    """Returns a run's experiment, its trained players, its table columns, and notes for the user.

    `needs` lists the prefixes of the keys whose input files must be present.
    """
    models = CheckpointStore(run.folder, _MODELS)
    plan, notes = on_present_devices(load_stored(run.folder, needs=needs))
    if models.numbers():
        return plan, *_from_models(run, plan, models.load(0)), notes
    notes.append("the models are those of the newest checkpoint, a little before the last move")
    return plan, *_from_checkpoints(run), notes


def _conditioned(
    players: Sequence["_Player"], given: Mapping[str, Any], columns: Sequence[Column], notes: list[str]
) -> list["_Player"]:
    """Returns the players that can generate rows with the given cells, each with its `condition` set.

    If some players are left out, the function appends a note to `notes`. The note names up to ten of them.
    """
    condition = condition_of(given, columns, [one.published() for one in players])
    able, reasons = [], {}
    for one in players:
        try:
            rows_given(one.model(), condition, 1, np.random.default_rng(0))
        except ValueError as error:
            reasons[one.title] = str(error)
        else:
            able.append(replace(one, condition=condition))
    asked = ", ".join(f"{name}={'' if cell is None else cell}" for name, cell in given.items())
    if not able:
        raise GenerationError(f"no rows with {asked} can be generated: {next(iter(reasons.values()))}; ask for others")
    if reasons:
        notes.append(f"left out, as they cannot generate rows with {asked}: {', '.join(list(reasons)[:10])}")
    return able


def _clipping_notes(columns: Sequence[Column], drawn: Mapping[str, Batch]) -> Iterator[str]:
    """Yields a note with a remedy for each column whose values were often clipped at 0."""
    for column in columns:
        name = column.variable
        shares = [column.too_low(batch[name]) for batch in drawn.values() if name is not None and name in batch.space]
        if shares and sum(shares) / len(shares) > _MANY_TOO_LOW:
            share = 100 * sum(shares) / len(shares)
            yield (
                f"{column.name}: {share:.2g} % of its generated values were below 0 and were clipped to 0, because a "
                f"few real values are large; --set data.options.kinds='{{{column.name}: log}}' lets players learn its "
                "logarithm"
            )


@dataclass(frozen=True)
class _Player:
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
        model, state = self.new_model(), dict(self.state or {})
        if getattr(model, "accountant", None) is None:
            state.pop("privacy", None)  # The model is not trained further, so it needs no privacy accountant.
        model.load(state)
        return model

    def chunks(self, rows: int, seed: int) -> Iterator[Batch]:
        model = self.model()
        published = Space(tuple(v for v in model.space if v.publish and v.name not in self.latents))
        rng = np.random.default_rng(np.random.SeedSequence(seed, spawn_key=(_GENERATE, self.position)))

        def draw(count: int) -> Batch:
            batch = rows_given(model, self.condition, count, rng) if self.condition else model.generate(count, rng)
            return without_gaps(batch, self.filled).restrict(published)

        for begun in range(0, rows, _AT_ONCE):
            yield rows_within_rules(draw, min(_AT_ONCE, rows - begun), self.condition or (), self.title, rng)


def _players_of(game: Game, states: Iterable[Any]) -> list[_Player]:
    """Returns the players of a game, given their states in the order of the graph."""
    specs = [game.specs[player] for player in game.players]
    return [
        _Player(
            k,
            str(player),
            spec.owner,
            spec.variables,
            partial(model_of, spec),
            _model_state(state),
            spec.label,
            spec.encoders,
        )
        for k, (player, spec, state) in enumerate(zip(game.players, specs, states, strict=True))
    ]


def _model_state(player_state: Mapping[str, Any] | None) -> Any:
    """Returns the state of a player's model, or None if the player is absent or has learned nothing."""
    return player_state["model"] if player_state is not None and player_state["ready"] else None


def _from_models(run: Run, plan: Experiment, tree: Mapping[str, Any]) -> tuple[list[_Player], tuple[Column, ...]]:
    """Restores the players and the table columns of a run from its stored models.

    `tree` is the data that `keep_models` wrote. The columns are read from `columns.json`, and are empty if the run has
    no such file.
    """
    spaces = [[Variable(**{**v, "shape": tuple(v["shape"])}) for v in space] for space in tree["spaces"]]
    names, players = [entry["name"] for entry in tree["players"]], []
    for k, entry in enumerate(tree["players"]):
        latents = _latents(plan, names, k)
        space = Space(tuple(v for v in spaces[entry["space"]] if v.name not in latents))  # the model adds these itself
        new_model = partial(_new_model, plan, names, k, space, entry)
        described = entry["state"], entry["label"], entry.get("encoders", {})  # released versions had no encoders
        players.append(_Player(k, entry["name"], entry["owner"], space, new_model, *described, latents))
    file = run.folder / _COLUMNS
    try:
        return players, tuple(map(Column.from_json, load_json(file, list) if file.is_file() else []))
    except (ValueError, LookupError, TypeError) as error:
        raise RunDirectoryError(f"{file} is damaged ({error}); restore it, or play the run again") from None


def _latents(plan: Experiment, names: list[str], k: int) -> frozenset[str]:
    """Returns the names of the latent variables of player number k.

    They are read from the options of the player's model. If the option `generator` names a second model that generates
    the rows, the latent variables of that model are included too.
    """
    own = by_player(plan.model.players, names, "model.players").get(names[k], {})
    options = {**plan.model.options, **own.get("options", {})}
    beside = (options.get("generator") or {}).get("options") or {}
    return frozenset((*(options.get("latents") or ()), *(beside.get("latents") or ())))


def _new_model(plan: Experiment, names: list[str], k: int, space: Space, entry: Mapping[str, Any]) -> GenerativeModel:
    """Creates an untrained model of the kind that player number k had in the run.

    The model is built from the player's variables, so the player's data are not needed.
    """
    if entry["commons"]:
        return Commons(space)
    family = plan.model.family
    if family is not None:
        label = entry["label"] if family.startswith("class-conditional-") else None
        return ExponentialFamilyModel(family_for(family, space, label=label, **plan.model.options))
    label = entry["label"] if entry["label"] in space else None
    model: GenerativeModel = model_factories(plan, names, {k: Dataset("the run", space.empty(), label)})[0]()
    return model


def _from_checkpoints(run: Run) -> tuple[list[_Player], tuple[Column, ...]]:
    """Restores the players and the table columns from the newest checkpoints of a run.

    This is used for a run that is unfinished, or that an earlier version wrote.

    The models are built as at the start of the run, so the experiment's data must be available.
    """
    if run.experiment.data.where == "players":
        raise GenerationError(
            f"the models of {run.path} stayed with their players (data.where=players); play with data.where=driver to "
            "generate rows afterwards"
        )
    states: dict[int, Any] = {}  # by the position of the player
    for store in stores_in(run.folder / "checkpoints"):
        newest = store.latest()
        tree = {} if newest is None else upgraded_checkpoint(newest[1])
        if "play" in tree:
            states.update(enumerate(tree["play"]["players"]))
        if "ensemble" in tree:
            states.update(tree["ensemble"]["players"])
    if not states:
        remedy = f"run {run.path / 'experiment.yaml'}" if run.ended else f"resume {run.path}"
        raise GenerationError(f"{run.path} keeps no models; to create them, run: nashgossip {remedy}")
    try:
        game = build_game(on_present_devices(load_stored(run.folder, needs=GAME_INPUTS))[0])
    except (OSError, ValueError) as error:
        raise GenerationError(
            f"{run.path} keeps its models only in checkpoints, which need the data of the experiment: {error}"
        ) from error
    assert isinstance(game, Game)  # no game of arrays has checkpoints
    return _players_of(game, map(states.get, range(len(game.players)))), table_columns(game)
