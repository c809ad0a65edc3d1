"""The title of an objective names the unit in which the trials measured it."""

import pytest

from .test_convergence import made


@pytest.mark.parametrize(("first_mmd", "unit"), [(0.3, "(MMD)"), (None, "(RMS)")])
def test_a_distance_has_the_unit_of_the_trials(first_mmd, unit):
    found = made({"x": [0, 1]}, keys={"objective": "min:error_rms"}, error_rms=0.1, mmd_first=first_mmd)
    assert f"{unit}, 0.1" in found.answer
