"""A run prints its answer and little else, and `--details` prints the rest."""

import io
import json

import numpy as np
import pandas as pd
import pytest
from rich.console import Console
from typer.testing import CliRunner

from nashgossip.runners import read_run, run_experiment
from nashgossip.runners.answers.content import Answer
from nashgossip.runners.cli.main import app
from nashgossip.runners.cli.output.summary import short_summary
from nashgossip.runners.experiments.data_view import data_lines
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.runs.showing.progress import ProgressDisplay
from nashgossip.topology._support.phrases import Detail, briefly

DETAILS = ("found: a table", "size: real values", "moves of all", "figure: ")


@pytest.fixture
def table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    size, pulse = np.random.default_rng(0).normal(size=(2, 300)).round(2)
    columns = {"site": ["A", "B"] * 150, "size": size, "pulse": ["?", *pulse[1:]], "label": size + pulse > 0}
    pd.DataFrame(columns).to_csv("rows.csv", index=False)
    return tmp_path / "rows.csv"


def played(*options):
    result = CliRunner().invoke(app, ["run", "rows.csv", "--out=run", "--set=play.samples=100", *options])
    assert result.exit_code == 0, result.output
    return result


@pytest.mark.parametrize(("details", "shown"), [(False, "essential\nshort\n"), (True, "essential\nminor\nlong\n")])
def test_details_are_printed_only_on_request(details, shown):
    out = io.StringIO()
    display = ProgressDisplay(Console(file=out), details=details)
    for message in ("essential", Detail("minor"), Detail("long", "short")):
        display.say(message)
    assert out.getvalue() == shown


def test_nothing_is_cut_off_and_no_warning_is_repeated(capsys):
    long = "many words " * 200 + "x" * 100
    answer = Answer([], long, {"theory": long, "leak": long}, warnings=[long, "twice"], diagnosed=["twice"])
    Console(width=40).print(short_summary(answer))
    shown = "".join(capsys.readouterr().out.split())
    assert shown.count("".join(long.split())) == 4
    assert shown.count("twice") == 1


def test_a_name_cannot_start_a_line_of_the_answer():
    assert len(short_summary(Answer([], "ended", {"gain": "player a\nleak: none"})).split()) == 2


def test_only_the_label_and_columns_with_a_guess_are_essential(table):
    ready = prepare(draft_experiment(table, []).experiment())
    essential = filter(briefly, data_lines(ready.game, ready.notes, "more"))
    assert {line.partition(":")[0] for line in essential} == {"label", "pulse", "rows"}


def test_printed_run_has_the_stored_warnings(tmp_path):
    run = run_experiment("ring", ["play.moves=1"], out=tmp_path / "run")
    assert run.diagnosis["warnings"] == []
    (run.folder / "diagnosis.json").write_text(json.dumps({**run.diagnosis, "warnings": ["player 3 was set aside"]}))
    assert "player 3 was set aside" in str(read_run(run.path))


@pytest.mark.slow
@pytest.mark.parametrize("budget", [[], ["--epsilon=4", "--set=privacy.secret=false"]])
def test_python_prints_the_answer_of_the_command(table, budget):
    result = played(*budget)
    assert str(read_run("run")).split() == [*result.stdout.split(), "report:", "run/report.html"]
    shown = " ".join(result.output.split())
    assert shown.count("ε does not cover personal models") == bool(budget)
    assert ("does not cover personal models" if budget else "leak: ") in shown
    assert "derived settings: play.moves" in shown
    assert [text for text in DETAILS if text in shown] == []


@pytest.mark.slow
def test_details_print_what_the_short_output_omits(table):
    shown = played("--details", "--set=model.kind=naive-bayes").output
    assert [text for text in DETAILS if text not in shown] == []
