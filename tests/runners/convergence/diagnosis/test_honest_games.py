"""The diagnoses of short and lossy games of honest players blame nobody, and attackers in such games are found."""

from itertools import product

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from scipy.stats import binom

from nashgossip import run_data
from nashgossip.runners import Duration, Link, Network, build_game, load_experiment, play
from nashgossip.runners.convergence.diagnosis.comparison import FALSE_ALARMS
from nashgossip.runners.convergence.diagnosis.outcomes import SIGNIFICANCE
from nashgossip.runners.convergence.diagnosis.signatures import BOTTLENECK, MISLEADING

DIGITS = {"source": "digits", "split": {"kind": "label", "options": {"classes_per_player": 2}}}
GAMES = {
    "gaussian": {"model": {"family": "gaussian", "dimension": 8}, "data": {"spread": 4.0}},
    "categorical": {"model": {"family": "categorical", "dimension": 10}},
    "bits": {
        "model": {"family": "class-conditional-bernoulli", "smoothing": 1.0},
        "data": DIGITS | {"options": {"binarize": 0.5}},
    },
    "pixels": {
        "model": {"family": "class-conditional-gaussian-diagonal", "smoothing": 0.1, "step": {"size": 0.7}},
        "data": DIGITS | {"noise": 0.02},
    },
}
NETWORKS = {
    "rounds": Network(),
    "lossy rounds": Network(link=Link(loss=0.3)),
    "lossy clocks": Network(compute=Duration("exponential"), link=Link(loss=0.1)),
    "very lossy clocks": Network(compute=Duration("exponential"), link=Link(0.5, loss=0.7)),
}
MOVES = (1, 2, 3, 5, 8, 12, 20)


def game_of(name, *settings):
    ring = {"topology": {"generator": "ring", "arguments": {"n": 6}}, "alpha": {"self_weight": 0.3}}
    return build_game(load_experiment({**ring, **GAMES[name], "play": {"samples": 200}}, settings))


def diagnoses(game, lengths=MOVES, repeats=2):
    for seed, (network, moves, _) in enumerate(product(NETWORKS, lengths, range(repeats))):
        yield network, moves, play(game, "virtual", network=NETWORKS[network], moves=moves, seed=seed).diagnosis


def false_verdicts(network, diagnosis):
    """Only a loss that more than halves the convergence rate is a bottleneck."""
    verdicts = {diagnosis.outcome, *(one.name for one in diagnosis.signatures)}
    verdicts |= {one.figure for one in diagnosis.comparisons if one.verdict == "disagrees"}
    return verdicts - {"converged", "budget reached", BOTTLENECK if network == "very lossy clocks" else None}


@pytest.mark.slow
@pytest.mark.parametrize("name", GAMES)
def test_false_verdicts_are_as_rare_as_stated(name):
    found = [false_verdicts(network, diagnosis) for network, _, diagnosis in diagnoses(game_of(name))]
    assert set().union(*found) <= {MISLEADING}
    assert sum(map(bool, found)) <= binom.isf(SIGNIFICANCE, len(found), FALSE_ALARMS)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["bits", "pixels"])
def test_an_attacker_and_a_bottleneck_are_still_found(name):
    game = game_of(name, "conduct.players={1: {kind: poisoner, how: flip}}")
    for network, moves, diagnosis in diagnoses(game, (5, 20), repeats=1):
        named = {one.name: one.players for one in diagnosis.signatures}
        if network != "very lossy clocks":
            assert named[MISLEADING] == (1,)
        elif moves == 20:
            assert named[MISLEADING] == (1,)
            assert BOTTLENECK in named


@pytest.mark.slow
def test_five_moves_of_the_demo_accuse_nobody():
    game = build_game(load_experiment("demo", ["play.runner=rounds"]))
    assert play(game, moves=5, seed=1).diagnosis.senders.accused == ()


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:the push-sum weight")
@pytest.mark.parametrize("method", ["pairwise", "push-sum", "d-psgd"])
def test_averaging_that_approaches_consensus_has_a_factor_below_one(method):
    exchange = f"play.exchange={{kind: {method}, options: {{rate: 0}}}}"
    game = game_of(
        "gaussian",
        "play.runner=virtual",
        "play.mode=asynchronous",
        exchange,
        "topology={generator: complete, arguments: {n: 11}}",
        "model.start=data",
    )
    for seed, (loss, moves) in enumerate(product((0.01, 0.05, 0.3), (5, 10, 20, 40))):
        network = Network(compute=Duration("exponential"), link=Link(loss=loss))
        outcome = play(game, "virtual", network=network, moves=moves, seed=seed)
        assert outcome.consensus["distance"] < outcome.trace[0].consensus_distance
        factor = outcome.consensus["factor"]
        assert outcome.consensus["distance"] < 1e-20 if factor is None else factor < 1


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_losses_do_not_hide_a_long_delay(seed):
    network = Network(compute=Duration("exponential"), link=Link(8.0, loss=0.2))
    (found,) = play(game_of("gaussian"), "virtual", network=network, moves=40, seed=seed).diagnosis.signatures
    assert "moves late" in found.sentence


@pytest.mark.parametrize(
    ("runner", "network", "is_bottleneck"),
    [
        ("rounds", {}, False),
        ("virtual", {"compute": {"kind": "exponential"}}, False),
        ("virtual", {"loss": 0.05, "latency": 0.2}, False),
        ("virtual", {"loss": 0.8}, True),
    ],
)
@pytest.mark.slow
def test_waiting_for_labels_is_no_fault_of_the_links(runner, network, is_bottleneck, tmp_path):
    rng = np.random.default_rng(0)
    sites = {f"s{k}": pd.DataFrame({"u": rng.normal(size=100)}) for k in range(8)}
    sites["s0"]["kind"] = np.where(sites["s0"]["u"] > 0, "a", "b")
    settings = {"play": {"runner": runner, "samples": 100, "moves": 8}, "network": network, "after_play": []}
    graph = nx.path_graph(list(sites))
    run = run_data(sites, label="kind", graph=graph, settings=settings, out=tmp_path / "run", progress=False)
    assert (BOTTLENECK in [one["name"] for one in run.diagnosis["signatures"]]) == is_bottleneck
