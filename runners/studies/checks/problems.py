"""Finds all problems of a study's definition, so that they can be reported in one message."""

import warnings
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, final

from ....topology._support.notes import as_note, causes, has_kind
from ...experiments.experiment import ExperimentError
from ...experiments.files.inputs import SEARCH
from ...experiments.files.loading import experiment_of
from ...experiments.files.overrides import full_key
from ..columns.column_checks import figure_problems, require_objective
from ..columns.measures.section import require_measures
from ..definition.experiment_settings import Setting, experiment_settings
from ..definition.inputs import study_search
from ..definition.study_file import MOST_TRIALS, DefinitionError, StudyError, StudyFile
from ..planning.refusals import refusals
from ..planning.trials import Point, plan_trials, point_settings, trial_setting, varied_values
from ..tuning.choice import plan_tuning
from .failing_points import GameCheck, Problem, by_points
from .schema_problems import valid_part
from .selections import selection_warnings


@contextmanager
def reporting_all_problems(source: Any, study: StudyFile | None = None) -> Iterator[None]:
    """Adds the other problems of a study to the message of an error in the block. The type of the error is kept.

    Arguments:
        source: the study as the user specified it: a name, a path or a mapping.
        study: its definition, if that has been read. Otherwise only a `DefinitionError` is extended.
    """
    try:
        yield
    except ValueError as error:
        if study is not None:
            review = _Review(source, study)
            sentences = {text for cause in causes(error) for text in _sentences(cause)}
            is_listed = any(problem.text in sentences for problem in review.problems)
            first = [] if is_listed or not review.problems else [str(error)]
        elif isinstance(error, DefinitionError):
            study, first = valid_part(error.content)
            review = _Review(source, study)
        else:
            raise
        refusing = [*map(Problem, first), *review.problems]
        if refusing and len(problems := refusing + review.failures) > 1:
            error.args = (_message(study, problems),)
        raise


def require_no_problems(source: Any, study: StudyFile) -> None:
    """Raises `StudyError` if a study has any problem, even if that would only fail some of its trials."""
    review = _Review(source, study)
    if problems := [*review.problems, *review.failures]:
        raise StudyError(_message(study, problems))


def _message(study: StudyFile, problems: list[Problem]) -> str:
    if len(problems) == 1:
        return str(problems[0])
    return "\n".join([f"study {study.name} has {len(problems)} problems:", *(f"- {one}" for one in problems)])


@final
class _Review:
    """Runs every check of a study. Each check gets only the parts that the earlier ones have accepted.

    Attributes:
        problems: the reasons to refuse the study.
        failures: the reasons for which some of its trials would fail.
    """

    def __init__(self, source: Any, study: StudyFile) -> None:
        self.problems: list[Problem] = []
        self.failures: list[Problem] = []
        self._player_metrics: dict[str, Any] = {}
        with warnings.catch_warnings(action="ignore"):  # A study that is refused needs no warnings.
            base = self._base(source, study)
            variants = study.variants if base is None else base["variants"]
            study = study.with_named_graphs(variants)
            variants = {**variants, **study.variants}
            invalid = self._invalid_settings(study, variants, knows_variants=base is not None)
            if base is not None:
                valid = _without_settings(study, invalid)
                self._check_points(valid, base | {"variants": variants | valid.variants})
            self._check_results(study, variants)

    def _passes(self, check: Callable[[], object]) -> bool:
        try:
            check()
        except ValueError as error:
            self.problems += map(Problem, _sentences(error))
            return False
        return True

    def _base(self, source: Any, study: StudyFile) -> dict[str, Any] | None:
        if not study.experiment:  # The key is invalid, which has been reported.
            return None
        try:
            return study.base() | {SEARCH: vars(study_search(source, study, None)[0])}
        except ValueError as error:
            self.problems += [Problem(text, "experiment") for text in _sentences(error)]
            return None

    def _invalid_settings(
        self, study: StudyFile, variants: Mapping[str, Any], *, knows_variants: bool
    ) -> list[Setting]:
        """Checks each setting on its own, and returns those with an unknown key or an invalid value."""
        invalid = []
        reported = set()
        for setting in experiment_settings(study.model_dump(by_alias=True), variants):
            if not knows_variants and "." not in setting.key:  # It may name a variant of the experiment.
                continue
            for text in _setting_problems(setting):
                invalid.append(setting)
                if (fault := as_note(text).parts[0]) not in reported:
                    reported.add(fault)
                    self.problems.append(Problem(text, setting.place))
        return invalid

    def _check_points(self, study: StudyFile, base: Mapping[str, Any]) -> None:
        study = study.model_copy(update={"measure": {}})
        known = len(self.problems)
        if study.planned <= MOST_TRIALS:
            if not self._passes(lambda: varied_values(study)):
                return
            points = varied_values(study)
            games = GameCheck()
            found = [self._point_problems(study, base, values, games) for values in points]
            self.problems += by_points(points, (refused for refused, _ in found))
            self.failures += by_points(points, (failing for _, failing in found))
        if len(self.problems) > known or not self._passes(lambda: plan_trials(study, base)):
            return
        if study.tune is not None and not any(problem.place == "tune" for problem in self.problems):
            self._passes(lambda: plan_tuning(study, base))

    def _point_problems(
        self, study: StudyFile, base: Mapping[str, Any], values: Mapping[str, Any], games: GameCheck
    ) -> tuple[list[str], list[str]]:
        """Returns the reasons to refuse a point, and the other reasons for which its trials would fail."""
        try:
            experiment = experiment_of(
                dict(base), f"study {study.name}", point_settings(study, base, Point(values, {}))
            )
        except ValueError as error:
            return _sentences(error), []
        self._player_metrics |= experiment.play.metrics
        refused = list(map(str, refusals(experiment)))
        return refused, [text for text in games.failures(experiment) if text not in refused]

    def _check_results(self, study: StudyFile, variants: Mapping[str, Any]) -> None:
        """Checks the measures, and the parts of the study that name its columns."""
        measures = {}
        for name, entry in study.measure.items():
            if self._passes(lambda: require_measures({name: entry})):  # noqa: B023 (It is called at once.)
                measures[name] = entry
        study = study.model_copy(update={"measure": measures})
        self._passes(lambda: list(selection_warnings(study, variants)))
        self._passes(lambda: require_objective(study, self._player_metrics))
        self.problems += map(Problem, figure_problems(study, self._player_metrics))


def _sentences(error: BaseException) -> list[str]:
    invalid = error.invalid_keys if isinstance(error, ExperimentError) else {}
    return list(invalid.values()) or [str(error)]


def _setting_problems(setting: Setting) -> list[str]:
    """Returns what is wrong with a setting whatever the other keys of the experiment are."""
    try:
        key = full_key(setting.key)
        text = trial_setting(setting.key, setting.value, {})
    except ExperimentError as error:
        return [str(error)]
    try:
        experiment_of({}, settings=[text])
    except ExperimentError as error:
        # Another setting may complete a mapping, so only the values within it are judged.
        own = [] if isinstance(setting.value, Mapping) else [key]
        within = {name: one for name, one in error.invalid_keys.items() if name in own or name.startswith(f"{key}.")}
        return [one for one in within.values() if not has_kind(one, "missing key")]
    return []


def _without_settings(study: StudyFile, invalid: list[Setting]) -> StudyFile:
    """Returns a study without the invalid settings. A varied key is removed if it has no other value."""
    pairs = [(one.key, one.value) for one in invalid]

    def valid(group: Mapping[str, Any]) -> dict[str, Any]:
        kept = {key: value for key, value in group.items() if (key, value) not in pairs}
        return {key: valid(one) if "=" in str(key) and isinstance(one, dict) else one for key, one in kept.items()}

    vary = dict(study.vary)
    for key, values in study.vary.items():
        if isinstance(values, list) and values:
            vary[key] = [value for value in values if (key, value) not in pairs]
            if not vary[key]:
                del vary[key]
    variants = {name: {key: valid(one) for key, one in group.items()} for name, group in study.variants.items()}
    changes = {"settings": valid(study.settings), "vary": vary, "variants": variants, "seed_streams": None}
    return study.model_copy(update=changes)
