"""The leak of a run on the user's data: the quick attack after play, and the audit of the first messages."""

import json
from pathlib import Path

import numpy as np
import pytest
from scipy.spatial.distance import cdist
from scipy.stats import norm
from sklearn.datasets import load_breast_cancer
from typer.testing import CliRunner

from nashgossip.games.privacy import noise_multiplier
from nashgossip.runners import audit_run, read_run
from nashgossip.runners.audits.quick_leak import quick_leak
from nashgossip.runners.cli.main import app
from nashgossip.runners.engines.published import read_published
from nashgossip.runners.runs.trained.preprocessors import game_with_rows

from ..cli.pictures import no_pictures as no_pictures

pytestmark = pytest.mark.slow

ARRAYS = "run own.npz --label y --player owner --moves 2 --set play.samples=300 --out run"
PUBLIC = f"{ARRAYS} --set model.release=public"
TABLE = "run own.csv --label y --player owner --moves 1 --set play.samples=100 --out run"


@pytest.fixture(autouse=True)
def own_data(tmp_path, monkeypatch):
    """Three owners have fewer rows in each class than a row has values, so their class means identify the rows."""
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(0)
    y, owner = np.arange(180) % 2, np.arange(180) % 3
    x = rng.standard_normal((180, 80)) + y[:, None]
    np.savez("own.npz", x=x, y=y, owner=owner)
    lines = [f"{'ABC'[k]},{row[0]:.2f},{row[1]:.2f},{('no', 'yes')[c]}" for k, row, c in zip(owner, x, y, strict=True)]
    Path("own.csv").write_text("\n".join(["owner,u,v,y", *lines]))


def call(command):
    result = CliRunner().invoke(app, command.split())
    assert result.exit_code == 0, result.output
    return result


def words(text):
    return " ".join(text.split())


def stored(run):
    game = game_with_rows(run.folder, run.experiment)
    return game, read_published(run.folder, game)


def test_run_reports_its_leak_and_can_be_audited():
    played = call(PUBLIC)
    leak = read_run("run").summary["leak"]
    assert leak["auc"] > 0.9
    assert leak["players"] == 3
    assert f"found a serious leak of private rows (AUC {leak['auc']:.2f}" in leak["sentence"]
    assert "epsilon" in leak["sentence"]
    assert leak["sentence"] in words(played.stdout)
    assert leak["sentence"] in Path("run/report.html").read_text("utf-8")
    assert "a large leak is likely" not in played.stderr
    assert "nashgossip audit" in played.stderr
    assert leak["sentence"] in words(call("conclude run --details").stdout)

    audited = call("audit run --json")
    found = json.loads(audited.stdout)
    assert [one["distance"] for one in found["distances"]] == [1]
    assert found["shadows"] == 0
    low, high = found["distances"][0]["attacks"][leak["attack"]]["auc_interval"]
    assert low <= leak["auc"] <= high
    finding, advice = audited.stderr.splitlines()[:2]
    assert finding.startswith("Serious leak")
    assert advice.startswith("What to do")
    page = Path("run/audit.html").read_text("utf-8")
    assert page.index(finding) < page.index(advice) < page.index("distance 1: LEAK")

    with_shadows = audit_run("run", shadows=8)
    assert with_shadows.shadows == 8
    assert with_shadows.together[0].attacks["likelihood-ratio"].auc_interval[0] > 0.5


def test_the_share_of_members_found_needs_a_hundred_held_out_rows():
    call(ARRAYS)
    assert read_run("run").summary["leak"]["found"] is None

    played = call(f"{ARRAYS}2 --set data.holdout=0.7 --set data.test_share=0 --set model.kind=empirical")
    found = read_run("run2").summary["leak"]["found"]
    assert found > 0.9
    clause = f"{100 * found:.0f} % of members found at 1 % false alarms"
    assert clause in words(played.stdout)
    assert clause in Path("run2/report.html").read_text("utf-8")
    assert "of members found at 1 % false alarms" in words(call("audit run2").stderr)


def test_measuring_does_not_change_play_and_resuming_keeps_the_first_messages():
    measured = json.loads(call(f"{ARRAYS} --json").stdout)
    assert measured["leak"] == read_run("run").summary["leak"]
    plain = json.loads(call("run own.yaml --set after_play=[] --out plain --json").stdout)
    assert measured.keys() - plain.keys() == {"leak"}
    assert all(measured[key] == plain[key] for key in plain.keys() - {"seconds"})

    assert json.loads(call("resume run --moves 3 --json").stdout)["leak"] == measured["leak"]
    assert [one.sequence for one in stored(read_run("run"))[1]] == [0, 0, 0]


def test_sentence_says_which_messages_were_attacked(monkeypatch):
    call(f"{ARRAYS} --set audit.batches=1")
    run = read_run("run")
    monkeypatch.setattr("nashgossip.runners.audits.quick_leak._MOST_VALUES", 1)
    leak = quick_leak(run.experiment, stored(run)[0], run.folder)
    assert "the earliest stored messages of 1 of 3 players" in leak["sentence"]


def test_no_leak_is_found_in_messages_of_other_rows():
    call(ARRAYS)
    run = read_run("run")
    other_seed = run.experiment.model_copy(update={"seed": 1})  # It holds out other rows.
    leak = quick_leak(other_seed, game_with_rows(run.folder, other_seed), run.folder)
    assert abs(leak["auc"] - 0.5) < 4 * np.sqrt(61 / (12 * 48 * 12) / 3)
    assert "found no significant leak" in leak["sentence"]
    assert "epsilon" in leak["sentence"]


@pytest.mark.parametrize(
    ("setting", "reason"),
    [("data.holdout=0", "held-out rows"), ("play.exchange=flooding --set model.personal.kind=same", "hold parameters")],
)
def test_run_says_why_nothing_was_measured(setting, reason):
    leak = json.loads(call(f"{ARRAYS} --set {setting} --json").stdout)["leak"]
    assert leak["auc"] is None
    assert "not measured" in leak["sentence"]
    assert reason in leak["sentence"]


@pytest.mark.parametrize(
    "command",
    [
        f"{TABLE} --set privacy.epsilon=8 --set privacy.secret=false",
        f"{TABLE} --epsilon 8 --set privacy.secret=false",
        f"{ARRAYS} --epsilon 8 --set privacy.secret=false --set model.options.bounds.x=[-4,5]",
    ],
    ids=["seeded table", "secret table", "secret arrays"],
)
def test_private_run_is_audited_with_a_bound(command):
    call(command)
    assert "leak" not in read_run("run").summary
    audited = call("audit run --json")
    found = json.loads(audited.stdout)
    assert found["budgets"][0]["auc_bound"] == pytest.approx(norm.cdf(1 / noise_multiplier(8.0, 1e-5)))
    assert found["distances"][0]["attacks"]["projected-least-squares"] is not None
    assert "ε = 8" in audited.stderr.splitlines()[1]  # With or without a leak, the advice names the budget.


@pytest.mark.parametrize("sites", [2, 3])
def test_reported_leak_is_that_of_a_receiver_who_compares_the_messages_of_sites(sites):
    table = load_breast_cancer(as_frame=True).frame.sample(frac=1, random_state=0)
    table.assign(site=np.resize(list("ABC")[:sites], len(table))).to_csv("t.csv", index=False)
    short = "--runner rounds --moves 1 --set play.baseline=false --set model.personal.kind=null --set play.measure=0"
    call(f"run t.csv --label target --player site --out run {short} --set play.samples=1000")
    game, kept = stored(read_run("run"))
    names = list(table.columns[:-1])

    def distance(rows, messages):
        sent = np.vstack([one.batch.matrix(names) for one in messages])
        return np.sort(cdist(rows.matrix(names), sent))[:, :5].mean(axis=1)

    aucs, variances = [], []
    for own in kept:
        spec, rest = game.specs[own.sender], [one for one in kept if one is not own]
        members, others = (distance(rows, rest) / distance(rows, [own]) for rows in (spec.parts[0], spec.holdout))
        aucs.append((members[:, None] > others).mean())
        variances.append((1 / len(members) + 1 / len(others)) / 12)
    assert read_run("run").summary["leak"]["auc"] > np.mean(aucs) - 2 * np.sqrt(sum(variances)) / sites
