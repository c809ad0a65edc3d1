"""Printed output calls an ordinary run finished and explains its terms, while stored names stay."""

import re
from pathlib import Path

import pytest
from PIL import ImageColor
from rich.console import Console

from nashgossip.games.data.dataset import label_column
from nashgossip.runners import Study, build_game, load_experiment, play, run_experiment, write_report
from nashgossip.runners.answers.colours import COLOURS
from nashgossip.runners.answers.content import Answer
from nashgossip.runners.answers.scores.comparisons import all_comparisons
from nashgossip.runners.cli.output.players import player_table
from nashgossip.runners.cli.output.study import study_table
from nashgossip.runners.cli.output.summary import run_summary, short_summary
from nashgossip.runners.scoring.player_scores import PlayerScore
from nashgossip.runners.studies.columns.trial_results import tabulate
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.page import render_study

from ...browsers import open_page
from ..cli.pictures import no_layout as no_layout
from .answer.experiments import sites

NAT = "1 nat = 1.44 bits"


def printed(part):
    console = Console(width=120)
    with console.capture() as output:
        console.print(part)
    return " ".join(output.get().split())


def test_terminal_calls_a_short_run_finished():
    outcome = play(build_game(load_experiment("ring")), moves=3)
    summary = printed(run_summary(outcome, outcome._answer()))
    assert outcome.outcome == outcome.summary()["outcome"] == "budget reached"
    assert "outcome: finished" in summary
    assert not re.search("budget|played", summary)
    for text in (summary, printed(player_table(outcome, 120)), str(outcome)):
        assert NAT in text


@pytest.mark.parametrize("metric", ["log_likelihood", "accuracy"])
def test_answer_explains_nats_only_if_it_shows_them(metric):
    comparisons = all_comparisons([PlayerScore("a", "played", "test", metric, 0.5)], None)
    text = printed(short_summary(Answer(comparisons, "", {})))
    assert (NAT in text) == (metric == "log_likelihood")


def test_study_tables_explain_their_terms():
    trials = []
    for k in range(2):
        row = {"trial": k, "point": k, "replicate": 0, "play.samples": k, "seed": 0, "outcome": "budget reached"}
        trials.append({"row": row | {"nash_gap_max": k / 2, "total_variation_mean": k / 4}, "curve": None})
    file = parse_study({"experiment": "ring", "vary": {"play.samples": [0, 1]}, "seeds": 1})
    study = Study(Path("nowhere"), file, 2, *tabulate(trials))
    page = render_study(study)
    assert study.summary()["outcomes"] == {"budget reached": 2}
    assert "Outcomes: 2 finished." in page
    assert "budget reached" not in page
    for text in (page, printed(study_table(study, 120))):
        assert NAT in text
        assert "class-share error (total variation) is the share of generated rows" in text


@pytest.mark.parametrize(
    ("words", "listed"), [("01", "0, 1"), ("12", "1 as 0, 2 as 1"), (["no", "yes"], "no as 0, yes as 1")]
)
def test_classes_are_listed_with_their_numbers_only_if_these_differ(words, listed):
    assert label_column(list(words), "classes").note == f"label: 2 classes ({listed})"


@pytest.mark.slow
@pytest.mark.parametrize(("labels", "legend"), [(["<b>no", "yes"], ["<b>no", "yes"]), ([0, 1], ["class 0", "class 1"])])
def test_report_is_labelled_finished_and_has_a_legend_of_its_rings(browser, tmp_path, labels, legend):
    run = run_experiment(sites(tmp_path, sorted(labels * 40), labels * 10), ["play.measure=50"], out=tmp_path / "run")
    page, seen = open_page(browser, write_report(run).as_uri())
    page.wait_for_function("document.querySelector('#when').textContent !== ''")
    text = page.inner_text("body")
    assert (run.outcome, page.text_content("#outcome")) == ("budget reached", "finished")
    assert not re.search("budget reached|was not tested|mean total variation", text)
    assert "played" not in page.locator("th").all_text_contents()
    assert NAT in page.text_content("#terms")

    assert page.locator("#rings span:visible").all_text_contents() == legend
    swatches = page.eval_on_selector_all("#rings i", "all => all.map(one => getComputedStyle(one).backgroundColor)")
    assert list(map(ImageColor.getrgb, swatches)) == list(map(ImageColor.getrgb, COLOURS[:2]))
    page.select_option("#measure", "influence")
    assert not page.is_visible("#rings")
    assert seen.complaints == []
