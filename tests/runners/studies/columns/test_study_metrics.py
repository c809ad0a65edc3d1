"""The user's study metrics, and the other extension points inside a study."""

import os
import signal
import subprocess
import sys
import threading
import warnings
from dataclasses import dataclass
from functools import partial

import pytest
from typer.testing import CliRunner

from nashgossip.runners import compare, read_study, run_experiment, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.studies import StudyError
from nashgossip.runners.studies.definition.loading import dump_study, parse_study
from nashgossip.topology import trust

from ....ray_runs import ray_session

SET = {"play.moves": 4, "play.samples": 50, "play.measure": 0, "topology.arguments": {"n": 3}}
TINY = {"experiment": "ring", "set": SET, "seeds": [1, 2]}


def scaled(outcome, factor=1):
    return factor * outcome.seed


@dataclass
class Counting:
    calls: int = 0

    def __call__(self, outcome):
        self.calls += 1
        return {"calls": self.calls, "odd": outcome.seed % 2 == 1}


def broken(outcome):
    return float("nan")


def move(context):
    return context.move


def constant_weight(context, own=0.5):
    return own, {j: (1 - own) / len(context.alpha) for j in context.alpha}


def nth_peer(context, n=0):
    return context.peers[n]


def delay(sender, receiver, time, length=0.0):
    return length


@pytest.fixture(autouse=True)
def trusted():
    trust(__name__)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    "measure",
    [
        {"kind": f"{__name__}:scaled", "options": {"factor": 3}},
        ["graph", {"kind": f"{__name__}:scaled", "options": {"factor": 3}}],
        {f"{__name__}:scaled": {"factor": 3}},
        {"scaled": {"kind": f"{__name__}:scaled", "options": {"factor": 3}}},
        partial(scaled, factor=3),
    ],
)
def test_an_importable_metric_is_stored_by_name_and_resumed(measure, tmp_path):
    found = study({**TINY, "measure": measure}, out=tmp_path, jobs=1)
    assert parse_study(dump_study(found.file)).measure == found.file.measure
    (tmp_path / "trials" / "000001.json").unlink()
    assert study(tmp_path, jobs=1).table["scaled"].to_pylist() == [3, 6]


@pytest.mark.slow
def test_each_trial_has_its_own_copy_of_an_object(tmp_path):
    table = study(TINY, measure=Counting(5), out=tmp_path, jobs=1).table
    assert (table["calls"].to_pylist(), table["odd"].to_pylist()) == ([6, 6], [1, 0])
    assert study(TINY, measure=Counting(6), out=tmp_path, jobs=1).table["calls"].to_pylist() == [7, 7]


@pytest.mark.slow
def test_a_lambda_is_needed_again_only_to_play(tmp_path):
    measure = {"twice": lambda outcome: 2 * outcome.seed}
    study(TINY, measure=measure, out=tmp_path, jobs=1)
    assert study(tmp_path, objective="max:twice").summary()["objective"] == "max:twice"
    (tmp_path / "trials" / "000001.json").unlink()
    with pytest.raises(StudyError, match="the study metric 'twice' was given in Python as .*cannot be imported"):
        study(tmp_path, jobs=1)
    assert study(tmp_path, measure=measure, jobs=1).table["twice"].to_pylist() == [2, 4]
    with pytest.raises(StudyError, match="two study metrics are called 'metric'"):
        study(TINY, measure=[lambda outcome: 1, lambda outcome: 2], out=tmp_path / "other")


@pytest.mark.slow
@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    ("result", "cause"),
    [
        (lambda: 1 / 0, r"it raised ZeroDivisionError: division by zero \(test_study_metrics.py, line"),
        (lambda: float("inf"), "it returned inf for .*, expected a finite number or None"),
        (lambda: {"a": "high"}, "it returned 'high' for 'a', expected a finite number or None"),
        (lambda: {3: 1.0}, "it returned the key 3, expected the name of a column"),
        (lambda: {"seed": 1}, "its column 'seed' clashes with the column 'seed'"),
        (lambda: {"a": 1, "a_error": 1}, "its column 'a_error' clashes with the column 'a'"),
    ],
)
def test_a_failing_metric_stops_the_study_which_resumes_after_the_fix(result, cause, tmp_path):
    with pytest.raises(StudyError, match=rf"the study metric 'f' \(.*\) failed for trial 1 \(seed 2\): {cause}"):
        study(TINY, measure={"f": lambda outcome: 1 if outcome.seed == 1 else result()}, out=tmp_path, jobs=1)
    assert read_study(tmp_path).table["f"].to_pylist() == [1]
    assert study(TINY, measure={"f": lambda outcome: 7}, out=tmp_path, jobs=1).table["f"].to_pylist() == [7, 7]


@pytest.mark.slow
def test_the_command_stops_with_one_message_and_accepts_another_metric_before_the_first_result(tmp_path):
    call = ["study", "ring", "--set", "play.moves=2", "--set", "seeds=2", "--jobs", "1", "--out", str(tmp_path)]
    done = CliRunner().invoke(app, [*call, "--measure", f"{__name__}:broken"])
    assert done.exit_code == 1
    assert done.stderr.count(f"the study metric {__name__}:broken failed for trial 0") == 1
    done = CliRunner().invoke(app, [*call, "--measure", f"{{kind: {__name__}:scaled, options: {{factor: 0}}}}"])
    assert done.exit_code == 0, done.output
    assert read_study(tmp_path).table["scaled"].to_pylist() == [0, 0]


def test_a_wrong_module_or_option_is_refused_before_play(tmp_path):
    with pytest.raises(ValueError, match="give the command --trust elsewhere"):
        study(TINY, measure="elsewhere:f", out=tmp_path / "s")
    with pytest.raises(ValueError, match="did you mean 'factor'"):
        study(TINY, measure={f"{__name__}:scaled": {"factr": 1}}, out=tmp_path / "s")
    assert not (tmp_path / "s").exists()


@pytest.mark.slow
def test_a_misspelt_column_of_a_metric_is_refused_after_one_trial(tmp_path):
    with pytest.raises(StudyError, match="did you mean 'calls'"):
        study(TINY, measure=Counting, objective="max:cals", out=tmp_path, jobs=1)
    played = []
    study(tmp_path, objective="max:calls", jobs=1, on_trial=played.append)
    assert [row["trial"] for row in played] == [1]


@pytest.mark.slow
def test_player_metrics_reach_the_table_the_curves_and_comparisons(tmp_path):
    settings = {**SET, "play.metrics": {"age": f"{__name__}:move"}, "play.measurements": 3}
    content = {**TINY, "set": settings, "figures": {"f": {"kind": "curves", "y": ["age"]}}}
    with pytest.raises(StudyError, match="did you mean 'age'"):
        study(content, objective="max:mean_age", out=tmp_path / "s")
    played = study(content, objective="max:age", out=tmp_path / "s", jobs=1)
    for seed in (1, 2):
        changes = [f"{key}={value}" for key, value in {**settings, "seed": seed}.items()]
        run_experiment("ring", settings=changes, out=tmp_path / str(seed))
    compared = compare([tmp_path / "1", tmp_path / "2"], out=tmp_path / "both")
    assert "age" in compared.figures
    for found in (played, compared, study(tmp_path / "both")):
        assert found.table["age"].to_pylist() == [4, 4]
        assert found.curves["age"].drop_null().to_pylist() == [0, 2, 4, 0, 2, 4]
        assert found.frame("players").query("player == '1'")["age"].dropna().tolist() == [0, 2, 4, 0, 2, 4]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("key", "method", "option", "values"),
    [
        ("alpha.rule", "constant_weight", "own", [0.2, 0.9]),
        ("gossip.order", "nth_peer", "n", [0, 1]),
        ("network.latency", "delay", "length", [0.1, 2.5]),
    ],
)
def test_the_options_of_a_method_can_be_varied(key, method, option, values, tmp_path):
    settings = {**SET, "play.runner": "virtual", "gossip.fan_out": 1, key: f"{__name__}:{method}"}
    content = {**TINY, "set": settings, "vary": {f"{key}.options.{option}": values}, "seeds": [1]}
    with warnings.catch_warnings(action="error"):
        found = study(content, measure="players", objective="max:mean_held_out", out=tmp_path, jobs=1)
    assert (found.failed, found.notes) == (0, ())
    assert len(set(found.table["mean_held_out"].to_pylist())) == 2
    assert "has the highest mean held-out" in found.answer
    assert found.table["equilibrium_error_rms"].null_count == 0


def test_a_metric_that_cannot_be_sent_to_workers_is_refused(tmp_path):
    lock = threading.Lock()
    with pytest.raises(StudyError, match="cannot be sent to other processes .*; use jobs=1"):
        study(TINY, measure=lambda outcome: lock.locked(), out=tmp_path, jobs=2)


@pytest.mark.exhaustive
def test_lambdas_run_and_fail_in_ray_tasks(tmp_path):
    with ray_session():
        with pytest.raises(StudyError, match=r"failed for trial 1 \(seed 2\): it raised ZeroDivisionError"):
            study(TINY, measure=lambda outcome: 1 / (2 - outcome.seed), out=tmp_path, jobs=2)
        found = study(TINY, measure=lambda outcome: outcome.seed, out=tmp_path, jobs=2)
    assert found.table["metric"].to_pylist() == [1, 2]


SCRIPT = f"""
import os, signal, sys
from nashgossip.runners import study

def last(outcome):
    if outcome.seed == 2 and sys.argv[1] == "kill":
        os.kill(os.getpid(), signal.SIGKILL)
    return outcome.last.error_rms

study({TINY!r}, measure=last, out="s", jobs=1)
"""


@pytest.mark.exhaustive
@pytest.mark.kills
def test_a_killed_script_resumes_with_its_own_metric(tmp_path):
    (tmp_path / "script.py").write_text(SCRIPT)
    run = partial(subprocess.run, cwd=tmp_path, env=os.environ, timeout=120)
    assert run([sys.executable, "script.py", "kill"]).returncode == -signal.SIGKILL
    assert len(read_study(tmp_path / "s").table) == 1
    with pytest.raises(StudyError, match="was given in Python as __main__:last"):
        study(tmp_path / "s", jobs=1)
    assert run([sys.executable, "script.py", "resume"]).returncode == 0
    whole = study(TINY, measure={"last": lambda outcome: outcome.last.error_rms}, out=tmp_path / "whole", jobs=1)
    assert read_study(tmp_path / "s").table["last"].equals(whole.table["last"])
