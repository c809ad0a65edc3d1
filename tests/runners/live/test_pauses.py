"""A game that is advanced, inspected and forked without changes gives the run of one call."""

from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import torch

import nashgossip as ng
from nashgossip.runners import ExperimentError

from ...plain_modules import ClassMeans
from .games import NETWORK, SITES, assert_same_run, clinics, gaussians, patients

TORCH = {"model.kind": ClassMeans, "model.options.steps": 5}
GAMES = {
    "rounds": {},
    "network": NETWORK,
    "torch": TORCH | NETWORK,
    "pull": NETWORK | {"gossip.style": "pull", "gossip.memory": 2, "play.every": 0.5},
    "barrier": NETWORK | {"play.mode": "synchronous", "play.every": 2},
    "time limit": NETWORK | {"play.time_limit": "7 s"},
    "changing graphs": NETWORK | {"changes.kind": "one-peer-exponential"},
    "trees": {"model.kind": "trees", "model.personal.kind": "ensemble", "play.baseline": True, "after_play": ["leak"]},
}


def look_around(game):
    for site in SITES[:2]:
        game.generate(site, 20)
        game.messages(site)
        if isinstance(model := game.model(site), torch.nn.Module):
            model.mean.data += 1  # It is a copy.
    for name in ("run", "players", "weights", "messages"):
        game.frame(name)


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("settings", GAMES.values(), ids=GAMES)
def test_pauses_inspections_and_unchanged_forks_change_nothing(settings):
    whole = clinics(settings).finish()
    game = clinics(settings)
    look_around(game)
    early = game.fork()
    look_around(game.advance(2))
    middle = game.fork(out="middle").advance(1)
    game.advance(until=look_around)
    assert game.ended
    for one in (game.fork(), game, early, middle, game):
        assert_same_run(one.finish(), whole)
    assert_same_run(game.fork().finish(), whole)
    assert_same_run(ng.start(whole, progress=False).finish(), whole)


def test_advance_stops_at_the_first_pause_that_meets_an_argument():
    game = gaussians({"network.compute": "2 s"})
    assert (game.time, game.advance().time, game.advance(moves=3).time) == (0, 1, 4)
    assert game.advance(time="3 s").simulated_time == 12
    assert game.advance(until=lambda game: len(game.frame()) > 8).time == 8
    assert game.advance(until=lambda game: True).time == 8
    assert game.advance(2, until=lambda game: False).time == 10
    assert repr(game) == "<LiveGame of 6 players on virtual: 10 of 12 mean compute times played, simulated 20 s>"
    assert not game.ended
    assert game.advance(100).ended
    assert game.advance().time == 12
    with pytest.raises(ValueError, match="moves is -1, expected a number of at least 0"):
        game.advance(-1)
    with pytest.raises(ValueError, match="no simulated clock"):
        gaussians().advance(time=3)


def test_frames_so_far_are_the_beginning_of_those_of_the_run():
    game = clinics(NETWORK).advance(3)
    early = {name: game.frame(name) for name in ("run", "players", "messages")}
    run = game.finish()
    for name, frame in early.items():
        assert len(frame)
        pd.testing.assert_frame_equal(frame, run.frame(name)[frame.columns][: len(frame)], check_dtype=False)
    with pytest.raises(ValueError, match=r"finish\(\) returns has more"):
        clinics().frame("scores")


def test_nothing_is_written_before_the_end_and_then_one_checkpoint_is_kept(capsys):
    game = clinics({"play.checkpoint_seconds": 1e-9}).advance(3)
    game.fork(settings={"network.loss": 0.5}).advance(3)
    assert list(Path().iterdir()) == []
    run = game.finish()
    assert len(list((run.path / "checkpoints").iterdir())) == 1
    assert capsys.readouterr() == ("", "")


def test_a_game_with_a_directory_is_continued_from_it_after_it_was_dropped():
    game = clinics(NETWORK, out="first").advance(3)
    del game
    again = ng.start("first", progress=False)
    assert again.time == 3
    assert_same_run(again.finish(), clinics(NETWORK).finish())
    assert not ng.read_run("first").ended
    clinics(out="unused")
    assert not Path("unused").exists()


@pytest.mark.parametrize("settings", [{}, NETWORK])
def test_a_stored_run_is_extended_in_a_new_folder(settings):
    short = gaussians(settings | {"play.moves": 5}).finish()
    before = {path: path.read_bytes() for path in short.path.rglob("*") if path.is_file()}
    longer = ng.start(short, settings={"play.moves": 12}, progress=False).finish()
    assert_same_run(longer, gaussians(settings).finish())
    assert before == {path: path.read_bytes() for path in short.path.rglob("*") if path.is_file()}
    with pytest.raises(TypeError, match="has its own"):
        ng.start(short, label="y")


def test_messages_and_generated_rows_have_the_names_and_units_of_the_data():
    game = clinics({"play.samples": 2000})
    assert {sender: len(rows) for sender, rows in game.messages("Oslo").items()} == {"Bern": 0, "Riga": 0}
    rows = game.advance(1).messages("Oslo")["Riga"].frame()
    real = patients().query("clinic == 'Riga'")
    assert len(rows) == 2000
    assert set(rows["diagnosis"]) <= {"ill", "well"}
    assert rows["age"].mean() == pytest.approx(real["age"].mean(), abs=1.5)
    generated = game.advance(9).generate("Oslo", 50, seed=3)
    stored = ng.generate(game.finish(), "Oslo", rows=50, seed=3)
    assert np.array_equal(generated.batch["age"], stored.batches["Oslo"]["age"])
    with pytest.raises(ValueError, match="Oslo"):
        game.messages("Olso")


@pytest.mark.slow
def test_the_model_is_the_users_own_module_in_a_game_and_in_its_run():
    game = clinics(TORCH).advance(6)
    module = game.model("Rome")
    stored = ng.read_run(game.finish().path).model("Rome")
    assert type(module) is type(stored) is ClassMeans
    assert torch.equal(module.mean, stored.mean)
    assert not torch.equal(module.mean, game.model("Oslo").mean)


def test_the_model_of_a_family_has_the_mean_of_the_last_record():
    run = gaussians().finish()
    means = np.stack([run.model(k).state()["mean"] for k in range(6)])
    assert np.array_equal(means, [ng.start(run, progress=False).model(k).state()["mean"] for k in range(6)])


@pytest.mark.parametrize(
    ("settings", "cause"), [({"play.runner": "fleet"}, "on fleet cannot pause"), ({"play.runner": "ray"}, "real time")]
)
def test_engines_without_pauses_say_what_they_cannot_do(settings, cause):
    game = gaussians(settings)
    for call in (game.advance, game.fork, game.frame, lambda: game.model(0), lambda: game.messages(0)):
        with pytest.raises(ExperimentError, match=cause):
            call()
    if "fleet" in cause:
        assert game.finish().ended


def fails_in_move_three(context):
    if context.move == 3:
        raise KeyError("planted")
    return context.rows


def test_a_game_whose_model_has_failed_keeps_its_frames_and_its_forks():
    game = clinics({"gossip.send": fails_in_move_three}).advance(2)
    repaired = game.fork(settings={"gossip.send": None})
    with pytest.raises(ng.agents.ModelError, match="planted"):
        game.advance()
    assert game.frame()["time"].tolist() == [0, 1, 2]
    assert "stopped by an error" in repr(game)
    with pytest.raises(RuntimeError, match="stopped by an error"):
        game.finish()
    assert repaired.finish().ended


def presses_ctrl_c(context):
    import signal

    if context.move == 2 and context.player == "Oslo" and Path("press").exists():
        signal.raise_signal(signal.SIGINT)
    return context.rows


def test_ctrl_c_leaves_the_game_at_its_next_pause():
    whole = clinics({"gossip.send": presses_ctrl_c}).finish()
    Path("press").touch()
    game = clinics({"gossip.send": presses_ctrl_c})
    with pytest.raises(KeyboardInterrupt):
        game.advance(5)
    assert game.time == 2
    assert_same_run(game.finish(), whole)
