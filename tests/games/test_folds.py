"""Groups follow their rows, and no fold separates them."""

import pickle

import numpy as np
import pytest

from nashgossip.games import Batch, Space, Variable
from nashgossip.games.folds import deal, folds_of, independent_rows
from nashgossip.games.space import groups_of, over_space, with_groups

X, Y = Variable("x", "real"), Variable("y", "real")


def grouped(*groups):
    return with_groups(Space((X, Y)).batch({"x": groups, "y": groups}), np.array(groups))


@pytest.mark.parametrize(
    "derive",
    [
        lambda rows: rows.select([2, 0, 2]),
        lambda rows: rows.restrict(Space((X,))),
        lambda rows: over_space(Space((Variable("x", "real", low=0),)), rows),
        lambda rows: Batch.concatenate([rows.select(slice(1, None)), rows]),
        lambda rows: pickle.loads(pickle.dumps(rows)),
    ],
)
def test_groups_follow_their_rows(derive):
    rows = derive(grouped(5, 7, 9))
    assert groups_of([rows]).tolist() == rows["x"].tolist()


def test_groups_are_no_part_of_the_values():
    rows = grouped(5, 7)
    plain = with_groups(rows, None)
    assert (groups_of([plain]), groups_of([rows]).tolist()) == (None, [5, 7])
    assert plain == rows
    assert plain.digest() == rows.digest()


def test_a_group_has_one_fold_in_all_batches_and_other_rows_count_singly():
    batches = [grouped(5, 7, 5), grouped(9, 7), with_groups(grouped(1, 1), None)]
    assert [folds.tolist() for folds in folds_of(batches, 3)] == [[0, 1, 0], [2, 1], [0, 1]]
    assert independent_rows(7, groups_of(batches)) == 5


def test_groups_of_one_row_are_dealt_like_rows():
    ranks = np.random.default_rng(0).permutation(20)
    assert deal(ranks, np.arange(1, 21), 3).tolist() == deal(ranks, None, 3).tolist() == (ranks % 3).tolist()
