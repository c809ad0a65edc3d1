"""The table writer keeps text as text, respects the limits of Excel, and writes a file whole or not at all."""

import csv
import re
import zipfile
from pathlib import Path
from xml.etree import ElementTree

import numpy as np
import pandas as pd
import pytest
from python_calamine import CalamineWorkbook

from nashgossip.runners import run_path
from nashgossip.runners.exports.latex import write_latex
from nashgossip.runners.storage.atomic import whole_folder
from nashgossip.runners.storage.export import TABLE_SUFFIXES, TableLimitError, require_fit, write_table

FORMULAS = ["=1+1", "+x", "-2+3", "@sum(a1)", "\t=a1", "\r=a1", '=""', "-1*A:A", "-cmd|' /c x'!A0"]
HARMLESS = ["-3.5", "+1e-3", "-3 kg", "-", "+", "a=b"]
AWKWARD = ["a\rb", "a\r\nb", "a\nb", 'a"\r\n"b', "a,b\tc", "a\x01b\x1b", "a\uffffb", "_x0041_", "_x0041\x01", "#N/A"]


def rows_of(file, separator=","):
    with file.open(encoding="utf-8", newline="") as opened:
        return list(csv.reader(opened, delimiter=separator))


@pytest.mark.parametrize(("suffix", "separator"), [(".csv", ","), (".tsv", "\t")])
@pytest.mark.parametrize("dtype", [object, "string", "category"])
def test_formulas_stay_text_and_negative_numbers_stay_numbers(suffix, separator, dtype, tmp_path):
    frame = pd.DataFrame({"=name": pd.Series([*FORMULAS, *HARMLESS], dtype=dtype), "x": -1.5})
    write_table(file := tmp_path / f"t{suffix}", [frame])
    expected = [*(f"'{text}" for text in FORMULAS), *HARMLESS]
    assert rows_of(file, separator) == [["'=name", "x"], *([text, "-1.5"] for text in expected)]
    assert frame["=name"].tolist() == [*FORMULAS, *HARMLESS]


def test_integers_beside_gaps_stay_integers(tmp_path):
    write_table(tmp_path / "t.csv", [pd.DataFrame({"a": pd.Series([1, None], dtype=object), "b": "x"})])
    assert rows_of(tmp_path / "t.csv") == [["a", "b"], ["1", "x"], ["", "x"]]


def test_line_breaks_in_cells_do_not_split_rows(tmp_path):
    write_table(tmp_path / "t.csv", [pd.DataFrame({"a\rb": AWKWARD, "n": 1})] * 2)
    assert rows_of(tmp_path / "t.csv") == [["a\rb", "n"], *([text, "1"] for text in AWKWARD * 2)]
    assert (tmp_path / "t.csv").read_bytes().startswith(b'"a\rb",n\n"a\rb",1\n')


def test_a_workbook_is_valid_xml_and_keeps_control_characters(tmp_path):
    texts = [*AWKWARD[:6], *AWKWARD[7:], "=1+1"]
    write_table(tmp_path / "t.xlsx", [pd.DataFrame({"a\x02": texts, "b": "\uffff"})])
    with zipfile.ZipFile(tmp_path / "t.xlsx") as archive:
        parts = [ElementTree.fromstring(archive.read(name)) for name in archive.namelist()]
    assert not any(part.findall(".//{*}f") for part in parts)
    read = CalamineWorkbook.from_path(str(tmp_path / "t.xlsx")).get_sheet_by_index(0).to_python()
    assert [row[0] for row in read] == ["a\x02", *texts]


def test_limits_of_excel_are_exact_and_apply_to_no_other_format(tmp_path):
    require_fit(tmp_path / "t.xlsx", 1_048_575, 16_384)
    for arguments, message in [
        ((1_048_576, 1), "1,048,576 rows below the header, but Excel holds at most 1,048,575"),
        ((1, 16_385), "16,385 columns, but Excel holds at most 16,384"),
    ]:
        with pytest.raises(TableLimitError, match=f"{message}; write .csv or .parquet instead"):
            require_fit(tmp_path / "t.XLSX", *arguments)
        require_fit(tmp_path / "t.csv", *arguments)
    with pytest.raises(TableLimitError):
        write_table(tmp_path / "t.xlsx", [pd.DataFrame({"a": ["😀" * 16_384]})])
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("suffix", TABLE_SUFFIXES)
def test_an_interrupted_write_keeps_the_old_file(suffix, tmp_path):
    def frames():
        yield pd.DataFrame({"a": [1]})
        raise KeyboardInterrupt

    (file := tmp_path / f"{'t' * 245}{suffix}").write_text("old")
    with pytest.raises(KeyboardInterrupt):
        write_table(file, frames())
    assert list(tmp_path.iterdir()) == [file]
    assert file.read_text() == "old"


@pytest.mark.parametrize("exists", [False, True])
def test_a_folder_appears_whole_or_not_at_all(exists, tmp_path):
    out = tmp_path / "out"
    if exists:
        out.mkdir()

    def fill(fails):
        with whole_folder(out) as draft:
            (draft / "a").touch()
            assert not (out / "a").exists()
            if fails:
                raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        fill(fails=True)
    assert list(tmp_path.rglob("*")) == [out] * exists
    fill(fails=False)
    assert sorted(tmp_path.rglob("*")) == [out, out / "a"]


def test_parquet_of_several_row_groups_is_complete(tmp_path):
    frames = [pd.DataFrame({"n": np.arange(k, k + 600_000)}) for k in range(0, 1_800_000, 600_000)]
    write_table(tmp_path / "t.parquet", frames)
    assert np.array_equal(pd.read_parquet(tmp_path / "t.parquet")["n"], np.arange(1_800_000))


def test_a_table_is_written_to_a_url(tmp_path):
    file = run_path(f"memory://{tmp_path.name}/t.csv")
    write_table(file, [pd.DataFrame({"a": ["=a"]})])
    assert file.read_bytes() == b"a\n'=a\n"
    file.unlink()


def test_latex_tables_have_wrapped_headings_and_symbols_that_pdflatex_accepts(tmp_path):
    frame = pd.DataFrame({"self-weight α [own data]": [-0.1], "slope": ["(-7.02 ± 0.03)e-04"], "run": ["ring-2e8"]})
    write_latex(tmp_path / "t.tex", frame, "Means.")
    lines = (tmp_path / "t.tex").read_text("ascii").splitlines()
    assert lines[0] == "% Means."
    assert [line for line in lines if " & " in line] == [
        r"\begin{tabular}[b]{@{}l@{}}self-weight $\alpha$\\{}[own data]\end{tabular} & slope & run \\",
        r"$-$0.1 & ($-$7.02 $\pm$ 0.03)${}\times 10^{-4}$ & ring-2e8 \\",
    ]


def test_no_text_is_a_latex_command(tmp_path):
    frame = pd.DataFrame({"a_b%": [r"\input{x}", "[1]", "*", "a<b", "a\n\nb\x01"], "x": -1.5})
    write_latex(tmp_path / "t.tex", frame, "")
    lines = (tmp_path / "t.tex").read_text("utf-8").splitlines()
    assert [line.partition(" & ")[0] for line in lines if " & " in line] == [
        r"a\_b\%",
        r"\textbackslash input\{x\}",
        "{}[1]",
        "{}*",
        r"a\textless{}b",
        r"a\textbackslash n\textbackslash nb\textbackslash x01",
    ]


@pytest.mark.slow
def test_no_other_module_writes_files_for_spreadsheets():
    root = Path(__file__).parents[3]
    writer = re.compile(r"\b(to_csv|to_excel|write_csv|savetxt|csv\.writer|DictWriter|CSVWriter|writerows?)\(")
    files = [file for layer in ("topology", "games", "agents", "runners") for file in (root / layer).rglob("*.py")]
    writing = [file.relative_to(root).as_posix() for file in files if writer.search(file.read_text("utf-8"))]
    # The first one caches a graph for our own reader, so its cells must not be escaped.
    assert sorted(writing) == ["runners/experiments/files/objects.py", "runners/storage/export.py"]
