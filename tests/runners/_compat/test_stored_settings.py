"""The trials of an older study keep its defaults."""

import pytest

from nashgossip.runners import load_experiment
from nashgossip.runners._compat.stored_settings import replaced_defaults


@pytest.mark.parametrize(
    ("version", "setting", "expected"),
    [
        (3, "data={source: digits}", ["data.rules_version=3", "data.blind=false"]),
        (3, "data={source: digits, blind: true}", ["data.rules_version=3"]),
        (3, "data.holdout=0.1", []),
        (4, "data={source: digits}", []),
    ],
)
def test_a_trial_that_replaces_the_data_section_gets_the_defaults_of_its_study(version, setting, expected):
    base = load_experiment("digits", {"data.rules_version": version})
    assert replaced_defaults(base.model_dump(), load_experiment(base, [setting]), [setting]) == expected
