"""Stored runs, studies and comparisons with a numeric target."""

from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest
from sklearn.linear_model import Ridge

from nashgossip import run_experiment
from nashgossip.runners import compare, study
from nashgossip.runners.reports.answer.building import answer_of_run

ALPHA = "model.personal.options.alpha"


@pytest.fixture
def prices(tmp_path: Path) -> dict[str, Any]:
    """Returns an experiment whose target has noise with a standard deviation of 100."""
    rng = np.random.default_rng(0)
    size = rng.normal(size=600)
    table = pd.DataFrame({"size": size, "price": 5000 + 500 * size + rng.normal(0, 100, 600)})
    table.round(2).to_csv(tmp_path / "prices.csv", index=False)
    return {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {
            "source": "table",
            "file": str(tmp_path / "prices.csv"),
            "label": "price",
            "test_share": 0.25,
            "holdout": 0.3,
        },
        "model": {"personal": {"kind": Ridge}},
        "play": {"runner": "rounds", "moves": 1, "samples": 200, "measure": 200},
    }


def seven(_: object) -> float:
    return 7.0


@pytest.mark.slow
def test_runs_store_their_scores_and_are_compared_by_r2(prices: dict[str, Any], tmp_path: Path) -> None:
    runs: list[Any] = [run_experiment(prices, {ALPHA: alpha}, out=tmp_path / str(alpha)) for alpha in (9000, 1)]
    good = runs[1]
    assert good.summary["rmse"]["mean"] == pytest.approx(100, abs=4 * 100 / np.sqrt(2 * 150))
    assert [scores.r2 for scores in good.measurements[-1].scores] == [player["r2"] for player in good.players]
    assert all(0.8 < value < 1 for value in good.table_quality.metrics["tstr_r2"][:2])
    found = compare(runs, out=tmp_path / "both")
    assert next(iter(found.figures)) == "r2"
    assert "highest mean R²" in str(found.answer)
    for one in answer_of_run(good).comparisons[:2]:
        assert found.table[f"{one.metric}_mean_alone"].to_pylist()[1] == pytest.approx(one.means["alone"])


@pytest.mark.parametrize(("budget", "column"), [(None, "r2_mean"), ({"bytes": "1 MB"}, "r2_within_budget")])
def test_a_study_ranks_and_plots_r2(prices: dict[str, Any], tmp_path: Path, budget: Any, column: str) -> None:
    file = {"name": "ridge", "experiment": prices, "vary": {ALPHA: [1, 9000]}, "seeds": 1, "budget": budget}
    found = study(file, out=tmp_path / "study", jobs=1)
    good, poor = found.table[column].to_pylist()
    assert good > 0.9 > poor
    assert found.summary()["objective"] == f"max:{column}"
    assert f"({found.table['r2_mean_alone'].to_pylist()[0]:.4g} alone)" in str(found.answer)
    assert next(iter(found.figures.values())).y == [column]
    assert not any("no value" in note for note in found.notes)


def test_the_users_metric_may_be_called_rmse_unless_the_target_is_numeric(
    prices: dict[str, Any], tmp_path: Path
) -> None:
    own = {"play.metrics": {"rmse": seven}, "play.moves": 2, "play.runner": "rounds"}
    with pytest.raises(ValueError, match="rmse"):
        run_experiment(prices, own, out=tmp_path / "refused")
    run = run_experiment("ring", own, out=tmp_path / "run")
    assert set(run.measurements[-1].figure("rmse")) == {7.0}
    assert all(one.metric != "rmse" for one in answer_of_run(run).comparisons)
    file = {"name": "own", "experiment": "ring", "set": own, "seeds": 1}
    found = study(file, measure={"r2_mean": seven}, out=tmp_path / "study", jobs=1)
    assert found.frame()[["rmse", "r2_mean"]].to_numpy().tolist() == [[7.0, 7.0]]
    assert found.frame("curves")["rmse"].max() == 7.0
