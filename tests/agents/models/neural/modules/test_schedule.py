"""The learning rates of a module."""

import numpy as np
import pytest

from nashgossip.agents.models.neural.modules.schedule import Schedule


def rates(steps, moves, warmup=None):
    schedule, found = Schedule(8, steps, warmup, 1.0), []
    for _ in range(moves):
        count = schedule.steps(100, is_first=not found)
        found += [schedule.rate(k, count, len(found)) for k in range(count)]
    return np.array(found)


@pytest.mark.parametrize("steps", [1, 5, 25])
def test_short_moves_have_the_rates_of_default_moves(steps):
    assert rates(steps, 750 // steps) == pytest.approx(rates(None, 2))


@pytest.mark.parametrize(("steps", "cycle"), [(10, 380), (39, 390), (40, 40), (100, 100)])
def test_a_cycle_has_whole_moves(steps, cycle):
    assert rates(steps, 2 * cycle // steps) == pytest.approx(np.tile(rates(cycle, 1), 2))


def test_a_long_warmup_has_its_own_cycle_and_a_short_one_begins_the_shared_cycle():
    assert rates(1, 376, warmup=100) == pytest.approx([*rates(100, 1), *rates(None, 1)])
    assert rates(1, 371, warmup=5) == pytest.approx(rates(None, 1))
    assert rates(None, 2, warmup=5) == pytest.approx([*rates(None, 1)[:5], *rates(None, 1)])
