"""Words of languages, and the scripts that they are written in."""

import unicodedata
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cache, cached_property
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ...topology import require_name
from ..space import Space, Variable
from .dataset import Dataset
from .errors import DatasetNotFound, DatasetOptionError, require_option

SERBIAN_LATIN = "abvgdđežzijklǉmnǌoprstćufhcčǆš"
"""Gaj's alphabet, in the order of the Cyrillic one; `ǉ, ǌ, ǆ` are written as two letters each."""

_SERBIAN_CYRILLIC = "абвгдђежзијклљмнњопрстћуфхцчџш"
_PAIRS = {"lj": "ǉ", "nj": "ǌ", "dž": "ǆ"}

_RAREST = 2e-4
"""Share of all letters below which a letter is taken for a foreign one."""

_MOST_LETTERS = 150

_FIRST = 500
"""Most frequent words, which tell the script of a language."""


def load_words(
    *, languages: Sequence[str] = (), rows: int = 2000, length: int = 12, top: int = 5000, seed: int = 0
) -> Dataset:
    """Words of several languages, as often as they are used: `rows` of each, drawn from its most frequent ones.

    Variables: `language`, the class, in the order of `languages`, and for each script that they are written in a word
    of at most `length` letters (`Alphabet`), by the name of the script: `latin`, `cyrillic`, `greek`, …

    Arguments:
        languages: codes that wordfreq knows, and `sr`, whose words come in both of its scripts.
        rows: words of each language.
        length: most letters of a word; longer ones are left out.
        top: how many words of each language there are to draw from.
        seed: of the draws.

    Raises:
        DatasetNotFound: wordfreq is not installed.
        UnknownNameError: a language that it has no list of; the nearest is suggested.
        DatasetOptionError: a value out of range, a language with too few such words, or a script with more than 150
            letters.

    Source: R. Speer, *rspeer/wordfreq: v3.0*, 2022.
    """
    return Lexicon.read(languages, length=length, top=top).dataset(rows, seed=seed)


class WordError(ValueError):
    """A word that an alphabet cannot hold: a letter that it lacks, or more letters than fit.

    Not `BatchError`, which is about rows of numbers that are no rows of an alphabet's variable.
    """


@dataclass(frozen=True)
class Alphabet:
    """The letters of one script in a game, and the end symbol behind them.

    A word is a row of `length` categories: the positions of its letters in `letters`, then the end symbol,
    `len(letters)`, up to the end. All players that read the script have this alphabet, so that a word of one fits the
    variable of another; letters that a language lacks its words just never have.

    Arguments:
        script: the name of the variable, such as `latin`.
        letters: each letter once.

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
        """The end symbol."""
        return len(self.letters)

    def variable(self, length: int) -> Variable:
        """A word of at most `length` letters."""
        return Variable(self.script, "categorical", (length,), categories=len(self.letters) + 1)

    def encode(self, words: Sequence[str], length: int) -> NDArray[np.int32]:
        """Words as rows of categories: `[n, length]`.

        Raises:
            WordError: a letter that is not in the alphabet, or a word of more than `length` letters.
        """
        places = {letter: k for k, letter in enumerate(self.letters)}
        rows = np.full((len(words), length), self.end, np.int32)
        for row, word in zip(rows, words, strict=True):
            if len(word) > length:
                raise WordError(f"{word!r} has {len(word)} letters, expected at most {length}; make length larger")
            try:
                row[: len(word)] = [places[letter] for letter in word]
            except KeyError as error:
                raise WordError(
                    f"{word!r} has the letter {error.args[0]!r}, which is none of the {self.script} alphabet "
                    f"{self.letters!r}"
                ) from None
        return rows

    def decode(self, rows: ArrayLike) -> list[str]:
        """The words of rows `[n, length]`: what stands before the first end symbol.

        Raises:
            WordError: a number that is no letter and not the end symbol.
        """
        array: NDArray[Any] = np.asarray(rows)
        if array.size and not 0 <= array.min() <= array.max() <= self.end:
            raise WordError(f"a row holds {array.min()} to {array.max()}, expected 0 to {self.end} (the end symbol)")
        symbols = [*self.letters, "\n"]
        return ["".join(symbols[k] for k in row).partition("\n")[0] for row in array.tolist()]


@dataclass(frozen=True, eq=False)
class WordList:
    """The most frequent words of a language.

    Arguments:
        language: its code.
        spellings: script → the words in that script, in one order. Serbian has two scripts, the others one.
        frequencies: of the words, `[m]`, summing to 1, most frequent first.
        left_out: reason → share of running text, relative to all that was read, that words left out make up:
            `script` (a sign that is no letter of the language's script), `letter` (a letter too rare in the language,
            a foreign one mostly), `length`.
    """

    language: str
    spellings: Mapping[str, tuple[str, ...]]
    frequencies: NDArray[np.float64]
    left_out: Mapping[str, float]


@dataclass(frozen=True, eq=False)
class Lexicon:
    """Word lists of several languages over the alphabets of their scripts.

    Arguments:
        lists: one for each language.
        length: most letters of a word.

    Raises:
        DatasetOptionError: no language, one twice, or a script with more than 150 letters.

    The alphabet of a script has the letters of all languages written in it.
    """

    lists: tuple[WordList, ...]
    length: int

    def __post_init__(self) -> None:
        twice = [code for code, count in Counter(self.languages).items() if count > 1]
        if not self.lists or twice:
            raise DatasetOptionError(
                f"languages are {', '.join(self.languages) or 'none'}, expected at least one, each once"
            )
        for alphabet in self.alphabets.values():
            if len(alphabet.letters) > _MOST_LETTERS:
                raise DatasetOptionError(
                    f"the {alphabet.script} alphabet has {len(alphabet.letters)} letters, expected at most "
                    f"{_MOST_LETTERS}; leave out languages that write syllables or words with one sign each"
                )

    @property
    def languages(self) -> tuple[str, ...]:
        """The codes of the languages, in the order of the classes."""
        return tuple(words.language for words in self.lists)

    @cached_property
    def alphabets(self) -> Mapping[str, Alphabet]:
        """Script → its alphabet, in the order in which the languages name the scripts."""
        letters: dict[str, set[str]] = {}
        for words in self.lists:
            for script, spelled in words.spellings.items():
                letters.setdefault(script, set()).update(*spelled)
        return {script: Alphabet(script, "".join(sorted(some))) for script, some in letters.items()}

    @cached_property
    def space(self) -> Space:
        """`language`, the class, and one variable for each script."""
        scripts = [alphabet.variable(self.length) for alphabet in self.alphabets.values()]
        return Space((Variable("language", "categorical", categories=len(self.lists)), *scripts))

    def dataset(self, rows: int, *, seed: int = 0) -> Dataset:
        """`rows` words of each language, drawn independently with their frequencies.

        A language has the empty word in the scripts in which it is not written.

        Raises:
            DatasetOptionError: fewer than one row.
        """
        require_option("rows", rows, isinstance(rows, int) and rows >= 1, "a whole number of at least 1")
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
    def read(cls, languages: Sequence[str], *, length: int = 12, top: int = 5000) -> "Lexicon":
        """The lexicon of these languages from wordfreq; see `read_word_list`."""
        require_option("languages", languages, not isinstance(languages, str), "a list of codes, such as [en, de]")
        return cls(tuple(read_word_list(code, length=length, top=top) for code in languages), length)


def read_word_list(language: str, *, length: int = 12, top: int = 5000) -> WordList:
    """The `top` most frequent words of a language that have at most `length` letters of its script.

    The script of a language is the one that most of its running text is in; its letters are those that make up at
    least 2 in 10,000 of its letters.

    Arguments: as those of `load_words`.

    Raises: as `load_words`.
    """
    for name, value in (("length", length), ("top", top)):
        require_option(name, value, isinstance(value, int) and value >= 1, "a whole number of at least 1")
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
    left_out = dict.fromkeys(("script", "letter", "length"), 0.0)
    kept: list[float] = []
    spelled: dict[str, list[str]] = {}
    for word, frequency in zip(words, frequencies, strict=True):
        if len(kept) == top:
            break
        spellings = {script: word}
        if language == "sr":
            cyrillic = to_cyrillic(word)
            spellings = {"latin": to_latin(cyrillic), "cyrillic": cyrillic}
        if not all(script_of(letter) == script for letter in word):
            left_out["script"] += frequency
        elif not letters.issuperset(word):
            left_out["letter"] += frequency
        elif max(map(len, spellings.values())) > length:
            left_out["length"] += frequency
        else:
            kept.append(frequency)
            for name, spelling in spellings.items():
                spelled.setdefault(name, []).append(spelling)
    if len(kept) < top:
        raise DatasetOptionError(
            f"of the {len(words)} most frequent words of language {language!r} {len(kept)} have at most {length} "
            f"letters of one script, expected {top}; make top smaller or length larger"
        )
    total = sum(kept) + sum(left_out.values())
    shares = {reason: share / total for reason, share in left_out.items()}
    return WordList(language, {k: tuple(v) for k, v in spelled.items()}, np.array(kept) / sum(kept), shares)


def _frequent(language: str, most: int) -> tuple[list[str], list[float]]:
    """The most frequent words of a language and their frequencies, as wordfreq has them."""
    try:
        import wordfreq
    except ModuleNotFoundError as error:
        raise DatasetNotFound(
            f"word lists need the extra 'languages', and {error.name} is not installed: pip install "
            "'.[languages]', or make install-dev in a checkout"
        ) from None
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
    """How often each letter comes in running text."""
    totals: dict[str, float] = defaultdict(float)
    for word, frequency in zip(words, frequencies, strict=False):
        for letter in word:
            totals[letter] += frequency
    return totals


@cache
def script_of(letter: str) -> str:
    """The script of a letter, by its Unicode name: `latin`, `cyrillic`, `greek`, …; empty for what is no letter.

    >>> script_of("é"), script_of("ж"), script_of("7")
    ('latin', 'cyrillic', '')
    """
    if unicodedata.category(letter)[0] not in "LM" or unicodedata.category(letter) == "Lm":
        return ""
    return unicodedata.name(letter, "").partition(" ")[0].lower()


def to_cyrillic(word: str) -> str:
    """A Serbian word in Latin letters, in Cyrillic ones; `lj, nj, dž` are one letter each.

    In a few loan-words they are two (`injekcija`), which spelling alone does not tell: they come out wrong.

    >>> to_cyrillic("ljubav"), to_cyrillic("džep")
    ('љубав', 'џеп')
    """
    for pair, letter in _PAIRS.items():
        word = word.replace(pair, letter)
    return word.translate(str.maketrans(SERBIAN_LATIN, _SERBIAN_CYRILLIC))


def to_latin(word: str) -> str:
    """A Serbian word in Cyrillic letters, in Latin ones, one for one: `љ` is the single letter `ǉ` (U+01C9).

    >>> to_latin("љубав")
    'ǉubav'
    """
    return word.translate(str.maketrans(_SERBIAN_CYRILLIC, SERBIAN_LATIN))
