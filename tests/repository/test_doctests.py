"""Every example in a docstring runs and says the truth."""

import doctest
from importlib import import_module
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = ["agents", "games", "runners", "topology"]
OPTIONS = doctest.ELLIPSIS | doctest.NORMALIZE_WHITESPACE
MODULES = sorted(
    ".".join(["nashgossip", *path.relative_to(ROOT).with_suffix("").parts]).removesuffix(".__init__")
    for folder in FOLDERS
    for path in (ROOT / folder).rglob("*.py")
    if path.name != "__main__.py" and ">>>" in path.read_text("utf-8")  # to import the one is to run it
)


BESIDE = {
    "nashgossip.agents.models.neural.diffusion": "diffusers",
    "nashgossip.agents.models.neural.language_models.language": "transformers",
}
"""Modules whose examples need the library of an extra."""

SLOW = (".diffusion", ".flow", ".judge", ".text_judge")
"""The endings of the modules whose examples train a network for several seconds."""


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=pytest.mark.slow if name.endswith(SLOW) else ()) for name in MODULES]
)
def test_examples_of(name, tmp_path, monkeypatch, capsys):
    pytest.importorskip(BESIDE.get(name, "numpy"))
    module = import_module(name)
    monkeypatch.chdir(tmp_path)
    results = doctest.testmod(module, optionflags=OPTIONS)
    assert results.failed == 0, capsys.readouterr().out
