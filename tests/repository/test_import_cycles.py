"""Imports run one way, the core imports no feature, and no file is part of a cycle of imports."""

import ast
from functools import cache
from pathlib import Path

import networkx as nx
import pytest

ROOT = Path(__file__).resolve().parents[2]

# Each room imports only itself and rooms that stand before it. A room is a file or a folder; the longest name counts.
ORDER = {
    "topology": ["_support", "graph", "matrices", "formats", "files", "changing"],
    "games": [
        "errors",
        "variables",
        "metadata/texts",
        "space",
        "variables/row_matrix",
        "checks/model_space",
        "folds",
        "metadata",
        "metadata/grid",
        "metadata/dates",
        "metadata/columns",
        "metadata/inferences",
        "metadata/row_groups",
        "metadata/same_encoders",
        "named",
        "messages/stratified",
        "families",
        "messages",
        "exchange",
        "learned_weights",
        "adversaries",
        "releases/secret_noise",
        "releases/queries",
        "privacy",
        "releases/kept",
        "peer_sampling",
        "gossip",
        "step_size",
        "model_hooks",
        "specs/recommendation",
        "model_traits",
        "personal",
        "specs/classes",
        "specs/data_summary",
        "player_spec",
        "specs",
        "stream_noise",
        "checks/rounding_warning",
        "releases",
        "checks/balancing",
        "game",
        "checks/personal_scope",
        "checks/privacy_caveats",
        "training_weights",
        "game_features",
        "theory",
        "embedding",
        "theory/graph_design",
        "phases",
        "fleet",
    ],
    "agents": [
        "streams",
        "garbage",
        "plugin_state",
        "activity",
        "models",
        "packing",
        "deferred_calls",
        "balancing",
        "plugins",
        "mailbox",
        "messages",
        "edges",
        "sender",
        "releases",
        "sending",
        "weighting",
        "personal/building",
        "exchange",
        "weighting/building",
        "personal/sources",
        "personal/image_check",
        "personal/rows",
        "personal/continual",
        "parts",
        "player",
        "blueprint",
        "personal",
        "metrics",
        "actors",
    ],
    "runners": [
        "plain_values",
        "multiple_testing",
        "storage",
        "network",
        "engines",
        "convergence",
        "evaluation/worded_diagnosis",
        "evaluation/copied_rows",
        "evaluation/player_outcome",
        "scoring",
        "answers",
        "evaluation",
        "playing",
        "experiments",
        "runs",
        "reports",
        "audits",
        "after_play",
        "running",
        "studies",
        "forecasts",
        "exports",
        "live",
        "own_data",
        "bench",
        "slurm",
        "cli",
    ],
}
DATA = [*ORDER["games"][: ORDER["games"].index("messages/stratified")], "families", "data"]
"""What `games/data`, which stands beside the others, may import of `games`."""

CORE = [
    "topology",
    "games",
    "agents",
    *(f"agents/models/{name}" for name in ("accounting", "narrow_types", "exponential_family", "protocol", "sampling")),
    "agents/packing",
    "agents/models/seeding",
    "agents/models/weighted_sums",
    *(f"agents/metrics/{name}" for name in ("declaration", "gains", "ragged", "recorded", "results")),
    *(f"agents/metrics/{name}" for name in ("finishing", "view_table", "views")),
    *(f"agents/releases/{name}" for name in ("labelling", "omissions", "secret", "stage")),
    "agents/weighting/rules",
    "runners/convergence",
    "runners/engines",
    "runners/evaluation",
    "runners/network/durations",
    "runners/network/settings",
    "runners/plain_values",
    "runners/playing",
    "runners/storage",
]
FEATURES = [
    "topology/files",
    "topology/formats",
    "games/data",
    *(f"agents/{name}" for name in ("metrics", "models", "personal", "releases", "weighting")),
    *(f"agents/exchange/{name}" for name in ("forwarding", "parameters", "requirements", "unused_settings")),
    "runners/answers",
    "runners/network",
    "runners/scoring",
    "runners/storage/formats/missing_fits",
    "runners/storage/model_cache",
]
"""The files and folders of the core and of the features. The longest name counts. All others stand above the core."""

WIRING = [
    "agents/parts",
    "agents/releases/secret",
    "runners/engines/measurements",
    "runners/evaluation/parts",
    "runners/network/durations",
]
"""The modules whose functions may import features: the parts of players, engines and outcomes, and a trace's parser."""


def imported(path: Path, walk=ast.walk) -> set[str]:
    """The files of ours that a file imports, wherever the import stands, even if only for annotations."""
    package = path.parent
    found = set()
    tree = ast.parse(path.read_text("utf-8"))
    for node in walk(tree):
        if not isinstance(node, ast.ImportFrom) or not node.level:
            continue
        place = package
        for _ in range(node.level - 1):
            place = place.parent
        place = place.joinpath(*(node.module or "").split("."))
        for name in node.names:
            found.add(home(place, name.name))
    return found - {key(path)}


def home(place: Path, name: str) -> str:
    """The file that holds a name imported from a module, a package, or the stub by which a package hands it on."""
    if place.with_suffix(".py").is_file():
        return key(place)
    if (place / name).with_suffix(".py").is_file():
        return key(place / name)
    stub = place / "__init__.pyi"
    for node in parsed_stub(stub).body if stub.is_file() else ():
        if isinstance(node, ast.ImportFrom) and node.module and name in [alias.name for alias in node.names]:
            return key(place.joinpath(*node.module.split(".")))
    return key(place / name / "__init__")


@cache
def parsed_stub(stub: Path) -> ast.Module:
    """The syntax tree of a stub, which many imports go through."""
    return ast.parse(stub.read_text("utf-8"))


def key(path: Path) -> str:
    """A file as the graph names it."""
    return path.with_suffix("").relative_to(ROOT).as_posix()


@pytest.fixture(scope="module")
def files() -> "nx.DiGraph[str]":
    """The files of the package; an edge leads from each to what it imports."""
    graph: nx.DiGraph[str] = nx.DiGraph()
    for folder in ORDER:
        for path in (ROOT / folder).rglob("*.py"):
            graph.add_edges_from((key(path), other) for other in imported(path))
    return graph


def against(order: list[str], layer: str, edges: list[tuple[str, str]]) -> list[tuple[str, str]]:
    """The imports that lead from a room of a layer to one that stands after it."""
    place = {f"{layer}/{room}": number for number, room in enumerate(order)}

    def number(file: str) -> int | None:
        return place.get("/".join(file.split("/")[:3]), place.get("/".join(file.split("/")[:2])))

    numbered = [(a, b, number(a), number(b)) for a, b in edges]
    return sorted((a, b) for a, b, x, y in numbered if x is not None and y is not None and y > x)


@pytest.mark.parametrize("layer", ORDER)
def test_a_room_imports_only_what_stands_before_it(files, layer):
    assert against(ORDER[layer], layer, list(files.edges)) == []


def test_data_sets_need_spaces_and_families_alone(files):
    rooms = {b.split("/")[1] for a, b in files.edges if a.startswith("games/data/") and b.startswith("games/")}
    assert rooms - set(DATA) == set()


def test_the_order_catches_an_import_upwards():
    edges = [("runners/engines/rounds", "runners/cli/main"), ("runners/cli/main", "runners/engines/rounds")]
    assert against(ORDER["runners"], "runners", edges) == edges[:1]


def is_core(file: str) -> bool:
    places = [place for place in CORE + FEATURES if f"{file}/".startswith(f"{place}/")]
    return max(places, key=len, default=None) in CORE


def leaving_the_core(edges) -> list[tuple[str, str]]:
    return sorted((a, b) for a, b in edges if is_core(a) and not is_core(b))


def test_the_core_imports_no_feature(files):
    assert [(a, b) for a, b in leaving_the_core(files.edges) if a not in WIRING] == []


@pytest.mark.parametrize("module", WIRING)
def test_the_wiring_imports_features_only_on_demand(module):
    at_the_top = imported(ROOT / f"{module}.py", walk=ast.iter_child_nodes)
    assert leaving_the_core((module, other) for other in at_the_top) == []


def test_the_rule_of_the_core_catches_features_and_what_stands_above():
    refused = [("agents/player", "agents/models/new_kind"), ("runners/engines/base", "runners/runs/run")]
    allowed = [("agents/models/new_kind", "agents/player"), ("agents/player", "agents/models/protocol")]
    assert leaving_the_core(refused + allowed) == refused


def test_the_lists_of_the_core_name_what_exists():
    assert [name for name in CORE + FEATURES if not (ROOT / name).is_dir() and not (ROOT / f"{name}.py").exists()] == []


def test_no_file_stands_in_a_circle(files):
    assert [sorted(circle) for circle in nx.strongly_connected_components(files) if len(circle) > 1] == []
