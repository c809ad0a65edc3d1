"""Files that leave settings out score as well as on the last release, and keep their outputs and their privacy.

`record_scores.py` has recorded its results by running its code.
"""

import json
import math

import pytest
from typer.testing import CliRunner

from nashgossip.runners import run_experiment
from nashgossip.runners.cli.main import app

from ..runners.cli.pictures import no_layout as no_layout
from ..runners.cli.pictures import no_pictures as no_pictures
from .last_release import LAST
from .promises import is_worse, replays
from .record_scores import FILES, command_for, results_of, write_data
from .recorded import HERE

SCORES = json.loads((HERE / "scores" / f"{LAST.name}.json").read_text("utf-8"))

TEST_ROWS = 240
"""The fewest rows on which any of the files is scored."""

ROUNDING = 1 + 1e-6

SLOW = ("byte-budget", "time-budget", "held-out-table")
"""The other files are played only by the exhaustive tests."""


def cases():
    """Yields the files of `defaults/`."""
    for file in FILES:
        yield pytest.param(file, id=file.stem, marks=pytest.mark.slow if file.stem in SLOW else pytest.mark.exhaustive)


def shortfalls(found, recorded):
    """Describes each lost output, each larger privacy loss, and each accuracy that is two standard errors lower."""
    lost = {*recorded["outputs"].split()} - {*found["outputs"].split()}
    # This note explains why there is no gain, and so goes once the gain is measured.
    if "gain.mean" in found["outputs"].split():
        lost.discard("gain.note")
    # A run has either of these, depending on its verdict.
    lost -= {"mmd.model_error", "mmd.moves_needed", "mmd_model_error", "mmd_moves_needed"}
    problems = [f"{name} is missing" for name in sorted(lost)]
    for name, score in recorded["scores"].items():
        error = math.sqrt(score * (1 - score) / TEST_ROWS)
        if found["scores"].get(name, 0) < score - 2 * error:
            problems.append(f"{name} is {found['scores'].get(name)}, and was {score}")
    for name, spent in recorded["privacy"].items():
        if found["privacy"].get(name, math.inf) > spent * ROUNDING:
            problems.append(f"{name} is {found['privacy'].get(name)}, and was {spent}")
    return problems


@pytest.mark.parametrize("file", list(cases()))
def test_a_file_scores_as_well_as_on_the_last_release(file, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_data(tmp_path)
    out = tmp_path / "out"
    found = play(file, out)
    recorded = SCORES[file.stem]
    assert recorded["scores"]
    assert shortfalls(found, recorded) == []
    if recorded["distance"] is not None:
        assert not is_worse(out, found["distance"], recorded["distance"], distance_of)


def play(file, out):
    played = CliRunner().invoke(app, command_for(file, out))
    assert played.exit_code == 0, played.stderr
    return results_of(json.loads(played.stdout), out)


def distance_of(outcome):
    return outcome.equilibrium_error["rms"]


@pytest.mark.slow
def test_a_distance_may_differ_by_chance_but_not_double(tmp_path):
    out = tmp_path / "out"
    run = run_experiment(
        "private", ["topology.arguments.n=5", "play.moves=4", "privacy.secret=false"], out=out, progress=False
    )
    distance = run.summary["equilibrium_error"]["rms"]
    unluckiest = max(map(distance_of, replays(run.experiment)))
    assert unluckiest > distance
    assert not is_worse(out, unluckiest, distance, distance_of)
    assert is_worse(out, 2 * distance, distance, distance_of)


def test_every_file_has_recorded_scores():
    assert {file.stem for file in FILES} <= SCORES.keys()


def test_the_comparison_finds_a_lower_score_a_lost_output_and_less_privacy():
    recorded = {"scores": {"accuracy": 0.9}, "privacy": {"epsilon": 1.0}, "outputs": "accuracy gain"}
    assert shortfalls(recorded | {"scores": {"accuracy": 0.88}, "outputs": "accuracy auc gain"}, recorded) == []
    worse = {"scores": {"accuracy": 0.85}, "privacy": {"epsilon": 2.0}, "outputs": "accuracy"}
    assert [problem.split()[0] for problem in shortfalls(worse, recorded)] == ["gain", "accuracy", "epsilon"]
