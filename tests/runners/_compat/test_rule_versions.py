"""Runs and studies store their reading rules by name, and the released version numbers stand for such names."""

import pytest

from nashgossip.games import Dataset
from nashgossip.games._compat.rule_versions import DATA_VERSIONS
from nashgossip.games.data.reading_rules import ALL_DATA_RULES, DataRule
from nashgossip.runners import load_experiment
from nashgossip.runners._compat.stored_settings import replaced_defaults
from nashgossip.runners._compat.studies.stored_studies import as_begun, restored_topology
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.files.loading import dump_experiment, load_stored, written_content
from nashgossip.topology._support.reading_rules import ALL_GRAPH_RULES, GraphRule

# The settings of a release that lacked one rule of each kind.
EARLIER = {
    "data.reading_rules": sorted(map(str, ALL_DATA_RULES - {DataRule.FOLDER_PARTS})),
    "topology.reading_rules": sorted(map(str, ALL_GRAPH_RULES - {GraphRule.SHORT_LINES})),
}


@pytest.mark.parametrize("settings", [{}, EARLIER, {"data.rules_version": 2, "model.rules_version": 1}])
def test_a_run_stores_names_and_gets_no_later_rule(tmp_path, settings):
    text = dump_experiment(load_experiment("digits", settings))
    (tmp_path / "about.json").write_text("{}")
    (tmp_path / "experiment.yaml").write_text(text)
    assert "rules_version" not in text
    assert dump_experiment(load_stored(tmp_path)) == text


def test_a_study_gets_no_later_rule_even_if_a_trial_replaces_sections():
    earlier = load_experiment("digits", EARLIER)
    base = as_begun(written_content(load_experiment("digits")), written_content(earlier))
    assert base == written_content(earlier)
    settings = ["data={source: digits}", "topology={generator: path_graph}", *restored_topology(base)]
    settings += replaced_defaults(base, load_experiment(base, settings), settings)
    trial = load_experiment(base, settings)
    assert (trial.data.rules, trial.topology.rules, trial.data.blind) == (
        earlier.data.rules,
        earlier.topology.rules,
        None,
    )


@pytest.mark.parametrize(("section", "last"), [("data", 3), ("model", 2), ("topology", 2)])
def test_released_versions_can_be_set_and_read_and_there_is_no_later_one(section, last):
    for version in range(1, last + 1):
        plan = load_experiment("digits", [f"{section}.rules_version={version}"])
        with pytest.warns(DeprecationWarning, match="rules_version"):
            assert getattr(plan, section).rules_version == version
    with pytest.raises(ExperimentError, match=f"rules_version is {last + 1}, expected a number from 1 to {last}"):
        load_experiment("digits", [f"{section}.rules_version={last + 1}"])


def test_a_setting_overrides_the_file_in_either_form():
    content = written_content(load_experiment("digits"))
    assert load_experiment(content, ["data.rules_version=2"]).data.rules == DATA_VERSIONS[2]
    content["data"]["rules_version"] = 2
    assert load_experiment(content, ["data.reading_rules=[time_zones]"]).data.rules == {DataRule.TIME_ZONES}


def test_the_graphs_of_a_cycle_take_a_version():
    plan = load_experiment("ring", ["changes={kind: cycle, graphs: [{generator: path_graph, rules_version: 1}]}"])
    assert plan.changes.graphs[0].reading_rules == []


def test_an_unknown_rule_is_refused():
    with pytest.raises(ExperimentError, match="reading rule 'time_zone'.*time_zones"):
        load_experiment("digits", ["data.reading_rules=[time_zone]"])
    with pytest.raises(ValueError, match="expected a set of reading rules"):
        Dataset.of({"x": [1.5, 2.5]}, rules={"time_zone"})


def test_simple_kinds_still_reads_codes_as_numbers():
    rows = {"zip_code": [10_000 + 997 * (k % 12) for k in range(240)]}
    assert Dataset.of(rows).columns[0].kind == "categorical"
    assert Dataset.of(rows, rules=ALL_DATA_RULES - {DataRule.NUMERIC_CODES}).columns[0].kind == "real"
    with pytest.warns(DeprecationWarning, match="simple_kinds"):
        assert Dataset.of(rows, simple_kinds=True).columns[0].kind == "real"
