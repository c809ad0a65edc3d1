"""Python callers are told once which settings were derived."""

import warnings

import numpy as np
import pytest
import yaml
from typer.testing import CliRunner

from nashgossip.runners import build_game, load_experiment, run_experiment, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.derived import notice

from ...cli.pictures import no_pictures as no_pictures

PAIR = {
    "name": "pair",
    "topology": {"generator": "complete", "arguments": {"n": 2}},
    "data": {"source": "npz", "file": "own.npz", "label": "y"},
    "model": {"options": {"max_clusters": 1}},
    "play": {"measure": 0, "baseline": False},
}


@pytest.fixture(autouse=True)
def new_process(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    np.savez("own.npz", x=np.random.default_rng(0).normal(size=(60, 2)), y=np.arange(60) % 2)
    notice._log_once.cache_clear()
    with warnings.catch_warnings(action="error", category=UserWarning):
        yield


def notices(caplog):
    logged = [record.message for record in caplog.records if record.module == "notice"]
    return [message for message in logged if message.startswith("derived settings")]


@pytest.mark.slow
def test_run_experiment_logs_once_and_the_run_has_the_values(caplog, capsys):
    runs = [run_experiment(PAIR, {"seed": seed}, progress=bool(seed)) for seed in range(2)]
    play = runs[0].experiment.play
    [message] = notices(caplog)
    assert f"play.moves={play.moves}, play.samples={play.samples}" in message
    assert capsys.readouterr().out == ""


def test_build_game_logs_what_the_game_holds(caplog):
    game = build_game(load_experiment(PAIR))
    [message] = notices(caplog)
    assert f"play.samples={game.specs[0].samples}" in message
    assert "play.moves" not in message


def test_nothing_is_logged_if_nothing_is_derived(caplog):
    build_game(load_experiment(PAIR, {"model": {"kind": "naive-bayes"}}))
    build_game(load_experiment("ring"))
    assert notices(caplog) == []


@pytest.mark.slow
def test_a_study_logs_once_and_its_command_only_prints(caplog, tmp_path):
    source = {"experiment": PAIR, "set": {"play.samples": 20}, "vary": {"play.every": [1, 2]}, "seeds": 1}
    (tmp_path / "s.yaml").write_text(yaml.safe_dump(source))
    printed = CliRunner().invoke(app, "study s.yaml --jobs 1 --out s")
    assert printed.output.count("derived settings:") == 1
    assert notices(caplog) == []
    study("s", jobs=1)
    [message] = notices(caplog)
    assert "play.moves" in message
