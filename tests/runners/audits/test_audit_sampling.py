"""Audits of stratified messages, and the least-squares attack that exploits accurate ones."""

import numpy as np
import pytest

from nashgossip.games import Batch, Bernoulli, Game, Gossip, PlayerSpec
from nashgossip.games.families.composite import ClassConditional
from nashgossip.games.messages.stratified import Stratified
from nashgossip.runners import build_game, load_experiment, rounds
from nashgossip.runners.audits.auc import pooled
from nashgossip.runners.audits.audit import audit_batches
from nashgossip.runners.audits.gaps import MaskedRows
from nashgossip.runners.audits.membership.attacks import attack_player
from nashgossip.runners.audits.shadows import shadow_games
from nashgossip.runners.audits.victims import victims_of
from nashgossip.runners.engines.published import PublishedBatches
from nashgossip.topology import attach_alpha, generate_graph

BITS = Bernoulli((60,))
PLAN = load_experiment("ring", ["runner=rounds", "moves=1", "audit.batches=2"])


def played(sampling):
    """Three players with 20 private and 20 held-out rows, and their two messages of 20 rows."""
    rng = np.random.default_rng(0)
    rows = [[BITS.sample(BITS.reference, 20, rng) for _ in range(2)] for _ in range(3)]
    specs = [PlayerSpec(BITS, data=a, holdout=b, samples=20, gossip=Gossip(sampling=sampling)) for a, b in rows]
    game = Game(attach_alpha(generate_graph("ring", n=3), 0.3), dict(enumerate(specs)))
    kept = PublishedBatches.of(game, 2)
    list(rounds(game, seed=0, moves=2, on_delivery=kept.add))
    return game, kept.batches


def test_a_stratified_first_message_leaks_more_than_an_independent_one():
    found = {}
    for sampling in ("independent", "stratified"):
        game, messages = played(sampling)
        audit = audit_batches(PLAN, game, [one for one in messages if not one.sequence], shadows=0, max_distance=1)
        (together,) = audit.together
        found[sampling] = together.attacks["least-squares"]
        assert any("Messages are stratified" in note for note in audit.notes) == (sampling == "stratified")
        assert not any("first message" in note for note in audit.notes)
    assert found["stratified"].auc == 1.0, "20 stratified bits give the exact mean of 20 private ones"
    assert found["independent"].auc_interval[1] < found["stratified"].auc_interval[0]


def test_later_messages_do_not_hide_the_leak_of_the_first():
    game, messages = played("stratified")
    audit = audit_batches(PLAN, game, messages, shadows=0, max_distance=1)
    attacks = audit.together[0].attacks
    assert attacks["least-squares, first message"].auc == 1.0 > attacks["least-squares"].auc
    assert not any("first message" in note for note in audit.notes)


def test_an_audit_of_later_messages_points_to_the_first():
    game, messages = played("independent")
    audit = audit_batches(PLAN, game, [one for one in messages if one.sequence], shadows=0, max_distance=1)
    assert any("first message comes from its private rows alone" in note for note in audit.notes)


def test_shadow_games_stratify_as_the_run_did():
    game, _ = played("stratified")
    pool = game.specs[0].parts[0], game.specs[0].holdout
    (shadow,) = shadow_games(PLAN, game, victims_of(PLAN, game, [])[:1], 1, seed=0)
    private = Batch.concatenate(pool).select(shadow.learned[0])
    assert (shadow.batches[0].batch["x"].sum(axis=0) == private["x"].sum(axis=0)).all()


@pytest.mark.parametrize("learned", [False, True])
def test_least_squares_accuses_only_a_model_that_learned_from_the_rows(learned):
    """There are more held-out rows than private ones, and one class has few rows or none."""
    family, rng, scores = ClassConditional(3, BITS), np.random.default_rng(0), []
    population = family.reference * np.r_[1.45, 1.45, 0.1, np.repeat([1.45, 1.45, 0.1], BITS.size)]
    for _ in range(20):
        members, others = (family.sample(population, n, rng) for n in (15, 45))
        published = family.sample(family.mean_statistics(members) if learned else population, 50, Stratified(rng))
        sides = MaskedRows.of([members]), MaskedRows.of([others])
        scores.append(attack_player(*sides, published, family.label, rng)["least-squares"])
    p = pooled(scores).p
    assert p < 1e-9 if learned else 0.001 < p < 0.999


def test_the_attacks_use_the_classes_of_a_class_conditional_family():
    settings = ["runner=rounds", "topology={generator: ring, arguments: {n: 5}}", "data.train_rows=20"]
    game = build_game(load_experiment("digits", [*settings, "gossip.sampling=stratified"]))
    kept = PublishedBatches.of(game, 1)
    list(rounds(game, seed=0, moves=3, on_delivery=kept.add))
    (finding,) = audit_batches(PLAN, game, kept.batches[:1], shadows=0, max_distance=1).players
    assert pooled([finding.scores["least-squares"]]).auc_interval[0] > 0.8
