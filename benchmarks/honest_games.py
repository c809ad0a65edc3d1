"""Counts the false verdicts in honest games with defences, learned weights or changing graphs.

    python benchmarks/honest_games.py --seed 1

Each game draws its graph, data, engine and gossip policy at random, and has a way of weighting messages, a changing
graph, or both. Six Gaussian players make 60 moves. Nothing fails in these games, so a verdict is false if the outcome
is neither `converged` nor `budget reached`, if theory and measurement are said to disagree, or if a failure mode is
reported. The script prints each false verdict, and then the number of games with each outcome.
"""

import argparse
from collections import Counter
from collections.abc import Callable, Mapping
from typing import Any

import networkx as nx
import numpy as np

from nashgossip import topology
from nashgossip.games import Defence, Game, Gaussian, Gossip, LearnedWeights, PlayerSpec
from nashgossip.games.adversaries import Screen, Trust
from nashgossip.runners import Churn, Diagnosis, Duration, Link, Network, Virtual, play

PLAYERS, MOVES = 6, 60

WEIGHTS: Mapping[str, Mapping[str, Any]] = {
    "fixed": {},
    "clip": {"defence": Defence(clip=0.1)},
    "screen": {"defence": Defence(screen=Screen(0.05, 0.1), rows=20)},
    "trust": {"defence": Defence(trust=Trust(), rows=20)},
    "learned": {"rule": LearnedWeights()},
    "two neighbours": {"rule": LearnedWeights(2)},
}

CHANGES: Mapping[str, Callable[[Any, int], topology.GraphSequence]] = {
    "matching": lambda G, seed: topology.random_graphs(G, "matching", until=MOVES, seed=seed),
    "exponential": lambda G, seed: topology.one_peer_exponential(G, until=MOVES),
    "rewiring": lambda G, seed: topology.rewired(
        nx.cycle_graph(PLAYERS), fraction=0.5, every=7, until=MOVES, seed=seed
    ),
    "failing edges": lambda G, seed: topology.failing_edges(
        G, failure_rate=0.02, repair_rate=0.2, until=MOVES, seed=seed
    ),
    "membership": lambda G, seed: topology.membership(G, [(4, 4, "leave"), (10, 4, "join")]),
}

_COMPUTE = Duration("lognormal", 1.0, sigma=0.4)

ENGINES: Mapping[str, tuple[Network, str]] = {
    "rounds": (Network(link=Link(0.2)), "synchronous"),
    "asynchronous": (Network(_COMPUTE, link=Link(0.2)), "asynchronous"),
    "loss": (Network(_COMPUTE, link=Link(0.2, loss=0.2)), "asynchronous"),
    "churn": (Network(_COMPUTE, link=Link(0.2), churn=Churn(8, 1)), "asynchronous"),
}

GOSSIP = {
    "push": Gossip(),
    "pull": Gossip(style="pull"),
    "window": Gossip(memory=3),
    "stratified": Gossip(sampling="stratified"),
}


def main() -> None:
    """Prints the false verdicts and the counts."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--games", type=int, default=200)
    parser.add_argument("--only", type=int, nargs="+", help="the numbers of the games to play")
    arguments = parser.parse_args()
    counts, wrong = Counter[str](), 0
    for number in arguments.only or range(arguments.games):
        title, diagnosis = play_one(np.random.default_rng([arguments.seed, number]))
        counts[diagnosis.outcome] += 1
        if claims := false_claims(diagnosis):
            wrong += 1
            print(f"{number} ({title}): {'; '.join(claims)}", flush=True)
    outcomes = ", ".join(f"{outcome}: {count}" for outcome, count in counts.most_common())
    print(f"false verdicts: {wrong} of {counts.total()}; {outcomes}")


def play_one(rng: np.random.Generator) -> tuple[str, Diagnosis]:
    """Draws and plays a game, and returns its description and its diagnosis."""
    weights, engine, gossip = (str(rng.choice(list(options))) for options in (WEIGHTS, ENGINES, GOSSIP))
    change = str(rng.choice(list(CHANGES))) if weights == "fixed" or rng.random() < 0.5 else None
    seed, spread, family = int(rng.integers(2**31)), rng.choice([0.1, 0.5, 2.0, 8.0]), Gaussian((3,))
    G = topology.attach_alpha(nx.circulant_graph(PLAYERS, [[1], [1, 3]][rng.integers(2)]), 0.3)
    specs = {
        player: PlayerSpec(
            family,
            data=family.sample(rng.normal(4.0, spread, 3), 40, rng),
            samples=40,
            start="reference",
            gossip=GOSSIP[gossip],
            **WEIGHTS[weights],
        )
        for player in G
    }
    graphs = None if change is None else CHANGES[change](G, seed)
    network, mode = ENGINES[engine]
    game = Game(G if graphs is None else graphs.graphs[0], specs)
    outcome = play(game, Virtual(network, graphs, mode=mode), seed=seed, moves=MOVES)
    return f"{weights}, {change or 'one graph'}, {engine}, {gossip}, spread {spread}", outcome.diagnosis


def false_claims(diagnosis: Diagnosis) -> list[str]:
    """Returns the sentences of a diagnosis that claim a failure."""
    claims = [] if diagnosis.outcome in ("converged", "budget reached") else [diagnosis.reasons[0]]
    claims += [comparison.sentence for comparison in diagnosis.comparisons if comparison.verdict == "disagrees"]
    return claims + [f"{signature.name}: {signature.sentence}" for signature in diagnosis.signatures]


if __name__ == "__main__":
    main()
