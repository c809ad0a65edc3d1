"""`nashgossip study PATH`, from a user's table to a figure."""

import json
from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip.runners import load_study, read_study
from nashgossip.runners.cli.main import app
from nashgossip.runners.cli.options import study_settings
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.sections.topology.graph import topology_graph
from nashgossip.runners.studies.definition.drafting import draft_study, names_study_data
from nashgossip.runners.studies.planning.trials import plan_trials

TABLE = Path("rows.csv")


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    ill = np.arange(240) % 2
    columns = np.c_[np.random.default_rng(0).normal(size=(240, 2)) + ill[:, None], ill, np.arange(240) % 22]
    np.savetxt(TABLE, columns, "%.3g", ",", header="u,v,ill,ward", comments="")
    Path("links.csv").write_text("from,to\nA,B\nB,C\nC,D\nD,E\nE,F\n")


def call(*arguments):
    return CliRunner().invoke(app, arguments, catch_exceptions=False)


def points(*vary, settings=(), **options):
    """Returns the values and the experiment of each point, as read from the written file."""
    changes = study_settings({"settings": settings, "vary": vary, "label": "ill", **options})
    file = load_study(draft_study(TABLE, changes).save(Path())).whole()
    assert file.paired
    base = file.base()
    trials = plan_trials(file, base)[:: file.replicates]
    return [(trial.values, experiment_of(base, settings=[*trial.settings, "seed=0"])) for trial in trials]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("key", "values", "settings"),
    [
        ("topology.generator", "ring,star,complete", []),
        ("topology.generator", "ring,small_world", ["data.player=ward"]),
        ("topology.generator", "ring,regular", ["topology.arguments.n=8"]),
        ("data.split.kind", "iid,dirichlet", []),
        ("data.split.kind", "dirichlet,iid", []),
        ("data.label", "ill,u", []),
        ("play.exchange", "data,d-psgd", []),
        ("play.exchange", "data,d-psgd", ["model={}"]),
        ("privacy.epsilon", "1,.inf", []),
        ("play.mode", "synchronous,asynchronous", ["runner=virtual", "network.compute={kind: lognormal, sigma: 1}"]),
    ],
)
def test_each_point_is_the_draft_of_a_run(key, values, settings):
    for (_, trial), value in zip(points(f"{key}={values}", settings=settings), values.split(","), strict=True):
        workers = f"play.workers={trial.play.workers or 'null'}"
        run = draft_experiment(TABLE, ["data.label=ill", *settings, f"{key}={value}", workers]).experiment()
        labels = {"variants", "chosen", "after_play"}
        assert trial.model_dump(exclude=labels) == run.model_dump(exclude=labels)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("last", "settings", "players"), [("links.csv", [], 6), ("star", ["topology.arguments.n=8"], 8)]
)
def test_whole_graphs_get_short_names_and_one_size(last, settings, players):
    graphs = f"{{generator: small_world, arguments: {{k: 4, p: 0.2}}}},ring,regular,{last}"
    found = points(f"topology={graphs}", settings=settings)
    assert [values["topology"] for values, _ in found] == ["small_world (k=4, p=0.2)", "ring", "regular", last]
    assert {len(topology_graph(plan)) for _, plan in found} == {players}


def test_epsilon_applies_the_recipe_with_secret_noise():
    ((_, plan),) = points(epsilon=2.0)
    assert (plan.privacy.epsilon, plan.privacy.recipe, plan.privacy.secret) == (2.0, True, True)


def test_studies_are_not_taken_for_data():
    Path("baselines").mkdir()
    Path("s.json").write_text(json.dumps({"experiment": "ring", "seeds": 2}))
    Path("t.json").write_text(json.dumps({"experiment": [1, 2], "u": [3, 4], "v": [5, 6]}))
    assert [name for name in ("baselines", "s.json", "t.json", "rows.csv") if names_study_data(name)] == [
        "t.json",
        "rows.csv",
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["study", "rows.csv", "--label=il"], ["'il'"]),
        (["study", "rows.csv", "--label=ill", "--vary=topology=regular,rnig"], ["'rnig'"]),
        (["slurm", "study", "rows.csv"], ["a job needs a study file"]),
    ],
)
def test_bad_input_writes_nothing(arguments, expected):
    before = set(Path().iterdir())
    result = call(*arguments)
    assert result.exit_code == 2
    assert all(text in result.output for text in expected), result.output
    assert set(Path().iterdir()) == before


@pytest.mark.slow
def test_the_written_file_resumes_the_study():
    options = ["--label=ill", "--drop=ward", "--moves=1", "--set=model.kind=naive-bayes", "--set=seeds=1", "--seed=5"]
    first = call("study", "rows.csv", *options, "--vary=topology=ring,star", "--jobs=1", "--out=s")
    assert first.exit_code == 0, first.output
    assert "the sites are simulated" in first.stderr
    assert "study file: edit rows-study.yaml" in first.stderr
    assert Path("s/accuracy.png").is_file()
    table = read_study("s").table
    assert len(set(table["seed"].to_pylist())) == 1
    assert call("study", "rows-study.yaml", "--jobs=1", "--out=s").exit_code == 0
    assert read_study("s").table == table
