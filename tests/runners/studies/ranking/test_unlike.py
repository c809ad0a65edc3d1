"""A study compares like with like, or says what differs."""

import json

import networkx as nx
import numpy as np
import pandas as pd
import pytest

from nashgossip.runners import compare, read_study, run_data, study, study_data
from nashgossip.runners.studies.page import render_study
from nashgossip.runners.studies.ranking.unlike import ROWS, row_notes, window_notes

SITES = ["Aden", "Bern", "Cork", "Zadar"]
GRAPHS = {"chain": nx.path_graph(SITES), "triangle": nx.union(nx.complete_graph(SITES[:3]), nx.empty_graph(SITES[3:]))}
SETTINGS = {"model.kind": "naive-bayes", "play.moves": 1, "play.samples": 20, "play.runner": "rounds"}


@pytest.fixture
def table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(0)
    kind = np.arange(200) % 2
    columns = {"site": np.repeat(SITES, 50), "u": rng.normal(4 * kind), "v": rng.normal(size=200)}
    table = pd.DataFrame(columns | {"kind": np.take(["no", "yes"], kind)})
    new = table.assign(v=-table["v"])
    new[:100].to_csv("first.csv", index=False)
    new[100:].to_csv("second.csv", index=False)
    return table


def played(table, settings=(), **options):
    settings = SETTINGS | {"seeds": 1} | dict(settings)
    return study_data(table, label="kind", player="site", settings=settings, out="study", jobs=1, **options)


@pytest.mark.slow
def test_a_missing_site_is_named_wherever_results_are_shown(table, caplog):
    found = played(table, {"topology.isolated": "drop"}, graph=GRAPHS)
    (note,) = found.notes
    assert "topology=triangle (without Zadar, 120 training rows instead of 160, 30 test rows instead of 40)" in note
    assert note in caplog.messages
    stored = read_study(found.path)
    assert stored.notes == found.notes
    assert stored.answer == found.answer
    assert note[1:] in str(found)
    assert note in render_study(stored)

    for file in (found.path / "trials").iterdir():
        file.write_text(json.dumps({key: one for key, one in json.loads(file.read_text()).items() if key != ROWS}))
    assert not read_study(found.path).notes


@pytest.mark.slow
def test_compared_runs_name_a_further_site(table):
    options = {"label": "kind", "player": "site", "settings": SETTINGS | {"topology.isolated": "drop"}}
    runs = [run_data(table, graph=GRAPHS[name], out=name, **options) for name in ("triangle", "chain")]
    assert "(also Zadar)" in str(compare(runs, out="both"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({"vary": {"data.test_share": [0.2, 0.4]}}, "(120 training rows instead of 160, 80 test rows instead of 40)"),
        ({"vary": {"data.train_rows": [10, 20]}}, "(80 training rows instead of 40)"),
        (
            {
                "vary": {"data.test": [{"file": "first.csv"}, {"file": "second.csv"}]},
                "settings": {"data.test_share": 0},
            },
            "(other test rows)",
        ),
        ({"graph": [nx.path_graph(SITES), nx.cycle_graph(SITES)]}, None),
        ({"vary": {"data.drop": [["u"], ["v"]]}}, None),
        ({"vary": {"alpha.self_weight": [0.3, 0.6]}, "settings": {"paired": False, "seeds": 2}}, None),
    ],
    ids=["test-share", "train-rows", "test-file", "edges", "columns", "unpaired"],
)
def test_only_other_rows_are_reported(table, options, expected):
    found = played(table, **options)
    assert not found.failed
    notes = [note for note in found.notes if note.startswith("the rows of")]
    assert [expected in note for note in notes] == ([] if expected is None else [True])


def trial(point, seed, count=100, digest="a", **columns):
    row = {"trial": point, "point": point, "key": point, "seed": seed}
    return {"row": row | columns, ROWS: {"training": [count, digest]}}


@pytest.mark.parametrize(
    ("second", "expected"),
    [
        (trial(1, 0), None),
        (trial(1, 0, digest="b"), "key=1 (other training rows)"),
        (trial(1, 0, count=99), "key=1 (99 training rows instead of 100)"),
        (trial(1, 7, count=99, digest="b"), None),
        (trial(1, 7, count=50), "key=1 (50 training rows instead of 100)"),
        (trial(1, 0, count=50, error="it failed"), None),
    ],
)
def test_rows_are_compared_seed_by_seed(second, expected):
    notes = row_notes(["key"], [second, trial(0, 0)])
    assert [expected in note for note in notes] == ([] if expected is None else [True])


@pytest.mark.parametrize(
    ("columns", "expected"),
    [
        ({"mmd_rate_until": 0.27}, None),
        ({"mmd_rate_until": 0.6}, "25% of the distance is left with key=0, but 60% with key=1"),
        ({"mmd_rate_until": None}, None),
        ({"mmd_first": None}, "the first moves in trials of key=0, and the slowest mode"),
        ({"measured_rate": None}, None),
    ],
)
def test_unequal_windows_are_reported(columns, expected):
    first = {"point": 0, "key": 0, "measured_rate": -1.0, "mmd_first": 1.0, "mmd_rate_until": 0.25}
    notes = window_notes(["key"], [first, first | {"point": 1, "key": 1} | columns])
    assert [expected in note for note in notes] == ([] if expected is None else [True])


@pytest.mark.slow
def test_rates_are_measured_down_to_the_same_fraction_unless_the_run_ends(tmp_path):
    rng = np.random.default_rng(0)
    site = np.arange(6000) % 6
    label = np.where(rng.random(6000) < 0.97, site // 2, rng.integers(3, size=6000))
    np.savez(tmp_path / "a.npz", x=rng.normal(2 * label[:, None], 1, (6000, 2)), label=label, site=site)
    experiment = {
        "topology": {"generator": "star", "arguments": {"n": 6}},
        "data": {"source": "npz", "file": str(tmp_path / "a.npz"), "label": "label", "player": "site"},
        "model": {"kind": "empirical"},
        "play": {"runner": "rounds", "moves": 4, "samples": 8000},
    }
    content = {"experiment": experiment, "vary": {"alpha.self_weight": [0.38, 0.42, 0.05]}, "seeds": 1}
    found = study(content, out=tmp_path / "study", objective="min:measured_rate", jobs=1)
    *complete, short = found.table.to_pylist()
    for row in complete:
        curve = found.frame("curves").query(f"trial == {row['trial']}")
        fallen = np.log(curve.predicted_error_rms.iloc[0] / curve.predicted_error_rms)
        time = np.interp(np.log(4), fallen, curve.time)
        measured = np.log(curve.error_rms / curve.error_rms.iloc[0])
        assert row["mmd_rate_until"] == pytest.approx(0.25)
        assert row["predicted_rate"] == pytest.approx(-np.log(4) / time)
        assert row["measured_rate"] == pytest.approx(np.interp(time, curve.time, measured) / time)
    assert f"but {short['mmd_rate_until']:.0%} with alpha.self_weight=0.05" in str(read_study(found.path))
