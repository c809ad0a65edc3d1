"""Makes an experiment ready to be played: builds its game and its engine, and adds its evaluation."""

from collections.abc import Hashable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from inspect import signature
from typing import Any, Literal

from ...agents.parts import require_parts
from ...games import FleetGame, Game, PlayerSpec
from ...games.data.pipeline import PreparedData
from ...games.data.preprocessing.preprocessor import Preprocessor
from ...games.data.readers.parsed_files import forget_parsed, parsing_once
from ...games.fleet.game import as_arrays
from ...games.fleet.prediction import FleetSchedule
from ...games.game import with_exchange
from ...topology import named
from ...topology._support.ignored import collecting_ignored, warn_ignored
from ...topology._support.values.mappings import without
from ..answers.columns import metric_names
from ..engines.base import BaseEngine
from ..engines.cluster.deployment import Deployment
from ..engines.cluster.engine import Cluster
from ..engines.cluster.session import call_where_players_live, ray_session
from ..engines.fleet.engine import Fleet
from ..engines.fleet.simulation import require_listeners
from ..engines.functions import ENGINES
from ..engines.local.engine import Rounds, Virtual
from ..engines.measurements import Measurements
from ..engines.observation import require_whole
from ..engines.registry import engine_of
from ..network.settings import edges_of
from ..playing import Playthrough
from ..scoring.examiner import Examiner
from .building import game_and_data
from .capabilities import simulates_time
from .conditions import (
    Review,
    ignored_in,
    require_game,
    require_play,
    review_for_game,
    review_settings,
    stand_in_warning,
)
from .data_view import data_notes
from .derived.choice import DerivedSettings
from .derived.training_time import final_training_time
from .examiner import build_examiner, with_groups
from .experiment import Experiment, ExperimentError, has_auto_moves, inputs_of, is_stored, known_sites, with_all_given
from .forecasting import forecast_moves
from .measurements import measurements_with
from .remote_rows import SpecReader, forget_specs, lean_plan_and_game, spec_sources, summaries, summary_here
from .rows_in_use import rows_in_use
from .schema_draft import SchemaDraft, draft_for_review
from .sections.changes.building import build_changes
from .sections.changes.graph_files import contact_notes
from .sections.changes.recurring import on_mean_graph
from .sections.data.entries import selects_categories
from .sections.data.loading import load_tests, require_no_findings
from .sections.data.players import names_in
from .sections.data.preprocessors import summarised_preprocessors
from .sections.network.building import build_network, network_notes
from .sections.network.coverage import event_notes
from .sections.network.timeline import Timeline, read_timeline
from .sections.player_names import reporting_ambiguities
from .sections.privacy.selection import with_chosen_categories
from .sections.topology.graph import topology_graph


@dataclass(frozen=True, eq=False)
class Prepared:
    """An experiment that is ready to be played.

    Arguments:
        experiment: the experiment, including its derived settings.
        game: its game.
        engine: its engine.
        measurements: which player metrics are measured, and how often.
        examiner: the `Examiner` that compares generated rows with real rows. It is None for a `FleetGame`, or if it was
            not requested.
        review: which settings have an effect; see `require_effect`.
        notes: sentences on how the user's data file was interpreted, and on rows that no player owns.
        timing_notes: the length of `play.moves: auto`, the clock of `ray`, how the network and the event files were
            read, and which events are covered.
        derived: the values that were chosen for keys that the experiment left out.
        preprocessors: the fitted preprocessor of each data source.
        schema_draft: the columns that `privacy.recipe` has inferred, as a schema for review, or None.
    """

    experiment: Experiment
    game: Game | FleetGame
    engine: BaseEngine
    measurements: Measurements
    examiner: Examiner | None
    review: Review = field(default_factory=dict)
    notes: tuple[str, ...] = ()
    timing_notes: tuple[str, ...] = ()
    derived: DerivedSettings = field(default_factory=DerivedSettings)
    preprocessors: tuple[Preprocessor, ...] = field(default=(), repr=False)
    schema_draft: SchemaDraft | None = field(default=None, repr=False)
    _rows: dict[str, Any] = field(default_factory=dict, kw_only=True, repr=False)
    """The result of `rows_in_use`. It counts no test rows without an `examiner`."""

    @property
    def options(self) -> dict[str, Any]:
        """The settings of the engine, as the keyword arguments that `play` takes if the engine is given by name."""
        return self.engine.options

    def playthrough(self, **more: Any) -> Playthrough:
        """Returns the steps of the run. Iterate over them to play it.

        Arguments:
            more: arguments of `Playthrough` or options of the engine, which override those of the experiment.
                Options make another engine, which is checked as in `play`.
        """
        own = {
            "seed": self.experiment.seed,
            "moves": self.experiment.play.moves,
            "measurements": self.measurements,
            "examiner": self.examiner,
            "cares_about": self.experiment.cares_about,
        }
        if more.keys() <= signature(Playthrough).parameters.keys():
            return Playthrough._of_checked(self.game, self.engine, **{**own, **more})
        return Playthrough(self.game, self.engine.traits.name, **{**own, **self.options, **more})


def prepare(
    experiment: Experiment,
    read: SpecReader | None = None,
    *,
    game: Game | FleetGame | None = None,
    examined: bool = True,
) -> Prepared:
    """Builds the game, the engine and the evaluation of an experiment, and reports errors before any file is written.

    Arguments:
        experiment: the experiment.
        read: reads the data in other processes, for `data.where: players`; see `reading`.
        game: a game to play in place of the experiment's own. No settings are then derived.
        examined: whether to evaluate generated rows. This may need an evaluation classifier, which is trained here.

    Raises:
        ExperimentError: a key conflicts with others, or the data has findings. The message names the remedy.
        ValueError: an error of `topology`, `games` or the engines.
    """
    with inputs_of(experiment).naming_places(), parsing_once(), reporting_ambiguities():
        ready = _prepare(experiment, read, game, examined=examined, is_auto=has_auto_moves(experiment))
        forget_parsed()
    return ready


def prepare_for_forecast(experiment: Experiment, read: SpecReader | None) -> Prepared:
    """Prepares an experiment without its evaluation, and with the cap in place of `play.moves: auto`.

    Within `parsing_once`, its data stays parsed for the next experiment.
    """
    with inputs_of(experiment).naming_places(), parsing_once(), reporting_ambiguities():
        return _prepare(experiment, read, None, examined=False, is_auto=False)


def _prepare(
    experiment: Experiment, read: SpecReader | None, game: Game | FleetGame | None, *, examined: bool, is_auto: bool
) -> Prepared:
    of_keys = review_settings(experiment)
    supplied = game is not None
    data = None
    derived = DerivedSettings()
    of_models: dict[str, str] = {}
    if game is None:
        with collecting_ignored() as of_models:
            experiment, game, derived, data = _build_game(experiment, read)
    elif isinstance(game, Game):
        game = with_exchange(game, experiment.play.exchange)
    metric_names(game)
    timeline = read_timeline(experiment)
    engine = build_engine(experiment, game, timeline)
    engine._usage(game).require_support()  # The keys do not show what the models can do, or what one player combines.
    _require_playable(game, engine)
    length_notes = []
    if is_auto:
        moves, note = forecast_moves(experiment, on_mean_graph(game, engine.traits.graphs), engine)
        length_notes.append(note)
        play = experiment.play.model_copy(update={"moves": moves})
        experiment = with_all_given(experiment.model_copy(update={"play": play}))
        timeline = read_timeline(experiment)
        engine = build_engine(experiment, game, timeline)
    game = on_mean_graph(game, engine.traits.graphs)

    review = of_keys | review_for_game(experiment, game, timeline) | ignored_in(of_keys) | of_models
    if stand_in := stand_in_warning(experiment):
        warn_ignored(stand_in)

    timing = (
        *length_notes,
        *_clock_notes(engine),
        *network_notes(experiment, engine),
        *timeline.notes,
        *event_notes(experiment, timeline),
        *contact_notes(experiment, timeline.contacts),
    )
    ready = Prepared(experiment, game, engine, Measurements(experiment.play.measure), None, review, (), timing, derived)
    if not supplied:
        ready = _with_data(ready, data)
    if isinstance(game, FleetGame):
        return ready
    if not examined:
        return replace(ready, _rows=rows_in_use(data, None))

    tests = load_tests(experiment, game.players, data)
    if data is None:
        examiner = build_examiner(experiment, game)
    else:
        examiner = with_groups(build_examiner(experiment, game, data.datasets[0]), data, tests)
    return replace(
        ready,
        measurements=measurements_with(experiment, game.players, tests),
        examiner=examiner,
        _rows=rows_in_use(data, tests),
    )


def _with_data(ready: Prepared, data: PreparedData | None) -> Prepared:
    """Adds the notes on the data, and its preprocessors."""
    if data is None:
        return replace(ready, preprocessors=summarised_preprocessors(ready.experiment, ready.game))
    ready = replace(ready, notes=data_notes(data), preprocessors=tuple(data.preprocessors))
    return replace(ready, schema_draft=draft_for_review(data.unrestricted or data))


def _build_game(
    experiment: Experiment, read: SpecReader | None
) -> tuple[Experiment, Game | FleetGame, DerivedSettings, PreparedData | None]:
    """Returns the experiment as it is played, its game, its derived settings, and its data if that was read here."""
    if experiment.data.where == "driver":
        if selects_categories(experiment):  # The run must store the choice, which cannot be drawn again.
            require_game(experiment)
            players = list(topology_graph(experiment))
            experiment = with_chosen_categories(experiment, players, range(len(players)))
        game, data, derived = game_and_data(experiment)
        require_no_findings(experiment, data)
        return derived.applied_to(experiment), game, derived, data
    if read is None:
        raise ExperimentError(
            "data.where is 'players', but no process was given to read the players' data; call build_lean_game "
            "with a `SpecReader`, or set data.where=driver"
        )
    experiment, game, derived = lean_plan_and_game(experiment, read)
    return experiment, game, derived, None


def _clock_notes(engine: BaseEngine) -> list[str]:
    if not isinstance(engine, Cluster):
        return []
    if engine.traits.simulated:
        return ["playing in simulated time (play.clock), with the same results on any number of processes"]
    if engine.mode == "synchronous":
        return ["playing in rounds in real time (play.clock), with the same results on any number of processes"]
    return ["playing in real time (play.clock)"]


def _require_playable(game: Game | FleetGame, engine: BaseEngine) -> None:
    """Raises the errors about players and models that the engine would raise only when it starts."""
    if isinstance(engine, Fleet):
        arrays = game if isinstance(game, FleetGame) else as_arrays(game)
        require_listeners(arrays, engine.array_schedule())
    if isinstance(game, Game):
        require_parts(game)


@contextmanager
def reading(experiment: Experiment) -> Iterator[SpecReader | None]:
    """Yields a function that reads the players' data in other processes, to be passed to `prepare`.

    It yields None if the data is read in this process.

    The function is a `SpecReader`. It stays connected to a Ray cluster until the `with` block ends, so the run should
    be played inside the block. If several players share a data set, a single Ray task reads it. A player's own data set
    is read on a node where the player's actor may run.

    Raises:
        StartError: no node accepts a task, or its process dies.
    """
    if experiment.data.where == "driver":
        yield None
        return
    require_game(experiment)
    deployment = deployment_of(experiment)
    checks = not is_stored(experiment)

    def read(experiment_yaml: str, players: list[Hashable] | None, draws: bool = True) -> list[PlayerSpec]:
        if players is None:
            arguments = [experiment_yaml, draws, checks]
            specs: list[PlayerSpec] = call_where_players_live(summaries, {None: arguments}, deployment)[0]
            return specs
        by_player = {p: [experiment_yaml, p, draws, checks] for p in players}
        return call_where_players_live(summary_here, by_player, deployment)

    with ray_session(deployment):
        yield read


def build_engine(experiment: Experiment, game: Game | FleetGame, timeline: Timeline | None = None) -> BaseEngine:
    """Builds the engine of an experiment, and checks its settings against the game."""
    settings = experiment.play
    named("runner", settings.runner, ENGINES)  # An unknown name is reported before any setting that depends on it.
    require_play(experiment, game)
    if settings.runner == "fleet":
        return Fleet(**fleet_options(experiment))
    assert isinstance(game, Game)  # `require_game` has refused a game of arrays on every other engine.
    if settings.runner == "rounds":
        return _build_rounds(experiment)
    if settings.runner == "virtual":
        return _build_virtual(experiment, game, timeline)
    if settings.runner == "ray":
        return _build_cluster(experiment, game, timeline)
    return engine_of(settings.runner, {} if settings.every is None else {"every": settings.every})


def _build_rounds(experiment: Experiment) -> Rounds:
    every = experiment.play.every or 1
    require_whole(every=every)
    return Rounds(int(every), experiment.play.workers or 1)


def _build_virtual(experiment: Experiment, game: Game, timeline: Timeline | None) -> Virtual:
    settings = experiment.play
    every = settings.every or 1.0
    if settings.mode != "asynchronous":
        require_whole(every=every)
    network = build_network(experiment, game.players, timeline)
    unit = network.compute.average
    changes = build_changes(experiment, game, settings.moves * unit, timeline, unit=unit)
    network.require_players(game.players, edges_of(game, changes))
    for role, duration in network.durations():
        duration.load(role)
    deadline = None if settings.mode == "asynchronous" else settings.deadline  # Other trials of a study may use it.
    return Virtual(network, changes, every, settings.mode, deadline, time_limit=_end_of_play(experiment, game))


def _end_of_play(experiment: Experiment, game: Game) -> float | None:
    """Returns the time at which play must end, so that the final training of personal networks fits the time limit."""
    limit = experiment.play.time_limit
    if limit is None:
        return None
    training = final_training_time(experiment, game.specs)
    if training >= limit:
        raise ExperimentError(
            f"play.time_limit is {limit:g}, but the final training of the personal networks takes {training:g}; raise "
            "the limit, or lower model.personal.options.steps"
        )
    return limit - training


def _build_cluster(experiment: Experiment, game: Game, timeline: Timeline | None) -> Cluster:
    settings = experiment.play
    if simulates_time(experiment):
        return Cluster(
            deployment_of(experiment), clock="simulated", **_build_virtual(experiment, game, timeline).options
        )
    if settings.mode == "synchronous":
        require_whole(every=settings.every or 1)
    deployment = deployment_of(experiment)
    changes = build_changes(experiment, game, float(settings.moves), timeline)
    return Cluster(deployment, settings.mode, changes, settings.every)


def deployment_of(experiment: Experiment) -> Deployment:
    """Returns the `Deployment` of an experiment on Ray. The run directory adds the storage settings later."""
    settings = without(dict(experiment.cluster), "metrics")
    settings |= {key: getattr(experiment.play, key) for key in ("workers", "rate", "patience", "checkpoint_seconds")}
    # Until a shared data set has been read elsewhere, its sites are unknown, and no player needs a place.
    awaits_sites = (
        experiment.data.where == "players" and not experiment.data.players and known_sites(experiment) is None
    )
    for key in ("nodes", "players"):
        if settings[key] and not awaits_sites:
            own = names_in(experiment, topology_graph(experiment)).by_player(settings[key], f"cluster.{key}")
            settings[key] = {str(player): value for player, value in own.items()}
    if experiment.data.where == "players":
        settings |= {"source": spec_sources(experiment), "settled": forget_specs}
    return Deployment(**settings)


def remote_deployment(experiment: Experiment) -> Deployment | None:
    """Returns the deployment on whose nodes the private rows are read, or None if this process reads them."""
    return None if experiment.data.where == "driver" else deployment_of(experiment)


def fleet_options(experiment: Experiment) -> dict[str, Any]:
    """Returns the arguments of the `Fleet` engine for an experiment.

    The network latency is converted to a message delay in moves.
    """
    network, gossip = experiment.network, experiment.gossip
    clock: Literal["rounds", "poisson"] = "rounds" if experiment.play.mode == "synchronous" else "poisson"
    delay = network.latency.mean / network.compute.mean
    return {
        "every": experiment.play.every or 1.0,
        "schedule": FleetSchedule(clock, gossip.fresh, delay, network.loss, gossip.fan_out),
        "precision": experiment.play.precision,
        "threads": experiment.play.workers,
    }
