"""The answer of a run: its numbers, its baselines, and its forms in the terminal and in the report."""

import json
import shutil
from statistics import mean

import pytest
import yaml
from typer.testing import CliRunner

from nashgossip import generate
from nashgossip.games.checks.privacy_caveats import FAITHFUL
from nashgossip.runners import read_run, run_experiment, study
from nashgossip.runners.answers.content import Answer
from nashgossip.runners.answers.scores.comparisons import all_comparisons
from nashgossip.runners.cli.main import app
from nashgossip.runners.reports.answer.building import answer_of_run
from nashgossip.runners.scoring.player_scores import PlayerScore

from ...cli.pictures import no_pictures as no_pictures
from .experiments import ASYNCHRONOUS, IMAGES, TABLE, language

TESTED = "data.test_share=0.2"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")


@pytest.fixture(scope="module")
def tested(tmp_path_factory):
    return run_experiment(IMAGES, [TESTED, "model.release=public"], out=tmp_path_factory.mktemp("answer") / "run")


def command(experiment, *options):
    with open("plan.yaml", "w") as file:
        yaml.safe_dump(experiment, file)
    return CliRunner().invoke(app, ["run", "plan.yaml", "--out", "run", *options], catch_exceptions=False)


def first(run):
    return answer_of_run(run).comparisons[0]


def test_public_rows_are_named_in_the_answer_and_with_generated_rows(tested):
    assert tested.summary["privacy"]["faithful"] == 3
    assert answer_of_run(tested).facts["generators"] == FAITHFUL
    assert FAITHFUL in generate(tested, "0", rows=5).notes


def test_default_baseline_of_a_mixture_is_its_model_before_the_exchange(tested):
    before, *_, after = (mean(measurement.accuracies) for measurement in tested.measurements)
    assert first(tested).means == pytest.approx({"played": after, "alone": before})


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [
        ["model.release=public"],  # The generator then predicts.
        pytest.param(["privacy.epsilon=8", "privacy.secret=false"], marks=pytest.mark.slow),
        pytest.param(["model.personal.kind=same"], marks=pytest.mark.exhaustive),
    ],
    ids=str,
)
def test_without_test_rows_and_baseline_the_game_and_its_accuracy_are_the_same(settings):
    on = run_experiment(IMAGES, settings)
    off = run_experiment(IMAGES, [*settings, "play.baseline=false"])
    assert (first(off).metric, first(off).rows) == ("accuracy", "pooled")
    assert first(off).means == {"played": first(on).means["played"]}
    assert "alone" in first(on).means
    assert "No personal model" not in answer_of_run(off).status
    for key in ("mixture", "held_out", "epsilon"):
        assert [player[key] for player in on.players] == [player[key] for player in off.players]


@pytest.mark.slow
def test_study_trains_no_mixture_alone_by_default():
    (row,) = study({"experiment": IMAGES, "seeds": 1}, out="study", jobs=1).table.to_pylist()
    assert (row["error"], row.get("gain_mean")) == (None, None)


@pytest.mark.slow
def test_language_run_without_a_baseline_shows_its_perplexity(tmp_path):
    run = run_experiment(language(tmp_path), ["play.baseline=false"])
    answer = answer_of_run(run)
    (own,) = [one for one in answer.scores if (one.rows, one.metric) == ("held_out", "perplexity")]
    assert answer.lead.startswith("Distance to the pooled data")
    assert f"own population: {own.means['played']:.2f} per byte" in answer.brief_lines["scores"]


def test_unfinished_run_is_compared_with_its_first_measurement(tested):
    shutil.copytree(tested.folder, "live", ignore=shutil.ignore_patterns("summary.json", "players.json"))
    answer = answer_of_run(read_run("live"))
    game, alone = first(tested).means.values()
    assert answer.comparisons[0].means == {"played": game, "before exchange": alone}
    assert answer.facts["cost"].endswith("so far")


def test_means_cover_the_same_players_and_rows():
    scores = [
        PlayerScore("a", "played", "test", "accuracy", 0.8),
        PlayerScore("b", "played", "test", "accuracy", 0.2),
        PlayerScore("a", "alone", "test", "accuracy", 0.6),
        PlayerScore("b", "pooled", "test", "accuracy", 0.9),
        PlayerScore("a", "played", "held_out", "accuracy", 0.7),
    ]
    on_test, on_own = all_comparisons(scores, None)
    assert (on_test.means, on_test.players) == ({"played": 0.8, "alone": 0.6}, 1)
    assert on_own.means == {"played": 0.7}
    assert all_comparisons(scores, "own") == [on_own, on_test]


@pytest.mark.parametrize("verdict", ["gained", "lost", "unclear"])
def test_lead_adds_the_auc_if_accuracy_misses_a_difference(verdict):
    scores = [
        PlayerScore("a", "played", "test", "accuracy", 0.95, "unclear"),
        PlayerScore("a", "alone", "test", "accuracy", 0.95),
        PlayerScore("a", "played", "test", "auc", 0.9, verdict),
        PlayerScore("a", "alone", "test", "auc", 0.6),
    ]
    _, added = Answer(all_comparisons(scores, None), "", {}).lead.split("no clear difference.", 1)
    sentence = f" By AUC: 0.900 with the exchange, 0.600 alone; the only compared player {verdict}."
    assert added == ("" if verdict == "unclear" else sentence)


def test_answer_names_a_player_that_is_scored_on_few_rows(tested):
    run = run_experiment(TABLE, ["data.holdout=0.02"])
    assert answer_of_run(run).facts["gain"].startswith("player 0 has the equivalent of only 3 own held-out rows")
    assert "gain" not in answer_of_run(tested).facts


def test_printed_run_compares_its_accuracy_with_training_alone(tested):
    played, alone = first(tested).means.values()
    line = f"(test rows): {100 * played:.1f} % with the exchange, {100 * alone:.1f} % alone; all 3"
    assert line in " ".join(str(tested).split())
    assert str(tested.path) in str(tested)


@pytest.mark.slow
def test_terminal_shows_the_stored_answer_on_one_screen():
    done = command(
        TABLE, "--pooled", "--set=topology={generator: ring, arguments: {n: 30}}", "--set=model.kind=naive-bayes"
    )
    assert " ".join(done.stdout.split()).startswith(answer_of_run(read_run("run")).lead)
    lines = done.output[done.output.index("Mean accuracy") :].splitlines()
    assert len(lines) <= 24
    assert max(map(len, lines)) <= 80


@pytest.mark.slow
@pytest.mark.parametrize("experiment", [TABLE, ASYNCHRONOUS], ids=["table", "family"])
def test_pooled_result_equals_a_run_on_pooled_data(experiment):
    printed = json.loads(command(experiment, f"--set={TESTED}", "--moves=1", "--pooled", "--json").stdout)
    pooled = printed.pop("pooled_training")["test"]
    assert printed == read_run("run").summary
    expected = run_experiment(experiment, [TESTED, "data.pool=true", "alpha.self_weight=1", "play.moves=1"]).players[0]
    assert pooled["accuracy"] == pytest.approx(expected["accuracy"])
    assert pooled["log_likelihood"] == pytest.approx(expected["log_density"])


def test_pooled_result_can_be_added_to_a_finished_run(tested):
    shutil.copytree(tested.folder, "run")
    assert "with pooled data" in " ".join(CliRunner().invoke(app, ["conclude", "run", "--pooled"]).stdout.split())
    means = first(read_run("run")).means
    assert means["pooled"] > means["alone"] == first(tested).means["alone"]


@pytest.mark.parametrize(
    ("setting", "reason"),
    [
        ("data.pool=true", "already share their rows"),
        ("model.players={'0': {kind: naive-bayes}}", "differ in their models or variables"),
        ("data={source: breast-cancer, holdout: 0}", "no held-out or test rows"),
    ],
)
def test_pooling_is_refused_before_play(setting, reason, tmp_path):
    done = command(TABLE, "--pooled", f"--set={setting}")
    assert (done.exit_code, reason in done.stderr) == (2, True)
    assert not (tmp_path / "run").exists()


def test_the_cost_states_the_messages_that_did_not_arrive(tmp_path):
    settings = ["topology.arguments.n=4", "play.runner=virtual", "play.moves=3", "network.loss=1"]
    run = run_experiment("ring", settings, out=tmp_path / "run", progress=False)
    assert f"0 messages (0 bytes; {4 * 2 * (1 + 3)} more did not arrive)" in answer_of_run(run).facts["cost"]


def test_run_names_its_generators_and_its_predictor():
    done = command(TABLE, "--set=model.players={'0': {kind: naive-bayes}}", "--set=model.personal.kind=naive-bayes")
    assert "generator: conditional-gaussian, naive-bayes; predictor: NaiveBayesModel; messages: " in done.stderr
    assert read_run("run")._model_names()["generator"] == "conditional-gaussian, naive-bayes"


@pytest.mark.parametrize("has_predictor", [False, True])
def test_predictor_is_not_compared_with_the_first_score_of_the_generator(tested, has_predictor):
    shutil.copytree(tested.folder, "run")
    with open("run/players.json", "w") as file:
        json.dump([player | {"gains": None, "generator_scored": has_predictor} for player in tested.players], file)
    assert ("before exchange" in first(read_run("run")).means) != has_predictor
