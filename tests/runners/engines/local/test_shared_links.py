"""Transfers share a player's uplink and downlink."""

from dataclasses import replace

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import Gossip
from nashgossip.runners import Duration, Link, Network
from nashgossip.runners.engines.local.loop import Simulation
from nashgossip.runners.network.routes import Routes
from nashgossip.topology import attach_alpha

from .test_virtual import noisy


def arrivals(graph, network, until, gossip=None, read_at="end"):
    """The time, sender, receiver and sequence number of each delivery, and the simulation.

    If moves read at their end, a message is delivered at the moment of its arrival.
    """
    network = replace(network, read_at=read_at)
    simulation = Simulation(noisy(attach_alpha(graph, 0.3), gossip or Gossip(every=None)), 0, network)
    seen = []
    simulation.on_delivery = lambda a, b, message: seen.append((simulation._world.time, a, b, message.sequence))
    simulation.open()
    simulation.advance(until)
    return seen, simulation


def in_transit(simulation):
    state = simulation.state()
    queued = sum(len(transfers) for *_, transfers in state["shared"]["connections"])
    held = len(state["waiting"]["held"]) if "waiting" in state else 0
    return queued + held + sum(kind == "deliver" for *_, kind, _ in state["queue"])


@pytest.mark.parametrize("side", ["uplink", "downlink"])
@pytest.mark.parametrize("k", [1, 5])
def test_k_equal_transfers_on_one_link_end_after_k_times_the_time_of_one(side, k):
    graph = nx.DiGraph([(0, j) if side == "uplink" else (j, 0) for j in range(1, k + 1)])
    seen, _ = arrivals(graph, Network(link=Link(0.25), **{side: 40.0}), 20.0)  # A message has 80 bytes.
    assert [time for time, *_ in seen] == [0.25 + 2.0 * k] * k


@pytest.mark.parametrize("slowest", ["uplink", "bandwidth", "downlink"])
def test_a_single_transfer_takes_the_time_of_its_slowest_part(slowest):
    rates = {"uplink": 500.0, "bandwidth": 500.0, "downlink": 500.0, slowest: 250.0}
    network = Network(link=Link(0.5, rates.pop("bandwidth")), message_size=1000, **rates)
    seen, simulation = arrivals(nx.DiGraph([(0, 1)]), network, 20.0)
    assert seen == [(4.5, 0, 1, 0)]
    assert simulation.counts["bytes"] == 1000


def test_the_latency_of_a_route_adds_to_that_of_the_link_and_the_smaller_bandwidth_applies():
    routes = Routes({0: 0, 1: 1}, np.array([[0.0, 1.0], [2.0, 0.0]]), np.array([[1.0, 20.0], [80.0, 1.0]]))
    seen, _ = arrivals(nx.path_graph(2), Network(link=Link(0.5, 40.0), routes=routes), 20.0)
    assert [time for time, *_ in seen] == [0.5 + 2.0 + 2.0, 0.5 + 1.0 + 4.0]


@pytest.mark.parametrize("side", ["uplink", "downlink"])
def test_an_overloaded_link_sends_the_newest_messages_and_serves_every_edge(side):
    graph = nx.DiGraph([(0, j) if side == "uplink" else (j, 0) for j in (1, 2, 3)])
    seen, simulation = arrivals(graph, Network(**{side: 32.0}), 60.25, Gossip())
    # The link is never idle, and each message was the newest one when it started.
    assert [(time, sequence) for time, _, _, sequence in seen] == [
        (7.5 * k, int(7.5 * (k - 1))) for k in range(1, 9) for _ in range(3)
    ]
    assert [a + b for _, a, b, _ in seen] == [1, 2, 3] * 8
    assert in_transit(simulation) == 3
    assert len(seen) + 3 + simulation.counts["replaced"] == 3 * 61


@pytest.mark.parametrize("read_at", ["start", "end"])
def test_every_message_is_delivered_lost_replaced_or_in_transit(read_at):
    network = Network(
        Duration("exponential"), link=Link(Duration("exponential", 2.0), loss=0.2), uplink=100.0, downlink=60.0
    )
    seen, simulation = arrivals(nx.complete_graph(4), network, 30.0, Gossip(), read_at)
    sent = sum(3 * (player.moves + 1) for player in simulation.players.values())
    counts = simulation.counts
    assert min(len(seen), counts["lost"], counts["replaced"]) > 10
    assert len(seen) + counts["lost"] + counts["replaced"] + in_transit(simulation) == sent


def test_a_transfer_that_starts_later_slows_the_first_until_that_ends():
    network = Network(downlink=20.0, events=((1.0, 2, "join"),))
    seen, _ = arrivals(nx.DiGraph([(1, 0), (2, 0)]), network, 20.0)
    assert [(time, sender) for time, sender, *_ in seen] == [(7.0, 1), (8.0, 2)]


@pytest.mark.parametrize("settings", [{"uplink": 0.0}, {"downlink": {0: -1.0}}, {"message_size": float("inf")}])
def test_a_rate_or_size_must_be_positive_and_finite(settings):
    with pytest.raises(ValueError, match="expected a finite number above 0"):
        Network(**settings)
