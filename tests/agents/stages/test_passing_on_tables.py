"""The messages, the generator and the checkpoints of a player with trees that passes rows on."""

from functools import partial

import numpy as np
import pytest

from nashgossip.agents import Source, TreeModel
from nashgossip.games import Space, Variable

from ..single_player import listen, message, new_player, respond, trained_player

SPACE = Space((Variable("x", "real", (5,)), Variable("y", "categorical", categories=2)))


def rows(n, seed):
    x = np.random.default_rng(seed).normal(size=(n, 5))
    return SPACE.batch({"x": x, "y": (x[:, 0] > 0.5).astype(int) | (x[:, 1] > 0.8)})


OWN, FIRST, SECOND = rows(50, 0), rows(200, 1), rows(200, 2)
RECEIVED = [Source(FIRST, 0.8)]
TREES = partial(TreeModel, SPACE, label="y", clusters=True)


def fitted(received, release="protected"):
    return trained_player(TREES, OWN, received, release=release, sender="pass-on")


def shared(batch, other):
    return np.isin(batch["x"][:, 0], other["x"][:, 0]).sum()


def test_a_message_has_received_rows_by_their_weights_and_no_private_row():
    sent = message(fitted([Source(FIRST, 0.6), Source(SECOND, 0.2)]), 200)
    assert shared(sent, OWN) == 0
    assert abs(shared(sent, FIRST) + shared(sent, SECOND) - 160) < 3 * np.sqrt(200 * 0.8 * 0.2)
    assert abs(shared(sent, FIRST) - 120) < 3 * np.sqrt(160 * 0.75 * 0.25)


def test_generate_draws_new_rows_of_the_whole_mixture():
    far = SPACE.batch({"x": FIRST["x"] + 20, "y": FIRST["y"]})
    new = fitted([Source(far, 0.8)]).model.generate(2000, np.random.default_rng(1))
    assert shared(new, far) == shared(new, OWN) == 0
    assert abs((new["x"][:, 0] > 10).mean() - 0.8) < 4 * np.sqrt(0.8 * 0.2 / 2000)


def test_a_row_that_arrives_along_several_paths_is_not_learned_by_heart():
    model = fitted([Source(FIRST, 0.2)] * 4).model
    assert shared(model.generate(500, np.random.default_rng(1)), FIRST) == 0


@pytest.mark.parametrize("release", ["protected", "public"])
@pytest.mark.parametrize("is_measured", [False, True])
def test_neither_a_checkpoint_nor_a_measurement_changes_later_rows(release, is_measured):
    untouched = fitted(RECEIVED, release)
    saved = fitted(RECEIVED, release)
    if is_measured:
        saved.model.log_density(OWN)
    restored = new_player(TREES, OWN, release=release, sender="pass-on")
    listen(restored, RECEIVED)
    restored.load(saved.state())
    assert message(restored, 200) == message(untouched, 200)
    np.testing.assert_array_equal(restored.model.log_density(SECOND), saved.model.log_density(SECOND))
    for player in (untouched, restored):
        respond(player, [Source(SECOND, 0.5)])
    assert message(restored, 200) == message(untouched, 200)
    np.testing.assert_array_equal(restored.model.log_density(OWN), untouched.model.log_density(OWN))


@pytest.mark.parametrize(("factor", "stored"), [(1, np.int8), (1000, np.int16), (2**31, np.float64), (0.5, np.float64)])
def test_received_rows_are_kept_in_the_smallest_exact_type(factor, stored):
    x = factor * np.random.default_rng(3).integers(-9, 10, FIRST["x"].shape).astype(float)
    received = SPACE.batch({"x": x, "y": FIRST["y"]})
    player = fitted([Source(received, 1 - 1e-9)])
    assert player.state()["pool"]["rows"][0]["x"].dtype == stored
    np.testing.assert_array_equal(np.sort(message(player, 200)["x"], axis=0), np.sort(x, axis=0))
