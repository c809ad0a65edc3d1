"""What an actor is sent and what it saves in a compact form arrives whole."""

import pickle

import numpy as np
import pytest

from nashgossip.agents.actors.compact import Compact
from nashgossip.agents.streams import PlayerStreams
from nashgossip.games import Space, Variable


@pytest.mark.parametrize("rows", [0, 3, 20_000])
def test_batches_arrive_equal_read_only_and_shared(rows):
    space, rng = Space((Variable("x", "real", (2, 2)), Variable("y", "binary"))), np.random.default_rng(0)
    batch = space.batch({"x": rng.normal(size=(rows, 2, 2)), "y": rng.integers(2, size=rows)}).select(slice(0, None, 2))
    sent = Compact([batch, batch, lambda: rows, np.arange(rows)])
    first, second, function, array = pickle.loads(pickle.dumps(sent))
    assert first == batch
    assert first is second
    assert not first["x"].flags.writeable
    assert (function(), array.tolist()) == (rows, list(range(rows)))
    assert sent.nbytes > batch.nbytes + array.nbytes


def test_rollback_resets_a_stream_that_was_unused_when_it_was_saved():
    streams = PlayerStreams(1, 2, ["learn", "generate"])
    streams["learn"].random()
    saved = streams.state(unused=False)
    assert saved["generate"] is None
    held = list(streams.values())
    expected = [rng.random() for rng in held]
    streams.load(saved)
    assert [rng.random() for rng in held] == expected
