"""The scripts and commands of docs/extending.md, run from Python and from YAML, killed and resumed."""

import json
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from nashgossip.runners import read_run

from ..ray_runs import wait_until

PAGE = (Path(__file__).parents[2] / "docs" / "extending.md").read_text("utf-8")
FILES = {
    name: code for code, name in re.findall(r"^```(?:python|yaml)\n(# (\S+)\n.*?)^```", PAGE, re.MULTILINE | re.DOTALL)
}
COMMANDS = [shlex.split(line)[1:] for line in re.findall(r"^nashgossip .*", PAGE, re.MULTILINE)]
METHODS = ("oldest", "anneal", "traces", "spread")


@pytest.fixture
def folder(tmp_path):
    for name, code in FILES.items():
        (tmp_path / name).write_text(code, "utf-8")
    return tmp_path


def start(folder, *arguments):
    command = [sys.executable, "-m", "nashgossip.runners", *arguments]
    return subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def summary(folder, *arguments):
    process = start(folder, *arguments, "--json")
    output, errors = process.communicate(timeout=300)
    assert process.returncode == 0, errors
    return {**json.loads(output), "seconds": None}


def test_each_script_has_at_most_thirty_lines():
    lines = {name: len(code.splitlines()) for name, code in FILES.items()}
    assert {f"{name}.py" for name in (*METHODS, "mine_study", "blob", "clouds")} <= lines.keys()
    assert max(lines.values()) <= 30


@pytest.mark.slow
def test_script_runs(folder):
    done = subprocess.run([sys.executable, "oldest.py"], cwd=folder, capture_output=True, text=True, timeout=300)
    assert (done.returncode, bool(done.stdout)) == (0, True), done.stderr


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", ["median", "mine_study"])
def test_command_runs(name, folder):
    assert summary(folder, *next(command for command in COMMANDS if name in command))


@pytest.mark.exhaustive
def test_commands_run(folder):
    assert len(COMMANDS) == 8
    for command in COMMANDS:
        assert summary(folder, *command)


@pytest.mark.exhaustive
@pytest.mark.kills
def test_all_methods_together_resume_after_a_kill_to_the_same_result(folder):
    options = [word for command in COMMANDS if {*command} & {*METHODS} for word in command[2:]]
    options += ["--moves", "400", "--set", "play.samples=50", "--set", "play.checkpoint_seconds=0.05"]
    whole = summary(folder, "run", "ring", *options, "--out", "whole")
    process = start(folder, "run", "ring", *options, "--out", "killed")
    assert wait_until(lambda: any((folder / "killed").glob("checkpoints/*.safetensors")))
    process.kill()
    process.communicate()
    assert not (folder / "killed" / "summary.json").exists()
    assert summary(folder, "resume", "killed", *(word for name in METHODS for word in ("--trust", name))) == whole
    assert read_run(folder / "killed").frame("weights").equals(read_run(folder / "whole").frame("weights"))
