"""The trials of an older study keep its defaults."""

import pytest

from nashgossip.games._compat.rule_versions import DATA_VERSIONS
from nashgossip.runners import load_experiment
from nashgossip.runners._compat.stored_settings import replaced_defaults

RULES_OF_3 = f"data.reading_rules=[{', '.join(sorted(DATA_VERSIONS[3]))}]"


@pytest.mark.parametrize(
    ("version", "setting", "expected"),
    [
        (3, "data={source: digits}", [RULES_OF_3, "data.blind=false"]),
        (3, "data={source: digits, blind: true}", [RULES_OF_3]),
        (3, "data.holdout=0.1", []),
        (None, "data={source: digits}", []),
    ],
)
def test_a_trial_that_replaces_the_data_section_gets_the_defaults_of_its_study(version, setting, expected):
    base = load_experiment("digits", {"data.rules_version": version} if version else {})
    assert replaced_defaults(base.model_dump(), load_experiment(base, [setting]), [setting]) == expected
