"""The exchanges `parameters` and `fedavg`, compared with their closed forms."""

import inspect
import warnings

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents import EmpiricalModel
from nashgossip.games import Game, Gaussian, PlayerSpec, StepSize
from nashgossip.games.exchange.settings import ExchangeError
from nashgossip.runners import play, rounds
from nashgossip.topology import attach_alpha, generate_graph, mixing_matrix

FAMILY = Gaussian((2,))

pytestmark = pytest.mark.filterwarnings("ignore:parameters travel only one hop")


def game_of(**spec: object) -> Game:
    graph = attach_alpha(generate_graph("ring", n=5), 0.4)
    rng = np.random.default_rng(0)
    return Game(graph, {i: PlayerSpec(FAMILY, data=rng.normal(i, 1, (10 + 10 * i, 2)), **spec) for i in graph})  # type: ignore[arg-type]


def test_a_server_gives_everybody_the_mean_of_all_rows() -> None:
    game = game_of()
    *_, last = rounds(game, seed=0, moves=1, exchange="fedavg")
    rows = np.concatenate([game.specs[i].parts[0]["x"] for i in game.players])
    np.testing.assert_allclose(last.means, np.tile(rows.mean(axis=0), (5, 1)), rtol=1e-12)
    assert (last.messages, last.bytes) == (10, 10 * 16)


def test_neighbours_average_by_alpha() -> None:
    game = game_of()
    *_, last = inspect.unwrap(rounds)(game, seed=0, moves=3, exchange="parameters")  # The check refuses a step of 1.
    own = np.stack([game.specs[i].private_mean() for i in game.players])
    np.testing.assert_allclose(last.means, mixing_matrix(game.graph) @ own, rtol=1e-12)
    assert last.messages == 3 * 10


def test_an_audit_hears_rows_in_place_of_parameters() -> None:
    heard = []
    for _ in rounds(game_of(), seed=0, moves=2, exchange="fedavg", on_delivery=lambda *note: heard.append(note)):
        pass
    assert len(heard) == 2 * 5 * 4
    assert {len(message.content) for _, _, message in heard} == {100}


def test_a_run_goes_on_from_its_state() -> None:
    states = []
    game = game_of(step=StepSize(0.5))
    *_, whole = rounds(game, seed=0, moves=4, exchange="parameters", on_round=lambda r: states.append(r.state()))
    *_, rest = rounds(game, seed=0, moves=4, exchange="parameters", resume=states[2])
    np.testing.assert_array_equal(whole.means, rest.means)
    assert (whole.messages, whole.bytes) == (rest.messages, rest.bytes)


def test_what_cannot_be_averaged_is_named() -> None:
    graph = attach_alpha(generate_graph("ring", n=3), 0.4)
    rows = FAMILY.space.batch({"x": np.zeros((3, 2))})
    specs = {i: PlayerSpec(model=lambda: EmpiricalModel(FAMILY.space), data=rows) for i in graph}
    with pytest.raises(
        ExchangeError, match="does not support a model without `get_parameters`.*; use the exchange 'data'$"
    ):
        list(rounds(Game(graph, specs), seed=0, moves=1, exchange="fedavg"))
    pairs = attach_alpha(nx.Graph([(0, 1), (2, 3)]), 0.5)
    unlike = {i: PlayerSpec(Gaussian((2 + i // 2,)), data=np.zeros((3, 2 + i // 2))) for i in pairs}
    with pytest.raises(ExchangeError, match="players 0 and 2 have models of different shapes"):
        list(rounds(Game(pairs, unlike), seed=0, moves=1, exchange="parameters"))


def test_a_step_size_that_stops_parameters_after_one_hop_is_refused():
    with pytest.raises(ValueError, match="only one hop.*model.step.size=0.1"):
        play(game_of(), exchange="parameters", moves=2)
    complete = Game(attach_alpha(nx.complete_graph(5), 0.4), game_of().specs)
    with warnings.catch_warnings(action="error"):
        play(complete, exchange="parameters", moves=2)
        play(game_of(step=StepSize(0.1)), exchange="parameters", moves=2)
        play(game_of(), exchange="d-psgd", moves=2)
        play(game_of(), exchange="fedavg", moves=2)


def test_runs_are_judged_by_quality_and_only_plain_averages_have_a_distance_from_the_equilibrium():
    for exchange, has_distance in (("parameters", True), ("fedavg", True), ("d-psgd", False)):
        outcome = play(game_of(step=StepSize(0.5)), exchange=exchange, moves=30)
        assert outcome.headline.startswith(f"The players exchanged parameters by the method '{exchange}', so their")
        assert not outcome.diagnosis.objections
        assert (outcome.summary()["equilibrium_error"]["rms"] is not None) == has_distance
