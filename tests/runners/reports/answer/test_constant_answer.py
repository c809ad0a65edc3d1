"""The score of a constant answer, and the metric that leads."""

import json
import re
import shutil

import numpy as np
import pandas as pd
import pytest

from nashgossip.runners import build_game, load_experiment, play, read_run, run_experiment, write_report
from nashgossip.runners.answers.content import Answer, score_columns
from nashgossip.runners.answers.scores.comparisons import all_comparisons
from nashgossip.runners.reports.answer.building import answer_of_run
from nashgossip.runners.reports.answer.chart import score_charts
from nashgossip.runners.scoring.player_scores import PlayerScore

from .experiments import sites

RARE = (["yes"] + ["no"] * 8) * 30


@pytest.fixture(scope="module")
def rare(tmp_path_factory):
    folder = tmp_path_factory.mktemp("rare")
    return run_experiment(sites(folder, RARE, ["yes"] * 7 + ["no"] * 93), out=folder / "run")


def answer(**metrics):
    """Returns the answer for one player, given the score of the game and that of a constant for each metric."""
    scores = [
        PlayerScore("a", training, "test", metric, value)
        for metric, values in metrics.items()
        for training, value in zip(("played", "constant"), values, strict=True)
    ]
    return Answer(all_comparisons(scores, None), "", {})


def test_rare_class_leads_with_the_auc_and_gives_the_share_of_the_commonest_class(rare):
    assert rare.summary["constant_answer"]["test"] == {"accuracy": 0.93, "auc": 0.5}
    found = answer_of_run(rare)
    assert found.lead.startswith("Mean AUC for the overall population (test rows)")
    assert score_columns(found.comparisons)["constant"][:2] == ["0.500", "93.0"]
    assert "93.0 %" in found.lead
    assert "commonest" in rare.headline
    assert "commonest" not in found.status
    for shown in (str(rare), rare._repr_html_()):
        assert shown.index("AUC") < shown.index("accuracy")
        assert re.search(r"commonest class[^.]* 93\.0 %", shown)


def test_outcome_in_python_has_the_constant_answer_of_the_held_out_rows(tmp_path):
    game = build_game(load_experiment(sites(tmp_path, RARE, RARE)))
    outcome = play(game, runner="rounds", moves=1)
    for player in outcome.players:
        positive = game.specs[player.player].holdout["y"].mean()
        assert player.constant_answer["held_out"]["accuracy"] == pytest.approx(1 - positive)
    assert "commonest class" in outcome.headline
    assert "predictor: the generator" in " ".join(str(outcome).split())


def test_constant_answer_does_not_know_the_class_of_a_single_held_out_row(tmp_path):
    plan = sites(tmp_path, np.random.default_rng(0).choice(["yes", "no"], 48), RARE, 8)
    game = build_game(load_experiment(plan, ["data.holdout=0.17"]))
    accuracies = []
    for player in play(game, runner="rounds", moves=1).players:
        spec = game.specs[player.player]
        (held_out,) = spec.holdout["y"]
        accuracies.append(player.constant_answer["held_out"]["accuracy"])
        assert accuracies[-1] == (held_out == np.median(spec.data["y"]))
    assert set(accuracies) == {0, 1}


def test_player_with_one_class_is_named_as_lacking_an_auc(tmp_path):
    labels = ["yes" if k % 3 and k % 7 == 0 else "no" for k in range(450)]
    run = run_experiment(sites(tmp_path, labels, RARE, 3), ["cares_about=own"], out=tmp_path / "run")
    lead = answer_of_run(run).lead
    assert "The AUC leaves out player <b>Hospital 0 " in lead
    assert "no score" not in lead


@pytest.mark.parametrize(("metric", "constant"), [("accuracy", 0.6), ("r2", 0.0)])
@pytest.mark.parametrize(("advantage", "shown"), [(-0.2, True), (0.04, True), (0.06, False)])
def test_constant_is_shown_if_it_is_close_or_better(metric, constant, advantage, shown):
    found = answer(**{metric: (constant + advantage, constant)})
    assert ("Always answering" in found.lead) == ("constant" in score_columns(found.comparisons)) == shown


@pytest.mark.parametrize(("share", "first"), [(0.79, "accuracy"), (0.8, "auc")])
def test_auc_leads_only_for_a_rare_class(share, first):
    assert answer(accuracy=(0.99, share), auc=(0.99, 0.5)).comparisons[0].metric == first


def test_run_of_an_earlier_release_has_an_answer_without_the_constant(rare, tmp_path):
    shutil.copytree(rare.folder, tmp_path / "old")
    players = [{key: value for key, value in row.items() if key != "constant_answer"} for row in rare.players]
    (tmp_path / "old" / "players.json").write_text(json.dumps(players))
    found = answer_of_run(read_run(tmp_path / "old"))
    assert found.lead.startswith("Mean accuracy")
    assert list(score_charts(found)[0].legend) == ["played", "alone"]


@pytest.mark.slow
def test_numeric_target_is_reported_in_its_unit_and_without_classes(tmp_path):
    prices = np.random.default_rng(1).normal(200_000, 40_000, 300).round(2)
    plan = sites(tmp_path, prices[:200], prices[200:])
    for name in ("sites.csv", "test.csv"):  # The only categorical column must not be taken for a label.
        table = pd.read_csv(tmp_path / name)
        table.assign(sign=np.where(table["u"] > 0, "plus", "minus")).to_csv(tmp_path / name, index=False)
    plan["model"] = {"kind": "trees", "personal": {"kind": "mlp", "options": {"steps": 20}}}
    run = run_experiment(plan, ["play.measure=50"], out=tmp_path / "run")

    assert run.summary["constant_answer"]["test"] == pytest.approx({"r2": 0, "rmse": prices[200:].std()})
    lead = answer_of_run(run).lead
    assert lead.startswith(f"Mean R² for the overall population (test rows): {run.summary['r2']['mean']:.3f} with")
    assert f"Mean RMSE: {run.summary['rmse']['mean']:.0f} with the exchange" in lead
    assert "Always answering the mean" in lead
    page = write_report(run).read_text("utf-8")
    text = re.sub(r"<[^>]*>", " ", page[page.index("<main") : page.index("Settings and versions")])
    assert re.findall(r"\bclass(?:es)?\b|accuracy|e\+0", text + str(run), re.IGNORECASE) == []


@pytest.mark.parametrize("verdict", ["lost", "gained"])
def test_the_headline_counts_the_players_that_lose_on_their_own_rows(verdict):
    scores = [PlayerScore("a", "alone", rows, "r2", 0.5) for rows in ("test", "held_out")]
    scores.append(PlayerScore("a", "played", "test", "r2", 0.9, verdict="gained"))
    scores.append(PlayerScore("a", "played", "held_out", "r2", 0.1, verdict=verdict))
    assert ("alone; 1 lost" in Answer(all_comparisons(scores, None), "", {}).lead) == (verdict == "lost")
