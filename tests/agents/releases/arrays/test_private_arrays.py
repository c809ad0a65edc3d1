"""The release of arrays with declared bounds under a budget, for the low-rank mixture and for naive Bayes."""

from functools import partial

import numpy as np
import pytest

from nashgossip.agents import LowRankMixtureModel, NaiveBayesModel, Source
from nashgossip.agents.releases.choice import mechanism_of
from nashgossip.games import Privacy, Space, Variable
from nashgossip.games.privacy import PrivacyError, PrivacyWarning

from ...single_player import message, new_player, respond

pytestmark = pytest.mark.filterwarnings("error::nashgossip.games.privacy.PrivacyWarning")

LABEL, X, Y = Variable("c", "categorical", categories=10), Variable("x", "real", (4,)), Variable("y", "real", (2,))
SPACE, BOUNDS = Space((LABEL, X)), {"x": (-8, 8)}
MODELS = [LowRankMixtureModel, partial(NaiveBayesModel, label="c")]
FEW = "some classes have too few private rows for the privacy budget, and are left out or are mostly noise"


def rows(classes, seed=0):
    """Rows with the mean c / 2, unit variances, and the correlation 0.8 between the first two values."""
    classes = np.asarray(classes)
    x = np.random.default_rng(seed).standard_normal((len(classes), 4))
    x[:, 1] = 0.8 * x[:, 0] + 0.6 * x[:, 1]
    return SPACE.batch({"c": classes, "x": x + classes[:, None] / 2})


def player_of(*parts, make=LowRankMixtureModel, space=SPACE, privacy=None, bounds=BOUNDS):
    return new_player(partial(make, space), parts, privacy=privacy or Privacy(1.0, seed=0), bounds=bounds)


def trained(*parts, **settings):
    player = player_of(*parts, **settings)
    player.open()
    return player


def released(player):
    return player.state()["release"]["released"]


def sample(player, n=2000):
    return player.model.generate(n, np.random.default_rng(1))


def test_generates_only_the_classes_of_the_player_in_their_shares():
    player = trained(rows([3] * 3000 + [7] * 1000))
    model = player.model
    assert np.flatnonzero(model.class_shares()).tolist() == [3, 7]
    assert model.class_shares()[3] != 0.75
    assert model.class_shares()[3] == pytest.approx(0.75, abs=0.05)
    assert player.accountant.spent().epsilon == 1.0


@pytest.mark.parametrize(("options", "clip"), [({}, None), ({"bounds": {}}, 10.0)])
def test_moments_approach_those_of_the_rows_under_a_large_budget(options, clip):
    private, n = rows([2] * 5000), 5000
    x = sample(trained(private, privacy=Privacy(50.0, clip=clip, seed=0), **options), n)["x"]
    np.testing.assert_allclose(x.mean(axis=0), private["x"].mean(axis=0), atol=4 / np.sqrt(n))
    np.testing.assert_allclose(np.cov(x.T), np.cov(private["x"].T), atol=4 * np.sqrt(2 / n))


def test_clusters_grow_with_rows_and_epsilon():
    players = [
        trained(rows([0] * n), privacy=Privacy(epsilon, seed=0))
        for n, epsilon in ((500, 1.0), (4000, 1.0), (4000, 8.0))
    ]
    few, more, most = (len(released(player)["mixture"]["components"]) for player in players)
    assert 1 == few < more < most


@pytest.mark.parametrize("shape", [(6, 6), (3, 6, 6), (6, 6, 3)])
@pytest.mark.parametrize("kind", ["real", "binary"])
def test_images_have_public_levels_and_keep_their_two_modes(shape, kind):
    variable = Variable("x", kind, shape, **({"low": 0.0, "high": 1.0} if kind == "real" else {}))
    rng = np.random.default_rng(0)
    x = rng.random((1000, *shape)) < rng.choice([0.1, 0.9], 1000).reshape(-1, *[1] * len(shape))
    space = Space((variable,))
    made = sample(trained(space.batch({"x": x}), space=space, privacy=Privacy(8.0, seed=0), bounds={}), 4000)["x"]
    assert np.isin(made, np.arange(256) / 255).all()
    brightness = made.reshape(4000, -1).mean(axis=1)
    assert min((brightness < 0.3).mean(), (brightness > 0.7).mean()) > 0.4


@pytest.mark.parametrize("make", MODELS)
def test_with_the_release_fixed_other_private_rows_change_no_message(make):
    release = trained(rows([3] * 2000), make=make).state()["release"]
    unlabelled = rows([0] * 4, seed=2).restrict(Space((X,)))
    copies = SPACE.batch({"c": [9] * 3, "x": np.full((3, 4), 1e300)})
    received, messages = rows([5] * 300, seed=1), []
    for parts in ([rows([3] * 2000)], [copies, unlabelled], [rows([1])]):
        player, rng = player_of(*parts, make=make), np.random.default_rng(0)
        player.load({**player.state(), "release": release})
        messages.append([])
        for sources, given in (([], X), ([Source(received, 0.7)], LABEL)):
            respond(player, sources)
            messages[-1] += [message(player, 50), player.model.complete(received.restrict(Space((given,))), rng)]
        np.testing.assert_equal(released(player), release["released"])
    assert messages[0] == messages[1] == messages[2]


def test_seed_and_rows_determine_the_noise():
    first, again, other = (sample(trained(rows([3] * 500), privacy=Privacy(1.0, seed=seed))) for seed in (1, 1, 2))
    assert first == again != other


@pytest.mark.parametrize("make", MODELS)
def test_received_rows_are_mixed_with_the_release_by_their_weights(make):
    player = player_of(rows([0] * 2000), make=make)
    respond(player, [Source(rows([8] * 500), 0.7)])
    model = player.model
    np.testing.assert_allclose(model.class_shares()[[0, 8]], [0.3, 0.7], atol=1e-3)  # the prior of naive Bayes
    test = rows([0, 8] * 100, seed=3)
    assert (model.class_probabilities(test).argmax(axis=1) == test["c"]).mean() > 0.95


@pytest.mark.slow
def test_variables_and_labels_that_the_player_lacks_are_not_released():
    space = Space((LABEL, X, Y))
    labelled, unlabelled = rows([2] * 1000), rows([2] * 3000, seed=1).restrict(Space((X,)))
    player = trained(labelled, unlabelled, space=space, privacy=Privacy(4.0, seed=0), bounds={**BOUNDS, "y": (0, 1)})
    assert released(player)["variables"] == ["x"]
    assert {component["label"] for component in released(player)["mixture"]["components"]} == {-1, 2}
    assert set(sample(player)["c"]) == {2}


@pytest.mark.parametrize("make", MODELS)
@pytest.mark.parametrize("classes", [[0, 1, 2] * 25, [0] * 600 + [*range(1, 10)] * 20])
def test_small_classes_give_a_warning_and_a_model_that_plays(make, classes):
    with pytest.warns(PrivacyWarning, match=FEW):
        player = trained(rows(classes), make=make)
    assert len(sample(player)) == 2000


@pytest.mark.parametrize(("bounds", "needed"), [(BOUNDS, 75), ({}, 120)])
def test_too_few_rows_are_not_released(bounds, needed):
    player = player_of(rows([0] * (needed - 1)), bounds=bounds)
    assert mechanism_of(player.spec).rows_needed == needed
    assert player.release.applied(player.private_sources(1.0)) == []
    assert released(player) == []


def test_values_outside_of_the_bounds_are_clipped_with_a_warning():
    x = rows([0] * 2000)["x"].copy()
    x[:2] = [[1e308], [-1e308]]
    for options in ({"bounds": {"x": (-1, 1)}}, {"bounds": {}, "privacy": Privacy(1.0, clip=1.0, seed=0)}):
        with pytest.warns(PrivacyWarning, match="private values of x exceed the declared bounds or privacy.clip"):
            player = trained(SPACE.batch({"c": [0] * 2000, "x": x}), **options)
        assert np.abs(sample(player)["x"]).max() <= (1 + 1e-6 if options["bounds"] else 4)


@pytest.mark.parametrize(
    ("privacy", "bounds", "message"),
    [
        (Privacy(1.0, noise=1.0, seed=0), BOUNDS, "privacy.noise applies to networks with DP-SGD"),
        *(
            (Privacy(1.0, seed=0), bounds, r"expected two finite numbers \[low, high\] with low < high")
            for bounds in ([0, 1], {"z": (0, 1)}, {"x": (1, 1)}, {"x": (0, np.inf)}, {"x": "01"}, {"x": (0, np.nan)})
        ),
    ],
)
def test_settings_without_a_guarantee_are_refused(privacy, bounds, message):
    with pytest.raises(PrivacyError, match=message):
        player_of(rows([0] * 10), privacy=privacy, bounds=bounds)


def test_naive_bayes_learns_counts_under_a_budget():
    space = Space((LABEL, Variable("n", "count")))
    counts = space.batch({"c": [2] * 2000, "n": np.random.default_rng(0).poisson(20, 2000)})
    player = trained(counts, make=MODELS[1], space=space, privacy=Privacy(8.0, seed=0), bounds={})
    # Values are drawn evenly within bins, which are at most half as wide as the quartiles are apart.
    assert sample(player)["n"].mean() == pytest.approx(20, abs=1.5)
    assert player.accountant.spent().epsilon == 8.0
