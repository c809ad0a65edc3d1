"""The name of a column helps to decide whether it identifies people."""

from itertools import product

import pandas as pd
import pytest

from .....tables import load_table

NAMES = [f"{first}a {last}son" for first, last in product("ABCDE", "FGHIJKLM")]


@pytest.mark.parametrize(
    ("name", "values", "kept"),
    [
        ("clinician", NAMES, False),
        ("Landlord", NAMES, False),
        ("hospital_patient", NAMES, False),
        ("medical_record_number", [f"MR{123456 + 7 * k}" for k in range(40)], False),
        ("PT", list(range(10, 30)), True),
        ("icd10", [f"I{200 + k}" for k in range(20)], True),
        ("cause", NAMES[:20], True),
    ],
)
def test_a_column_is_kept_unless_it_identifies_people(tmp_path, name, values, kept):
    frame = pd.DataFrame({"x": [k % 7 / 2 for k in range(200)], name: values * (200 // len(values))})
    frame.to_csv(tmp_path / "t.csv", index=False)
    assert (name in load_table(tmp_path / "t.csv").batch.space) == kept


def test_a_quoted_cell_of_two_lines_stays_one_cell_even_if_its_second_line_looks_like_a_row(tmp_path):
    rows = "".join(f"{20 + k},{('calm', 'tired')[k % 2]}\n" for k in range(30))
    (tmp_path / "t.csv").write_text(f'age,note\n{rows}55,"seen on Monday\n12, Main Street"\n')
    assert len(load_table(tmp_path / "t.csv")) == 31
