"""The names that released versions used in `topology`. `topology._compat.hook` explains the tables."""

from .adapters import Adapter, takes_old

MOVED: dict[str, dict[str, str]] = {
    "topology": {
        "topology._compat.released": "read_sequence",
    },
}

GONE: dict[str, str] = {}

MODULES: dict[str, str] = {
    "topology.errors": "topology.graph",
    "topology.formats.tables": "topology.formats.edge_lists",
    "topology.old_fields": "topology._compat.fields",
    "topology.old_names": "topology._compat.adapters",
    "topology.released": "topology._compat.released",
    "topology.weights": "topology.graph",
}

ADAPTERS: dict[str, dict[str, list[Adapter]]] = {
    "topology.changing": {
        "rewired": [takes_old("topology._compat.released.rewired", "times", "method", "sizes")],
        "sequence": [takes_old("topology._compat.released.sequence", "sizes")],
    },
    "topology.matrices": {"spectral_radius": [takes_old(G="network")]},
}
