"""The warning about generated rows that equal private rows."""

import json
from dataclasses import replace

import numpy as np
import pytest
from scipy.stats import binom

from nashgossip.agents import NaiveBayesModel
from nashgossip.agents.metrics.scoring.copies import relayed_copies
from nashgossip.games import Batch, Game, PlayerSpec, Space, Variable
from nashgossip.games.data.partition.private_rows import by_variables
from nashgossip.games.metadata.columns import Column
from nashgossip.games.specs.lean import without_rows
from nashgossip.runners import build_game, load_experiment
from nashgossip.runners.engines.observation import Observation
from nashgossip.runners.evaluation import parts
from nashgossip.topology import attach_alpha, generate_graph

SPACE = Space((Variable("ward", "categorical", categories=3), *(Variable(name, "real") for name in "abc")))
G = attach_alpha(generate_graph("complete", n=2), 0.5)


def copying_of(game, last, first=None):
    first, last = (Observation(0.0, 0.0, 0, 0, (), samples=samples or {}) for samples in (first, last))
    return parts.copying_of(game, last, parts.first_searches(game, first))


def rows(n, rng, decimals=2):
    return SPACE.batch({"ward": rng.integers(3, size=n), **{v: rng.normal(size=n).round(decimals) for v in "abc"}})


def game_of(rng, *, held=40, gaps=0.0, decimals=2, date=None):
    """The game, and each player's training rows before values were removed."""
    columns = (
        Column("ward", "ward", "categorical", ("x", "y", "z")),
        *(Column(v, v, "real", decimals=decimals, date=date if v == "c" else None) for v in "abc"),
    )
    specs, private = {}, {}
    for i in G:
        private[i], holdout = rows(160, rng, decimals), rows(held, rng, decimals)
        data, others = (by_variables(b, rng.random((len(b), 4)) >= gaps) if b else () for b in (private[i], holdout))
        model = lambda: NaiveBayesModel(SPACE)  # noqa: E731
        specs[i] = PlayerSpec(model=model, data=data, holdout_with_gaps=others, columns=columns)
    return Game(G, specs), private


def copies(private, rng, share=0.2):
    """1,000 rows, of which a share differ from private rows only below the decimals that are written."""
    some = private.select(rng.integers(len(private), size=round(1000 * share)))
    blurred = SPACE.batch({**some.arrays, "a": some["a"] + rng.uniform(-0.004, 0.004, len(some))})
    return Batch.concatenate([blurred, rows(1000 - len(some), rng)]).select(rng.permutation(1000))


@pytest.mark.parametrize(("held", "gaps", "share"), [(40, 0.0, 0.1), (40, 0.15, 0.3), (0, 0.0, 0.4), (0, 0.1, 0.8)])
def test_the_player_that_copies_is_flagged(held, gaps, share):
    rng = np.random.default_rng(0)
    game, private = game_of(rng, held=held, gaps=gaps)
    found = copying_of(game, {0: rows(1000, rng), 1: copies(private[1], rng, share)})
    assert ([one.player for one in found.flagged], found.unchecked) == ([1], ())
    assert found.flagged[0].warning.startswith("private rows of player 1 are copied: ")
    assert ("too few rows are held out" in found.flagged[0].warning) == (held == 0)
    assert json.loads(json.dumps(found.as_json()))["flagged"][0]["share"] > found.flagged[0].baseline


def test_first_messages_and_relayed_rows_are_searched():
    rng = np.random.default_rng(1)
    game, private = game_of(rng)
    last = {0: copies(private[1], rng), 1: rows(1000, rng)}
    early, relayed = (one.warning for one in copying_of(game, last, {0: copies(private[0], rng), 1: None}).flagged)
    assert "player 0" in early
    assert "that it generated before the first move, against 0.0% of its 40 held-out rows" in early
    assert "player 1" in relayed
    assert "that other players generated at the end" in relayed


def test_one_pass_for_relayed_rows_counts_what_a_search_for_each_owner_would():
    rng = np.random.default_rng(4)
    game, private = game_of(rng, decimals=0)
    generated = {sender: rows(60, rng, decimals=0) for sender in (1, 0, "relay")}
    found = dict(relayed_copies(parts.searched_columns(game), game.specs, generated))
    for owner in G:
        others = {tuple(row) for p, own in generated.items() if p != owner for row in own.matrix(SPACE.names)}
        hits = sum(tuple(row) in others for row in private[owner].matrix(SPACE.names))
        assert 0 < hits < 160
        assert found[owner].counts[:2] == (hits, 160)


def test_times_of_one_day_are_equal_in_a_column_of_dates():
    rng = np.random.default_rng(2)
    game, private = game_of(rng, date="%Y-%m-%d")
    later = SPACE.batch({**private[0].arrays, "c": np.round(private[0]["c"]) + 0.4})
    assert copying_of(game, {0: later}).flagged[0].share == 1


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(("held", "gaps"), [(40, 0.0), (40, 0.3), (0, 0.0)])
def test_rows_that_are_equal_by_chance_cause_no_warning(held, gaps):
    alarms = 0
    for seed in range(20):
        rng = np.random.default_rng(seed)
        game, _ = game_of(rng, held=held, gaps=gaps, decimals=0)
        alarms += bool(copying_of(game, {i: rows(300, rng) for i in G}).flagged)
    assert alarms <= binom.ppf(0.999, 20, 0.01)


def test_players_without_rows_or_samples_are_reported_as_unchecked():
    rng = np.random.default_rng(3)
    game, _ = game_of(rng)
    assert copying_of(game, {0: rows(10, rng), 1: None}).unchecked == (1,)
    lean = Game(G, {i: without_rows(spec) for i, spec in game.specs.items()})
    assert copying_of(lean, {i: rows(10, rng) for i in G}).unchecked == (0, 1)


def test_other_data_than_tables_is_not_checked():
    assert copying_of(build_game(load_experiment("ring")), {}) is None


def test_player_with_too_few_rows_for_a_test_is_flagged_if_it_repeats_them():
    rng = np.random.default_rng(0)
    game, _ = game_of(rng, held=0)
    single = game.specs[0].parts[0].select(0)
    game = Game(game.graph, {**game.specs, 0: replace(game.specs[0], data=single)})
    (copied,) = copying_of(game, {}, {0: single.select(np.zeros(50, int))}).flagged
    assert (copied.player, copied.p) == (0, None)
    assert "it has only 1, and 100% of the rows" in copied.warning
    assert 0 in copying_of(game, {}, {0: rows(50, rng)}).unchecked
