"""No code probes a private attribute of ours by its name; see `games/model_hooks.py`."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]

# A regular expression is used, because parsing all files would take seconds.
PROBE = re.compile(
    r"""
    (?:hasattr|getattr|members_below)\( (?:[^()"]|\([^()]*\))*, \s* f?"(_[^_"][^"]*)"
    | "(_[^_"][^"]*)"\ (?:not\ )?in\ (?:vars\(|dir\(|[\w.]+\.__dict__)
    """,
    re.VERBOSE,
)

OF_OTHER_LIBRARIES = {
    "_actor_id",
    "_get_pos_label",
    "_make",
    "_parameter_constraints",
    "_set_random_state",
    "_weight_conversions",
}
"""These belong to Ray, scikit-learn, named tuples, SDV and transformers."""


def probed(code):
    lines = "\n".join(line for line in code.splitlines() if '"_' in line)
    return {called or contained for called, contained in PROBE.findall(lines)}


def test_no_private_attribute_is_probed_by_name():
    files = (file for layer in ("topology", "games", "agents", "runners") for file in (ROOT / layer).rglob("*.py"))
    names = {name for file in files for name in probed(file.read_text("utf-8"))}
    assert names <= OF_OTHER_LIBRARIES


@pytest.mark.parametrize(
    "code",
    [
        'getattr(model, "_label", None)',
        'hasattr(type(self._model), "_label")',
        'getattr(model, f"_{method}_message")',
        'members_below(kind, "_label")',
        '"_label" in vars(type(model))',
        '"_label" not in model.__dict__',
    ],
)
def test_a_probe_is_detected(code):
    assert probed(code)


@pytest.mark.parametrize(
    "code", ['getattr(model, "label")', 'getattr(model, "__dict__")', 'getattr(row, f"{x}_error")']
)
def test_other_names_are_allowed(code):
    assert not probed(code)
