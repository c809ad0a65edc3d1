"""The order in which an actor computes steps, and how long it keeps messages."""

import pytest

from nashgossip.agents import Message
from nashgossip.agents.actors.simulated.step_queue import StepQueue
from nashgossip.agents.actors.simulated.steps import MoveStep, Order, ReceiveStep

KEY = 1, 0, 0
MESSAGE = Message.received("c", 0, {})


def ready(queue):
    steps = []
    while queue:
        queued = queue.pop()
        queue.done(queued.step)
        steps.append((queued.step, queued.message))
    return steps


def test_other_players_overtake_a_player_that_waits_for_a_message():
    receive = ReceiveStep("a", KEY, 0)
    blocked, first, second = (MoveStep(name, serial, None, 1, ()) for serial, name in enumerate("abb"))
    queue = StepQueue()
    queue.add(Order(0, [receive, blocked, first, second]))
    assert ready(queue) == [(first, None), (second, None)]
    queue.put(KEY, MESSAGE)
    assert ready(queue) == [(receive, MESSAGE), (blocked, None)]
    assert list(queue.in_transit()) == [(KEY, MESSAGE)]


@pytest.mark.parametrize("deliveries", [0, 1, 2])
@pytest.mark.parametrize("arrives_first", [False, True])
def test_a_discarded_message_still_serves_its_queued_deliveries(deliveries, arrives_first):
    receive = ReceiveStep("a", KEY, 0)
    queue = StepQueue()
    if arrives_first:
        queue.put(KEY, MESSAGE)
    queue.add(Order(0, [receive] * deliveries, discarded=[KEY]))
    if not arrives_first:
        queue.put(KEY, MESSAGE)
    assert ready(queue) == [(receive, MESSAGE)] * deliveries
    assert list(queue.in_transit()) == []
