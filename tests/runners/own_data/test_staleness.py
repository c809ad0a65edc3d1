"""The ages that a weighting rule gets, and streams of new rows for single sites."""

from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.runners import build_game, load_experiment

PLAIN = {"model.family": "gaussian", "play.measure": 0, "after_play": []}
START = {"network.read_at": "start"}
END = {"network.read_at": "end"}
LATE = {"network.latency.mean": 2.5}
SLOW = {"network.speed": {"Rome": 0.25}}


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def table(sites=("Oslo", "Rome")):
    site = np.arange(len(sites)).repeat(200)
    return pd.DataFrame({"site": np.take(sites, site), "u": np.random.default_rng(0).normal(site)})


def play(settings, sites=("Oslo", "Rome")):
    return ng.run_data(table(sites), player="site", graph="complete", settings=PLAIN | settings, progress=False)


def writing_ages(context):
    if context.player == "Oslo" and context.move > 4:
        with Path("ages.txt").open("a", encoding="utf-8") as file:
            print(context.ages["Rome"], context.ages_since_sent["Rome"], file=file)
    return context.own, context.alpha


@pytest.mark.parametrize(
    ("settings", "since_arrival", "since_sent"),
    [
        ({}, [1, 1, 1, 1], [1, 1, 1, 1]),
        (START, [1, 1, 1, 1], [1, 1, 1, 1]),
        (END, [1, 1, 1, 1], [1, 1, 1, 1]),
        (START | SLOW, [1, 2, 3, 4], [1, 2, 3, 4]),
        (END | SLOW, [1, 2, 3, 4], [1, 2, 3, 4]),
        (START | LATE, [1, 1, 1, 1], [4, 4, 4, 4]),
        (END | LATE, [1, 1, 1, 1], [3, 3, 3, 3]),
    ],
)
def test_a_rule_gets_the_ages_that_the_records_have(settings, since_arrival, since_sent):
    run = play(settings | {"alpha.rule": writing_ages, "play.moves": 8})
    assert np.loadtxt("ages.txt")[:4].T.tolist() == [since_arrival, since_sent]
    records = run.frame("players").query("player == 'Oslo' and 4 < moves <= 8").drop_duplicates("moves")
    assert records["staleness"].tolist() == since_arrival
    assert records["staleness_since_sent"].tolist() == since_sent


def streams(experiment):
    return [spec.stream and spec.stream.rows for spec in build_game(experiment).specs.values()]


@pytest.mark.parametrize(
    ("sites", "settings", "expected"),
    [
        (["Oslo", "Rome"], {"data.stream": {"Rome": {"rows": 5}}}, [None, 5]),
        (["Oslo", "Rome"], {"data.stream.Rome.rows": 5}, [None, 5]),
        (["Oslo", "Rome"], {"data.stream": {"Rome": None, "default": {"rows": 7}}}, [7, None]),
        (["Oslo", "Rome"], {"data.stream.rows": 5}, [5, 5]),
        (["rows", "shared"], {"data.stream": {"rows": {"rows": 5}}}, [5, None]),
        ([1, 2], {"data.stream": {1: {"rows": 5}}}, [5, None]),
    ],
)
def test_single_sites_get_streams(sites, settings, expected):
    run = play(settings | {"play.moves": 1}, sites)
    assert streams(ng.read_run(run.path).experiment) == expected


def test_experiment_files_and_studies_name_the_sites_of_streams():
    Path("one.yaml").write_text(
        "topology: {generator: ring, arguments: {n: 3}}\nmodel: {family: gaussian}\ndata: {stream: {1: {rows: 5}}}\n"
    )
    assert streams(load_experiment("one.yaml")) == [None, 5, None]
    settings = PLAIN | {"play.moves": 2, "seeds": 1}
    for vary in ({"data.stream.Rome.rows": [2, 200]}, {"data.stream": [None, {"Rome": {"rows": 2}}]}):
        study = ng.study_data(table(), player="site", settings=settings, vary=vary, jobs=1, progress=False)
        assert study.frame()["predicted_noise_floor_rms"].nunique() == 2


@pytest.mark.parametrize(
    ("stream", "named"),
    [
        ({"Olso": {"rows": 5}}, "data.stream.*Olso.*Oslo"),
        ({"Oslo": 5}, "data.stream.*Oslo: {rows"),
        ({"Oslo": {"rows": 0}}, "data.stream.*at least 1"),
        ({"Oslo": {"rows": 5, "shared": True}}, "data.stream.*shared"),
    ],
)
def test_a_wrong_stream_is_refused(stream, named):
    with pytest.raises(ValueError, match=named):
        play({"data.stream": stream})


def test_the_noise_of_one_stream_is_predicted():
    """The noise of Oslo's stream reaches Rome only through messages, which have the weight 1 − α."""
    moves, rows, own = 1500, 4, 0.5
    settings = {"data.stream": {"Oslo": {"rows": rows}}, "alpha.self_weight": own}
    run = play(settings | {"play.moves": moves, "play.samples": 4000})
    errors = run.frame("players").query("moves > 10").pivot_table("error", "time", "player") ** 2
    batches = errors.groupby(np.arange(len(errors)) * 20 // len(errors)).mean()
    mean = batches.mean(axis=1)
    predicted = run.summary["predicted"]["noise_floor_rms"] ** 2
    assert abs(mean.mean() - predicted) < 4 * mean.sem()
    excess = batches["Rome"] - (1 - own) ** 2 * batches["Oslo"]  # Rome has no such noise of its own.
    assert abs(excess.mean()) < 4 * excess.sem() + 1 / 4000
