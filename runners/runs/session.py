"""Plays an experiment in its run directory, and concludes it whatever happens."""

import contextlib
import logging
import threading
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import Any, final

import yaml

from ...agents.models.protocol import Step, busy_players, steps_taken
from ...games import FleetGame, Game
from ...games.theory.equilibrium import ClosedForm, NoClosedFormError
from ..engines.observation import Observation, total_moves
from ..engines.published import NoBatchesError, PublishedBatches, read_published
from ..evaluation.costs import has_hostile, has_private
from ..evaluation.monitor import Record
from ..evaluation.outcome import Outcome
from ..evaluation.prediction import simulate_run
from ..experiments.data import data_notes
from ..experiments.experiment import Experiment, dump_experiment, load_experiment, parse_experiment
from ..experiments.graph import bare_graph, graph_notes
from ..experiments.prepare import Prepared, prepare, reading
from ..experiments.understood import data_lines
from ..playing import Playthrough
from ..storage.paths import RunPath, without_credentials
from ..storage.tables import RecordsError
from .checkpointing import checkpointing_of
from .generate import keep_columns, keep_models
from .interruption import interruptible
from .progress import Progress, ProgressDisplay, Screen
from .records import RecordWriter, read_measurements, read_trace
from .run import Run
from .samples import Story, draw_sheet, write_sheet
from .trackers import Observer, PlayerMetrics, open_observers
from .upgrade import upgrade_run

_FEW = 20
"""Largest game on Ray whose expected errors are computed for the live page, which takes about a second."""


class Session:
    """Plays an experiment in a run directory that this process holds, see `Run.writing`.

    Checkpoints are saved on the way, and when the process is told to stop; see `interruptible`.
    `restore` makes `play` go on from the newest one.

    Arguments:
        ready: the experiment, as `prepare` gives it.
        progress: receives progress and warnings.
        abandon: ends the process if a model does not return, see `interruptible`.
    """

    def __init__(
        self, ready: Prepared, run: Run, progress: Progress, abandon: Callable[[], None] | None = None
    ) -> None:
        self._ready, self._run, self._progress, self._abandon = ready, run, progress, abandon
        self._plan, self._game, self._examiner = ready.plan, ready.game, ready.examiner
        self._checkpointing = checkpointing_of(ready.plan, run, ready.options)

    def restore(self) -> None:
        """Finds the newest whole checkpoint, to go on from there; without one the run is played from its beginning.

        A run of an earlier version is one of today's format from then on.

        Raises:
            CheckpointError: the checkpoint does not fit the experiment.
        """
        for lack in upgrade_run(self._run.folder):
            self._progress.say(lack)
        if self._checkpointing is not None:
            self._checkpointing.restore(partial(self._progress.say, warning=True))
        if not self._resumed:
            self._progress.say("there is no checkpoint to go on from: the run begins anew")

    @property
    def _resumed(self) -> bool:
        return self._checkpointing is not None and self._checkpointing.resumed

    def play(self) -> Outcome:
        """Plays to the end. Results are written before observers are closed, so that no observer can prevent it.

        Raises:
            ModelError: a model failed.
            Interrupted: the process was told to stop; a checkpoint was saved.
            OSError: records cannot be written, as on a full disk. The run can go on later.
            StorageError: the run is at a URL that cannot be written to.
        """
        try:
            return self._play()
        finally:
            self._run.save()

    def _play(self) -> Outcome:
        plan, game, checkpointing, say = self._plan, self._game, self._checkpointing, self._progress.say
        moves, options, published = plan.play.moves, dict(self._ready.options), self._published()
        self._run.reopen(anew=not self._resumed)
        say(f"{plan.name}: {plan.description or f'players: {len(game.players):,}'}")
        if isinstance(game, Game):
            for note in graph_notes(bare_graph(plan.topology), plan.alpha, own=plan.topology.file is not None):
                say(note)
        for line in data_lines(game, data_notes(plan), f"nashgossip data {self._run.path}"):
            say(line)
        keep_columns(self._run.folder, game)
        with (
            RecordWriter(
                self._run.records,
                game.players,
                hostile=has_hostile(game),
                private=has_private(game),
                **({} if checkpointing is None else checkpointing.writing),
            ) as writer,
            interruptible(say, saves=checkpointing is not None, abandon=self._abandon) as told_to_stop,
        ):

            def flush() -> dict[str, int]:
                if published is not None:
                    published.save(self._run.folder)
                return writer.flush()

            if writer.dropped:
                say(f"dropped {writer.dropped} rows of players whose record was not written to its end")
            options |= {} if checkpointing is None else checkpointing.options(flush, told_to_stop)
            if plan.play.runner == "ray":
                deployment = options["deployment"]
                persistence = replace(deployment.persistence, say=self._progress.say, kept=published)
                options["deployment"] = replace(deployment, persistence=persistence)
            elif published is not None:
                options["on_delivery"] = published.add
            steps = self._steps(options, resumed=self._resumed)
            self._run.predict(steps.prediction, game.players)
            self._run.save()
            if isinstance(game, Game) and plan.play.runner == "ray" and len(game.players) <= _FEW:
                # not in a thread beside the start of Ray: OpenBLAS waits forever if its process forks while it works
                with self._optional("a live page has no band"):
                    expected = simulate_run(
                        plan.play.runner, game, self._ready.options, moves=moves, known=steps.prediction
                    )
                    if expected is not None and expected.replay is not None:
                        self._run.foretell(expected.replay, game.players)
            with (
                open_observers(plan, self._run.path, game.players, self._metrics(options)) as observers,
                telling(self._progress, moves, self._learning) as progress,
            ):
                story = Story(game, self._examiner, moves, self._run.folder)
                last: Observation | None = None
                try:
                    for step in steps:
                        last = step.observed
                        for change in step.changes:
                            say(change.sentence)
                        writer.write(step.record)
                        if step.measurement is not None:
                            writer.write_measurement(step.measurement)
                        self._keep_samples(step.observed)
                        with self._optional("a picture of the story is missing"):
                            story.tell(step.observed)
                        observers.on_step(step)
                        progress(min(step.record.time, moves), moves, _how_it_goes(step.record))
                finally:
                    if published is not None:
                        with self._optional("the published batches are lost"):
                            published.save(self._run.folder)
                if last is not None and plan.data.where == "driver":  # else models, which may hold rows, stay away
                    with self._optional("no rows can be generated from the models of this run"):
                        keep_models(self._run.folder, game, last)
                outcome = steps.outcome()
                self._conclude(outcome)
                observers.close(outcome)
            return outcome

    def _learning(self, step: Step) -> float | None:
        """Seconds that all learning of the run takes, by a step of one player, if the others are like it."""
        planned = getattr(step.model, "planned_steps", None)
        total = None if planned is None else planned(self._plan.play.moves)
        if total is None or self._plan.play.runner == "ray":
            return None
        players = len(self._game.players)
        return float(step.seconds * total * players / min(self._plan.play.workers or 1, players))

    def conclude(self) -> Outcome:
        """Rebuilds the outcome of a fully played run from its records, and writes the missing results.

        Why single messages were refused, and how close generated rows are to real ones, is not on record.

        Raises:
            RecordsError: the records end before the run does.
        """
        steps = self._steps(self._ready.options, resumed=True)
        if not steps.ended:
            where = self._run.path
            raise RecordsError(
                f"the records in {where} end before the run does; play on with: nashgossip resume {where}"
            )
        outcome = steps.outcome()
        self._conclude(outcome)
        self._run.save()
        return outcome

    def _steps(self, options: dict[str, Any], *, resumed: bool) -> Playthrough:
        records, players = self._run.records, self._game.players
        return self._ready.playthrough(
            keep_states=self._plan.play.runner != "fleet" and self._plan.data.where == "driver",
            history=_history(records, players) if resumed else (),
            looked=read_measurements(records) if resumed else (),
            **options,
        )

    def _conclude(self, outcome: Outcome) -> None:
        for lack in self._run.conclude(outcome):
            self._progress.say(lack, warning=True)

    @contextlib.contextmanager
    def _optional(self, lack: str) -> Iterator[None]:
        """Turns an error in the block into a warning that begins with `lack`: the run can do without the block."""
        try:
            yield
        except Exception as error:
            self._progress.say(f"{lack}: {type(error).__name__}: {error}", warning=True)

    def _published(self) -> PublishedBatches | None:
        """The store of batches for an audit, including those from before an interruption; None where none are kept."""
        settings = self._plan.audit
        if settings.batches == 0 or isinstance(self._game, FleetGame):
            return None
        kept = PublishedBatches.of(self._game, settings.batches, settings.stride)
        if self._resumed:
            with contextlib.suppress(NoBatchesError):
                kept.merge(read_published(self._run.folder, self._game))
        return kept

    def _keep_samples(self, observed: Observation) -> None:
        """Writes the images and texts that players generated at an observation."""
        run, time, samples, examiner = self._run, observed.time, observed.samples, self._examiner
        if samples:
            with self._optional(f"the sheet of samples at time {time:g} is missing"):
                if (sheet := draw_sheet(time, samples, examiner)) is not None:
                    write_sheet(sheet, run.folder)
            with self._optional("what players write is not kept"):
                run.keep_written(time, samples, examiner)
        if time == 0:
            with self._optional("what players write before the first move is not kept"):
                run.keep_first_words(samples, examiner)

    def _metrics(self, options: dict[str, Any]) -> list[Observer]:
        """The observer that sets Ray's metrics, where the run is on Ray and they are wanted."""
        if self._plan.play.runner != "ray" or not self._plan.cluster.metrics or not isinstance(self._game, Game):
            return []
        try:
            closed_form: ClosedForm | None = ClosedForm.of(self._game)
        except NoClosedFormError:
            closed_form = None
        return [PlayerMetrics(options["deployment"].run, self._game.players, closed_form)]


def run_experiment(
    source: "str | Mapping[str, Any] | Experiment",
    settings: Sequence[str] = (),
    *,
    out: str | None = None,
    progress: bool = True,
) -> Run:
    """Plays an experiment into a run directory, as `nashgossip run` does.

    Arguments:
        source: a built-in experiment by name, the path of a YAML file, the same as a dictionary, or an `Experiment`.
        settings: `key=value` each.
        out: the run directory; a new one in `runs` if left out.
        progress: whether a terminal or a notebook shows how far the run is.

    Raises:
        ValueError: the experiment cannot be played; the error says what to change.
        ModelError: a model failed.
    """
    if isinstance(source, Experiment):
        plan = parse_experiment(dump_experiment(source), source.name, list(settings))
    elif isinstance(source, Mapping):
        plan = parse_experiment(yaml.safe_dump({"name": "experiment", **source}), "the dictionary", list(settings))
    else:
        plan = load_experiment(source, list(settings))
    console = Screen(stderr=True)
    with reading(plan) as read:
        ready = prepare(plan, read)
        with new_run(ready, out) as run, contextlib.ExitStack() as stack:
            shown = progress and (console.is_terminal or console.is_jupyter)
            display = stack.enter_context(ProgressDisplay(console)) if shown else _Silent()
            Session(ready, run, display).play()
    return run


@contextlib.contextmanager
def new_run(ready: Prepared, out: str | None) -> Iterator[Run]:
    """A new run directory that describes an experiment, and that this process alone writes to.

    It is removed again if the run fails before its first record.

    Arguments:
        out: where it is; in `runs` if left out.
    """
    run = Run(out) if out is not None else Run.fresh(ready.plan.name)
    with run.writing():
        run.describe(without_credentials(dump_experiment(ready.plan)), ready.game, ready.plan.seed)
        try:
            yield run
        except BaseException:
            run.discard()
            raise


class _Silent:
    """A `Progress` that only logs warnings."""

    def __call__(self, done: float, total: float, words: str) -> None:
        pass

    def say(self, sentence: str, *, warning: bool = False) -> None:
        if warning:
            logging.getLogger(__name__).warning("%s", sentence)


def _how_it_goes(record: Record) -> str:
    seconds, made = max(record.seconds, 1e-9), total_moves(record.players)
    regret = "" if record.nash_gap is None else f", largest regret {record.nash_gap:.3g}"
    return f"{made / seconds:,.0f} moves/s{regret}"


def _history(records: RunPath, players: Sequence[Hashable]) -> Iterator[Record]:
    """The records of a run that goes on; none of one that was killed before its first."""
    with contextlib.suppress(FileNotFoundError):
        yield from read_trace(records, [str(player) for player in players])


_QUIET_S = 3.0
"""Seconds without a record after which the models' progress is shown."""

_LONG_S = 60.0
"""Total seconds of learning above which an estimate is announced."""


@final
class Meanwhile:
    """Forwards the progress of a run, and reports on the models between two records; see `telling`."""

    def __init__(self, progress: Progress, total: float, learning: Callable[[Step], float | None]) -> None:
        self._progress, self._total, self._learning = progress, total, learning
        self._done, self._said, self._came, self._over = 0.0, False, threading.Event(), threading.Event()

    def __call__(self, done: float, total: float, words: str) -> None:
        """See `Progress`."""
        self._done, self._total = done, total
        self._came.set()
        self._progress(done, total, words)

    def watch(self) -> None:
        """Says what players do whenever no record has come for some seconds, until `close`."""
        while not self._over.is_set():
            if self._came.wait(_QUIET_S):
                self._came.clear()
                continue
            steps = steps_taken()
            if steps and not self._said and (seconds := self._learning(steps[0])) is not None and seconds > _LONG_S:
                self._said = True
                self._progress.say(f"the models will learn for about {_duration(seconds)} in all, and write besides")
            if words := _words(steps):
                self._progress(self._done, self._total, words)

    def close(self) -> None:
        """Ends `watch`."""
        self._over.set()
        self._came.set()


@contextmanager
def telling(progress: Progress, total: float, learning: Callable[[Step], float | None]) -> Iterator[Meanwhile]:
    """Reports the models' progress from a thread while no record arrives, for the duration of the block.

    Arguments:
        total: moves per player of the run.
        learning: seconds that all learning of the run takes, by one player's step; None where that is not known.
    """
    found = Meanwhile(progress, total, learning)
    thread = threading.Thread(target=found.watch, name="meanwhile", daemon=True)
    thread.start()
    try:
        yield found
    finally:
        found.close()
        thread.join()


def _words(steps: Sequence[Step]) -> str:
    """A line about the busy players, the first of them in detail."""
    if not steps:
        names = sorted(map(str, busy_players()))
        others = f" and {len(names) - 1} others" if len(names) > 1 else ""
        return f"waiting for player {names[0]}{others}" if names else ""
    step = steps[0]
    left = (step.steps - step.number) * step.seconds
    others = f"; {len(steps) - 1} more learn" if len(steps) > 1 else ""
    return f"player {step.player} learns: step {step.number} of {step.steps}, about {_duration(left)} left{others}"


def _duration(seconds: float) -> str:
    return str(timedelta(seconds=round(seconds)))
