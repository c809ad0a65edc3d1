"""Which moves an actor computes together."""

import pytest

from nashgossip.agents.actors.simulated import waiting_moves
from nashgossip.agents.actors.simulated.step_queue import QueuedStep
from nashgossip.agents.actors.simulated.steps import MoveStep
from nashgossip.agents.actors.simulated.waiting_moves import WaitingMoves


def batches(kinds, seconds_per_move, monkeypatch):
    """Returns the positions of the moves in each batch."""
    now = 0.0
    monkeypatch.setattr(waiting_moves, "perf_counter", lambda: now)
    moves = WaitingMoves()
    for position, kind in reversed(list(enumerate(kinds))):
        moves.add(QueuedStep(position, 0, MoveStep(position, position, None, 1, ()), None), kind)
    result = []
    while moves:
        with moves.next_batch() as batch:
            now += seconds_per_move * len(batch)
        result.append([queued.position for queued in batch])
    return result


@pytest.mark.parametrize("kinds", [[None] * 40, ["a", "b", None] * 15])
def test_few_or_unbatchable_moves_are_computed_alone_and_in_order(kinds, monkeypatch):
    assert batches(kinds, 1e-4, monkeypatch) == [[position] for position in range(len(kinds))]


@pytest.mark.parametrize(("seconds", "sizes"), [(1e-4, [16, 484]), (1.0, [16] * 31 + [1] * 4)])
def test_only_cheap_moves_form_large_batches(seconds, sizes, monkeypatch):
    assert list(map(len, batches(["a"] * 500, seconds, monkeypatch))) == sizes
