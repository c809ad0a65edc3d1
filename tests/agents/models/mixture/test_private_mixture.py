"""The low-rank mixture and naive Bayes with a privacy budget."""

from functools import partial

import numpy as np
import pytest

from nashgossip.agents import LowRankMixtureModel, NaiveBayesModel, Source, check_model
from nashgossip.agents.models.protocol import lift_budget, own_sources
from nashgossip.games import Privacy, Space, Variable
from nashgossip.games.privacy import PrivacyError, PrivacyWarning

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


def trained(*parts, make=LowRankMixtureModel, space=SPACE, privacy=None, **options):
    model = make(space, privacy=privacy or Privacy(1.0, seed=0), **({"bounds": BOUNDS} | options))
    model.learn(own_sources(parts, 1.0), np.random.default_rng(0))
    return model


def sample(model, n=2000):
    return model.generate(n, np.random.default_rng(1))


@pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")
@pytest.mark.parametrize("make", MODELS)
def test_keeps_the_contract_of_models(make):
    check_model(partial(make, SPACE, privacy=Privacy(5.0, seed=0), bounds=BOUNDS))


def test_generates_only_the_classes_of_the_player_in_their_shares():
    model = trained(rows([3] * 3000 + [7] * 1000))
    assert np.flatnonzero(model.class_shares()).tolist() == [3, 7]
    assert model.class_shares()[3] != 0.75
    assert model.class_shares()[3] == pytest.approx(0.75, abs=0.05)
    assert model.accountant.spent().epsilon == 1.0


@pytest.mark.parametrize(("options", "clip"), [({}, None), ({"bounds": None}, 10.0)])
def test_moments_approach_those_of_the_rows_under_a_large_budget(options, clip):
    private, n = rows([2] * 5000), 5000
    x = sample(trained(private, privacy=Privacy(50.0, clip=clip, seed=0), **options), n)["x"]
    np.testing.assert_allclose(x.mean(axis=0), private["x"].mean(axis=0), atol=4 / np.sqrt(n))
    np.testing.assert_allclose(np.cov(x.T), np.cov(private["x"].T), atol=4 * np.sqrt(2 / n))


def test_clusters_grow_with_rows_and_epsilon():
    models = [
        trained(rows([0] * n), privacy=Privacy(epsilon, seed=0))
        for n, epsilon in ((500, 1.0), (4000, 1.0), (4000, 8.0))
    ]
    few, more, most = (len(model.state()["mixture"]["components"]) for model in models)
    assert 1 == few < more < most


@pytest.mark.parametrize("shape", [(6, 6), (3, 6, 6), (6, 6, 3)])
@pytest.mark.parametrize("kind", ["real", "binary"])
def test_images_have_public_levels_and_keep_their_two_modes(shape, kind):
    variable = Variable("x", kind, shape, **({"low": 0.0, "high": 1.0} if kind == "real" else {}))
    rng = np.random.default_rng(0)
    x = rng.random((1000, *shape)) < rng.choice([0.1, 0.9], 1000).reshape(-1, *[1] * len(shape))
    space = Space((variable,))
    made = sample(trained(space.batch({"x": x}), space=space, privacy=Privacy(8.0, seed=0), bounds=None), 400)["x"]
    assert np.isin(made, np.arange(256) / 255).all()
    brightness = made.reshape(400, -1).mean(axis=1)
    assert min((brightness < 0.3).mean(), (brightness > 0.7).mean()) > 0.5 - 4 * 0.5 / np.sqrt(400)


@pytest.mark.parametrize("make", MODELS)
def test_with_the_release_fixed_other_private_rows_change_no_message(make):
    released = trained(rows([3] * 2000), make=make).state()["privacy"]["released"]
    unlabelled = rows([0] * 4, seed=2).restrict(Space((X,)))
    copies = SPACE.batch({"c": [9] * 3, "x": np.full((3, 4), 1e300)})
    received, messages = rows([5] * 300, seed=1), []
    for parts in ([rows([3] * 2000)], [copies, unlabelled], [rows([1])]):
        model, rng = make(SPACE, privacy=Privacy(1.0, seed=0), bounds=BOUNDS), np.random.default_rng(0)
        model.load({**model.state(), "privacy": {"released": released, "secret": False}})
        messages.append([])
        for sources in (own_sources(parts, 1.0), [*own_sources(parts, 0.3), Source(received, 0.7)]):
            model.learn(sources, rng)
            messages[-1] += [
                model.generate(50, rng),
                model.complete(received.restrict(Space((LABEL,)) if len(sources) > len(parts) else Space((X,))), rng),
            ]
        np.testing.assert_equal(model.state()["privacy"]["released"], released)
    assert messages[0] == messages[1] == messages[2]


def test_seed_and_rows_determine_the_noise():
    first, again, other = (sample(trained(rows([3] * 500), privacy=Privacy(1.0, seed=seed))) for seed in (1, 1, 2))
    assert first == again != other


@pytest.mark.parametrize("make", MODELS)
def test_received_rows_are_mixed_with_the_release_by_their_weights(make):
    model = make(SPACE, privacy=Privacy(1.0, seed=0), bounds=BOUNDS)
    model.learn([Source(rows([0] * 2000), 0.3, own=True), Source(rows([8] * 500), 0.7)], np.random.default_rng(0))
    np.testing.assert_allclose(model.class_shares()[[0, 8]], [0.3, 0.7], atol=1e-3)  # the prior of naive Bayes
    test = rows([0, 8] * 100, seed=3)
    assert (model.class_probabilities(test).argmax(axis=1) == test["c"]).mean() > 0.95


@pytest.mark.parametrize("make", MODELS)
def test_without_its_accountant_the_model_trains_without_noise(make):
    lifted, plain = make(SPACE, privacy=Privacy(1.0, seed=0), bounds=BOUNDS), make(SPACE)
    for model in (lifted, plain):
        lift_budget(model)
        model.learn([Source(rows([0, 1] * 20), 1.0, own=True)], np.random.default_rng(0))
    np.testing.assert_equal(lifted.state(), plain.state())


@pytest.mark.slow
def test_variables_and_labels_that_the_player_lacks_are_not_released():
    space = Space((LABEL, X, Y))
    labelled, unlabelled = rows([2] * 1000), rows([2] * 3000, seed=1).restrict(Space((X,)))
    model = trained(labelled, unlabelled, space=space, privacy=Privacy(4.0, seed=0), bounds={**BOUNDS, "y": (0, 1)})
    released = model.state()["privacy"]["released"]
    assert released["variables"] == ["x"]
    assert {component["label"] for component in released["mixture"]["components"]} == {-1, 2}
    assert set(sample(model)["c"]) == {2}


@pytest.mark.parametrize("make", MODELS)
@pytest.mark.parametrize("classes", [[4], [0, 1, 2] * 4, [0] * 600 + [*range(1, 10)] * 20])
def test_too_few_rows_give_a_warning_and_a_model_that_plays(make, classes):
    with pytest.warns(PrivacyWarning, match=FEW):
        model = trained(rows(classes), make=make)
    assert len(sample(model)) == 2000
    assert model.rows_needed == 75


def test_values_outside_of_the_bounds_are_clipped_with_a_warning():
    x = rows([0] * 2000)["x"].copy()
    x[:2] = [[1e308], [-1e308]]
    for options in ({"bounds": {"x": (-1, 1)}}, {"bounds": None, "privacy": Privacy(1.0, clip=1.0, seed=0)}):
        with pytest.warns(PrivacyWarning, match="private values of x exceed the declared bounds or privacy.clip"):
            model = trained(SPACE.batch({"c": [0] * 2000, "x": x}), **options)
        assert np.abs(sample(model)["x"]).max() <= (1 + 1e-6 if options["bounds"] else 4)


@pytest.mark.parametrize(
    ("privacy", "bounds", "message"),
    [
        (Privacy(1.0, noise=1.0, seed=0), BOUNDS, "privacy.noise applies to neural networks, not to noisy moments"),
        *(
            (Privacy(1.0, seed=0), bounds, r"expected two finite numbers \[low, high\] with low < high")
            for bounds in ([0, 1], {"z": (0, 1)}, {"x": (1, 1)}, {"x": (0, np.inf)}, {"x": "01"}, {"x": (0, np.nan)})
        ),
    ],
)
def test_settings_without_a_guarantee_are_refused(privacy, bounds, message):
    with pytest.raises(PrivacyError, match=message):
        LowRankMixtureModel(SPACE, privacy=privacy, bounds=bounds)


def test_naive_bayes_refuses_a_budget_for_counts():
    with pytest.raises(PrivacyError, match="naive Bayes with a privacy budget needs real-valued or binary variables"):
        NaiveBayesModel(Space((LABEL, Variable("n", "count"))), label="c", privacy=Privacy(1.0, seed=0))
