"""Value labels, pairs of integers, identifiers, time zones and ligatures in tables."""

import numpy as np
import pandas as pd
import pytest

from nashgossip.games import Dataset
from nashgossip.games.data.errors import DatasetCorrupt
from nashgossip.games.data.readers.texts import load_texts
from nashgossip.games.metadata.texts import decode_texts

from .....tables import load_table

AMOUNTS = list(range(1, 41))
STAMPS = pd.date_range("2024-01-15 08:32:21", periods=30, freq="251h")


def labelled_file(path, values, labels):
    frame = pd.DataFrame({"n": values * 3})
    if path.suffix == ".dta":
        frame.to_stata(path, write_index=False, value_labels={"n": labels})
    else:
        pytest.importorskip("pyreadstat").write_sav(frame, str(path), variable_value_labels={"n": labels})
    return path


@pytest.mark.parametrize("name", ["t.dta", "t.sav"])
@pytest.mark.parametrize(
    ("labels", "plain", "expected"),
    [
        ({0: "None"}, AMOUNTS, [0]),
        ({0: "None"}, [1, 2, 3], [0]),
        ({0: "None", 1: "1", 2: "2"}, [], [0, 1, 2]),
        ({0: "Never smoked", 99: "99 or more"}, AMOUNTS, [0, 99]),
        ({0: "None", -1: "Proxy", 98: "Vet ikke", 41: "Refused"}, AMOUNTS, [0, "Proxy", "Vet ikke", "Refused"]),
        ({0: "Inapplicable"}, AMOUNTS, ["Inapplicable"]),
        ({1: "low", 5: "high"}, [2, 3, 4], [1, 5]),
        ({0: "None", 1: "mild", 2: "severe"}, [], ["None", "mild", "severe"]),
        ({0: "None", 1: "mild", 2: "severe"}, [9], ["None", "mild", "severe"]),
        ({0: "no", 1: "yes"}, [9], ["no", "yes"]),
        ({1: "north", 2: "south", 3: "east", 4: "west"}, [5, 6], ["north", "south", "east", "west"]),
    ],
)
def test_labelled_amounts_stay_numbers(tmp_path, name, labels, plain, expected):
    data = load_table(labelled_file(tmp_path / name, [*labels, *plain], labels), model_gaps=True)
    assert data.table()["n"].tolist()[: len(labels)] == expected


def test_labelled_amounts_under_a_schema(tmp_path):
    file = labelled_file(tmp_path / "t.dta", [0, *AMOUNTS], {0: "None"})
    assert load_table(file).notes[-1].endswith("read as numbers too: 0 for 'None'")
    real, words = {"kind": "real", "bounds": [0, 50], "decimals": 0}, {"kind": "categorical", "categories": [1, "None"]}
    assert [load_table(file, schema={"columns": {"n": n}}).table()["n"][0] for n in (real, words)] == [0, "None"]


@pytest.mark.parametrize(
    ("header", "options", "row"),
    [
        ("age,visits", {}, [34, 2]),
        ("age, visits", {}, [34, 2]),
        ('"age","visits"', {}, [34, 2]),
        ("", {"decimal": "."}, [34, 2]),
        ("", {"decimal": ","}, [34.2]),
        ("weight", {}, [34.2]),
        ("weight,net", {"decimal": ","}, [34.2]),
    ],
)
def test_the_header_decides_between_two_columns_and_a_decimal_comma(tmp_path, header, options, row):
    (tmp_path / "t.csv").write_text(f"{header}\n34,2\n51,0\n27,11\n")
    assert load_table(tmp_path / "t.csv", **options).table().iloc[0].tolist() == row


@pytest.mark.parametrize("header", ["", "weight, kg"])
def test_a_comma_that_no_header_explains_is_refused(tmp_path, header):
    (tmp_path / "t.csv").write_text(f"{header}\n34,2\n51,0\n27,11\n")
    with pytest.raises(DatasetCorrupt, match="set the option decimal"):
        load_table(tmp_path / "t.csv")


def test_identifiers_are_recognised_by_name_or_by_their_lack_of_ties():
    dense = np.sort(np.random.default_rng(0).choice(700, 300, replace=False))

    def omitted(name, values, **options):
        return Dataset.of({name: values, "group": "a"}, **options).columns[0].kind == "identifier"

    assert all(omitted(name, dense.repeat(3)) for name in ("idcode", "ID_CODE", "idnum", "hhid", "SEQN", "id_person"))
    assert all(omitted(name, dense * 17) for name in ("idcode", "famid", "lopenr", "serial"))
    assert omitted("matricule", dense)
    assert not any(omitted(name, dense * 17) for name in ("income", "amount_paid", "idle"))
    assert not omitted("day", dense)
    assert not omitted("idcode", dense, columns=["idcode"])


@pytest.mark.slow_after(3)
@pytest.mark.parametrize("form", ["%Y-%m-%d %H:%M:%S", "%m/%d/%Y %I:%M:%S %p", "%a, %d %b %Y %H:%M:%S"])
@pytest.mark.parametrize("zone", [" UTC", " IST", "+00", " +0000 UTC", " GMT+1", " America/New_York"])
def test_times_keep_their_only_zone(form, zone):
    cells = list(STAMPS.strftime(form + zone))
    data = Dataset.of({"seen": cells})
    assert data.views[0].kind == "date"
    assert data.table()["seen"].tolist() == cells


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("zone", ["%Z", "%z %Z"])
def test_times_in_several_zones_are_converted_to_utc(zone):
    cells = STAMPS.tz_localize("UTC").tz_convert("Europe/Oslo").strftime(f"%Y-%m-%d %H:%M:%S.120 {zone}")
    form, rows = "%Y-%m-%d %H:%M:%S UTC", {"seen": cells, "ward": "a"}
    schema = {"columns": {"seen": {"kind": "date", "bounds": ["2024-01-01", "2025-01-01"], "format": form}}}
    for options in ({}, {"schema": schema}):
        assert Dataset.of(rows, **options).table()["seen"].tolist() == list(STAMPS.strftime(form))


def test_an_ambiguous_zone_among_others_is_rejected():
    with pytest.raises(DatasetCorrupt, match="'seen' has several time zones, and 'IST' is unknown or ambiguous; write"):
        Dataset.of({"seen": ["2024-03-05 08:32 Asia/Tokyo", "2024-03-05 08:32 IST"]})


def test_the_french_ligature_is_read(tmp_path):
    file = tmp_path / "t.csv"
    file.write_text("âge,signe\n" + "31,fièvre\n45,œdème\n" * 30, "cp1252")
    texts = decode_texts(load_texts(file, column="signe").batch["text"])
    for words in (load_table(file).columns[1].words, texts):
        assert set(words) == {"fièvre", "œdème"}
