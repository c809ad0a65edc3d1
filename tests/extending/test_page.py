"""The scripts of examples/extensions and the commands in their docstrings, also killed and resumed."""

import ast
import json
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from nashgossip.runners import read_run

from ..ray_runs import wait_until
from ..releases.last_release import LAST

ROOT = Path(__file__).parents[2]
EXAMPLES = ROOT / "examples" / "extensions"
METHODS = ("oldest", "anneal", "traces", "spread")


def files_of(examples):
    return {file.name: file.read_text("utf-8") for file in sorted(examples.glob("*.*"))}


def commands_of(examples):
    """Returns the runs and studies of the docstrings. tests/runners/bench/test_bench.py runs the benchmark's entry."""
    scripts = [code for name, code in files_of(examples).items() if name.endswith(".py")]
    text = "\n".join(ast.get_docstring(ast.parse(code)) for code in scripts).replace("\\\n", "")
    return [shlex.split(line) for line in re.findall(r"^ *nashgossip ((?:run|study) .*)", text, re.M)]


COMMANDS = commands_of(EXAMPLES)
RELEASED = [one for one in [LAST / "extensions"] if files_of(one) != files_of(EXAMPLES)]


@pytest.fixture
def folder(tmp_path):
    return shutil.copytree(EXAMPLES, tmp_path, dirs_exist_ok=True)


def start(folder, *arguments):
    command = [sys.executable, "-m", "nashgossip.runners", *arguments]
    return subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def summary(folder, *arguments):
    process = start(folder, *arguments, "--json")
    output, errors = process.communicate(timeout=300)
    assert process.returncode == 0, errors
    return {**json.loads(output), "seconds": None}


def test_the_reference_links_to_every_script():
    page = (ROOT / "docs" / "reference" / "methods.md").read_text("utf-8")
    assert set(re.findall(r"examples/extensions/(\w+\.py)", page)) == {file.name for file in EXAMPLES.glob("*.py")}


@pytest.mark.slow
def test_script_runs(folder):
    done = subprocess.run([sys.executable, "oldest.py"], cwd=folder, capture_output=True, text=True, timeout=300)
    assert (done.returncode, bool(done.stdout)) == (0, True), done.stderr


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", ["top_k", "mine_study"])
def test_command_runs(name, folder):
    assert summary(folder, *next(command for command in COMMANDS if name in command))


@pytest.mark.exhaustive
@pytest.mark.parametrize("examples", [EXAMPLES, *RELEASED], ids=lambda examples: examples.parent.name)
def test_commands_run(examples, tmp_path):
    shutil.copytree(examples, tmp_path, dirs_exist_ok=True)
    commands = commands_of(examples)
    assert len(commands) >= 8
    for command in commands:
        assert summary(tmp_path, *command)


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
