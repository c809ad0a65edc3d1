"""Directories of studies that are damaged, of a newer version, or hold names and passwords that lead elsewhere."""

import json
import shutil
from pathlib import Path

import pytest
import yaml
from typer.testing import CliRunner

from nashgossip.runners import read_study, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.storage import NewerVersionError
from nashgossip.runners.studies import StudyError
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.page import render_study

from ...small_runs import STUDY

SECOND = "trials/000001.json"


@pytest.fixture(scope="module")
def played(tmp_path_factory: pytest.TempPathFactory) -> Path:
    out = tmp_path_factory.mktemp("studies") / "small"
    study(STUDY, jobs=1, out=out)
    return out


@pytest.fixture
def small(played: Path, tmp_path: Path) -> Path:
    """A copy that may be damaged."""
    return Path(shutil.copytree(played, tmp_path / "small"))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("content", ["", '{"row": {"tri', "[1]", '{"row": {}, "curve": null}'])
def test_a_damaged_trial_is_left_out_of_the_report_which_says_so(content: str, small: Path) -> None:
    (small / SECOND).write_text(content)
    found = read_study(small)
    assert found.table.column("trial").to_pylist() == [0, 2, 3]
    (note,) = found.notes
    assert note.startswith(f"{small / SECOND} is damaged (")
    assert "and its trial counts as not played" in render_study(found)


@pytest.mark.slow
def test_a_damaged_trial_is_played_again(small: Path, caplog: pytest.LogCaptureFixture) -> None:
    whole = read_study(small)
    (small / SECOND).write_text("[1]")
    again = study(str(small), jobs=1, out=small)
    assert again.table.drop_columns(["seconds"]).equals(whole.table.drop_columns(["seconds"]))
    assert "its trial counts as not played" in caplog.text


def test_a_study_of_a_newer_version_says_so_and_is_left_as_it_is(small: Path) -> None:
    about = json.loads((small / "about.json").read_text("utf-8"))
    (small / "about.json").write_text(json.dumps({**about, "format": 99}))
    with pytest.raises(NewerVersionError, match="was made by a newer nashgossip"):
        study(str(small), jobs=1, out=small)
    result = CliRunner().invoke(app, ["report", str(small)])
    assert result.exit_code == 2
    assert "was made by a newer nashgossip" in " ".join(result.stderr.split())


def test_a_file_that_cannot_be_written_is_an_error_with_a_remedy(small: Path) -> None:
    (small / "table.parquet").unlink()
    (small / "table.parquet").mkdir()
    with pytest.raises(StudyError, match="cannot be written to: Is a directory; fix that, or choose another --out"):
        study(str(small), jobs=1, out=small)


@pytest.mark.parametrize("name", ["../../escaped", "/abs/olute", "a/b", "", ".hidden", "x" * 252])
def test_a_figure_whose_name_leads_elsewhere_is_refused(name: str) -> None:
    with pytest.raises(StudyError, match=r"figures\..* is not a valid file name, expected .*; choose another name"):
        parse_study({**STUDY, "figures": {name: {"x": "trial", "y": ["predicted_rate"]}}})


@pytest.mark.slow
def test_texts_are_neither_mathematics_nor_markup(tmp_path: Path) -> None:
    odd = ["$\\frac{$", "[/red]"]
    figure = {"x": "description", "y": ["predicted_rate"], "by": "description", "title": "$x$ \\frac{$"}
    file = tmp_path / "study.yaml"
    content = {**STUDY, "vary": {"description": odd}, "seeds": 1, "figures": {"texts": figure}}
    file.write_text(yaml.safe_dump(content), "utf-8")
    done = CliRunner().invoke(app, ["study", str(file), "--jobs", "1", "--out", str(tmp_path / "s")])
    assert done.exit_code == 0, done.output[-1000:]
    svg = render_study(read_study(tmp_path / "s"))
    assert ">$x$ \\frac{$</text>" in svg
    assert svg.count(">$\\frac{$</text>") == 2, "in the legend and at the axis"


@pytest.mark.slow
def test_too_many_points_are_refused_before_they_are_listed(tmp_path: Path) -> None:
    many = {f"topology.arguments.{letter}": list(range(100)) for letter in "abcdefghij"}
    for content in ({"vary": many}, {"mode": "sample", "trials": 10**90}):
        with pytest.raises(StudyError, match="expected at most 100000 trials; use fewer values"):
            study({**STUDY, **content, "figures": {}}, out=tmp_path / "none")


@pytest.mark.slow
def test_no_password_is_written_or_told(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    out = f"memory://me:s3cr3t@{tmp_path.name}/s"
    file = tmp_path / "study.yaml"
    tracking = {"observe.mlflow.tracking": "https://me:s3cr3t@host/?token=s3cr3t"}
    file.write_text(yaml.safe_dump({**STUDY, "seeds": 1, "set": STUDY["set"] | tracking}), "utf-8")
    call = ["study", str(file), "--jobs", "1", "--out", out, "--json"]
    monkeypatch.setattr("sys.argv", ["nashgossip", *call])
    done = CliRunner().invoke(app, call)
    assert done.exit_code == 0, done.output
    assert json.loads(done.stdout)["directory"] == f"memory://{tmp_path.name}/s"
    again = CliRunner().invoke(app, call)
    assert "all are finished already" in again.stderr, "the same study, though its file holds no password"
    reported = CliRunner().invoke(app, ["report", out])
    assert reported.exit_code == 0, reported.output
    written = {path.name: path.read_bytes() for path in read_study(out).path.rglob("*") if path.is_file()}
    assert {"study.yaml", "about.json", "report.html", "table.parquet"} <= written.keys()
    assert [name for name, data in written.items() if b"s3cr3t" in data] == []
    assert "s3cr3t" not in done.output + again.output + reported.output
