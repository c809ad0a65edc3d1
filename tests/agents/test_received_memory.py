"""A received message holds no view of the buffer in which it arrived, which on Ray is the object store."""

import pickle
import weakref

import numpy as np
import pytest

from nashgossip.agents.messages import Message
from nashgossip.games import Space, Variable
from nashgossip.games.exchange.arrays import OpenSpace
from nashgossip.games.messages.balanced import ClassWeights

SPACE = Space((Variable("x", "real", (3,)), Variable("label", "categorical", categories=2)))
ROWS = SPACE.batch({"x": np.repeat([[0.0], [1.0]], 3, axis=1), "label": np.arange(2)})


def transported(value):
    """Returns a value with its arrays as read-only views of buffers, as Ray delivers it, and references to those."""
    buffers = []
    pickled = pickle.dumps(value, protocol=5, buffer_callback=buffers.append)
    stores = [np.frombuffer(buffer.raw(), np.uint8).copy() for buffer in buffers]
    views = [memoryview(store).toreadonly() for store in stores]
    return pickle.loads(pickled, buffers=views), list(map(weakref.ref, stores))


@pytest.mark.parametrize("encoding", ["plain", "compact", "compact-8"])
@pytest.mark.parametrize("weights", [None, ClassWeights("label", np.array([0.25, 0.75]))])
@pytest.mark.parametrize(
    ("pack", "unpack"),
    [
        (Message.wire, lambda wire: Message.received(*wire)),
        (Message.state, lambda state: Message.from_state("a", state)),
        (lambda message: message.wire()[1:], lambda state: Message.from_state("a", state)),
    ],
    ids=["real time", "simulated time with an audit", "simulated time"],
)
def test_rows_release_their_buffers_on_arrival(encoding, weights, pack, unpack):
    sent = Message.of(ROWS, sender="a", sequence=0, encoding=encoding, weights=weights)
    arrived, stores = transported(pack(sent))
    message = unpack(arrived)
    assert all(store() is not None for store in stores)
    del arrived
    assert [store() is None for store in stores] == [True] * max(len(stores), 1)
    assert message.checked(SPACE, 2) == ROWS
    assert message.nbytes == sent.nbytes


def test_named_arrays_release_their_buffers_on_arrival():
    arrived, [store] = transported({"weights": np.ones((1, 3))})
    message = Message.received("a", 0, arrived)
    del arrived
    assert store() is None
    assert message.checked(OpenSpace(SPACE.variables, max_bytes=100), 1)["weights"].tolist() == [[1, 1, 1]]
