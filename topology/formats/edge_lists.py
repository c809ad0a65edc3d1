"""Reads graphs from tables: edge lists, contact lists, adjacency lists and adjacency matrices."""

import math
import re
from collections import Counter
from collections.abc import Sequence
from itertools import takewhile

import networkx as nx
import numpy as np

from .._support.input_files import Given, InputFile, decoded, read_input
from .._support.roles import Roles, RoleTable, are_timestamps, is_numeric
from .._support.tables import Cells, read_table, without_margins
from .assembly import Edge, FileGraph, from_networkx, plain_name, usual_spellings, with_weights
from .matrix_tables import Matrix, matrix_in

_TIME_ROLES = ("time", "end", "duration", "event")

_COMMENT = re.compile(rb"[ \t]#[ \t]+[^\s\d].*")
"""A comment at the end of a line. Names such as `Ward #1` and `Ward # 2` are none."""


def read_edge_table(file: InputFile, directed: bool | None, roles: Roles) -> FileGraph:
    """Reads an edge list, a contact list or an adjacency matrix; see `read_graph`."""
    content = read_input(file)
    if content.rstrip().endswith(b"}"):  # networkx writes lines such as `j i {'alpha': 0.25}`.
        parsed = from_networkx(nx.parse_edgelist(decoded(content).splitlines(), create_using=nx.MultiDiGraph))
        parsed.directed = False
        return with_weights(str(file), parsed, roles)
    cells = without_margins(_cells(file, content))
    matrix = None if roles.columns or roles.timed else matrix_in(str(file), cells)
    if matrix is not None and (graph := _of_matrix(matrix, len(cells.frame.columns))) is not None:
        return graph
    table = RoleTable(cells, roles, ("from", "to", "weight", "alpha", "type", *_TIME_ROLES))
    if "from" not in table.places:
        table.assign(*_layout(table, roles))
    table.require("from", "to")
    if not (table.header or roles.columns) and "weight" in table.places and _are_shares(table, directed):
        table.places["alpha"] = table.places.pop("weight")
    return _of_list(table, roles)


def read_adjacency_list(file: InputFile) -> FileGraph:
    """Reads a list in which each line has a player followed by its neighbours."""
    players, edges = dict[str, dict[str, str]](), list[Edge]()
    for row in _cells(file, read_input(file)).texts():
        names = [plain_name(cell) for cell in takewhile(lambda cell: cell[:1] != "#", row) if cell]
        if "{" in "".join(names):
            raise ValueError(f"{file} has attributes in braces, expected names only; call the file .edgelist")
        players |= {name: {} for name in names}
        edges += [(names[0], name, {}) for name in names[1:]]
    return FileGraph(players, edges)


def _cells(file: InputFile, content: bytes) -> Cells:
    cells = read_table(Given.of_bytes(file.name, _COMMENT.sub(b"", content)), header=False, comments="#%", ragged=True)
    if cells.frame.empty:
        raise ValueError(f"{file} holds no edge, expected a line for each; lines that begin with # are comments")
    return cells


def _layout(table: RoleTable, roles: Roles) -> tuple[Sequence[str], Sequence[int]]:
    """Returns the roles that the values of the free columns imply, and these columns. Unclear columns get none."""
    free = table.free
    values = [set(table.columns[k]) for k in free]
    if table.header:  # The two ends of edges stand side by side, and share their names.
        may_be_ends = len(free) in (2, 3) and free[1] == free[0] + 1
        if may_be_ends and (len(table.header) == 2 or 2 * len(values[0] & values[1]) >= min(map(len, values[:2]))):
            return ("from", "to"), free
    elif values[1:2] == [{"CONN"}]:  # The format of the ONE simulator.
        return ("time", "from", "to"), [free[0], *free[2:]]
    elif len(free) == 2 or (len(free) == 3 and table.places.keys() & {"time", "weight"}):
        return ("from", "to", "weight"), free
    elif len(free) == 3:
        return _three_columns(table, values, roles), free
    return (), ()


def _three_columns(table: RoleTable, values: Sequence[set[str]], roles: Roles) -> Sequence[str]:
    """Decides whether a time comes before the two players, or a time or a weight after them."""
    first, second, third = values
    before = len(first & second) / len(first | second)
    after = len(second & third) / len(second | third)
    is_stamp = [are_timestamps(table.columns[k]) for k in table.free]
    if is_stamp == [False, False, True] or (roles.timed and before > 2 * after):
        return "from", "to", "time"
    ends_come_last = after > max(2 * before, 1 / 3) or (roles.timed and not any(map(is_numeric, third)))
    if is_stamp == [True, False, False] or (ends_come_last and (roles.timed or len(first) > len(second | third))):
        return "time", "from", "to"
    if ends_come_last:
        raise roles.unclear(
            f"{table.place(0)} may have a time and two players, or two players and a weight (weight: 3)", "time: 1"
        )
    return "from", "to", "weight"


def _of_list(table: RoleTable, roles: Roles) -> FileGraph:
    senders, receivers = (table[role].parsed(_player, "the name of a player") for role in ("from", "to"))
    spelling = usual_spellings([*senders, *receivers])
    edges: list[Edge] = [(spelling[j], spelling[i], {}) for j, i in zip(senders, receivers, strict=True)]
    for role in filter(table.places.get, ("weight", "alpha")):
        for edge, value in zip(edges, table[role].numbers(expected=f"a number; or set {roles.key}"), strict=True):
            if not math.isnan(value):
                edge[2][role] = value
    if not table.header:
        _require_first_edge(table, edges)
    kinds = set(table["type"].cells) if table.places.get("type") else set()  # Gephi states each edge's direction.
    if kinds >= {"Directed", "Undirected"}:
        raise roles.unclear(f"{table.place(0)} is among Directed and Undirected edges, expected one kind", "type: null")
    times = {role: table[role] for role in filter(table.places.get, _TIME_ROLES) if table.places.get("time")}
    players: dict[str, dict[str, str]] = {player: {} for j, i, _ in edges for player in (j, i)}
    return FileGraph(players, edges, "Directed" in kinds, notes=[f"{len(edges)} lines, {table.note}"], times=times)


def _player(cell: str) -> str:
    if not cell:
        raise ValueError
    return plain_name(cell)


def _require_first_edge(table: RoleTable, edges: Sequence[Edge]) -> None:
    """Refuses a first line that may name the columns, or count the players and the edges."""
    (j, i, _), *others = edges
    players = {player for edge in others for player in edge[:2]}
    first = [column[0] for column in table.columns if column[0]]
    may_count = j.isdecimal() and int(j) >= len(players) and first[-1] == str(len(others)) != "1"
    may_name = not is_numeric(j) and players.isdisjoint((j, i))
    if others and (may_count or may_name):
        raise ValueError(
            f"{table.place(0)} has {j!r} and {i!r}, which may be names of columns or counts; if so, remove the line "
            "or put # before it, and if they are players, write a line from,to above it"
        )


def _are_shares(table: RoleTable, directed: bool | None) -> bool:
    """Returns whether weights can be α: they sum to 1 for most receivers, or to at most 1 if edges are one-way."""
    sums = Counter[str]()
    for j, i, weight in zip(table["from"].cells, table["to"].cells, table["weight"].numbers(), strict=True):
        sums.update(dict.fromkeys([i] if directed else [j, i], weight))
    whole = sum(abs(total - 1) < 1e-6 for total in sums.values())
    return all(total < 1 + 1e-6 for total in sums.values()) and bool(directed or 2 * whole >= len(sums))


def _of_matrix(matrix: Matrix, width: int) -> FileGraph | None:
    """Reads a matrix whose rows are senders, unless they sum to 1 and the columns do not.

    `width` counts the columns of the file. The result is None for a small table without a column of names that
    is more likely to be a list of edges between numbered players.
    """
    size = math.isqrt(len(matrix.entries.cells))
    values = np.nan_to_num(matrix.entries.numbers(expected="a number of a matrix")).reshape(size, size)
    has_whole_ends = not (values[:, :2] % 1).any()
    is_adjacency = size > 2 and (not values.diagonal().any() or np.isin(values, (0, 1)).all())
    if size == width < 4 and has_whole_ends and not is_adjacency:
        return None
    by_sender, by_receiver = (np.allclose(values.sum(axis), 1, 0, 1e-6) and values.min() >= 0 for axis in (0, 1))
    note = f"an adjacency matrix of {size} players"
    if by_receiver and not by_sender:
        values = values.T
        note += "; each row holds the weights of one receiver, because the rows sum to 1"
    key = "alpha" if by_sender or by_receiver else "weight"
    names = matrix.names or [str(k) for k in range(size)]
    edges = [(names[j], names[i], {key: float(values[j, i])}) for j, i in np.argwhere(values)]
    return FileGraph({name: {} for name in names}, edges, directed=True, notes=[note])
