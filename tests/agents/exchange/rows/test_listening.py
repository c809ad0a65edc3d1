"""Players who hear themselves, count rows, or draw new ones: play is held against every formula that there is."""

from dataclasses import replace

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import (
    Bernoulli,
    FleetGame,
    Game,
    GameError,
    Gossip,
    Memory,
    PlayerSpec,
    StepSize,
    Stream,
    equilibrium,
    predict,
)
from nashgossip.games.adversaries import Near, Verifier
from nashgossip.games.theory import NoClosedFormError, predict_collapse
from nashgossip.runners import play
from nashgossip.runners.convergence.graph_summary import graph_figures
from nashgossip.runners.network.durations import Duration
from nashgossip.runners.network.settings import Network
from nashgossip.topology import attach_alpha, spectral_radius

FAMILY = Bernoulli((200,))
GRAPHS = {"alone": nx.empty_graph(1), "pair": nx.path_graph(2), "star": nx.star_graph(3), "ring": nx.cycle_graph(5)}


def game(graph="ring", stream=None, *, same=False, anchored=True, **how):
    gossip = Gossip(**how)
    rng = np.random.default_rng(0)
    weighted = attach_alpha(GRAPHS[graph], 0.3)
    rows = [FAMILY.space.batch({"x": rng.random((80, 200)) < share}) for share in rng.uniform(0.2, 0.8, len(weighted))]
    specs = {
        player: PlayerSpec(family=FAMILY, data=rows[0 if same else player], samples=20, stream=stream, gossip=gossip)
        for player in weighted
    }
    return Game(weighted, specs, anchored=anchored)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("memory", [None, 3, "accumulate", {"budget": 50}], ids=str)
@pytest.mark.parametrize(("runner", "weights"), [("rounds", "alpha"), ("virtual", "rows")])
def test_a_run_has_the_error_that_its_replay_and_the_moments_expect(runner, memory, weights):
    memory = Memory(**memory) if isinstance(memory, dict) else memory
    played = game(stream=Stream(15), echo=0.3, memory=memory, weights=weights)
    outcome = play(played, runner, seed=1, moves=40)
    replay = outcome.prediction.replay
    measured, expected = outcome.last.error_rms**2, replay.squares[-1].mean()
    assert abs(measured - expected) < 4 * replay.histories[-1].std()
    moments = predict_collapse(played, 40)
    bias = ((moments.level - equilibrium(played)) ** 2).mean()
    assert bias + moments.error[-1].mean() == pytest.approx(expected, rel=0.01 if memory != Memory(budget=50) else 0.05)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(("graph", "shared"), [("alone", False), ("pair", True), ("star", True), ("ring", False)])
def test_the_floor_of_streams_is_that_of_the_formula(graph, shared):
    played = game(graph, Stream(20, shared=shared), same=True, echo=0.4)
    found = predict(played)
    moments = predict_collapse(played, 60)
    assert found.noise_floor_rms**2 == pytest.approx(moments.error[-1].mean(), rel=0.02)
    outcome = play(played, "rounds", seed=2, moves=60)
    replay = outcome.prediction.replay
    assert abs(outcome.last.error_rms**2 - replay.squares[-1].mean()) < 4 * replay.histories[-1].std()


@pytest.mark.slow
def test_the_formula_for_clocks_knows_streams():
    played = game("ring", Stream(20), same=True)
    clocks = Network(compute=Duration("exponential"))
    outcome = play(played, "virtual", seed=3, moves=150, network=clocks)
    late = outcome.prediction.replay.squares[-100:].mean()
    assert predict(played, "poisson").noise_floor_rms ** 2 == pytest.approx(late, rel=0.05)


def test_an_echo_leaves_the_equilibrium_where_it_is():
    assert equilibrium(game(echo=0.7)) == pytest.approx(equilibrium(game()), abs=1e-12)


@pytest.mark.parametrize(
    "first",
    [{}, {"step": StepSize(horizon=5.0)}, {"verifier": Verifier(Near())}, {"model": lambda: FAMILY}],
    ids=["closed form", "one step decreases", "verifier", "black box"],
)
def test_the_spectral_radius_counts_the_echo_also_where_no_rate_is_known(first):
    def radius(echo):
        ring = game(echo=echo)
        return predict(Game(ring.graph, {**ring.specs, 0: replace(ring.specs[0], **first)})).spectral_radius

    assert radius(0.4) == pytest.approx(0.4 + 0.6 * 0.7)
    assert radius(0.0) == spectral_radius(game().graph)


@pytest.mark.parametrize("gossip", [{"echo": 0.4}, {"weights": "rows"}], ids=["echo", "rows"])
def test_the_figures_of_a_graph_have_the_spectral_radius_of_its_game(gossip):
    ring = game(**gossip)
    mixed = Game(ring.graph, {**ring.specs, 0: replace(ring.specs[0], step=StepSize(horizon=5.0))})
    radius = np.exp(predict(ring).asymptotic_rate)
    assert radius != pytest.approx(spectral_radius(ring.graph))
    assert [graph_figures(g.graph, g)["spectral_radius"] for g in (ring, mixed)] == pytest.approx([radius, radius])


def test_a_player_that_hears_only_itself_has_spectral_radius_one():
    assert predict(game("alone", echo=1.0, anchored=False)).spectral_radius == 1.0


def test_who_pools_all_rows_agrees_in_the_end():
    found = equilibrium(game(weights="rows", memory="accumulate"))
    assert np.ptp(found, axis=0).max() == 0
    private = [spec.private_mean() for spec in game().specs.values()]
    assert found[0] == pytest.approx(np.mean(private, axis=0), abs=1e-3), "on a ring all count alike"


def test_a_model_that_hears_itself_alone_has_no_equilibrium():
    with pytest.raises(GameError, match="its own output alone"):
        game("alone", echo=1.0)
    with pytest.raises(NoClosedFormError, match="no real data reaches"):
        equilibrium(game("alone", echo=1.0, anchored=False))
    left = predict_collapse(game("alone", echo=1.0, anchored=False), 10).variance
    assert left[-1] == pytest.approx(left[0] * (1 - 1 / 20) ** 10)


def test_settings_that_mean_nothing_are_refused():
    with pytest.raises(ValueError, match="echo is 1.5"):
        Gossip(echo=1.5)
    with pytest.raises(ValueError, match="unknown gossip weights 'size'"):
        Gossip(weights="size")
    with pytest.raises(ValueError, match="rows of a stream are 0"):
        Stream(0)
    with pytest.raises(GameError, match="smoothing or a privacy budget"):
        PlayerSpec(family=FAMILY, smoothing=1.0, stream=Stream(5))
    with pytest.raises(ValueError, match="a fleet does not support gossip.echo"):
        FleetGame.of(game(echo=0.2))
