"""Readers for the file formats of graph programs: GraphML, GEXF, GML, Pajek and node-link JSON."""

import html
import io
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import chain
from typing import Any
from xml.etree import ElementTree

import networkx as nx

from .._support.encodings import encoding_of
from .._support.json_text import parse_json
from .._support.roles import Roles
from .._support.values.mappings import by_key
from ..graph import GraphFileError
from .assembly import WEIGHTS, Edge, EdgeTimes, FileGraph, as_number, from_networkx


def read_graphml(where: str, data: bytes) -> FileGraph:
    """Reads a GraphML file.

    In a drawing from the editor yEd, the arrowheads give the direction of each edge. A line without an arrowhead is a
    two-way edge.

    Source: Brandes et al., *GraphML progress report*, 2001.
    """
    data = _in_utf8(data)
    drawn = b"yworks" in data and b"Arrows" in data
    if not drawn and not _OWN_WAY.search(data):
        with suppress(KeyError, ValueError):  # an attribute has an unknown type, or a value of another type
            return from_networkx(nx.read_graphml(io.BytesIO(data)))
    root = ElementTree.fromstring(data)
    _repair_types(root)
    graph, edges = next(_tagged(root.iter(), "graph"), None), list(_tagged(root.iter(), "edge"))
    if graph is None:
        raise GraphFileError(f"{where} holds no <graph>, expected one in GraphML")
    heads = {(edge.get("source"), edge.get("target")): _arrowheads(graph, edge, drawn=drawn) for edge in edges}
    # networkx rejects per-edge directions, and loses the source end of an edge in an undirected graph.
    for edge in edges:
        edge.attrib.pop("directed", None)
    if any(at_source != at_target for at_source, at_target in heads.values()):
        graph.set("edgedefault", "directed")
    parsed = from_networkx(nx.read_graphml(io.BytesIO(ElementTree.tostring(root))))
    for k, (j, i, attrs, _) in enumerate(parsed.edges):
        at_source, at_target = heads.get((j, i)) or heads.get((i, j)) or (False, True)
        parsed.edges[k] = (i, j, attrs, False) if at_source and not at_target else (j, i, attrs, at_source == at_target)
    if drawn and set(heads.values()) - {(False, True)}:
        parsed.notes.append("lines without an arrowhead go both ways")
    return parsed


_OWN_WAY = re.compile(rb"""<edge\b[^>]*?\sdirected\s*=\s*["'](?:true|false)["']""")


def _repair_types(root: ElementTree.Element) -> None:
    """Changes the type of a GraphML attribute to string if the type is unknown or does not match one of the values.

    The XML tree is changed in place.

    The repair is needed because the library graph-tool writes types such as `vector_float`, and floating-point numbers
    in hexadecimal notation.
    """
    cells = by_key((cell.get("key"), cell) for cell in _tagged(root.iter(), "data"))
    for key in _tagged(root.iter(), "key"):
        kind = key.get("attr.type", "string")
        values = [cell for cell in (*cells.get(key.get("id"), ()), *_tagged(key, "default")) if cell.text is not None]
        try:
            for cell in values:
                if kind in ("float", "double") and "0x" in str(cell.text):
                    cell.text = repr(float.fromhex(str(cell.text)))
            convert = _GRAPHML_TYPES[kind]
            for cell in values:
                convert(str(cell.text))
        except (KeyError, ValueError):
            key.set("attr.type", "string")


_GRAPHML_TYPES: Mapping[str, Callable[[str], Any]] = {
    **dict.fromkeys(("int", "integer", "long"), int),
    **dict.fromkeys(("float", "double"), float),
    "boolean": lambda text: ("true", "false", "0", "1").index(text.lower()),
    "string": str,
}


def _arrowheads(graph: ElementTree.Element, edge: ElementTree.Element, *, drawn: bool) -> tuple[bool, bool]:
    """Returns whether an edge has an arrowhead at its source, and whether it has one at its target."""
    arrows = next(_tagged(edge.iter(), "Arrows"), None) if drawn else None
    if arrows is not None:
        return arrows.get("source", "none") != "none", arrows.get("target", "none") != "none"
    return False, edge.get("directed", str(graph.get("edgedefault") == "directed")).lower() == "true"


def _tagged(elements: Iterable[ElementTree.Element], tag: str) -> Iterator[ElementTree.Element]:
    """Returns the XML elements with the given tag, in any namespace."""
    return (element for element in elements if element.tag.rpartition("}")[2] == tag)


def _require_nodes(where: str, ends: Sequence[Any], players: Mapping[Any, Any]) -> None:
    if not players.keys() >= set(ends):
        raise GraphFileError(f"{where} has an edge from {ends[0]!r} to {ends[1]!r}, expected ids of its nodes")


_DECLARED = re.compile(rb"""^\s*<\?xml[^>]*?encoding\s*=\s*["']([\w.-]+)["'][^>]*\?>""")


def _in_utf8(data: bytes) -> bytes:
    """Converts XML to UTF-8 and removes its encoding declaration, which is often wrong after a file was edited."""
    if data.isascii() or (encoding := encoding_of(data)) is None:
        return data
    declared = _DECLARED.search(data)
    guessed = encoding not in ("utf-8", "utf-8-sig", "utf-16", "utf-32")
    if guessed and declared and declared[1].lower() not in (b"utf-8", b"utf8"):
        encoding = declared[1].decode()
    return _DECLARED.sub(b"", data.decode(encoding).encode())


_TYPES: Mapping[str, Callable[[str], Any]] = {
    "integer": int,
    "long": int,
    "short": int,
    "byte": int,
    "float": float,
    "double": float,
    "boolean": lambda text: text.strip().lower() == "true",
}


def read_gexf(where: str, data: bytes, roles: Roles | None = None) -> FileGraph:
    """Reads any version of GEXF. A file may mix one-way and two-way edges.

    A dynamic graph is read like a contact list: the weights that an edge has over time are summed, or become one
    contact each if the caller needs times.

    Source: *GEXF File Format*, gexf.net.
    """
    root = ElementTree.fromstring(_in_utf8(data))
    graph = next(_tagged(root.iter(), "graph"), None)
    if graph is None:
        raise GraphFileError(f"{where} has no <graph>, expected GEXF as Gephi writes it")
    columns = {(kind.get("class"), each.get("id")): each for kind in _tagged(graph, "attributes") for each in kind}

    def values(part: ElementTree.Element, kind: str) -> dict[str, Any]:
        attrs = {}
        for cell in chain.from_iterable(_tagged(part, "attvalues")):
            column = columns.get((kind, cell.get("for") or cell.get("id")))
            if column is not None and (name := column.get("title") or column.get("id")) is not None:
                attrs[name] = _TYPES.get(column.get("type", ""), str)(cell.get("value", ""))
        return attrs | {key: part.get(key) for key in ("label", "weight") if part.get(key) is not None}

    parsed = FileGraph({part.get("id"): values(part, "node") for part in _tagged(graph.iter(), "node")}, [])
    default = graph.get("defaultedgetype", "undirected")
    for part in _tagged(graph.iter(), "edge"):
        ends = part.get("source"), part.get("target")
        _require_nodes(where, ends, parsed.players)
        parsed.edges.append((*ends, values(part, "edge"), part.get("type", default) != "directed"))
    roles = Roles.of(roles)
    if any(_period(part) != _ALWAYS for part in graph.iter()):
        titles = {key: str(one.get("title") or key) for (kind, key), one in columns.items() if kind == "edge"}
        _read_periods(parsed, list(_tagged(graph.iter(), "edge")), titles, roles)
    if any("weight" in attrs for _, _, attrs, _ in parsed.edges):
        for _, _, attrs, _ in parsed.edges:
            attrs.setdefault("weight", 1.0)  # Gephi leaves out weights of 1
    return parsed


_ALWAYS = (None, None)


def _period(part: ElementTree.Element) -> tuple[str | None, str | None]:
    """Returns the start and the end of an element of GEXF. None stands for no bound."""
    bounds = (part.get(key) or part.get(f"{key}open") or part.get("timestamp") for key in ("start", "end"))
    start, end = (None if bound is None or "inf" in bound.lower() else bound for bound in bounds)
    return start, end


def _read_periods(
    parsed: FileGraph, parts: Sequence[ElementTree.Element], titles: Mapping[Any, str], roles: Roles
) -> None:
    """Applies the times of a dynamic GEXF graph to its edges, in place. `titles` names the edge attributes by id."""
    named = roles.named.get("weight")
    usual = (key for word in WEIGHTS for key, title in titles.items() if word in (key, title.casefold()))
    key = next((key for key in titles if titles[key] in named) if named else usual, "weight")
    name = named[0] if named and key in titles and titles[key] in named else "weight"
    edges, periods = list[Edge](), list[tuple[str | None, str | None]]()
    for (j, i, attrs, both), part in zip(parsed.edges, parts, strict=True):
        cells = [cell for cell in _tagged(part.iter(), "attvalue") if (cell.get("for") or cell.get("id")) == key]
        weights = [(_period(cell), one) for cell in cells if (one := as_number(cell.get("value", ""))) is not None]
        timed = [(period, {**attrs, name: weight}) for period, weight in weights if period != _ALWAYS]
        if timed or (weights and name not in attrs):
            attrs[name] = sum(weight for _, weight in weights)
        elif isinstance(attrs.get(name), str):
            attrs[name] = float(attrs[name])
        spells = [*_tagged(part.iter(), "spell"), *_tagged(part.iter(), "slice")] or [part]
        for period, data in timed or [(_period(spell), dict(attrs)) for spell in spells]:
            edges.append((j, i, data, both))
            periods.append(period)
    if roles.timed and set(periods) - {_ALWAYS}:
        parsed.edges = edges
        parsed.times = EdgeTimes("", [], [start for start, _ in periods], [end for _, end in periods])
    parsed.notes.append(
        "the graph is dynamic: the weights that an edge has over time are added up, other attributes keep their last "
        "value, and only changes.kind=contacts uses the times of edges"
    )


def read_json(where: str, text: str) -> FileGraph:
    """Reads node-link JSON, as written by networkx, d3, sigma, vis and Cytoscape, and the JSON Graph Format.

    A link may refer to a node by its id, its name, or its index from 0.
    """
    document = parse_json(text)
    for inner in ("graph", "elements"):
        if isinstance(document, dict) and "nodes" not in document and isinstance(document.get(inner), dict):
            document = document[inner]
    if not (isinstance(document, dict) and "nodes" in document):
        raise GraphFileError(f"{where} has no `nodes`, expected node-link JSON as networkx.node_link_data writes it")
    nodes = document["nodes"]
    if isinstance(nodes, dict):
        nodes = [{"id": player, **attrs} for player, attrs in nodes.items()]
    players: dict[Any, dict[str, Any]] = {}
    for k, attrs in enumerate(_flat(nodes)):
        player = _hashable(attrs.pop("id", attrs.get("name", k)))
        if player in players:
            raise GraphFileError(f"{where} has several nodes {player!r}, expected an `id` of its own for each")
        players[player] = attrs
    by_name = {attrs["name"]: player for player, attrs in players.items() if isinstance(attrs.get("name"), str)}
    lookup: dict[Any, Any] = dict(enumerate(players)) | by_name | {player: player for player in players}  # ids prevail
    edges = list[Edge]()
    for attrs in _flat(document.get("links", document.get("edges", []))):
        ends = [
            _hashable(attrs.pop(key, attrs.pop(other, None))) for key, other in (("source", "from"), ("target", "to"))
        ]
        j, i = map(lookup.get, ends)
        if j is None or i is None:
            raise GraphFileError(f"{where} has a link from {ends[0]!r} to {ends[1]!r}, expected ids of its nodes")
        attrs.pop("key", None)
        edges.append((j, i, attrs, not document.get("directed", False)))
    attributes = document.get("graph")
    return FileGraph(players, edges, dict(attributes) if isinstance(attributes, dict) else {})


def _flat(parts: Any) -> list[dict[str, Any]]:
    """Returns a dictionary of attributes for each node or link in a list from a JSON graph file.

    If the attributes are nested under the key `data`, as Cytoscape writes them, they are taken from there.
    """
    return [{"id": part} if not isinstance(part, dict) else dict(part.get("data", part)) for part in parts]


def _hashable(name: Any) -> Any:
    return tuple(map(_hashable, name)) if isinstance(name, list) else name


_TOKEN = re.compile(r'^[ \t]*\#.*$|"([^"]*)"|([\[\]])|([^\s\[\]"]+)', re.MULTILINE)
_INTEGER = re.compile(r"[-+]?\d{1,18}")
_REAL = re.compile(r"[-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?")
_DEEPEST = 100
"""The maximum nesting depth of brackets in GML."""


def read_gml(where: str, text: str) -> FileGraph:
    """Reads GML. Arbitrary key names and repeated edges are accepted.

    Source: Himsolt, *GML: a portable graph file format*, 1997.
    """
    graphs = [value for key, value in _parse_gml(where, text) if key == "graph" and isinstance(value, list)]
    if len(graphs) != 1:
        raise GraphFileError(f"{where} holds {len(graphs)} graphs in GML, expected one: graph [ node [ id 1 ] … ]")
    (graph,) = graphs
    players: dict[Any, dict[str, Any]] = {}
    for attrs in (_mapping(value) for key, value in graph if key == "node"):
        if "id" not in attrs or attrs["id"] in players:
            raise GraphFileError(
                f"{where} has a node with the id {attrs.get('id')!r}, expected one of its own for each"
            )
        players[attrs.pop("id")] = attrs
    attributes = _mapping([pair for pair in graph if pair[0] not in ("node", "edge")])
    both = not attributes.pop("directed", 0)
    attributes.pop("multigraph", None)
    parsed = FileGraph(players, [], attributes)
    for attrs in (_mapping(value) for key, value in graph if key == "edge"):
        ends = attrs.pop("source", None), attrs.pop("target", None)
        _require_nodes(where, ends, players)
        attrs.pop("key", None)
        parsed.edges.append((*ends, attrs, both))
    return parsed


def _parse_gml(where: str, text: str) -> list[tuple[str, Any]]:
    """Parses GML into a list of (key, value) pairs. A value in brackets becomes a nested list of pairs."""
    stack, key = [list[tuple[str, Any]]()], None
    for token in _TOKEN.finditer(text):
        quoted, bracket, word = token.groups()
        if token.lastindex is None:  # a comment
            continue
        if key is None and word is not None:
            key = word
            continue
        if key is None and bracket == "]" and len(stack) > 1:
            stack.pop()
        elif key is not None and bracket == "[" and len(stack) < _DEEPEST:
            stack[-1].append((key, inner := list[tuple[str, Any]]()))
            stack.append(inner)
        elif key is not None and bracket is None:
            number = int if _INTEGER.fullmatch(word or "") else float if _REAL.fullmatch(word or "") else str
            stack[-1].append((key, html.unescape(quoted) if word is None else number(word)))
        else:
            line, excerpt = text.count("\n", 0, token.start()) + 1, text[token.start() : token.start() + 20]
            raise GraphFileError(
                f"line {line} of {where} is not valid GML at {excerpt!r}, expected a key and its value"
            )
        key = None
    if len(stack) > 1 or key is not None:
        raise GraphFileError(f"{where} ends within brackets; check that it was written in full")
    return stack[0]


def _mapping(value: Any) -> dict[str, Any]:
    """Converts parsed GML pairs to nested dictionaries. The last value of a repeated key is kept."""
    if not isinstance(value, list):
        return {}
    return {key: _mapping(inner) if isinstance(inner, list) else inner for key, inner in value}


_VERTEX = re.compile(r'\s*(\d+)(?:\s+(?:"((?:[^"\\]|\\.)*)"|(\S+)))?')


def read_pajek(where: str, text: str) -> FileGraph:
    """Reads a Pajek network: vertices, followed by arcs (one-way), edges (two-way), adjacency lists or a matrix.

    A line without a weight has weight 1, as in Pajek. Several relations between two players are summed.

    Source: Mrvar & Batagelj, *Pajek, Reference Manual*, 2018, section "Data objects".
    """
    players: dict[Any, dict[str, Any]] = {}
    edges = list[Edge]()
    section, row = "", 0
    for k, line in enumerate(re.split(r"\r\n|\r|\n", text), 1):
        line = line.strip()
        if not line or line.startswith("%"):
            continue
        if line.startswith("*"):
            section, row = line[1:].split()[0].lower() if line[1:].strip() else "", 0
            if section == "vertices":
                players.update((number, {}) for number in range(1, _vertex_count(where, k, line) + 1))
            continue
        if section == "vertices":
            if vertex := _VERTEX.match(line):
                label = vertex[2] or vertex[3] or ""
                players.setdefault(int(vertex[1]), {})["label"] = html.unescape(label.replace('\\"', '"'))
        elif section in ("arcs", "edges"):
            j, i, *rest = _vertices(where, k, line.partition(":")[2] if ":" in line.split()[0] else line, 2, players)
            weight = as_number(rest[0]) if rest else 1.0
            if weight is None:
                raise GraphFileError(f"line {k} of {where} is {line!r:.80}, expected two vertices and a number")
            edges.append((j, i, {"weight": weight}, section == "edges"))
        elif section in ("arcslist", "edgeslist"):
            j, *others = _vertices(where, k, line, len(line.split()), players)
            edges += [(j, i, {"weight": 1.0}, section == "edgeslist") for i in others]
        elif section == "matrix":
            row += 1
            values = [as_number(cell) for cell in line.split()]
            if None in values or len(values) != len(players) or row > len(players):
                raise GraphFileError(
                    f"line {k} of {where} is {line!r:.80}, expected {len(players)} numbers of a matrix"
                )
            edges += [(row, i, {"weight": value}, False) for i, value in enumerate(values, 1) if value]
    if not players:
        raise GraphFileError(f"{where} has no *Vertices, expected them as Pajek writes them")
    return FileGraph(players, edges)


def _vertex_count(where: str, k: int, line: str) -> int:
    counts = line.split()[1:]
    if not counts or not all(count.isdecimal() for count in counts):
        raise GraphFileError(f"line {k} of {where} is {line!r:.80}, expected *Vertices and their number")
    if len(counts) > 1 and int(counts[1]) < int(counts[0]):
        raise GraphFileError(
            f"{where} is a two-mode network ({line}), expected players of one kind; convert it in Pajek with "
            "Network > 2-Mode Network > 2-Mode to 1-Mode"
        )
    if int(counts[0]) > 10_000_000:
        raise GraphFileError(f"{where} has {counts[0]} vertices, expected at most 10,000,000")
    return int(counts[0])


def _vertices(where: str, k: int, line: str, ends: int, players: dict[Any, dict[str, Any]]) -> list[Any]:
    """Splits a line of a Pajek file into words, and converts the first `ends` words to vertex numbers.

    It returns the vertex numbers and the remaining words in one list, and raises `GraphFileError` if a vertex number is
    missing or unknown.
    """
    words = line.split()
    vertices = [int(word) if word.isdecimal() else None for word in words[:ends]]
    if len(vertices) < ends or any(vertex not in players for vertex in vertices):
        raise GraphFileError(f"line {k} of {where} is {line!r:.80}, expected vertices from 1 to {len(players)}")
    return [*vertices, *words[ends:]]
