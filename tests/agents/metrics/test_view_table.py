"""A table of views keeps every field, whatever is selected or joined."""

import numpy as np
import pytest

from nashgossip.agents.metrics.ragged import Ragged
from nashgossip.agents.metrics.view_table import ViewTable
from nashgossip.agents.metrics.views import PlayerView


def random_view(rng):
    def maybe(value):
        return value if rng.random() < 0.7 else None

    def counts(*names):
        return {name: int(rng.integers(3)) for name in names if maybe(True)}

    return PlayerView(
        moves=int(rng.integers(9)),
        mean=maybe(rng.normal(size=rng.integers(1, 3)).astype(rng.choice(["f4", "f8"]))),
        received=counts("accepted", "passed"),
        rejected=counts("shape", "range"),
        staleness=rng.random(),
        bytes=maybe(0),
        shares=maybe({"a": rng.random()}),
        heard=maybe(rng.integers(9, size=(rng.integers(3), rng.integers(3, 5)), dtype=np.int32)),
        name=(1, int(rng.integers(9))),
        sent=int(rng.integers(9)),
        staleness_since_sent=maybe(rng.random()),
    )


def fields(view):
    return {k: (v.dtype, v.shape, v.tolist()) if isinstance(v, np.ndarray) else v for k, v in vars(view).items()}


@pytest.mark.parametrize("seed", range(5))
def test_joining_and_selecting_agree_with_lists(seed):
    rng = np.random.default_rng(seed)
    views, at = [random_view(rng) for _ in range(20)], rng.integers(20, size=30)
    table = ViewTable.concatenate([ViewTable.of(part) for part in (views[:1], [], views[1:8], views[8:])])
    assert [fields(view) for view in table.take(at)] == [fields(views[k]) for k in at]
    assert [fields(view) for view in table[-3:]] == [fields(view) for view in views[-3:]]
    assert table.rejections.tolist() == [sum(view.rejected.values()) for view in views]


def test_arrays_are_stacked_only_if_all_have_one_shape():
    arrays = [np.zeros(1), np.ones(1, np.float32), np.full(1, 2.0)]
    assert Ragged.of(arrays).stacked().tolist() == [[0], [1], [2]]
    assert Ragged.of([*arrays, None]).stacked() is None
    assert Ragged.of([*arrays, np.ones(2)]).stacked() is None
