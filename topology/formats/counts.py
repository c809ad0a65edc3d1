"""Recognises the numbers of players and edges that some programs write above an edge list."""

from collections.abc import Sequence

from ..graph import GraphFileError

Row = tuple[int, list[str]]


def without_lone_counts(where: str, rows: list[Row]) -> tuple[list[Row], list[str]]:
    """Removes up to two leading lines that each hold only the number of players or the number of edges.

    It returns the remaining rows, and a note for the user about each removed line.

    Raises:
        GraphFileError: the number in such a line equals neither the number of players nor the number of edges.
    """
    lone = next((k for k, (_, row) in enumerate(rows) if not (row[0].isdecimal() and not any(row[1:]))), 0)
    if not 0 < lone <= 2 or not rows[lone][1][1:]:
        return rows, []
    edges = rows[lone:]
    players = len(_names(edges))
    for line, (count, *_) in rows[:lone]:
        if int(count) not in (players, len(edges)):
            raise GraphFileError(
                f"line {line} of {where} is {count!r}, expected two players, or a count of the {players} players or "
                f"{len(edges)} edges below it; remove the line, or put # before it"
            )
    return edges, [f"line {line} holds a count" for line, _ in rows[:lone]]


def without_counts(rows: list[Row]) -> tuple[list[Row], list[str]]:
    """Removes a first line `n m` or `n n m` that gives the number n of players and the number m of edges.

    The line is kept if it could also be an edge. The function returns the rows, and a list of notes that tell the user
    how such a line was interpreted.
    """
    (line, first), edges = rows[0], rows[1:]
    first = [cell for cell in first if cell]
    counts = len(first) > 1 and first[:-1] in ([first[0]], [first[0]] * 2) and all(map(str.isdecimal, first))
    if not counts or len(edges) < 2 or int(first[-1]) != len(edges) or int(first[0]) < len(names := _names(edges)):
        return rows, []
    other_width = all(len(row) != len(first) for _, row in edges)
    no_edge = first[0] == first[1] or first[1] not in names
    if other_width or (int(first[0]) == len(names) and no_edge):
        lacking = int(first[0]) - len(names)
        left_out = f", and the {lacking} players without an edge are left out" if lacking else ""
        return edges, [f"line {line} counts the players and edges{left_out}"]
    return rows, [f"line {line} is read as an edge, so put # before it if it counts the players and edges"]


def _names(rows: Sequence[Row]) -> set[str]:
    return {name for _, row in rows for name in row[:2]}
