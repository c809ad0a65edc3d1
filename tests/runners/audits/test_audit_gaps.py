"""Rows with gaps are held out, scored and attacked, and the verdict names the players that were not tested."""

import json
from functools import partial

import numpy as np
import pandas as pd
import pytest
import yaml
from scipy.stats import binom

from nashgossip.agents import Source
from nashgossip.agents.blueprint import blueprints
from nashgossip.agents.metrics.scoring.regret import gain_of_clone
from nashgossip.games import Batch, Game, PlayerSpec, Space, Variable
from nashgossip.games.data.partition.private_rows import by_variables
from nashgossip.runners import audit_run, build_game, load_experiment, rounds, run_experiment
from nashgossip.runners.audits.audit import audit_batches
from nashgossip.runners.audits.gaps import MaskedRows
from nashgossip.runners.audits.membership.attacks import membership_scores
from nashgossip.runners.audits.page import audit_lines, write_audit
from nashgossip.runners.audits.row_encoder import RowEncoder
from nashgossip.runners.engines.published import PublishedBatches
from nashgossip.topology import attach_alpha, generate_graph
from tests.player_figures import held_out

SPACE = Space((*(Variable(name, "real") for name in "abcd"), Variable("ward", "categorical", categories=3)))


def complete_rows(n, rng):
    return SPACE.batch({**{name: rng.normal(size=n) for name in "abcd"}, "ward": rng.integers(3, size=n)})


def rows_with_gaps(n, rng):
    """No column is complete, and rows near the mean have more gaps, so that gaps are informative."""
    rows = complete_rows(n, rng)
    rate = np.where(np.abs(rows["a"]) < 0.7, 0.4, 0.05)
    return by_variables(rows, rng.random((n, 5)) > rate[:, None])


class Model:
    """Generates its private rows with the gaps filled if it `copies`, and otherwise ignores them."""

    space = SPACE

    def __init__(self, copies):
        self.copies, self.kept = copies, None

    def learn(self, sources, rng):
        if self.copies and self.kept is None:
            self.kept = Batch.concatenate([self.complete(s.batch, rng) for s in sources if s.own])

    def complete(self, batch, rng):
        return SPACE.batch({**complete_rows(len(batch), rng).arrays, **batch.arrays})

    def generate(self, n, rng):
        return self.kept.select(rng.integers(len(self.kept), size=n)) if self.copies else complete_rows(n, rng)

    def state(self):
        return {}

    def load(self, state):
        pass


def audited(seed, *, copies, shadows=0, complete_holdout=False, held=40):
    G, rng, specs = attach_alpha(generate_graph("complete", n=2), 0.5), np.random.default_rng(seed), {}
    for i in G:
        data, others = rows_with_gaps(80, rng), rows_with_gaps(held, rng)
        holdout = {"holdout": others[0]} if complete_holdout else {"holdout_with_gaps": others}
        specs[i] = PlayerSpec(model=partial(Model, copies), data=data, samples=200, release="public", **holdout)
    game = Game(G, specs)
    kept = PublishedBatches.of(game, 2)
    for _ in rounds(game, seed=seed, moves=2, every=2, on_delivery=kept.add):
        pass
    plan = load_experiment("ring", ["runner=rounds", "moves=2", "audit.batches=2"])
    return audit_batches(plan, game, kept.batches, shadows=shadows, seed=seed)


@pytest.mark.slow
def test_a_copying_model_is_detected_on_rows_with_gaps():
    found = audited(0, copies=True, shadows=8)
    assert (found.verdict, found.untested, found.shadows) == ("leak", {}, 8)
    for player in (0, 1):
        for attack in ("nearest", "likelihood-ratio", "inference"):
            assert f"{attack} of player {player}" in found.reasons[1]
    missed = np.exp(-400 / 80)
    assert found.players[0].reconstruction["copied"]["members"]["share"] >= 1 - binom.ppf(0.999, 80, missed) / 80


@pytest.mark.exhaustive
@pytest.mark.parametrize("complete_holdout", [False, True])
def test_informative_gaps_cause_no_false_alarms(complete_holdout):
    audits = [audited(seed, copies=False, complete_holdout=complete_holdout) for seed in range(12)]
    assert all(audit.leak is not None for audit in audits)
    assert sum(audit.leak for audit in audits) <= binom.ppf(0.999, 12, 0.05)


def test_too_few_held_out_rows_are_no_clean_verdict(tmp_path):
    found = audited(0, copies=False, held=3)
    assert audit_lines(found)[1] == (
        "players 0, 1: fewer than 8 training rows or held-out rows, too few for a separate test"
    )
    stored, page = (file.read_text("utf-8") for file in write_audit(tmp_path, found))
    stored = json.loads(stored)
    assert (stored["verdict"], stored["leak"], list(stored["untested"])) == ("not tested", None, ["0", "1"])
    assert [distance["leak"] for distance in stored["distances"]] == [None, None]
    assert "data-live>not tested</p>" in page
    assert "no leak found" not in page


def test_gaps_are_filled_from_the_donor_that_is_nearest_in_the_observed_values():
    space = Space((Variable("c", "categorical", categories=3), Variable("x", "real", (2,))))
    donors = space.batch({"c": [0, 2], "x": [[0.0, 0.0], [5.0, 5.0]]})
    parts = [Space((space["x"],)).batch({"x": [[4.0, 4.0]]}), Space((space["c"],)).batch({"c": [0]})]
    rows = MaskedRows.of(parts, space)
    assert np.array_equal(rows.matrix(), [[np.nan, 4, 4], [0, np.nan, np.nan]], equal_nan=True)
    assert rows.imputed(donors, RowEncoder(donors)).matrix().tolist() == [[2, 4, 4], [0, 0, 0]]


@pytest.fixture
def plan(tmp_path):
    """Two sites of 100 rows. Each row of `south` lacks `c`, and every second row of `north`."""
    rng = np.random.default_rng(0)
    frame = pd.DataFrame(rng.normal(size=(200, 3)).round(2), columns=list("abc"))
    frame["site"], frame["group"] = np.repeat(["north", "south"], 100), rng.choice(["x", "y"], 200)
    frame.loc[(frame.site == "south") | (frame.index % 2 == 0), "c"] = np.nan
    frame.to_csv(tmp_path / "table.csv", index=False)
    content = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "table", "file": str(tmp_path / "table.csv"), "label": "group", "player": "site"},
        "play": {"runner": "rounds", "moves": 3, "samples": 100, "measure": 100},
        "audit": {"batches": 2},
    }
    content["data"]["holdout"] = 0.3
    (tmp_path / "plan.yaml").write_text(yaml.safe_dump(content))
    return str(tmp_path / "plan.yaml")


def test_rows_with_gaps_are_held_out_and_scored(plan):
    game = build_game(load_experiment(plan, ["model.options.clusters=false"]))  # Clusters differ between fits.
    for blueprint in blueprints(game, 0):
        spec, player, rng = blueprint.spec, blueprint.build(), np.random.default_rng(0)
        assert (spec.rows, sum(map(len, spec.holdout_parts))) == (70, 30)
        assert spec.holdout.space == spec.variables
        sources = [Source(part, len(part) / 70, own=True) for part in spec.parts]
        player.model.learn(sources, rng)
        player.ready = True
        densities = np.concatenate([player.model.log_density(part) for part in spec.holdout_parts])
        assert held_out(player) == pytest.approx(densities.mean())
        estimate = gain_of_clone(player.model, spec.model, sources, spec.holdout_parts, 1, rng)
        before = held_out(player)
        player.model.learn(sources, rng)
        assert estimate.gain == pytest.approx(held_out(player) - before)
    assert len(game.specs[1].holdout) == 0


def test_held_out_rows_lose_the_same_share_of_values_as_training_rows(plan):
    spec = build_game(load_experiment(plan, ["data.drop=[c]", "data.missing={default: {a: 0.5}}"])).specs[0]
    assert [len(part) for part in spec.parts] == [35, 35]
    assert [len(part) for part in spec.holdout_with_gaps] == [15, 15]
    assert spec.holdout_parts == (spec.holdout,)


@pytest.mark.slow
def test_a_player_with_a_gap_in_every_row_is_attacked(plan, tmp_path):
    found = audit_run(run_experiment(plan, out=str(tmp_path / "run"), progress=False).path, shadows=0)
    sizes = {f.player: (f.attacks["nearest"].members, f.attacks["nearest"].others) for f in found.players}
    assert (sizes, found.untested) == ({"north": (70, 30), "south": (70, 30)}, {})


def test_a_constant_column_does_not_hide_copies():
    """Some sites code a missing measurement as a constant."""
    rng = np.random.default_rng(0)
    members, others = (SPACE.batch({**complete_rows(30, rng).arrays, "d": np.full(30, 0.1)}) for _ in range(2))
    both = Batch.concatenate([members, others])
    assert both["d"].std() > 0  # by rounding
    scores = membership_scores(MaskedRows.of([both]), members, None, rng)["nearest"]
    assert scores[:30].min() > scores[30:].max()
