"""Membership inference by one observer, by the distance of the owner."""

import numpy as np
import pytest

from nashgossip.agents import Message
from nashgossip.games import Space, Variable
from nashgossip.runners import build_game, study
from nashgossip.runners.audits.membership.attacks import closest_message
from nashgossip.runners.audits.observer import _distinct_rows, auc_by_hops
from nashgossip.runners.audits.row_encoder import RowEncoder
from nashgossip.runners.engines.published import PublishedBatch, PublishedBatches
from nashgossip.runners.experiments.files.loading import experiment_of

ROWS = 40

SKEWED = {
    "name": "skewed",
    "topology": {"generator": "ring", "arguments": {"n": 10}},
    "data": {
        "source": "digits",
        "split": {"kind": "label", "options": {"classes_per_player": 1}},
        "train_rows": ROWS,
    },
    "model": {"kind": "empirical"},
    "play": {"runner": "rounds", "moves": 1, "samples": 200, "measure": 0, "baseline": False},
}

ERROR = np.sqrt((2 * ROWS + 1) / (12 * ROWS**2))
"""A bound on the standard error without a leak. Two owners halve the variance, and choosing an attack may double it."""


@pytest.fixture(scope="module")
def ring():
    experiment = experiment_of(SKEWED)
    return experiment, build_game(experiment)


def copies_of(game, owners, receiver):
    return [PublishedBatch(1, 0, (receiver,), game.specs[owner].parts[0]) for owner in owners]


@pytest.mark.parametrize(("owners", "hops"), [((2, 8), 2), ((4, 5, 6), 4)])
def test_only_the_distance_whose_rows_were_received_leaks(ring, owners, hops):
    experiment, game = ring
    unseen = copies_of(game, game.players, receiver=2)
    aucs = auc_by_hops(experiment, game, [*copies_of(game, owners, receiver=0), *unseen], 0)
    assert aucs.pop(hops - 1) == 1
    assert aucs == pytest.approx([0.5] * 3, abs=3 * ERROR)
    assert auc_by_hops(experiment, game, unseen, 0) == [None] * 4


def test_a_row_that_arrives_twice_counts_once(ring):
    _, game = ring
    once = copies_of(game, (2, 8), receiver=0)
    assert len(_distinct_rows([*once, once[0]], game.space(0))) == 2 * ROWS


def test_an_archive_for_one_receiver_keeps_nothing_else(ring):
    _, game = ring
    archive = PublishedBatches.of(game, 5, receivers=[0]).among(game.players)()
    for sender, receiver in [(1, 0), (1, 2), (3, 2)]:
        archive.add(sender, receiver, Message.of(game.specs[sender].parts[0], sender=sender, sequence=0))
    assert [(one.sender, one.listeners) for one in archive.batches] == [(1, (0,))]


def test_copied_rows_leak_only_as_far_as_they_have_travelled(tmp_path):
    content = {"experiment": SKEWED, "seeds": [0], "measure": ["observer"]}
    (row,) = study(content, out=tmp_path, jobs=1).table.to_pylist()
    assert row["membership_auc_1_hop"] > 0.5 + 6 * ERROR
    assert [row["membership_auc_3_hops"], row["membership_auc_4_hops"]] == pytest.approx([0.5] * 2, abs=3 * ERROR)


@pytest.mark.slow
def test_forwarded_rows_and_generators_are_attacked_like_the_game(tmp_path):
    model = {"kind": "low-rank-mixture", "release": "public", "personal": {"kind": "same", "sample": 1}}
    settings = {"model": model, "play.samples": 400}
    content = {"experiment": SKEWED, "set": settings, "vary": {"play.exchange": ["data", "relay", "flooding"]}}
    for row in study(content | {"seeds": [0], "measure": ["observer"]}, out=tmp_path, jobs=1).table.to_pylist():
        assert row["membership_auc_1_hop"] > 0.5 + 3 * ERROR
        assert row["membership_auc_4_hops"] == pytest.approx(0.5, abs=3 * ERROR)


def test_rows_in_the_subspace_of_one_message_score_highest():
    rng = np.random.default_rng(0)
    space = Space((Variable("x", "real", (40,)),))
    private = rng.normal(size=(20, 5, 40))
    messages = [space.batch({"x": rng.normal(size=(30, 5)) @ own}) for own in private[:10]]
    rows = space.batch({"x": private.reshape(100, 40)})
    scores = closest_message(RowEncoder(rows), rows, messages, None)
    assert scores[:50].min() > scores[50:].max()
