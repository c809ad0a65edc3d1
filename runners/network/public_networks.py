"""Published measurements of wide-area networks, and generated substitutes that need no download."""

from pathlib import Path
from typing import NamedTuple

import networkx as nx
import numpy as np

from ...topology._support.cache import cache_folder, own_folders
from ...topology.graph import AnyGraph

GENERATED = "generated-"
"""The prefix that turns the name of a public network into the name of its generated substitute."""


class PublicNetwork(NamedTuple):
    """The location and properties of a published network file.

    Arguments:
        folder: the subfolder of `$NASHGOSSIP_DATA` that holds the file.
        url: the URL of the folder from which the file is downloaded.
        unit: the unit of time if the file is a matrix of round-trip times, or None if it is a graph with distances.
        sites: the number of sites in the network.
        extent: the side length of a square, in km. The network's generated substitute places its sites in this square.
    """

    folder: str
    url: str
    file: str
    unit: str | None
    sites: int
    extent: float


_ZHU = "https://raw.githubusercontent.com/uofa-rzhu3/NetLatency-Data/a5845579654bf3b7f191d2697c0de24ec485b8e9"
_MARFOQ = (
    "https://raw.githubusercontent.com/omarfoq/communication-in-cross-silo-fl/"
    "01b2aa38af786df58051340563fa68ed0b57700a/graph_utils/data"
)

PUBLIC_NETWORKS = {
    "planetlab": PublicNetwork("latencies", f"{_ZHU}/PlanetLab", "PlanetLabData_1", "ms", 490, 10_000),
    "seattle": PublicNetwork("latencies", f"{_ZHU}/Seattle", "SeattleData_1", "s", 99, 15_000),
    "gaia": PublicNetwork("networks", _MARFOQ, "gaia.gml", None, 11, 15_000),
    "aws": PublicNetwork("networks", _MARFOQ, "amazon_us.gml", None, 22, 3_000),
    "geant": PublicNetwork("networks", _MARFOQ, "geantdistance.gml", None, 40, 3_000),
    "exodus": PublicNetwork("networks", _MARFOQ, "exodus.gml", None, 79, 4_000),
    "ebone": PublicNetwork("networks", _MARFOQ, "ebone.gml", None, 87, 3_000),
}
"""The public networks by name.

The latency matrices are from Zhu et al., *Network latency estimation for personal devices*, 2017. That source does not
state their units, so the units are inferred from the values. The graphs are from Marfoq et al., *Throughput-optimal
topology design for cross-silo federated learning*, 2020.
"""

_SHA256 = {
    "PlanetLabData_1": "dd7fd6bb6917c55590e547d7c00a41f93175d4bda68ef0c81c8f372086165afc",
    "SeattleData_1": "9c28f7b3f701b11c052dd5c0c6623ba9b8df578c22f16c8e12e7adc88570659e",
    "amazon_us.gml": "1971219ca43b5bb6a0ad69fccbb4112f2821a0fe147eb5d5607889ba1ec0f355",
    "ebone.gml": "a6a8c12f7ec48c9712079c0d9ecbf8dd7586153cd19a49be31c7a6a44b19fe6a",
    "exodus.gml": "e119b951acc7fed6672878a8e611a65b0cacbf2cdb09c00d250d762e1c886ab2",
    "gaia.gml": "8ae5bb6a4bb6676e8e79184273b20e6fa92d961dd1f4bc08b9c65af0f18119c2",
    "geantdistance.gml": "51fa3a65a900a7397992ce64dbf28f47a6e3e7ae4bc67ea4539050ad9d2785e1",
}


def public_file(name: str) -> Path:
    """Returns the file of a public network, after downloading it if necessary.

    See `games.data.sets.downloads.locate`.
    """
    from ...games.data.sets.downloads import locate

    network = PUBLIC_NETWORKS[name]
    remedy = f"use {GENERATED}{name} instead, "
    return locate(network.folder, {network.file: f"sha256:{_SHA256[network.file]}"}, network.url, remedy=remedy)[0]


def is_on_disk(name: str) -> bool:
    """Returns whether the file of a public network is in `$NASHGOSSIP_DATA` or in the user's cache."""
    network = PUBLIC_NETWORKS[name]
    return any(
        (place / network.file).is_file() for place in (*own_folders(network.folder), cache_folder(network.folder))
    )


def generated_network(name: str) -> AnyGraph:
    """Returns a deterministic substitute for a public network, with the same number of sites.

    The sites are uniformly distributed in a square, and the links are the edges of their Delaunay triangulation.
    """
    from scipy.spatial import Delaunay

    network = PUBLIC_NETWORKS[name]
    points = np.random.default_rng(network.sites).uniform(0, network.extent, (network.sites, 2))
    graph: AnyGraph = nx.empty_graph(network.sites)
    for a, b, c in Delaunay(points).simplices.tolist():
        for i, j in ((a, b), (b, c), (c, a)):
            graph.add_edge(i, j, distance=float(np.linalg.norm(points[i] - points[j])))
    return graph
