"""Recognises the table columns that identify rows or people. A model must not learn such columns."""

import re
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology._support.notes import Note, Remedy
from .columns import Words, words_of

MOST_CATEGORIES = 1000

_FEW = 10
"""The number of distinct values up to which a column is read as categories rather than as identifiers.

The exception is a column whose name or values clearly denote people.
"""

_ROWS_OF_ONE = 20
"""The limit on the mean number of rows per distinct value. This limit separates individuals from groups.

A column with more rows per value is taken to name groups.
"""

# --- names of columns, in lower case with blanks between words --------------------------------------------------------

_NAMELESS = re.compile(
    r"|column \d+|unnamed: \d+|index|level_0|__index_level_\d+__|row\.?names?|no\.?|nr\.?|#", re.IGNORECASE
)
_OF_IDENTIFIERS = re.compile(r".*(?:[a-z](?:ID|Id)|(?:^|[\W_])(?i:id|uuid|guid|ssn|mrn|iban|e-?mail|phone))")

_PERSON = (
    "patient|subject|subj|participant|proband|person|individual|respondent|volunteer|donor|customer|client|"
    "user|member|employee|student|pupil|child|resident|applicant|paciente|patienten|teilnehmer|kunde|kunden"
)
_NUMBER = "id|identifier|no|nr|num|number|nummer|key|ref"
_ABOUT_PEOPLE = re.compile(
    rf"(?:.* )?(?:(?:{_PERSON}|pat|pt)(?: s)? ?(?:{_NUMBER}|name)|(?:name|id) (?:of )?(?:the )?(?:{_PERSON})"
    r"|(?:first|last|given|family|middle|maiden|sur|fore|vor|nach) ?name|u?subjid)"
)
"""Matches column names that clearly denote people, such as `patient_name`."""

_PERHAPS_PEOPLE = re.compile(
    rf"(?:{_PERSON})(?: ?code)?|(?:full ?)?name|nom|nombre|pid|uid|sid"
    rf"|(?:case|record|chart|account|study|nhs|hospital|insurance|passport) ?(?:{_NUMBER})"
)
"""Matches column names that may denote people but could also name a categorical column, such as `patient` (yes or no).
"""

_UNIT = rf"{_PERSON}|pers|resp|pat|emp|cust|case|rec|record|row|obs|hh|household"
_COMPOUND_ID = re.compile(
    rf"(?:.* )?(?:(?:id|ident|identification|serial) ?(?:{_NUMBER}|code)|id ?(?:{_UNIT})|(?:{_UNIT}) ?id"
    r"|ident|identifier|seqn)"
)
"""Matches names of identifiers such as `idcode` and `hhid`, whose words need not be separated."""

_PERHAPS_ID = re.compile(
    rf"id(?!le|eal).*|.*(?:{_NUMBER}|code|serial|seq)(?<!paid)(?<!acid)(?<!bid)(?<!lipid)(?<!fluid)"
)
"""Matches names that denote an identifier if the numbers are also distinct and sorted."""

_OF_AN_AXIS = re.compile(r"\b(?:t|x|time\w*|date|age|depth|(?:second|minute|hour|day|week|month|year|step)s?)\b")
"""Matches the names of quantities that are distinct and sorted in a series of measurements."""

_CONSECUTIVE = 14
"""The number of consecutive pairs, such as 41 and 42, from which distinct numbers are unlikely to be measurements.

Independent measurements are equal about half as often as they are consecutive. With 14 such pairs, the probability of
no tie is about exp(−7), or 0.001.
"""

_ABOUT_THINGS = re.compile(
    r"\b(?:countr|nation|state|region|province|count[yi]|district|city|cities|town|place|location|site|hospital|"
    r"ward|school|universit|department|team|club|compan|brand|product|item|model|occupation|job|profession|role|"
    r"position|title|industr|sector|education|degree|major|course|language|ethnic|race|religion|species|breed|"
    r"diagnos|disease|condition|symptom|drug|medic|treatment|procedure|categor|type|class|group|genre|station|"
    r"airport|neighbo|stadt|beruf|pays|ville|cause|reason|outcome|complaint|allerg|therapy|specialt|status|service|"
    r"zip|post ?code|postal|plz\b|fips|icd|atc\b|snomed|loinc|(?:clinics?|land)\b)"
)
"""Matches the names of categorical columns whose values may resemble personal names or personal codes."""

_ENDS_IN_PERSON = re.compile(rf"(?:.* )?(?:{_PERSON}|record|chart)(?: (?:{_NUMBER}|name|code))?")
"""Matches names such as `hospital_patient`, which denote a person although they contain a word of `_ABOUT_THINGS`."""

_OF_CODES = re.compile(
    r"(?:.* )?(?:(?<!of )code|id|zip|(?:zip|post|postal)code|plz|fips|icd ?\d*|snomed|loinc|naics|isco|drg)"
)
"""Matches the names of columns whose numbers are codes rather than amounts."""

_OF_AN_INDEX = re.compile(r"Unnamed: 0(?:\.\d+)*|__index_level_\d+__")
"""Matches the column names under which pandas saves an unnamed index."""

# --- values -----------------------------------------------------------------------------------------------------------

_CONTACT = re.compile(r"[^@\s]+@[^@\s]+\.\w+|\+\d[\d ()/.-]{7,}|\(?\d{3}\)?[ .-]\d{2,3}[ .-]\d{4}")
_HASH = re.compile(r"(?=.*\d)[0-9a-f]{8}[0-9a-f-]*", re.IGNORECASE)
_SERIAL = re.compile(r"(.{0,20}[^\d.,])(\d{1,20})")
_NAME_PART = re.compile(r"[^\W\d_]+(?:['’-][^\W\d_]+)*\.?")
_PARTICLES = frozenset(("van", "von", "der", "den", "de", "da", "di", "del", "la", "le", "bin", "al"))


def names_codes(name: str) -> bool:
    """Returns whether the name of a column indicates that its numbers are codes.

    >>> names_codes("zip_code"), names_codes("StoreID"), names_codes("lines of code")
    (True, True, False)
    """
    return _OF_CODES.fullmatch(_in_words(name)) is not None


def is_saved_index(name: str, cells: Any) -> bool:
    """Returns whether a column is the row index that pandas saved with a table.

    The decision uses the column's name, which may be empty, and its cells. An index has no missing values, and holds
    whole numbers or labels that all differ.
    """
    if name and not _OF_AN_INDEX.fullmatch(name):
        return False
    words = words_of(cells)
    return bool((words.rows >= 0).all()) and (
        len(words.words) == len(cells) if words.decimals is None else not words.decimals
    )


def why_numbers_identify(name: str, numbers: NDArray[np.float64], different: int, first: bool) -> str:
    """Returns the reason why an integer column is an identifier, or an empty string if it is data.

    `different` is the number of distinct values, and `first` is whether the column is the first of its table.
    """
    keep = how_to_keep(name, "real")
    low, high = numbers.min(), numbers.max()
    years = low >= 1800 and high <= 2100
    running = different == len(numbers) == high - low + 1 and len(numbers) > 1
    # A row number remains dense and strictly increasing if some rows were removed from the table.
    rising = len(numbers) > _FEW and high - low < 2 * len(numbers) and bool((np.diff(numbers) > 0).all())
    are_many = different > _FEW and not years
    # People number rows from 1. Programs number them from 0, and put the number in the first column.
    if (running or rising) and (_NAMELESS.fullmatch(name) or (are_many and (first or low >= 1))):
        return Note("it numbers the rows", keep)
    if are_many and len(np.unique(np.sign(steps := np.diff(numbers)))) == 1:
        title, dense = _in_words(name), (np.abs(steps) == 1).sum() >= _CONSECUTIVE
        if _PERHAPS_ID.fullmatch(title) or (first and dense and not _OF_AN_AXIS.search(title)):
            return Note(f"it holds {different:,} identifiers", keep)
    return _why_name_identifies(name, len(numbers), different)


def why_texts_identify(name: str, words: Words) -> str:
    """Returns the reason why a text column is an identifier, or an empty string if it is data."""
    filled, different = int((words.rows >= 0).sum()), len(words.words)
    keep = how_to_keep(name)
    if different > MOST_CATEGORIES:
        return f"it has {different:,} different texts; to keep it, merge them into {MOST_CATEGORIES:,} or fewer"
    if (different >= 0.9 * filled and filled >= _FEW / 2) or different > max(filled / 2, _FEW):
        return Note(f"its {different:,} texts nearly all differ", keep)
    if _nearly_all(_CONTACT.fullmatch, words.words):
        return Note(f"it holds {different:,} e-mail addresses or phone numbers", keep)
    title = _in_words(name)
    named_so = _PERHAPS_PEOPLE.fullmatch(title) is not None and different > 2
    things = _ABOUT_THINGS.search(title) and not _ENDS_IN_PERSON.fullmatch(title)
    if named_so or (different > _FEW and filled <= _ROWS_OF_ONE * different and not things):
        if _nearly_all(_is_name, words.words):
            return Note(f"its {different:,} texts look like names of people", keep)
        if _are_serial(words.words) or _nearly_all(_HASH.fullmatch, words.words):
            return Note(f"its {different:,} texts look like codes of people", keep)
    if title == "subject" and not re.search(r"\d", "".join(words.words)):  # a school subject, not a study participant
        return ""
    return _why_name_identifies(name, filled, different)


def names_individuals(name: str, words: Words) -> bool:
    """Returns whether a column identifies people or other individuals, and is not merely a text with many values."""
    filled = int((words.rows >= 0).sum())
    if _why_name_identifies(name, filled, len(words.words)):
        return True
    if len(words.words) <= _FEW or _ABOUT_THINGS.search(_in_words(name)):
        return False
    are_hashes = words.decimals is None and _nearly_all(_HASH.fullmatch, words.words)
    return are_hashes or _are_serial(words.words) or _nearly_all(_CONTACT.fullmatch, words.words)


def kind_setting(column: str, kind: str) -> Remedy:
    """Returns the setting that gives a column a kind. Such a column is never omitted as an identifier."""
    if column.isidentifier():
        return Remedy(f"data.options.kinds.{column}", kind)
    return Remedy("data.options.kinds", {column: kind})


def how_to_keep(column: str, kind: str = "categorical") -> str:
    """Returns the end of the note on a column that may be wrongly left out."""
    return Note("; keep it with ", kind_setting(column, kind))


def _why_name_identifies(name: str, filled: int, different: int) -> str:
    """Returns the reason why a column with a name such as `patient_id` is an identifier, or an empty string."""
    title, few_rows = _in_words(name), filled <= _ROWS_OF_ONE * different
    may_identify = _OF_IDENTIFIERS.fullmatch(name) or _PERHAPS_PEOPLE.fullmatch(title) or _COMPOUND_ID.fullmatch(title)
    if (_ABOUT_PEOPLE.fullmatch(title) and different > 2) or (
        different > _FEW and (re.fullmatch(_PERSON, title) or (may_identify and few_rows))
    ):
        keep = how_to_keep(name, "real" if different > MOST_CATEGORIES else "categorical")
        return Note(f"it holds {different:,} identifiers", keep)
    return ""


def _in_words(name: str) -> str:
    """Returns the name of a column in lower case, with spaces between its words.

    >>> _in_words("PatientName"), _in_words("subject_#")
    ('patient name', 'subject no')
    """
    parted = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", name).replace("#", " no")
    return " ".join(re.findall(r"[^\W_]+", parted.casefold()))


def _is_name(text: str) -> bool:
    """Returns whether a text looks like a personal name, which has two to four capitalised words."""
    parts = [part for part in re.split(r"[ ,]+", text) if part not in _PARTICLES]
    return 2 <= len(parts) <= 4 and all(_NAME_PART.fullmatch(part) and part[0].isupper() for part in parts)


def _are_serial(texts: Sequence[str]) -> bool:
    """Returns whether the texts are serial numbers, such as `S-0012`, that share one prefix or a few prefixes.

    Classification codes, such as the diagnosis `E11`, do not count as serial numbers.
    """
    matches = [_SERIAL.fullmatch(text) for text in texts]
    if not _nearly_all(bool, matches):
        return False
    prefixes = {match[1] for match in matches if match}
    if len(prefixes) == 1 and re.fullmatch(rf"[ps]|id|pat|pt|{_PERSON}", _in_words(min(prefixes))):
        return True
    # A single letter before the digits, and several such letters, are usual in classifications such as the ICD.
    few = len(prefixes) == 1 or (len(prefixes) <= len(texts) / 4 and min(map(len, prefixes)) > 1)
    return few and _nearly_all(lambda match: match and len(match[2]) >= 3, matches)


def _nearly_all[T](holds: Callable[[T], object], items: Sequence[T]) -> bool:
    return len(list(filter(holds, items))) >= 0.8 * len(items)
