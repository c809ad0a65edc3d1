"""Plays an experiment in its run directory, and writes its records and results."""

import contextlib
from collections import deque
from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from functools import partial
from typing import Any

from ...agents.metrics.finishing import Finishing
from ...agents.personal.trial_fit import require_fit
from ...agents.releases import draws_secret_noise_in_play
from ...agents.saved_rows import sharing_rows
from ...games import Game
from ...games.privacy import PrivacyError
from ...games.training_weights import filters_rows
from ...topology._support.phrases import error_text
from ..answers.columns import MOST_PLAYERS, metric_names
from ..convergence.reference.choice import judged_without_equilibrium
from ..convergence.reference.costs import has_hostile, has_private
from ..convergence.trace import Record
from ..engines.base import BaseEngine
from ..engines.checkpointing import Checkpointing, Interrupted, RunStorage
from ..engines.clocks import Clock
from ..engines.measurements import Measurements
from ..engines.observation import Observation, PlayerArrays, mean_column, total_moves
from ..engines.published import NoBatchesError, PublishedBatches, read_published
from ..evaluation.outcome import Outcome
from ..experiments.conditions import ignored_in, stand_in_warning
from ..experiments.experiment import Experiment, inputs_of, releases_folder
from ..experiments.files.code_record import record_encoders
from ..experiments.files.hub_record import record_revisions
from ..experiments.files.input_record import record_inputs
from ..experiments.files.loading import (
    dump_experiment,
)
from ..experiments.files.overwriting import check_directory
from ..experiments.prepare import Prepared
from ..experiments.processes import threads_as_in_actors
from ..experiments.sections.model.devices import require_devices
from ..playing import Playthrough
from ..scoring.examiner import MOST_COMPARED
from ..storage.atomic import write_whole
from ..storage.credentials import without_credentials
from ..storage.directory import write_consent, write_format, write_note
from ..storage.growing_table import RecordsError
from ..storage.model_files import store_model
from ..storage.paths import RunPath
from .continuing import require_same_rows, require_same_texts
from .directory import MODELS, PERSONAL_MODELS
from .driver_scores import keep_held_out_accuracies
from .interruption import interruptible
from .introduction import introduce
from .leaks import first_messages, measures_leak
from .length import position_of
from .optional_steps import OptionalSteps
from .play_progress import showing_play
from .progress import Progress
from .provenance import ROWS_HASH, Request, rows_hash
from .record_tables.record_writer import RecordWriter
from .record_tables.records import read_measurements, read_trace
from .run import Run
from .samples import MOST_SHOWN, draw_sheet, write_sheet
from .story import AnimationRecorder
from .trackers import Observer, PlayerMetrics, open_observers
from .trained.personal import keep_personal
from .trained.stored_models import keep_models
from .writer import RunWriter

_RETURNED_ROWS = 20_000
"""About how many generated rows a large game returns per measurement. The search for relayed copies uses so many."""

_STOPPED = "stopped_at_checkpoint"

_MOST_MEANS = 100_000
"""The largest number of mean parameters, of all players together, that a record without errors stores."""


@contextlib.contextmanager
def new_run(ready: Prepared, out: RunPath | str | None, requests: Collection[Request] = ()) -> Iterator[Run]:
    """Creates and locks a run directory, and writes the description of the experiment into it.

    The directory is `out`. If `out` is None, a new directory is created in `runs`. The directory is removed if the run
    fails before its first record, unless it holds releases with secret noise.
    """
    if isinstance(ready.game, Game):
        require_fit(ready.game)
        ready.engine._draw_releases(ready.game)  # A model that cannot make one fails before there is a directory.
    run = Run(out) if out is not None else Run.fresh(ready.experiment.name)
    writer = RunWriter(run)
    with writer.lock():
        text = without_credentials(dump_experiment(ready.experiment))
        ignored = [*ignored_in(ready.review).values(), stand_in_warning(ready.experiment)]
        clock = Clock.of(ready.engine)
        writer.describe(
            text,
            ready.game,
            ready.experiment.seed,
            ignored=list(filter(None, ignored)),
            clock=clock,
            requests=requests,
            left_out=ready.derived.left_out,
        )
        try:
            record_encoders(run.folder, ready.experiment)
            _record_inputs(run, ready.experiment)
            record_revisions(run.folder, ready.experiment)
            yield run
        except BaseException:
            writer.discard()
            raise


class Session:
    """Plays an experiment in a run directory that this process has locked; see `RunWriter.lock`.

    Checkpoints are saved periodically and when the process is asked to stop; see `interruptible`. After `restore`,
    `play` continues from the newest checkpoint.

    Arguments:
        ready: the experiment, as `prepare` returns it.
        progress: the object that receives progress updates and warnings.
        abandon: a function that ends the process if a model blocks it after a stop signal; see `interruptible`.
        prints_answer: whether the caller prints the answer after play, so that the introduction need not repeat it.
    """

    def __init__(
        self,
        ready: Prepared,
        run: Run,
        progress: Progress,
        abandon: Callable[[], None] | None = None,
        *,
        prints_answer: bool = False,
    ) -> None:
        self.ready = ready
        self._experiment = ready.experiment
        self._game = ready.game
        self._traits = ready.engine.traits
        self.run = run
        self._files = RunWriter(run)
        self.progress = progress
        self._abandon = abandon
        self._prints_answer = prints_answer
        self._steps: Playthrough | None = None  # The run, while it is played.
        self._checkpointing = checkpointing_of(ready.experiment, run, ready.engine, self._evaluation)
        self._resume: dict[str, Any] | None = None  # The result of `Checkpointing.restore`.
        self._saved_evaluation: dict[str, Any] = {}  # The state of the evaluation in that checkpoint.
        self._optional = OptionalSteps(progress)  # It records refusals of the newest step's files, and of results.

    def restore(self, *, changed: bool) -> None:
        """Finds the newest intact checkpoint to resume from. If there is none, the run is played from the beginning.

        The method also records the user's consent to send metrics to the trackers that the experiment names.

        Arguments:
            changed: whether the experiment differs from the stored experiment, for example because it has more moves.
                If so, the stored experiment is replaced.

        Raises:
            CheckpointError: the checkpoint does not fit the experiment.
            PrivacyError: the noise is secret, and the experiment was not loaded from the run, or steps of DP-SGD would
                be repeated.
            RunDirectoryError: the players have other rows than before.
        """
        self._require_same_run()
        require_same_texts(self.run, self.ready.preprocessors)
        if self._traits.in_process:
            require_devices(self._experiment)
        folder = self.run.folder
        damage: list[str] = []
        if self._checkpointing is not None:
            self._resume = self._checkpointing.restore(damage.append)
        if self._resume is not None:
            self._saved_evaluation = self._resume.pop("evaluation", None) or {}
        for warning in damage:
            self.progress.say(warning, warning=True)
        if self._resume is None or damage or not self.run.about.get(_STOPPED):
            self._require_repeatable_moves()
        if self._resume is None:
            self.progress.say("there is no checkpoint to resume from, so the run starts from the beginning")
        write_format(folder)
        if ROWS_HASH not in self.run.about:
            write_note(folder, ROWS_HASH, rows_hash(self._game))
        if changed:
            self._files.mark_incomplete()  # Otherwise a stop here would leave the old results for the new length.
            write_whole(folder / "experiment.yaml", without_credentials(dump_experiment(self._experiment)).encode())
        write_consent(folder)
        _record_inputs(self.run, self._experiment)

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
        with contextlib.ExitStack() as stack:
            stack.callback(self._files.save)
            stack.enter_context(threads_as_in_actors(self._experiment))
            stack.enter_context(
                inputs_of(self._experiment).naming_places()
            )  # Pretrained models are loaded during play.
            published = self._published()
            self._begin()
            stack.enter_context(self._noting_stop())

            writer = stack.enter_context(self._record_writer())
            saves = self._checkpointing is not None
            stop_requested = stack.enter_context(interruptible(self.progress.say, saves=saves, abandon=self._abandon))

            engine = self._engine(writer, published, stop_requested)
            steps = stack.enter_context(self._playing(engine))
            self._files.write_prediction(steps.prediction, self._game.players)
            self._files.save()

            players = self._game.players
            metrics = []
            if engine.traits.ray_run is not None and self._experiment.cluster.metrics and isinstance(self._game, Game):
                metrics.append(PlayerMetrics(engine.traits.ray_run, players))
            observers = stack.enter_context(open_observers(self._experiment, self.run.path, players, metrics))
            show = stack.enter_context(showing_play(self.progress, self._experiment.play, len(players)))
            try:
                with sharing_rows():  # The final states need no copies of messages, as only their models are stored.
                    last = self._record(steps, writer, observers, show)
            finally:
                if published is not None:
                    with self._optional.attempt("the published batches are lost"):
                        published.save(self.run.folder)

            self._keep_models(last)
            outcome = self._write_results(steps)
            if not self._optional.refused:
                self._files.mark_complete()
            observers.close(outcome)
            return outcome

    def conclude(self) -> Outcome:
        """Rebuilds the outcome of a fully played run from its records, and writes the missing results.

        The rebuilt outcome lacks what the records do not store: the reasons for which messages were rejected, the
        scores of senders, and the generated rows that the quality report and the search for copies need.

        Raises:
            RecordsError: the records end before the run does.
        """
        self._require_same_run()
        steps = self._playthrough(self.ready.engine, resumed=True)
        if not steps.ended:
            where = self.run.path
            raise RecordsError(
                f"the records in {where} end before the run does; continue with: nashgossip resume {where}"
            )
        outcome = self._write_results(steps)
        self._files.save()
        if self.run._incomplete:
            remedy = f"nashgossip resume {self.run.path}"
            self.progress.say(f"the records hold no models or generated rows; if any are missing, run: {remedy}")
        return outcome

    def _require_same_run(self) -> None:
        if (
            self._experiment.privacy.has_secret_noise
            and releases_folder(self._experiment) != self.run.folder.absolute()
        ):
            raise PrivacyError(
                f"the run in {self.run.path} has secret noise, but its experiment was prepared with new releases; "
                "prepare `Run.experiment` instead"
            )
        require_same_rows(self.run, self._game)
        check_directory(self.run.folder, inputs_of(self._experiment).entries)

    def _require_repeatable_moves(self) -> None:
        if draws_secret_noise_in_play(self._game):
            raise PrivacyError(
                f"the run in {self.run.path} has played beyond its last intact checkpoint, and to repeat these steps "
                "of DP-SGD with new secret noise would exceed ε; start a new run, which spends ε again"
            )

    @contextlib.contextmanager
    def _noting_stop(self) -> Iterator[None]:
        """Records in the run whether play has stopped at its newest checkpoint, so that no move would be repeated."""
        if not draws_secret_noise_in_play(self._game):
            yield
            return
        write_note(self.run.folder, _STOPPED, False)
        self._files.save()
        try:
            yield
        except Interrupted:
            write_note(self.run.folder, _STOPPED, True)
            raise

    def _begin(self) -> None:
        """Makes the directory ready for play, and introduces the experiment to the user."""
        self._files.mark_incomplete()
        self._files.reopen(anew=self._resume is None)
        self._files.write_outages(self.ready.engine)
        if self.ready.schema_draft is not None:
            self._files.write_schema_draft(self.ready.schema_draft.text)
        introduce(
            self.ready,
            self.run.path,
            self.progress,
            measures_leak=measures_leak(self.run, self._experiment),
            prints_answer=self._prints_answer,
        )
        self._files.write_preprocessors(self.ready.preprocessors, self._game)

    def _record_writer(self) -> RecordWriter:
        """Opens the record tables. For a resumed run, the checkpoint determines which rows they keep."""
        return RecordWriter(
            self.run.records,
            self._game.players,
            timed=self._traits.wall_clock,
            hostile=has_hostile(self._game),
            private=has_private(self._game),
            metrics=metric_names(self._game),
            means=isinstance(self._game, Game),
            **(self._resume or {}),
        )

    def _engine(
        self, writer: RecordWriter, published: PublishedBatches | None, stop_requested: Callable[[], bool]
    ) -> BaseEngine:
        """Returns the experiment's engine, set up to save checkpoints and to collect published batches."""

        def flush() -> dict[str, int]:
            if published is not None:
                published.save(self.run.folder)
            return writer.flush()

        checkpointing = self._checkpointing
        engine = self.ready.engine if checkpointing is None else checkpointing.engine(flush, stop_requested)
        return engine.with_outputs(published, self.progress.say)

    @contextlib.contextmanager
    def _playing(self, engine: BaseEngine) -> Iterator[Playthrough]:
        """Yields the remaining steps. Checkpoints that are saved in the block include the state of their evaluation."""
        self._steps = self._playthrough(engine, resumed=self._resume is not None)
        try:
            if evaluation := self._saved_evaluation:
                self._steps._load(evaluation)
            yield self._steps
        finally:
            self._steps = None

    def _playthrough(self, engine: BaseEngine, *, resumed: bool) -> Playthrough:
        """Returns the `Playthrough` that yields the remaining steps of the run.

        If `resumed` is set, it continues from the stored records and measurements.
        """

        def history() -> Iterator[Record]:
            with contextlib.suppress(FileNotFoundError):  # The run was killed before its first record.
                yield from read_trace(self.run.records, [str(player) for player in self._game.players])

        in_checkpoint = "trace" in self._saved_evaluation
        return replace(self.ready, engine=engine).playthrough(
            measurements=measurements_for(self.ready, self.run.path),
            keep_states=self._traits.has_states and self._experiment.data.where == "driver",
            history=history() if resumed and not in_checkpoint else (),
            earlier_measurements=read_measurements(self.run.records) if resumed else (),
        )

    def _evaluation(self) -> dict[str, Any]:
        """Returns the state of the evaluation for a checkpoint, with the trace if the records cannot restore it."""
        if self._steps is None:
            return {}
        has_player_records = self._traits.has_states or len(self._game.players) <= MOST_PLAYERS
        return self._steps._state(with_trace=not has_player_records)

    def _stores_means(self, record: Record) -> bool:
        """Returns whether a record's mean parameters are stored, because convergence is tested on them on resuming."""
        if self._experiment.data.where != "driver":  # Remote models may reveal private rows.
            return False
        if isinstance(record.players, PlayerArrays) or not isinstance(self._game, Game):
            return False
        if record.errors is not None and not filters_rows(self._game):
            return False
        return sum(means.size for _, means in mean_column(record.players).groups()) <= _MOST_MEANS

    def _record(
        self, steps: Playthrough, writer: RecordWriter, observers: Observer, show: Callable[[float, str], None]
    ) -> Observation | None:
        """Plays the steps, writes their records, images and texts, and returns the last observation."""
        if steps.ended and self._checkpointing is not None:
            end = steps._observe_end()  # The records are complete, but do not hold the models.
            self._keep_samples(end)
            return end
        animation = AnimationRecorder(self._game, self.ready.examiner, self._experiment.play.moves, self.run.folder)
        observed = None
        clock = Clock.of(self.ready.engine)
        changing_weights = isinstance(self._game, Game) and judged_without_equilibrium(self._game)
        for step in steps._steps():
            observed = step.observed
            self._optional.refused = False  # Resuming cannot restore the images of earlier steps.
            for change in step.changes:
                self.progress.say(change.sentence)
            writer.write(step.record, means=changing_weights or self._stores_means(step.record))
            if step.measurement is not None:
                writer.write_measurement(step.measurement)
            if observed.samples:
                self._keep_samples(observed)
            position = position_of(self._experiment.play, step.record.time, step.record.simulated_time)
            with self._optional.attempt("a frame of the animation is missing"):
                animation.add(observed, last=position >= self._experiment.play.moves)
            observers.on_step(step)
            show(position, _record_line(step.record, clock))
        return observed

    def _keep_samples(self, observed: Observation) -> None:
        """Writes the images and texts that players generated for a measurement."""
        examiner = self.ready.examiner
        with self._optional.attempt(f"the sheet of samples at time {observed.time:g} is missing"):
            if (sheet := draw_sheet(observed.time, observed.samples, examiner)) is not None:
                write_sheet(sheet, self.run.folder)
        with self._optional.attempt("the generated texts were not saved"):
            self._files.keep_written(observed.time, observed.samples, examiner)

    def _keep_models(self, last: Observation | None) -> None:
        if last is None or self._experiment.data.where != "driver":  # Remote models may hold private rows.
            return
        with self._optional.attempt("no rows can be generated from the models of this run"):
            keep_models(self.run.folder, self._game, last)
        with self._optional.attempt("the personal models of this run cannot be loaded"):
            keep_personal(self.run.folder, self._game, last)
        with self._optional.attempt("the accuracy on held-out rows is missing"):
            keep_held_out_accuracies(self.run, self.ready, last)

    def _write_results(self, steps: Playthrough) -> Outcome:
        outcome = steps.outcome()
        for name, error in self._files.write_results(outcome).items():
            self._optional.refused |= isinstance(error, OSError)
            self.progress.say(f"{name} cannot be written: {error_text(error)}", warning=True)
        return outcome

    def _published(self) -> PublishedBatches | None:
        """Returns the archive that collects published batches for an audit, or None if the run keeps no batches.

        For a resumed run, the archive already holds the batches from before the interruption.
        """
        settings = self._experiment.audit
        if not isinstance(self._game, Game):
            return None
        if settings.batches:
            published = PublishedBatches.of(self._game, settings.batches, settings.stride)
        elif measures_leak(self.run, self._experiment):
            published = first_messages(self._game, partial(self.progress.say, warning=True))
        else:
            return None
        if self._resume is not None:
            with contextlib.suppress(NoBatchesError):
                published.merge(read_published(self.run.folder, self._game))
        return published


def checkpointing_of(
    experiment: Experiment, run: Run, engine: BaseEngine, evaluation: Callable[[], dict[str, Any]] = dict
) -> Checkpointing[BaseEngine] | None:
    """Returns the object that saves and restores an engine's checkpoints in a run directory.

    The result is None if the engine saves no checkpoints. `evaluation` is as for `RunStorage`.
    """
    storage = RunStorage(
        name=experiment.name,
        moves=experiment.play.moves,
        interval=experiment.play.checkpoint_seconds,
        folder=run.folder,
        path=run.path,
        upload=RunWriter(run).save,
        last_totals=partial(_last_totals, run),
        evaluation=evaluation,
    )
    return engine.checkpointing(storage)


def measurements_for(ready: Prepared, run: RunPath) -> Measurements:
    """Returns the measurements of an experiment that is played into the directory `run`."""
    finishing = Finishing()
    if ready.experiment.data.where == "driver":  # Remote models may hold private rows.
        finishing = Finishing(
            store_generator=partial(store_model, run.absolute() / MODELS),
            store_personal=partial(store_model, run.absolute() / PERSONAL_MODELS),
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


def _record_inputs(run: Run, experiment: Experiment) -> None:
    """Records the input files of the experiment in the run directory.

    With `data.where: players`, the driver does not read the data files, not even to compute a checksum.
    """
    remote = ("data.", "model.") if experiment.data.where == "players" else ()
    entries = inputs_of(experiment).entries
    record_inputs(run.folder, [replace(e, role="unchecked") if e.key.startswith(remote) else e for e in entries])


def _record_line(record: Record, clock: Clock) -> str:
    speed = total_moves(record.players) / max(record.seconds, 1e-9)
    style = ",.0f" if speed >= 10 else ".2g"
    parts = [f"{speed:{style}} moves/s"]
    if record.simulated_time is not None:
        parts.append(f"simulated {clock.duration(record.simulated_time)}")
    if record.nash_gap is not None:
        parts.append(f"largest regret {record.nash_gap:.3g}")
    return ", ".join(parts)
