"""If messages are independent of the data, every attack keeps its false-alarm rate. `pytest -s` prints the rates."""

import numpy as np
import pytest
from scipy.stats import binom

from nashgossip.games import Game, PlayerSpec, Space, Variable
from nashgossip.games.metadata.row_groups import RowGroups
from nashgossip.runners import load_experiment, rounds
from nashgossip.runners.audits.audit import audit_batches
from nashgossip.runners.audits.findings import LEVEL
from nashgossip.runners.audits.quick_leak import _attack_players, _tests
from nashgossip.runners.audits.victims import batches_by_sender, victims_of
from nashgossip.runners.engines.published import PublishedBatches
from nashgossip.topology import attach_alpha, generate_graph

from .test_audit import Deaf

pytestmark = pytest.mark.slow

SPACE = Space((Variable("x", "real", (4,)), Variable("y", "real", (2,))))
PLAN = load_experiment("ring", ["runner=rounds", "moves=1", "audit.batches=1"])
PATIENTS, TRAINED = 60, 44


def batch(values):
    return SPACE.batch({"x": values[:, :4], "y": values[:, 4:]})


class Independent(Deaf):
    space = SPACE

    def generate(self, n, rng):
        return batch(rng.normal(size=(n, 6)))


def site(patients, first_key, design, rng):
    """Unusual patients have more visits, and the visits of a patient are nearly equal."""
    visits = 1 if design == "rows" else 1 + np.square(patients).sum(axis=1).astype(int)
    who = np.arange(PATIENTS).repeat(visits)
    rows = batch(patients[who] + 0.1 * rng.normal(size=(len(who), 6)))
    share = 0.5 if design == "limited rows" else 1.0
    trained, held = (who < TRAINED) & (rng.random(len(who)) < share), who >= TRAINED
    groups = RowGroups(first_key + who[trained], first_key + who[held], share)
    if design in ("rows", "undeclared groups"):
        groups = None
    return PlayerSpec(model=Independent, data=rows.select(trained), holdout=rows.select(held), groups=groups)


def p_values(design, seed):
    rng = np.random.default_rng(seed)
    patients = rng.normal(size=(2, PATIENTS, 6))
    cohorts = (0, 0) if design == "shared groups" else (0, 1)
    specs = {k: site(patients[cohort], cohort * PATIENTS, design, rng) for k, cohort in enumerate(cohorts)}
    game = Game(attach_alpha(generate_graph("path", n=2), 0.5), specs)
    kept = PublishedBatches.of(game, 1)
    list(rounds(game, seed=seed, moves=1, on_delivery=kept.add))

    audit = audit_batches(PLAN, game, kept.batches, shadows=8, seed=seed, max_distance=1)
    results = {**audit.players[0].tables, **audit.together[0].tables, **audit.together[0].attacks}

    victims, sent = victims_of(PLAN, game, []), batches_by_sender(kept.batches)
    quick = _tests(list(_attack_players(victims, sent).values()))
    verdicts = {"audit": audit.p[1], "quick check": len(quick) * min(one.p for one in quick.values())}
    return {name: result.p for name, result in results.items()} | verdicts


def false_alarms(design, runs):
    found = [p_values(design, seed) for seed in range(runs)]
    counts = {name: sum(p[name] < LEVEL for p in found) for name in found[0]}
    print(design, {name: count / runs for name, count in counts.items()})
    return counts


@pytest.mark.parametrize("runs", [25, pytest.param(200, marks=pytest.mark.exhaustive)])
@pytest.mark.parametrize("design", ["rows", "groups", "shared groups", "limited rows"])
def test_every_attack_keeps_its_rate_of_false_alarms(design, runs):
    counts = false_alarms(design, runs)
    assert max(counts.values()) <= binom.isf(0.01 / len(counts), runs, LEVEL), counts


def test_counting_visits_as_independent_rows_raises_false_alarms():
    assert false_alarms("undeclared groups", 25)["audit"] > binom.isf(0.001, 25, LEVEL)
