"""The setting `columns`, which names the role of each column in a graph file, a timetable or a latency table."""

import re
import unicodedata
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeAlias

Columns: TypeAlias = Mapping[str, Any]
"""A mapping from roles, such as `from` or `time`, to columns.

A column is given by its name, or by its number counted from 1. A list joins several columns, and None states that no
column has the role. The long form is a mapping with the keys `column`, `unit` (of times) and `values` (the meaning of
each word in a column of events), all of which are optional. Roles that are not named are inferred from the file.
"""

Places: TypeAlias = dict[str, tuple[int, ...]]
"""The positions, counted from 0, of the columns that have each role."""

EDGE_ROLES = ("from", "to", "weight", "alpha", "time", "end", "duration", "event")
EVENT_ROLES = ("time", "player", "event")
LATENCY_ROLES = ("from", "to", "latency")
MAP_ROLES = ("distance", "latitude", "longitude")

PLAYER_WORDS = frozenset(
    ["player", "node", "client", "peer", "host", "device", "worker", "machine", "user", "who", "spieler", "knoten"]
)
"""The words in a column name that suggest players."""

EVENT_WORDS = frozenset(["event", "what", "state", "status", "action", "ereignis"])
"""The words in a column name that suggest events."""

_SYNONYMS = {
    "up": ("up", "on", "online", "connect", "connected", "recover", "recovered"),
    "down": ("down", "off", "offline", "disconnect", "disconnected", "fail", "failed"),
    "join": ("join", "joined", "add", "added"),
    "leave": ("leave", "left", "remove", "removed"),
}
_OPTIONS = {"time": "unit", "duration": "unit", "latency": "unit", "event": "values"}
_JOINED = ("from", "to", "player", "time", "end")


class RoleError(ValueError):
    """The roles of a file's columns are ambiguous or wrongly named. Unlike with other errors, the file may be valid."""


@dataclass(frozen=True)
class Roles:
    """What a reader is told about the columns of a file.

    Arguments:
        columns: the user's setting.
        key: the name of the setting, for messages.
        timed: whether the caller needs a time for each edge.
        if_like_data: called if an edge list resembles a table of data, with a sentence on this, and the number of
            distinct values of each column that could hold a label or sites.

    >>> Roles({"from": ["house", "member"], "time": 1}).find("a.csv", ["t", "house", "member"], 3)
    {'from': (1, 2), 'time': (0,)}
    """

    columns: Columns = field(default_factory=dict)
    key: str = "columns"
    timed: bool = False
    if_like_data: Callable[[str, Mapping[str, int]], None] | None = None

    @staticmethod
    def of(columns: "Columns | Roles | None") -> "Roles":
        """Converts the argument `columns` of a public function."""
        return columns if isinstance(columns, Roles) else Roles({} if columns is None else columns)

    def require(self, known: Sequence[str], where: str = "this file") -> None:
        """Raises `RoleError` if the setting is malformed, or has a role that is not among `known`."""
        if not isinstance(self.columns, Mapping):
            raise RoleError(f"{self.key} is {self.columns!r:.60}, expected a mapping such as {{{known[0]}: NAME}}")
        for role, value in self.columns.items():
            if role not in known:
                raise RoleError(f"{self.key} has the role {role!r}, expected one of {', '.join(known)} for {where}")
            keys = ["column", *([_OPTIONS[role]] if role in _OPTIONS else [])]
            if isinstance(value, Mapping) and not set(value) <= set(keys):
                raise RoleError(f"{self.key}.{role} is {value!r:.60}, expected only the keys {' and '.join(keys)}")
            if not isinstance(self._long(role).get("values", {}), Mapping):
                raise RoleError(f"{self.key}.{role}.values must be a mapping, such as {{boot: up, halt: down}}")
        for role, parts in self.named.items():
            valid = all(isinstance(part, str) or (type(part) is int and part > 0) for part in parts)
            needed = role in ("from", "to", "player", "latency") or "player" in known
            if not valid or (len(parts) > 1 and role not in _JOINED) or (needed and not parts):
                raise RoleError(
                    f"{self.key}.{role} is {self.columns[role]!r:.60}, expected a column's name, or its number from 1"
                )
        if ("from" in self.named) != ("to" in self.named):
            raise RoleError(f"{self.key} names only one of the roles from and to, expected both")

    @property
    def named(self) -> dict[str, tuple[Any, ...]]:
        """The names or numbers of the columns of each role for which the user gave them."""
        given = {role: long["column"] for role in self.columns if "column" in (long := self._long(role))}
        return {
            role: () if one is None else tuple(one) if isinstance(one, list | tuple) else (one,)
            for role, one in given.items()
        }

    def is_header(self, row: Sequence[str]) -> bool:
        """Returns whether a row contains a column name that the user gave."""
        return any(_matches(part, row) for parts in self.named.values() for part in parts if isinstance(part, str))

    def find(self, where: str, header: Sequence[str], width: int) -> Places:
        """Returns the positions of the columns that the user named. `header` is empty if the file has none."""
        places: Places = dict.fromkeys(self.named, ())
        for role, parts in self.named.items():
            for part in parts:
                found = _matches(part, header) if isinstance(part, str) else [part - 1] * (part <= width)
                if len(found) != 1:
                    names = f"one of its columns ({', '.join(header):.200}) or " if any(header) else ""
                    raise RoleError(
                        f"{self.key}.{role} is {part!r}, which names {len(found)} columns of {where}; expected "
                        f"{names}a number from 1 to {width}"
                    )
                places[role] += (found[0],)
            if twice := [other for other in places if other != role and places[other] == places[role] != ()]:
                raise RoleError(f"{self.key} gives {twice[0]} and {role} the same column, expected different ones")
        return places

    def unit(self, role: str) -> str | None:
        """Returns the unit that the user gave for a role, or None."""
        return None if (unit := self._long(role).get("unit")) is None else str(unit)

    @property
    def meanings(self) -> dict[str, str]:
        """The event that each lower-case word stands for."""
        own = {str(word).lower(): str(event) for word, event in self._long("event").get("values", {}).items()}
        return {word: event for event, words in _SYNONYMS.items() for word in words} | own

    def events(self, cells: Sequence[str], known: Sequence[str], place: Callable[[int], str]) -> list[str]:
        """Translates the words of a column to the `known` events. `place` returns the location of a cell."""
        meanings = self.meanings
        for row, cell in enumerate(cells):
            if meanings.get(cell.lower()) not in known:
                raise self.unclear(
                    f"{place(row)} has the event {cell!r:.60}, expected {', '.join(known[:-1])} or {known[-1]}",
                    f"event: {{values: {{{cell:.60}: {known[0]}}}}}",
                )
        return [meanings[cell.lower()] for cell in cells]

    def unclear(self, problem: str, example: str) -> RoleError:
        """Returns an error that states a problem, and the setting that resolves it."""
        return RoleError(f"{problem}; set {self.key}, as in {{{example}}}")

    def note(self, places: Places, header: Sequence[str]) -> str:
        """Describes the roles with which a file was read, in the syntax of the setting."""
        roles = ", ".join(f"{role}: {column_text(one, header)}" for role, one in places.items() if one)
        return f"read with {self.key}={{{roles}}}"

    def _long(self, role: str) -> Mapping[str, Any]:
        value = self.columns.get(role, {})
        return value if isinstance(value, Mapping) else {"column": value}


def column_text(places: Sequence[int], header: Sequence[str]) -> str:
    """Formats the columns of a role as they are written in the setting."""
    names = [header[k] if k < len(header) and header[k] else str(k + 1) for k in places]
    return names[0] if len(names) == 1 else f"[{', '.join(names)}]"


def joined(rows: Sequence[Sequence[str]], places: Sequence[int]) -> list[str]:
    """Returns the cell of a role in each row. Several columns are joined by spaces, and are empty if one of them is."""
    parts = [[row[k] if k < len(row) else "" for row in rows] for k in places]
    return parts[0] if len(parts) == 1 else [" ".join(one) if all(one) else "" for one in zip(*parts, strict=True)]


def name_words(name: str) -> list[str]:
    """Splits a column name into lower-case words without accents. `FromNodeId` gives from, node and id."""
    plain = unicodedata.normalize("NFKD", re.sub(r"(?<=[a-z])(?=[A-Z])", " ", name))
    plain = "".join(letter for letter in plain if not unicodedata.combining(letter)).casefold()
    return re.findall(r"[^\W\d_]+|\d+", plain)


def _matches(name: str, header: Sequence[str]) -> list[int]:
    exact = [k for k, one in enumerate(header) if one == name]
    return exact or [k for k, one in enumerate(header) if one.casefold() == name.casefold()]
