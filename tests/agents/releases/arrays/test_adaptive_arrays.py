"""The release of arrays under an adaptive budget: what it keeps of the rows, and how a player passes it on."""

from functools import partial

import numpy as np
import pytest

from nashgossip.agents import LowRankMixtureModel, Source
from nashgossip.agents.releases.arrays.budget.coordinates import Coordinates
from nashgossip.agents.releases.arrays.budget.domain import Domain
from nashgossip.agents.releases.arrays.budget.release import rows_for_clusters
from nashgossip.games import Gossip, Privacy, Space, Variable
from nashgossip.games.privacy import PrivacyError, PrivacyWarning, noise_multiplier
from nashgossip.games.releases.queries import Queries, gaussian_mechanism

from ....stored_states import through_store
from ...single_player import listen, message, new_player, respond, trained_player

pytestmark = pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")

LABEL = Variable("c", "categorical", categories=3)
BUDGET = Privacy(4.0, seed=1, adaptive=True)
SIGMA = noise_multiplier(BUDGET.epsilon, BUDGET.delta)


def batch_of(x, c):
    return Space((LABEL, Variable("x", "real", x.shape[1:]))).batch({"c": c, "x": x})


def gaussians(n, classes=(0, 1), seed=0):
    c = np.resize(classes, n)
    return batch_of(np.random.default_rng(seed).normal(c[:, None], size=(n, 4)), c)


def fitted(own, *received, budget=BUDGET, **settings):
    sources = [Source(one, 0.5 / len(received)) for one in received]
    return trained_player(partial(LowRankMixtureModel, own.space), own, sources, privacy=budget, **settings)


def generated(player, n=4000):
    return player.model.generate(n, np.random.default_rng(1))


def class_mean(batch, c):
    return batch["x"][batch["c"] == c].mean(axis=0)


@pytest.mark.parametrize(("offset", "unit"), [(0, 1), (0, 1e-3), (0, 1e3), (1000, 1), (0, [5, 1e-3, 800, 1e3])])
def test_class_means_are_kept_in_any_unit(offset, unit):
    rows = gaussians(1000)
    new = generated(fitted(batch_of(np.add(offset, np.multiply(unit, rows["x"])), rows["c"])))
    new = batch_of((new["x"] - offset) / unit, new["c"])
    # A mean of 500 rows with norms up to 2√d gets at least a quarter of the budget, and 2,000 rows are drawn.
    error = np.hypot(4 * SIGMA * 2 / 500, 1 / np.sqrt(2000))
    assert set(new["c"]) == {0, 1}
    for c in (0, 1):
        assert class_mean(new, c) == pytest.approx(class_mean(rows, c), abs=4 * error)
        assert np.abs(np.log2(new["x"][new["c"] == c].std(axis=0))).max() < 0.5


def test_large_classes_keep_correlations_of_their_own():
    rows = gaussians(1000)
    x = rows["x"] - rows["c"][:, None]
    x[:, 1] = (1.6 * rows["c"] - 0.8) * x[:, 0] + 0.6 * x[:, 1]
    new = generated(fitted(batch_of(x, rows["c"])))
    error = np.hypot(8 * SIGMA * 2 / 500, 1 / np.sqrt(500))
    for c, correlation in enumerate([-0.8, 0.8]):
        assert np.corrcoef(new["x"][new["c"] == c].T)[0, 1] == pytest.approx(correlation, abs=4 * error)


def test_correlations_within_the_classes_are_kept():
    rows = gaussians(1000)
    x = rows["x"].copy()
    x[:, 1] = 0.8 * x[:, 0] + 0.6 * x[:, 1]
    new = generated(fitted(batch_of(x, rows["c"])))
    correlations = np.corrcoef(new["x"][new["c"] == 0].T)
    error = np.hypot(8 * SIGMA * 2 / 1000, 1 / np.sqrt(1000))
    assert correlations[0, 1:] == pytest.approx([0.8, 0, 0], abs=4 * error)


@pytest.mark.parametrize(("factor", "has_two_modes"), [(0.5, False), (3, True)])
def test_capacity_follows_the_counts(factor, has_two_modes):
    domain = Domain.of([Variable("x", "real", (4,))], {}, None)
    n = int(factor * rows_for_clusters(domain, SIGMA))
    x = np.random.default_rng(0).normal(100 + 10 * (np.arange(n)[:, None] % 2), size=(n, 4))
    new = generated(fitted(batch_of(x, np.zeros(n, int))))
    between = np.mean(np.abs(new["x"].mean(axis=1) - 105) < 2)  # One Gaussian has three tenths of its rows there.
    assert between < 0.05 if has_two_modes else between > 0.2


@pytest.mark.parametrize(("is_smooth", "offset"), [(True, 0), (True, 1000), (False, 0), (False, 1000)])
def test_only_smooth_arrays_are_released_as_frequencies(is_smooth, offset):
    x = np.random.default_rng(0).normal(size=(500, 8, 8))
    x = offset + (x.cumsum(axis=1).cumsum(axis=2) if is_smooth else x)
    domain = Domain.of([Variable("x", "real", (8, 8))], {}, None)
    queries = Queries(SIGMA, gaussian_mechanism(np.random.default_rng(1)))
    assert bool(Coordinates.fit(x.reshape(500, 64), 500, domain, queries).images) == is_smooth


@pytest.mark.parametrize("is_smooth", [True, False])
def test_classes_of_images_and_of_other_arrays_stay_separable(is_smooth):
    rng = np.random.default_rng(0)
    c = np.arange(1000) % 2
    ramp = np.linspace(-1, 1, 16)
    pattern = np.outer(ramp, ramp) if is_smooth else 0.3 * (-1.0) ** np.add.outer(range(16), range(16))
    noise = 0.2 * rng.normal(size=(1000, 16, 16))
    new = generated(fitted(batch_of(50 + (2 * c[:, None, None] - 1) * pattern + noise, c)), 400)
    assert np.corrcoef((class_mean(new, 1) - class_mean(new, 0)).ravel(), pattern.ravel())[0, 1] > 0.9


@pytest.mark.parametrize("rows", [300, 3000], ids=["class means", "clusters"])
@pytest.mark.parametrize("adaptive", [True, False])
def test_bounds_by_value_are_kept(rows, adaptive):
    low, high = np.array([[0, 1990, -1e-3], [1, 2020, 1e-3]])
    x = np.random.default_rng(0).uniform(low, high, (rows, 3))
    x[0] = 1e9
    with pytest.warns(PrivacyWarning, match="bounds"):
        player = fitted(
            batch_of(x, np.zeros(rows, int)),
            budget=Privacy(4.0, adaptive=adaptive, seed=0),
            bounds={"x": np.c_[low, high].tolist()},
        )
    shares = (generated(player)["x"] - low) / (high - low)
    assert -1e-4 < shares.min() < shares.max() < 1 + 1e-4
    assert shares.mean(axis=0) == pytest.approx(0.5, abs=4 * np.sqrt(1 / 12 / 300))


def test_bounds_for_another_number_of_values_are_refused():
    with pytest.raises(PrivacyError, match="bounds"):
        fitted(gaussians(10), bounds={"x": [[0, 1], [0, 2], [0, 3]]})


def test_class_means_survive_several_hops():
    sent = first = gaussians(600, classes=[2], seed=9)
    for hop in range(4):
        sent = message(fitted(gaussians(400, seed=hop), sent, sender="pass-on"), 4000)
        assert np.mean(sent["c"] == 2) == pytest.approx(0.5 ** (hop + 1), abs=1e-3)
    # Only drawing the messages from the pools adds an error, which the smallest messages dominate.
    error = np.sqrt(sum(2 ** (hop + 1) / 4000 for hop in range(4)))
    assert class_mean(sent, 2) == pytest.approx(class_mean(first, 2), abs=4 * error)


def test_message_has_the_weighted_mean_of_the_received_rows():
    first, second = gaussians(900, classes=[2], seed=1), gaussians(300, classes=[2], seed=2)
    sent = message(fitted(gaussians(400), first, second, sender="pass-on"), 1332)
    # Shifted values are clipped to the range of the rows, which changes a few of the 666.
    assert class_mean(sent, 2) == pytest.approx((class_mean(first, 2) + class_mean(second, 2)) / 2, abs=1e-3)


def test_balanced_message_has_equally_many_rows_of_each_class_and_no_private_row():
    own = gaussians(400)
    player = fitted(
        own, gaussians(300, classes=[2], seed=1), sender="pass-on", gossip=Gossip(balanced=True), samples=300
    )
    player.connect(1.0, {}, {"listener": own.space})
    sent = player.answer("listener").content
    assert np.bincount(sent["c"]).tolist() == [100, 100, 100]
    assert not np.isin(sent["x"], own["x"]).any()


def test_rows_that_lack_a_variable_are_not_passed_on():
    unlabelled = gaussians(300, seed=1).restrict(Space((Variable("x", "real", (4,)),)))
    player = fitted(gaussians(400), unlabelled, sender="pass-on")
    assert "passed_on" not in player.mailbox.counts
    assert not np.isin(message(player, 600)["x"], unlabelled["x"]).any()


@pytest.mark.parametrize("has_received", [True, False])
def test_checkpoint_restores_messages_predictions_and_the_release(tmp_path, has_received):
    other = gaussians(300, classes=[1, 2], seed=1)
    received = [Source(other, 0.5)] * has_received
    model = partial(LowRankMixtureModel, other.space, covariance="shared")
    player = trained_player(model, gaussians(400), received, privacy=BUDGET, sender="pass-on")
    # The private rows are not read again.
    restored = new_player(model, gaussians(400, seed=5), privacy=BUDGET, sender="pass-on")
    listen(restored, received)
    restored.load(through_store(player.state(), tmp_path))
    np.testing.assert_array_equal(restored.model.class_probabilities(other), player.model.class_probabilities(other))
    assert message(restored, 600) == message(player, 600)
    assert generated(restored, 50) == generated(player, 50)
    for one in (player, restored):
        respond(one, [Source(other, 0.7)])
    assert message(restored, 600) == message(player, 600)
