"""The warnings about unequal times, and the best value within a budget."""

import pytest

from nashgossip.runners.studies.columns.titles import Titles
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.ranking.budgets import Budget, budget_columns
from nashgossip.runners.studies.ranking.fairness import fairness_notes
from nashgossip.runners.studies.tuning.choice import choose

STUDY = {"experiment": "ring", "vary": {"method": ["a", "b"]}}
BUDGET = {"budget": {"seconds": 3}}


def result(point, accuracy=(0.1, 0.2, 0.3, 0.4), training=0.0, **columns):
    row = {"trial": point, "point": point, "method": "ab"[point], "outcome": "finished", "accuracy_mean": accuracy[-1]}
    curve = {name: [1, 2, 3, 4] for name in ("time", "simulated_time", "bytes")}
    curve |= {"accuracy": accuracy, "bits_per_byte": accuracy, "personal_training_time": [training] * 4}
    return {"row": row | {"simulated_time": 4, "personal_models": 2} | columns, "curve": curve}


def notes(changes, *results):
    return fairness_notes(parse_study(STUDY | changes), results)


@pytest.mark.parametrize(
    "comparison",
    [
        BUDGET,
        {"name": "compare"},
        {"measure": {"reach": {"error": 0.1}}},
        {"objective": "min:simulated_time"},
        {"figures": {"f": {"kind": "curves", "y": "accuracy"}}},
        {"figures": {"f": {"x": "method", "y": "time_per_round"}}},
    ],
)
def test_free_training_is_reported_wherever_times_are_compared(comparison):
    (note,) = notes(comparison, result(0, training=None), result(1))
    assert "not comparable: trials of method=a train personal models in no time, whereas" in note
    assert not notes(comparison, result(0), result(1))


def test_free_training_in_all_trials_matters_only_to_a_budget():
    free = [result(0, training=None), result(1, training=None)]
    assert not notes({"name": "compare"}, *free)
    assert "the budget leaves out training: trials of method=a; method=b" in notes(BUDGET, *free)[0]


def test_free_training_does_not_matter_to_curves_over_bytes():
    figure = {"kind": "curves", "x": "bytes", "y": "accuracy"}
    assert not notes({"figures": {"f": figure}}, result(0, training=None), result(1))


def test_a_final_training_is_missing_from_the_clock_but_not_from_a_budget():
    results = [result(0, training=1.0), result(1)]
    (note,) = notes({"objective": "min:simulated_time"}, *results)
    assert "simulated_time leave out the training of personal models in trials of method=a," in note
    assert not notes(BUDGET, *results)


def test_the_best_value_within_a_budget_has_a_column():
    oscillating = result(0, (0.5, 0.7, 0.6, 0.9))
    columns = budget_columns([Budget("budget", seconds=3), Budget("none", seconds=0.5)], oscillating["curve"])
    assert columns["accuracy_within_budget"] == 0.6
    assert columns["best_accuracy_within_budget"] == 0.7
    assert columns["best_bits_per_byte_within_budget"] == 0.5
    assert columns["best_accuracy_within_none"] is None
    assert str(Titles().axis("best_accuracy_within_budget")).startswith("best accuracy within the budget")


@pytest.mark.parametrize(
    ("objective", "values"),
    [(None, [0.6, 0.65]), ("max:accuracy_mean", [0.6, 0.65]), ("max:best_accuracy_within_budget", [0.7, 0.65])],
)
def test_tuning_ignores_measurements_beyond_the_budget(objective, values):
    tune = {"for": "method", "set": {}, "candidates": {"a": [{}, {}]}}
    file = parse_study(STUDY | BUDGET | {"vary": {"method": ["a"]}, "tune": tune, "objective": objective})
    results = [result(0, (0.5, 0.7, 0.6, 0.9), candidate=1), result(1, (0.5, 0.6, 0.65, 0.8), method="a", candidate=2)]
    tuning = choose(file, results)
    assert [one.value for one in tuning.candidates] == values
    assert tuning.chosen({"method": "a"}).value == max(values)
