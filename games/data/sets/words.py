"""Word lists of natural languages, and the alphabets of their scripts."""

import unicodedata
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cache, cached_property
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ....topology import require_name
from ....topology._support.extras import missing_extra
from ....topology._support.values.counts import require_count
from ....topology._support.values.mappings import by_position
from ...space import Space
from ...variables.variable import Variable
from ..dataset import Dataset
from ..errors import DatasetNotFound, DatasetOptionError, require_option

SERBIAN_LATIN = "abvgdđežzijklǉmnǌoprstćufhcčǆš"
"""Gaj's Latin alphabet, in the order of the Cyrillic alphabet. `ǉ, ǌ, ǆ` stand for the digraphs lj, nj and dž."""

_SERBIAN_CYRILLIC = "абвгдђежзијклљмнњопрстћуфхцчџш"
_PAIRS = {"lj": "ǉ", "nj": "ǌ", "dž": "ǆ"}

_RAREST = 2e-4
"""The relative frequency below which a letter counts as foreign to a language."""

_MOST_LETTERS = 150

_FIRST = 500
"""The number of most frequent words from which the script of a language is determined."""


def load_words(
    *, languages: Sequence[str] = (), rows: int = 2000, length: int = 12, top: int = 5000, seed: int = 0
) -> Dataset:
    """Samples `rows` words from each of several languages, in proportion to their frequencies.

    The variable `language` is the class, in the order of `languages`. Each script has one more variable, named after it
    (`latin`, `cyrillic`, `greek`, …). This variable contains a word of at most `length` letters; see `Alphabet`.

    Arguments:
        languages: language codes of wordfreq, or `sr` for Serbian, whose words are given in both of its scripts.
        rows: the number of words per language.
        length: the largest number of letters in a word. Longer words are omitted.
        top: how many of each language's most frequent words are candidates for the sample.
        seed: the seed of the sample.

    Raises:
        DatasetNotFound: wordfreq is not installed.
        UnknownNameError: wordfreq has no list for a language. The message suggests the nearest code.
        DatasetOptionError: a value is out of range, a language has too few suitable words, or a script has more than
            150 letters.

    Source: R. Speer, *rspeer/wordfreq: v3.0*, 2022.
    """
    return Lexicon.read(languages, length=length, top=top).dataset(rows, seed=seed)


@dataclass(frozen=True)
class Alphabet:
    """The alphabet of one writing script in a game. The alphabet consists of the script's letters and an end symbol.

    A word is a row of `length` categories: the indices of its letters in `letters`, padded with the end symbol,
    `len(letters)`. All players that use the script share this alphabet, so their variables are compatible. If a
    language lacks a letter, that letter never occurs in the language's words.

    Arguments:
        script: the name of the variable, such as `latin`.
        letters: the distinct letters, as one string.

    >>> latin = Alphabet("latin", "abc")
    >>> rows = latin.encode(["cab", "a"], 4)
    >>> rows.tolist()
    [[2, 0, 1, 3], [0, 3, 3, 3]]
    >>> latin.decode(rows)
    ['cab', 'a']
    """

    script: str
    letters: str

    @property
    def end(self) -> int:
        """The category index of the end symbol."""
        return len(self.letters)

    def variable(self, length: int) -> Variable:
        """Returns the variable for a word of at most `length` letters."""
        return Variable(self.script, "categorical", (length,), categories=len(self.letters) + 1)

    def encode(self, words: Sequence[str], length: int) -> NDArray[np.int32]:
        """Encodes words as rows of category indices, `[n, length]`. They must fit the alphabet and the length."""
        places = by_position(self.letters)
        rows = np.full((len(words), length), self.end, np.int32)
        for row, word in zip(rows, words, strict=True):
            row[: len(word)] = [places[letter] for letter in word]
        return rows

    def decode(self, rows: ArrayLike) -> list[str]:
        """Decodes rows, `[n, length]`, to words. Each word ends before the first end symbol."""
        symbols = [*self.letters, "\n"]
        return ["".join(symbols[k] for k in row).partition("\n")[0] for row in np.asarray(rows).tolist()]


@dataclass(frozen=True, eq=False)
class WordList:
    """The most frequent words of a language.

    Arguments:
        language: the language code.
        spellings: a mapping from each script to the words written in it. The order of the words is the same for all
            scripts. Only Serbian has two scripts.
        frequencies: the relative frequencies of the words, `[m]`, in descending order. They sum to 1.
    """

    language: str
    spellings: Mapping[str, tuple[str, ...]]
    frequencies: NDArray[np.float64]


@dataclass(frozen=True, eq=False)
class Lexicon:
    """Word lists of several languages over the alphabets of their scripts.

    The alphabet of a script contains the letters of all languages that use it.

    Arguments:
        lists: the word list of each language.
        length: the largest number of letters in a word.

    Raises:
        DatasetOptionError: there is no language, a language is repeated, or a script has more than 150 letters.
    """

    lists: tuple[WordList, ...]
    length: int

    def __post_init__(self) -> None:
        codes = [words.language for words in self.lists]
        require_option("languages", codes, 0 < len(codes) == len(set(codes)), "at least one, each once")
        for alphabet in self.alphabets.values():
            if len(alphabet.letters) > _MOST_LETTERS:
                raise DatasetOptionError(
                    f"the {alphabet.script} alphabet has {len(alphabet.letters)} letters, expected at most "
                    f"{_MOST_LETTERS}; leave out languages that write syllables or words with one sign each"
                )

    @cached_property
    def alphabets(self) -> Mapping[str, Alphabet]:
        """The alphabet of each script, in the order in which the scripts first occur among the languages."""
        letters: dict[str, set[str]] = {}
        for words in self.lists:
            for script, spelled in words.spellings.items():
                letters.setdefault(script, set()).update(*spelled)
        return {script: Alphabet(script, "".join(sorted(some))) for script, some in letters.items()}

    @cached_property
    def space(self) -> Space:
        """The space of the data set: the class `language` and one variable per script."""
        scripts = [alphabet.variable(self.length) for alphabet in self.alphabets.values()]
        return Space((Variable("language", "categorical", categories=len(self.lists)), *scripts))

    def dataset(self, rows: int, *, seed: int = 0) -> Dataset:
        """Samples `rows` words of each language independently, in proportion to their frequencies.

        If a row's language does not use a script, the variable of that script contains the empty word.

        Raises:
            DatasetOptionError: `rows` is below 1.
        """
        require_count("rows is", rows, error=DatasetOptionError)
        rng = np.random.default_rng(seed)
        drawn = [rng.choice(len(words.frequencies), rows, p=words.frequencies) for words in self.lists]
        arrays: dict[str, NDArray[Any]] = {"language": np.repeat(np.arange(len(self.lists)), rows)}
        blank = ("",) * max(len(words.frequencies) for words in self.lists)
        for script, alphabet in self.alphabets.items():
            parts = [
                alphabet.encode(words.spellings.get(script, blank), self.length)[chosen]
                for words, chosen in zip(self.lists, drawn, strict=True)
            ]
            arrays[script] = np.concatenate(parts)
        return Dataset("words", self.space.batch(arrays), "language")

    @classmethod
    def read(cls, languages: Sequence[str], *, length: int = 12, top: int = 5000) -> Lexicon:
        """Reads the word lists of the given languages from the package wordfreq; see `read_word_list`."""
        require_option("languages", languages, not isinstance(languages, str), "a list of codes, such as [en, de]")
        return cls(tuple(read_word_list(code, length=length, top=top) for code in languages), length)


def read_word_list(language: str, *, length: int, top: int) -> WordList:
    """Returns a language's `top` most frequent words that consist of at most `length` letters of its script.

    The script of a language is the script in which most of its running text is written. Its alphabet consists of the
    letters with a relative frequency of at least 2 in 10,000.

    The arguments and errors are the same as for `load_words`.
    """
    require_count("length is", length, error=DatasetOptionError)
    require_count("top is", top, error=DatasetOptionError)
    words, frequencies = _frequent(language, 2 * top + 1000)  # some are left out
    scripts: dict[str, float] = defaultdict(float)
    for letter, frequency in _letters(words[:_FIRST], frequencies).items():
        scripts[script_of(letter)] += frequency
    script = max((name for name in scripts if name), key=lambda name: (scripts[name], name), default="")
    own = {letter: count for letter, count in _letters(words, frequencies).items() if script_of(letter) == script}
    rarest = _RAREST * sum(own.values())
    letters = {letter for letter, count in own.items() if count >= rarest}
    if language == "sr":
        letters &= set(SERBIAN_LATIN)
    fitting = [
        (word, frequency) for word, frequency in zip(words, frequencies, strict=True) if letters.issuperset(word)
    ]
    if language == "sr":
        fitting = [(_with_digraphs(word), frequency) for word, frequency in fitting]
    kept = [(word, frequency) for word, frequency in fitting if len(word) <= length][:top]
    if len(kept) < top:
        raise DatasetOptionError(
            f"of the {len(words)} most frequent words of language {language!r} {len(kept)} have at most {length} "
            f"letters of one script, expected {top}; make top smaller or length larger"
        )
    spelled, weights = zip(*kept, strict=True)
    spellings = {script: spelled}
    if language == "sr":
        spellings["cyrillic"] = tuple(map(to_cyrillic, spelled))
    return WordList(language, spellings, np.array(weights) / sum(weights))


def _frequent(language: str, most: int) -> tuple[list[str], list[float]]:
    """Returns the most frequent words of a language and their frequencies from wordfreq."""
    try:
        import wordfreq
    except ModuleNotFoundError as error:
        raise DatasetNotFound(missing_extra("a word list", "languages", error.name)) from None
    require_name("language", str(language), {*wordfreq.available_languages("small"), "sr"})
    # wordfreq keeps Serbian in Latin letters, in one list with Bosnian and Croatian.
    buckets = wordfreq.get_frequency_list("sh" if language == "sr" else language, "small")
    words: list[str] = []
    frequencies: list[float] = []
    for centibels, bucket in enumerate(buckets):
        words += bucket
        frequencies += [10.0 ** (-centibels / 100)] * len(bucket)
        if len(words) >= most:
            break
    return words, frequencies


def _letters(words: Sequence[str], frequencies: Sequence[float]) -> dict[str, float]:
    """Returns how often each letter occurs in ordinary text, given words and the frequencies of these words."""
    totals: dict[str, float] = defaultdict(float)
    for word, frequency in zip(words, frequencies, strict=False):
        for letter in word:
            totals[letter] += frequency
    return totals


@cache
def script_of(letter: str) -> str:
    """Returns the script of a letter from its Unicode name, such as `latin` or `greek`; empty for a non-letter.

    >>> script_of("é"), script_of("ж"), script_of("7")
    ('latin', 'cyrillic', '')
    """
    if unicodedata.category(letter)[0] not in "LM" or unicodedata.category(letter) == "Lm":
        return ""
    return unicodedata.name(letter, "").partition(" ")[0].lower()


def to_cyrillic(word: str) -> str:
    """Transliterates a Serbian word from Latin to Cyrillic. The digraphs `lj, nj, dž` become one letter each.

    In a few loanwords, such as `injekcija`, such a digraph stands for two separate letters. The Latin spelling does not
    show this, so the result is wrong for such words.

    >>> to_cyrillic("ljubav"), to_cyrillic("džep")
    ('љубав', 'џеп')
    """
    return _with_digraphs(word).translate(str.maketrans(SERBIAN_LATIN, _SERBIAN_CYRILLIC))


def _with_digraphs(word: str) -> str:
    """Writes each digraph of a Serbian word as one letter, such as `ǉ` (U+01C9) for `lj`."""
    for pair, letter in _PAIRS.items():
        word = word.replace(pair, letter)
    return word
