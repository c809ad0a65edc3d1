"""Patients with several visits: their groups reach the attacks, and a budget states that it holds for one row."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import yaml

from nashgossip.games import Game
from nashgossip.games.checks.privacy_caveats import privacy_caveats
from nashgossip.runners import audit_run, build_game, load_experiment, read_run
from nashgossip.runners.audits.auc import RowScores, auc_test
from nashgossip.runners.audits.audit import quick_membership
from nashgossip.runners.audits.groups import one_of_each_group
from nashgossip.runners.audits.observer import auc_by_hops
from nashgossip.runners.audits.quick_leak import _samples
from nashgossip.runners.audits.seriousness import opening_lines
from nashgossip.runners.audits.shadows import shadow_games
from nashgossip.runners.audits.victims import victims_of

from ..cli.pictures import no_pictures as no_pictures
from .test_quick_leak import call, stored

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")]

RUN = (
    "--label ill --player site --group patient --out run --runner rounds --moves 1 --set play.baseline=false "
    "--set model.personal.kind=null --set play.samples=400 --set play.measure=0"
)
PLAIN_BUDGET = ("data.group=null", "data.plain_split=true", "privacy={epsilon: 4, secret: false, recipe: true}")


@pytest.fixture(autouse=True)
def visits(tmp_path, monkeypatch):
    """The column `height` identifies the patient."""
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(0)
    who = rng.permutation(np.arange(160).repeat(rng.integers(3, 9, 160)))
    x = rng.normal(size=(160, 6))[who] + 0.1 * rng.normal(size=(len(who), 6))
    table = pd.DataFrame(x).add_prefix("x").assign(height=150 + who / 4, patient=[f"P{k:03}" for k in who])
    table = table.assign(site=np.where(who % 2, "A", "B"), ill=np.where(who % 3, "yes", "no"))
    table.to_csv("t.csv", index=False)
    table.assign(x0=table.x0.mask(rng.random(len(who)) < 0.3)).to_csv("gaps.csv", index=False)
    table.drop_duplicates("patient").to_csv("once.csv", index=False)
    pd.concat([table.drop_duplicates("patient"), table[:1]]).to_csv("twice.csv", index=False)
    np.savez("t.npz", x=x, patient=who, site=who % 2, ill=who % 3)
    return table


def built(*settings):
    data = {"source": "table", "file": "t.csv", "label": "ill", "player": "site", "group": "patient"}
    keys = {"topology": {"generator": "complete", "arguments": {"n": 2}}, "data": data, "model": {"kind": "trees"}}
    Path("e.yaml").write_text(yaml.safe_dump(keys))
    experiment = load_experiment("e.yaml", ["runner=rounds", "moves=1", "audit.batches=1", *settings])
    return experiment, build_game(experiment)


@pytest.mark.parametrize(
    "settings",
    [
        [],
        ["data.file=gaps.csv"],
        ["data.file=gaps.csv", "data.missing={default: {x1: 0.5}}", "data.train_rows=100"],
        ["audit.canaries=5"],
        ["model={family: gaussian}", "data.label=null", "data.drop=[ill,x0,x1,x2,x3,x4,x5]"],
    ],
    ids=str,
)
def test_each_row_keeps_its_group_and_shadow_games_hold_out_whole_groups(settings):
    experiment, game = built(*settings)
    victim, _ = victims_of(experiment, game, [])
    members, others = victim.sides()
    heights = [*members.batch["height"], *others.batch["height"]]
    assert len(set(zip(heights, victim.groups, strict=True))) == len(set(heights)) == len(set(victim.groups))
    assert set(members.groups).isdisjoint(others.groups)

    (shadow,) = shadow_games(experiment, game, [victim], 1, seed=0)
    learned = shadow.learned[victim.player]
    assert set(victim.groups[learned]).isdisjoint(victim.groups[~learned])
    assert len(set(victim.groups[~learned])) == len(set(others.groups))


def test_a_sample_shrinks_training_groups_and_held_out_groups_alike():
    victim, _ = victims_of(*built(), [])
    for side in _samples(victim, victim.members[0].space, 170):
        assert set(np.unique(side.groups, return_counts=True)[1]) == {2}


def test_replaced_rows_lose_their_groups_with_a_note():
    experiment, game = built()
    specs = {player: replace(spec, data=spec.parts[0].select(slice(50))) for player, spec in game.specs.items()}
    notes = []
    assert victims_of(experiment, Game(game.graph, specs), notes)[0].groups is None
    assert "groups" in notes[0]


@pytest.mark.parametrize("file", ["t.csv", "t.npz"])
def test_private_run_gets_no_bound_for_groups_and_no_leak_among_held_out_visits(file):
    call(f"run {file} {RUN} --epsilon 1 --set privacy.secret=false --set data.plain_split=true")
    audit = audit_run("run", shadows=8)
    assert audit.shadows == 8, audit.notes
    assert audit.budgets[0].auc is None
    assert audit.together[0].bound is None
    assert audit.together[0].attacks["nearest"].auc_interval[0] < 0.6
    assert all(one.members + one.others <= 160 for one in audit.together[0].attacks.values())


def test_memorised_groups_are_found():
    call(f"run t.csv {RUN} --set model.kind=empirical")
    run = read_run("run")
    assert run.summary["leak"]["auc"] > 0.9
    assert quick_membership(run.experiment, *stored(run))[0] > 0.9
    assert auc_by_hops(run.experiment, *stored(run), next(iter(run.graph)))[0] > 0.9
    assert "held-out group in at least" in opening_lines(audit_run(run))[0]


@pytest.mark.parametrize("share", [0.01, 0.04])
def test_many_rows_of_few_held_out_groups_are_not_tested(share, visits):
    pd.concat([visits] * 3).to_csv("t.csv", index=False)
    call(f"run t.csv {RUN} --set data.holdout={share}")
    assert "held-out groups" in read_run("run").summary["leak"]["sentence"]
    audit = audit_run("run")
    assert audit.verdict == "not tested"
    assert {one.player for one in audit.players} == {"A", "B"}
    assert ["groups" in reason for reason in audit.untested.values()] == [True, True]


@pytest.mark.parametrize(("file", "count"), [("t.csv", 1), ("once.csv", 0), ("twice.csv", 1)])
@pytest.mark.parametrize("drop", ["[]", "[patient]"])
def test_budget_names_a_repeated_identifier(file, count, drop):
    _, game = built(f"data.file={file}", f"data.drop={drop}", *PLAIN_BUDGET)
    assert sum("share their patient" in caveat for caveat in privacy_caveats(game)) == count


@pytest.mark.parametrize("repeats", [0, 1])
def test_budget_names_a_declared_identifier_of_any_name_that_repeats_once(repeats):
    table = pd.read_csv("once.csv")[["site", "ill", "x0"]]
    table["akte"] = table.groupby("site").cumcount()  # Each site numbers its own patients.
    pd.concat([table, table[:repeats]]).to_csv("t.csv", index=False)
    Path("s.yaml").write_text("columns: {akte: {kind: identifier}}")
    _, game = built("data.schema=s.yaml", *PLAIN_BUDGET)
    assert sum("share their akte" in caveat for caveat in privacy_caveats(game)) == repeats


def test_equal_keys_weaken_a_pooled_test_only_if_their_scores_agree():
    rng = np.random.default_rng(0)
    sites = [RowScores(rng.normal(1, size=300), rng.normal(size=300), groups=list(range(600))) for _ in range(4)]
    alone = auc_test(sites[:1]).null_spread
    assert auc_test(sites[:1] * 4).null_spread == pytest.approx(alone)
    assert auc_test(sites).null_spread == pytest.approx(alone / 2, rel=3 / np.sqrt(2 * 600))


def test_a_copied_row_stands_for_its_group():
    members, _ = victims_of(*built(), [])[0].sides()
    chosen = one_of_each_group(members, np.arange(len(members)) == len(members) - 1)
    assert sorted(chosen.groups) == sorted(set(members.groups))
    assert members.batch["x1"][-1] in chosen.batch["x1"]
