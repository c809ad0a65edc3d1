"""Decides whether the trials of a study in an outdated format can stand beside new ones."""

from collections.abc import Mapping, Sequence
from typing import Any

from ...experiments.files.loading import experiment_of
from ...runs.continuing import refusal, stored_rules
from ...storage.paths import RunPath
from ...storage.stored import holds_study
from ..definition.study_file import StudyError, load_study
from ..directory import count_mislabelled, played_definition, read_trials
from ..planning.trials import Trial


class OtherRulesError(StudyError):
    """This version cannot continue a stored study. Unlike with other errors, its definition is valid."""


def require_same_rules(where: RunPath, base: Mapping[str, Any], trials: Sequence[Trial] = ()) -> None:
    """Raises `OtherRulesError` if the study in a directory would have played an experiment or a trial differently."""
    if not holds_study(where) or (rules := stored_rules(played_definition(where))) is None:
        return
    of_points = {trial.point: trial.settings for trial in trials}
    for settings in of_points.values() or [()]:
        experiment = experiment_of(dict(base), settings=settings)
        if reason := rules.other_rows(experiment.model_dump(), derives=True):
            raise OtherRulesError(refusal(where, reason))
    stored = load_study(played_definition(where))
    if count_mislabelled(where, stored, read_trials(where, stored)[0]):
        raise OtherRulesError(refusal(where, "some trials show values that were not played"))
