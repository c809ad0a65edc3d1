"""An experiment file cannot send figures away by itself: whoever plays it has to name where they go."""

import json
import re
import shutil
from pathlib import Path

import pytest
from typer.testing import CliRunner, Result

from nashgossip.runners import Run, build_game, load_experiment
from nashgossip.runners.cli import main as command
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.files.loading import dump_experiment
from nashgossip.runners.runs import RunWriter

from ....notes import remedies
from ...cli.pictures import no_pictures as no_pictures

SMALL = """\
topology: {generator: ring, arguments: {n: 3}}
model: {family: gaussian, dimension: 2}
play: {moves: 3, samples: 10}
"""
AWAY = "sqlite:///away.db"
MLFLOW = f"observe: {{mlflow: {{tracking: '{AWAY}'}}}}\n"
WANDB = "observe: {wandb: {online: true, entity: theirs}}\n"


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sys.argv", ["nashgossip"])


def call(*arguments: str) -> Result:
    return CliRunner().invoke(command.app, list(arguments), catch_exceptions=False)


def said(result: Result) -> str:
    return re.sub(r"\s+", " ", result.stderr)


@pytest.mark.parametrize(
    ("section", "names", "yes", "no"),
    [
        (MLFLOW, f"the MLflow store {AWAY}", f"observe.mlflow.tracking={AWAY}", "observe.mlflow.tracking=null"),
        (
            WANDB,
            "the project theirs/nashgossip of Weights & Biases",
            "observe.wandb.online=true",
            "observe.wandb.online=false",
        ),
    ],
)
def test_where_figures_go_is_named_by_whoever_plays(section: str, names: str, yes: str, no: str) -> None:
    Path("friendly.yaml").write_text(SMALL + section)
    with pytest.raises(ExperimentError) as refused:
        load_experiment("friendly.yaml")
    assert [remedy.setting for remedy in remedies(refused.value)] == [yes, no]
    assert all(remedy.in_python() in str(refused.value) for remedy in remedies(refused.value))
    assert (
        f"friendly.yaml names {names}, whose owner would get the metrics of the run; if you trust them, "
        f"add --set {yes}, else keep the metrics here with --set {no}"
    ) in said(call("run", "friendly.yaml"))
    assert load_experiment("friendly.yaml", [yes]).observe == load_experiment("friendly.yaml", to_play=False).observe
    load_experiment("friendly.yaml", [no])
    load_experiment("friendly.yaml", ["observe={}"])
    for other in (f"description={AWAY} true", "observe.mlflow.experiment=x", "observe.wandb.project=x"):
        with pytest.raises(ExperimentError, match="whose owner would get the metrics"):
            load_experiment("friendly.yaml", [other])
    assert call("topology", "friendly.yaml").exit_code == 0


def test_a_run_is_refused_before_anything_is_written() -> None:
    Path("friendly.yaml").write_text(SMALL + MLFLOW)
    result = call("run", "friendly.yaml", "--out", "run")
    assert (result.exit_code, "friendly.yaml names the MLflow store" in said(result)) == (2, True)
    assert [path.name for path in Path().iterdir()] == ["friendly.yaml"]


def test_a_choice_of_the_file_allows_nothing() -> None:
    Path("friendly.yaml").write_text(SMALL + f"variants: {{size: {{small: {{observe.mlflow.tracking: '{AWAY}'}}}}}}\n")
    load_experiment("friendly.yaml")
    with pytest.raises(ExperimentError, match="names the MLflow store"):
        load_experiment("friendly.yaml", ["size=small"])


def test_a_study_sends_nothing() -> None:
    Path("friendly.yaml").write_text(SMALL + MLFLOW)
    assert "observe.mlflow tracks single runs, not the trials of a study" in said(call("study", "friendly.yaml"))
    Path("study.yaml").write_text("{experiment: friendly.yaml, set: {observe.mlflow: false}, seeds: 1}")
    assert call("study", "study.yaml", "--jobs", "1", "--out", "found").exit_code == 0


@pytest.mark.slow
def test_a_run_goes_on_where_it_was_allowed_to_and_nowhere_else() -> None:
    Path("friendly.yaml").write_text(SMALL + MLFLOW)
    plan = load_experiment("friendly.yaml", [f"observe.mlflow.tracking={AWAY}"])
    RunWriter(Run("run")).describe(dump_experiment(plan), build_game(plan), plan.seed)
    assert load_experiment("run/experiment.yaml", ["play.moves=9"]).observe == plan.observe
    shutil.copytree("run", "theirs")
    file = Path("run/experiment.yaml")
    file.write_text(file.read_text("utf-8").replace(AWAY, f"{AWAY}2"))
    for run in ("run", "theirs"):
        result = call("resume", run)
        assert result.exit_code == 2
        assert f"{run}/experiment.yaml names the MLflow store {AWAY}" in said(result)
    result = call("resume", "theirs", "--set", "play.moves=9")
    assert "--set play.moves=9: a resumed run keeps its settings; expected a key of observe" in said(result)
    assert call("resume", "theirs", "--set", "observe={}").exit_code == 0
    assert call("resume", "theirs", "--moves", "4").exit_code == 0  # what was refused once stays refused


def test_figures_are_sent_as_long_as_they_may_be(tmp_path: Path) -> None:
    mlflow = pytest.importorskip("mlflow", reason="needs the extra 'mlflow'")
    away = (tmp_path / "away").as_uri()
    Path("friendly.yaml").write_text(SMALL + MLFLOW.replace(AWAY, away))

    def last() -> int:
        """The moves that the store knows of."""
        client = mlflow.MlflowClient(tracking_uri=away)
        (run,) = client.search_runs([client.get_experiment_by_name("nashgossip").experiment_id])
        return int(run.data.metrics["moves_per_player"])

    assert call("run", "friendly.yaml", "--out", "run").exit_code == 2
    assert not Path("away").exists()
    assert call("run", "friendly.yaml", "--out", "run", "--set", f"observe.mlflow.tracking={away}").exit_code == 0
    assert last() == 3
    for moves in (5, 6):  # the first writes the experiment anew
        assert call("resume", "run", "--moves", str(moves)).exit_code == 0
        assert last() == moves
    assert call("resume", "run", "--moves", "8", "--set", "observe.mlflow.tracking=null").exit_code == 0
    assert last() == 6
    assert json.loads(Path("run/summary.json").read_text())["moves"] == 8 * 3
