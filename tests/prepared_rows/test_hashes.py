"""Every source gives its recorded rows."""

import json

import pytest

from nashgossip.topology import trust

from .cases import DRAFTS, EXPERIMENTS, ITEMS
from .hashes import RECORD, of_case, of_draft
from .sample_files import write_samples

RECORDED = json.loads(RECORD.read_text())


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
@pytest.mark.parametrize("name", EXPERIMENTS)
def test_an_experiment_prepares_the_recorded_rows(name):
    assert of_case(name) == RECORDED[name]


@pytest.mark.slow
@pytest.mark.parametrize("path", DRAFTS)
def test_a_draft_prepares_the_recorded_rows(path):
    assert of_draft(path) == RECORDED[f"draft: {path}"]


def test_the_record_has_every_case_and_refuses_none():
    assert list(RECORDED) == [*EXPERIMENTS, *(f"draft: {path}" for path in DRAFTS)]
    assert not [key for key, hashes in RECORDED.items() if "refused" in hashes]
