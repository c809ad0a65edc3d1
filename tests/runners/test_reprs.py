"""The objects of a game print in a few lines, and without rows."""

import numpy as np
import pytest

from nashgossip.agents import Message
from nashgossip.agents.mailbox import Received
from nashgossip.games import Space, Variable
from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.prepare import prepare


@pytest.mark.parametrize("runner", ["rounds", "virtual"])
def test_the_parts_of_a_game_print_in_a_few_lines(runner):
    ready = prepare(load_experiment("ring", {"topology.arguments.n": 30, "play.moves": 3, "play.runner": runner}))
    steps = ready.playthrough(keep_states=True)
    *_, step = steps
    outcome = steps.outcome()
    parts = [ready, ready.experiment, step.observed, step.record, step.measurement, step.observed.players[0]]
    for part in (*parts, outcome, outcome.prediction, outcome.prediction.replay, outcome.diagnosis):
        assert len(repr(part)) < 400
        assert "\n" not in repr(part)
    assert len(repr(step)) < 1000
    assert "players=30 items" in repr(step.observed)
    assert f"error_rms={step.record.error_rms:.4g}" in repr(step.record)


def test_a_message_prints_no_values():
    values = {"x": np.array([1234.5, 1234.5])}
    batch = Space((Variable("x", "real"),)).batch(values)
    assert (
        repr(Message.of(batch, sender="Oslo", sequence=3)) == f"<Message: sender='Oslo', sequence=3, content={batch}>"
    )
    for held in (Message.received("Oslo", 3, values), Received(3, batch, 0, keys=values["x"])):
        assert "1234" not in repr(held)
