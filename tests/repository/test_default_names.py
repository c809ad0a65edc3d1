"""The runners know the default generators through one table and their descriptions."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

NAMES = re.compile(r"""low-rank-mixture|["'`=]trees\b|LowRankMixtureModel|TreeModel|models\.(trees|mixture)\b""")


def test_only_the_table_of_defaults_and_the_attack_on_mixtures_name_a_default_generator():
    files = [file for layer in ("topology", "games", "agents", "runners") for file in (ROOT / layer).rglob("*.py")]
    naming = {file.relative_to(ROOT).as_posix() for file in files if NAMES.search(file.read_text())}
    outside = {name for name in naming if not name.startswith("agents/models/") and "_compat/" not in name}
    assert outside == {"runners/experiments/default_models.py", "runners/audits/mixture_ratio.py"}
