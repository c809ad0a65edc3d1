"""A player with too few rows waits until it has learned from others."""

from functools import partial

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents import LowRankMixtureModel, ModelError
from nashgossip.agents.blueprint import blueprints
from nashgossip.games import Game, PlayerSpec, Space, Variable
from nashgossip.runners import play
from nashgossip.topology import attach_alpha

SPACE = Space((Variable("c", "categorical", categories=2), Variable("x", "real", (8, 8))))


def path_game(*sizes):
    rng = np.random.default_rng(0)
    rows = [SPACE.batch({"c": np.arange(n) % 2, "x": rng.random((n, 8, 8))}) for n in sizes]
    model = partial(LowRankMixtureModel, SPACE)
    specs = {k: PlayerSpec(model=model, data=own, samples=40) for k, own in enumerate(rows)}
    return Game(attach_alpha(nx.path_graph(len(sizes)), self_weight=0.5), specs)


def warning_of(outcome):
    return next(one for one in outcome.diagnosis.signatures if one.name == "too few rows")


@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(("runner", "options"), [("rounds", {}), ("virtual", {}), ("ray", {"mode": "synchronous"})])
def test_small_players_learn_from_others_and_fail_without_them(runner, options):
    outcome = play(path_game(40, 1, 1), runner, moves=6, measure=20, **options)
    assert warning_of(outcome).players == (1, 2)
    assert "never" not in warning_of(outcome).sentence
    assert len(outcome.after[2]) == 20
    with pytest.raises(ModelError, match="no player has enough different rows"):
        play(path_game(1, 1), runner, moves=2, **options)


def test_a_player_that_no_message_reaches_is_named():
    outcome = play(path_game(40, 1, 1), moves=1, measure=20)
    assert warning_of(outcome).sentence.endswith("player 2 never received enough rows")


def test_a_restored_player_keeps_waiting_until_it_receives_rows():
    large, small = blueprints(path_game(40, 1), 0)
    saved = small.build()
    assert not saved.open().messages
    restored = small.build()
    restored.load(saved.state())
    assert not restored.move().messages
    assert restored.answer(0) is None
    restored.receive(large.build().open().messages[1])
    assert restored.move().messages
