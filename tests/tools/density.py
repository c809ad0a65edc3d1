"""Prints how dense the source code is. The figures are information, and no limits.

    python tests/tools/density.py                  # the whole package
    python tests/tools/density.py runners/runs     # also lists the densest functions of these folders or files

A branch is an `if`, a loop, an exception handler, a case, a conditional expression, a comprehension or a Boolean
operator.
"""

import argparse
import ast
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LAYERS = ("agents", "games", "runners", "topology")
BRANCHES = (ast.If, ast.For, ast.While, ast.ExceptHandler, ast.match_case, ast.IfExp, ast.comprehension, ast.BoolOp)
DENSE = 10


def main() -> None:
    """Prints the share of dense functions, and lists those in the given paths."""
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


def branch_counts(trees: dict[Path, ast.Module]) -> dict[str, int]:
    """The number of branches of each function."""
    counts = {}
    for file, tree in trees.items():
        for node in ast.walk(tree):
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
                name = f"{file.relative_to(ROOT)}:{node.lineno} {node.name}"
                counts[name] = sum(isinstance(inner, BRANCHES) for inner in ast.walk(node))
    return counts


if __name__ == "__main__":
    main()
