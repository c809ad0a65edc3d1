"""Writes GraphML line by line, without the XML tree that the writer of networkx builds in memory."""

import io
import logging
from collections.abc import Iterable, Mapping
from numbers import Integral, Real
from typing import Any
from xml.sax.saxutils import escape, quoteattr

from .._support.characters import NOT_IN_XML, escaped
from .._support.ignored import warn_caller
from .._support.values.mappings import by_position
from .._support.values.scalars import plain_number
from ..graph import AnyGraph

_NAMESPACE = "http://graphml.graphdrawing.org/xmlns"

_HEAD = (
    "<?xml version='1.0' encoding='utf-8'?>\n"
    f'<graphml xmlns="{_NAMESPACE}" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" '
    f'xsi:schemaLocation="{_NAMESPACE} {_NAMESPACE}/1.0/graphml.xsd">\n'
)

_TYPES = ("boolean", "long", "double", "string")
"""The types of GraphML. Each can express the values of those before it."""


def graphml_of(G: AnyGraph, attributes: Mapping[Any, Any]) -> bytes:
    """Returns the GraphML of G, with `attributes` in place of `G.graph`. Only strings, numbers and booleans are kept.

    Decimals and scalar tensors count as numbers. Each attribute is declared once, with the narrowest type that holds
    all of its values.

    Raises:
        ValueError: the name of an attribute has characters that XML forbids.
    """
    _warn_of_lost_weights(G)
    types = {
        **_attribute_types("graph", [attributes]),
        **_attribute_types("node", G.nodes.values()),
        **_attribute_types("edge", (values for *_, values in G.edges(data=True))),
    }
    numbers = by_position(types)

    def data(scope: str, values: Mapping[Any, Any]) -> str:
        text = ""
        for name, value in values.items():
            if _type_of(name, value) is not None:
                key = (scope, str(name))
                text += f'<data key="d{numbers[key]}">{_text_of(plain_number(value), types[key])}</data>'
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
    for number, ((scope, name), kind) in enumerate(types.items()):
        if NOT_IN_XML.search(name):
            raise ValueError(f"control characters are in {name!r}")
        head += f'  <key id="d{number}" for="{scope}" attr.name={quoteattr(name)} attr.type="{kind}" />\n'
    return head.encode() + body.getbuffer()


def _warn_of_lost_weights(G: AnyGraph) -> None:
    for name in ("weight", "alpha"):
        for j, i, attributes in G.edges(data=True):
            value = attributes.get(name)
            if value is not None and _type_of(name, value) is None:
                warn_caller(
                    f"the {name} of the edge from {j!r} to {i!r} is a {type(value).__name__}, expected one real "
                    "number; such weights are left out",
                    UserWarning,
                )
                break


def _attribute_types(scope: str, elements: Iterable[Mapping[Any, Any]]) -> dict[tuple[str, str], str]:
    """Returns the type of each attribute of some elements, keyed by `scope` and the attribute's name."""
    types: dict[tuple[str, str], str] = {}
    for values in elements:
        for name, value in values.items():
            key = (scope, str(name))
            kind = _type_of(name, value)
            if kind is not None and kind != types.get(key):
                types[key] = max(kind, types.get(key, kind), key=_TYPES.index)
    return types


def _type_of(name: Any, value: Any) -> str | None:
    """Returns the GraphML type of a value, or None if GraphML cannot store it."""
    if isinstance(value, float):
        return "double"
    value = plain_number(value)
    if isinstance(value, str):
        return "string"
    if isinstance(value, bool):
        return "boolean"
    if isinstance(value, Integral) and name != "alpha":
        return "long"
    return "double" if isinstance(value, Real) else None


def _text_of(value: Any, kind: str) -> str:
    """Returns the text of a value in an attribute of the type `kind`."""
    if kind == "double":
        return repr(float(value))
    if kind == "long":
        return str(int(value))
    if not isinstance(value, str):
        return str(value).lower()
    if NOT_IN_XML.search(value):
        logging.getLogger(__name__).warning("GraphML holds the control characters of %r as escapes", value[:40])
    # Parsers turn a literal carriage return into a line feed.
    return escape(escaped(value, NOT_IN_XML), {"\r": "&#13;"})
