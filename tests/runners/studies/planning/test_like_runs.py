"""A trial has the experiment that `nashgossip run` gets from the same settings."""

from pathlib import Path

import pytest

from nashgossip.runners import load_experiment, load_study
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.planning.trials import plan_trials

TABLE = {"source": "table", "file": "t.csv", "label": "y"}
RING = {"generator": "ring", "arguments": {"n": 3}}
GAUSSIAN = {"topology": RING, "model": {"family": "gaussian"}}
ON_OWN_RAY = GAUSSIAN | {
    "play": {"runner": "ray", "mode": "synchronous", "patience": 900.0},
    "cluster": {"address": "local", "players_per_actor": 2},
}


@pytest.fixture(autouse=True)
def links(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("links.csv").write_text("from,to\nA,B\nB,C\nC,D\n")


def experiments(content, settings=()):
    file = parse_study({"seeds": [0], **content}, settings=settings).whole()
    base = file.base()
    return [experiment_of(base, settings=trial.settings) for trial in plan_trials(file, base)]


@pytest.mark.parametrize(
    ("experiment", "settings"),
    [
        (GAUSSIAN | {"play": {"runner": "virtual"}}, ["exchange=fedavg"]),
        (GAUSSIAN, ["play.exchange=fedavg", "runner=virtual"]),
        (GAUSSIAN | {"topology": {"file": "links.csv"}}, ["topology.generator=star"]),
        (GAUSSIAN, ["topology.file=links.csv"]),
        ({"model": {"family": "gaussian"}}, ["topology.generator=ring", "topology.arguments.n=4"]),
        (ON_OWN_RAY, ["play.runner=virtual"]),
        ({"topology": RING, "data": TABLE}, ["play.exchange=relay"]),
        ({"topology": RING, "data": TABLE}, ["play.exchange=d-psgd"]),
        ({"topology": RING, "data": TABLE}, ["model.family=product"]),
        ({"topology": RING, "data": TABLE}, ["model.family=product", "play.exchange=d-psgd"]),
        ({"topology": RING, "data": TABLE}, ["data.drop=[no, 1.10]", "label=yes"]),
    ],
)
def test_a_trial_equals_the_run(experiment, settings):
    (trial,) = experiments({"experiment": experiment}, settings)
    run = load_experiment(experiment, [*settings, f"play.workers={trial.play.workers or 'null'}"])
    assert trial.model_dump() == run.model_dump()


def test_only_fedavg_becomes_synchronous():
    content = {"experiment": GAUSSIAN, "set": {"play.runner": "virtual"}, "vary": {"exchange": ["data", "fedavg"]}}
    assert [one.play.mode for one in experiments(content)] == ["asynchronous", "synchronous"]


@pytest.mark.parametrize(
    ("settings", "kinds"),
    [
        ({}, ["trees", "naive-bayes"]),
        ({"model": {}}, ["trees", "naive-bayes"]),
        ({"model.kind": "naive-bayes"}, ["naive-bayes"] * 2),
    ],
)
def test_each_exchange_gets_the_model_of_its_run(settings, kinds):
    content = {"experiment": {"topology": RING, "data": TABLE}, "vary": {"play.exchange": ["data", "fedavg"]}}
    assert [one.model.kind for one in experiments(content | {"set": settings})] == kinds


def test_graphs_are_varied_by_name():
    graphs = ["links.csv", "star", {"generator": "regular", "arguments": {"d": 2}}]
    content = {"experiment": GAUSSIAN, "vary": {"topology": graphs}}
    assert parse_study(content).whole().vary == {"topology": ["links.csv", "star", "regular (d=2)"]}
    assert [one.topology.arguments for one in experiments(content)] == [{}, {"n": 3}, {"n": 3, "d": 2}]


@pytest.mark.parametrize(
    ("settings", "runner"),
    [([], "rounds"), (["network.latency=1"], "virtual"), (["runner=ray"], "ray"), (["mode=asynchronous"], "ray")],
)
def test_no_trial_starts_its_own_ray(settings, runner):
    (trial,) = experiments({"experiment": ON_OWN_RAY}, settings)
    assert (trial.play.runner, trial.cluster.address) == (runner, None)
    assert trial.play.workers == (1 if runner == "rounds" else None)


def test_an_experiment_file_may_have_dotted_keys():
    Path("e.yaml").write_text("{topology.generator: ring, topology.arguments.n: 3, model.family: gaussian}")
    file = load_study("e.yaml", ["seed=4"])
    assert (file.seed, file.base()["topology"]["arguments"]) == (4, {"n": 3})
