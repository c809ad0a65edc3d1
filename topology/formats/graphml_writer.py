"""Writes GraphML line by line. The writer of networkx builds an XML tree first, and takes three times as long."""

import gzip
import os
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, BinaryIO
from xml.sax.saxutils import escape, quoteattr

import networkx as nx

from .._support.characters import NOT_IN_XML, escaped
from ..graph import AnyGraph, GraphFileError, name_some
from ..outputs import writing_outputs
from .assembly import BY_IDS, plain_attributes

_TYPES = ("boolean", "long", "double", "string")
"""The types of GraphML for `bool`, `int`, `float` and `str`. Each can express the values of those before it."""


def write_graph(G: AnyGraph, path: str | os.PathLike[str] | BinaryIO) -> None:
    """Writes G as GraphML, with `alpha` at full precision. If `path` is a file name, the write is atomic.

    Arguments:
        G: the graph. An attribute is written only if its value is a string, a number or a boolean. If XML forbids a
            character in a string value, the character is escaped.
        path: a file name that ends in `.graphml` or `.graphml.gz`, or a binary file that is open for writing.

    Raises:
        GraphFileError: the suffix is wrong, the folder does not exist, two players have the same name as strings, or a
            name has characters that XML forbids.
        ValueError: the file exists, and is not as this function wrote it.

    >>> import tempfile
    >>> from nashgossip.topology import attach_alpha, read_graph
    >>> with tempfile.TemporaryDirectory() as folder:
    ...     write_graph(attach_alpha(nx.path_graph(2), 0.1), folder + "/pair.graphml")
    ...     list(read_graph(folder + "/pair.graphml").edges(data="alpha"))
    [(0, 1, 0.9), (0, 0, 0.1), (1, 0, 0.9), (1, 1, 0.1)]
    """
    if not isinstance(path, str | os.PathLike):
        path.write(_graphml(G))
        return
    where = Path(path)
    if not where.name.lower().endswith((".graphml", ".graphml.gz")):
        raise GraphFileError(f"cannot write {where.name}, expected a name ending in .graphml or .graphml.gz")
    content = _graphml(G)
    draft = where.with_name(f".{where.name}.{os.getpid()}.tmp")
    try:
        with writing_outputs("graph", [where]):
            draft.write_bytes(gzip.compress(content, mtime=0) if where.suffix.lower() == ".gz" else content)
            draft.replace(where)
    except OSError as reason:
        raise GraphFileError(f"cannot write {where}: {reason.strerror}; check that its folder exists") from reason
    finally:
        with suppress(OSError):  # The draft is gone if it was renamed or never created.
            draft.unlink()


def _graphml(G: AnyGraph) -> bytes:
    """Returns the GraphML of G. Each attribute is declared once, with the narrowest type that holds all its values."""
    if not isinstance(G, nx.Graph) or G.is_multigraph():
        raise GraphFileError(
            f"cannot write a {type(G).__name__}, expected a networkx.Graph or DiGraph; nx.Graph(G) or nx.DiGraph(G) "
            "merges parallel edges"
        )
    if wrong := [name for name, count in Counter(map(str, G)).items() if count > 1 or NOT_IN_XML.search(name)]:
        raise GraphFileError(
            f"cannot write the players {name_some(wrong)}, expected names that differ as text, and have no control "
            "characters; rename them"
        )
    keys: dict[tuple[str, str], tuple[int, int]] = {}  # The number and the type of each attribute.

    def data(scope: str, attributes: Mapping[Any, Any]) -> str:
        text = ""
        for name, value in plain_attributes(attributes).items():
            number, widest = keys.get((scope, name), (len(keys), 0))
            kind, written = _typed(value)
            keys[scope, name] = number, max(kind, widest)
            text += f'<data key="d{number}">{written}</data>'
        return text

    ids = {player: quoteattr(str(player)) for player in G}
    direction = "directed" if G.is_directed() else "undirected"
    body = [f'<graph edgedefault="{direction}">{data("graph", G.graph | {BY_IDS: "ids"})}']
    body += [f"<node id={ids[player]}>{data('node', values)}</node>" for player, values in G.nodes(data=True)]
    body += [f"<edge source={ids[j]} target={ids[i]}>{data('edge', one)}</edge>" for j, i, one in G.edges(data=True)]
    head = ['<?xml version="1.0" encoding="utf-8"?>', '<graphml xmlns="http://graphml.graphdrawing.org/xmlns">']
    for (scope, name), (number, kind) in keys.items():
        title = quoteattr(escaped(name, NOT_IN_XML))
        head.append(f'<key id="d{number}" for="{scope}" attr.name={title} attr.type="{_TYPES[kind]}" />')
    return "\n".join([*head, *body, "</graph></graphml>\n"]).encode()


def _typed(value: float | str) -> tuple[int, str]:
    """Returns the position of a value's type in `_TYPES`, and its text. Booleans are 0 and 1, which suit any type."""
    if isinstance(value, float):
        return 2, repr(value)
    if isinstance(value, int):
        return int(not isinstance(value, bool)), str(int(value))
    # Parsers turn a literal carriage return into a line feed.
    return 3, escape(escaped(str(value), NOT_IN_XML), {"\r": "&#13;"})
