"""Secret privacy noise comes from the operating system, and a player's specification keeps its one release."""

import os
import pickle
from dataclasses import replace
from functools import partial

import networkx as nx
import numpy as np
import pytest
from scipy import stats

from nashgossip.agents import TreeModel
from nashgossip.agents.blueprint import blueprints
from nashgossip.agents.parts import model_of
from nashgossip.games import Game, GameError, Gaussian, PlayerSpec, Privacy
from nashgossip.games.privacy import PrivacyError, noise_generator, release_noise, released_mean
from nashgossip.games.releases.secret_noise import SecretGenerator
from nashgossip.games.specs.lean import without_rows
from nashgossip.topology import attach_alpha

from ...trees import frozen

FAMILY = Gaussian((3,))
ROWS = FAMILY.space.batch({"x": np.random.default_rng(0).normal(0, 0.1, (50, 3))})
SECRET = Privacy(1.0, clip=2.0, secret=True)
TREES = partial(TreeModel, FAMILY.space, privacy=Privacy(1.0, secret=True))


def alone(spec):
    return Game(attach_alpha(nx.empty_graph(1), 1.0), {0: spec})


def test_uniform_bytes_give_normal_numbers(monkeypatch):
    monkeypatch.setattr(os, "urandom", np.random.default_rng(0).bytes)
    rng = SecretGenerator()
    assert stats.kstest(rng.standard_normal(100_000), "norm").pvalue > 0.001
    assert stats.kstest(rng.normal([1.0] * 10_000, 3.0), stats.norm(1.0, 3.0).cdf).pvalue > 0.001
    assert isinstance(rng.standard_normal(), float)
    assert rng.standard_normal((2, 3), np.float32).dtype == np.float32


def test_the_extreme_bytes_give_finite_symmetric_numbers(monkeypatch):
    monkeypatch.setattr(os, "urandom", lambda size: np.array([0, 1, 2**64 - 1], np.uint64).tobytes())
    lowest, highest, middle = SecretGenerator().standard_normal(3)
    assert (9.0 < highest == -lowest < 9.2, middle) == (True, 0.0)


def test_the_noise_of_a_release_is_the_bytes_of_the_system_and_nothing_else(monkeypatch):
    rng = noise_generator(SECRET, [], None)
    state = rng.bit_generator.state
    rng.normal(size=5)
    assert rng.bit_generator.state == state
    assert isinstance(pickle.loads(pickle.dumps(rng)), SecretGenerator)
    monkeypatch.setattr(os, "urandom", lambda size: np.full(size // 8, 2**63, np.uint64).tobytes())
    noise = released_mean(FAMILY, ROWS, SECRET) - FAMILY.mean_statistics(ROWS)
    np.testing.assert_allclose(noise, stats.norm.ppf(0.25) * release_noise(FAMILY, len(ROWS), SECRET))


def test_copies_of_a_player_share_its_release_unless_the_query_changes():
    spec = PlayerSpec(FAMILY, data=ROWS, privacy=SECRET)
    early = replace(spec, samples=7)
    release = spec.mean_statistics().tolist()
    lean, pickled = without_rows(spec), pickle.loads(pickle.dumps(spec))
    copies = [early, replace(spec, data=ROWS["x"].copy()), replace(pickled, samples=7), lean, replace(lean, samples=7)]
    assert [one.mean_statistics().tolist() for one in copies] == [release] * len(copies)
    others = [
        PlayerSpec(FAMILY, data=ROWS, privacy=SECRET),
        replace(spec, data=ROWS["x"] + 1),
        replace(spec, privacy=replace(SECRET, epsilon=2.0)),
    ]
    assert [one.release.value for one in others] == [None] * len(others)
    assert replace(spec, privacy=None).release is None


def test_a_player_without_rows_keeps_its_release_and_no_rows():
    spec = PlayerSpec(FAMILY, data=ROWS, privacy=SECRET)
    assert ROWS["x"].tobytes() in pickle.dumps(spec)
    assert ROWS["x"].tobytes() not in pickle.dumps(without_rows(spec))


@pytest.mark.parametrize("remote", [False, True])
@pytest.mark.parametrize("kind", ["family", "trees"])
def test_every_copy_of_a_blueprint_builds_the_same_player(kind, remote):
    model = {"family": FAMILY, "privacy": SECRET} if kind == "family" else {"model": TREES, **TREES.keywords}
    read = partial(PlayerSpec, data=ROWS, **model)

    def opened(blueprint):
        player = pickle.loads(pickle.dumps(blueprint)).build()
        player.open()
        return frozen(player.model.state())

    [first], [other] = (blueprints(alone(read()), 0, (lambda player: read) if remote else None) for _ in range(2))
    assert opened(first) == opened(first) != opened(other)


def test_settings_that_would_draw_twice_or_use_a_seed_are_refused():
    secret, seeded = Privacy(1.0, secret=True), Privacy(1.0, seed=0)
    with pytest.raises(PrivacyError, match="secret is True and seed is 3"):
        Privacy(1.0, seed=3, secret=True)
    with pytest.raises(PrivacyError, match="has a family and a model, which would each make a release"):
        PlayerSpec(FAMILY, TREES, data=ROWS, privacy=secret)
    with pytest.raises(PrivacyError, match="secret=True, but its model TreeModel was made with secret=False"):
        alone(PlayerSpec(model=partial(TREES, privacy=seeded), data=ROWS, privacy=secret))
    with pytest.raises(PrivacyError, match="TreeModel has a budget with secret noise, but its player does not"):
        model_of(PlayerSpec(model=TREES, data=ROWS))
    with pytest.raises(PrivacyError, match="only their summary is here"):
        model_of(without_rows(PlayerSpec(model=TREES, data=ROWS, privacy=secret)))
    spec = PlayerSpec(FAMILY, data=ROWS, privacy=SECRET)
    source = partial(replace, spec, privacy=Privacy(1.0, clip=2.0, seed=0))
    with pytest.raises(GameError, match=r"the game and the source of player 0 differ in privacy\.secret"):
        blueprints(alone(spec), 0, lambda player: source)[0].build()
