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
from nashgossip.agents.models.accounting import ReleaseAccountant
from nashgossip.agents.parts import model_of, release_of
from nashgossip.games import Game, GameError, Gaussian, PlayerSpec, Privacy
from nashgossip.games.model_traits import ModelTags
from nashgossip.games.privacy import PrivacyError, noise_generator, release_noise, released_mean
from nashgossip.games.releases.secret_noise import SecretGenerator
from nashgossip.games.specs.lean import without_rows
from nashgossip.topology import attach_alpha

from ...trees import frozen

FAMILY = Gaussian((3,))
ROWS = FAMILY.space.batch({"x": np.random.default_rng(0).normal(0, 0.1, (50, 3))})
SECRET = Privacy(1.0, clip=2.0, secret=True)
TREES = partial(TreeModel, FAMILY.space)


class OwnRelease:
    """A user's model that spends its budget itself, on one release of the mean."""

    model_tags = ModelTags(privacy="release")
    space = FAMILY.space

    def __init__(self, privacy=SECRET):
        self.accountant = ReleaseAccountant(privacy)
        self.mean = None

    def learn(self, sources, rng):
        if self.mean is None:
            self.mean = released_mean(FAMILY, sources[0].batch, self.accountant.budget)

    def generate(self, n, rng):
        return FAMILY.sample(self.mean, n, rng)

    def state(self):
        return {"privacy": {"released": self.mean}}

    def load(self, state):
        self.mean = state["privacy"]["released"]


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
    assert [one.kept_release.value for one in others] == [None] * len(others)
    assert replace(spec, privacy=None).kept_release is None


def test_a_player_without_rows_keeps_its_release_and_no_rows():
    spec = PlayerSpec(FAMILY, data=ROWS, privacy=SECRET)
    assert ROWS["x"].tobytes() in pickle.dumps(spec)
    assert ROWS["x"].tobytes() not in pickle.dumps(without_rows(spec))


@pytest.mark.parametrize("remote", [False, True])
@pytest.mark.parametrize(
    "settings",
    [
        {"family": FAMILY, "privacy": SECRET},
        {"model": TREES, "privacy": Privacy(1.0, secret=True)},
        {"model": OwnRelease, "privacy": SECRET},
    ],
    ids=["family", "trees", "own release"],
)
def test_every_copy_of_a_blueprint_builds_the_same_player(settings, remote):
    read = partial(PlayerSpec, data=ROWS, **settings)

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
    with pytest.raises(PrivacyError, match="secret=True, but its model OwnRelease was made with secret=False"):
        alone(PlayerSpec(model=partial(OwnRelease, seeded), data=ROWS, privacy=secret))
    with pytest.raises(PrivacyError, match="OwnRelease has a budget with secret noise, but its player does not"):
        model_of(PlayerSpec(model=OwnRelease, data=ROWS))
    with pytest.raises(PrivacyError, match="only their summary is here"):
        release_of(without_rows(PlayerSpec(model=TREES, data=ROWS, privacy=secret)), (0, 0))
    spec = PlayerSpec(FAMILY, data=ROWS, privacy=SECRET)
    source = partial(replace, spec, privacy=Privacy(1.0, clip=2.0, seed=0))
    with pytest.raises(GameError, match=r"the game and the source of player 0 differ in privacy\.secret"):
        blueprints(alone(spec), 0, lambda player: source)[0].build()
