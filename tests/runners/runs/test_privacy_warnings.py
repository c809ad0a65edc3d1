"""Terminal, summary, report and audit state what ε does not cover, and which private rows were copied."""

import json

import numpy as np
import pandas as pd
import pytest
import yaml
from typer.testing import CliRunner

from nashgossip.runners.cli.main import app

from ..cli.pictures import no_layout as no_layout
from ..cli.pictures import no_pictures as no_pictures

PRIVATE = {
    "model": {"family": "class-conditional-product", "smoothing": 1.0},
    "privacy": {"epsilon": 1.0, "clip": 3.0, "secret": False},
}


@pytest.fixture
def experiment(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rng, n = np.random.default_rng(0), 300
    columns = {"group": rng.choice(["a", "b"], n), "cost": rng.normal(1000, 200, n).round(2), "dose": rng.random(n)}
    pd.DataFrame(columns).to_csv("table.csv", index=False)
    return {
        "name": "table",
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "table", "file": "table.csv", "label": "group"},
        "play": {"moves": 2, "measure": 300},
    }


def command(*words):
    result = CliRunner().invoke(app, words)
    assert result.exit_code == 0, result.output
    return " ".join(result.stdout.split())


def run(tmp_path, experiment, *options):
    """What the terminal shows at the end, the summary, and the report."""
    (tmp_path / "plan.yaml").write_text(yaml.safe_dump(experiment))
    shown = command("run", "plan.yaml", "--out", "run", *options)
    return shown, json.loads((tmp_path / "run" / "summary.json").read_text("utf-8")), report(tmp_path)


def report(tmp_path):
    command("report", "run")
    return (tmp_path / "run" / "report.html").read_text("utf-8")


@pytest.mark.slow
def test_an_epsilon_without_a_schema_comes_with_its_caveat(tmp_path, experiment):
    shown, summary, page = run(tmp_path, experiment | PRIVATE | {"audit": {"batches": 2}}, "--details")
    caveat = summary["privacy"]["not_covered"][1]
    assert "data.schema" in caveat
    assert caveat in shown
    assert caveat in page
    command("audit", "run", "--shadows", "0")
    assert caveat in json.loads((tmp_path / "run" / "audit.json").read_text("utf-8"))["notes"]

    del summary["privacy"]["not_covered"]  # as released versions wrote it
    (tmp_path / "run" / "summary.json").write_text(json.dumps(summary))
    assert "ε does not cover the kinds, categories and scales" in report(tmp_path)


@pytest.mark.slow
def test_a_model_that_copies_rows_is_reported(tmp_path, experiment):
    shown, summary, page = run(tmp_path, experiment | {"model": {"kind": "empirical"}})
    assert [one["player"] for one in summary["copied_rows"]["flagged"]] == ["0", "1"]
    assert "copied rows: private rows of player" in shown
    assert "copies were found of players 0, 1" in page


@pytest.mark.slow
def test_a_model_that_copies_nothing_is_not_reported(tmp_path, experiment):
    shown, summary, _ = run(tmp_path, experiment)
    assert summary["copied_rows"] == {"flagged": [], "unchecked": []}
    assert "not_covered" not in summary["privacy"]
    assert "copie" not in shown


@pytest.mark.slow
def test_a_run_that_generated_no_rows_says_that_it_was_not_checked(tmp_path, experiment):
    shown, _, page = run(tmp_path, experiment | {"play": {"moves": 2, "measure": 0}})
    assert "not checked for copies of the private rows of players 0, 1" in shown
    assert "not checked for copies of the private rows of players 0, 1" in page
