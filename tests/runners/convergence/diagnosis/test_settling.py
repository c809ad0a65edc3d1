"""A run whose convergence was not tested is not called unsettled, and gets only advice that can help."""

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents.models.conditional_gaussian import ConditionalGaussianModel
from nashgossip.games import Game, Gaussian, Gossip, PlayerSpec, Space, Variable
from nashgossip.runners import Measurements, play
from nashgossip.runners.convergence.diagnosis.comparison import fit
from nashgossip.topology import attach_alpha

SPACE = Space((Variable("x", "real"), Variable("c", "categorical", categories=2)))
UNTESTED = "The run finished"


class WithMeans:
    """A model that exposes mean parameters gets no MMD, so that its class shares are tested."""

    mean_parameters = np.zeros(1)

    def __init__(self):
        model = ConditionalGaussianModel(SPACE, smoothing=1)
        vars(self).update({name: getattr(model, name) for name in ("space", "learn", "generate", "state", "load")})


def black_boxes(model=WithMeans, self_weight=0.5, **options):
    rng = np.random.default_rng(0)
    specs = {}
    for player in range(2):
        rows = SPACE.batch({"x": rng.normal(player, 1, 30), "c": np.full(30, player)})
        specs[player] = PlayerSpec(model=model, data=rows, label="c", **options)
    return Game(attach_alpha(nx.complete_graph(2), self_weight), specs)


def gaussians(apart, **options):
    rows = np.random.default_rng(0).normal(size=(50, 2))
    specs = {player: PlayerSpec(Gaussian((2,)), data=rows + apart * player, **options) for player in range(2)}
    return Game(attach_alpha(nx.complete_graph(2), 0.1), specs)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("count", [2, 50])
def test_a_short_run_is_not_tested(count):
    outcome = play(black_boxes(), moves=2, measurements=Measurements(100, count))
    assert outcome.outcome == "budget reached"
    assert outcome.headline.startswith(f"{UNTESTED}.")
    assert outcome.diagnosis.reasons[0].startswith("the last half has too few independent records")


def test_a_constant_series_has_enough_independent_values():
    for level in np.linspace(0.01, 1, 20):
        line = fit(np.arange(21.0), np.full(21, level))
        assert line.enough
        assert line.slope == 0


def test_measuring_more_often_gives_a_test():
    assert play(black_boxes(), moves=20, measurements=Measurements(100, 20)).diagnosis.tested


def test_one_exchange_gets_no_advice():
    once = Gossip(every=None)
    embedded = black_boxes(lambda: ConditionalGaussianModel(SPACE, smoothing=1), gossip=once)
    for game in (black_boxes(gossip=once), embedded, gaussians(20, gossip=once)):
        outcome = play(game, moves=1, measurements=Measurements(100, 50))
        assert outcome.headline.startswith(UNTESTED)
        assert outcome.diagnosis.reasons[0].startswith("the players exchange rows only once")
        assert "play." not in " ".join(outcome.diagnosis.reasons)


@pytest.mark.parametrize(("apart", "headline"), [(0, UNTESTED), (20, "The run ended before the players had settled")])
def test_short_run_is_unsettled_only_far_above_its_floor(apart, headline):
    assert play(gaussians(apart), moves=3).headline.startswith(headline)
