"""A metric of the players stands for its mean, wherever a study names a column."""

import pytest

from nashgossip.runners import read_study, study
from nashgossip.runners.studies import StudyError
from nashgossip.runners.studies.columns.column_checks import require_study_columns, with_known_means
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.figures import draw_figure

WEIGHT = "alpha.self_weight"
STUDY = {"experiment": "ring", "set": {"play.moves": 2}, "vary": {WEIGHT: [0.2, 0.5]}, "seeds": 1}


@pytest.mark.parametrize(
    ("figure", "expected"),
    [
        *(({"kind": kind, "x": "gain", "y": "accuracy"}, ["accuracy_mean"]) for kind in ("lines", "dots", "scatter")),
        ({"kind": "map", "x": WEIGHT, "y": ["auc", "r2", "bytes"]}, ["auc_mean", "r2_mean", "bytes"]),
        ({"kind": "curves", "y": ["accuracy", "r2_mean"]}, ["accuracy", "r2"]),
    ],
)
def test_each_kind_of_figure_takes_a_metric(figure, expected):
    file = parse_study(STUDY | {"figures": {"f": figure}})
    require_study_columns(file)
    assert with_known_means(file).figures["f"].y == expected


def test_a_mean_that_needs_a_measure_names_it():
    with pytest.raises(StudyError, match="'mean_regret', which the measure 'players' fills"):
        require_study_columns(parse_study(STUDY | {"objective": "min:regret"}))
    require_study_columns(parse_study(STUDY | {"objective": "min:regret", "measure": "players"}))
    require_study_columns(parse_study(STUDY | {"objective": "max:accuracy", "budget": {"bytes": "1 MB"}}))


@pytest.mark.slow
def test_results_use_the_means(tmp_path):
    claim = {"says": "Gaps remain.", "source": "none", "expected": [{"of": "nash_gap", "above": 0}]}
    figure = {"x": WEIGHT, "y": "nash_gap", "labels": {"nash_gap": "gap"}}
    study(STUDY | {"objective": "min:nash_gap", "claim": claim, "figures": {"f": figure}}, out=tmp_path, jobs=1)
    found = read_study(tmp_path)
    assert found.summary()["objective"] == "min:nash_gap_mean"
    assert found.findings[0].measured > 0
    assert draw_figure(found, "f").axes[0].get_ylabel() == "gap"
    assert draw_figure(found, x=WEIGHT, y="nash_gap") is not None


@pytest.mark.slow
def test_a_column_of_the_users_metric_takes_precedence(tmp_path):
    found = study(STUDY, measure=lambda outcome: {"accuracy": 1.0}, objective="max:accuracy", out=tmp_path, jobs=1)
    assert found.summary()["objective"] == "max:accuracy"
