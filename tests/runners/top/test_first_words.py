"""What people type first: `nashgossip` and `from nashgossip import …`."""

import subprocess
import sys
from importlib.metadata import version

import pytest
from typer.testing import CliRunner

import nashgossip
from nashgossip.runners import build_game, load_experiment
from nashgossip.runners.cli.main import app

from ..cli.pictures import no_pictures as no_pictures

QUICK = ["run", "ring", "--moves", "3"]


def test_results_come_on_standard_output_and_progress_does_not(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    done = CliRunner().invoke(app, [*QUICK, "-o", "run"])
    assert done.exit_code == 0, done.stderr
    assert "distance" in done.stdout
    assert "player" in done.stdout
    assert "written to" not in done.stdout
    assert "written to run" in done.stderr


def test_the_package_offers_what_a_first_program_needs():
    assert nashgossip.__version__ == version("nashgossip")
    assert all(getattr(nashgossip, name).__doc__ for name in nashgossip.__all__)
    assert {"play", "games", "__version__"} <= set(dir(nashgossip))
    with pytest.raises(AttributeError, match="no attribute 'plya'"):
        nashgossip.plya  # noqa: B018


@pytest.mark.parametrize("name", ["agents", "games", "runners", "topology"])
def test_a_new_interpreter_finds_each_listed_subpackage(name):
    code = f"import nashgossip as ng; print({name!r} in dir(ng), ng.{name}.__name__)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)
    assert done.stdout.split() == ["True", f"nashgossip.{name}"], done.stderr


@pytest.mark.parametrize(
    ("typed", "offered"),
    [("run digits-", ["digits-hvae"]), ("reproduce figure-1-", ["figure-1-small"]), ("ru", ["run"])],
)
def test_the_shell_completes_commands_and_names(typed, offered):
    words = {"COMP_WORDS": f"nashgossip {typed}", "COMP_CWORD": str(len(typed.split()))}
    found = CliRunner().invoke(app, [], prog_name="nashgossip", env=words | {"_NASHGOSSIP_COMPLETE": "complete_bash"})
    assert found.stdout.split() == offered


def test_an_outcome_prints_itself_in_a_few_lines():
    outcome = nashgossip.play(build_game(load_experiment("ring")), moves=3)
    told = str(outcome).splitlines()
    assert told[0] == outcome.headline
    assert any("from the equilibrium, predicted" in line for line in told)
    assert 3 < len(told) < 15
    empty = outcome.frame().isna().all().tolist()
    assert empty == sorted(empty)  # columns without a value come last
