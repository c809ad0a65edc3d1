"""Assigns roles to the columns of an edge list: those that the user named, and those that the file implies."""

from collections.abc import Collection, Sequence
from typing import NamedTuple

from .._support.roles import EVENT_WORDS, Places, RoleError, Roles, column_text, joined, name_words
from .assembly import WEIGHTS, is_number
from .contact_columns import TimeColumns, finest_clock, named_time_columns, small_time_column, unnamed_time_columns
from .counts import Row
from .data_tables import check_edges
from .player_columns import checked_ends, header_ends, named_ends

RESERVED = ("", "alpha", "weight", "type")
"""The attribute names with a meaning of their own. An unnamed column has the empty name."""

_ALIASES = {"α": "alpha", "alpha": "alpha", "type": "type"}
_WEIGHTS = {*WEIGHTS, "w", "count", "anzahl"}
_EXTENTS = ("end", "duration", "event")
"""The roles that state how long a contact lasts."""

_Cells = Sequence[Sequence[str]]


class EdgeColumns(NamedTuple):
    """The meaning of the columns of an edge list.

    Attributes:
        names: the edge attribute that each column becomes. All are empty for a plain list without a header.
        places: the columns of each role that the file has.
        times: all columns that hold times, including unused ones.
        notes: remarks for the user.
    """

    names: list[str]
    places: Places
    times: tuple[int, ...]
    notes: list[str]


def edge_columns(where: str, header: Sequence[str], rows: Sequence[Row], roles: Roles) -> EdgeColumns:
    """Returns the roles of the columns of an edge list. `header` is empty if the file has none.

    Raises:
        RoleError: a named column does not exist, or a role that was not named is ambiguous.
    """
    cells = [row for _, row in rows]
    width = len(header) or max(map(len, cells))
    places = roles.find(where, header, width)
    if not header and width > 4 and any(row[1:2] == ["CONN"] for row in cells):
        places = {"time": (0,), "from": (2,), "to": (3,), "event": (4,)} | places  # The format of the ONE simulator.
    timed = _times(where, header, cells, places, roles)
    times = () if timed is None else timed.every
    if timed is not None:
        places["time"] = timed.start
        if not any(map(places.get, _EXTENTS)):
            places.setdefault("end", timed.end)
        if "event" not in places and not any(map(places.get, _EXTENTS)):
            places["event"] = _link_events(where, header, cells, _free(width, places, times), roles)
    extents = [role for role in _EXTENTS if places.get(role)]
    if len(extents) > (timed is not None):
        raise RoleError(f"{roles.key} has {' and '.join(extents)}, expected a time and one of end, duration and event")
    if not header and not any(places.values()):
        for k, row in (one for one in rows if len(one[1]) > 3):
            raise RoleError(
                f"line {k} of {where} has {len(row)} columns ({', '.join(row):.200}), expected two players and a "
                f"number; name the columns in the first line, or set {roles.key}, as in {{from: 1, to: 2, time: 4}}"
            )
        if "weight" not in places:
            return EdgeColumns([""] * width, {"from": (0,), "to": (1,)}, (), [])
    if "from" not in places:
        j, i = _players(where, header, cells, _free(width, places, times), roles)
        places |= {"from": (j,), "to": (i,)}
    names = _header_names(header, cells, places) if header else _role_names(width, cells, places)
    places |= {role: (names.index(role),) for role in ("weight", "alpha") if role in names}
    if header and "from" not in roles.named:
        check_edges(where, header, cells, places, roles)
    notes = [
        f"contacts are instants, unless {roles.key} has {{duration: {name}}}"
        for name in header
        if roles.timed and not extents and "duration" in name_words(name)
    ]
    return EdgeColumns(
        names, {role: places[role] for role in sorted(places, key=places.__getitem__) if places[role]}, times, notes
    )


def _free(width: int, places: Places, times: Collection[int] = ()) -> list[int]:
    """Returns the columns that have no role yet."""
    return sorted(set(range(width)).difference(times, *places.values()))


def _times(where: str, header: Sequence[str], rows: _Cells, given: Places, roles: Roles) -> TimeColumns | None:
    """Returns the time columns of a contact list, or None for a table without times."""
    if given.get("time") == ():
        return None
    taken = {k for role, one in given.items() if role not in ("time", "end") for k in one}
    timed = _named_times(header, rows, taken) if header else unnamed_time_columns(rows)
    if timed is not None and not taken.isdisjoint(timed.every):
        timed = None
    if "time" in given:
        same = timed is not None and timed.start == given["time"]
        return timed if same else TimeColumns(given["time"], (), timed.every if timed and header else ())
    if timed is None:
        return None if header or "from" in given else small_time_column(where, rows, taken, roles)
    if header and not timed.end:
        others = [k for k in timed.every if k not in given.get("end", ())]
        return timed._replace(start=finest_clock(where, header, rows, timed.start, others, roles))
    return timed


def _named_times(header: Sequence[str], rows: _Cells, taken: Collection[int]) -> TimeColumns | None:
    words = [[] if k in taken else name_words(name) for k, name in enumerate(header)]
    timed = named_time_columns(words, rows, lambda places: len(taken) > 1 or named_ends(header, places) is not None)
    if timed is None:
        return None
    others = [k for k, name in enumerate(header) if k not in timed.every and name.casefold() not in RESERVED]
    return timed if len([k for k in others if not _WEIGHTS & set(words[k])]) > 1 else None


def _link_events(where: str, header: Sequence[str], rows: _Cells, free: Sequence[int], roles: Roles) -> tuple[int, ...]:
    """Returns the column that switches links on and off, or nothing if each line is a contact."""
    meanings, ends = roles.meanings, (named_ends(header, free) if header else None) or ()
    columns = {k: [cell.lower() for cell in joined(rows, [k])] for k in free if k not in ends}
    found = [k for k, cells in columns.items() if sum(cell in meanings for cell in cells) >= 0.75 * len(cells)]
    found = [k for k in found if any(meanings.get(cell) in ("up", "join") for cell in columns[k])]
    if len(found) == 1:
        return (found[0],)
    found += [
        k
        for k in columns
        if header and set(name_words(header[k])) <= EVENT_WORDS and len(set(columns[k])) == 2 and header[k]
    ]
    if found and roles.timed:
        column, words = column_text(found[:1], header), list(dict.fromkeys(columns[found[0]]))
        raise roles.unclear(
            f"column {column} of {where} may switch links on and off, or only describe contacts (event: null)",
            f"event: {{column: {column}, values: {{{words[0]}: up, {words[-1]}: down}}}}",
        )
    return ()


def _players(where: str, header: Sequence[str], rows: _Cells, free: Sequence[int], roles: Roles) -> tuple[int, int]:
    """Returns the positions of the sender and the receiver among the columns `free`."""
    unclear = roles.unclear(
        f"{where} has the columns {', '.join(header or rows[0])}, expected two player columns, as in from, to",
        "from: 1, to: 2",
    )
    whole = len(free) == len(header)
    free = [k for k in free if whole or not header or header[k]]
    if len(free) < 2:
        raise unclear
    if not header:
        return free[0], free[1]
    texts = [k for k in free if not all(k >= len(row) or is_number(row[k]) for row in rows)]
    j, i, *_ = texts if len(texts) > 1 and header[free[0]] else free
    ends = (header_ends(header) if whole else named_ends(header, free)) or (j, i)
    if len(titled := [k for k in free if header[k]]) > 2:
        ends = checked_ends(where, header, rows, titled, ends, roles)
    if any(header[k].casefold() in (*RESERVED, *_ALIASES) or _WEIGHTS & set(name_words(header[k])) for k in ends):
        raise unclear
    return ends


def _header_names(header: Sequence[str], rows: _Cells, places: Places) -> list[str]:
    """Returns the attribute names of the columns of a table with a header."""
    names = [_ALIASES.get(word.casefold(), word) for word in header]
    if "type" in names:
        place = names.index("type")
        if not {row[place] for row in rows if place < len(row)} <= {"Directed", "Undirected"}:
            names[place] = header[place].capitalize()
    if "weight" not in names and "weight" not in places:
        called = [k for k in _free(len(names), places) if _WEIGHTS & set(name_words(header[k]))]
        names = ["weight" if k in called[:1] else name for k, name in enumerate(names)]
    for role, words in (("weight", WEIGHTS), ("alpha", ("alpha",))):
        unfit = range(len(names)) if role in places else {k for one in places.values() for k in one}
        names = [f"column {k + 1}" if k in unfit and name.casefold() in words else name for k, name in enumerate(names)]
    given = {k: role for role in ("weight", "alpha") for k in places.get(role, ())}
    return [given.get(k, name) for k, name in enumerate(names)]


def _role_names(width: int, rows: _Cells, places: Places) -> list[str]:
    """Names the columns of a table without a header. A number between the players and the time is the weight."""
    called = {k: f"{role} of day" if n else role for role, one in places.items() for n, k in enumerate(one)}
    between = places.get("time", ())[:1] == (3,) and "weight" not in places
    if between and all(map(is_number, joined(rows, [2]))):
        called.setdefault(2, "weight")
    return [called.get(k, f"column {k + 1}") for k in range(width)]
