"""Schedules: what they refuse, the two names that stand for one, and what formulas know of them."""

import re
from dataclasses import replace
from typing import Any

import networkx as nx
import numpy as np
import pytest
from scipy.special import lambertw

from nashgossip.games import Game, Gaussian, Gossip, PlayerSpec, StepSize, predict
from nashgossip.games.theory import ClosedForm, Schedule
from nashgossip.games.theory.covariance import stationary_covariance
from nashgossip.games.theory.schedule import mode_rates
from nashgossip.games.theory.simulated_floor import simulate_schedule
from nashgossip.topology import UnknownNameError, attach_alpha


def star(**options: Any) -> Game:
    family, G = Gaussian(), attach_alpha(nx.star_graph(3), {0: 0.2, 1: 0.5, 2: 0.4, 3: 0.6})
    return Game(G, {i: PlayerSpec(family, data=family.space.batch({"x": [float(i)]}), **options) for i in G})


@pytest.mark.parametrize(
    ("wrong", "message"),
    [
        ({"clock": "sundial"}, "unknown clock 'sundial'"),
        ({"read_at": "noon"}, "unknown read_at 'noon'"),
        ({"delay": -0.5}, "delay of a schedule is -0.5, expected at least 0 and finite"),
        ({"delay": float("inf")}, "delay of a schedule is inf"),
        ({"delay": float("nan")}, "delay of a schedule is nan"),
        ({"delay": "soon"}, "delay of a schedule is 'soon'"),
        ({"delay": True}, "delay of a schedule is True"),
        ({"delivery": 0.0}, "delivery is 0.0, expected above 0 and at most 1"),
        ({"delivery": 1.5}, "delivery is 1.5"),
        ({"delivery": None}, "delivery is None"),
    ],
)
def test_a_schedule_that_cannot_be_is_refused(wrong: dict[str, Any], message: str) -> None:
    with pytest.raises(ValueError, match=re.escape(message)):
        Schedule(**wrong)


@pytest.mark.parametrize(
    ("delay", "at_start", "at_end"), [(0.0, 0, 0), (0.9, 1, 0), (1.0, 1, 1), (2.5, 3, 2), (0.07 / 0.01, 7, 7)]
)
def test_a_message_that_arrives_after_a_move_has_read_is_too_late_for_it(
    delay: float, at_start: int, at_end: int
) -> None:
    for schedule, lag in ((Schedule(delay=delay), at_start), (Schedule(delay=delay, read_at="end"), at_end)):
        assert (schedule.lag, schedule.prompt) == (lag, lag == 0)
        assert replace(schedule, clock="poisson").prompt == (delay == 0)


def test_names_stand_for_schedules() -> None:
    for name, schedule in (("rounds", Schedule("rounds")), ("poisson", Schedule("poisson"))):
        by_name, by_schedule = predict(star(), name), predict(star(), schedule)
        assert by_name.schedule == by_schedule.schedule == schedule
        assert (by_name.rate, by_name.noise_floor_rms) == (by_schedule.rate, by_schedule.noise_floor_rms)
    with pytest.raises(UnknownNameError, match="unknown schedule 'round'; did you mean 'rounds'"):
        predict(star(), "round")


@pytest.mark.parametrize("value", [0.7, 0.2, 0.0])
@pytest.mark.parametrize("eta", [1.0, 0.5])
@pytest.mark.parametrize(
    "schedule",
    [
        Schedule(),
        Schedule(delay=2.0, delivery=0.5),
        Schedule("poisson"),
        Schedule("poisson", delivery=0.5),
        Schedule("poisson", delay=1.5),
        Schedule("poisson", delay=1.5, delivery=0.5),
    ],
    ids=str,
)
@pytest.mark.parametrize("read_at", ["start", "end"])
def test_slopes_solve_the_equation_of_the_mailboxes(schedule: Schedule, eta: float, value: float, read_at: Any) -> None:
    schedule = replace(schedule, read_at=read_at)
    p, tau = schedule.delivery, schedule.delay
    slopes = mode_rates(value, eta, schedule)
    assert slopes or not value
    for slope in slopes[:1]:
        if schedule.clock == "rounds":
            factors = np.array([np.exp(slope), -np.exp(slope)])
            left = (factors - 1 + eta) * (factors - 1 + p) * factors**schedule.lag - p * eta * value * factors
        else:
            sent = p * eta * value * (1 + slope if read_at == "end" else 1)
            left = np.array([(slope + eta) * (slope + p) - sent * np.exp(-slope * tau)])
        assert np.abs(left).min() < 1e-9


@pytest.mark.parametrize("value", [1e-10, 0.3, 0.99, -0.5, 0.3 + 0.4j])
@pytest.mark.parametrize("delay", [1e-6, 0.5, 3.0, 200.0])
@pytest.mark.parametrize("c", [1.0, 0.05])
def test_the_slowest_slope_is_that_of_the_lambert_function(c: float, delay: float, value: complex) -> None:
    """The equations have this closed form if p = η = c at the start, and if p = 1 and η = c at the end."""
    at_start = 2 * lambertw(c * np.sqrt(value + 0j) * delay / 2 * np.exp(c * delay / 2)).real / delay - c
    at_end = max(lambertw(c * value * delay * np.exp(c * delay)).real / delay - c, -1.0)
    assert mode_rates(value, c, Schedule("poisson", delay, c))[0] == pytest.approx(at_start, abs=1e-6)
    assert mode_rates(value, c, Schedule("poisson", delay, read_at="end"))[0] == pytest.approx(at_end, abs=1e-6)


@pytest.mark.exhaustive
@pytest.mark.parametrize(("step", "fresh"), [(1.0, True), (0.5, False)])
@pytest.mark.parametrize("read_at", ["start", "end"])
def test_the_floor_of_clocks_is_what_a_long_schedule_comes_to(
    step: float, fresh: bool, read_at: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The replay of one schedule is exact; over time its noise has the stationary variance."""
    monkeypatch.setattr("nashgossip.games.theory.simulated_floor._MOST", 1000)
    game, schedule = (
        star(step=StepSize(step), gossip=Gossip(fresh=fresh)),
        Schedule("poisson", fresh=fresh, read_at=read_at),
    )
    found = simulate_schedule(game, ClosedForm.of(game), schedule)
    assert found == pytest.approx(predict(game, schedule).floors, rel=0.07)


def test_late_messages_have_a_rate_by_formula_and_a_floor_by_replay() -> None:
    late = predict(star(), Schedule("poisson", delay=1.0))
    assert late.rate is not None
    assert (late.floors, late.noise_floor_rms) == (None, None)


def test_a_lonely_player_has_nothing_to_hear() -> None:
    family = Gaussian()
    G: nx.DiGraph[Any] = nx.DiGraph()
    G.add_edge("a", "a", alpha=1.0)
    game = Game(G, {"a": PlayerSpec(family, data=family.space.batch({"x": [1.0]}))})
    for schedule in (Schedule(), Schedule("poisson")):
        assert predict(game, schedule).noise_floor_rms == 0.0


def test_damped_steps_set_the_rate_on_a_graph_without_cycles() -> None:
    """W is nilpotent, so that 1 − η is the only eigenvalue of a step."""
    family, G = Gaussian(), attach_alpha(nx.path_graph(3, nx.DiGraph))
    game = Game(G, {i: PlayerSpec(family, data=np.array([float(i)]), step=StepSize(0.25)) for i in G})
    assert predict(game, "poisson").asymptotic_rate == pytest.approx(-0.25)
    assert predict(game, "rounds").asymptotic_rate == pytest.approx(np.log(0.75))


def test_fresh_batches_add_noise_by_the_squares_of_the_weights() -> None:
    """A pair: s = w² (s + v) for each, and no noise in common."""
    w = np.array([[0.0, 0.5], [0.5, 0.0]])
    found = stationary_covariance(np.ones(2), np.full(2, 3.0), w, Schedule("rounds", fresh=True))
    assert found == pytest.approx(np.eye(2))
