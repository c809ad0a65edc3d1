"""A player that passes rows on has a fitted generator wherever a run or a game is asked for one."""

import numpy as np
import pytest

import nashgossip as ng
from nashgossip.runners.storage.checkpoints import CheckpointStore
from nashgossip.runners.storage.model_files import state_of

from ...live.games import SITES, clinics

FITS = {"trees": "chain", "low-rank-mixture": "mixture"}
"""The entry of the state that holds the fit of each kind."""

each_kind = pytest.mark.parametrize("kind", FITS)


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def passing_on(kind, settings=(), **more):
    return clinics({"model.kind": kind, "model.sender": "pass-on", "play.moves": 3, **dict(settings)}, **more)


def assert_knows_other_sites(ages):
    """Oslo's own patients are 35 ± 5 years old, and those of its neighbours 45 and 65."""
    assert np.mean(np.asarray(ages, float) > 55) > 0.1


@pytest.mark.slow_after(1)
@each_kind
def test_a_finished_run_stores_fitted_models_also_for_a_player_that_left(kind):
    leaving = {"changes": {"kind": "membership", "events": [[1.5, "Oslo", "leave"]]}, "play.runner": "virtual"}
    run = passing_on(kind, leaving).finish()
    assert run.frame("players").groupby("player")["moves"].max().sort_values().tolist() == [1, 3, 3, 3]
    for entry in CheckpointStore(run.folder, "models").load(0)["players"]:
        assert state_of(run.folder / "models", entry)[FITS[kind]] is not None
    assert_knows_other_sites(ng.generate(run, "Oslo", rows=500).table()["age"])


@pytest.mark.slow_after(1)
@each_kind
def test_an_unfinished_run_generates_from_its_checkpoint(kind, monkeypatch, tmp_path):
    def interrupt(*arguments):
        raise KeyboardInterrupt

    game = passing_on(kind, out="run")
    monkeypatch.setattr("nashgossip.runners.runs.session.keep_models", interrupt)
    with pytest.raises(KeyboardInterrupt):
        game.finish()
    assert not CheckpointStore(tmp_path / "run", "models").numbers()
    players = CheckpointStore(tmp_path / "run", "checkpoints").latest()[1]["play"]["players"]
    assert [state["model"] for state in players] == [None] * len(SITES)
    assert_knows_other_sites(ng.generate("run", "Oslo", rows=500).table()["age"])


@pytest.mark.slow_after(1)
@each_kind
def test_a_paused_game_and_its_forks_generate(kind):
    game = passing_on(kind)
    game.advance(2)
    ages = game.generate("Oslo", 500)["age"]
    assert_knows_other_sites(ages)
    np.testing.assert_array_equal(game.fork().generate("Oslo", 500)["age"], ages)
    branch = game.fork(settings={"alpha.self_weight": 0.2})
    assert_knows_other_sites(branch.generate("Oslo", 500)["age"])
    assert_knows_other_sites(ng.generate(branch.finish(), "Oslo", rows=500).table()["age"])
