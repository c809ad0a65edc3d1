"""Every source gives its recorded rows with the reading rules of each release."""

import json

import pytest

from nashgossip.topology import trust

from .cases import DRAFTS, EXPERIMENTS, ITEMS, RULES
from .hashes import RECORD, key_of, of_case, of_draft
from .sample_files import write_samples

RECORDED = json.loads(RECORD.read_text())

NEWEST, *BETWEEN, OLDEST = RULES

CHANGED_BY = {
    "table: polish.csv": "european_encodings",
    "table: pairs.csv": "number_pairs",
    "table: labelled.dta": "labelled_amounts",
    "table: typed.parquet": "stored_types saved_index nested_cells",
    "table: untidy.csv": "id_patterns numeric_codes gap_markers checked_units date_formats time_zones constant_columns",
    "arrays: parts": "array_parts",
    "arrays: channels-last": "channels_first",
    "media: divided folder": "folder_parts",
    "arrays: signed": "integer_arrays",
    "arrays: gaps": "imputed_cells",
    "arrays: sparse-labels": "label_values",
    "arrays: sites with other kinds": "matched_kinds",
    "other: torch": "matched_classes",
    "arrays: sites with other scales": "matched_scales",
    "table: file per site": "common_test_rows",
    "table: listed classes": "known_test_columns",
}
"""The rules on which the rows of an experiment depend. The four other rules of 0.6.0 concern only the models."""


@pytest.fixture(scope="module")
def samples(tmp_path_factory):
    folder = tmp_path_factory.mktemp("samples")
    write_samples(folder)
    return folder


@pytest.fixture(autouse=True)
def _beside_the_samples(samples, monkeypatch):
    monkeypatch.chdir(samples)
    monkeypatch.setenv("XDG_CACHE_HOME", str(samples / "cache"))
    trust(ITEMS.partition(":")[0])


@pytest.mark.slow
@pytest.mark.exhaustive_after(2 * len(EXPERIMENTS))
@pytest.mark.parametrize("name", EXPERIMENTS)
@pytest.mark.parametrize("rules", [NEWEST, OLDEST, *BETWEEN])
def test_an_experiment_prepares_the_recorded_rows(name, rules):
    assert of_case(name, RULES[rules]) == RECORDED[key_of(name, rules)]


@pytest.mark.slow
@pytest.mark.parametrize("path", DRAFTS)
def test_a_draft_prepares_the_recorded_rows(path):
    assert of_draft(path) == RECORDED[key_of(path, "draft")]


@pytest.mark.exhaustive
@pytest.mark.parametrize(("name", "rule"), [(name, rule) for name in CHANGED_BY for rule in CHANGED_BY[name].split()])
def test_the_hashes_notice_a_missing_rule(name, rule):
    others = [one for one in RULES["0.6.0"]["reading_rules"] if one != rule]
    assert of_case(name, {"reading_rules": others}) != RECORDED[key_of(name, "0.6.0")]


def test_the_record_has_every_case_and_only_rules_before_0_6_0_refuse_any():
    cases = [key_of(name, rules) for name in EXPERIMENTS for rules in RULES]
    assert list(RECORDED) == [*cases, *(key_of(path, "draft") for path in DRAFTS)]
    assert not [key for key, hashes in RECORDED.items() if "refused" in hashes and "version" not in key]
