"""Prints how dense the source code is, and its import cycles. The figures are information, and no limits.

    python tests/tools/density.py                  # the whole package
    python tests/tools/density.py runners/runs     # also lists the densest functions of these folders or files

A branch is an `if`, a loop, an exception handler, a case, a conditional expression, a comprehension or a Boolean
operator. The import cycles include imports for annotations.
"""

import argparse
import ast
import runpy
from pathlib import Path

import networkx as nx

ROOT = Path(__file__).resolve().parents[2]
LAYERS = ("agents", "games", "runners", "topology")
BRANCHES = (ast.If, ast.For, ast.While, ast.ExceptHandler, ast.match_case, ast.IfExp, ast.comprehension, ast.BoolOp)
DENSE = 10


def main() -> None:
    """Prints the share of dense functions, those in the given paths, and the import cycles."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("paths", nargs="*", help="folders or files, relative to the repository")
    listed = tuple(parser.parse_args().paths)
    trees = {file: ast.parse(file.read_text("utf-8")) for layer in LAYERS for file in (ROOT / layer).rglob("*.py")}
    counts = branch_counts(trees)
    dense = {name: count for name, count in counts.items() if count > DENSE}
    print(f"{len(dense)} of {len(counts)} functions ({len(dense) / len(counts):.1%}) have more than {DENSE} branches.")
    for name in sorted(dense, key=dense.get, reverse=True):
        if name.startswith(listed):
            print(f"{dense[name]:4} {name}")
    for cycle in import_cycles(trees):
        print(f"Import cycle of {len(cycle)} files:", *cycle)


def branch_counts(trees: dict[Path, ast.Module]) -> dict[str, int]:
    """The number of branches of each function."""
    counts = {}
    for file, tree in trees.items():
        for node in ast.walk(tree):
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
                name = f"{file.relative_to(ROOT)}:{node.lineno} {node.name}"
                counts[name] = sum(isinstance(inner, BRANCHES) for inner in ast.walk(node))
    return counts


def import_cycles(trees: dict[Path, ast.Module]) -> list[list[str]]:
    """The groups of files that import each other."""
    rooms = runpy.run_path(str(ROOT / "tests/house/test_rooms.py"))
    graph = nx.DiGraph()
    for file, tree in trees.items():
        for node in ast.walk(tree):
            if isinstance(node, ast.ImportFrom) and node.level:
                place = file.parents[node.level - 1].joinpath(*(node.module or "").split("."))
                graph.add_edges_from((rooms["key"](file), rooms["home"](place, name.name)) for name in node.names)
    return [sorted(cycle) for cycle in nx.strongly_connected_components(graph) if len(cycle) > 1]


if __name__ == "__main__":
    main()
