"""Every output states each result once, in the same words and units."""

import json
import re
import shutil
from html import unescape

import pytest
from rich.console import Console

from nashgossip.runners import build_game, load_experiment, play, read_run, run_experiment
from nashgossip.runners.cli.output.summary import run_summary
from nashgossip.runners.reports.answer.building import answer_of_run
from nashgossip.runners.reports.run_page import render_report

from .experiments import TABLE

LOSSY = ["play.runner=virtual", "play.moves=6", "network.loss=0.5"]


@pytest.fixture(scope="module")
def lossy(tmp_path_factory):
    return run_experiment("ring", LOSSY, out=tmp_path_factory.mktemp("lossy") / "run")


def assert_once(answer, shown):
    for text in (answer.status, answer.gain_sentences, *answer.facts.values(), *answer.details.values()):
        assert unescape(shown).count(text) == 1, text
    assert f"{answer.gain['pooled']['log_likelihood']['played']:.4g}" not in shown  # It is shown as a loss.


def test_details_and_python_state_each_result_once(capsys):
    outcome = play(build_game(load_experiment("ring")), moves=3)
    Console(width=1000).print(run_summary(outcome, outcome._answer()))
    for shown in (capsys.readouterr().out, str(outcome)):
        assert_once(outcome._answer(), shown)


@pytest.mark.slow
def test_report_states_each_result_once(lossy):
    assert_once(lossy._answer(), render_report(lossy))


def test_printed_run_and_notebook_have_each_warning_once(lossy):
    (signature,) = lossy.diagnosis["signatures"]
    for shown in (str(lossy), unescape(lossy._repr_html_())):
        assert shown.count(signature["sentence"]) == 1


def test_gains_are_the_differences_of_the_shown_scores(tmp_path):
    answer = run_experiment(TABLE, out=tmp_path / "run")._answer()
    for score, cell in zip(answer.scores, answer.gain_columns["mean gain"], strict=True):
        change = score.display.factor * (score.means["played"] - score.means["alone"])
        improvement = change if score.display.better == "higher" else -change
        assert cell.split()[0] == f"{improvement:+.3g}"


def test_status_of_an_earlier_version_comes_from_its_headline(lossy, tmp_path):
    folder = shutil.copytree(lossy.folder, tmp_path / "run")
    stored = {key: value for key, value in lossy.diagnosis.items() if key != "status"}
    (folder / "diagnosis.json").write_text(json.dumps(stored))
    assert read_run(folder)._answer().status == lossy._answer().status != lossy.headline


@pytest.mark.parametrize("file", ["records/run.parquet", "scores.json"])
def test_run_with_a_damaged_file_can_be_printed(lossy, tmp_path, file):
    folder = shutil.copytree(lossy.folder, tmp_path / "run")
    (folder / file).write_bytes(b"damaged")
    shown = str(read_run(folder))
    assert lossy.headline in shown
    assert file.rpartition("/")[2] in shown


def test_baseline_is_not_compared_with_the_equilibrium():
    shown = str(play(build_game(load_experiment("ring")), moves=3, exchange="fedavg"))
    assert "consensus distance" in shown
    assert "equilibrium" not in shown
    assert "Nash gap" not in shown


def test_unfinished_baseline_is_not_compared_with_the_equilibrium(tmp_path):
    run_experiment("ring", ["play.exchange=fedavg", "play.moves=2"], out=tmp_path / "run")
    (tmp_path / "run" / "summary.json").unlink()
    answer = answer_of_run(read_run(tmp_path / "run"))
    assert not {"theory", "distance", "regret"} & {*answer.facts, *answer.details}


@pytest.mark.slow
def test_report_shows_the_influence_of_the_game_only_and_names_the_rows_of_gains(lossy, tmp_path):
    game = render_report(lossy)
    baseline = render_report(run_experiment("ring", ["play.exchange=fedavg", "play.moves=3"], out=tmp_path / "run"))
    for text in ("Influence:", "spectral radius"):
        assert text in game
        assert text not in baseline
    assert "The own population is scored on" in game


def test_attacked_run_is_not_said_to_reach_its_noise_floor(capsys):
    outcome = play(build_game(load_experiment("poisoned", ["play.samples=1"])), moves=3)
    assert outcome.prediction.samples_factor is not None
    Console(width=1000).print(run_summary(outcome, outcome._answer()))
    assert "reaches the noise floor" not in capsys.readouterr().out


def test_run_far_above_its_noise_floor_is_not_said_to_agree_with_it(lossy):
    assert lossy.summary["equilibrium_error"]["rms"] > 5 * lossy.floor
    assert lossy.diagnosis["theory"] == "agrees on the convergence rate and the distance so far"


def test_bottleneck_has_the_speed_and_the_loss_of_the_answer(lossy):
    (warning,) = (sign["sentence"] for sign in lossy.diagnosis["signatures"])
    answer = lossy._answer()
    arrived, lost = map(int, re.search(r"(\d+) messages .* (\d+) more", answer.facts["cost"]).groups())
    assert warning.startswith(f"{100 * lost / (arrived + lost):.0f} % of messages are lost, and")
    assert warning.endswith(re.search(r"shrinks by [\d.]+ %", answer.details["speed"])[0])
