"""Plays a game on an engine, step by step, and returns the outcome."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import Any, final

from ..games import FleetGame, Game, Prediction
from ..games.phases import Change
from ..topology import named
from ..topology.old_names import compatible
from .engines.fleet import fleet
from .engines.loop import rounds, virtual
from .engines.observation import Engine, Measurements, Observation
from .evaluation.columns import metric_names
from .evaluation.conclusion import conclude
from .evaluation.examiner import Examiner, Measurement
from .evaluation.monitor import Record
from .evaluation.outcome import Outcome
from .evaluation.prediction import monitor_of


def _ray(game: Game, **options: Any) -> Iterator[Observation]:
    from .engines.cluster.play import cluster  # Ray is slow to import

    return cluster(game, **options)


ENGINES: dict[str, Engine] = {"fleet": fleet, "ray": _ray, "rounds": rounds, "virtual": virtual}
"""The engines that `play` knows by name."""


@compatible
def play(
    game: Game | FleetGame,
    runner: str = "rounds",
    *,
    seed: int = 0,
    moves: int = 200,
    measure: int = 0,
    measurements: Measurements | None = None,
    examiner: Examiner | None = None,
    keep_states: bool = False,
    on_record: Callable[[Record], None] | None = None,
    **options: Any,
) -> Outcome:
    """Plays a game to the end.

    Arguments:
        runner: `rounds` (synchronous, in this process), `virtual` (asynchronous, in virtual time), `ray` (one Ray actor
            per player) or `fleet` (arrays instead of players, for exponential families); or `my_module:engine`, an
            engine of a module that you trust, see `topology.named`.
        seed: of all random streams.
        moves: rounds, or moves per player on average.
        measure: rows that each player generates for measurement before and after: short for
            `measurements=Measurements(measure)`.
        measurements: when players are looked at closely, and what they are asked.
        examiner: holds what players generate against real rows; by default their own labels tell their classes.
        keep_states: whether the outcome holds the players' states.
        on_record: called with each record as it comes. `Playthrough` gives more: each step with what was seen.
        options: what the engine takes; see `rounds`, `virtual`, `cluster` and `fleet`.

    Returns:
        The outcome. Not converging is one, not an exception.

    Raises:
        UnknownNameError: no engine has this name.
        NoShortcutError: `fleet` cannot play the game.
        ModelError: a model failed.
        ValueError: moves below 1, or players who come or go after the end.

    >>> from nashgossip.games import Gaussian, PlayerSpec
    >>> from nashgossip.topology import attach_alpha, generate_graph
    >>> import numpy as np
    >>> family, G = Gaussian((2,)), attach_alpha(generate_graph("ring", n=4), 0.5)
    >>> data = {i: family.sample(np.full(2, float(i)), 50, np.random.default_rng(i)) for i in G}
    >>> game = Game(G, {i: PlayerSpec(family=family, data=data[i]) for i in G})
    >>> play(game, seed=1, moves=100).outcome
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
        **options,
    )
    for step in steps:
        if on_record is not None:
            on_record(step.record)
    return steps.outcome()


@dataclass(frozen=True, eq=False)
class Step:
    """One observation of a run, with its record and measurement.

    Arguments:
        observed: the observation, with rows that players generated if they were looked at closely.
        record: the observation, held against the equilibrium.
        measurement: what a measurement showed; None where there was none.
        changes: players who came or went since the step before; without what is measured later.
    """

    observed: Observation
    record: Record
    measurement: Measurement | None = None
    changes: tuple[Change, ...] = ()


@final
@compatible
class Playthrough:
    """A game that is being played: iterate over its steps to play it, then ask for its outcome.

    Arguments:
        game: as for `play`, and so are `runner`, `seed`, `moves`, `measurements`, `examiner`, `keep_states` and
            `options`.
        history: records of the same run before it was interrupted, for an engine that resumes.
        earlier_measurements: measurements of the same run before it was interrupted.

    Raises:
        UnknownNameError, NoShortcutError, ValueError: as `play`.
    """

    def __init__(
        self,
        game: Game | FleetGame,
        runner: str = "rounds",
        *,
        seed: int = 0,
        moves: int = 200,
        measurements: Measurements | None = None,
        examiner: Examiner | None = None,
        keep_states: bool = False,
        history: Iterable[Record] = (),
        earlier_measurements: Iterable[Measurement] = (),
        **options: Any,
    ) -> None:
        if moves < 1:
            raise ValueError(f"moves is {moves}, expected at least 1")
        engine = named("runner", runner, ENGINES)
        if isinstance(game, FleetGame) and engine is not fleet:
            raise ValueError(
                f"runner {runner!r} needs one object for each player; a game of arrays is played by runner 'fleet'"
            )
        metric_names(game)
        self._game, self._runner, self._seed, self._moves = game, runner, seed, moves
        self._examiner = examiner or (Examiner(game) if isinstance(game, Game) else None)
        self._monitor = monitor_of(runner, game, options, self._examiner)
        phases = self._monitor.phases
        if phases is not None and phases.starts[-1] >= moves:
            raise ValueError(
                f"players come or go at time {phases.starts[-1]:g}, expected before the end of the run at {moves}; "
                "play longer, or leave it out"
            )
        for record in history:
            self._monitor.remember(record)
        self._monitor.measurements.extend(earlier_measurements)
        options.update(seed=seed, moves=moves, measurements=measurements or Measurements(), keep_states=keep_states)
        self._observe = partial(engine, game, **options)
        self._first: Observation | None = None
        self._last: Observation | None = None

    @property
    def ended(self) -> bool:
        """Whether the run has come to its end, by its steps or by its history."""
        return self._monitor.last is not None and self._monitor.last.time >= self._moves

    def __iter__(self) -> Iterator[Step]:
        monitor, phases = self._monitor, self._monitor.phases
        if self.ended:
            return
        for observed in self._observe():  # held by this loop alone, so that the engine ends as soon as it is left
            self._first, self._last = self._first or observed, observed
            phase = monitor.phase
            record = monitor.read(observed)
            changes = () if phases is None else tuple(phases.change(k) for k in range(phase + 1, monitor.phase + 1))
            measurement = monitor.measurements[-1] if observed.close and monitor.measurements else None
            yield Step(observed, record, measurement, changes)

    @property
    def prediction(self) -> Prediction:
        """What theory says of the run."""
        return self._monitor.prediction

    def outcome(self) -> Outcome:
        """The outcome of the run, once its steps or its history have reached the end."""
        last = self._last
        if last is None:
            record = self._monitor.last
            if not self.ended or record is None:
                raise RuntimeError(f"the engine {self._runner!r} made no observation; iterate over the steps first")
            last = Observation(
                record.time, record.seconds, record.messages, record.bytes, record.players, record.undelivered
            )
        return conclude(self._runner, self._seed, self._game, self._monitor, self._first or last, last, self._examiner)
