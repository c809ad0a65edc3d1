"""The players of an observation are a list, which is created only if it is used."""

import dataclasses
import pickle

import pytest

from nashgossip.agents.metrics.view_table import ViewTable
from nashgossip.runners import Playthrough, Rounds, build_game, load_experiment, rounds, virtual


@pytest.fixture(scope="module")
def game():
    return build_game(load_experiment("ring", ["play.samples=10"]))


@pytest.mark.parametrize("engine", [rounds, virtual, Rounds()])
def test_players_are_a_list(game, engine):
    first, second, last = engine(game, seed=0, moves=2)
    assert type(first.players) is type(next(iter(Playthrough(game, moves=1))).record.players) is list
    assert type(pickle.loads(pickle.dumps(second)).players) is list
    assert dataclasses.asdict(last)["players"][0]["moves"] == 2
    assert last.players.copy() == last.players


def test_recording_a_run_creates_no_list(game):
    for step in Playthrough(game, moves=2)._steps():
        assert isinstance(step.observed._views, ViewTable)
        assert isinstance(step.record.players, ViewTable)
