"""Outside `runners/engines` and `runners/experiments`, no code asks which engine it has."""

import ast
from dataclasses import fields
from pathlib import Path

import pytest

from nashgossip.runners import Cluster, Fleet, Rounds, Virtual
from nashgossip.runners.engines.functions import ENGINES

ROOT = Path(__file__).resolve().parents[2]
ALLOWED = ("runners/engines/", "runners/experiments/", "runners/storage/formats/")
CLASSES = {"Rounds", "Virtual", "Cluster", "Fleet", "BuiltInEngine", "UserEngine"}
OPTIONS = {one.name for kind in (Rounds, Virtual, Cluster, Fleet) for one in fields(kind)}


def last_name(node):
    """Returns `b` for the expressions `b` and `a.b`, and an empty string for any other."""
    return getattr(node, "attr", None) or getattr(node, "id", "")


def constants(node):
    """Returns the strings of a literal or of a literal collection."""
    parts = node.keys if isinstance(node, ast.Dict) else getattr(node, "elts", [node])
    return {part.value for part in parts if isinstance(part, ast.Constant) and isinstance(part.value, str)}


def is_engine_name(node):
    return last_name(node) == "runner" or (last_name(node) == "name" and "traits" in ast.unparse(node))


def reads_option(container, key):
    return "options" in last_name(container) and bool(constants(key) & OPTIONS)


def asks_for_engine(node):
    """Returns whether an expression depends on the identity or on the settings of an engine."""
    match node:
        case ast.Compare(left=left, comparators=others):
            sides = [left, *others]
            if any(last_name(side) == "clock" for side in sides):  # `rounds` is also the name of a clock.
                return False
            return (
                any(constants(side) & ENGINES.keys() or last_name(side) in CLASSES for side in sides)
                or (any(map(is_engine_name, sides)) and ast.unparse(others[0]) != "None")
                or reads_option(others[0], left)
            )
        case ast.Tuple() | ast.List() | ast.Set() | ast.Dict():
            return len(constants(node) & ENGINES.keys()) > 1
        case ast.Match(subject=subject):
            return is_engine_name(subject)
        case ast.MatchClass(cls=cls):
            return last_name(cls) in CLASSES
        case ast.Call(func=ast.Name(id="isinstance" | "issubclass"), args=[_, kinds]):
            return any(last_name(part) in CLASSES for part in ast.walk(kinds))
        case ast.Call(func=ast.Attribute(value=container, attr="get" | "pop" | "setdefault"), args=[key, *_]):
            return reads_option(container, key)
        case ast.Subscript(value=container, slice=key):
            return reads_option(container, key) or is_engine_name(key)
        case ast.Attribute(value=owner, attr=attribute):
            return last_name(owner).endswith("engine") and attribute in {*OPTIONS, "options"}
    return False


def violations(source):
    return sorted({node.lineno for node in ast.walk(ast.parse(source)) if asks_for_engine(node)})


def test_no_other_code_asks_which_engine_it_has():
    # The lower packages cannot import engines, and use `rounds` as the name of a clock.
    files = {path.relative_to(ROOT).as_posix(): path for path in (ROOT / "runners").rglob("*.py")}
    assert "runners/runs/session.py" in files
    found = [
        f"{name}:{line}"
        for name, path in sorted(files.items())
        if not name.startswith(ALLOWED)
        for line in violations(path.read_text("utf-8"))
    ]
    assert found == [], "add what the caller needs to `BaseEngine` or `Traits` in runners/engines/base.py"


@pytest.mark.parametrize(
    "source",
    [
        'plan.play.runner == "ray"',
        '"fleet" != name',
        'name in ("virtual",)',
        "plan.play.runner not in LOCAL",
        "engine.traits.name == wanted",
        'LOCAL = ("fleet", "rounds")',
        "SAVERS[plan.play.runner]",
        "isinstance(engine, runners.Cluster | None)",
        "type(engine) is Virtual",
        "match engine:\n    case Fleet(): pass",
        'match runner:\n    case "ray": pass',
        'ready.options["deployment"]',
        'options.get("network")',
        '"graphs" in options',
        "ready.engine.mode",
    ],
)
def test_a_violation_is_caught(source):
    assert violations(source)


@pytest.mark.parametrize(
    "source",
    [
        'schedule.clock == "rounds"',
        'print(f"played on {outcome.runner}")',
        "runner is None",
        "engine.traits.in_process",
        "isinstance(game, FleetGame)",
        'model.options.get("latents")',
    ],
)
def test_other_uses_are_allowed(source):
    assert violations(source) == []
