"""If one of two classes is rare, a study with a budget ranks and tunes by the AUC within that budget."""

import numpy as np
import pytest
from scipy.stats import mannwhitneyu

from nashgossip.runners import compare, predict, read_study, run_experiment, study
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.tuning.choice import choose

WEIGHT = "alpha.self_weight"
BYTES = 10_000


@pytest.fixture
def rows(tmp_path):
    """An experiment in which 6 % of the rows are positive, and its test rows."""
    rng = np.random.default_rng(0)
    y = (np.arange(300) % 50 < 3).astype(int)
    for name in ("train", "test"):
        x = rng.normal(size=(300, 3)) + 0.6 * y[:, None]
        np.savez(tmp_path / f"{name}.npz", x=x, y=y)
    files = {"file": str(tmp_path / "train.npz"), "test": {"file": str(tmp_path / "test.npz")}}
    experiment = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "npz", "label": "y", "holdout": 0.0, **files},
        "model": {"family": "class-conditional-gaussian"},
        "play": {"runner": "rounds", "moves": 4, "measurements": 5, "samples": 100, "measure": 0},
    }
    return experiment, x, y


def auc_of(run, x, y):
    """Returns the players' mean AUC, as the Mann-Whitney statistic of their predicted probabilities."""
    areas = []
    for player in (0, 1):
        scores = predict(run, {"x": x}, player=player).iloc[:, 1].to_numpy()
        areas.append(mannwhitneyu(scores[y == 1], scores[y == 0]).statistic / (y.sum() * (1 - y).sum()))
    return np.mean(areas)


@pytest.mark.slow
def test_the_ranking_is_that_of_the_auc_of_runs_that_end_within_the_budget(rows, tmp_path):
    experiment, x, y = rows
    content = {"experiment": experiment, "vary": {WEIGHT: [0.3, 0.9]}, "seeds": [0], "budget": {"bytes": BYTES}}
    found = study(content, out=tmp_path / "study", jobs=1)
    curves = found.frame("curves")
    expected = {}
    for weight in (0.3, 0.9):
        moves = int(curves[(curves[WEIGHT] == weight) & (curves["bytes"] <= BYTES)]["time"].max())
        assert 0 < moves < 4
        settings = {WEIGHT: weight, "play.moves": moves, "play.measurements": 2, "seed": 0}
        expected[weight] = auc_of(run_experiment(experiment, settings, out=tmp_path / str(weight)), x, y)

    assert found.table["auc_within_budget"].to_pylist() == pytest.approx(list(expected.values()))
    for summary in (found.summary(), read_study(found.path).summary()):
        assert summary["objective"] == "max:auc_within_budget"
        assert summary["best"] == {WEIGHT: max(expected, key=expected.get)}
    assert found.figures["objective"].y == ["auc_within_budget"]

    compared = compare([tmp_path / "0.3", tmp_path / "0.9"], out=tmp_path / "compared")
    assert (compared.summary()["objective"], next(iter(compared.figures))) == ("max:auc_mean", "auc")


@pytest.mark.parametrize(("is_rare", "values"), [(True, [0.5, 0.8]), (False, [0.94, 0.9])])
def test_a_constant_answer_loses_the_tuning_only_if_a_class_is_rare(is_rare, values):
    def result(point, accuracy, auc):
        row = {"trial": point, "point": point, "method": "a", "candidate": point + 1, "outcome": "finished"}
        row |= {"accuracy_mean": 0.99, "auc_mean": 0.99, "rare_class": is_rare}
        curve = {"time": [1, 2], "bytes": [BYTES, 2 * BYTES], "accuracy": [accuracy, 0.99], "auc": [auc, 0.99]}
        return {"row": row, "curve": curve}

    tune = {"for": "method", "set": {}, "candidates": {"a": [{}, {}]}}
    file = parse_study({"experiment": "ring", "vary": {"method": ["a"]}, "budget": {"bytes": BYTES}, "tune": tune})
    tuning = choose(file, [result(0, 0.94, 0.5), result(1, 0.9, 0.8)])
    assert [one.value for one in tuning.candidates] == values
    assert [one.chosen for one in tuning.candidates] == [not is_rare, is_rare]
