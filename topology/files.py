"""Reads and writes graph files: GraphML and similar formats, edge lists, adjacency lists and matrices."""

import gzip
import os
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any, BinaryIO

import networkx as nx

from ._support.bounded_files import read_bounded
from ._support.characters import NOT_IN_XML
from ._support.encodings import encoding_of
from ._support.input_files import input_file
from ._support.roles import Columns, RoleError, Roles
from .formats.assembly import FileGraph, assembled, shown_names, with_named_weights
from .formats.edge_lists import read_adjacency_list, read_edge_table
from .formats.graphml_writer import graphml_of
from .formats.programs import read_gexf, read_gml, read_graphml, read_json, read_pajek
from .graph import AnyGraph, GraphFileError, name_some
from .outputs import writing_outputs

_MOST_BYTES, _MOST_LINES = 1 << 30, 20_000_000


def read_graph(
    path: str | os.PathLike[str],
    *,
    directed: bool | None = None,
    labels: bool = True,
    columns: Columns | Roles | None = None,
) -> AnyGraph:
    """Reads a graph from a file. The suffix determines the format, and a further `.gz` marks a compressed file.

    - `.graphml`, `.gexf`, `.gml`, `.net` (Pajek), `.json` (node-link): the formats of common graph programs.
    - `.csv`, `.tsv`, `.txt`, `.edges`, `.edgelist`: an edge list. Each line has a sender j, a receiver i and an
      optional number. Tabs, semicolons, commas or spaces separate the cells, and quotes and decimal commas are
      supported. If there is a header, further columns become edge attributes that are named after the columns. Without
      a header, a third column is read as `alpha` if it sums to 1 for most receivers, and otherwise as `weight`. Lines
      such as `j i {'alpha': 0.25}` are also accepted.
    - The suffixes of an edge list or `.dat`, if the table has a time column: a contact list, such as `t i j` or
      `from to unixtime`. The graph contains all contacts, whatever their time. Lines may also switch links on and
      off, as in `20 CONN 3 7 up`. In a dynamic GEXF file, each timed weight or else each spell of an edge is a contact.
    - The same suffixes, if the table is a square of numbers: an adjacency matrix. The players' names may be given in
      the first row and the first column. Each row belongs to a sender. If the rows sum to 1 and the columns do not,
      each row belongs to a receiver, as in a mixing matrix.
    - `.adjlist`: an adjacency list. The line `j i k …` means that i, k, … learn from j.

    In lists, a line that begins with `#` or `%` is a comment. Players are named by their `label` or `name` attributes
    if these attributes distinguish the players. If all names are whole numbers, they are converted to integers and
    sorted. Repeated edges are counted, or their weights are summed. `graph["read"]` describes how the file was
    interpreted.

    Arguments:
        path: the file, at most 1 GiB after decompression.
        directed: True for one-way edges, False for two-way edges. By default the file determines the direction, and the
            edges of lists are two-way, unless a column `Type` contains `Directed`.
        labels: whether to name players by their labels. If False, the node ids of the file are used.
        columns: the columns that have the roles `from`, `to`, `weight`, `alpha`, `time`, `end`, `duration` and `event`,
            by name or by number from 1, as in `{"from": "caller", "to": "callee", "time": 3}`. A list joins several
            columns, and None states that there is no such column. Other roles are inferred. In the formats of graph
            programs, `weight` and `alpha` name edge attributes. `duration` is never inferred.

    Returns:
        A `networkx.Graph` or `networkx.DiGraph`. Pass it to `validate` if its edges have `alpha`, and otherwise to
        `attach_alpha`.

    Raises:
        GraphFileError: the file is missing, unreadable, empty, damaged, ambiguous, unsafe or of unknown format.
    """
    parsed = read_edges(input_file(path), directed=directed, roles=Roles.of(columns))
    return graph_of(Path(path), parsed, directed=directed, labels=labels)


def graph_of(path: Path, parsed: FileGraph, *, directed: bool | None = None, labels: bool = True) -> AnyGraph:
    """Builds the graph from the result of `read_edges`, which it consumes; see `read_graph`."""
    with _as_file_error(path):
        keeps_ids = parsed.attributes.pop(_IDS, None)
        return assembled(str(path), parsed, directed=directed, labels=labels and keeps_ids is None)


def read_edges(path: Path, *, directed: bool | None = None, roles: Roles | None = None) -> FileGraph:
    """Reads a graph file without merging repeated edges, and returns its raw content; see `read_graph`.

    For a contact list, the content includes the time of each edge.
    """
    roles = Roles.of(roles)
    kind, read = _FORMATS[_known_suffix(path)]
    content: Any = _contents(path, _MOST_LINES if kind == "edge list" else None)
    with _as_file_error(path):
        if kind not in ("GraphML", "GEXF"):  # XML may declare its encoding itself
            encoding = encoding_of(content)
            if encoding is None:
                raise GraphFileError(f"{path} is not text in a known encoding; save the file as UTF-8")
            content = content.decode(encoding).removeprefix("\ufeff")
        if read is read_edge_table:  # the direction decides whether its numbers can be α
            parsed = read_edge_table(str(path), content, directed, roles)
        else:
            read = partial(read_gexf, roles=roles) if read is read_gexf else read
            parsed = with_named_weights(str(path), read(str(path), content), roles)
        if not parsed.players:
            raise GraphFileError(f"{path} holds no player, expected at least one; check that it was written in full")
        return parsed


@contextmanager
def _as_file_error(where: Path) -> Iterator[None]:
    """Converts any error in the `with` block to a `GraphFileError`."""
    kind, _ = _FORMATS[_known_suffix(where)]
    try:
        yield
    except GraphFileError:
        raise
    except RoleError as reason:
        raise GraphFileError(str(reason)) from None
    except Exception as reason:  # networkx and the readers of XML and JSON have dozens of errors for damaged files
        raise GraphFileError(
            f"{where} cannot be read as {kind}: {reason!r}; check that it was written in full"
        ) from reason


_FORMATS: Mapping[str, tuple[str, Callable[[str, Any], FileGraph]]] = {
    ".graphml": ("GraphML", read_graphml),
    ".gexf": ("GEXF", read_gexf),
    ".gml": ("GML", read_gml),
    ".net": ("Pajek file", read_pajek),
    ".json": ("node-link JSON", read_json),
    **dict.fromkeys((".csv", ".tsv", ".edgelist", ".edges", ".txt", ".dat"), ("edge list", read_edge_table)),
    ".adjlist": ("adjacency list", read_adjacency_list),
}
"""The format name and the reader for each file suffix."""


def is_graph_file(name: str | Path) -> bool:
    """Returns whether a file name has a suffix that `read_graph` supports, optionally followed by `.gz`.

    >>> is_graph_file("net.graphml"), is_graph_file("plan.yaml")
    (True, False)
    """
    return _suffix(Path(name)) in _FORMATS


def write_graph(G: AnyGraph, path: str | os.PathLike[str] | BinaryIO) -> None:
    """Writes G as GraphML, with `alpha` at full precision. If `path` is a file name, the write is atomic.

    Arguments:
        G: the graph. An attribute is written only if its value is a string, a number or a boolean. If XML forbids a
            character in a string value, the character is escaped, and a warning is logged.
        path: a file name that ends in `.graphml` or `.graphml.gz`, or a binary file that is open for writing.

    Raises:
        GraphFileError: the suffix is wrong, the folder does not exist, two players have the same name as strings, or a
            name has characters that XML forbids.
        ValueError: the file exists, and is not as this function wrote it.

    >>> import tempfile
    >>> from nashgossip.topology import attach_alpha
    >>> with tempfile.TemporaryDirectory() as folder:
    ...     write_graph(attach_alpha(nx.path_graph(2), 0.1), folder + "/pair.graphml")
    ...     list(read_graph(folder + "/pair.graphml").edges(data="alpha"))
    [(0, 1, 0.9), (0, 0, 0.1), (1, 0, 0.9), (1, 1, 0.1)]
    """
    if isinstance(path, str | os.PathLike) and _known_suffix(Path(path)) != ".graphml":
        raise GraphFileError(f"cannot write {Path(path).name}, expected a name ending in .graphml or .graphml.gz")
    if not isinstance(G, nx.Graph) or G.is_multigraph():
        raise GraphFileError(
            f"cannot write a {type(G).__name__}, expected a networkx.Graph or DiGraph; nx.Graph(G) or nx.DiGraph(G) "
            "merges parallel edges"
        )
    twice = [name for name, count in Counter(map(str, G)).items() if count > 1]
    if twice:
        raise GraphFileError(f"several players are called {name_some(twice)} as text, expected one; rename them")
    if not isinstance(path, str | os.PathLike):
        path.write(_graphml("the graph", G))
        return
    where = Path(path)
    data = _graphml(where.name, G)
    draft = where.with_name(f".{where.name}.{os.getpid()}.tmp")
    try:
        with writing_outputs("graph", [where]):
            draft.write_bytes(gzip.compress(data, mtime=0) if _is_packed(where) else data)
            draft.replace(where)
    except OSError as reason:
        raise GraphFileError(f"cannot write {where}: {reason.strerror}; check that its folder exists") from reason
    finally:
        with suppress(OSError):  # the draft is gone if it was renamed or never created
            draft.unlink()


_IDS = "players"
"""The graph attribute that makes `read_graph` name the players by their ids and ignore `label` and `name`."""


def _graphml(name: str, G: AnyGraph) -> bytes:
    if illegal := [repr(str(player)) for player in G if NOT_IN_XML.search(str(player))]:
        raise GraphFileError(
            f"cannot write {name}, expected names that XML can hold: control characters are in "
            f"{', '.join(illegal[:5])}; rename them"
        )
    by_ids = shown_names(dict(G.nodes(data=True))) != {player: str(player) for player in G}
    try:
        return graphml_of(G, G.graph | {_IDS: "ids"} if by_ids else G.graph)
    except ValueError as reason:
        raise GraphFileError(
            f"cannot write {name}, expected names and attributes that XML can hold: {reason}; rename them"
        ) from reason


def _known_suffix(where: Path) -> str:
    suffix = _suffix(where)
    if suffix not in _FORMATS:
        raise GraphFileError(
            f"{where.name} has suffix {suffix!r}, expected one of {', '.join(_FORMATS)}, optionally with .gz"
        )
    return suffix


def _suffix(where: Path) -> str:
    """Returns the file suffix in lower case, ignoring a final `.gz`."""
    return (Path(where.stem) if _is_packed(where) else where).suffix.lower()


def _is_packed(where: Path) -> bool:
    return where.suffix.lower() == ".gz"


def _contents(where: Path, most_lines: int | None) -> bytes:
    try:
        data = read_bounded(where, _MOST_BYTES, most_lines)
    except ValueError as error:
        missing = isinstance(error.__cause__, FileNotFoundError)
        message = f"no file {where}, expected a graph there; check the path" if missing else str(error)
        raise GraphFileError(message) from error.__cause__
    if not data.strip():
        raise GraphFileError(f"{where} is empty, expected a graph; check that it was written in full")
    return data
