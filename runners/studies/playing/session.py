"""Tunes and plays a study whose directory is ready, and stores each trial as it ends."""

import time
from collections.abc import Callable, Generator, Sequence
from contextlib import closing
from dataclasses import dataclass
from typing import Any, final

from ...experiments.conditions import ignored_in
from ...experiments.derived.notice import log_note
from ...experiments.files.input_record import record_inputs
from ...experiments.files.inputs import Input
from ...runs.showing.progress import in_notebook, optional_display
from ...storage.paths import RunPath
from ..checks.study_checks import check_first_trial
from ..columns.trial_results import FAILED, Result
from ..directory import REVIEW, TUNING_FOLDER, finished_trials, read_tuning, write_tables, write_trial, write_tuning
from ..log import warn
from ..planning.plans import Plans
from ..planning.study_plan import StudyPlan
from ..planning.trials import Trial
from ..results import Study
from ..reuse.matching import EarlierTrials
from ..reuse.sources import METRIC_CODE, SOURCES
from ..tuning.choice import choose
from ..tuning.record import Tuning
from .scheduling import play_all
from .single_trial import STOP

_SECONDS = 5.0
"""The interval, in seconds, at which the tables are rewritten during play."""

_NO_CANDIDATE = "not played, because none of its candidates has a value on the validation rows"


@final
@dataclass
class Session:
    """Plays the two stages of a study in its reconciled directory. `study` describes the other arguments.

    `finished` holds the results of the trials on test rows that have ended so far.
    """

    where: RunPath
    plan: StudyPlan
    jobs: int | None
    address: str | None
    on_start: Callable[[RunPath, int, int], None] | None
    on_trial: Callable[[dict[str, Any]], None] | None
    progress: bool

    def __post_init__(self) -> None:
        self.finished = finished_trials(self.where, self.plan.main.file)
        self._earlier = EarlierTrials(self.where, self.plan)
        self._recorded: set[tuple[Input, ...]] = set()

    def play(self) -> None:
        """Plays the unfinished trials on test rows, with the settings that tuning chooses first."""
        plans = self.plan.main
        tuning = self._tune()
        if tuning is not None:
            plans = Plans.of(plans.file, plans.base, self.plan.sources, tuning)
        is_checked = False
        written = time.monotonic()
        with closing(self._complete(self.where, plans, self.finished, tuning)) as results:
            for result in results:
                if not is_checked and result["row"]["outcome"] != FAILED:
                    check_first_trial(self.plan, result)
                    is_checked = True
                if time.monotonic() - written > _SECONDS:
                    self.write_tables()
                    written = time.monotonic()

    def write_tables(self) -> Study:
        """Rewrites the tables of the trials on test rows, and returns the study."""
        return write_tables(self.where, self.plan.main.file, self.finished)

    def _tune(self) -> Tuning | None:
        """Chooses among the candidates by trials on validation rows. The result is None for a study without `tune`."""
        candidates = self.plan.candidates
        # Stored choices bind only once trials have been played with them.
        binding = read_tuning(self.where, self.plan.main.file) if self.finished else None
        if not candidates.trials or (binding is not None and binding.complete):
            return binding
        folder = self.where / TUNING_FOLDER
        results = finished_trials(folder, candidates.file)
        list(self._complete(folder, candidates, results, None))
        for note in (*ignored_in_trials(results), *write_tables(folder, candidates.file, results).notes):
            warn(f"tuning: {note}")
        tuning = choose(self.plan.main.file, results, binding)
        write_tuning(self.where, tuning)
        return tuning

    def _complete(
        self, folder: RunPath, plans: Plans, finished: list[Result], tuning: Tuning | None
    ) -> Generator[Result]:
        """Reuses or plays the trials that `finished` lacks, and adds them there. Yields the results that are new."""
        total = len(plans.trials)
        if reused := self._earlier.reusable(plans, _pending(plans, finished)):
            message = f"{len(reused)} of the {total} trials in {folder} are unchanged and are reused"
            log_note(message, shown=self.progress)
        for result in reused:
            self._keep(folder, plans, finished, result)

        pending = _pending(plans, finished)
        if self.on_start is not None:
            self.on_start(folder, len(finished), len(pending))
        display = optional_display(wanted=self.progress and self.on_trial is None and in_notebook())
        with display as progress, closing(self._results(plans, pending, tuning)) as results:
            for result in results:
                if STOP in result:
                    raise result[STOP]
                result |= {METRIC_CODE: self.plan.sources.metrics, SOURCES: plans.digests[result["row"]["point"]]}
                self._keep(folder, plans, finished, result)
                progress(len(finished), total, f"{len(finished)} of {total} trials")
                if self.on_trial is not None:
                    self.on_trial(result["row"])
                yield result

    def _results(self, plans: Plans, trials: Sequence[Trial], tuning: Tuning | None) -> Generator[Result]:
        """Yields the result of each trial. A trial for which tuning chose nothing fails without play."""
        tune = plans.file.tune
        playable = []
        for trial in trials:
            if tune and tuning and tuning.chosen(tune.group_of(trial.values)) is None:
                yield trial.failure(_NO_CANDIDATE)
            else:
                playable.append(trial)
        request = self.plan.request
        resumed = request.resumed or bool(self.plan.stored_rows)
        yield from play_all(plans, playable, request.measures, jobs=self.jobs, address=self.address, resumed=resumed)

    def _keep(self, folder: RunPath, plans: Plans, finished: list[Result], result: Result) -> None:
        inputs = plans.inputs_at(result["row"]["point"])
        # The inputs of a failed trial are not recorded, so that the user can still correct them.
        if result["row"]["outcome"] != FAILED and inputs not in self._recorded:
            record_inputs(self.where, inputs)
            self._recorded.add(inputs)
        finished.append(result)
        write_trial(folder, result)


def ignored_in_trials(results: Sequence[Result]) -> list[str]:
    """Returns a warning for each setting that has turned out to have no effect in any of the trials."""
    return sorted(ignored_in(*(result.get(REVIEW, {}) for result in results)).values())


def _pending(plans: Plans, finished: Sequence[Result]) -> list[Trial]:
    numbers = {result["row"]["trial"] for result in finished}
    return [trial for trial in plans.trials if trial.number not in numbers]
