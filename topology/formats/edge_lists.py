"""Reads graphs from edge lists, adjacency lists and adjacency matrices in delimited text."""

import csv
import re
from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any, TypeAlias

import networkx as nx

from .._support.delimited import SEPARATORS, CellKind, count_titles, declared_separator, find_separator, has_header
from .._support.roles import EDGE_ROLES, Places, Roles, joined, name_words
from .._support.time_cells import TIME_WORDS, is_date
from ..graph import GraphFileError, name_some
from .assembly import (
    Edge,
    EdgeTimes,
    FileGraph,
    as_number,
    from_networkx,
    is_number,
    plain_name,
    with_named_weights,
)
from .counts import without_counts, without_lone_counts
from .edge_columns import RESERVED, edge_columns
from .player_columns import header_ends, named_ends

Row: TypeAlias = tuple[int, list[str]]
"""A row of a text table: its line number in the file, and its cells."""


def read_edge_table(where: str, text: str, directed: bool | None = None, roles: Roles | None = None) -> FileGraph:
    """Reads an edge list with optional numeric columns, or an adjacency matrix with or without names.

    An unnamed third column is read as the aggregation weights α if its values are fractions that sum to 1 for at least
    half of the receivers. Otherwise it is read as the edge attribute `weight`. In a directed list, the fractions may
    omit the self-weight, and so sum to less than 1.

    If each line has a time (a contact list), the time columns are not read as players or weights; see
    `edge_columns`.
    """
    lines, roles = _lines(where, text), Roles.of(roles)
    if any(line.endswith("}") and "{" in line for _, line in lines):
        return with_named_weights(where, _with_attributes(where, lines), roles)
    roles.require(EDGE_ROLES, where)
    rows, separator = _rows(lines, keep_empty=bool(roles.named))
    if not rows:
        raise GraphFileError(f"{where} holds no edge, expected a line for each; lines that begin with # are comments")
    rows, lone_counts = without_lone_counts(where, rows)
    if not (roles.columns or roles.timed) and (matrix := _matrix(where, rows)) is not None:
        return matrix
    rows, counts = without_counts(rows)
    header: list[str] = []
    if (len(rows) > 1 and roles.is_header(rows[0][1])) or _has_header(where, rows):
        header, rows = rows[0][1], rows[1:]
        if all(len(row) == len(header) + 1 and row[0] == str(n) for n, (_, row) in enumerate(rows, 1)):
            rows = [(k, row[1:]) for k, row in rows]  # R numbers the lines, and gives that column no name
    elif not roles.named:
        _require_pairs(where, rows)
    names, places, times, remarks = edge_columns(where, header, rows, roles)
    edges = _edges(where, rows, names, places, separator)
    what = "link events" if "event" in places else "contacts" if "time" in places else "edges"
    notes = [f"{len(edges)} {what}, separated by {separator}", *lone_counts, *counts]
    notes.append(f"the first line names the columns ({', '.join(header)})" if header else "no line names the columns")
    if names == ["", "", ""]:
        shares = _are_shares(edges, one_way=bool(directed))
        key = "alpha" if shares else "weight"
        edges = [(j, i, {key: data[""]} if data else {}, both) for j, i, data, both in edges]
        notes.append(f"the third one is {'alpha' if shares else 'a weight'}")
        places[key] = (2,)
    if len(names) > 2:
        notes += [roles.note(places, header), *remarks]
    used = {*times, *(k for one in places.values() for k in one)}
    passed_over = [name for k, name in enumerate(names) if k not in used and name not in RESERVED]
    if header and passed_over and not {"weight", "alpha"} & set(names):
        notes.append(f"none is called weight, and {name_some(passed_over)} does not affect the weights")
    players: dict[str, dict[str, Any]] = {player: {} for j, i, *_ in edges for player in (j, i)}
    timed = _edge_times(where, rows, names, places, roles) if "time" in places else None
    if timed is not None:
        notes.append(f"{timed.column!r} is the time, which only changes.kind=contacts uses")
    return FileGraph(players, edges, notes=notes, from_both_ends=True, times=timed)


def read_adjacency_list(where: str, text: str) -> FileGraph:
    """Reads an adjacency list, in which each line has a player followed by its neighbours."""
    if "{" in text:
        raise GraphFileError(f"{where} has attributes in braces, expected names only; call the file .edgelist")
    rows, _ = _rows(_lines(where, text))
    edges: list[Edge] = [(row[0], name, {}, True) for _, row in rows for name in row[1:] if name]
    return FileGraph({name: {} for _, row in rows for name in row if name}, edges, from_both_ends=True)


# --- from text to cells -----------------------------------------------------------------------------------------------


def _name(cell: str) -> str:
    return cell if cell.isascii() else plain_name(cell)


_COMMENT = re.compile(r"\s#(?=\s+[^\s\d])")


def _lines(where: str, text: str) -> list[tuple[int, str]]:
    """Returns the line number and the text of each line, except for empty lines and comments."""
    text = text.replace("\0", "")  # fixed-width exports leave NUL characters
    lines: list[tuple[int, str]] = []
    in_quotes, written = False, re.split(r"\r\n|\r|\n", text.rstrip("\r\n"))
    for k, line in enumerate(written, 1):
        if in_quotes:  # a quoted cell continues from the previous line
            lines[-1] = (lines[-1][0], f"{lines[-1][1]} {line.strip(' ')}")
            in_quotes = line.count('"') % 2 == 0
        elif not line.lstrip().startswith(("#", "%")):
            in_quotes = line.count('"') % 2 == 1
            if in_quotes and (before := _COMMENT.split(line)[0]).count('"') % 2 == 0:
                line, in_quotes = before, False  # a quotation mark in the comment at its end opens no cell
            lines.append((k, line.strip(" ")))
    if in_quotes and lines[-1][0] < len(written):
        raise GraphFileError(
            f"line {lines[-1][0]} of {where} opens a quotation mark that is never closed, so that all later lines "
            "would be one cell; close it, or take it out"
        )
    return [(k, line) for k, line in lines if line.strip("\t;,| \"'")]


def _with_attributes(where: str, lines: Sequence[tuple[int, str]]) -> FileGraph:
    """Parses lines of the form `j i {'alpha': 0.25}`, which networkx writes."""
    _require_pairs(where, [(k, line.partition("#")[0].split()) for k, line in lines])
    multigraph: Any = nx.MultiDiGraph()
    parsed = from_networkx(nx.parse_edgelist([line for _, line in lines], create_using=multigraph, data=True))
    parsed.edges = [(j, i, data, True) for j, i, data, _ in parsed.edges]
    parsed.from_both_ends = True
    return parsed


def _rows(lines: Sequence[tuple[int, str]], *, keep_empty: bool = False) -> tuple[list[Row], str]:
    """Splits lines into cells, and drops titles and, unless `keep_empty` is set, empty columns.

    It returns the rows, each with its line number, and the name of the separator.
    """
    if lines and declared_separator(lines[0][1].lower()) is not None:
        lines = lines[1:]
    mark = find_separator([line for _, line in lines], ragged=True)
    if mark not in SEPARATORS:
        words = [(k, re.split(r"\s#", line)[0]) for k, line in lines]
        rows = [(k, _words(line)) for k, line in words if line.strip()]
    else:
        while len(lines) > 2 and mark not in lines[0][1]:  # skips titles above the table
            lines = lines[1:]
        plain = [(k, line if '"' in line else _COMMENT.split(line)[0]) for k, line in lines]
        cells = csv.reader((line for _, line in plain), delimiter=mark, skipinitialspace=True)
        rows = [(k, [cell.strip() for cell in row]) for (k, _), row in zip(plain, cells, strict=False)]
    rows = rows[count_titles([row for _, row in rows], _kind, is_header=_starts_with_names) :]
    filled = sorted({place for _, row in rows for place, cell in enumerate(row) if cell})
    if filled and not keep_empty and filled != list(range(max(len(row) for _, row in rows))):
        rows = [(k, [row[place] for place in filled if place < len(row)]) for k, row in rows]
    return rows, SEPARATORS.get(mark or "", "blanks")


def _starts_with_names(rows: Sequence[Sequence[str]]) -> bool:
    """Returns whether the first row is a header that names the sender and receiver, or the columns of a matrix."""
    first, *below = rows
    if named_ends(first, range(len(first))) and any(cell.casefold() in TIME_WORDS for cell in first):
        return True
    return bool(header_ends(first)) or (not first[0] and [cell for cell in first if cell] == [row[0] for row in below])


def _kind(cell: str) -> CellKind:
    return "gap" if not cell else "number" if is_number(cell) else "date" if is_date(cell) else "word"


def _words(line: str) -> list[str]:
    if '"' in line:
        return [quoted or word for quoted, word in re.findall(r'"([^"]*)"|([^\s",]+)', line)]
    return line.split() if "," not in line or re.search(r"\s\d+,\d+$", line) else re.split(r"[\s,]+", line.strip(", "))


def _require_pairs(where: str, rows: Sequence[Row]) -> None:
    for k, row in rows:
        if len(row) < 2 or not (row[0] and row[1]):
            raise GraphFileError(
                f"line {k} of {where} is {' '.join(row)!r}, expected 'j i', 'j i alpha' or 'j i {{...}}': two players"
            )


# --- interpreting the columns -----------------------------------------------------------------------------------------


def _has_header(where: str, rows: Sequence[Row]) -> bool:
    """Returns whether the first line is a header. Raises an error if it could equally be an edge."""
    (line, first), others = rows[0], [row for _, row in rows[1:]]
    cells = {cell for row in others for cell in row}
    ends = header_ends(first)
    if ends and not others and {word.casefold() for word in first} & {"from", "source", "von"}:
        raise GraphFileError(f"{where} names its columns and holds no edge, expected a line for each")
    if ends and others and cells.isdisjoint(first[k] for k in ends):
        stem = name_words(first[ends[0]])[:-1]  # Ward 1 and Ward 2 above Ward 3 and Ward 4 are players
        if not stem or all(name_words(row[ends[0]])[:-1] != stem for row in others if len(row) > ends[0]):
            return True
    if has_header([first, *others], _kind, strict=True):
        return True
    two_names = len(first) > 1 and all(first[:2]) and _kind(first[0]) == "word"
    if two_names and len(others) > 1 and cells.isdisjoint(first[:2]):
        pairs = [row[:2] for row in others if len(row) > 1]
        degree = Counter(name for pair in pairs for name in set(pair))
        if all(max(degree[name] for name in pair) > 1 for pair in pairs):  # no other edge is isolated
            raise GraphFileError(
                f"line {line} of {where} may name two columns or two players, {first[0]!r} and {first[1]!r}, which "
                "occur in no other line; call the columns from,to, or write a line from,to above if these are players"
            )
    return False


def _edges(where: str, rows: Sequence[Row], names: Sequence[str], places: Places, separator: str) -> list[Edge]:
    """Returns one edge for each row. Columns other than the players and the direction become its attributes."""
    way = names.index("type") if "type" in names else None
    skipped = (*places["from"], *places["to"], way)
    numbers = {name: _numbers(where, rows, k, name, separator) for k, name in enumerate(names) if k not in skipped}
    senders, receivers = (joined([row for _, row in rows], places[role]) for role in ("from", "to"))
    edges = list[Edge]()
    for place, ((k, cells), j, i) in enumerate(zip(rows, senders, receivers, strict=True)):
        if any(cells[len(names) :]) or not (j and i):
            what = f"has {len(cells)} columns, expected {len(names)}" if len(cells) != len(names) else "lacks a player"
            raise GraphFileError(f"line {k} of {where} {what}: {', '.join(cells)}")
        data = {name: values[place] for name, values in numbers.items() if values[place] is not None}
        edges.append((_name(j), _name(i), data, way is None or cells[way : way + 1] != ["Directed"]))
    return edges


def _edge_times(where: str, rows: Sequence[Row], names: Sequence[str], places: Places, roles: Roles) -> EdgeTimes:
    lines, cells = [line for line, _ in rows], [row for _, row in rows]
    texts = {role: joined(cells, places[role]) for role in ("time", "end", "duration", "event") if role in places}
    ups = None
    if "event" in texts:
        events = roles.events(texts["event"], ("up", "down", "join", "leave"), lambda k: f"line {lines[k]} of {where}")
        ups = [event in ("up", "join") for event in events]
    durations = (names[places["duration"][0]], texts["duration"]) if "duration" in texts else None
    return EdgeTimes(names[places["time"][0]], lines, texts["time"], texts.get("end"), durations, ups)


def _numbers(where: str, rows: Sequence[Row], place: int, name: str, separator: str) -> list[float | str | None]:
    """Returns the cells of a column as numbers, or as text if the column is not numeric. Empty cells are None."""
    cells = [row[place] if place < len(row) else "" for _, row in rows]
    texts = [cell for cell in cells if cell]
    plain = [re.sub(r"(?<=\d)[\s'’](?=\d{3})", "", cell) for cell in texts]
    decimal = _decimal_mark(plain, separator) if name in ("", "alpha", "weight") else "."
    if decimal is None:
        k, cell = next((k, cell) for (k, _), cell in zip(rows, cells, strict=True) if _AMBIGUOUS.fullmatch(cell))
        raise GraphFileError(
            f"line {k} of {where} has {cell}, which may be {re.sub('[.,]', '', cell)} or {cell.replace(',', '.')}0; "
            "write it as one of these"
        )
    other = "," if decimal == "." else "."
    values = dict(zip(texts, (as_number(cell.replace(other, "")) for cell in plain), strict=True))
    wrong = next((cell for cell in texts if values[cell] is None and cell.casefold() not in _GAPS), None)
    if wrong is not None and name in ("", "alpha", "weight"):
        k, row = next(row for row, cell in zip(rows, cells, strict=True) if cell == wrong)
        raise GraphFileError(f"line {k} of {where} has {wrong!r} where a number is expected: {', '.join(row)}")
    if wrong is not None:
        return [cell or None for cell in cells]
    return [values.get(cell) for cell in cells]


_GAPS = {"na", "n/a", "nan", "null", "none", "-", "?"}
_AMBIGUOUS = re.compile(r"[1-9]\d{0,2}[.,]\d{3}")


def _decimal_mark(cells: Sequence[str], separator: str) -> str | None:
    """Detects whether a column uses a point or a comma as its decimal mark, and returns that mark.

    The result is None if the mark is ambiguous, as in 1.234 or 1,234, where it could separate thousands.
    """
    marks = [cell for cell in cells if re.search(r"\d[.,]\d", cell)]
    for cell in marks:
        if "," in cell and "." in cell:
            return max(".,", key=cell.rfind)
    for mark, other in ((",", "."), (".", ",")):
        with_mark = [cell for cell in marks if mark in cell]
        if any(cell.count(mark) > 1 for cell in with_mark):
            return other
        if any(not _AMBIGUOUS.fullmatch(cell) for cell in with_mark):
            return mark
    if any("," in cell for cell in marks) or (separator == "semicolons" and 0 < len(marks) < len(cells)):
        return None
    return "."


def _are_shares(edges: Sequence[Edge], *, one_way: bool) -> bool:
    """Returns whether the values of an unnamed column can be aggregation weights α; see `read_edge_table`."""
    sums: Counter[str] = Counter()
    for j, i, data, _ in edges:
        for listener in {i} if one_way else {j, i}:
            sums[listener] += data.get("", 0.0)
    whole = sum(abs(total - 1) < 1e-6 for total in sums.values())
    possible = all(0 <= data.get("", 0.0) <= 1 for _, _, data, _ in edges) and max(sums.values()) <= 1 + 1e-6
    return possible and (one_way or 2 * whole >= len(sums))


# --- adjacency matrices -----------------------------------------------------------------------------------------------


def _matrix(where: str, rows: Sequence[Row]) -> FileGraph | None:
    """Reads the rows as an adjacency matrix. Returns None if the rows do not form such a matrix.

    The players' names may be in both the first row and the first column, in the first row only, or absent. The entry in
    row j and column i is the weight that i gives to j. If the rows sum to 1 and the columns do not, the matrix is
    transposed, so that rows are receivers.
    """
    first, n = [_name(cell) for cell in rows[0][1]], len(rows) - 1
    left = [_name(row[0]) for _, row in rows[1:]]
    if n > 1 and left == first and {len(row) for _, row in rows[1:]} == {n + 1}:  # R omits the header of the row names
        first = ["", *first]
    places = {name.casefold(): k for k, name in enumerate(first) if k}
    keys = [name.casefold() for name in left]
    labelled = len(set(keys)) == n and places.keys() >= set(keys)
    if n > 0 and labelled and (not first[0] or (n > 1 and not is_number(first[0]))):
        order = [places[key] for key in keys]
        names, body = left, [(k, [row[place] for place in order if place < len(row)]) for k, row in rows[1:]]
    elif n > 1 and not first[0] and 2 * len(places.keys() & set(keys)) >= n and not header_ends(first):
        wrong = next(k for k, key in enumerate(keys) if key not in places or key in keys[:k])
        raise GraphFileError(
            f"line {rows[wrong + 1][0]} of {where} begins with {left[wrong]!r}, expected a name that also stands above "
            "the matrix, and each once"
        )
    else:
        headed = (
            n > 1 and len(first) == len(set(first)) == n and not header_ends(first) and not any(map(is_number, first))
        )
        names, body = (first, list(rows[1:])) if headed else ([str(k) for k in range(n + 1)], list(rows))
        if n < 1 or not _is_square(body):
            return None
    table = [_matrix_row(cells) for _, cells in body]
    for (k, cells), values in zip(body, table, strict=True):
        if len(values) != len(names):
            raise GraphFileError(
                f"line {k} of {where} does not hold {len(names)} numbers of a matrix: {', '.join(cells)}"
            )
    columns = list(zip(*table, strict=True))
    by_listener = _sum_to_one(table) and not _sum_to_one(columns)
    key = "alpha" if by_listener or _sum_to_one(columns) else "weight"
    edges = list[Edge]()
    for name, heard in zip(names, columns if by_listener else table, strict=True):
        edges += [(name, other, {key: value}, False) for other, value in zip(names, heard, strict=True) if value]
    notes = [f"an adjacency matrix of {len(names)} players"]
    notes += ["each row holds the weights of one receiver, because the rows sum to 1"] if by_listener else []
    return FileGraph({name: {} for name in names}, edges, notes=notes)


def _matrix_row(cells: Sequence[str]) -> list[float]:
    """Returns the numeric cells as numbers, with 0 for an empty cell."""
    return [value for cell in cells if (value := as_number(cell or "0")) is not None]


def _sum_to_one(rows: Iterable[Sequence[float]]) -> bool:
    return all(abs(sum(row) - 1) < 1e-6 and min(row) >= 0 for row in rows)


def _is_square(rows: Sequence[Row]) -> bool:
    """Returns whether the rows are an unlabelled square matrix rather than an edge list.

    A 3 × 3 or 2 × 2 table could also be a list of edges. It counts as a matrix only if it has features that are
    unlikely in an edge list, such as a zero diagonal in a 3 × 3 table.
    """
    n = len(rows)
    if any(len(row) != n for _, row in rows):
        return False
    table = [_matrix_row(row) for _, row in rows]
    if any(len(row) != n for row in table):
        return False
    if any(not value.is_integer() for row in table for value in row[:2]):
        return n > 2 or _sum_to_one(table) or _sum_to_one(list(zip(*table, strict=True)))
    return n > 3 or (n == 3 and (not any(table[k][k] for k in range(n)) or {v for row in table for v in row} <= {0, 1}))
