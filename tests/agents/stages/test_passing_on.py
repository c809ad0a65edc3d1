"""A player that passes rows on sends its training mixture, and fits its generator only when that is used."""

from functools import partial

import numpy as np
import pytest

from nashgossip.agents import LowRankMixtureModel, Message, Player, TreeModel
from nashgossip.agents.edges import Neighbour
from nashgossip.games import ModelTags, PlayerSpec, Privacy, Space, Variable
from nashgossip.games.player_spec import Stream

from ...stored_states import through_store

SPACE = Space((Variable("x", "real"), Variable("z", "real")))


class Counting(TreeModel):
    model_tags = ModelTags(anew=True)
    fits = 0

    def learn(self, sources, rng):
        self.fits += 1
        super().learn(sources, rng)


def rows(centre, n, space=SPACE):
    rng = np.random.default_rng(centre)
    return space.batch({name: rng.normal(centre if name == "x" else 0, 1, n) for name in space.names})


def new_player(received=SPACE, samples=100, **settings):
    spec = PlayerSpec(model=partial(Counting, SPACE), data=rows(0, 200), samples=samples, sender="pass-on", **settings)
    player = Player("a", spec.model(), spec, seed=0, index=0)
    player.connect(0.2, {"b": Neighbour(0.5, received), "c": Neighbour(0.3, received)}, {"b": SPACE})
    return player


def moved(player, space=SPACE):
    for sender, centre in (("b", 20), ("c", 40)):
        batch = rows(centre + player.moves, 100, space)
        assert player.receive(Message.of(batch, sender=sender, sequence=player.moves)) is None
    return player.move().messages["b"].checked(SPACE, 1000)


@pytest.mark.parametrize("release", ["real", "public", "protected"])
def test_a_message_has_the_weights_of_the_mixture_and_no_real_row(release):
    player = new_player(release=release)
    player.open()
    sent = [moved(player)["x"] for _ in range(8)]
    shares = np.histogram(sent, [-10, 10, 35, 60])[0] / 800
    np.testing.assert_allclose(shares, [0.2, 0.5, 0.3], atol=0.06)
    assert not np.isin(sent, rows(0, 200)["x"]).any()
    assert np.isin(sent[0][sent[0] > 10], [*rows(20, 100)["x"], *rows(40, 100)["x"]]).all()


def test_the_generator_is_fitted_when_it_is_read_and_that_changes_nothing():
    watched, unwatched = new_player(release="protected"), new_player(release="protected")
    for player in (watched, unwatched):
        player.open()
    for _ in range(3):
        assert watched.model.generate(5, np.random.default_rng(0))
        assert moved(watched) == moved(unwatched)
    assert (watched.model_as_is.fits, unwatched.model_as_is.fits) == (3, 0)
    np.testing.assert_equal(watched.model.state(), unwatched.model.state())
    assert unwatched.model.generate(2000, np.random.default_rng(0))["x"].mean() == pytest.approx(23.6, abs=1.5)


@pytest.mark.parametrize("settings", [{"release": "real"}, {"release": "protected"}, {"stream": Stream(50)}])
def test_a_checkpoint_needs_no_fit_and_no_private_row_and_continues_exactly(settings, tmp_path):
    player, restored = new_player(**settings), new_player(**settings)
    player.open()
    moved(player)
    state = player.state()
    assert (state["model"], player.model_as_is.fits) == (None, 0)
    assert not any(np.isin(part["x"], rows(0, 200)["x"]).any() for part in state["pool"]["rows"])
    restored.load(through_store(state, tmp_path / "state"))
    assert restored.answer("b").checked(SPACE, 100) == player.answer("b").checked(SPACE, 100)
    np.testing.assert_equal(restored.model.state(), player.model.state())
    assert moved(restored) == moved(player)


def test_received_rows_are_passed_on_even_if_they_equal_private_ones():
    player = new_player(release="protected")
    player.open()
    player.receive(Message.of(rows(0, 200), sender="b", sequence=0))
    sent = player.move().messages["b"].checked(SPACE, 100)
    assert np.isin(sent["x"], rows(0, 200)["x"]).mean() == pytest.approx(5 / 7, abs=0.1)


def test_rows_that_lack_a_variable_are_not_passed_on():
    partial_space = Space((SPACE["x"],))
    player = new_player(partial_space, release="protected")
    player.open()
    sent = moved(player, partial_space)
    assert player.mailbox.counts["passed_on"] == 1
    assert (sent["x"] > 10).mean() == pytest.approx(0.8, abs=0.15)


def test_the_declared_variance_is_that_of_the_messages():
    player = new_player(release="protected", samples=150)
    player.open()
    moved(player)
    pool = player.passing_on.pool
    rng = np.random.default_rng(0)
    messages = np.array([pool.draw(150, rng)[0]["z"] for _ in range(1000)])
    found = messages.mean(axis=1).var() * 150 / messages.var()
    assert found == pytest.approx(pool.variance_of_mean(150), rel=0.15)


def test_arrays_under_a_budget_keep_the_mean_of_the_mixture():
    space = Space((Variable("x", "real", (3,), low=-9, high=9),))
    private, received = (space.batch({"x": np.random.default_rng(k).normal(k, 1, (500, 3))}) for k in (0, 2))
    model = partial(LowRankMixtureModel, space)
    spec = PlayerSpec(model=model, data=private, samples=50, sender="pass-on", privacy=Privacy(8, seed=0))
    player = Player("a", model(), spec, seed=0, index=0)
    player.connect(0.0, {"b": Neighbour(1.0, space)}, {"b": space})
    player.open()
    player.receive(Message.of(received, sender="b", sequence=0))
    sent = player.move().messages["b"].checked(space, 50)
    np.testing.assert_allclose(sent["x"].mean(axis=0), received["x"].mean(axis=0), atol=0.01)
