"""Calls of a model are repeated only outside of `remembering`, or for other rows."""

import numpy as np

from nashgossip.agents.metrics.scoring.remembered import evaluated, remembering
from nashgossip.games import Space, Variable

SPACE = Space((Variable("x", "real"),))


class Counting:
    calls = 0

    def log_density(self, batch):
        self.calls += 1
        return -(batch["x"] ** 2)


def test_only_equal_calls_within_a_block_are_shared():
    model, other = Counting(), Counting()
    with remembering():
        for x in ([1.0, 2.0], [1.0, 3.0], [1.0, 2.0]):
            assert np.array_equal(evaluated(model, "log_density", SPACE.batch({"x": x})), -np.square(x))
        evaluated(other, "log_density", SPACE.batch({"x": [1.0, 2.0]}))
    assert (model.calls, other.calls) == (2, 1)
    evaluated(model, "log_density", SPACE.batch({"x": [1.0, 2.0]}))
    assert model.calls == 3
