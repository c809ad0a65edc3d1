"""One list says what is public."""

import re
from pathlib import Path

import nashgossip

from ..releases.surface import public_names

ROOT = Path(__file__).resolve().parents[2]
LAYERS = ("topology", "games", "agents", "runners")


def imported_in(text):
    for module, names in re.findall(r"from (nashgossip[\w.]*) import ([\w, ]+)", text):
        yield from (f"{module}.{name.split()[0]}" for name in names.split(","))


def test_the_list_has_at_most_100_names_and_all_that_the_package_itself_exports():
    listed = [value for name, value in public_names().items() if name.count(".") > 1]
    assert len(listed) <= 100
    assert [name for name in nashgossip.__all__ if getattr(nashgossip, name) not in listed] == []


def test_guides_and_examples_import_only_public_names():
    allowed = {*public_names(), *(f"nashgossip.{layer}" for layer in LAYERS)}
    files = [ROOT / "README.md", *ROOT.glob("docs/*/*.md"), *ROOT.glob("examples/**/*.py")]
    used = {name for file in files for name in imported_in(file.read_text("utf-8"))}
    assert "nashgossip.play" in used
    assert used - allowed == set()
