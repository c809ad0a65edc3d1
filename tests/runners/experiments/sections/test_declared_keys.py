"""Each key is declared once, and the manual is generated from the declarations."""

import runpy
import subprocess
import sys
from pathlib import Path

import pytest

from nashgossip.games import Gossip
from nashgossip.runners import Experiment
from nashgossip.runners.experiments.sections.changes.keys import KINDS, ChangesSection
from nashgossip.runners.experiments.sections.section import all_keys

DOCS = Path(__file__).resolve().parents[4] / "docs"


def test_the_page_of_keys_is_current():
    page = runpy.run_path(str(DOCS / "_extensions" / "experiment_keys.py"))["page"]()
    stored = (DOCS / "reference" / "experiment-keys.md").read_text("utf-8")
    assert stored == page, "run python docs/_extensions/experiment_keys.py"


def test_every_key_has_a_description():
    keys = {name: declared for name, declared, _ in all_keys(Experiment)}
    parts = {f"{name}.{part}" for name, declared in keys.items() if declared.description for part in declared.parts}
    containers = {name.rpartition(".")[0] for name in keys}
    lacking = {name for name, declared in keys.items() if not declared.description} - containers - parts
    assert lacking == {"gossip.memory.window", "gossip.memory.budget"}  # described with gossip.memory
    assert {f"gossip.{name}" for name in vars(Gossip())} <= keys.keys()


def test_every_kind_of_change_has_a_builder_and_every_key_a_kind():
    assert {key for kind in KINDS.values() for key in kind.split()} == ChangesSection.model_fields.keys() - {"kind"}


@pytest.mark.slow
def test_the_conditions_of_keys_do_not_make_loading_import_scipy():
    code = "import sys; from nashgossip import runners; runners.load_experiment('ring'); print('scipy' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout == "False\n"
