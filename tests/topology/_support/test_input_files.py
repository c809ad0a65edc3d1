"""Inputs are decoded as they were written, within limits on their size and nesting."""

import gzip

import pytest

from nashgossip.topology._support.input_files import InputError, decoded, read_input, require_shallow

GERMAN = "clinic,diagnosis\nZürich,Erkältung\nKöln,Grippe – 5 °C\n"
WESTERN = ("œdème", "CŒUR", "Œil", "fœtus", "sœur Šárka", "«état»", "„grün“", "5 ‰", "d´or")
LONE_WORDS = ("°C", "µg/l", "£5", "Città Forlì", "CAFÉ CRÈME", "Logroño", "Zürich Genève", "5 €")


@pytest.mark.parametrize(
    ("text", "encoding"),
    [
        *((GERMAN, encoding) for encoding in ("utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "cp1252")),
        *((f"âge,signe\n1,fièvre\n2,{word}\n", "cp1252") for word in WESTERN),
        *(("a,b\n" + f"1,{word}\n" * 12, "cp1252") for word in LONE_WORDS),
        ("miasto,objaw\nŁódź,ból mięśni\nŚwidnica,nudności\nGdańsk,gorączka\n" * 4, "cp1250"),
        ("town\nPlzeň\nTřebíč\nDěčín\n", "cp1250"),
        (GERMAN.replace("–", "-"), "mac_roman"),
        ("город,болезнь\nМосква,грипп\nКазань,простуда\n" * 4, "cp1251"),
        ("город,болезнь\nМосква,грипп\n", "utf-16-le"),
        ("城市,病\n北京,流感\n上海,感冒\n" * 4, "gbk"),
        ("都市,病気\n東京,インフル\n大阪,風邪\n" * 4, "cp932"),
    ],
)
def test_what_was_saved_is_read(text, encoding):
    assert decoded(text.encode(encoding)) == text


def test_what_is_no_text_is_refused():
    with pytest.raises(InputError, match="t.csv is not a text file"):
        decoded(bytes(range(256)) * 4, name="t.csv")
    with pytest.raises(InputError, match="encoding 'windows' .* is unknown"):
        decoded(b"a", "windows")


def test_the_limit_applies_to_the_decompressed_size(tmp_path):
    (file := tmp_path / "t.csv.gz").write_bytes(gzip.compress(bytes(2**20 + 1)))
    assert len(read_input(file)) == 2**20 + 1
    with pytest.raises(InputError, match="t.csv.gz holds more than 1 MiB"):
        read_input(file, 2**20)


def nested(depth, copies=1):
    value = 0
    for _ in range(depth):
        value = [value] * copies
    return value


def test_nesting_and_repeated_parts_are_limited():
    require_shallow(nested(100))
    cycle = {}
    cycle["self"] = cycle
    for value, problem in (
        (nested(101), "nested more than 100"),
        (cycle, "nested"),
        (nested(9, 10), "1,000,000 values"),
    ):
        with pytest.raises(InputError, match=problem):
            require_shallow(value)
