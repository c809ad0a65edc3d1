"""The shortcuts for many messages give the observations and checkpoints of the plain path."""

from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from nashgossip.games import Game, Gaussian, Gossip, PlayerSpec
from nashgossip.runners import Link, Network, virtual
from nashgossip.runners.engines.local.simulation import Simulation
from nashgossip.runners.network.durations import Duration
from nashgossip.runners.network.settings import Churn
from nashgossip.topology import attach_alpha, generate_graph

from ....trees import frozen

LOCAL = "nashgossip.runners.engines.local"
NETWORKS = {
    "latency": Network(link=Link(latency=0.2)),
    "loss": Network(compute=3.0, link=Link(latency=4.0, loss=0.3)),
    "unordered": Network(compute=Duration("exponential"), link=Link(loss=0.3, ordered=False)),
    "ordered": Network(compute=Duration("exponential"), link=Link(latency=0.7, loss=0.3, ordered=True)),
    "churn": Network(link=Link(latency=0.2, loss=0.3), churn=Churn(3, 1), link_churn=Churn(60, 1)),
}


def game_of(gossip: Gossip) -> Game:
    graph = attach_alpha(generate_graph("small_world", n=8, k=4, p=0.3, seed=2), 0.3)
    family = Gaussian((2,))
    return Game(graph, {p: PlayerSpec(family, data=np.full((9, 2), float(p)), samples=5, gossip=gossip) for p in graph})


def history(game: Game, network: Network, **options: Any) -> list[Any]:
    """Returns the deliveries and the states of a run, in order."""
    events: list[Any] = []

    def save(simulation: Simulation) -> None:
        events.append(frozen(simulation.state() | {"seconds": 0}))

    def note(*delivery: Any) -> None:
        events.append((*delivery[:2], delivery[2].sequence))

    list(virtual(game, seed=0, moves=6, network=network, on_observation=save, on_delivery=note, **options))
    return events


@pytest.mark.parametrize("gossip", [Gossip(), Gossip("push-pull", fresh=True, memory=2)])
@pytest.mark.parametrize("network", NETWORKS)
@pytest.mark.parametrize("read_at", ["start", "end"])
def test_shortcuts_change_no_state(read_at: Any, network: str, gossip: Gossip, monkeypatch: pytest.MonkeyPatch) -> None:
    game = game_of(gossip)
    played = replace(NETWORKS[network], read_at=read_at)
    monkeypatch.setattr(f"{LOCAL}.local_executor._CACHED_DELIVERIES", 0)
    batched = history(game, played)
    monkeypatch.setattr(f"{LOCAL}.local_executor._CACHED_DELIVERIES", 10**9)
    monkeypatch.setattr(f"{LOCAL}.transport._common_delay", lambda network: None)
    assert history(game, played) == batched


def test_ordered_messages_wait_for_those_of_a_slower_network(monkeypatch: pytest.MonkeyPatch) -> None:
    game = game_of(Gossip())
    slow = Simulation(game, 0, Network(link=Link(latency=3.5, ordered=True)), timed=True)
    slow.open()
    slow.advance(1.0)
    fast = Network(link=Link(latency=0.2, ordered=True))
    batched = history(game, fast, resume=slow.state)
    monkeypatch.setattr(f"{LOCAL}.transport._common_delay", lambda network: None)
    assert history(game, fast, resume=slow.state) == batched
