"""Reads graph files: GraphML and similar formats, edge lists, adjacency lists and matrices."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from ._support.input_files import InputFile, input_file, read_input, suffix_of
from ._support.phrases import error_text
from ._support.roles import Columns, Roles
from .formats.assembly import FileGraph, assembled, with_weights
from .formats.edge_lists import read_adjacency_list, read_edge_table
from .formats.graphml_writer import write_graph as write_graph
from .formats.programs import PROGRAMS
from .graph import AnyGraph, GraphFileError

_SUFFIXES = (*PROGRAMS, ".csv", ".tsv", ".edgelist", ".edges", ".txt", ".dat", ".adjlist")


def read_graph(
    path: str | os.PathLike[str],
    *,
    directed: bool | None = None,
    labels: bool = True,
    columns: Columns | Roles | None = None,
) -> AnyGraph:
    """Reads a graph from a file. The suffix determines the format, and a further `.gz` marks a compressed file.

    - `.graphml`, `.gexf`, `.gml`, `.net` (Pajek), `.json` (node-link): the formats of common graph programs. The edges
      of a file must be all one-way or all two-way.
    - `.csv`, `.tsv`, `.txt`, `.edges`, `.edgelist`, `.dat`: an edge list. Each line has a sender j, a receiver i and an
      optional number. Tabs, semicolons, commas or spaces separate the cells, and quotes and decimal commas are
      supported. Columns without a role are not read. Without a header, a third column is read as `alpha` if it sums to
      1 for most receivers, and otherwise as `weight`. Lines such as `j i {'alpha': 0.25}` are also accepted.
    - The same suffixes, if the table has a time column: a contact list, such as `t i j` or `from to unixtime`. The
      graph contains all contacts, whatever their time. Lines may also switch links on and off, as in
      `20 CONN 3 7 up`. In a dynamic GEXF file, each timed weight or else each spell of an edge is a contact.
    - The same suffixes, if the table is a square of numbers: an adjacency matrix. The players' names may be given in
      the first row and the first column. Each row belongs to a sender. If the rows sum to 1 and the columns do not,
      each row belongs to a receiver, as in a mixing matrix.
    - `.adjlist`: an adjacency list. The line `j i k …` means that i, k, … learn from j.

    In lists, a line that begins with `#` or `%` is a comment. Players are named by their `label` or `name` attributes
    if these attributes distinguish the players. If all names are whole numbers, they are converted to integers and
    sorted. Repeated edges are counted, or their weights are summed. `graph["read"]` describes how the file was
    interpreted.

    Arguments:
        path: the file.
        directed: True for one-way edges, False for two-way edges. By default the file determines the direction, and the
            edges of lists are two-way, unless a column `Type` contains `Directed`.
        labels: whether to name players by their labels. If False, the node ids of the file are used.
        columns: the columns that have the roles `from`, `to`, `weight`, `alpha`, `time`, `end`, `duration` and `event`,
            by name or by number from 1, as in `{"from": "caller", "to": "callee", "time": 3}`. A list joins several
            columns, and None states that there is no such column. Other roles follow from usual names, such as `source`
            and `target`. In the formats of graph programs, `weight` and `alpha` name edge attributes. `duration` is
            never inferred.

    Returns:
        A `networkx.Graph` or `networkx.DiGraph`. Pass it to `validate` if its edges have `alpha`, and otherwise to
        `attach_alpha`.

    Raises:
        GraphFileError: the file is missing, unreadable, empty, damaged, ambiguous, unsafe or of unknown format.
    """
    file, roles = input_file(path), Roles.of(columns)
    parsed = read_edges(file, directed, roles)
    if "event" in parsed.times:  # The end of a contact is not a second contact.
        ends = {word for word, event in roles.meanings.items() if event in ("down", "leave")}
        lines = list(zip(parsed.edges, parsed.times["event"].cells, strict=True))
        begun = {frozenset(edge[:2]) for edge, word in lines if word.lower() not in ends}
        parsed.edges = [edge for edge, word in lines if word.lower() not in ends or frozenset(edge[:2]) not in begun]
    with _as_file_error(file):
        return assembled(str(file), parsed, directed=directed, labels=labels)


def read_edges(file: InputFile, directed: bool | None, roles: Roles) -> FileGraph:
    """Reads a graph file without merging repeated edges; see `read_graph`."""
    suffix = suffix_of(file)
    with _as_file_error(file):
        if suffix in PROGRAMS:
            kind, read = PROGRAMS[suffix]
            content = read_input(file)
            try:
                parsed = read(content)
            except Exception as reason:  # networkx and the parsers of XML and JSON have dozens of errors.
                raise ValueError(
                    f"{file} cannot be read as {kind}: {error_text(reason):.300}; export it again in UTF-8, or as an "
                    "edge list"
                ) from reason
            parsed = with_weights(str(file), parsed, roles)
        elif suffix == ".adjlist":
            parsed = with_weights(str(file), read_adjacency_list(file), roles)
        elif suffix in _SUFFIXES:
            parsed = read_edge_table(file, directed, roles)
        else:
            raise ValueError(f"{file.name} has suffix {suffix!r}, expected one of {', '.join(_SUFFIXES)}, or .gz")
    if not parsed.players:
        raise GraphFileError(f"{file} holds no player, expected at least one; check that it was written in full")
    return parsed


def is_graph_file(name: str | Path) -> bool:
    """Returns whether a file name has a suffix that `read_graph` supports, optionally followed by `.gz`.

    >>> is_graph_file("net.graphml"), is_graph_file("plan.yaml")
    (True, False)
    """
    return suffix_of(input_file(name)) in _SUFFIXES


@contextmanager
def _as_file_error(file: InputFile) -> Iterator[None]:
    """Converts any error in the block to a `GraphFileError`. Our own errors name the file already."""
    try:
        yield
    except ValueError as reason:
        raise GraphFileError(str(reason)) from reason.__cause__
    except Exception as reason:
        raise GraphFileError(f"{file} cannot be read as a graph: {error_text(reason):.300}") from reason
