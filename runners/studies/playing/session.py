"""Tunes and plays a study whose directory is ready, and stores each trial as it ends."""

import time
from collections.abc import Callable, Generator, Mapping
from contextlib import closing
from dataclasses import dataclass, field
from typing import Any, final

from ...experiments.conditions import ignored_in
from ...experiments.derived.notice import log_note
from ...experiments.files.input_record import record_inputs
from ...runs.progress import in_notebook, optional_display
from ...storage.paths import RunPath
from ..checks.study_checks import StudyChecks
from ..columns.trial_results import FAILED, Result
from ..directory import (
    METRIC_CODE,
    REVIEW,
    TUNING_FOLDER,
    finished_trials,
    read_tuning,
    write_tables,
    write_trial,
    write_tuning,
)
from ..log import warn
from ..planning.plans import Plans
from ..planning.trials import Trial
from ..results import Study
from ..reuse.reconciling import Reconciled
from ..reuse.sources import SOURCES
from ..tuning.choice import choose
from ..tuning.record import Tuning
from .scheduling import play_all
from .single_trial import STOP

_SECONDS = 5.0
"""The interval, in seconds, at which the tables are rewritten during play."""

_NO_CANDIDATE = "not played, because none of its candidates has a value on the validation rows"


@final
class Session:
    """Plays the two stages of one call of `study`, which describes the keyword arguments.

    `finished` holds the results of the trials on test rows that have ended so far.
    """

    def __init__(
        self,
        stored: Reconciled,
        measures: Mapping[str, Any],
        *,
        jobs: int | None,
        address: str | None,
        on_start: Callable[[RunPath, int, int], None] | None,
        on_trial: Callable[[dict[str, Any]], None] | None,
        progress: bool,
    ) -> None:
        self.finished = list(stored.finished)
        self._stored = stored
        self._measures = measures
        self._jobs = jobs
        self._address = address
        self._on_start = on_start
        self._on_trial = on_trial
        self._progress = progress

    def tune(self, candidates: Plans) -> Tuning | None:
        """Chooses among the candidates by trials on validation rows. The result is None for a study without `tune`."""
        tuning = read_tuning(self._stored.where)
        if not candidates.trials:
            return tuning
        binding = tuning if self.finished else None  # Stored choices bind only once trials have been played with them.
        if binding is not None and binding.complete:
            return binding
        tuning = choose(self._stored.plans.file, self._validate(candidates), binding)
        write_tuning(self._stored.where, tuning)
        return tuning

    def play(self, tuning: Tuning | None, checks: StudyChecks) -> None:
        """Plays the unfinished trials on test rows, with the settings that tuning has chosen."""
        plans = self._stored.plans
        if tuning is not None:
            plans = Plans.of(plans.file, plans.base, plans.sources, tuning)
        stage = _Stage(self._stored.where, plans, self.finished, tuning)
        written = time.monotonic()
        with closing(self._complete(stage)) as results:
            for result in results:
                if _succeeded(result):
                    checks.after_trial(result, plans)
                if time.monotonic() - written > _SECONDS:
                    self.write_tables()
                    written = time.monotonic()

    def write_tables(self) -> Study:
        """Rewrites the tables of the trials on test rows, and returns the study."""
        return write_tables(self._stored.where, self._stored.plans.file, self.finished)

    def _validate(self, candidates: Plans) -> list[Result]:
        """Plays the unfinished trials of the candidates, and returns the results of all of them."""
        folder = self._stored.where / TUNING_FOLDER
        stage = _Stage(folder, candidates, finished_trials(folder, candidates.file))
        list(self._complete(stage))
        ignored = ignored_in(*(result.get(REVIEW, {}) for result in stage.finished))
        tables = write_tables(folder, candidates.file, stage.finished)
        for note in (*ignored.values(), *tables.notes):
            warn(f"tuning: {note}")
        return stage.finished

    def _complete(self, stage: _Stage) -> Generator[Result]:
        """Reuses or plays the pending trials of a stage, and stores them. Yields the results that are new."""
        self._reuse(stage)
        if self._on_start is not None:
            self._on_start(stage.folder, len(stage.finished), len(stage.pending()))
        total = len(stage.plans.trials)
        display = optional_display(wanted=self._progress and self._on_trial is None and in_notebook())
        with display as progress, closing(self._play_pending(stage)) as results:
            for result in results:
                if STOP in result:
                    raise result[STOP]
                if _succeeded(result):
                    result |= self._digests(stage.plans, result["row"]["point"])
                self._keep(stage, result)
                progress(len(stage.finished), total, f"{len(stage.finished)} of {total} trials")
                if self._on_trial is not None:
                    self._on_trial(result["row"])
                yield result

    def _reuse(self, stage: _Stage) -> None:
        reused = self._stored.earlier.reusable(stage.plans, stage.pending())
        if reused:
            count = f"{len(reused)} of the {len(stage.plans.trials)} trials"
            log_note(f"{count} in {stage.folder} are unchanged and are reused", shown=self._progress)
        for result in reused:
            self._keep(stage, result)

    def _play_pending(self, stage: _Stage) -> Generator[Result]:
        """Yields the result of each pending trial. A trial for which tuning chose nothing fails without play."""
        playable = []
        for trial in stage.pending():
            if stage.lacks_choice(trial):
                yield trial.failure(_NO_CANDIDATE)
            else:
                playable.append(trial)
        yield from play_all(stage.plans, playable, self._measures, jobs=self._jobs, address=self._address)

    def _digests(self, plans: Plans, point: int) -> dict[str, dict[str, str]]:
        """Returns the entries of a result by which later edits of the user's code and files are detected."""
        digests = {METRIC_CODE: plans.sources.metrics, SOURCES: plans.digests[point]}
        return {key: value for key, value in digests.items() if value}

    def _keep(self, stage: _Stage, result: Result) -> None:
        point = result["row"]["point"]
        # The inputs of a failed trial are not recorded, so that the user can still correct them.
        if _succeeded(result) and point not in stage.recorded_points:
            record_inputs(self._stored.where, stage.plans.inputs[point])
            stage.recorded_points.add(point)
        stage.finished.append(result)
        write_trial(stage.folder, result)


@dataclass
class _Stage:
    """The progress of the trials on validation rows, or of those on test rows.

    Arguments:
        folder: where the trials are stored.
        finished: the results so far. New ones are appended to this list.
        tuning: the choices with which the trials were planned.
        recorded_points: the points whose input files this stage has recorded.
    """

    folder: RunPath
    plans: Plans
    finished: list[Result]
    tuning: Tuning | None = None
    recorded_points: set[int] = field(default_factory=set)

    def pending(self) -> list[Trial]:
        numbers = {result["row"]["trial"] for result in self.finished}
        return [trial for trial in self.plans.trials if trial.number not in numbers]

    def lacks_choice(self, trial: Trial) -> bool:
        tune = self.plans.file.tune
        if tune is None or self.tuning is None:
            return False
        return self.tuning.chosen(tune.group_of(trial.values)) is None


def _succeeded(result: Result) -> bool:
    return bool(result["row"]["outcome"] != FAILED)
