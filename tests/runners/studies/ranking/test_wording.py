"""The title of an objective names the unit in which the trials measured it."""

import pytest

from nashgossip.runners.studies.ranking.wording import ColumnWording


@pytest.mark.parametrize(("first_mmd", "unit"), [(0.3, "(MMD)"), (None, "(RMS)")])
def test_a_distance_has_the_unit_of_the_trials(first_mmd, unit):
    trials = [{"equilibrium_error_rms": 0.1, "mmd_first": first_mmd}]
    assert ColumnWording("error_rms", trials).title.endswith(unit)
