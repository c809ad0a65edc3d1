"""Alphabets: words to rows and back, and Serbian in two scripts."""

import re

import pytest

from nashgossip.games import BatchError, Space
from nashgossip.games.data import Alphabet
from nashgossip.games.data.sets.words import SERBIAN_LATIN, script_of, to_cyrillic


def test_words_come_back_from_rows() -> None:
    latin = Alphabet("latin", "abcdefgh")
    words = ["", "a", "bad", "cabbage", "headache"]
    rows = latin.encode(words, 8)
    assert rows.shape == (5, 8)
    assert (rows[0] == latin.end).all()
    assert latin.decode(rows) == words
    assert latin.encode([], 8).shape == (0, 8)


def test_a_symbol_outside_the_alphabet_is_refused_by_the_space() -> None:
    space = Space((Alphabet("latin", "abc").variable(2),))
    assert len(space.batch({"latin": [[0, 3]]})) == 1
    with pytest.raises(BatchError, match=re.escape("variable 'latin' (categorical) holds 4, above 3")) as error:
        space.batch({"latin": [[0, 4]]})
    assert error.value.reason == "range"
    with pytest.raises(BatchError, match="shape") as error:
        space.batch({"latin": [[0, 1, 3]]})
    assert error.value.reason == "shape"


def test_letters_know_their_script() -> None:
    assert [script_of(letter) for letter in "aßжαא"] == ["latin", "latin", "cyrillic", "greek", "hebrew"]
    assert [script_of(sign) for sign in "1'-º "] == ["", "", "", "masculine", ""]


def test_serbian_is_spelled_letter_for_letter_in_both_scripts() -> None:
    assert len(SERBIAN_LATIN) == 30
    assert to_cyrillic("srpski") == "српски"
    assert to_cyrillic("njegov") == "његов"
    assert to_cyrillic("džudžan") == "џуџан"
    assert len(set(to_cyrillic(" ".join(SERBIAN_LATIN)).split())) == 30
    assert to_cyrillic("injekcija") == "ињекција", "wrong, and said so: spelling does not tell n-j from nj"
