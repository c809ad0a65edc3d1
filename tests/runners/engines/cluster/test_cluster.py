"""Play on Ray: the states of `rounds` in synchronous mode, the predicted floor in asynchronous mode, and failures."""

import os
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import networkx as nx
import numpy as np
import pytest
import ray
from numpy.typing import NDArray
from sklearn.mixture import GaussianMixture

from nashgossip.agents import EstimatorModel, ExponentialFamilyModel, ModelError, Source, State
from nashgossip.games import Batch, Game, Gaussian, PlayerSpec, Space
from nashgossip.games.families import synthetic_data, synthetic_family
from nashgossip.runners import Deployment, Outcome, Resources, play
from nashgossip.runners.engines.cluster import PlayerLostError, StartError
from nashgossip.runners.engines.functions import ENGINES
from nashgossip.topology import attach_alpha, generate_graph

from ....ray_runs import alive, end_session, free_cpus, ray_session, wait_until
from ....trees import differences

PLAYERS = 4
MODES = ["asynchronous", pytest.param("synchronous", marks=pytest.mark.slow)]
PAIRS, TOGETHER = Deployment(players_per_actor=2, rate=50.0), Deployment(players_per_actor=PLAYERS)


class Failing:
    """The Gaussian's own model, which leaves its process number in a folder and raises at a given move."""

    def __init__(self, folder: Path, move: int) -> None:
        (folder / str(os.getpid())).touch()
        self._inner = ExponentialFamilyModel(Gaussian((2,)))
        self._left = move

    @property
    def space(self) -> Space:
        return self._inner.space

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        if self._left < 0:
            raise ArithmeticError("the matrix is singular")
        self._left -= 1
        self._inner.learn(sources, rng)

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        return self._inner.generate(n, rng)

    def state(self) -> State:
        return self._inner.state()

    def load(self, state: State) -> None:
        self._inner.load(state)


class Dying(Failing):
    """Learns from its data and makes five moves; then its process dies."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder, 10**9)
        self._learned = 0

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        self._learned += 1
        if self._learned > 6:
            os._exit(1)
        super().learn(sources, rng)


def stillborn(driver: int) -> ExponentialFamilyModel:
    """A model that can be made in the process `driver` alone."""
    if os.getpid() != driver:
        raise MemoryError("no room for a model here")
    return ExponentialFamilyModel(Gaussian((2,)))


def game_on(graph: "nx.DiGraph[Any]", family_name: str = "gaussian", *, samples: int = 40, dimension: int = 3) -> Game:
    family = synthetic_family(family_name, dimension, classes=2)
    data = synthetic_data(family, len(graph), 50, np.random.default_rng(3))
    specs = {
        player: PlayerSpec(family=family, data=rows, smoothing=1.0, samples=samples)
        for player, rows in zip(graph, data, strict=True)
    }
    return Game(graph, specs)


def undirected() -> "nx.DiGraph[Any]":
    return attach_alpha(generate_graph("ring", n=PLAYERS), 0.4)


def directed() -> "nx.DiGraph[Any]":
    """One-way edges, unequal α and a player without data of weight."""
    graph = nx.DiGraph([("a", "b"), ("b", "c"), ("c", "a"), ("a", "d"), ("d", "c")])
    return attach_alpha(graph, {"a": 0.5, "b": 0.2, "c": 0.0, "d": 0.7})


def with_models(model: Callable[[], Any]) -> Game:
    """A ring of three in which player 2 brings a model of its own."""
    graph, family = attach_alpha(generate_graph("ring", n=3), 0.4), Gaussian((2,))
    data = {player: family.sample(np.ones(2), 30, np.random.default_rng(player)) for player in graph}
    specs = {player: PlayerSpec(family=family, data=data[player], samples=10) for player in graph}
    specs[2] = PlayerSpec(family=family, model=model, data=data[2], samples=10)
    return Game(graph, specs)


def started_in(folder: Path) -> list[int]:
    """The other processes in which a `Failing` model was made."""
    return [int(entry.name) for entry in folder.iterdir() if int(entry.name) != os.getpid()]


@pytest.fixture(scope="module")
def reference() -> Outcome:
    return play(game_on(undirected()), seed=11, moves=12, keep_states=True, measure=5)


@pytest.mark.slow
def test_synchronous_play_in_a_session_of_its_own_has_the_states_of_rounds(reference: Outcome) -> None:
    end_session()
    assert not ray.is_initialized()
    outcome = play(
        game_on(undirected()),
        "ray",
        seed=11,
        moves=12,
        keep_states=True,
        measure=5,
        mode="synchronous",
        deployment=Deployment(workers=1, players_per_actor=PLAYERS),
    )
    assert not ray.is_initialized()
    assert differences(dict(reference.states), dict(outcome.states)) == []
    assert dict(outcome.after) == dict(reference.after)
    assert [r.error_rms for r in outcome.trace] == [r.error_rms for r in reference.trace]
    assert outcome.summary() | {"runner": "", "seconds": 0} == reference.summary() | {"runner": "", "seconds": 0}


def test_another_seed_gives_other_states(reference: Outcome) -> None:
    other = play(game_on(undirected()), seed=12, moves=12, keep_states=True)
    found = differences(dict(reference.states), dict(other.states))
    assert any("/streams/" in place for place in found)
    assert any("/model/mean" in place for place in found)


class TestInOneSession:
    """Everything that can share a Ray session, which `play` then leaves as it is."""

    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def session(cls) -> Iterator[None]:
        with ray_session(models=sys.modules[__name__]):
            yield

    @pytest.fixture(autouse=True)
    def everybody_leaves(self) -> Iterator[None]:
        """Whatever the outcome, the session stays and no actor does."""
        yield
        assert ray.is_initialized()
        assert wait_until(lambda: free_cpus() == 2.0), "an actor still holds its share of the CPUs"

    @pytest.mark.exhaustive
    def test_a_directed_graph_has_the_states_of_rounds(self, capsys: pytest.CaptureFixture[str]) -> None:
        game = game_on(directed(), "class-conditional-bernoulli")
        options: dict[str, Any] = {"seed": 4, "moves": 9, "every": 4, "keep_states": True}
        here = play(game, **options)
        there = play(game, "ray", mode="synchronous", deployment=PAIRS, **options)
        assert differences(dict(here.states), dict(there.states)) == []
        assert [r.time for r in there.trace] == [0.0, 4.0, 8.0, 9.0] == [r.time for r in here.trace]
        assert capsys.readouterr().err.startswith("starting 4 players in 2 processes: about ")

    def test_asynchronous_play_keeps_to_the_band_of_its_own_moves(self) -> None:
        weighted, moves = attach_alpha(generate_graph("scale_free", n=6, m=2, seed=1), 0.5), 80
        game = game_on(weighted, "bernoulli", samples=50, dimension=8)
        outcome = play(
            game, "ray", seed=2, moves=moves, measure=5, deployment=Deployment(players_per_actor=3, rate=30.0)
        )
        assert outcome.prediction.schedule.clock == "poisson"
        assert {c.figure: c.verdict for c in outcome.diagnosis.comparisons}["floor"] == "agrees"

        summary = outcome.summary()
        assert summary["moves"] == sum(p.moves for p in outcome.players) >= moves * len(weighted)
        edges = sum(i != j for i, j in weighted.edges)
        published = sum((p.moves + 1) * (weighted.out_degree(p.player) - 1) for p in outcome.players)
        sent = summary["messages"] + outcome.last.undelivered  # the rest is on its way, at most one along each edge
        assert published - 2 * edges <= sent <= published
        batch = outcome.after[0]
        assert batch is not None
        assert summary["bytes"] == summary["messages"] * batch.nbytes * 10  # 50 rows a message, 5 measured
        assert all(not p.rejected for p in outcome.players)
        assert all(p.staleness >= 0 and p.staleness_since_sent is None for p in outcome.players)

    @pytest.mark.slow
    @pytest.mark.exhaustive_after(1)
    @pytest.mark.parametrize("mode", MODES)
    def test_a_model_that_raises_is_named_and_nobody_stays(self, mode: str, tmp_path: Path) -> None:
        game = with_models(partial(Failing, tmp_path, 5))  # learns from its data, makes five moves, and no sixth
        with pytest.raises(ModelError) as caught:
            play(game, "ray", seed=1, moves=10_000, mode=mode, measure=10, deployment=PAIRS)
        assert (caught.value.player, caught.value.move) == ("2", 6)
        assert str(caught.value) == (
            "the model of player 2 failed at move 6: learn raised ArithmeticError: the matrix is singular"
        )
        assert started_in(tmp_path)
        assert wait_until(lambda: not any(alive(process) for process in started_in(tmp_path)))

    @pytest.mark.slow
    def test_a_model_that_raises_before_the_first_move_is_named_too(self, tmp_path: Path) -> None:
        with pytest.raises(ModelError, match="the model of player 2 failed at move 0: learn raised ArithmeticError"):
            play(with_models(partial(Failing, tmp_path, -1)), "ray", seed=1, moves=10, deployment=TOGETHER)

    @pytest.mark.slow
    def test_an_actor_that_dies_while_starting_is_no_model_error(self) -> None:
        with pytest.raises(
            StartError, match=r"(?s)an actor died while starting: .*no room for a model here \(on node 127.0.0.1\)"
        ):
            play(with_models(partial(stillborn, os.getpid())), "ray", seed=1, moves=10, deployment=TOGETHER)

    @pytest.mark.slow
    @pytest.mark.exhaustive_after(1)
    @pytest.mark.kills
    @pytest.mark.parametrize("mode", MODES)
    def test_a_player_whose_process_dies_is_named(self, mode: str, tmp_path: Path) -> None:
        with pytest.raises(PlayerLostError, match="the process of player 2 died; if memory is short, play fewer"):
            play(
                with_models(partial(Dying, tmp_path)),
                "ray",
                seed=1,
                moves=10_000,
                mode=mode,
                deployment=PAIRS,
            )

    @pytest.mark.slow
    def test_moves_without_pause_have_a_floor_once_they_were_made(self) -> None:
        outcome = play(game_on(undirected()), "ray", seed=1, moves=5, deployment=replace(TOGETHER, rate=None))
        predicted = outcome.summary()["predicted"]
        assert predicted["spectral_radius"] > 0
        assert predicted["rate"] is None
        assert predicted["noise_floor_rms"] > 0

    @pytest.mark.slow
    def test_a_black_box_plays_without_closed_form(self) -> None:
        graph, family = attach_alpha(generate_graph("ring", n=3), 0.5), Gaussian((2,))
        box = partial(EstimatorModel, GaussianMixture(2), family.space, rows=200)
        data: dict[int, Batch] = {
            player: family.sample(np.full(2, 4.0 * player), 60, np.random.default_rng(player)) for player in graph
        }
        game = Game(graph, {player: PlayerSpec(model=box, data=data[player], samples=60) for player in graph})
        outcomes = [
            play(game, "rounds", seed=1, moves=15, measure=500),
            play(game, "ray", seed=1, moves=15, measure=500, deployment=TOGETHER),
        ]
        assert outcomes[0].diagnosis.stationary
        for outcome in outcomes:
            summary = outcome.summary()
            assert summary["nash_gap"] == {"max": None, "mean": None}
            assert summary["equilibrium_error"]["rms"] < summary["mmd"]["first"]
            assert summary["predicted"]["spectral_radius"] == pytest.approx(0.5)
            assert summary["predicted"]["noise_floor_rms"] > 0
            assert summary["messages"] > 0
            before, after = outcome.before[0], outcome.after[0]
            assert before is not None
            assert after is not None
            assert centre(before) == pytest.approx(0.0, abs=1.0)
            assert centre(after) > 1.0  # a quarter of its model is, in the end, each of the others'


def centre(batch: Batch) -> float:
    values: NDArray[np.float64] = batch["x"]
    return float(values.mean())


@pytest.mark.slow
def test_a_player_has_the_resources_that_it_asks_for() -> None:
    """Two of four players share a process; one holds a whole CPU and memory, one hardly any CPU."""
    own = {"0": Resources(cpus=1.0, memory=1e8), "3": Resources(cpus=0.0)}
    deployment = Deployment(players_per_actor=2, cpus=0.25, players=own, rate=50.0)
    with ray_session():
        before = ray.cluster_resources()  # type: ignore[no-untyped-call]
        engine = ENGINES["ray"](game_on(undirected()), seed=1, moves=200, every=0.2, deployment=deployment)
        next(engine)

        def taken() -> list[float]:
            free = ray.available_resources()  # type: ignore[no-untyped-call]
            return [before[name] - free.get(name, 0.0) for name in ("CPU", "memory")]

        try:  # Ray's count lags behind
            assert wait_until(lambda: taken() == [pytest.approx(1.25), pytest.approx(1e8, rel=1e-3)]), taken()
        finally:
            engine.close()
