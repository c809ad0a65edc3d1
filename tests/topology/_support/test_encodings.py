"""Texts are read as they were meant, whatever wrote them."""

import pytest

from nashgossip.topology._support.encodings import encoding_of

GERMAN = "clinic,diagnosis\nZürich,Erkältung\nKöln,Grippe – 5 °C\n"
WESTERN = ("œdème", "CŒUR", "Œil", "fœtus", "sœur Šárka", "«état»", "„grün“", "5 ‰", "d´or")


@pytest.mark.parametrize(
    ("text", "encoding"),
    [
        (GERMAN, "utf-8"),
        (GERMAN, "utf-8-sig"),
        (GERMAN, "utf-16"),
        (GERMAN, "utf-16-le"),
        (GERMAN, "utf-16-be"),
        (GERMAN, "cp1252"),
        ("ville,état\nOrléans,guéri\nNîmes,l’été\n", "cp1252"),
        *((f"âge,signe\n1,fièvre\n2,{word}\n", "cp1252") for word in WESTERN),
        ("miasto,objaw\nŁódź,ból mięśni\nŚwidnica,nudności\nGdańsk,gorączka\n" * 4, "cp1250"),
        (GERMAN.replace("–", "-"), "mac_roman"),
        ("город,болезнь\nМосква,грипп\nКазань,простуда\n" * 4, "cp1251"),
        ("город,болезнь\nМосква,грипп\n", "utf-16-le"),
        ("城市,病\n北京,流感\n上海,感冒\n" * 4, "gbk"),
        ("都市,病気\n東京,インフル\n大阪,風邪\n" * 4, "cp932"),
    ],
)
def test_what_was_saved_is_read(text: str, encoding: str) -> None:
    data = text.encode(encoding)
    assert data.decode(encoding_of(data)) == text


def test_what_is_no_text_has_no_encoding() -> None:
    assert encoding_of(bytes(range(256)) * 4 + bytes(100)) is None
