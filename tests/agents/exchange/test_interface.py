"""Engines play any exchanger through `Player`."""

import gc
import weakref

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents import blueprints
from nashgossip.agents.exchange.interface import Exchanger
from nashgossip.agents.forecast import Work
from nashgossip.agents.sender import Speaker
from nashgossip.games import Game, Gaussian, PlayerSpec
from nashgossip.runners import Network, rounds, virtual
from nashgossip.topology import attach_alpha


class Maximum(Exchanger):
    """Relays the largest row that it has seen. It sends rows as the game does, and has a state as the baselines do."""

    sends_rows = True

    def __init__(self, player, plan):
        self.speaker = Speaker(player.name, player.model.space, player.spec, player.mailbox, player.streams)
        self.largest = float(player.name)

    def learn(self, player, number, alone):
        for message in player.mailbox.take_unread().values():
            self.largest = max(self.largest, float(message.batch["x"].max()))
        return False

    def publish(self, player, number):
        row = player.model.space.batch({"x": [[self.largest]]})
        return self.speaker.publish(number, player.neighbours, lambda n: (row, None))

    def admit(self, content):
        pass

    def next_work(self, player):
        return Work(examples=100)

    def state(self, player):
        return {"largest": self.largest, **self.speaker.state()}

    def load(self, player, state):
        self.largest = state["largest"]
        self.speaker.load(state)


def path_game(exchange=None):
    graph = attach_alpha(nx.path_graph(5), 0.5)
    return Game(graph, {i: PlayerSpec(Gaussian((1,)), data=np.full((4, 1), 1.0 * i), exchange=exchange) for i in graph})


@pytest.fixture
def relaying(monkeypatch):
    monkeypatch.setattr("nashgossip.agents.parts.exchanger_of", Maximum)


def test_a_new_method_is_played_charged_and_resumed(relaying):
    saved = []
    *_, whole = rounds(path_game(), seed=0, moves=2, keep_states=True, on_round=lambda run: saved.append(run.state()))
    *_, resumed = rounds(path_game(), seed=0, moves=2, keep_states=True, resume=saved[1])
    for last in (whole, resumed):
        assert [state["largest"] for state in last.states.values()] == [2, 3, 4, 4, 4]
        assert (last.messages, last.bytes) == (2 * 8, 2 * 8 * 8)


def test_the_work_of_a_new_method_takes_simulated_time(relaying):
    *_, last = virtual(path_game(), seed=0, moves=4, mode="synchronous", network=Network(example_time=0.03))
    assert last.simulated_time == pytest.approx(4 * 100 * 0.03)


@pytest.mark.parametrize("exchange", [None, "d-psgd", "fedavg"])
def test_a_player_is_freed_without_the_garbage_collector(exchange):
    player = blueprints(path_game(exchange), 0)[0].build()
    player.open()
    reference = weakref.ref(player)
    gc.disable()
    try:
        del player
        assert reference() is None
    finally:
        gc.enable()


def test_a_server_that_is_rolled_back_sends_its_earlier_model():
    *clients, server = (blueprint.build() for blueprint in blueprints(path_game("fedavg"), 0))

    def global_model_after(client):
        server.receive(client.open().messages["server"])
        return server.answer(0).content["<parameters>"].item()

    assert global_model_after(clients[1]) == 1
    saved = server.state()
    assert global_model_after(clients[3]) == 3
    server.load(saved)
    assert server.answer(0).content["<parameters>"].item() == 1
