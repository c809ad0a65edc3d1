"""Runs and studies from before 0.11 do not continue. The refusal names the release that can, and changes nothing."""

import json
import shutil

import pytest
import yaml
from typer.testing import CliRunner

import nashgossip as ng
from nashgossip.runners.cli.main import app
from nashgossip.runners.runs.provenance import rows_hash
from nashgossip.runners.storage.directory import write_format, write_note

from ..runners.cli.pictures import no_layout as no_layout
from ..runners.cli.pictures import no_pictures as no_pictures
from .recorded import OUTDATED, unpack_runs
from .test_stored import copy, digest, invoke


@pytest.fixture(scope="module", params=OUTDATED)
def outdated(request, tmp_path_factory):
    return unpack_runs(request.param, tmp_path_factory.mktemp(request.param))


@pytest.fixture
def newest(tmp_path):
    return unpack_runs(OUTDATED[-1], tmp_path)


def require_refusal(command, folder, *options):
    (folder / ".lock").unlink(missing_ok=True)
    before = digest(folder)
    code, said = invoke(command, folder, *options)
    assert (code, "nashgossip 0.10.0 (commit 06947ab5)" in said) == (2, True), said
    assert digest(folder) == before
    assert not (folder / ".lock").exists()


def test_no_run_is_resumed_or_extended(outdated):
    for run in outdated.glob("killed-*"):
        require_refusal("resume", run)
    for name in ("rounds", "virtual", "ray", "fleet", "private"):
        require_refusal("resume", outdated / name, "--moves", 20)


def test_no_run_is_forked(outdated, tmp_path):
    before = digest(outdated)
    with pytest.raises(ValueError, match="commit 06947ab5"):
        ng.start(outdated / "virtual", settings={"play.moves": 20}, out=tmp_path / "branch")
    assert digest(outdated) == before
    assert not (tmp_path / "branch").exists()


def test_no_study_continues(outdated, tmp_path):
    study = copy(outdated / "study", tmp_path)
    require_refusal("study", study, "--set", "seeds=3")
    max((study / "trials").iterdir()).unlink()
    require_refusal("study", study)


def test_a_finished_study_is_shown(outdated, tmp_path):
    study = copy(outdated / "study", tmp_path)
    before = digest(study)
    assert len(ng.study(study, progress=False).table) == 4
    assert digest(study) == before


@pytest.mark.slow
def test_a_study_is_played_anew_in_another_directory(newest, tmp_path):
    found = ng.study(newest / "study" / "study.yaml", out=tmp_path / "anew", jobs=1, progress=False)
    assert found.table["seed"].equals(ng.read_study(newest / "study").table["seed"])


@pytest.mark.slow
def test_trials_of_an_outdated_revision_are_not_reused(newest, tmp_path):
    study = tmp_path / "anew"
    ng.study(newest / "study" / "study.yaml", out=study, jobs=1, progress=False)
    shutil.rmtree(study / "trials")
    shutil.copytree(newest / "study", study / "earlier" / "1")
    played = []
    ng.study(study, jobs=1, progress=False, on_trial=played.append)
    assert len(played) == 4


@pytest.mark.parametrize("name", ["private", "killed-hospitals"])
@pytest.mark.parametrize("command", [["conclude", "--pooled"], ["data"]])
def test_rows_that_may_differ_are_not_read_whatever_the_format_number(name, command, newest):
    write_format(newest / name)
    require_refusal(command[0], newest / name, *command[1:])


def test_rows_that_may_differ_are_not_audited(newest):
    file = newest / "audited" / "experiment.yaml"
    content = yaml.safe_load(file.read_text("utf-8"))
    content["data"] |= {"source": "breast-cancer", "label": "c"}
    file.write_text(yaml.safe_dump(content), "utf-8")
    require_refusal("audit", file.parent)


@pytest.mark.slow
def test_a_run_on_built_in_rows_is_concluded(tmp_path):
    run = unpack_runs("0.9.0", tmp_path) / "rounds"
    before = ng.read_run(run).summary
    (run / "summary.json").unlink()
    code, said = invoke("conclude", run)
    assert code == 0, said
    assert ng.read_run(run).summary["equilibrium_error"] == pytest.approx(before["equilibrium_error"])


def test_a_finished_run_is_shown(newest):
    run = newest / "private"
    before = digest(run)
    for command in ("conclude", "resume"):
        shown = CliRunner().invoke(app, [command, str(run), "--json"])
        assert (shown.exit_code, json.loads(shown.stdout)) == (0, ng.read_run(run).summary)
    assert digest(run) == before


@pytest.mark.slow
def test_a_run_that_0_11_has_resumed_continues(newest):
    run = newest / "killed-virtual"
    write_note(run, "format", 11)
    write_note(run, "rows_hash", rows_hash(ng.runners.build_game(ng.read_run(run).experiment)))
    code, said = invoke("resume", run, "--moves", 20)
    assert (code, len(ng.read_run(run).times)) == (0, 21), said
