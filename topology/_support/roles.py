"""The setting `columns`, which names the role of each column in an edge list, a timetable or a latency list."""

import math
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple, final

from .tables import MISSING_MARKS, Cells

type Columns = Mapping[str, Any]
"""A mapping from roles, such as `from` or `time`, to columns.

A column is given by its name, or by its number counted from 1. A list joins several columns, and None states that no
column has the role. The long form is a mapping with the keys `column`, `unit` (of times) and `values` (the meaning of
each word in a column of events), all of which are optional. Roles that are not named are inferred from the file.
"""

DATE = re.compile(r"\d{1,4}([-/.])\w{1,3}\1\d|[A-Z][a-z]+ \d\d?,? \d{4}|\d\d? [A-Z][a-z]+ \d{4}")
"""Matches the start of a date."""

_UNIX_TIME = re.compile(r"1\d{9}(\d{3})*(\.\d+)?$")
_NUMERIC = re.compile(r"[-+]?[.,]?\d")
_WHOLE = re.compile(r"[1-9]\d*")
_THOUSANDS = re.compile(r"[1-9]\d{0,2},\d{3}\b")

_USUAL_NAMES = {
    "from": r"(from|source|sender|src|origin|von)( node| id| name| site| player)*|(node|id|site|player) [1a]|i|u",
    "to": r"(to|target|receiver|dst|destination|nach)( node| id| name| site| player)*|(node|id|site|player) [2b]|j|v",
    "player": r"(player|node|client|peer|host|device|worker|machine|site)( id| name)?",
    "event": r"event|what|state|status|action",
    "alpha": r"alpha|α",
    "type": r"type",
    "weight": r".*\b(weights?|w|value|count|gewicht|anzahl|poids|peso|vikt|vekt|waga)\b.*",
    "latency": r".*\b(latency|delay|rtt|ping|avg|average|mean|median)\b.*",
    "end": r".*\b(end|endtime|stop|finish|terminus)\b.*",
    "time": r".*\b(t|ts|time|timestamp|unixtime|date|datetime|day|when|step|round|start|starttime|begin|onset)\b.*",
}
"""The names that give a column its role, as words in lower case. A column gets the first role that fits."""

_OPTIONS = {"time": "unit", "duration": "unit", "latency": "unit", "event": "values"}

_SYNONYMS = {
    "up": "up on online connect connected recover recovered",
    "down": "down off offline disconnect disconnected fail failed",
    "join": "join joined add added",
    "leave": "leave left remove removed",
}


@dataclass(frozen=True)
class Roles:
    """What a reader is told about the columns of a file.

    Arguments:
        columns: the user's setting.
        key: the name of the setting, for messages.
        timed: whether the caller needs a time for each edge.
    """

    columns: Columns = field(default_factory=dict)
    key: str = "columns"
    timed: bool = False

    @staticmethod
    def of(columns: Columns | Roles | None) -> Roles:
        """Converts the argument `columns` of a public function."""
        return columns if isinstance(columns, Roles) else Roles(columns or {})

    def long_form(self, role: str) -> Mapping[str, Any]:
        """Returns what the user gave for a role, as a mapping."""
        value = self.columns.get(role, {})
        return value if isinstance(value, Mapping) else {"column": value}

    @property
    def meanings(self) -> dict[str, str]:
        """The event that each lower-case word stands for."""
        own = {str(word).lower(): event for word, event in self.long_form("event").get("values", {}).items()}
        return {word: event for event, words in _SYNONYMS.items() for word in words.split()} | own

    def unclear(self, problem: str, example: str) -> ValueError:
        """Returns an error that states a problem, and the setting that resolves it."""
        return ValueError(f"{problem}; set {self.key}, as in {{{example}}}")


class Column(NamedTuple):
    """The cells of a column as text. `place` returns the location of a cell in its file, given its index.

    `title` has the lines above the table, which may name a unit.
    """

    name: str
    cells: Sequence[str]
    place: Callable[[int], str]
    title: str = ""

    def error(self, row: int, expected: str) -> ValueError:
        """Returns the error for one cell."""
        return ValueError(f"{self.place(row)} has {self.cells[row]!r:.60}, expected {expected}")

    def parsed[T](self, convert: Callable[[str], T], expected: str) -> list[T]:
        """Converts each distinct cell once, and names the first one for which `convert` fails."""
        values = {}
        for cell in dict.fromkeys(self.cells):
            try:
                values[cell] = convert(cell)
            except ValueError, KeyError:
                raise self.error(self.cells.index(cell), expected) from None
        return [values[cell] for cell in self.cells]

    def numbers(self, convert: Callable[[str], float] = float, expected: str = "a number") -> list[float]:
        """Parses cells with decimal points or with decimal commas. A missing value is NaN."""
        commas = [cell for cell in self.cells if "," in cell]
        if commas and (all(map(_THOUSANDS.match, commas)) or "." in "".join(self.cells)):
            raise self.error(self.cells.index(commas[0]), "a decimal point, because this comma may separate thousands")
        points = [cell for cell in self.cells if "." in cell]
        is_padded = any(cell.endswith("0") for cell in points) and any(map(_WHOLE.fullmatch, self.cells))
        if is_padded and all(_THOUSANDS.fullmatch(cell.replace(".", ",")) for cell in points):  # 1.200 beside 950
            raise self.error(
                self.cells.index(points[0]), "no padded decimals, because this point may separate thousands"
            )
        return self.parsed(lambda cell: math.nan if is_missing(cell) else convert(cell.replace(",", ".")), expected)

    def events(self, known: Sequence[str], roles: Roles) -> list[str]:
        """Translates the words of the column to the `known` events."""
        meanings = {word: event for word, event in roles.meanings.items() if event in known}
        remedy = f"set {roles.key}, as in {{event: {{column: 3, values: {{WORD: {known[0]}}}}}}} or {{event: null}}"
        return self.parsed(lambda cell: meanings[cell.lower()], f"one of the events {', '.join(known)}; {remedy}")


@final
class RoleTable:
    """A table whose columns have the roles that the user gave them, or else those that their names imply.

    Arguments:
        cells: the table, including its first row. It must not be empty.
        roles: the user's setting.
        known: the roles that this kind of table has.

    Attributes:
        header: the names of the columns. It is empty if the first row holds data.
        columns: the cells below the header.
        places: the positions of the columns of each role. The list is empty for a role that the user has excluded.

    Raises:
        ValueError: the setting is malformed or names a column that does not exist, or a role is ambiguous.
    """

    def __init__(self, cells: Cells, roles: Roles, known: Sequence[str]) -> None:
        self._cells = cells
        self._roles = roles
        rows = cells.texts()
        if cells.header:  # Parquet and JSON store the names apart from the rows.
            rows.insert(0, cells.header)
        if not any(rows[0][1:]):
            raise ValueError(
                f"{cells.place(0)} has only {rows[0][0]!r:.60}, expected several columns, which blanks separate "
                "only in files such as .txt; if it is a title or a count, remove the line or put # before it"
            )
        named = _named_columns(roles, known)
        self.header = rows[0] if _is_header(rows, named) else []
        self._rows = [k for k, row in enumerate(rows) if row != self.header]  # Joined files repeat their header.
        self.columns = [[rows[k][position] for k in self._rows] for position in range(len(rows[0]))]
        if self.header and not self.header[-1] and any(self.columns[-1]):
            raise ValueError(f"{cells.place(0)} names fewer columns than the lines below have; name each column")
        self.places: dict[str, list[int]] = {}
        for role, names in named.items():
            self.places[role] = [self._position(role, name) for name in names]
        for role in _USUAL_NAMES:
            if role in known and role not in self.places:
                self._find_by_name(role)
        if "event" in known:
            words = roles.meanings.keys()
            self.assign(["event"], [k for k in self.free[::-1] if words >= set(map(str.lower, self.columns[k]))])

    @property
    def free(self) -> list[int]:
        """The columns that have no role yet. Empty columns, and unnamed ones below a header, are left out."""
        taken = set().union(*self.places.values())
        return [k for k, cells in enumerate(self.columns) if k not in taken and any(cells) and self._name(k)]

    def assign(self, roles: Sequence[str], positions: Sequence[int]) -> None:
        """Gives each of the roles that are still open the next of the positions."""
        open_roles = [role for role in roles if role not in self.places]
        self.places |= {role: [k] for role, k in zip(open_roles, positions, strict=False)}

    def require(self, *roles: str) -> None:
        """Raises `ValueError` unless each of the roles has a column."""
        if lacking := [role for role in roles if not self.places.get(role)]:
            raise self._roles.unclear(
                f"{self._cells.place(0)} does not show the column of {' and '.join(lacking)}, expected a header with "
                f"{', '.join(roles)}",
                ", ".join(f"{role}: {k}" for k, role in enumerate(roles, 1)),
            )

    def place(self, row: int) -> str:
        """Returns the location of a row below the header."""
        return self._cells.place(self._rows[row] - bool(self._cells.header))

    def __getitem__(self, role: str) -> Column:
        """Returns the cells of a role. Several columns are joined by spaces."""
        parts = zip(*(self.columns[k] for k in self.places[role]), strict=True)
        cells = [" ".join(row).strip() for row in parts]
        return Column(self._name(self.places[role][0]), cells, self.place, self._cells.title)

    @property
    def note(self) -> str:
        """The roles with which the table is read."""
        roles = [f"{role}: {' + '.join(map(self._name, places))}" for role, places in self.places.items() if places]
        return f"read with {self._roles.key}={{{', '.join(roles)}}}"

    def _name(self, position: int) -> str:
        return self.header[position] if self.header else str(position + 1)

    def _position(self, role: str, name: Any) -> int:
        """Returns the position of a column that the user gave by its name or its number."""
        found = [k for k, one in enumerate(self.header) if one.casefold() == str(name).casefold()]
        if isinstance(name, int):
            found = [name - 1] * (1 <= name <= len(self.columns))
        if len(found) != 1 or found in self.places.values():
            raise ValueError(
                f"{self._roles.key}.{role} is {name!r}, expected a column that has no other role: a name in "
                f"{self._cells.place(0)} ({', '.join(self.header):.200}), or a number from 1 to {len(self.columns)}"
            )
        return found[0]

    def _find_by_name(self, role: str) -> None:
        found = [k for k in self.free if _is_called(role, self._name(k))]
        if role != "time":
            found = [k for k in found if self._name(k).lower() == role] or found
        elif len(found) > 1:
            # The finest column is enough if it is absolute, and the others add nothing to it.
            finest = max(found, key=lambda k: len(set(self.columns[k])))
            combined = set(zip(*(self.columns[k] for k in found), strict=True))
            if are_timestamps(self.columns[finest]) and len(combined) == len(set(self.columns[finest])):
                found = [finest]
        if len(found) > 1:
            names = [self.header[k] for k in found]
            raise self._roles.unclear(
                f"{self._cells.place(0)} has several columns that may hold {role} ({', '.join(names)}); choose one, "
                "or join them in a list",
                f"time: [{', '.join(names)}]" if role == "time" else f"{role}: {names[0]}",
            )
        self.assign([role], found)


def is_missing(cell: str) -> bool:
    """Returns whether a cell is empty, or marks a missing value."""
    return cell.lower() in MISSING_MARKS


def is_numeric(cell: str) -> bool:
    """Returns whether a cell begins like a number, as quantities and most dates do."""
    return _NUMERIC.match(cell) is not None


def are_numeric(cells: Sequence[str]) -> bool:
    """Returns whether some cells are numeric, and all others are missing values."""
    return {is_numeric(cell) for cell in cells if not is_missing(cell)} == {True}


def are_timestamps(cells: Sequence[str]) -> bool:
    """Returns whether a column holds dates or Unix times. Round numbers are more likely to be capacities."""
    return bool(DATE.match(cells[0])) or (all(map(_UNIX_TIME.match, cells)) and not cells[0].endswith("00000000"))


def usual_roles(names: Sequence[str]) -> set[str]:
    """Returns the roles that the names of columns imply.

    >>> sorted(usual_roles(["FromNodeId", "to", "km", "time (ms)"]))
    ['from', 'time', 'to']
    """
    return {role for role in _USUAL_NAMES for name in names if _is_called(role, name)}


def _is_called(role: str, name: str) -> bool:
    words = re.sub(r"(?<=[a-z])(?=[A-Z\d])|[\W_]+", " ", name).lower().strip()
    return re.fullmatch(_USUAL_NAMES[role], words) is not None


def _named_columns(roles: Roles, known: Sequence[str]) -> dict[str, Sequence[Any]]:
    """Returns the names or numbers of the columns that the user gave for each role."""
    named: dict[str, Sequence[Any]] = {}
    for role, value in roles.columns.items():
        given = roles.long_form(role)
        is_valid = given.keys() <= {"column", _OPTIONS.get(role)} and isinstance(given.get("values", {}), Mapping)
        if role not in known or not is_valid:
            raise ValueError(
                f"{roles.key} has {role}: {value!r:.60}, expected one of the roles {', '.join(known)}, each with a "
                "column, as in {time: {column: 1, unit: ms}, event: {values: {boot: up}}}"
            )
        if "column" in given:
            names = [] if given["column"] is None else given["column"]
            named[role] = names if isinstance(names, list | tuple) else [names]
    return named


def _is_header(rows: Sequence[Sequence[str]], named: Mapping[str, Sequence[Any]]) -> bool:
    """Returns whether the first row has a name that the user gave, two usual names, or a word above numbers."""
    first = rows[0]
    below = [row for row in rows[:1000] if row != first]
    given = {name.casefold() for names in named.values() for name in names if isinstance(name, str)}
    if not given.isdisjoint(map(str.casefold, first)):
        return True
    cells = {cell for row in below for cell in row if cell}
    stems = {cell.rstrip("0123456789") for cell in cells}  # node1 and node2 above node3 are players.
    if len(usual_roles([name for name in first if name.rstrip("0123456789") not in stems])) > 1:
        return True
    if any(map(is_numeric, first)) or not cells.isdisjoint(first):
        return False
    return any(not is_missing(name) and are_numeric(column) for name, *column in zip(first, *below, strict=True))
