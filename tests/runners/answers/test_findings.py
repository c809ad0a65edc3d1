"""Every finding has a template, and is worded by it."""

import ast
import re
from dataclasses import replace
from pathlib import Path
from string import Formatter

import pytest

from nashgossip.runners import Diagnosis
from nashgossip.runners.answers.findings import REMEDIES, TEMPLATES, sentence_of, worded
from nashgossip.runners.convergence.diagnosis.findings import Finding, SignatureData
from nashgossip.runners.convergence.diagnosis.outcomes import DiagnosisData, with_objections
from nashgossip.runners.evaluation.worded_diagnosis import Signature

RUNNERS = Path(__file__).resolve().parents[3] / "runners"

DATA = DiagnosisData(
    "diverging",
    Finding("not finite"),
    signatures=(SignatureData("unstable", Finding("unstable", movement=Finding("not finite")), (1,)),),
    tested=False,
)


def findings_in_the_source():
    """Yields the kind and the names of the values of each `Finding` that the source creates."""
    for path in [*RUNNERS.glob("convergence/**/*.py"), *RUNNERS.glob("evaluation/*.py")]:
        for statement in ast.parse(path.read_text("utf-8")).body:
            for call in ast.walk(statement):
                if isinstance(call, ast.Call) and getattr(call.func, "id", None) == "Finding":
                    names = {keyword.arg for keyword in call.keywords}
                    yield from ((kind, names) for kind in kinds_of(call.args[0], statement))


def kinds_of(argument, function):
    """Returns the kinds in an argument. For a variable, these are the texts that its function assigns to it."""
    sources = [argument]
    if isinstance(argument, ast.Name):
        sources = []
        for node in ast.walk(function):
            if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == argument.id:
                sources.append(node.value)
            elif isinstance(node, ast.For) and argument.id in ast.unparse(node.target):
                sources.append(node.iter)
    constants = [node.value for source in sources for node in ast.walk(source) if isinstance(node, ast.Constant)]
    return [value for value in constants if isinstance(value, str)]


def test_kinds_and_templates_match():
    findings = list(findings_in_the_source())
    assert {kind for kind, _ in findings} == set(TEMPLATES)
    assert set(REMEDIES) <= set(TEMPLATES)
    for kind, names in findings:
        fields = Formatter().parse(TEMPLATES[kind] + REMEDIES.get(kind, ""))
        assert {field.partition("[")[0] for _, field, _, _ in fields if field} <= names, kind


def test_no_template_names_an_option_of_the_command():
    assert [text for text in [*TEMPLATES.values(), *REMEDIES.values()] if re.search(r"--\w", text)] == []


@pytest.mark.parametrize(
    ("finding", "sentence"),
    [
        (Finding("no moves", players=["{a}"], since=1, end=9), "player {a} has not moved since time 1 of 9"),
        (Finding("loss", share=0.254), "25 % of messages are lost"),
        (Finding("Nash check incomplete", players=[1, 2], causes=["a", "b"]), "players 1, 2, because a or b"),
        (Finding("Nash check failed", player=1, detail="why", others=None), "its training mixture: why"),
    ],
)
def test_values_are_formatted(finding, sentence):
    assert sentence_of(finding).endswith(sentence)


@pytest.mark.parametrize(("outcome", "decides"), [("converged", True), ("budget reached", True), ("stalled", False)])
def test_an_objection_decides_unless_the_run_has_failed_otherwise(outcome, decides):
    objection = Finding("rounding inflates variances")
    data = with_objections(replace(DATA, outcome=outcome), (objection,))
    assert data.outcome == ("budget reached" if decides else outcome)
    assert (data.reason, *data.notes) == ((objection, DATA.reason) if decides else (DATA.reason, objection))


def test_a_worded_diagnosis_equals_one_built_from_sentences():
    diagnosis = worded(DATA)
    reason = TEMPLATES["not finite"]
    built = Diagnosis(
        "diverging", (reason,), (Signature("unstable", reason, REMEDIES["unstable"], (1,)),), tested=False
    )
    assert diagnosis == built
