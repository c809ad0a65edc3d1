"""The guides to topology studies and to asynchronous convergence."""

import re
import sys
from pathlib import Path

import pytest

from nashgossip.runners import read_run, read_study

from .inputs import copy_clinics
from .pages import walk

QUICK = {
    '"play.samples": 2000': '"play.samples": 100, "model.kind": "naive-bayes", "seeds": 1',
    'out="runs/own-': 'jobs=1, out="runs/own-',
}


@pytest.fixture(autouse=True)
def _clinics(folder):
    copy_clinics()


def trials_of(name):
    return read_study(f"runs/{name}").table.to_pandas()


@pytest.mark.slow
def test_the_guide_to_algorithms(folder):
    smaller = {'"play.moves": 8': '"play.moves": 2, "seeds": 1', "--runner rounds": "--runner rounds --moves 10"}
    walk("guides/algorithms.md", smaller=smaller)

    assert Path("typical.pdf").is_file()
    assert Path("schedule.pdf").is_file()
    for study in ("own-send", "own-rule"):
        assert read_study(f"runs/{study}").frame("answer")["pooled_mean"].notna().tolist() == [True, True]
    assert read_run("runs/intermittent").summary["honest_error"]["players"] == 12


@pytest.mark.slow
def test_the_guide_to_pauses_and_forks(capsys):
    walk("guides/debugging.md", smaller={'"play.samples": 2000': '"play.samples": 500, "after_play": []'})

    page = sys.modules["page"]
    assert Path("healing.png").is_file()
    assert page.runs["wait"].frame("players").query("time == 2").set_index("player")["error"].idxmax() == "Graz"
    assert re.search(r"'Graz': np.float64\((99|100)\.", capsys.readouterr().out)
    errors = {name: run.frame().set_index("simulated_time")["error_rms"] for name, run in page.runs.items()}
    assert errors["complete graph"][24] < errors["slow links"][24] < errors["wait"][24]


@pytest.mark.slow
def test_the_guide_to_graphs(folder):
    smaller = {
        '"auto"': "3",
        "--out runs/own-": "--set seeds=1 --jobs 1 --set model.kind=naive-bayes --moves 3 --out runs/own-",
        "[0.1, 0.3, 0.6]": "[0.1, 0.6]",
    }
    walk("guides/graphs.md", smaller=smaller | QUICK)

    assert sorted(trials_of("own-graphs")["topology"]) == ["complete", "ring"]
    assert trials_of("own-graphs")["accuracy_mean_alone"].notna().all()
    assert list(trials_of("own-links")["topology"]) == ["examples/clinics/links.csv", "ring"]
    assert set(trials_of("own-links")["players"]) == {8}
    assert {"forecast.pdf", "convergence.pdf"} <= {file.name for file in folder.rglob("*.pdf")}
    optimised = read_run("runs/designed").graph
    assert all(sum(sender != player for sender in optimised.pred[player]) <= 2 for player in optimised)


@pytest.mark.slow
def test_the_guide_to_networks(folder):
    Path("contacts.csv").write_text("time,from,to\n0,A,B\n20,B,C\n40,A,B\n900,C,D\n1100,D,A\n", "utf-8")
    smaller = {
        "seeds: 5": "seeds: 1",
        "[0.2, 0.6, 1.0]": "[0.2, 1.0]",
        # The straggler plays in runs, which do not take the `seeds` of QUICK.
        '"play.samples": 2000, "network': '"play.samples": 100, "model.kind": "naive-bayes", "network',
    }
    walk("guides/networks.md", smaller=smaller | QUICK)

    assert trials_of("own-schedules")["accuracy_mean_alone"].notna().all()
    assert trials_of("waiting")["time_to_target"].notna().all()
    assert {"convergence.pdf", "time.pdf"} <= {file.name for file in folder.rglob("*.pdf")}
    assert set(read_run("runs/contacts").graph) == set("ABCD")
