"""Published claims: what is expected, and what the measurement says of it."""

from html import escape
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner

from nashgossip.runners import study
from nashgossip.runners.cli import main as command
from nashgossip.runners.studies import StudyError, render_study
from nashgossip.runners.studies.definition.study_file import ClaimSection, check_claim, claim_names

POINTS = [
    {"memory": "replace", "left": 0.2, "left_error": 0.05},
    {"memory": "accumulate", "left": 0.9, "left_error": 0.05},
]


def verdict(**expected: Any) -> str:
    claim = ClaimSection.model_validate({"says": "…", "source": "…", "expected": [{"of": "left", **expected}]})
    return check_claim(claim, POINTS)[0].verdict


def test_a_claim_holds_by_two_standard_errors() -> None:
    assert verdict(where={"memory": "replace"}, below=0.4) == "agrees"
    assert verdict(where={"memory": "replace"}, below=0.25) == "undecided"
    assert verdict(where={"memory": "replace"}, above=0.4) == "does not agree"
    assert verdict(where={"memory": "accumulate"}, more_than={"memory": "replace"}) == "agrees"
    assert verdict(where={"memory": "accumulate"}, less_than={"memory": "replace"}) == "does not agree"
    assert verdict(where={"memory": "window"}, above=0.4) == "not measured"
    with pytest.raises(ValueError, match="give one of `above`"):
        verdict(above=1.0, below=2.0)


@pytest.mark.slow
@pytest.mark.parametrize("name", [pytest.param("accumulating", marks=pytest.mark.exhaustive), "equilibrium"])
def test_the_small_claims_hold(name: str, tmp_path: Path) -> None:
    found = study(name, out=tmp_path / name, jobs=1)
    assert [finding.verdict for finding in found.findings] == ["agrees"] * len(found.findings)
    assert found.verdict is not None
    assert "agrees with the claim in all" in found.verdict
    page = render_study(found)
    assert "The claim" in page
    assert found.file.claim is not None
    assert escape(found.file.claim.source) in page


def test_the_command_lists_claims_and_refuses_others() -> None:
    runner = CliRunner()
    listed = runner.invoke(command.app, ["reproduce"])
    assert listed.exit_code == 0
    assert all(name in listed.output for name in claim_names())
    refused = runner.invoke(command.app, ["reproduce", "acumulating"])
    assert refused.exit_code == 2
    assert "accumulating" in refused.output


def test_a_claim_about_a_column_that_there_will_not_be_is_refused(tmp_path: Path) -> None:
    claim = {"says": "…", "source": "…", "expected": [{"of": "varance_left", "above": 1}]}
    with pytest.raises(StudyError, match="the claim asks for column 'varance_left'.*did you mean 'variance_left'"):
        study({"experiment": "ring", "measure": ["collapse"], "claim": claim}, out=tmp_path / "x")
