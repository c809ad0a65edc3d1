"""Writes GraphML line by line, without the XML tree that the writer of networkx builds in memory."""

import io
import logging
from collections.abc import Mapping
from numbers import Integral, Real
from typing import Any
from xml.sax.saxutils import escape, quoteattr

from .._support.characters import NOT_IN_XML, escaped
from ..graph import AnyGraph

_NAMESPACE = "http://graphml.graphdrawing.org/xmlns"

_HEAD = (
    "<?xml version='1.0' encoding='utf-8'?>\n"
    f'<graphml xmlns="{_NAMESPACE}" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" '
    f'xsi:schemaLocation="{_NAMESPACE} {_NAMESPACE}/1.0/graphml.xsd">\n'
)


def graphml_of(G: AnyGraph, attributes: Mapping[Any, Any]) -> bytes:
    """Returns the GraphML of G, with `attributes` in place of `G.graph`. Only strings, numbers and booleans are kept.

    Raises:
        ValueError: the name of an attribute has characters that XML forbids.
    """
    keys: dict[tuple[str, str, str], int] = {}

    def data(scope: str, values: Mapping[Any, Any]) -> str:
        text = ""
        for name, value in values.items():
            if (typed := _typed(name, value)) is not None:
                text += f'<data key="d{keys.setdefault((scope, str(name), typed[0]), len(keys))}">{typed[1]}</data>'
        return text

    ids, body = {player: quoteattr(str(player)) for player in G}, io.BytesIO()
    direction = "directed" if G.is_directed() else "undirected"
    body.write(f'  <graph edgedefault="{direction}">{data("graph", attributes)}\n'.encode())
    for player, values in G.nodes(data=True):
        body.write(f"    <node id={ids[player]}>{data('node', values)}</node>\n".encode())
    for j, i, values in G.edges(data=True):
        body.write(f"    <edge source={ids[j]} target={ids[i]}>{data('edge', values)}</edge>\n".encode())
    body.write(b"  </graph>\n</graphml>\n")
    head = _HEAD
    for (scope, name, kind), number in keys.items():
        if NOT_IN_XML.search(name):
            raise ValueError(f"control characters are in {name!r}")
        head += f'  <key id="d{number}" for="{scope}" attr.name={quoteattr(name)} attr.type="{kind}" />\n'
    return head.encode() + body.getbuffer()


def _typed(name: Any, value: Any) -> tuple[str, str] | None:
    """Returns the GraphML type and the text of a value, at full precision, or None if GraphML cannot store it."""
    if isinstance(value, float):
        return "double", repr(float(value))
    if isinstance(value, str):
        if NOT_IN_XML.search(value):
            logging.getLogger(__name__).warning("GraphML holds the control characters of %r as escapes", value[:40])
        # Parsers turn a literal carriage return into a line feed.
        return "string", escape(escaped(value, NOT_IN_XML), {"\r": "&#13;"})
    if isinstance(value, bool):
        return "boolean", str(value).lower()
    if isinstance(value, Integral) and name != "alpha":
        return "long", str(int(value))
    return ("double", repr(float(value))) if isinstance(value, Real) else None
