"""The census and heart disease data: small files in their formats, downloads, and the real files where they exist."""

import hashlib
import os
from pathlib import Path

import numpy as np
import pandas as pd
import pooch
import pytest

from nashgossip.games.data import (
    DatasetCorrupt,
    DatasetNotFound,
    DatasetOptionError,
    load_census,
)
from nashgossip.games.data.sets import census, heart_disease
from nashgossip.games.data.sets.heart_disease import load_heart_disease
from nashgossip.topology import UnknownNameError

PEOPLE = "PUMA,AGEP,SEX,NOC\n01-01301,18,2,N\n01-01301,47,1,0\n06-07502,33,1,12\n"
COLUMNS = ["SEX", "NOC"]
PATIENTS = """\
63,1,1,145,233,1,2,150,0,2.3,3,0,6,0
41,0,4,110,0,0,0,172,1,.5,?,?,?,3
55,1,2,?,250,0,1,120,0,0,2,0,3,1
"""


def write(folder, files):
    folder.mkdir(parents=True, exist_ok=True)
    for name, text in files.items():
        (folder / name).write_text(text)
    return folder


def hospitals(folder, text=PATIENTS):
    return write(folder, dict.fromkeys(heart_disease._CHECKSUMS, text))


@pytest.fixture
def empty_machine(tmp_path, monkeypatch):
    """The user's data folder and the cache are empty, and the test's own server is reached without a proxy."""
    monkeypatch.setenv("NASHGOSSIP_DATA", str(tmp_path / "own"))
    for variable in ("NO_PROXY", "no_proxy"):
        monkeypatch.setenv(variable, "127.0.0.1")
    monkeypatch.setattr(pooch, "os_cache", lambda project: tmp_path / "cache")


def test_census_rows_belong_to_districts_and_n_is_a_category(tmp_path):
    data = load_census(file=write(tmp_path, {"a.csv": PEOPLE}) / "a.csv", columns=COLUMNS)
    assert data.owners.tolist() == ["01-01301", "01-01301", "06-07502"]
    assert data.gaps is None
    assert [(v.name, v.categories) for v in data.batch.space] == [("SEX", 2), ("NOC", 3)]


def test_census_is_downloaded_by_region_and_year_and_then_cached(tmp_path, monkeypatch, serve, empty_machine):
    served = write(tmp_path / "server" / "texas", {"tx2018.csv": PEOPLE})
    monkeypatch.setattr(census, "_URL", serve(tmp_path / "server"))
    with pytest.raises(DatasetCorrupt, match=r"does not have the published checksum .*tx2018\.csv"):
        load_census(region="texas", year=2018, columns=COLUMNS)
    monkeypatch.setitem(census._SHA256, "tx2018.csv", hashlib.sha256(PEOPLE.encode()).hexdigest())
    assert len(load_census(region="texas", year=2018, columns=COLUMNS)) == 3
    (served / "tx2018.csv").unlink()
    assert len(load_census(region="texas", year=2018, columns=COLUMNS)) == 3


def test_heart_disease_is_downloaded_and_verified(tmp_path, monkeypatch, serve, empty_machine):
    url = serve(hospitals(tmp_path / "server"))
    with pytest.raises(DatasetCorrupt, match="does not have the published checksum .*2d91a8ff"):
        load_heart_disease(base_url=url)
    checksum = f"md5:{hashlib.md5(PATIENTS.encode()).hexdigest()}"
    monkeypatch.setattr(heart_disease, "_CHECKSUMS", dict.fromkeys(heart_disease._CHECKSUMS, checksum))
    assert len(load_heart_disease(base_url=url)) == 8


@pytest.mark.parametrize(
    ("load", "folder", "file"),
    [(load_census, "census", "national2019.csv"), (load_heart_disease, "heart-disease", "processed.va.data")],
)
def test_missing_data_names_the_address_the_files_and_the_folder(tmp_path, serve, empty_machine, load, folder, file):
    url = serve(write(tmp_path / "server", {}))
    with pytest.raises(DatasetNotFound, match=rf"{file}.* from {url} .*set NASHGOSSIP_DATA .* subfolder {folder}"):
        load(base_url=url)


@pytest.mark.parametrize(
    ("options", "error", "message"),
    [
        ({"year": 2020}, DatasetOptionError, "year is 2020, expected 2018 or 2019; give the table of another year"),
        ({"region": "texs"}, UnknownNameError, "did you mean 'texas'"),
        ({"file": "a.csv", "year": 2018}, DatasetOptionError, "file names the table itself; leave out year"),
        ({"file": "a.csv", "columns": "SEX"}, DatasetOptionError, "expected a list of column names"),
        ({"file": "a.csv"}, UnknownNameError, "unknown column of a.csv, 'MSP'"),
        ({"file": "b.csv"}, DatasetCorrupt, "has no column PUMA"),
    ],
)
def test_bad_census_options_are_explained(tmp_path, monkeypatch, options, error, message):
    monkeypatch.chdir(write(tmp_path, {"a.csv": PEOPLE, "b.csv": "x,y\n1,2\n"}))
    with pytest.raises(error, match=message):
        load_census(**options)


def test_heart_disease_keeps_complete_rows_and_merges_the_degrees_of_disease(tmp_path):
    data = load_heart_disease(root=hospitals(tmp_path), one_hot=True)
    assert data.owners[::2].tolist() == ["cleveland", "hungarian", "switzerland", "va"]
    assert data.labels.tolist() == [0, 1] * 4
    assert sum(v.kind == "real" for v in data.batch.space) == 13
    second = data.table().iloc[1]
    assert second[["age", "chol", "oldpeak", "cp_3", "cp_4", "restecg_2"]].tolist() == [41, 0, 0.5, 0, 1, 0]


def test_the_scaling_of_a_patient_does_not_depend_on_other_patients(tmp_path):
    first, changed = (
        load_heart_disease(root=hospitals(tmp_path, text)).batch for text in (PATIENTS, PATIENTS.replace("41,", "77,"))
    )
    assert first.select([0]) == changed.select([0])
    assert first.select([1]) != changed.select([1])


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("1,2,3\n4,5,6\n", "no table of 14 columns"),
        (PATIENTS.replace("145", "high"), "numbers or '\\?' .*high"),
        (PATIENTS.replace("145", "?"), "too few complete rows"),
        (PATIENTS.replace("41,0,4", "41,0,9"), r"codes outside .*'cp': \[1, 2, 3, 4\]"),
    ],
)
def test_damaged_heart_disease_files_are_explained(tmp_path, text, message):
    with pytest.raises(DatasetCorrupt, match=message):
        load_heart_disease(root=hospitals(tmp_path, text))


def test_the_real_files_give_flambys_sizes_without_clipping(require_data):
    require_data("heart-disease")
    data = load_heart_disease(flamby_split=True)
    for rows, sizes in ((~data.held_out, [199, 172, 30, 85]), (data.held_out, [104, 89, 16, 45])):
        assert np.unique(data.owners[rows], return_counts=True)[1].tolist() == sizes
    assert not [note for note in data.notes if note.startswith("cells of")]


def test_the_real_files_give_flambys_rows_and_split():
    file = Path(os.environ.get("NASHGOSSIP_DATA", "")) / "heart-disease" / "fed-heart-disease.csv"
    if not file.is_file():
        pytest.skip("needs FLamby's rows and split as heart-disease/fed-heart-disease.csv in NASHGOSSIP_DATA")
    expected, data = pd.read_csv(file), load_heart_disease(root=file.parent, flamby_split=True)
    assert data.owners.tolist() == expected.pop("hospital").tolist()
    assert data.held_out.tolist() == (expected.pop("part") == "test").tolist()
    np.testing.assert_array_equal(data.table()[expected.columns].to_numpy(float), expected.to_numpy(float))
