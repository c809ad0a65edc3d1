"""Texts as rows: what is read, how it is cut, and whose it is."""

import json
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from nashgossip.games.data.errors import DatasetCorrupt, DatasetNotFound, DatasetOptionError
from nashgossip.games.data.readers.texts import load_texts
from nashgossip.games.metadata.texts import decode_texts, encode_texts, text_variable
from nashgossip.games.variables.variable import is_text
from nashgossip.topology import UnknownNameError

LETTERS = st.characters(exclude_characters="\0", exclude_categories=["Cs"])


@given(st.lists(st.text(LETTERS, max_size=8), max_size=5))
def test_texts_come_back(texts: list[str]) -> None:
    rows = encode_texts(texts, 32)
    assert decode_texts(rows) == texts
    assert text_variable(32).check(rows).shape == (len(texts), 32)


@given(st.text(LETTERS, max_size=20), st.integers(1, 12))
def test_a_long_text_is_cut_between_letters(text: str, length: int) -> None:
    (cut,) = decode_texts(encode_texts([text], length))
    assert text.startswith(cut)
    assert len(cut) == len(text) or len(text[: len(cut) + 1].encode()) > length


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Two folders of texts, a file at the top, one that is no text, and a hidden one."""
    files: dict[str, bytes] = {
        "poems/a.txt": b"one two three\nfour\n\nfive six",
        "poems/deep/b.md": "né".encode(),
        "recipes/c.txt": b"\xef\xbb\xbfsalt\r\n\r\nsugar",
        "recipes/picture.png": b"\x89PNG\x00\xff",
        ".git/config": b"hidden",
    }
    for name, content in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(content)
    return tmp_path


def rows_of(dataset: Any) -> list[str]:
    return decode_texts(dataset.batch["text"])


def test_a_folder_gives_its_paragraphs_by_folder(folder: Path) -> None:
    dataset = load_texts(folder)
    assert rows_of(dataset) == ["one two three\nfour", "five six", "né", "salt", "sugar"]
    assert dataset.labels is not None
    assert dataset.labels.tolist() == [0, 0, 0, 1, 1]
    assert dataset.notes[0] == "label: 2 kinds (poems as 0, recipes as 1)"
    assert is_text(dataset.batch.space["text"])


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({"by": "line"}, ["one two three", "four", "five six"]),
        ({"by": "text"}, ["one two three\nfour\n\nfive six"]),
        ({"by": "length", "length": 14}, ["one two three", "four\n\nfive six"]),
        ({"length": 8}, ["one two", "three", "four", "five six"]),
        ({"length": 8, "long": "cut"}, ["one two ", "five six"]),
        ({"length": 2, "by": "line"}, ["on", "e", "tw", "o", "th", "re", "e", "fo", "ur", "fi", "ve", "si", "x"]),
    ],
)
def test_texts_are_cut_as_asked(folder: Path, options: dict[str, Any], expected: list[str]) -> None:
    assert rows_of(load_texts(folder / "poems" / "a.txt", **options)) == expected


def test_how_many_were_too_long_is_told(folder: Path) -> None:
    assert load_texts(folder / "poems" / "a.txt", length=8).notes == (
        "text: 4 rows of at most 8 bytes in a.txt",
        "1 paragraphs had more than 8 bytes, and were split",
    )


def test_only_line_feeds_and_returns_end_a_line(tmp_path: Path) -> None:
    (tmp_path / "a.txt").write_bytes("one\u2028two\x0cthree\r\nfour\rfive".encode())
    assert rows_of(load_texts(tmp_path / "a.txt", by="line")) == ["one\u2028two\x0cthree", "four", "five"]


def test_lines_of_json_have_kinds_and_owners(tmp_path: Path) -> None:
    lines = [{"body": "a", "kind": "x", "who": 1}, {"body": "b", "kind": "y", "who": 2}]
    (tmp_path / "some.jsonl").write_text("\n".join(map(json.dumps, lines)))
    dataset = load_texts(tmp_path / "some.jsonl", "kind", player="who", column="body")
    assert rows_of(dataset) == ["a", "b"]
    assert dataset.owners is not None
    assert dataset.owners.tolist() == ["1", "2"]
    assert dataset.classes == 2
    with pytest.raises(UnknownNameError, match="column of some.jsonl, 'boddy'.*'body'"):
        load_texts(tmp_path / "some.jsonl", column="boddy")


@pytest.mark.slow
def test_data_sets_of_hugging_face_are_read_from_disk_and_by_name(tmp_path: Path) -> None:
    datasets = pytest.importorskip("datasets")
    parts = {"train": ["a", "b"], "test": ["c"]}
    made = datasets.DatasetDict({name: datasets.Dataset.from_dict({"text": some}) for name, some in parts.items()})
    made.save_to_disk(tmp_path / "saved")
    stored = load_texts(tmp_path / "saved", "split", player="split")
    assert rows_of(stored) == ["a", "b", "c"]
    assert stored.owners is not None
    assert stored.owners.tolist() == ["train", "train", "test"]
    (tmp_path / "named").mkdir()
    (tmp_path / "named" / "train.jsonl").write_text('{"text": "d"}\n{"text": "e"}\n')
    assert rows_of(load_texts(hub=str(tmp_path / "named"))) == ["d", "e"]


def test_what_is_no_text_is_refused(folder: Path, tmp_path: Path) -> None:
    with pytest.raises(DatasetNotFound, match="there is no file or folder"):
        load_texts(tmp_path / "nowhere")
    (tmp_path / "blob").write_bytes(bytes(range(256)) * 4)
    (tmp_path / "blank.txt").write_text(" \n")
    with pytest.raises(DatasetCorrupt, match=r"blank\.txt holds no text"):
        load_texts(tmp_path / "blank.txt")
    with pytest.raises(DatasetCorrupt, match="blob is not a text file"):
        load_texts(tmp_path / "blob")
    (folder / "empty").mkdir()
    with pytest.raises(DatasetCorrupt, match="holds no text"):
        load_texts(folder / "empty")
    with pytest.raises(DatasetOptionError, match="texts need `file`.* or `hub`"):
        load_texts()
    with pytest.raises(DatasetOptionError, match="length is 0, expected a whole number"):
        load_texts(folder, length=0)
    with pytest.raises(UnknownNameError, match="'paragraf'"):
        load_texts(folder, by="paragraf")


def test_a_text_needs_an_owner_unless_it_is_empty(tmp_path: Path) -> None:
    (tmp_path / "some.csv").write_text("text,who,k\none,a,1\n,,2\nthree,b,3\n")
    assert rows_of(load_texts(tmp_path / "some.csv", player="who")) == ["one", "three"]
    (tmp_path / "some.csv").write_text("text,who\none,a\n,a\ntwo,\nthree,b\n")
    with pytest.raises(DatasetCorrupt, match=r"line 4 of some\.csv has no 'who'"):
        load_texts(tmp_path / "some.csv", player="who")


LETTER = "Была ночь, и шёл дождь.\nВетер дул с моря.\n\nУтром всё стихло."
WESTERN = "L’été, à Nîmes.\nIl fait 30 °C…\n\nÇa va – merci."


@pytest.mark.parametrize(
    ("text", "encoding", "guessed"),
    [
        (WESTERN, "utf-8-sig", False),
        (WESTERN, "utf-16", False),
        (LETTER, "utf-16-le", False),
        (WESTERN, "cp1252", True),
        (LETTER * 3, "cp1251", True),
    ],
)
def test_texts_are_read_in_the_encoding_they_were_saved_in(tmp_path, text, encoding, guessed):
    (tmp_path / "letters").mkdir()
    (tmp_path / "letters" / "one.txt").write_bytes(text.replace("\n", "\r\n").encode(encoding))
    for file in (tmp_path / "letters", tmp_path / "letters" / "one.txt"):
        found = load_texts(file, by="text", length=1000)
        assert rows_of(found) == [text]
        assert any(f"read as {encoding}: one.txt; if letters are wrong" in note for note in found.notes) == guessed


def test_the_encoding_can_be_said(tmp_path):
    (tmp_path / "one.txt").write_bytes("Łódź".encode("cp1250"))
    assert rows_of(load_texts(tmp_path / "one.txt", encoding="cp1250")) == ["Łódź"]
    for wrong in ("utf-8", "cp99999"):
        with pytest.raises(DatasetCorrupt, match=f"(?=.*one.txt).*{wrong}"):
            load_texts(tmp_path / "one.txt", encoding=wrong)


def test_line_ends_accents_and_blanks_have_one_form(tmp_path):
    (tmp_path / "old.txt").write_bytes("one\rtwo\r\re\u0301te\u0301\u00a0!".encode())
    assert rows_of(load_texts(tmp_path / "old.txt")) == ["one\ntwo", "été !"]


def test_in_tables_only_empty_cells_are_no_class(tmp_path):
    (tmp_path / "remarks.csv").write_text('body;kind\n007;None\n1.10;n/a\nnull;rude \nlost;\n"a;b";rude\n')
    found = load_texts(tmp_path / "remarks.csv", "Kind", column="body")
    assert rows_of(found) == ["007", "1.10", "null", "lost", "a;b"]
    assert found.classed.tolist() == [True, True, True, False, True]
    assert found.columns[0].cells(found.labels[found.classed]) == ["None", "n/a", "rude", "rude"]


def test_a_stray_file_is_named_and_unlabelled_texts_are_kept(folder):
    (folder / "urls.txt").write_text("https://example.org")
    (folder / "unsup").mkdir()
    (folder / "unsup" / "17").write_text("pepper")
    found = load_texts(folder)
    assert found.columns[0].words == ("poems", "recipes")
    assert rows_of(found.select(np.flatnonzero(~found.classed))) == ["pepper"]
    assert len(found) == 6
    assert any("urls.txt" in note for note in found.notes)


def test_a_file_that_is_not_text_is_refused(folder):
    (folder / "poems" / "hamlet.pdf").write_bytes(bytes(range(256)) * 4)
    with pytest.raises(DatasetCorrupt, match=r"hamlet\.pdf is not a text file"):
        load_texts(folder)


def test_more_padding_than_memory_holds_is_refused(tmp_path):
    (tmp_path / "short.txt").write_text("a\n" * 1001)
    with pytest.raises(DatasetCorrupt, match="gives 1,001 rows of 1000000 bytes, expected at most 1,000,000,000"):
        load_texts(tmp_path / "short.txt", by="line", length=1_000_000)


@pytest.mark.slow
def test_rows_of_hugging_face_without_a_class_have_none(tmp_path):
    datasets = pytest.importorskip("datasets")
    features = datasets.Features({"text": datasets.Value("string"), "label": datasets.ClassLabel(names=["no", "yes"])})
    made = datasets.Dataset.from_dict({"text": ["a", "b", "c"], "label": [1, -1, 0]}, features=features)
    made.save_to_disk(tmp_path / "saved")
    found = load_texts(tmp_path / "saved", "label")
    assert rows_of(found) == ["a", "b", "c"]
    assert found.labels[found.classed].tolist() == [1, 0]
