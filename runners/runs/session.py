"""Plays an experiment, at once or from pause to pause, and writes its records and results."""

import contextlib
import math
import socket
from collections import deque
from collections.abc import Callable, Collection, Generator, Iterator, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, cast

import pyarrow as pa

from ...agents.garbage import release_freed_memory
from ...agents.metrics.finishing import Finishing
from ...agents.packing.saved_rows import sharing_rows
from ...agents.releases.secret import draws_secret_noise_in_play
from ...games import Game
from ...games.privacy import PrivacyError
from ...topology._support.phrases import error_text
from ..answers.columns import MOST_PLAYERS
from ..convergence.trace import Record
from ..engines.base import BaseEngine
from ..engines.checkpointing import (
    Checkpointing,
    Interrupted,
    LocalCheckpointing,
    RunStorage,
    remove_older_checkpoints,
    whole_checkpoints,
)
from ..engines.clocks import Clock
from ..engines.measurements import Measurements
from ..engines.observation import Observation, total_moves
from ..engines.pause import Pause, Resume, Wanted
from ..engines.published import NoBatchesError, PublishedBatches, read_published
from ..evaluation.outcome import Outcome
from ..experiments.experiment import Experiment, inputs_of
from ..experiments.files.loading import dump_experiment
from ..experiments.prepare import Prepared
from ..experiments.processes import threads_as_in_actors
from ..playing import Playthrough, Step
from ..scoring.examiner import MOST_COMPARED
from ..storage.atomic import write_whole
from ..storage.checkpoints import CheckpointError
from ..storage.credentials import without_credentials
from ..storage.directory import write_consent, write_format, write_note
from ..storage.growing_table import RecordsError, Tables, read_table
from ..storage.model_files import HeldState, store_model
from ..storage.paths import RunPath
from .continuing import require_same_run, require_whole_state
from .creation import record_input_files
from .directory import MODELS, PERSONAL_MODELS
from .driver_scores import keep_held_out_accuracies
from .interruption import interruptible
from .leaks import first_messages, measures_leak
from .length import position_of
from .optional_steps import OptionalSteps
from .provenance import ROWS_HASH, Request, requests_in, rows_hash
from .record_tables.record_schemas import SCHEMAS
from .record_tables.records import read_measurements, read_trace
from .recording.history import History
from .recording.recorder import Recorder
from .recording.snapshot import Lineage, Snapshot, detached
from .run import Run
from .samples import MOST_SHOWN
from .showing.introduction import introduce
from .showing.play_progress import showing_play
from .showing.progress import Progress
from .trackers import Observers, PlayerMetrics, open_observers
from .trained.personal import keep_personal
from .trained.stored_models import keep_models
from .writer import RunWriter

_RETURNED_ROWS = 20_000
"""About how many generated rows a large game returns per measurement. The search for relayed copies uses so many."""

_STOPPED = "stopped_at_checkpoint"


class Session:
    """Plays an experiment in a run directory that this process has locked; see `RunWriter.lock`.

    Checkpoints are saved periodically and when the process is asked to stop; see `interruptible`. After `restore`,
    `play` continues from the newest checkpoint. `advance` plays only up to a pause, and needs no directory.

    Arguments:
        ready: the experiment, as `prepare` returns it.
        run: the directory, or None until `move_to` is called.
        progress: the object that receives progress updates and warnings. It may be replaced between calls.
        abandon: a function that ends the process if a model blocks it after a stop signal; see `interruptible`.
        prints_answer: whether the caller prints the answer after play, so that the introduction need not repeat it.
        requests: the steps that will follow the play, if there is no directory to store them yet.
        start: the moment of another run from which this one continues, or None.

    Attributes:
        pause: where the run waits, or None before and during play.
    """

    def __init__(
        self,
        ready: Prepared,
        run: Run | None,
        progress: Progress,
        abandon: Callable[[], None] | None = None,
        *,
        prints_answer: bool = False,
        requests: Collection[Request] = (),
        start: Snapshot | None = None,
    ) -> None:
        self.ready = ready
        self._experiment = ready.experiment
        self._game = ready.game
        self._traits = ready.engine.traits
        self._run = run
        self.progress = progress
        self._abandon = abandon
        self._prints_answer = prints_answer
        self._requests = requests if run is None else requests_in(run.about)
        self._start = start
        self.lineage = Lineage() if run is None else Lineage.read(run.folder, run.about)
        # Actors save their own checkpoints, unless the run has to pause.
        self._pauses = self._traits.timing is not None and (self._traits.in_process or start is not None)
        self._checkpointing: Checkpointing[BaseEngine] | None = None
        self._resume: dict[str, Any] | None = None  # The result of `Checkpointing.restore`.
        self._saved_evaluation: Mapping[str, Any] = {}  # The state of the evaluation in that checkpoint.
        self._optional = OptionalSteps(self._say)  # It records refusals of the newest step's files, and of results.

        self._open = contextlib.ExitStack()  # What stays open between calls.
        self._recorder: Recorder | None = None
        self._steps: Playthrough | None = None
        self._stops: Iterator[Step | Pause] = iter(())
        self._observers: Observers | None = None
        self._last: Observation | None = None
        self._held: Mapping[str, Any] | None = None  # The checkpoint at `pause`, if no engine is there.
        self.pause: Pause | None = None

        # These last for one call.
        self._is_far_enough: Wanted | None = None
        self._stop_requested: Callable[[], bool] = bool
        self._show: Callable[[float, str], None] = lambda position, line: None
        if start is not None:
            self.lineage = start.lineage
            self._saved_evaluation = start.checkpoint["evaluation"]
            self._held = start.checkpoint
            self.pause = start.pause(self._game.players)

    @property
    def run(self) -> Run:
        """The run in its directory."""
        assert self._run is not None  # Only `advance` and `snapshot` do without.
        return self._run

    def move_to(self, run: Run) -> None:
        """Gives a directory to a session that has none. The next call writes everything that it has recorded."""
        self._run = run

    # --- stored runs --------------------------------------------------------------------------------------------------

    def restore(self, *, changed: Experiment | None) -> None:
        """Finds the newest intact checkpoint to resume from. If there is none, the run is played from the beginning.

        The method also records the user's consent to send metrics to the trackers that the experiment names.

        Arguments:
            changed: the experiment that replaces the stored one, for example because it has more moves, or None. It
                names the run's own devices, even if this session plays without them.

        Raises:
            CheckpointError: the checkpoint does not fit the experiment, or a branch has none.
            PrivacyError: the noise is secret, and the experiment was not loaded from the run, or steps of DP-SGD would
                be repeated.
            RunDirectoryError: the players have other rows than before.
        """
        require_same_run(self.run, self.ready)
        if changed is not None and self.run.ended:
            require_whole_state(self.run)
        folder = self.run.folder
        damage: list[str] = []
        self._pauses |= self._traits.timing is not None and bool(whole_checkpoints(folder).numbers())
        self._checkpointing = self._new_checkpointing()
        if self._checkpointing is not None:
            self._resume = self._checkpointing.restore(damage.append)
        if self._resume is not None:
            self._saved_evaluation = self._resume.pop("evaluation", None) or {}
        for warning in damage:
            self.progress.say(warning, warning=True)
        if self._resume is None or damage or not self.run.about.get(_STOPPED):
            self._require_repeatable_moves()
        if self._resume is None:
            if self.lineage.origin is not None:
                raise CheckpointError(f"{self.run.path} is a branch without an intact checkpoint; fork its game again")
            self.progress.say("there is no checkpoint to resume from, so the run starts from the beginning")
        write_format(folder)
        if ROWS_HASH not in self.run.about:
            write_note(folder, ROWS_HASH, rows_hash(self._game))
        if changed is not None:
            # Otherwise a stop here would leave the old results for the new length.
            RunWriter(self.run).mark_incomplete()
            write_whole(folder / "experiment.yaml", without_credentials(dump_experiment(changed)).encode())
        write_consent(folder)
        record_input_files(self.run, self._experiment)

    def conclude(self) -> Outcome:
        """Rebuilds the outcome of a fully played run from its records, and writes the missing results.

        The rebuilt outcome lacks what the records do not store: the reasons for which messages were rejected, the
        scores of senders, and the generated rows that the quality report and the search for copies need.

        Raises:
            RecordsError: the records end before the run does.
        """
        require_same_run(self.run, self.ready)
        steps = self._playthrough(self.ready.engine, self.run.records)
        if not steps.ended:
            where = self.run.path
            raise RecordsError(
                f"the records in {where} end before the run does; continue with: nashgossip resume {where}"
            )
        outcome = self._write_results(steps)
        RunWriter(self.run).save()
        if self.run._incomplete:
            remedy = f"nashgossip resume {self.run.path}"
            self.progress.say(f"the records hold no models or generated rows; if any are missing, run: {remedy}")
        return outcome

    def _require_repeatable_moves(self) -> None:
        if draws_secret_noise_in_play(self._game):
            raise PrivacyError(
                f"the run in {self.run.path} has played beyond its last intact checkpoint, and to repeat these steps "
                "of DP-SGD with new secret noise would exceed ε; start a new run, which spends ε again"
            )

    # --- play ---------------------------------------------------------------------------------------------------------

    def play(self) -> Outcome:
        """Plays the run to its end, and writes its results.

        The results are written before the observers are closed, so that a failing observer cannot prevent the writing.
        If the storage refuses a result or a model, the others are still written, and the run stays marked as
        incomplete. Resuming it then plays its end again.

        Raises:
            ModelError: a model failed.
            Interrupted: the process was asked to stop, and a checkpoint was saved.
            OSError: records cannot be written, for example on a full disk. The run can be resumed later.
            StorageError: the run is at a URL that is not writable.
        """
        files = RunWriter(self.run)
        with contextlib.ExitStack() as stack:
            stack.callback(files.save)
            stack.enter_context(self._open)
            stack.enter_context(self._playing())
            stack.enter_context(self._noting_stop())  # A failure before this point has repeated no move.
            assert self._steps is not None
            assert self._recorder is not None
            assert self._observers is not None
            try:
                if self._steps.ended and self._last is None and self._checkpointing is not None:
                    with sharing_rows():
                        self._last = self._steps._observe_end()  # The records are complete, but do not hold the models.
                    self._recorder.keep_samples(self._last)
                self._play_until(None)
            finally:
                with self._optional.attempt("the published batches are lost"):
                    self._recorder.save_published()

            self._keep_models(self._last)
            outcome = self._write_results(self._steps)
            if not self._optional.refused:
                files.mark_complete()
                with self._optional.attempt("older checkpoints were not removed"):
                    for place in {self.run.folder, self.run.path}:  # Actors write directly to a URL.
                        remove_older_checkpoints(place)
            self._observers.close(outcome)
            return outcome

    @contextlib.contextmanager
    def advancing(self) -> Iterator[Callable[[Wanted], None]]:
        """Yields a function that plays up to the next pause that its argument wants, or else to the end of the run.

        That function raises the errors of `play`. The run can continue only after `Interrupted`.
        """
        self._pauses = True
        with self._playing():
            yield self._play_until

    def close(self) -> None:
        """Saves a run that waits if it has a directory, ends its engine, and closes its records."""
        with self._open, self._optional.attempt("the paused game was not saved"):
            if self.pause is not None and self._checkpointing is not None:
                self._save(self.pause)

    @contextlib.contextmanager
    def _playing(self) -> Iterator[None]:
        """Sets this process up for play in the block, and begins whatever has not begun."""
        with contextlib.ExitStack() as stack:
            stack.enter_context(threads_as_in_actors(self._experiment))
            stack.enter_context(inputs_of(self._experiment).naming_places())  # Pretrained models are loaded in play.
            recorder = self._recorder or self._new_recorder()
            opens_files = self._run is not None and self._observers is None
            if opens_files:
                self._open_files(recorder)
            saves = self._pauses or self._checkpointing is not None
            self._stop_requested = stack.enter_context(interruptible(self._say, saves=saves, abandon=self._abandon))
            steps = self._steps or self._begin(recorder)
            if opens_files:
                self._store_beginning(steps)
            players = len(self._game.players)
            self._show = stack.enter_context(showing_play(self.progress, self._experiment.play, players))
            yield

    def _play_until(self, is_far_enough: Wanted | None) -> None:
        """Plays and records steps up to a pause that is far enough. With None, it plays to the end."""
        if self._steps is not None and self._steps.ended:
            return
        self._is_far_enough = is_far_enough
        self.pause = self._held = None
        with sharing_rows():  # Neither checkpoints nor final states need copies of messages.
            for stop in self._stops:
                if isinstance(stop, Step):
                    self._record(stop)
                elif self._waits_at(stop):
                    return

    def _is_wanted(self, pause: Pause) -> bool:
        is_far_enough = self._is_far_enough is not None and self._is_far_enough(pause)
        return is_far_enough or self._must_save(pause) or pause.is_last or self._stop_requested()

    def _must_save(self, pause: Pause) -> bool:
        checkpointing = self._checkpointing
        if not isinstance(checkpointing, LocalCheckpointing):
            return False
        return pause.is_last or checkpointing.is_due or self._stop_requested()

    def _waits_at(self, pause: Pause) -> bool:
        """Saves a checkpoint if one is due, and returns whether the caller gets the run at this pause."""
        if pause.is_last and self._is_far_enough is not None:
            # The last observation ends the engine, so forks and inspections need the state before it.
            self._held = detached(self._checkpoint(pause))
            self.pause = Pause.of_state(self._held["play"], self._game.players, pause.simulated_time, is_last=True)
        is_stopped = self._stop_requested()
        if self._must_save(pause):
            self._save(pause)
        if is_stopped and not (pause.is_last and self._is_far_enough is not None):
            self.pause = pause
            raise Interrupted
        if pause.is_last or self._is_far_enough is None or not self._is_far_enough(pause):
            return False
        self.pause = pause
        return True

    def _record(self, step: Step) -> None:
        assert self._recorder is not None
        self._last = step.observed
        self._optional.refused = False  # Resuming cannot restore the images of earlier steps.
        for change in step.changes:
            self.progress.say(change.sentence)
        self._recorder.write(step)
        if self._observers is not None:
            self._observers.on_step(step)
        record = step.record
        position = position_of(self._experiment.play, record.time, record.simulated_time)
        self._show(position, _record_line(record, Clock.of(self.ready.engine)))
        release_freed_memory()

    def _say(self, sentence: str, *, warning: bool = False) -> None:
        self.progress.say(sentence, warning=warning)

    # --- checkpoints --------------------------------------------------------------------------------------------------

    def snapshot(self) -> Snapshot:
        """Returns the run at its `pause`, which later play does not change."""
        if self._recorder is None:
            return cast("Snapshot", self._start)
        assert self.pause is not None
        assert self._steps is not None
        with sharing_rows():
            checkpoint = self._held or detached(self._checkpoint(self.pause))
        history = self._recorder.history().until(checkpoint["rows"], checkpoint["play"]["observed"])
        return Snapshot(checkpoint, history, self.lineage, self._steps._before)

    def table(self, name: str) -> pa.Table | None:
        """Returns a record table so far, or None if it has no rows."""
        tables = cast("Snapshot", self._start).history.tables if self._recorder is None else self._recorder.tables
        return read_table(tables, name, SCHEMAS[name])

    @property
    def ended(self) -> bool:
        """Whether all moves are made."""
        if self.pause is None:
            return False
        at_limit = (self.pause.simulated_time or 0.0) >= (self._traits.time_limit or math.inf)
        return self.pause.is_last or at_limit or self.pause.time >= self._experiment.play.moves

    def _checkpoint(self, pause: Pause) -> dict[str, Any]:
        assert self._recorder is not None
        state = pause.state()  # On Ray, this also collects the published batches.
        times = {"time": pause.time, "simulated_time": pause.simulated_time}
        return {"play": state, **times, "rows": self._recorder.flush(), "evaluation": self._evaluation()}

    def _save(self, pause: Pause) -> None:
        assert isinstance(self._checkpointing, LocalCheckpointing)
        number = int(pause.time / min(self._experiment.play.every or 1.0, 1.0))  # It grows with every pause.
        self._checkpointing.save(lambda: self._held or self._checkpoint(pause), number)

    def _new_checkpointing(self) -> Checkpointing[BaseEngine] | None:
        storage = storage_of(self._experiment, self.run, self._evaluation)
        engine = self.ready.engine
        return LocalCheckpointing(storage, engine) if self._pauses else engine.checkpointing(storage)

    def _evaluation(self) -> dict[str, Any]:
        """Returns the state of the evaluation for a checkpoint, with the trace if the records cannot restore it."""
        if self._steps is None:
            return {}
        has_player_records = self._traits.has_states or len(self._game.players) <= MOST_PLAYERS
        return self._steps._state(with_trace=not has_player_records)

    @contextlib.contextmanager
    def _noting_stop(self) -> Iterator[None]:
        """Records in the run whether play has stopped at its newest checkpoint, so that no move would be repeated."""
        if not draws_secret_noise_in_play(self._game):
            yield
            return
        write_note(self.run.folder, _STOPPED, False)
        RunWriter(self.run).save()
        try:
            yield
        except Interrupted:
            write_note(self.run.folder, _STOPPED, True)
            raise

    # --- the beginning ------------------------------------------------------------------------------------------------

    def _new_recorder(self) -> Recorder:
        """Introduces a new or resumed run to the user, and returns the recorder with any history of another run."""
        has_leak = measures_leak(self._requests, self._experiment)
        if self._start is None:
            path = Path("RUN") if self._run is None else self._run.path
            introduce(self.ready, path, self.progress, measures_leak=has_leak, prints_answer=self._prints_answer)
        settings = self._experiment.audit
        published = None
        if isinstance(self._game, Game) and settings.batches:
            published = PublishedBatches.of(self._game, settings.batches, settings.stride)
        elif isinstance(self._game, Game) and has_leak:
            published = first_messages(self._game, partial(self._say, warning=True))
        history = History() if self._start is None else self._start.history
        if published is not None and self._resume is not None:
            with contextlib.suppress(NoBatchesError):
                history = History(published=tuple(read_published(self.run.folder, cast("Game", self._game))))
        self._recorder = Recorder(self.ready, self._optional, published, history)
        return self._recorder

    def _open_files(self, recorder: Recorder) -> None:
        """Makes the directory ready for play. For a resumed run, the checkpoint determines which records it keeps."""
        files = RunWriter(self.run)
        files.mark_incomplete()
        files.reopen(anew=self._resume is None)
        self.lineage.write(self.run.folder)
        files.write_outages(self.ready.engine)
        if self.ready.schema_draft is not None:
            files.write_schema_draft(self.ready.schema_draft.text)
        files.write_preprocessors(self.ready.preprocessors, self._game)
        recorder.move_to(self.run.folder, **(self._resume or {}))
        self._open.callback(recorder.close)
        self._checkpointing = self._checkpointing or self._new_checkpointing()

    def _begin(self, recorder: Recorder) -> Playthrough:
        """Sets the engine up to save checkpoints and to collect published batches. It starts with the first step."""
        engine = self.ready.engine
        checkpointing = self._checkpointing
        if checkpointing is not None and not self._pauses:
            engine = checkpointing.engine(recorder.flush, self._stop_requested)
        engine = engine.with_outputs(recorder.published, self._say)
        continues = self._resume is not None or self._start is not None
        self._steps = steps = self._playthrough(engine, recorder.tables if continues else {})
        if self._saved_evaluation:
            steps._load(self._saved_evaluation)
        resume: Resume | None = checkpointing.resume if isinstance(checkpointing, LocalCheckpointing) else None
        if self._start is not None:
            steps._before = self._start.first_samples
            resume = partial([detached(self._start.checkpoint["play"])].pop)  # The engine frees it once it is loaded.
        self._stops = steps._with_pauses(self._is_wanted, resume) if self._pauses else steps._steps()
        self._open.callback(cast("Generator[Any]", self._stops).close)
        return steps

    def _store_beginning(self, steps: Playthrough) -> None:
        """Writes the prediction and the state of a run that has paused before, and opens the observers."""
        players = self._game.players
        RunWriter(self.run).write_prediction(steps.prediction, players)
        if self.pause is not None:
            self._save(self.pause)
        RunWriter(self.run).save()
        metrics = []
        name = steps._engine.traits.ray_run
        if name is not None and self._experiment.cluster.metrics and isinstance(self._game, Game):
            metrics.append(PlayerMetrics(name, players))
        self._observers = self._open.enter_context(open_observers(self._experiment, self.run.path, players, metrics))

    def _playthrough(self, engine: BaseEngine, tables: Tables) -> Playthrough:
        """Returns the `Playthrough` that yields the steps after the records and measurements in `tables`."""

        def history() -> Iterator[Record]:
            with contextlib.suppress(FileNotFoundError):  # The run was killed before its first record.
                yield from read_trace(tables, [str(player) for player in self._game.players])

        return Playthrough(
            self._game,
            engine,
            seed=self._experiment.seed,
            moves=self._experiment.play.moves,
            measurements=measurements_for(self.ready, None if self._run is None else self._run.path),
            examiner=self.ready.examiner,
            keep_states=self._traits.has_states and self._experiment.data.where == "driver",
            history=() if "trace" in self._saved_evaluation else history(),
            earlier_measurements=read_measurements(tables),
            cares_about=self._experiment.cares_about,
            _is_checked=True,
            _origin=self.lineage.origin,
        )

    # --- the end ------------------------------------------------------------------------------------------------------

    def _keep_models(self, last: Observation | None) -> None:
        if last is None or self._experiment.data.where != "driver":  # Remote models may hold private rows.
            return
        with self._optional.attempt("no rows can be generated from the models of this run"):
            keep_models(self.run.folder, self._game, last, self._experiment.seed)
        with self._optional.attempt("the personal models of this run cannot be loaded"):
            keep_personal(self.run.folder, self._game, last)
        with self._optional.attempt("the accuracy on held-out rows is missing"):
            keep_held_out_accuracies(self.run, self.ready, last)

    def _write_results(self, steps: Playthrough) -> Outcome:
        outcome = steps.outcome()
        for name, error in RunWriter(self.run).write_results(outcome).items():
            self._optional.refused |= isinstance(error, OSError)
            self.progress.say(f"{name} cannot be written: {error_text(error)}", warning=True)
        return outcome


def storage_of(experiment: Experiment, run: Run, evaluation: Callable[[], dict[str, Any]] = dict) -> RunStorage:
    """Returns the places and settings of the checkpoints in a run directory. `evaluation` is as for `RunStorage`."""
    return RunStorage(
        name=experiment.name,
        moves=experiment.play.moves,
        interval=experiment.play.checkpoint_seconds,
        folder=run.folder,
        path=run.path,
        upload=RunWriter(run).save,
        last_totals=partial(_last_totals, run),
        evaluation=evaluation,
    )


def measurements_for(ready: Prepared, run: RunPath | None) -> Measurements:
    """Returns the measurements of an experiment that is played into the directory `run`, if it has one yet."""
    finishing = Finishing()
    if run is None:
        finishing = Finishing(store_generator=HeldState, store_personal=HeldState)
    elif ready.experiment.data.where == "driver":  # Remote models may hold private rows.
        finishing = Finishing(
            store_generator=partial(store_model, run.absolute() / MODELS, index_host=socket.gethostname()),
            store_personal=partial(store_model, run.absolute() / PERSONAL_MODELS, index_host=socket.gethostname()),
        )
    examiner = ready.examiner
    # An evaluation classifier exists only in the driver, and needs all rows.
    if examiner is not None and examiner.references is None and len(examiner.game.specs) > MOST_COMPARED:
        private_rows = max(1, sum(spec.rows for spec in examiner.game.specs.values()))
        finishing = replace(finishing, returned=_RETURNED_ROWS / private_rows, shown=MOST_SHOWN, label=examiner.label)
    return replace(ready.measurements, _finishing=finishing)


def _last_totals(run: Run) -> dict[str, Any]:
    """Returns the move and message counts in a run's last record, or an empty dictionary if it has no record."""
    with contextlib.suppress(FileNotFoundError):
        for last in deque(read_trace(run.records), maxlen=1):
            names = ("time", "seconds", "messages", "bytes", "undelivered")
            heard = [{**view.received, "rejected": sum(view.rejected.values())} for view in last.players]
            totals: dict[str, Any] = {name: getattr(last, name) for name in names}
            return totals | {"moves": [view.moves for view in last.players], "heard": heard}
    return {}


def _record_line(record: Record, clock: Clock) -> str:
    speed = total_moves(record.players) / max(record.seconds, 1e-9)
    style = ",.0f" if speed >= 10 else ".2g"
    parts = [f"{speed:{style}} moves/s"]
    if record.simulated_time is not None:
        parts.append(f"simulated {clock.duration(record.simulated_time)}")
    if record.nash_gap is not None:
        parts.append(f"largest regret {record.nash_gap:.3g}")
    return ", ".join(parts)
