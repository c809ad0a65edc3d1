"""A message that can reach a caller in Python spells no option of the command. It uses `Remedy`, or names the key."""

import ast
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]

FOR_COMMANDS = (
    "runners/bench/",
    "runners/cli/",
    "runners/slurm/",
    "runners/after_play/price_of_privacy.py",
    "runners/engines/cluster/allocation.py",
    "runners/engines/cluster/ray_internals.py",
    "runners/storage/formats/",
    "topology/_support/notes.py",
)
"""Code that only commands run, or that writes or reads command lines."""

DESCRIPTIONS = ("runners/experiments/experiment.py", "runners/experiments/sections/privacy/keys.py")
"""Their options stand in the reference of the keys."""

BOTH_FORMS = ("runners/runs/trained/classify.py", "topology/_support/names.py", "topology/formats/assembly.py")
"""Their messages give the argument in Python beside the option."""

NOT_CONVERTED = (
    "runners/audits/",
    "runners/reports/",
    "runners/storage/model_cache.py",
    "runners/studies/",
)
"""Their messages still spell options. Add nothing to this list."""


def spelled_options(source):
    """Returns the options in the strings of a module, except in docstrings and in whole commands."""
    nodes = list(ast.walk(ast.parse(source)))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    texts = [str(node.value) for node in nodes if isinstance(node, ast.Constant) and node not in docstrings]
    messages = [text for text in texts if not re.search(r"\b(nashgossip|ray) \w+", text)]
    return [option for text in messages for option in re.findall(r"(?<![\w-])--[a-z][a-z-]*", text)]


@pytest.mark.parametrize("layer", ["topology", "games", "agents", "runners"])
def test_no_message_spells_an_option(layer):
    found = {}
    for file in (ROOT / layer).rglob("*.py"):
        name = file.relative_to(ROOT).as_posix()
        if not name.startswith(FOR_COMMANDS + DESCRIPTIONS + BOTH_FORMS + NOT_CONVERTED):
            found[name] = spelled_options(file.read_text("utf-8"))
    assert {name: options for name, options in found.items() if options} == {}


def test_an_option_is_found_unless_its_command_is_named():
    assert spelled_options('raise ValueError(f"{count} is too many; lower --moves")') == ["--moves"]
    assert spelled_options('raise ValueError("draft one with nashgossip data TABLE --draft-schema")') == []
