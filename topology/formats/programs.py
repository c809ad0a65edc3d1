"""Reads the formats of graph programs: GraphML, GEXF, GML, Pajek and node-link JSON.

Where networkx would misread a valid file without an error, the file is adapted or refused first.
"""

import io
import re
from collections.abc import Callable, Mapping
from typing import Any
from xml.etree import ElementTree

import networkx as nx

from .._support.input_files import decoded
from .._support.json_text import parse_json
from .._support.roles import Column
from .assembly import FileGraph, from_networkx

_OTHER_TYPE = re.compile(rb'attr\.type="(?!(boolean|int|integer|long|float|double)")[^"]*"')
_ARROWS = re.compile(rb'<y:Arrows source="(\w+)" target="(\w+)"')


def _graphml(content: bytes) -> FileGraph:
    """Reads attributes of unknown types as text. The lines of a yEd drawing are two-way if none has an arrowhead."""
    typed = _OTHER_TYPE.sub(b'attr.type="string"', content)
    parsed = from_networkx(nx.read_graphml(io.BytesIO(typed), force_multigraph=True))
    heads = {(source != b"none", target != b"none") for source, target in _ARROWS.findall(content)}
    if heads in ({(False, False)}, {(True, True)}):
        parsed.directed = False
    elif heads - {(False, True)}:
        raise ValueError("its lines have different arrowheads; draw an arrow from each sender to each receiver")
    return parsed


def _gml(content: bytes) -> FileGraph:
    text = re.sub(r"\bgraph\s*\[", "graph [ multigraph 1 ", decoded(content), count=1)
    text = re.sub(r"(?m)^\s*_+", "x_", text)  # Netzschleuder has keys such as `_pos`.
    text = re.sub(r"(?<=\s)([-+]?\d+)(?=[eE][-+]\d)", r"\1.0", text)  # networkx reads 1e-05 as 1.
    return from_networkx(nx.parse_gml(text, label=None))  # type: ignore[call-overload]


def _pajek(content: bytes) -> FileGraph:
    """Reads the vertices and one section of edges. A line without a weight has the weight 1, as in Pajek."""
    lines = [line.strip() for line in decoded(content).splitlines() if line.strip()[:1] not in ("", "%")]
    # Pajek writes empty sections.
    text = re.sub(r"(?im)^\*(arcs|edges|network).*(\n(?=\*)|\Z)", "", "\n".join(lines)).strip()
    sections = re.findall(r"(?m)^\*\w+", text)
    if not re.fullmatch(r"(?i)\*vertices(\*arcs|\*edges|\*matrix)?", "".join(sections)):
        raise ValueError(f"it has {', '.join(sections)}, expected *Vertices and one of *Arcs, *Edges and *Matrix")
    first, *vertices = text.partition("\n*")[0].splitlines()
    if first.split()[1:] != [str(len(vertices))]:
        raise ValueError(f"it has {first} and {len(vertices)} vertices, expected one count and a line for each vertex")
    G = nx.parse_pajek(text)
    for number, (name, given) in enumerate(G.nodes(data="id"), 1):
        if given != str(number):
            raise ValueError(f"the vertex {name!r} is not listed exactly once, in order and with a label of its own")
    parsed = from_networkx(G)
    for _, _, data in parsed.edges:
        data.setdefault("weight", 1.0)
    return parsed


def _node_link(content: bytes) -> FileGraph:
    document: Any = parse_json(decoded(content), dict)
    G = nx.node_link_graph(document | {"multigraph": True}, edges="links" if "links" in document else "edges")
    if len(G) != len(document["nodes"]):
        raise ValueError("expected an `id` of its own for each node, and links whose `source` and `target` are ids")
    return from_networkx(G)


def _gexf(content: bytes) -> FileGraph:
    """Reads one contact for each timed weight of an edge, or else for each of its spells.

    networkx keeps only the last of the weights that an edge has over time, so the elements are read directly.

    Source: *GEXF File Format*, gexf.net.
    """
    root = ElementTree.fromstring(content)
    (graph,) = root.findall("{*}graph")
    parsed = FileGraph({node.get("id"): _attributes(graph, node, "node") for node in graph.iterfind(".//{*}node")}, [])
    periods, kinds = [], set()
    for edge in graph.iterfind(".//{*}edge"):
        kinds.add(edge.get("type", graph.get("defaultedgetype")) == "directed")
        data = {"weight": 1.0, **_attributes(graph, edge, "edge")}  # Gephi leaves out weights of 1.
        weights = [one for one in edge.iterfind(".//{*}attvalue") if _title(graph, one, "edge") == "weight"]
        timed = [one for one in weights if _period(one) != _period(root)]
        for part in timed or edge.findall(".//{*}spell") or edge.findall(".//{*}slice") or [edge]:
            weight = part.get("value", data["weight"])
            parsed.edges.append((edge.get("source"), edge.get("target"), data | {"weight": weight}))
            periods.append(_period(part))
    if len(kinds) > 1:
        raise ValueError("it has directed and undirected edges; list each direction as a directed edge")
    parsed.directed = True in kinds
    if set(periods) - {_period(root)}:
        for role, cells in zip(("time", "end"), zip(*periods, strict=True), strict=True):
            parsed.times[role] = Column("", cells, lambda _: "an edge of the GEXF file")
        parsed.notes.append("the graph is dynamic, so each period of an edge is a contact")
    return parsed


def _attributes(graph: ElementTree.Element, part: ElementTree.Element, kind: str) -> dict[str, Any]:
    values = {_title(graph, one, kind): one.get("value") for one in part.iterfind("{*}attvalues/*")}
    return values | {key: part.get(key) for key in ("label", "weight") if key in part.attrib}


def _title(graph: ElementTree.Element, value: ElementTree.Element, kind: str) -> str:
    """Returns the name of the attribute of a node or an edge to which a value belongs."""
    key = value.get("for") or value.get("id") or ""
    declared = graph.iterfind(f"{{*}}attributes[@class='{kind}']/*")
    title = next((one.get("title", key) for one in declared if one.get("id") == key), key)
    return "weight" if "weight" in (key, title.lower()) else title


def _period(part: ElementTree.Element) -> tuple[str, ...]:
    """Returns the start and the end of an element. An empty text stands for no bound."""
    bounds = (part.get(key) or part.get(f"{key}open") or part.get("timestamp") or "" for key in ("start", "end"))
    return tuple("" if "inf" in bound.lower() else bound for bound in bounds)


PROGRAMS: Mapping[str, tuple[str, Callable[[bytes], FileGraph]]] = {
    ".graphml": ("GraphML", _graphml),
    ".gexf": ("GEXF", _gexf),
    ".gml": ("GML", _gml),
    ".net": ("Pajek", _pajek),
    ".json": ("node-link JSON", _node_link),
}
"""The name and the reader of each format, by suffix."""
