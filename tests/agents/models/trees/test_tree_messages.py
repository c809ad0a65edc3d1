"""The messages of a table model that passes received rows on."""

import numpy as np
import pytest

from nashgossip.agents import Source, TreeModel
from nashgossip.agents.models.checkpoints import checkpoint_of, restore
from nashgossip.games import Space, SpaceError, Variable

SPACE = Space((Variable("x", "real", (5,)), Variable("y", "categorical", categories=2)))


def rows(n, seed):
    x = np.random.default_rng(seed).normal(size=(n, 5))
    return SPACE.batch({"x": x, "y": (x[:, 0] > 0.5).astype(int) | (x[:, 1] > 0.8)})


OWN, FIRST, SECOND = rows(50, 0), rows(200, 1), rows(200, 2)
SOURCES = [Source(OWN, 0.2, own=True), Source(FIRST, 0.8, own=False)]


def fitted(sources, faithful=False):
    model = TreeModel(SPACE, label="y", clusters=True, resample=True, faithful=faithful)
    model.learn(sources, np.random.default_rng(0))
    return model


def message(model, n=200):
    return model._generate_message(n, np.random.default_rng(1))


def shared(batch, other):
    return np.isin(batch["x"][:, 0], other["x"][:, 0]).sum()


def test_a_message_has_received_rows_by_their_weights_and_no_private_row():
    sent = message(fitted([SOURCES[0], Source(FIRST, 0.6, own=False), Source(SECOND, 0.2, own=False)]))
    assert shared(sent, OWN) == 0
    assert abs(shared(sent, FIRST) + shared(sent, SECOND) - 160) < 3 * np.sqrt(200 * 0.8 * 0.2)
    assert abs(shared(sent, FIRST) - 120) < 3 * np.sqrt(160 * 0.75 * 0.25)


def test_generate_draws_new_rows_of_the_whole_mixture():
    far = SPACE.batch({"x": FIRST["x"] + 20, "y": FIRST["y"]})
    new = fitted([SOURCES[0], Source(far, 0.8, own=False)]).generate(2000, np.random.default_rng(1))
    assert shared(new, far) == shared(new, OWN) == 0
    assert abs((new["x"][:, 0] > 10).mean() - 0.8) < 4 * np.sqrt(0.8 * 0.2 / 2000)


def test_a_row_that_arrives_along_several_paths_is_not_learned_by_heart():
    model = fitted([SOURCES[0], *[Source(FIRST, 0.2, own=False)] * 4])
    assert shared(model.generate(500, np.random.default_rng(1)), FIRST) == 0


def test_rows_that_lack_a_variable_are_not_passed_on():
    unlabelled = Source(FIRST.restrict(Space((SPACE["x"],))), 0.8, own=False)
    assert shared(message(fitted([SOURCES[0], unlabelled])), FIRST) == 0


@pytest.mark.parametrize("faithful", [False, True])
def test_neither_a_checkpoint_nor_a_measurement_changes_later_rows(faithful):
    untouched, restored = fitted(SOURCES, faithful), fitted([], faithful)
    restored.load(fitted(SOURCES, faithful).state())
    np.testing.assert_array_equal(message(untouched)["x"], message(restored)["x"])
    for model in (untouched, restored):
        model.learn([Source(OWN, 0.5, own=True), Source(SECOND, 0.5, own=False)], np.random.default_rng(2))
    np.testing.assert_array_equal(message(untouched)["x"], message(restored)["x"])
    np.testing.assert_array_equal(untouched.log_density(OWN), restored.log_density(OWN))


@pytest.mark.parametrize("faithful", [False, True])
def test_the_checkpoint_of_a_player_postpones_the_fit_and_restores_it_exactly(faithful):
    model, restored, without_rows = fitted(SOURCES, faithful), fitted([], faithful), fitted([], faithful)
    state = checkpoint_of(model, [OWN])
    assert state["chain"] is None
    assert (checkpoint_of(fitted(SOURCES, faithful), [SECOND])["chain"] is not None) == faithful
    restore(restored, state, [OWN])
    np.testing.assert_array_equal(model.log_density(SECOND), restored.log_density(SECOND))
    without_rows.load(state)
    assert shared(without_rows.generate(100, np.random.default_rng(0)), FIRST) == 0


def test_a_target_must_be_numeric():
    with pytest.raises(SpaceError, match="'y'"):
        TreeModel(SPACE, target="y")


@pytest.mark.parametrize(("factor", "stored"), [(1, np.int8), (1000, np.int16), (2**31, np.float64), (0.5, np.float64)])
def test_received_rows_are_kept_in_the_smallest_exact_type(factor, stored):
    x = factor * np.random.default_rng(3).integers(-9, 10, FIRST["x"].shape).astype(float)
    received = SPACE.batch({"x": x, "y": FIRST["y"]})
    model = fitted([Source(OWN, 1e-9, own=True), Source(received, 1.0, own=False)], faithful=True)
    assert model.state()["resampler"]["values"].dtype == stored
    np.testing.assert_array_equal(np.sort(message(model)["x"], axis=0), np.sort(x, axis=0))
