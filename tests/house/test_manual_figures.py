"""The figures in the manual agree with the recorded studies, and the check notices those that do not."""

import json
import re
import shlex
import sys
from pathlib import Path

import pytest

from nashgossip import runners

sys.path.append(str(Path(__file__).parents[2] / "benchmarks" / "manual"))

from check import PAGES, SOURCES, check, check_page, sources_of
from record import RECORDS, ROOT, record_text, script_record_text

RECORD = {
    "varied": ["method", "alpha.self_weight"],
    "trials": {
        "point": [0, 0, 1, 1],
        "method": ["game", "game", "alone", "alone"],
        "alpha.self_weight": [0.3, 0.3, 1.0, 1.0],
        "accuracy": [0.80, 0.84, 0.70, 0.72],
        "gain": [0.1, 0.3, None, 0.0],
    },
}


def checked(text, *passages, **sources):
    return check(text, {"recorded": {"r": passages}, **sources}, {"r": RECORD})


@pytest.mark.parametrize("page", PAGES)
def test_figures_of_a_page_agree_with_their_sources(page):
    assert check_page(page).problems == []


def test_no_record_or_list_of_sources_is_unused():
    assert {file.stem for file in SOURCES.iterdir()} <= set(PAGES)
    cited = {name for page in PAGES for name in sources_of(page).get("recorded", {})}
    assert {file.stem for file in RECORDS.iterdir()} == cited


@pytest.mark.parametrize("file", sorted(RECORDS.iterdir()), ids=lambda file: file.stem)
def test_record_names_its_commit_and_an_existing_study_or_script(file):
    record = json.loads(file.read_text("utf-8"))
    _, first, *rest = shlex.split(record["command"])
    source = rest[0] if first == "study" else first
    if first == "-m":
        source = rest[0].replace(".", "/") + ".py"
    assert re.fullmatch("[0-9a-f]{8,}", record["commit"])
    assert (ROOT / source).is_file() or list(ROOT.glob(f"runners/*/library/{source}.yaml"))
    assert "failed" not in record["trials"].get("outcome", [])


def test_every_benchmark_file_that_the_manual_names_exists():
    pages = [*PAGES.values(), *SOURCES.iterdir(), ROOT / "CONTRIBUTING.md", *ROOT.glob("benchmarks/**/README.md")]
    named = {name for page in pages for name in re.findall(r"benchmarks/[\w/-]+\.\w+", page.read_text("utf-8"))}
    assert named
    assert {name for name in named if not (ROOT / name).exists()} == set()


@pytest.mark.slow
def test_record_gives_the_means_and_errors_of_its_study(tmp_path):
    file = {"experiment": "ring", "set": {"play.moves": 3}, "vary": {"alpha.self_weight": [0.2, 0.5]}, "seeds": 2}
    point = runners.study(file, out=tmp_path, jobs=1).points.to_pylist()[1]
    record = json.loads(record_text(tmp_path, "nashgossip study ring", "0123abcd"))
    text = f"It is {point['equilibrium_error_rms']:.4f} ± {point['equilibrium_error_rms_error']:.4f}."
    found = check(text, {"recorded": {"r": ["It is {equilibrium_error_rms(0.5)}"]}}, {"r": record})
    assert (found.recorded, found.problems) == (1, [])


def test_rows_of_a_script_are_selected_by_their_texts_and_numbers():
    table = 'case,rows,rate\n"a, b",2,0.25\n"a, b",5,0.5\nc,2,0.75'
    record = json.loads(script_record_text(["python", "-c", f"print({table!r})"], "0123abcd"))
    passage = '{rate("a, b", rows=2)} to {max(points.rate("a, b"))}'
    assert check("0.00 to 0.00", {"recorded": {"r": [passage]}}, {"r": record}).text == "0.25 to 0.50"


@pytest.mark.parametrize(
    ("code", "message"),
    [("print('a\\n1'); exit(3)", "status 3"), ("pass", "a CSV table"), ("print('It is\\n1')", "a CSV table")],
)
def test_script_that_fails_or_prints_no_table_is_not_recorded(code, message):
    with pytest.raises(SystemExit, match=message):
        script_record_text(["python", "-c", code], "0123abcd")


@pytest.mark.parametrize(
    ("written", "expression", "right"),
    [
        ("82.1", '100 * accuracy("game")', "82.0"),
        ("**83** %", "100 * accuracy(self_weight=0.3)", "**82** %"),
        ("0.82 ± 0.01", 'accuracy("game")', "0.82 ± 0.02"),
        ("+0.11 ± 0.01", 'accuracy("alone") - accuracy("game")', "−0.11 ± 0.01"),
        ("0.84", "max(points.accuracy())", "0.82"),
        ("1,000", "1000 * len(trials.accuracy())", "4,000"),
    ],
)
def test_wrong_figure_is_reported_and_corrected(written, expression, right):
    passage = f"The game… has {{{expression}}}"
    found = checked(f"The game on a ring has {written}.", passage)
    assert len(found.problems) == 1
    assert found.text == f"The game on a ring has {right}."
    assert checked(found.text, passage).problems == []


@pytest.mark.parametrize(
    ("text", "passage", "problem"),
    [
        ("has 1", 'had {accuracy("game")}', "occurs 0 times"),
        ("has 1, has 1", 'has {accuracy("game")}', "occurs 2 times"),
        ("has 1", "has {accuracy()}", "2 points are selected"),
        ("has 1", 'has {accuracy("fedavg")}', "no trial has the values"),
        ("has 0", "has {max(points.gain())}", "a selected trial has no value"),
        ("has 1", "has {1.0}", "reads no column"),
        ("has 1 ± 0", "has {max(points.accuracy())}", "has no standard error"),
        ("has 1, and 97 % or 0.5", 'has {accuracy("game")}', "these numbers have no source: 97 0.5"),
    ],
)
def test_unsupported_figure_is_reported(text, passage, problem):
    assert problem in checked(text, passage).problems[0]


def test_listed_numbers_must_be_on_the_page():
    found = checked("With `rate: 0.1` and α = 0.3, it has 95.3 %.", constants="0.3 0.7", published={"DPDM": "95.3"})
    assert found.problems == ["these numbers are listed, but not on the page: 0.7"]
    assert found.others == {("published", "DPDM"): ["95.3"]}
