"""One table, saved in the ways in which people save it, is read like the clean file or is refused by its cause."""

import gzip

import numpy as np
import pandas as pd
import pytest

from nashgossip.games.data.errors import DatasetCorrupt

from .....tables import load_table

N = 36
TOWNS = {
    "western": ("Genève", "Köln", "Zürich"),
    "central": ("Gdańsk", "Łódź", "Świdnica"),
    "cyrillic": ("Казань", "Москва", "Самара"),
    "japanese": ("京都", "大阪", "東京"),
}


def table(script="western"):
    """Returns rows with text, numbers, dates and gaps."""
    rng = np.random.default_rng(0)
    return pd.DataFrame(
        {
            "town": np.resize(TOWNS[script], N),
            "remark": np.resize(["calm", "tired, pale", None, 'said "no"'], N),
            "fever": pd.Series(rng.normal(38, 1, N).round(1)).mask(np.arange(N) % 7 == 3),
            "cost": rng.uniform(200, 9000, N).round(2),
            "seen": pd.date_range("2023-01-05", periods=N, freq="11D"),
        }
    )


def csv(frame=None, **how):
    return (table() if frame is None else frame).to_csv(**{"index": False, "lineterminator": "\n", **how})


def with_costs(write):
    return table().assign(cost=table()["cost"].map(write))


def german(cost):
    return f"{cost:,.2f}".translate(str.maketrans(",.", ".,"))


def workbook(path, rows=None, **how):
    with pd.ExcelWriter(path) as book:
        (table() if rows is None else rows).to_excel(book, index=False, **how)
        if how:
            book.sheets["Sheet1"]["A1"] = "Visits of 2023"


HEADER, BODY = csv().split("\n", 1)
TOTALS = {"town": "Total", "cost": table()["cost"].sum()}
SEMICOLONS = {"sep": ";", "decimal": ","}

WAYS = {
    "semicolons.csv": csv(**SEMICOLONS),
    "tabs.tsv": csv(sep="\t"),
    "tabs.csv": csv(sep="\t"),
    "bars.txt": csv(sep="|"),
    "spaces.txt": csv(sep=" ", na_rep="NA", quoting=2).replace('"NA"', '""'),
    "declared separator.csv": "sep=;\n" + csv(sep=";"),
    "all quoted.csv": csv(quoting=1),
    "bom.csv": csv().encode("utf-8-sig"),
    "utf-16.txt": csv(sep="\t").encode("utf-16"),
    "western.csv": csv(**SEMICOLONS).encode("cp1252"),
    "central.csv": csv(table("central")).encode("cp1250"),
    "cyrillic.csv": csv(table("cyrillic")).encode("cp1251"),
    "japanese.csv": csv(table("japanese")).encode("cp932"),
    "crlf.csv": csv(lineterminator="\r\n"),
    "CAPITALS.CSV": f"{HEADER.upper()}\n{BODY}",
    "line breaks.csv": csv().replace("tired, pale", "tired,\npale"),
    "dotted dates.csv": csv(date_format="%d.%m.%Y"),
    "american dates.csv": csv(date_format="%m/%d/%Y"),
    "short years.csv": csv(date_format="%d/%m/%y"),
    "named months.csv": csv(date_format="%b %d, %Y"),
    "times.csv": csv(date_format="%Y-%m-%dT%H:%M:%SZ"),
    "thousands.csv": csv(with_costs("{:,.2f}".format)),
    "german thousands.csv": csv(with_costs(german), **SEMICOLONS),
    "currency.csv": csv(with_costs("${:,.2f}".format)),
    "marked gaps.csv": csv(table().assign(fever=table()["fever"].astype(object).fillna("N/A"))),
    "empty rows.csv": f"\n{HEADER}\n\n{BODY},,,,\n,,,,\n",
    "empty columns.csv": "".join(f",{line},,\n" for line in csv().splitlines()),
    "title.csv": "Visits of 2023\n\n" + csv(),
    "padded title.csv": "Visits of 2023,,,,\nExported:,2024-02-01,,,\n,,,,\n" + csv(),
    "totals.csv": csv() + f"Total,,,{TOTALS['cost']:.2f},\n",
    "row numbers.csv": csv(index=True),
    "packed.csv.gz": gzip.compress(csv().encode()),
    "book.xlsx": workbook,
    "titled book.xlsx": lambda path: workbook(path, startrow=2),
    "book with totals.xlsx": lambda path: workbook(path, pd.concat([table(), pd.DataFrame([TOTALS])])),
    "records.json": table().to_json(orient="records", date_format="iso"),
    "columns.json": table().to_json(date_format="iso"),
    "lines.jsonl": table().to_json(orient="records", lines=True, date_format="iso"),
    "typed.parquet": table().to_parquet,
}

REFUSED = {
    "unquoted decimal commas.csv": (f"{HEADER}\n{BODY.replace('.', ',')}", "line 2 .* 7 cells"),
    "cut off.csv": (csv()[:-20], "line 37 .* cells"),
    "footnote.csv": (csv() + "Source: the registry\n", "line 38 .* 1 cell"),
    "two headers.csv": ("Visit,Visit,Findings,Findings,Visit\n" + csv(), "line 2 .* header"),
    "cut off.csv.gz": (gzip.compress(csv().encode())[:-20], "gzip"),
}


def read(path, content):
    """Returns the cells of a file by column, with numbers and dates as numbers."""
    if callable(content):
        content(path)
    else:
        path.write_bytes(content.encode() if isinstance(content, str) else content)
    data = load_table(path)
    cells = {}
    for k, column in enumerate(column for column in data.columns if column.variable):
        values = data.batch[column.name]
        if column.words:
            values = [" ".join(column.words[code].split()) for code in values]
        else:
            values = column.numbers(values).round(6).tolist()
        cells[column.name.lower()] = [None if gap else one for one, gap in zip(values, data.gaps[:, k], strict=True)]
    return cells


def expected(name):
    rows = table(name.removesuffix(".csv") if name.removesuffix(".csv") in TOWNS else "western")
    rows["seen"] = (rows["seen"] - pd.Timestamp("1970-01-01")).dt.days
    return rows.astype(object).where(rows.notna(), None).to_dict("list")


@pytest.mark.parametrize("name", WAYS)
def test_a_saved_file_has_the_cells_of_the_table(tmp_path, name):
    assert read(tmp_path / name, WAYS[name]) == expected(name)


@pytest.mark.parametrize("name", REFUSED)
def test_an_unclear_file_is_refused_by_its_cause(tmp_path, name):
    content, cause = REFUSED[name]
    with pytest.raises(DatasetCorrupt, match=cause):
        read(tmp_path / name, content)
