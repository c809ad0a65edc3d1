"""PLD accounting of a fixed schedule: its noise against independent accountants, and the steps that it allows."""

import json
import sys

import numpy as np
import pytest
from dp_accounting import GaussianDpEvent, PoissonSampledDpEvent, get_epsilon_gaussian, get_sigma_gaussian
from dp_accounting.pld import PLDAccountant
from opacus.accountants import PRVAccountant

from nashgossip.agents.models import GradientAccountant
from nashgossip.agents.models.accounting import least_noise
from nashgossip.agents.models.protocol import Source
from nashgossip.agents.models.sampling import PrivateMinibatches
from nashgossip.agents.models.schedule_accounting import ScheduleAccountant, dp_sgd_accountant
from nashgossip.games import Privacy, Space, Variable
from nashgossip.games.privacy import PrivacyError

BUDGET = Privacy(1.0, seed=0)
PLAN = [(0.25, 5), (0.1, 20)]
EXCESS = 1.005
"""The most by which σ may exceed the least noise: one candidate of the search, and the rounding of the losses."""


@pytest.mark.parametrize(("epsilon", "delta"), [(1e-3, 1e-5), (1.0, 1e-5), (1.0, 1e-9), (50.0, 1e-3)])
def test_full_batches_get_the_noise_of_one_gaussian_mechanism(epsilon, delta):
    """T steps with the noise σ are exactly one Gaussian mechanism with the noise σ/√T."""
    accountant = ScheduleAccountant(Privacy(epsilon, delta, seed=0), [(1.0, 16)])
    exact = 4 * get_sigma_gaussian(epsilon, delta)
    assert exact <= accountant.noise <= EXCESS * exact
    accountant.spend(1.0, 4)
    exact = get_epsilon_gaussian(accountant.noise / 2, delta)
    assert exact <= accountant.spent().epsilon <= EXCESS * exact


@pytest.mark.slow
def test_noise_is_the_least_that_a_fine_grid_and_opacus_allow():
    noise = ScheduleAccountant(BUDGET, PLAN).noise

    def epsilon_at(sigma):
        fine = PLDAccountant()
        for rate, steps in PLAN:
            fine.compose(PoissonSampledDpEvent(rate, GaussianDpEvent(sigma)), steps)
        return fine.get_epsilon(BUDGET.delta)

    assert epsilon_at(noise) <= BUDGET.epsilon < epsilon_at(noise / EXCESS)
    opacus = PRVAccountant()
    opacus.history = [(noise, rate, steps) for rate, steps in PLAN]
    # Opacus returns an upper bound, which is up to twice its `eps_error` above the true value.
    assert BUDGET.epsilon - 0.01 <= opacus.get_epsilon(BUDGET.delta, eps_error=0.005) <= BUDGET.epsilon + 0.01
    assert noise < 0.95 * least_noise(BUDGET.epsilon, BUDGET.delta, tuple(PLAN))


def test_steps_are_allowed_up_to_their_planned_rates():
    accountant = ScheduleAccountant(BUDGET, PLAN)
    assert [accountant.affordable(rate, 100) for rate in (0.26, 0.25, 0.11, 0.1, 0.001)] == [0, 5, 5, 25, 25]
    assert (accountant.max_rate, accountant.spent().epsilon) == (0.25, 0.0)
    accountant.spend(0.001, 5)  # A lower rate saves nothing for later.
    assert (accountant.max_rate, accountant.affordable(0.11, 1)) == (0.1, 0)
    with pytest.raises(PrivacyError, match="1 private steps at sampling rate 0.11"):
        accountant.spend(0.11, 1)
    assert not accountant.spent().exhausted
    accountant.spend(0.1, 20)
    assert accountant.spent().exhausted
    assert accountant.affordable(1e-9, 1) == 0
    accountant.spend(0.0, 3)  # Steps without private rows are free.
    assert accountant.steps == 25
    assert 0.99 < accountant.spent().epsilon <= 1.0


@pytest.mark.parametrize(("weight", "max_rate", "size"), [(0.2, 0.1, 20), (0.5, 0.1, 8), (1.0, 0.01, 1)])
def test_minibatches_shrink_to_keep_the_planned_rate(weight, max_rate, size):
    rows = Space((Variable("x", "real"),)).batch({"x": np.zeros(40)})
    filled = PrivateMinibatches([Source(rows, weight, own=True), Source(rows, 1 - weight)], 20, max_rate)
    assert (filled.size, filled.rate) == (size, max_rate)
    draws = 40 * 500
    picked = sum(len(picks[0]) for picks in filled.picks(500, np.random.default_rng(0)))
    assert abs(picked / draws - max_rate) < 4 * np.sqrt(max_rate * (1 - max_rate) / draws)


def test_a_checkpoint_keeps_its_schedule_and_noise_under_a_longer_plan():
    first, longer = ScheduleAccountant(BUDGET, PLAN), ScheduleAccountant(BUDGET, [(0.25, 5), (0.1, 40)])
    assert longer.noise > first.noise
    first.spend(0.1, 7)
    longer.load(json.loads(json.dumps(first.state())))
    assert (longer.noise, longer.spent(), longer.affordable(0.1, 100)) == (first.noise, first.spent(), 18)


def test_a_checkpoint_of_other_privacy_settings_is_refused():
    accountant, renyi = ScheduleAccountant(BUDGET, PLAN), GradientAccountant(Privacy(1.0, noise=2.0, seed=0))
    with pytest.raises(PrivacyError, match="more than epsilon 0.5"):
        ScheduleAccountant(Privacy(0.5, seed=0), PLAN).load(accountant.state())
    with pytest.raises(PrivacyError, match="no schedule"):
        accountant.load(renyi.state())
    with pytest.raises(PrivacyError, match="no Rényi costs"):
        renyi.load(accountant.state())


def test_a_rollback_refunds_no_step():
    accountant = ScheduleAccountant(BUDGET, PLAN)
    early = accountant.state()
    accountant.spend(0.1, 7)
    late = accountant.state()
    accountant.load(early)
    accountant.keep(late)
    accountant.keep(early)
    assert accountant.state() == late != early


@pytest.mark.parametrize(
    ("budget", "kind"),
    [
        (BUDGET, ScheduleAccountant),
        (Privacy(1.0, noise=2.0, seed=0), GradientAccountant),
        (Privacy(1.0, delta=1e-12, seed=0), GradientAccountant),
    ],
)
def test_only_calibrated_noise_uses_the_schedule(budget, kind):
    assert type(dp_sgd_accountant(budget, [(1.0, 16)])) is kind


def test_a_missing_library_is_refused(monkeypatch):
    monkeypatch.setitem(sys.modules, "dp_accounting", None)
    with pytest.raises(PrivacyError, match="the extra 'privacy', and dp_accounting is not installed"):
        ScheduleAccountant(Privacy(1.234, seed=0), [(0.1, 1)])  # a budget whose noise no other test has cached
