"""Moves of a few gradient steps, which encode only the rows of their minibatches."""

import numpy as np
import pytest

from nashgossip.agents import Source
from nashgossip.agents.models.neural import ModuleModel
from nashgossip.agents.models.neural.modules.jobs import Jobs, decoded, trainings
from nashgossip.agents.models.neural.modules.rows import RowArray
from nashgossip.agents.models.neural.modules.schedule import Schedule
from nashgossip.agents.models.sampling import stratified_picks
from nashgossip.games import Space, Variable

from .....plain_modules import SEEN, ClassMeans, Spy
from .....stored_states import through_store

CLASS, VALUE = Variable("c", "categorical", categories=3), Variable("x", "real", (2, 2))
SPACE = Space((CLASS, VALUE))


def rows(n, c=0, largest=1.0):
    return SPACE.batch({"c": [c] * n, "x": largest * np.random.default_rng(n).random((n, 2, 2))})


def after_moves(module, sources, moves, batch=20):
    model = ModuleModel(SPACE, module, label="c", steps=1, batch=batch)
    for move in range(moves):
        model.learn(sources, np.random.default_rng(move))
    return model


def test_each_row_is_drawn_as_often_as_its_weight_asks_for():
    sources, rng, draws = (
        [Source(rows(3), 0.13), Source(rows(1), 0.02), Source(rows(7), 0.35)],
        np.random.default_rng(0),
        2000,
    )
    picks = stratified_picks([sources] * draws, rng.random((draws, 4)))
    for k, source in enumerate(sources):
        drawn = picks[k :: len(sources)]
        expected = 4 * draws * source.weight / 0.5 / len(source.batch)
        counts = np.bincount(np.concatenate(drawn))
        assert counts == pytest.approx([expected] * len(source.batch), abs=4 * np.sqrt(expected))


@pytest.mark.parametrize("private", [100, 20_000])
def test_a_later_move_encodes_only_its_minibatch(private, monkeypatch):
    sources = [Source(rows(private), 0.5, own=True), Source(rows(10, 1), 0.5)]
    model = after_moves(Spy, sources, 40)
    encoded, matrix = [], RowArray._matrix
    monkeypatch.setattr(RowArray, "_matrix", lambda self, batch: encoded.append(len(batch)) or matrix(self, batch))
    for move in range(10):
        model.learn(sources, np.random.default_rng(move))
    assert encoded == [20] * 10


def test_new_rows_set_the_class_shares_and_a_larger_scale_at_once():
    own = Source(rows(100), 0.5, own=True)
    model, rng = after_moves(Spy, [own], 40), np.random.default_rng(0)
    model.learn([own, Source(rows(10, 1), 1.5)], rng)
    assert model.class_shares() == pytest.approx([0.25, 0.75, 0])
    model.learn([own, Source(rows(10, 2, largest=4.0), 0.5)], rng)
    assert model.generate(20, rng)["x"].max() == pytest.approx(rows(10, largest=4.0)["x"].max())


@pytest.mark.slow
def test_a_smaller_scale_is_found_within_the_steps_of_a_default_move():
    model = after_moves(Spy, [Source(rows(20, largest=100.0), 1.0)], 40)
    for move in range(375):
        model.learn([Source(rows(20, largest=10.0), 1.0)], np.random.default_rng(move))
    assert SEEN[-1][0].max() == 1


def test_a_missing_label_comes_from_a_row_outside_the_minibatch():
    unlabelled = Space((VALUE,)).batch({"x": rows(50)["x"]})
    after_moves(Spy, [Source(unlabelled, 1 - 1e-9, own=True), Source(rows(1, 2), 1e-9)], 3)
    assert SEEN[-1][1].tolist() == [2] * 20


def test_a_model_that_is_stored_between_two_fits_continues_exactly(tmp_path):
    own = Source(rows(100, largest=5.0), 0.5, own=True)
    model, restored = after_moves(ClassMeans, [own], 40), after_moves(ClassMeans, [], 0)
    restored.load(through_store(model.state(), tmp_path))
    for one in (model, restored):
        one.learn([own, Source(rows(10, 1, largest=6.0), 0.5)], np.random.default_rng(0))
    assert model.generate(9, np.random.default_rng(0)) == restored.generate(9, np.random.default_rng(0))


WIDE = Space((CLASS, Variable("n", "count"), Variable("b", "binary", (2,)), Variable("k", "categorical", categories=4)))
TABLE = Space((CLASS, Variable("n", "count"), Variable("r", "real"), Variable("k", "categorical", categories=4)))


def random_rows(space, rng):
    n = rng.integers(5, 30)
    values = {"c": rng.integers(3, size=n), "k": rng.integers(4, size=n), "b": rng.integers(2, size=(n, 2))}
    values |= {"n": rng.poisson(9, n), "r": rng.normal(size=n) ** 3, "x": rng.choice([1, 9]) * rng.random((n, 2, 2))}
    return space.batch({name: values[name] for name in space.names})


@pytest.mark.parametrize("space", [SPACE, WIDE, TABLE], ids=["images", "arrays", "table"])
@pytest.mark.parametrize("has_gaps", [False, True])
def test_the_jobs_and_the_rows_of_a_player_do_not_depend_on_the_others(space, has_gaps):
    together, alone = (
        [Jobs(space, "c", RowArray(space, "c"), Schedule(6, 2, None, 0.1)) for _ in range(7)] for _ in "ab"
    )

    def order(jobs, k, move):
        rng = np.random.default_rng([k, move])
        sources = [Source(random_rows(space, rng), rng.random() + 1e-3, own=j == 0) for j in range(1 + k % 4)]
        if has_gaps and k == 3:
            sources[1] = Source(sources[1].batch.restrict(space._without("c")), 0.3)
        return jobs.order(sources, rng, 50 * move, is_first=not move)

    for move in range(4):
        found = trainings([order(jobs, k, move) for k, jobs in enumerate(together)])
        np.testing.assert_equal(found, [trainings([order(jobs, k, move)])[0] for k, jobs in enumerate(alone)])
        samplings = [jobs.sampling(5, np.random.default_rng(k)) for k, jobs in enumerate(together)]
        drawn = np.random.default_rng(move).random((7, 5, *together[0].rows.shape), np.float32)
        expected = [decoded([alone[k]], [samplings[k]], drawn[k : k + 1])[0] for k in range(7)]
        assert decoded(together, samplings, drawn) == expected


def test_a_move_that_picks_many_large_rows_encodes_each_row_once():
    space = Space((Variable("x", "real", (32, 32)),))
    jobs = Jobs(space, None, RowArray(space, None), Schedule(64, 5, None, 0.1))
    sources = [Source(space.batch({"x": np.full((n, 32, 32), 1 / n)}), 0.5) for n in (1, 4)]
    (job,) = trainings([jobs.order(sources, np.random.default_rng(0), 500, is_first=False)])
    assert np.bincount(job.minibatches.ravel()).tolist() == [160, 40, 40, 40, 40]
    assert job.rates == jobs.schedule.rates(5, 500)
