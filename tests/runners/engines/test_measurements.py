"""Measurements: when they come, what they hold on every engine, how they are kept and read back."""

import itertools
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from sklearn.mixture import GaussianMixture

from nashgossip.agents import EstimatorModel, State
from nashgossip.games import Batch, Game, PlayerSpec, Space, Variable
from nashgossip.games.families import synthetic_data, synthetic_family
from nashgossip.runners import Examiner, Measurements, Outcome, play
from nashgossip.runners.evaluation import Measurement
from nashgossip.runners.runs import RecordWriter
from nashgossip.runners.runs.record_tables.records import read_measurements
from nashgossip.topology import attach_alpha, generate_graph, influence

SPACE = Space((Variable("x", "real", (2,)),))
LABELLED = Space((Variable("c", "categorical", categories=2), Variable("x", "real")))


def mixture_game(players: int = 3) -> Game:
    """Gaussian mixtures as black boxes; player k has rows around (k, k)."""
    graph = attach_alpha(generate_graph("complete", n=players), 0.5)
    rng = np.random.default_rng(0)
    specs = {
        k: PlayerSpec(
            model=lambda: EstimatorModel(GaussianMixture(2), SPACE, rows=200),
            data=SPACE.batch({"x": rng.normal(float(k), 1.0, (80, 2))}),
            holdout=SPACE.batch({"x": rng.normal(float(k), 1.0, (20, 2))}),
            samples=60,
            class_shares=np.eye(players)[k],
        )
        for k in graph
    }
    return Game(graph, specs)


class Classes:
    """Labels with shares that are learned; tells class 1 where x > 0."""

    def __init__(self) -> None:
        self.space = LABELLED
        self._share = 0.5

    def learn(self, sources: Any, rng: np.random.Generator) -> None:
        self._share = float(sum(s.weight * s.batch["c"].mean() for s in sources))

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        c = (rng.random(n) < self._share).astype(int)
        return LABELLED.batch({"c": c, "x": 2.0 * c - 1})

    def class_probabilities(self, batch: Batch) -> Any:
        ones = (batch["x"] > 0).astype(float)
        return np.stack([1 - ones, ones], axis=1)

    def state(self) -> State:
        return {"share": self._share}

    def load(self, state: State) -> None:
        self._share = state["share"]


class OpenClasses(Classes):
    """A model that exposes mean parameters gets no MMD."""

    @property
    def mean_parameters(self) -> Any:
        return np.array([self._share])


def labelled_game(model: type[Classes] = Classes) -> Game:
    graph = attach_alpha(generate_graph("complete", n=2), 0.5)
    rows = [LABELLED.batch({"c": np.full(50, k), "x": np.full(50, 2.0 * k - 1)}) for k in range(2)]
    return Game(graph, {k: PlayerSpec(model=model, data=rows[k], samples=500) for k in graph})


# --- when ----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("count", "expected"), [(2, [0, 10]), (3, [0, 5, 10]), (6, [0, 2, 4, 6, 8, 10]), (11, list(range(11)))]
)
def test_measurements_are_spread_evenly(count: int, expected: list[int]) -> None:
    measurements = Measurements(count=count)
    assert [0, *(t for t in range(1, 11) if measurements.due(t - 1, t, 10))] == expected


def test_no_measurement_is_missed_where_observations_are_far_apart() -> None:
    measurements = Measurements(count=5)
    times = [0.0, 0.3, 4.9, 5.1, 9.9, 10.4]
    assert [b for a, b in itertools.pairwise(times) if measurements.due(a, b, 10.0)] == [4.9, 5.1, 9.9, 10.4]


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        ({"count": 1}, "expected at least 2 measurements"),
        ({"rows": -1}, "no negative numbers"),
        ({"test": SPACE.empty(), "label": "c"}, "the test rows have no variable 'c'; they hold x"),
    ],
)
def test_what_cannot_be_looked_at_is_refused(arguments: dict[str, Any], text: str) -> None:
    with pytest.raises(ValueError, match=text):
        Measurements(**arguments)


# --- what ----------------------------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def reference() -> Outcome:
    return play(mixture_game(), seed=3, moves=8, measurements=Measurements(30, 5, regret_steps=1))


def test_a_measurement_holds_what_was_asked(reference: Outcome) -> None:
    assert [measurement.time for measurement in reference.measurements] == [0, 2, 4, 6, 8]
    first, *rest = reference.measurements
    assert first.regrets == first.held_out == (None,) * 3
    for measurement in rest:
        assert all(r is not None and r.error > 0 for r in measurement.regrets)
        assert all(h is not None for h in measurement.held_out)
        assert measurement.shares == (None,) * 3  # nothing tells classes of what is generated here
    assert reference.players[0].regret_estimate == rest[-1].regrets[0]
    assert reference.summary()["nash_gap_estimate"]["max"] == max(r.gain for r in rest[-1].regrets if r)


def same(one: Measurement, other: Measurement) -> bool:
    return (one.time, one.regrets, one.held_out, one.accuracies) == (
        other.time, other.regrets, other.held_out, other.accuracies,
    )  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("runner", ["virtual", "rounds"])
def test_measurements_are_the_same_in_virtual_time_and_in_threads(runner: str, reference: Outcome) -> None:
    options = {"workers": 3} if runner == "rounds" else {}
    found = play(mixture_game(), runner, seed=3, moves=8, measurements=Measurements(30, 5, regret_steps=1), **options)
    assert all(same(a, b) for a, b in zip(reference.measurements, found.measurements, strict=True))


@pytest.mark.slow
def test_looking_changes_nothing(reference: Outcome) -> None:
    """Looks draw from streams of their own: rows generated at the end are those of a run that is looked at less."""
    blind = play(mixture_game(), seed=3, moves=8, keep_states=True)
    watched = play(mixture_game(), seed=3, moves=8, keep_states=True, measurements=Measurements(30, 9, regret_steps=2))
    for p in (0, 1, 2):
        one, other = blind.states[p]["model"], watched.states[p]["model"]
        assert (one["training"] == other["training"]).all()


@pytest.mark.slow
def test_shares_and_accuracy_of_players_with_labels() -> None:
    test = LABELLED.batch({"c": [0, 1, 1, 0], "x": [-1.0, 1.0, -1.0, -1.0]})
    game = labelled_game()
    outcome = play(game, seed=1, moves=40, measurements=Measurements(4000, 21, test=test, label="c"))
    predicted = influence(game.graph)
    for k, player in enumerate(outcome.players):
        assert player.accuracy == 0.75
        assert player.mixture is not None
        assert player.mixture == pytest.approx(predicted[k], abs=0.1)
    first, last = outcome.measurements[0], outcome.measurements[-1]
    assert max(v for v in last.total_variations if v is not None) < 0.1
    assert min(v for v in first.total_variations if v is not None) > 0.25
    assert outcome.summary()["accuracy"] == {"max": 0.75, "mean": 0.75, "min": 0.75}


@pytest.mark.slow
def test_the_diagnosis_of_black_boxes_goes_by_their_class_shares_only_without_an_mmd() -> None:
    test = play(labelled_game(OpenClasses), seed=1, moves=200, measurements=Measurements(2000, 101))
    assert test.outcome == "converged"
    assert "It fell from" in " ".join(test.diagnosis.reasons)
    assert test.diagnosis.by_class_shares
    unmeasured = play(labelled_game(), seed=1, moves=200)
    assert unmeasured.outcome == "converged"
    assert not unmeasured.diagnosis.by_class_shares


def test_a_judge_takes_the_place_of_labels() -> None:
    class Side:
        """Tells on which side of (1, 1) rows lie."""

        def classes(self, x: Any) -> Any:
            return (x.mean(axis=1) > 0.5).astype(int) + (x.mean(axis=1) > 1.5)

        def shares(self, x: Any) -> Any:
            return np.bincount(self.classes(x), minlength=3) / len(x)

    from nashgossip.runners.scoring.examiner import References

    game = mixture_game()
    examiner = Examiner(game, References(Side(), "x", np.empty((0, 2), np.float32), np.empty(0, np.int64)))
    assert examiner.class_shares.own_classes(1) == [1]
    assert examiner.class_shares.predicted is not None
    assert examiner.class_shares.predicted == pytest.approx(influence(game.graph))
    rows = SPACE.batch({"x": [[0, 0], [1, 1], [2, 2], [2, 2]]})
    assert examiner.class_shares.of(rows).tolist() == [0.25, 0.25, 0.5]  # type: ignore[union-attr]
    assert examiner.class_shares.classes(rows).tolist() == [0, 1, 2, 2]  # type: ignore[union-attr]


# --- on disk -------------------------------------------------------------------------------------------------


def test_measurements_are_read_back_as_they_were(reference: Outcome, tmp_path: Path) -> None:
    with RecordWriter(tmp_path, [0, 1, 2]) as writer:
        for measurement in reference.measurements:
            writer.write_measurement(measurement)
    found = list(read_measurements(tmp_path))
    assert all(same(a, b) for a, b in zip(reference.measurements, found, strict=True))
    assert [measurement.players for measurement in found] == [("0", "1", "2")] * 5


def test_families_are_looked_at_as_before() -> None:
    family = synthetic_family("class-conditional-bernoulli", 3, classes=2)
    data = synthetic_data(family, 3, 100, np.random.default_rng(0))
    graph = attach_alpha(generate_graph("ring", n=3), 0.4)
    specs = {k: PlayerSpec(family=family, data=data[k], smoothing=1.0, samples=50) for k in graph}
    outcome = play(Game(graph, specs), seed=0, moves=30, measure=500)
    assert [p.total_variation is not None for p in outcome.players] == [True] * 3
    assert [measurement.time for measurement in outcome.measurements] == [0, 30]
