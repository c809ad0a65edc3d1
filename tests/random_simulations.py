"""Seeded random games and networks, and a form of their observations that compares bit by bit."""

from dataclasses import fields, is_dataclass
from functools import partial

import networkx as nx
import numpy as np

from nashgossip.agents import LowRankMixtureModel
from nashgossip.games import Batch, Game, Gaussian, Gossip, PlayerSpec, Space, Variable
from nashgossip.games.adversaries import Flooder, FreeRider, Poisoner, SignFlipper
from nashgossip.games.families import Poisson
from nashgossip.runners import Churn, Duration, Link, Measurements, Network, Partition
from nashgossip.topology import attach_alpha, membership, sequence

from .trees import frozen

PLAYERS = 10

_LABELLED = Space((Variable("label", "categorical", categories=3), Variable("x", "real", (6,))))


def random_simulation(seed):
    """Returns a game, and the other arguments of `virtual`."""
    rng = np.random.default_rng(seed)

    def pick(*choices):
        return choices[rng.integers(len(choices))]

    exchange = pick(None, None, None, None, None, "d-psgd", "gossip-learning", "push-sum", "fedavg")
    mode = "synchronous" if exchange == "fedavg" else pick("asynchronous", "asynchronous", "synchronous", "neighbours")
    game = _game(pick, rng, exchange)
    options = {
        "seed": seed,
        "moves": 8,
        "mode": mode,
        "network": pick(Network(), *[_network(pick, mode)] * 7),
        "every": pick(1, 3, 0.7 if mode == "asynchronous" else 8),
        "time_limit": pick(None, None, None, 6.0),
        "measurements": Measurements(rows=pick(0, 5), count=pick(2, 3)),
        "keep_states": True,
    }
    if mode != "asynchronous":
        options["deadline"] = pick(None, 1.5)
    if mode != "neighbours" and exchange != "fedavg":
        rewired = sequence([(0.0, game.graph), (1.5, _graph(rng)), (4.0, _graph(rng))])
        members = membership(game.graph, [(1.5, 4, "join"), (2.0, 7, "leave"), (5.5, 7, "join"), (6.0, 2, "leave")])
        options["graphs"] = pick(None, rewired, members)
    return game, options


def comparable(observations):
    """Returns all fields of the observations except the wall-clock time."""
    return [{name: value for name, value in _plain(one).items() if name != "seconds"} for one in observations]


def _plain(value):
    if is_dataclass(value) and not isinstance(value, Batch):
        return {one.name: _plain(getattr(value, one.name)) for one in fields(value)}
    if isinstance(value, dict):
        return {key: _plain(one) for key, one in value.items()}
    if isinstance(value, list | tuple):
        return list(map(_plain, value))
    return value.hex() if isinstance(value, float) else frozen(value)


def _graph(rng):
    return attach_alpha(nx.connected_watts_strogatz_graph(PLAYERS, 4, 0.4, seed=int(rng.integers(1000))), 0.3)


def _game(pick, rng, exchange):
    kind = "gaussian" if exchange else pick("gaussian", "counts", "mixture")
    attack = pick(None, None, None, Poisoner() if kind == "counts" else SignFlipper(), FreeRider(), Flooder(messages=3))
    gossip = _gossip(pick, exchange, balanced=kind == "mixture" and attack is None)
    too_small = pick(None, 5) if kind == "mixture" else None
    specs = {}
    for k in range(PLAYERS):
        if kind == "gaussian":
            own = {"family": Gaussian((2,)), "data": rng.normal(k, 1, (20, 2)), "smoothing": 1.0}
        elif kind == "counts":  # Around 255, the size of a compact message depends on its content.
            own = {"family": Poisson((2,)), "data": rng.poisson(200 + 5 * k, (20, 2))}
        else:
            rows = _LABELLED.batch({"label": np.full(30, k % 3), "x": rng.normal(k % 3, 1, (30, 6))})
            model = partial(LowRankMixtureModel, _LABELLED)
            own = {"model": model, "space": _LABELLED, "data": rows.select(np.arange(1)) if k == too_small else rows}
        specs[k] = PlayerSpec(**own, samples=12, gossip=gossip, exchange=exchange, conduct=attack if k == 3 else None)
    return Game(_graph(rng), specs)


def _gossip(pick, exchange, *, balanced):
    def stalest(context):
        return max(context.peers, key=context.ages.__getitem__)

    peers = pick({}, {"fan_out": 2}, {"fan_out": 1, "order": "round-robin"}, {"fan_out": 1, "order": stalest})
    if exchange:
        return Gossip() if exchange == "fedavg" else Gossip(**peers)
    return Gossip(
        **peers,
        style=pick("push", "push", "pull", "push-pull"),
        every=pick(1, 1, 2),
        fresh=pick(False, True),
        encoding=pick("plain", "compact", "compact-16", "compact-8"),
        **({"balanced": True} if balanced else pick({}, {"memory": 3}, {"echo": 0.2})),
    )


def _network(pick, mode):
    link = Link(
        latency=pick(0.0, 0.3, Duration("exponential", 1.0)),
        bandwidth=pick(None, None, 500.0),
        loss=pick(0.0, 0.2),
        duplication=pick(0.0, 0.3),
        ordered=pick(False, True),
    )
    return Network(
        compute=pick(1.0, Duration("exponential", 1.0), Duration("exponential", 0.5)),
        speed=pick({}, {0: 3.0, 1: 0.4}),
        link=link,
        churn=pick(None, Churn(4.0, 1.0)),
        link_churn=pick(None, None, Churn(4.0, 1.0)),
        events=pick((), ((1.2, 6, "join"), (2.5, 8, "down"), (4.0, 8, "up"))),
        partitions=pick((), (), (Partition(2, 4, (frozenset({0, 1, 2}),)),)),
        uplink=pick(None, 300.0),
        downlink=pick(None, None, 600.0),
        read_at=pick("end", "start") if mode == "asynchronous" else "end",
    )
