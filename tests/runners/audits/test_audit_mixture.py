"""The attack on low-rank mixtures finds what distances miss, and nothing in rows that ignore the members."""

from functools import partial

import numpy as np

from nashgossip.agents import LowRankMixtureModel, PPCAModel, Source
from nashgossip.games import Game, PlayerSpec, Space, Variable
from nashgossip.runners import load_experiment
from nashgossip.runners.audits.auc import strength
from nashgossip.runners.audits.audit import audit_batches
from nashgossip.runners.audits.membership.mixture_ratio import mixture_ratio
from nashgossip.runners.engines.published import PublishedBatch
from nashgossip.topology import attach_alpha, generate_graph

SPACE = Space((Variable("x", "real", (100,)),))
MIXTURE = partial(LowRankMixtureModel, SPACE, rows_per_cluster=75)


def population(rng):
    """Returns three samples of 300 rows, which differ widely in how typical they are."""
    return [SPACE.batch({"x": rng.normal(size=(300, 100)) * rng.uniform(0.5, 2, (300, 1))}) for _ in range(3)]


def generated(make, rows, rng):
    model = make()
    model.learn([Source(rows, 1.0, own=True)], rng)
    return model.generate(1000, rng)


def attacks_on(make):
    rng = np.random.default_rng(0)
    members, others, _ = population(rng)
    specs = {0: PlayerSpec(model=make, data=members, holdout=others), 1: PlayerSpec(model=make, data=others)}
    game = Game(attach_alpha(generate_graph("complete", n=2), 0.5), specs)
    sent = PublishedBatch(0, 0, (1,), generated(make, members, rng))
    return audit_batches(load_experiment("ring"), game, [sent], shadows=0, max_distance=1).together[0].attacks


def test_the_audit_finds_the_leak_that_distances_miss():
    found = attacks_on(MIXTURE)
    assert found["mixture-ratio"].auc_interval[0] > max(found[a].auc_interval[1] for a in ("nearest", "mahalanobis"))


def test_other_models_are_not_attacked():
    assert "mixture-ratio" not in attacks_on(partial(PPCAModel, SPACE))


def test_rows_that_ignore_the_members_show_no_leak():
    rng = np.random.default_rng(0)
    members, others, unrelated = population(rng)
    published = generated(MIXTURE, unrelated, rng)
    assert strength(mixture_ratio(members, others.select(slice(60)), published, rng)).p > 0.01
    assert mixture_ratio(members, others, published.select(0), rng) is None
