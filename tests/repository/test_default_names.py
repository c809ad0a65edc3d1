"""The runners know the default generators through one table and their descriptions."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

NAMES = re.compile(r"""low-rank-mixture|["'`=]trees\b|LowRankMixtureModel|TreeModel|models\.(trees|mixture)\b""")

OWNERS = {
    "runners/experiments/default_models.py",  # chooses the defaults
    "runners/experiments/sections/model/kinds.py",  # registers all kinds
    "runners/experiments/sections/model/keys.py",  # documents all kinds
    "agents/parts.py",  # lets the rows that are passed on keep the rules of a table
    "runners/storage/formats/stages.py",  # converts the options that these generators had
    "runners/storage/formats/missing_fits.py",  # fits those that were stored without a fit
}


def test_only_the_owners_of_a_decision_name_a_default_generator():
    files = [file for layer in ("topology", "games", "agents", "runners") for file in (ROOT / layer).rglob("*.py")]
    naming = {file.relative_to(ROOT).as_posix() for file in files if NAMES.search(file.read_text())}
    # The releases are built from parts of the default generators.
    outside = {name for name in naming if not name.startswith(("agents/models/", "agents/releases/"))}
    assert outside == OWNERS
