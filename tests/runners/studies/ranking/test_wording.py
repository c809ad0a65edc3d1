"""The title of an objective names the unit in which the trials measured it."""

import pytest

from nashgossip.runners.studies.ranking.objective import Objective
from nashgossip.runners.studies.ranking.wording import headline


@pytest.mark.parametrize(("first_mmd", "unit"), [(0.3, "(MMD)"), (None, "(RMS)")])
def test_a_distance_has_the_unit_of_the_trials(first_mmd, unit):
    common = {"seed": 0, "equilibrium_error_rms": 0.1, "mmd_first": first_mmd}
    trials = [common | {"point": k, "x": k, "error_rms": 0.5 + k} for k in range(2)]
    points = [trial | {"trials": 1, "error_rms_count": 1, "error_rms_error": None} for trial in trials]
    assert f"{unit}, 0.5." in headline(Objective("error_rms", maximise=False), points, ["x"], trials)
