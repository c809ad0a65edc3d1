"""Makes an experiment ready to be played: builds its game and its engine, and adds its evaluation."""

from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import Any

from ...agents.parts import require_releases
from ...games import FleetGame, Game, PlayerSpec
from ...games.data.pipeline import PreparedData
from ...games.data.preprocessing.preprocessor import Preprocessor
from ...games.data.sources.parsed import forget_parsed, parsing_once
from ...games.game import with_exchange
from ...topology._support.ignored import collecting_ignored, warn_ignored
from ...topology._support.reprs import short_repr
from ...topology._support.signatures import parameters_of
from ..answers.columns import metric_names
from ..engines.base import BaseEngine
from ..engines.cluster.engine import Cluster
from ..engines.cluster.session import call_where_players_live, ray_session
from ..engines.measurements import Measurements
from ..playing import Playthrough
from ..scoring.examiner import Examiner
from .building import build_engine, deployment_of, game_and_data, game_with
from .conditions import (
    Review,
    ignored_in,
    require_game,
    review_for_game,
    review_settings,
    stand_in_warning,
)
from .data_view import data_notes
from .derived.settings import DerivedSettings
from .evaluation import build_examiner, measurements_with, rows_in_use, with_groups
from .experiment import Experiment, has_auto_moves, inputs_of, is_stored
from .forecasting import forecast_moves
from .remote_rows import SpecReader, summaries, summary_here
from .schema_draft import SchemaDraft, draft_for_review
from .sections.changes.building import on_mean_graph
from .sections.data.loading import load_tests
from .sections.data.preprocessors import summarised_preprocessors
from .sections.network.building import network_notes
from .sections.network.timeline import read_timeline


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

    __repr__ = short_repr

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
        if more.keys() <= parameters_of(Playthrough).keys():
            return Playthrough(self.game, self.engine, _is_checked=True, **{**own, **more})
        return Playthrough(self.game, self.engine.traits.name, **{**own, **self.options, **more})


type Adjustment = Callable[[Prepared], DerivedSettings]
"""A function that returns other derived settings for an experiment, given its game and its engine."""


def prepare(
    experiment: Experiment,
    read: SpecReader | None = None,
    *,
    game: Game | FleetGame | None = None,
    examined: bool = True,
    adjust: Adjustment | None = None,
) -> Prepared:
    """Builds the game, the engine and the evaluation of an experiment, and reports errors before any file is written.

    Arguments:
        experiment: the experiment.
        read: reads the data in other processes, for `data.where: players`; see `reading`.
        game: a game to play in place of the experiment's own. No settings are then derived.
        examined: whether to evaluate generated rows. This may need an evaluation classifier, which is trained here.
        adjust: changes the derived settings, as a study does for its budgets. The data is not read again.

    Raises:
        ExperimentError: a key conflicts with others, or the data has findings. The message names the remedy.
        ValueError: an error of `topology`, `games` or the engines.
    """
    with parsing_once():
        ready = _prepare(experiment, read, game, adjust, examined=examined, is_auto=has_auto_moves(experiment))
        forget_parsed()
    return ready


def prepare_for_forecast(experiment: Experiment, read: SpecReader | None, adjust: Adjustment | None = None) -> Prepared:
    """Prepares an experiment without its evaluation, and with the cap in place of `play.moves: auto`.

    Within `parsing_once`, its data stays parsed for the next experiment.
    """
    return _prepare(experiment, read, None, adjust, examined=False, is_auto=False)


def _prepare(
    experiment: Experiment,
    read: SpecReader | None,
    supplied: Game | FleetGame | None,
    adjust: Adjustment | None,
    *,
    examined: bool,
    is_auto: bool,
) -> Prepared:
    with inputs_of(experiment).naming_places(), parsing_once():
        of_keys = review_settings(experiment)
        with collecting_ignored() as of_models:
            if supplied is None:
                game, data, derived, experiment = game_and_data(experiment, read)
            else:
                game = with_exchange(supplied, experiment.play.exchange) if isinstance(supplied, Game) else supplied
                data, derived = None, DerivedSettings()
            if isinstance(game, Game):
                require_releases(game)
        metric_names(game)
        ready = _with_engine(experiment, game, derived)
        length_notes = []
        if is_auto:
            moves, note = forecast_moves(experiment, ready.game, ready.engine)
            length_notes.append(note)
            experiment = DerivedSettings({("play",): {"moves": moves}}).applied_to(experiment)
            ready = _with_engine(experiment, game, derived, length_notes)
        if adjust is not None and (adjusted := adjust(ready)) != derived:
            assert isinstance(game, Game)  # A game of arrays has no derived settings.
            game = game_with(adjusted, experiment, game.graph, game.specs)
            ready = _with_engine(adjusted.applied_to(experiment), game, adjusted, length_notes)
            of_keys = review_settings(ready.experiment)

        ready = replace(ready, review={**of_keys, **ready.review, **ignored_in(of_keys), **of_models})
        if stand_in := stand_in_warning(experiment):
            warn_ignored(stand_in)
        if supplied is None:
            ready = _with_data(ready, data)
        if examined and isinstance(ready.game, Game):
            return _with_evaluation(ready, ready.game, data)
        return replace(ready, _rows=rows_in_use(data, None))


def _with_engine(
    experiment: Experiment, game: Game | FleetGame, derived: DerivedSettings, notes: Sequence[str] = ()
) -> Prepared:
    """Builds the engine, and adds the review of the game and the notes on its timing."""
    timeline = read_timeline(experiment)
    engine = build_engine(experiment, game, timeline)
    game = on_mean_graph(game, engine.traits.graphs)
    timing = (
        *notes,
        *_clock_notes(engine),
        *network_notes(experiment, engine),
        *timeline.notes,
    )
    review = review_for_game(experiment, game, timeline)
    return Prepared(experiment, game, engine, Measurements(experiment.play.measure), None, review, (), timing, derived)


def _with_evaluation(ready: Prepared, game: Game, data: PreparedData | None) -> Prepared:
    """Reads the test rows, and adds the measurements and the examiner."""
    experiment = ready.experiment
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


def _clock_notes(engine: BaseEngine) -> list[str]:
    if not isinstance(engine, Cluster):
        return []
    promise = "with the same results on any number of processes, up to rounding"
    if engine.traits.simulated:
        return [f"playing in simulated time (play.clock), {promise}"]
    if engine.mode == "synchronous":
        return [f"playing in rounds in real time (play.clock), {promise}"]
    return ["playing in real time (play.clock)"]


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
