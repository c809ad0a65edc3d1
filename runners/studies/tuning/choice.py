"""Chooses the settings of each method among equally many candidates, by trials on validation rows."""

import itertools
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...experiments.experiment import Experiment
from ...experiments.files.loading import experiment_of
from ..columns.trial_results import FAILED, UNSCORED, Result, tabulate
from ..definition.overwrites import replaces_key
from ..definition.study_file import StudyError, StudyFile, TuneSection
from ..planning.trials import Point, Trial, plan_trials
from ..ranking.budgets import WITHIN, budgets_of
from ..results import Study, objective_of
from ..rows import Rows, value_name
from .record import Candidate, Tuning

CANDIDATE = "candidate"
"""The column of a tuning trial that holds the number of its candidate, from 1."""

_SELECTORS = ("source", "file", "root")
"""The options of a data set that select other rows, even if the test rows are drawn at random from them."""


def plan_tuning(
    study: StudyFile, base: Mapping[str, Any], on_point: Callable[[Experiment], None] = lambda plan: None
) -> list[Trial]:
    """Returns a trial for each seed of `tune`, each candidate and each combination of the keys in `tune.for`.

    The other varied keys have their first value. `tune.set` is applied last.

    Raises:
        StudyError: the section `tune` does not fit the varied keys, or leaves the test rows unchanged.
        ExperimentError: a key or value of a candidate is invalid.
    """
    tune = _checked(study, base)
    first = {key: next(iter(values)) for key, values in study.vary.items()}
    points, shown = list[Point](), Rows()
    for group in _groups(study, tune):
        for number, settings in enumerate(_candidates(tune, group), 1):
            points.append(Point(first | group, settings))
            shown.append(group | {CANDIDATE: number})
    tested = plan_trials(study.model_copy(update={"seeds": [0]}), base, points=points)
    points = [Point(point.values, {**point.settings, **tune.settings}) for point in points]
    trials = plan_trials(study.model_copy(update={"seeds": tune.seeds}), base, on_point, points=points)
    for test, trial in zip(tested, trials[:: len(tune.seeds)], strict=True):
        if _scores_same_rows(*(experiment_of(dict(base), settings=one.settings) for one in (test, trial))):
            raise StudyError(
                "tune.set leaves the test rows among the scored rows, expected validation rows; make it choose another "
                "part or file in data.test and in each data.players.NAME.test, or, with data.test_share, another "
                "data.file"
            )
    return [replace(trial, values=shown[trial.point]) for trial in trials]


def tuning_file(study: StudyFile) -> StudyFile:
    """Returns a definition that describes the tables of the tuning trials. It cannot be played."""
    assert study.tune is not None
    numbers = list(range(1, len(next(iter(study.tune.candidates.values()))) + 1))
    groups = _grid_of_groups(study, study.tune)
    vary = groups.vary | {CANDIDATE: numbers}
    budget = study.budget
    if budget is not None and len(budgets_of(budget)) > 1:  # Only one budget decides.
        name = (study.objective or "").partition(WITHIN)[2] or next(iter(budget))
        budget = {name: budget[name]}
    changes = {"vary": vary, "seeds": study.tune.seeds, "budget": budget, "tune": None, "figures": {}}
    return groups.model_copy(update=changes)


def choose(study: StudyFile, results: Sequence[Result], earlier: Tuning | None = None) -> Tuning:
    """Ranks the candidates by the study's objective, and chooses the best in each combination of `tune.for`.

    A candidate loses if one of its trials failed, has no value, or lacks the score of a personal model. Of equally good
    candidates, the first wins.

    Arguments:
        results: the results of all trials of `plan_tuning`.
        earlier: a tuning whose choices are kept, because trials have been played with them.

    Raises:
        StudyError: the study has no objective, and the trials measured no score.
    """
    assert study.tune is not None
    file, budgets = tuning_file(study), budgets_of(study.budget)
    found = Study(Path(), file, file.planned, *tabulate(results, budgets))
    objective = objective_of(found)
    if objective is None and not budgets and found.failed < len(results):
        raise StudyError("tune needs an objective, because no accuracy was measured; name one with --objective")
    means = {point["point"]: point for point in found.points.to_pylist()}
    failures = {one["row"]["point"]: one[UNSCORED] for one in results if UNSCORED in one}
    failures |= {one["row"]["point"]: one["row"]["error"] for one in results if one["row"]["outcome"] == FAILED}
    candidates = list[Candidate]()
    for group in _groups(study, study.tune):
        options, start = _candidates(study.tune, group), len(candidates)
        if earlier is not None and earlier.chosen(group) is not None:
            candidates += [one for one in earlier.candidates if one.group == group]
            continue
        own = [means[p] for p in range(start, start + len(options)) if p in means and p not in failures]
        ranked = objective.best_first(own) if objective else []
        known = {point["point"]: point for point in ranked}
        for p, settings in enumerate(options, start):
            if objective is not None and p in known:
                value, error = known[p][objective.column], known[p][f"{objective.column}_error"]
                candidates.append(Candidate(group, settings, value, error, chosen=p == ranked[0]["point"]))
            else:
                candidates.append(Candidate(group, settings, failure=failures.get(p, "a trial has no value")))
    criterion = str(objective or "max:accuracy_mean")
    limits = next((f" ({one})" for one in budgets if criterion.endswith(WITHIN + one.name)), "")
    return Tuning(criterion + limits, len(study.tune.seeds), tuple(candidates))


def tuned_settings(study: StudyFile, tuning: Tuning | None) -> Callable[[Mapping[str, Any]], Mapping[str, Any]]:
    """Returns a function from the varied values of a point to its tuned settings.

    Where nothing has been chosen, it returns the first candidate, so that the point can be checked.
    """

    def settings(values: Mapping[str, Any]) -> Mapping[str, Any]:
        if study.tune is None:
            return {}
        group = study.tune.group_of(values)
        chosen = None if tuning is None else tuning.chosen(group)
        return _candidates(study.tune, group)[0] if chosen is None else chosen.settings

    return settings


def _checked(study: StudyFile, base: Mapping[str, Any]) -> TuneSection:
    tune = study.tune
    assert tune is not None
    if study.mode != "grid":
        raise StudyError("tune needs mode: grid, because it chooses settings for listed values")
    for key in tune.keys:
        if key == CANDIDATE or not isinstance(study.vary.get(key), list):
            raise StudyError(f"tune.for has {key!r}, expected varied keys: {', '.join(study.vary) or 'there are none'}")
    for name in (value_name(group[tune.keys[0]]) for group in _groups(study, tune)):
        if name not in tune.candidates:
            raise StudyError(f"tune.candidates has no entry for {tune.keys[0]}={name}, expected one for each value")
    variants = base.get("variants") or {}
    own = dict.fromkeys(key for options in tune.candidates.values() for settings in options for key in settings)
    for key, other in (
        *itertools.product(own, [*study.vary, *tune.settings]),
        *itertools.product(tune.settings, tune.keys),
    ):
        if replaces_key(key, other, variants):
            raise StudyError(f"tune sets {key}, which conflicts with {other}; leave one of them out")
    return tune


def _groups(study: StudyFile, tune: TuneSection) -> Rows:
    """Returns the combinations of values for which a separate choice is made."""
    return _grid_of_groups(study, tune).grid()


def _grid_of_groups(study: StudyFile, tune: TuneSection) -> StudyFile:
    """Returns the study with a grid over the keys of `tune.for`, without the groups whose choice no point uses."""
    vary = {key: _tuned_values(study, tune, key) for key in tune.keys}
    full = study.model_copy(update={"vary": vary, "exclude": []})
    if not study.exclude:
        return full
    used = [tune.group_of(point) for point in study.grid()]
    return full.model_copy(update={"exclude": [group for group in full.grid() if group not in used]})


def _tuned_values(study: StudyFile, tune: TuneSection, key: str) -> list[Any]:
    """Returns the values of a key at which choices are made. A value whose choices are reused need not be varied."""
    values = [value for value in study.vary[key] if tune.tuned_value(key, value) == value]
    for source in (tune.tuned_value(key, value) for value in study.vary[key]):
        if source not in values:
            values.append(source)
    return values


def _candidates(tune: TuneSection, group: Mapping[str, Any]) -> Rows:
    return tune.candidates[value_name(group[tune.keys[0]])]


def _scores_same_rows(test: Experiment, validation: Experiment) -> bool:
    """Returns whether two experiments can score any player's models on the same rows."""
    own = [name for name, entry in test.data.players.items() if entry.get("test") is not None]
    pairs = [(test.data.players[name], validation.data.players.get(name, {})) for name in own]
    if not own or test.data.test is not None or test.data.test_share:
        pairs.append(({}, {}))
    return any(_are_same(_test_options(test, first), _test_options(validation, second)) for first, second in pairs)


def _test_options(experiment: Experiment, entry: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the options that load the scored rows of the players with this entry in `data.players`."""
    data = experiment.data
    options: dict[str, Any] = {"source": data.source, "file": data.file, **data.options, "test": data.test, **entry}
    return options | options["test"] if isinstance(options["test"], dict) else options


def _are_same(test: Mapping[str, Any], validation: Mapping[str, Any]) -> bool:
    """Returns whether two results of `_test_options` can select the same rows.

    Without the option `test`, the scored rows are drawn at random, so another seed or share does not keep them apart.
    """
    selectors = set(_SELECTORS)
    if test["test"] is not None and validation["test"] is not None:  # Any option of a user's loader may select rows.
        selectors |= {"part", "seed", *(test["test"] if ":" in test["source"] else ())}
    return all(str(test.get(key)) == str(validation.get(key)) for key in selectors)
