"""Published claims: what is expected, and what the measurement says of it."""

from html import unescape
from pathlib import Path
from typing import Any

import pytest
from scipy import stats
from typer.testing import CliRunner

from nashgossip.runners import study
from nashgossip.runners.cli import main as command
from nashgossip.runners.studies import StudyError
from nashgossip.runners.studies.definition.loading import claim_names
from nashgossip.runners.studies.definition.study_file import ClaimSection
from nashgossip.runners.studies.page import render_study
from nashgossip.runners.studies.ranking.claims import ClaimFinding, check_claim, finding_cells, findings_note

LEFT = {"replace": [0.15, 0.2, 0.25], "accumulate": [0.95, 0.85, 0.9]}


def findings(*expected: dict[str, Any], values: Any = LEFT, paired: bool = False) -> list[ClaimFinding]:
    trials = [
        {"point": point, "replicate": r, "seed": r if paired else 100 * point + r, "memory": memory, "left": left}
        for point, (memory, lefts) in enumerate(values.items())
        for r, left in enumerate(lefts)
    ]
    content = {"says": "…", "source": "…", "expected": [{"of": "left", **one} for one in expected]}
    return check_claim(ClaimSection.model_validate(content), trials)


def verdict(**expected: Any) -> str:
    return findings(expected)[0].verdict


def test_a_claim_holds_by_a_t_test() -> None:
    assert verdict(where={"memory": "replace"}, below=0.4) == "agrees"
    assert verdict(where={"memory": "replace"}, below=0.3) == "undecided", "3.5 standard errors, with three seeds"
    assert verdict(where={"memory": "replace"}, near=0.25) == "agrees"
    assert verdict(where={"memory": "replace"}, near=0.3) == "does not agree"
    assert verdict(where={"memory": "replace"}, above=0.4) == "does not agree"
    assert verdict(where={"memory": "accumulate"}, more_than={"memory": "replace"}) == "agrees"
    assert verdict(where={"memory": "accumulate"}, less_than={"memory": "replace"}) == "does not agree"
    assert verdict(where={"memory": "window"}, above=0.4) == "not measured"
    with pytest.raises(ValueError, match="give one of `above`"):
        verdict(above=1.0, below=2.0)


def test_an_exact_claim_has_its_own_tolerance_and_digits() -> None:
    claims = [{"near": 0.7743, "within": 5e-5}, {"near": 0.7793, "within": 5e-5}, {"near": 0.7793}]
    found = findings(*claims, values={"replace": [0.774303]})
    assert [finding.verdict for finding in found] == ["agrees", "does not agree", "agrees"]
    assert finding_cells(found[0])[2:4] == ("0.7743 ± 5e-05", "0.7743")
    with pytest.raises(ValueError, match="`within` is the tolerance of `near`"):
        verdict(above=1.0, within=0.1)


def test_a_paired_study_uses_paired_errors() -> None:
    values = {"replace": [0.1, 0.5, 0.9], "accumulate": [0.15, 0.56, 0.94]}
    expected = {"where": {"memory": "accumulate"}, "more_than": {"memory": "replace"}}
    (paired,) = findings(expected, values=values, paired=True)
    assert (paired.verdict, paired.p) == ("agrees", pytest.approx(stats.ttest_rel(*values.values()).pvalue))
    assert findings(expected, values=values)[0].verdict == "undecided"


def test_paired_points_are_averaged_seed_by_seed() -> None:
    (found,) = findings({"above": 0}, values={"replace": [1.0, 2.0, 3.0], "accumulate": [2.0, 3.0, 4.0]}, paired=True)
    assert (found.measured, found.error) == pytest.approx((2.5, stats.sem([1.5, 2.5, 3.5])))


@pytest.mark.parametrize(("seeds", "expected"), [(1, "undecided"), (5, "undecided"), (6, "agrees")])
def test_values_without_spread_need_six_seeds(seeds: int, expected: str) -> None:
    assert findings({"above": 0.5}, values={"replace": [0.6] * seeds})[0].verdict == expected


def test_only_contradictions_are_corrected() -> None:
    true, false = ({"where": {"memory": "replace"}, side: 0.35} for side in ("below", "above"))
    assert findings(false)[0].verdict == "does not agree"
    both = findings(true, false)
    assert [finding.verdict for finding in both] == ["agrees", "undecided"]
    assert "Holm's correction for 2 tests" in findings_note(both)


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("name", ["equilibrium", "accumulating", "averaging"])
def test_the_small_claims_hold(name: str, tmp_path: Path) -> None:
    found = study(name, out=tmp_path / name, jobs=1)
    assert [finding.verdict for finding in found.findings] == ["agrees"] * len(found.findings)
    assert found.verdict is not None
    assert "agrees with the claim in all" in found.verdict
    page = render_study(found)
    assert "The claim" in page
    assert found.file.claim is not None
    assert found.file.claim.source in unescape(page)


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
