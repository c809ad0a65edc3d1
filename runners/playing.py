"""Plays a game on an engine, step by step, and returns the outcome."""

from collections import deque
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any, cast, final, get_args

from ..agents.metrics.finishing import CopySearch
from ..agents.metrics.gains import CaresAbout
from ..agents.parts import rows_needed_by_releases
from ..games import Batch, FleetGame, Game, Prediction
from ..games.checks.rounding_warning import warn_of_rounding
from ..games.game import unused_sampling
from ..games.phases import Change, Phases
from ..games.releases.privacy_warning import warn_of_privacy
from .convergence.diagnosis.nash_condition import unchecked_players
from .convergence.diagnosis.small_players import require_learner
from .convergence.measurement import Measurement
from .convergence.origin import Origin
from .convergence.reference.prediction import monitor_of
from .convergence.trace import Record, with_list
from .engines.base import BaseEngine, Traits
from .engines.clocks import Clock
from .engines.measurements import Measurements
from .engines.observation import Observation
from .engines.outages import outages_of
from .engines.pause import Pause, Resume, Wanted
from .engines.registry import engine_and_game
from .evaluation import parts
from .evaluation.conclusion import conclude
from .evaluation.copied_rows import Searches, searched_columns
from .evaluation.outcome import Outcome


def play(
    game: Game | FleetGame,
    runner: BaseEngine | str = "rounds",
    *,
    seed: int = 0,
    moves: int = 200,
    measure: int = 0,
    measurements: Measurements | None = None,
    examiner: "parts.Examiner | None" = None,
    keep_states: bool = False,
    on_record: Callable[[Record], None] | None = None,
    cares_about: CaresAbout | None = None,
    **options: Any,
) -> Outcome:
    """Plays a game to the end.

    Arguments:
        runner: the engine, which is a `Rounds`, `Virtual`, `Cluster` or `Fleet`. The engine may also be given by name,
            as `rounds`, `virtual`, `ray` or `fleet`. To use a function in a trusted module, write `my_module:engine`;
            see `topology.named`.
        seed: the seed of all random streams.
        moves: the number of rounds, or of moves per player on average.
        measure: the number of rows that each player generates for a measurement before and after play. This argument is
            short for `measurements=Measurements(measure)`.
        measurements: the metrics to compute for the players, and when to compute them.
        examiner: the `Examiner` that compares generated rows with real rows. By default, the class of a generated row
            is taken from its own label.
        keep_states: whether the outcome holds the players' states.
        on_record: a callback that gets each record. A record compares the players' current models with the equilibrium.
            Use `Playthrough` to get the raw observations too.
        cares_about: `own` if each player serves its own population, or `all` for that of all players. The
            headline then begins with this gain over training alone. It changes neither the play nor any metric.
        options: the arguments of an engine that is given by name. `play(game, "virtual", network=network)` is the same
            as `play(game, Virtual(network=network))`. With `rounds`, `virtual` and `ray`, the option `exchange` sets
            `PlayerSpec.exchange` for all players.

    Returns:
        The `Outcome` of the run. If the run does not converge, the function still returns an outcome, and raises no
        exception.

    Raises:
        UnknownNameError: no engine has this name.
        TypeError: an option is unknown, or is given together with an engine object.
        NoShortcutError: `Fleet` cannot play the game.
        ModelError: a model failed.
        ValueError: the engine does not support a feature of the game (see docs/reference/capabilities.md), `moves` is
            below 1, or players join or leave after the end of the run.

    >>> from nashgossip.games import Gaussian, PlayerSpec
    >>> from nashgossip.runners import Rounds
    >>> from nashgossip.topology import attach_alpha, generate_graph
    >>> import numpy as np
    >>> family, G = Gaussian((2,)), attach_alpha(generate_graph("ring", n=4), 0.5)
    >>> data = {i: family.sample(np.full(2, float(i)), 50, np.random.default_rng(i)) for i in G}
    >>> game = Game(G, {i: PlayerSpec(family=family, data=data[i]) for i in G})
    >>> play(game, Rounds(), seed=1, moves=100).outcome
    'converged'
    """
    steps = Playthrough(
        game,
        runner,
        seed=seed,
        moves=moves,
        measurements=measurements or Measurements(measure),
        examiner=examiner,
        keep_states=keep_states,
        cares_about=cares_about,
        **options,
    )
    parts.require_personal_fit(game)
    for step in steps._steps():
        if on_record is not None:
            on_record(with_list(step.record))
    return steps.outcome()


@dataclass(frozen=True, eq=False)
class Step:
    """One observation of a run, with its record and measurement.

    Arguments:
        observed: the engine's observation of the players. At a measurement, it includes the rows that the players
            generated.
        record: the metrics that result from comparing the observation with the equilibrium.
        measurement: the results of the measurement, or None if there was none.
        changes: the joins and leaves since the previous step. These changes do not yet contain their errors, which are
            measured later in the run.
    """

    observed: Observation
    record: Record
    measurement: Measurement | None = None
    changes: tuple[Change, ...] = ()

    def __repr__(self) -> str:
        return f"<Step{'' if self.measurement is None else ' with a measurement'}: {self.record!r}>"


@final
class Playthrough:
    """A game in progress. Iterate over its steps to play it, then call `outcome`.

    Arguments:
        game: the game. `runner`, `seed`, `moves`, `measurements`, `examiner`, `keep_states`, `cares_about` and
            `options` are as for `play`.
        history: if the engine resumes a run, the records from before the interruption.
        earlier_measurements: the measurements from before an interruption.

    Raises:
        UnknownNameError, NoShortcutError, TypeError, ValueError: as for `play`.
    """

    def __init__(
        self,
        game: Game | FleetGame,
        runner: BaseEngine | str = "rounds",
        *,
        seed: int = 0,
        moves: int = 200,
        measurements: Measurements | None = None,
        examiner: "parts.Examiner | None" = None,
        keep_states: bool = False,
        history: Iterable[Record] = (),
        earlier_measurements: Iterable[Measurement] = (),
        cares_about: CaresAbout | None = None,
        _is_checked: bool = False,  # Whether the caller has checked the game against its engine, as `prepare` does.
        _origin: Origin | None = None,
        **options: Any,
    ) -> None:
        engine, game = engine_and_game(runner, options, game)
        if not _is_checked:
            engine.require(game, measurements)
            parts.require_metric_names(game)
            if isinstance(game, Game) and (problem := unused_sampling(game)):
                raise ValueError(problem)
        if moves < 1:
            raise ValueError(f"moves is {moves}, expected at least 1")
        if cares_about not in (None, *get_args(CaresAbout)):
            raise ValueError(f"cares_about is {cares_about!r}, expected 'own', 'all' or None")
        self._game = game
        self._runner = engine.traits.name
        self._seed = seed
        self._moves = moves
        self._time_limit = engine.traits.time_limit
        self._cares_about = cares_about
        self._clock = Clock.of(engine)
        self._outages = outages_of(engine)
        self._examiner = examiner or (parts.DefaultEvaluator(game) if isinstance(game, Game) else None)
        _require_graphs_until_end(engine.traits, moves)
        self._monitor = monitor_of(engine, game, self._examiner, _origin)
        _require_changes_before_end(self._monitor.reference.phases, moves)
        for record in history:
            self._monitor.remember(record)
        self._monitor.measurements.extend(earlier_measurements)
        self._measurements = measurements or Measurements()
        if isinstance(game, Game):
            warn_of_rounding(game.specs.values())
            warn_of_privacy(game.specs, rows_needed_by_releases(game))
            engine._draw_releases(game)
            finishing = replace(
                self._measurements._finishing,
                columns=searched_columns(game) if self._measurements.rows else (),
                unchecked=unchecked_players(game, self._measurements.checked_players, seed),
            )
            self._measurements = replace(self._measurements, _finishing=finishing)
        self._engine = engine if _origin is None else _origin.engine(engine)
        self._keep_states = keep_states
        self._before: Mapping[Hashable, Batch | None] = {}  # the rows generated before the first move
        self._first_searches: Searches = {}
        self._last: Observation | None = None

    @property
    def ended(self) -> bool:
        """Whether the run has reached its end, either in this iteration or in the records from before a resume."""
        last = self._monitor.newest
        if last is None:
            return False
        at_limit = self._time_limit is not None and (last.simulated_time or 0.0) >= self._time_limit
        return at_limit or last.time >= self._moves

    def __iter__(self) -> Iterator[Step]:
        for step in self._steps():
            yield replace(step, record=with_list(step.record))

    def _steps(self) -> Iterator[Step]:
        """Yields the steps with the players as the engine gives them, which creates no object for each player."""
        return cast("Iterator[Step]", self._stops(self._engine))

    def _with_pauses(self, wanted: Wanted, resume: Resume | None) -> Iterator[Step | Pause]:
        """Yields the steps and the wanted pauses, from the start or from the `Pause.state` after the last record."""
        return self._stops(self._engine._pausing(wanted, resume))

    def _stops(self, engine: BaseEngine) -> Iterator[Step | Pause]:
        if self.ended:
            return
        # Only this loop holds the generator, so leaving the loop stops the engine.
        for stop in cast("Iterator[Observation | Pause]", self._observe(engine)):
            yield stop if isinstance(stop, Pause) else self._step(stop)

    def _observe(self, engine: BaseEngine) -> Iterator[Observation]:
        return engine._observe(
            self._game,
            seed=self._seed,
            moves=self._moves,
            measurements=self._measurements,
            keep_states=self._keep_states,
        )

    def _step(self, observed: Observation) -> Step:
        monitor = self._monitor
        require_learner(self._game, observed._views)
        if self._last is None and observed.time == 0 and observed.has_measurement:
            self._before = observed.samples
            self._first_searches = parts.first_searches(self._game, observed)
        self._last = observed
        phase = monitor.phase
        record = monitor.read(observed)
        changes = tuple(monitor.change(number) for number in range(phase + 1, monitor.phase + 1))
        measurement = monitor.measurements[-1] if observed.has_measurement and monitor.measurements else None
        return Step(observed, record, measurement, changes)

    def _observe_end(self) -> Observation:
        """Returns the last observation of an engine that resumes at the end of the run. It adds no record."""
        self._last = deque(self._observe(self._engine), maxlen=1).pop()
        return self._last

    @property
    def prediction(self) -> Prediction:
        """The theoretical prediction for the run."""
        return self._monitor.reference.prediction

    def outcome(self) -> Outcome:
        """Returns the `Outcome` of the run. Call this method after the run has reached its end."""
        last = self._last
        if last is None:
            record = self._monitor.newest
            if not self.ended or record is None:
                raise RuntimeError(f"the engine {self._runner!r} made no observation; iterate over the steps first")
            last = Observation(
                record.time, record.seconds, record.messages, record.bytes, record.players, record.undelivered
            )
        return conclude(
            self._runner,
            self._seed,
            self._game,
            self._monitor,
            last,
            self._examiner,
            measurements=self._measurements,
            before=self._before,
            first_searches=self._first_searches,
            clock=self._clock,
            outages=self._outages,
            cares_about=self._cares_about,
        )

    def _state(self, *, with_trace: bool = False) -> dict[str, Any]:
        """Returns what the outcome needs beyond records and measurements, for a checkpoint.

        These are the running sums from which senders are scored, and the results of the first search for copies.
        `with_trace` adds the trace, which then replaces `history` on resuming.
        """
        copies = {str(player): searches for player, searches in self._first_searches.items()}
        trace = {"trace": self._monitor.trace._state()} if with_trace else {}
        return {"late_means": self._monitor.late_means._state(), "copies": copies, **trace}

    def _load(self, state: Mapping[str, Any]) -> None:
        """Restores the `_state` that the run had at the last record of `history`."""
        if "late_means" in state:  # A branch with changed settings has none yet.
            self._monitor.late_means._load(state["late_means"])
        if "trace" in state:
            self._monitor.trace._load(state["trace"])
        if copies := state.get("copies"):
            names = [player for player in self._game.players if str(player) in copies]
            self._first_searches = {p: [CopySearch(*one) for one in copies[str(p)]] for p in names}


def _require_graphs_until_end(traits: Traits, moves: int) -> None:
    graphs = traits.graphs
    if graphs is None or graphs.recurrence is None:
        return
    end = moves * traits.time_unit
    if graphs.times[-1] + graphs.recurrence.every < end * (1 - 1e-9):
        raise ValueError(
            f"the graphs stop changing at time {graphs.times[-1]:g}, expected them to last until the end of "
            f"the run; make them with until={end:g}"
        )


def _require_changes_before_end(phases: Phases | None, moves: int) -> None:
    if phases is not None and phases.starts[-1] >= moves:
        raise ValueError(
            f"players join or leave at time {phases.starts[-1]:g}, expected before the end of the run at {moves}; "
            "play longer, or remove this change"
        )
