"""A run says whether its rate and floor agree with the prediction: no false alarms, and a wrong prediction is found."""

from typing import Any

import numpy as np
import pytest
from rich.console import Console

from nashgossip.games import Game, Gossip, PlayerSpec, StepSize, predict
from nashgossip.games.families import synthetic_data, synthetic_family
from nashgossip.games.fleet import array_graph, synthetic_fleet
from nashgossip.runners import Outcome, play, rounds
from nashgossip.runners.cli.output.summary import run_summary
from nashgossip.runners.convergence.diagnosis.comparison import measured_slope
from nashgossip.runners.convergence.monitor import Monitor
from nashgossip.runners.convergence.reference.choice import choose_reference
from nashgossip.runners.evaluation import diagnose
from nashgossip.runners.evaluation.conclusion import conclude
from nashgossip.runners.network.durations import Duration
from nashgossip.runners.network.settings import Churn, Link, Network
from nashgossip.topology import attach_alpha, generate_graph

POISSON = Network(compute=Duration("exponential"))
STANDARD_ERRORS = 4


def game_of(
    graph: str = "ring",
    family_name: str = "gaussian",
    *,
    statistics: int = 2,
    samples: int = 500,
    step: float = 1.0,
    gossip: Gossip | None = None,
    shift: float = 0.0,
) -> Game:
    """Players that start from knowing nothing, their data `shift` away from that and 8 times as far apart as noise."""
    weighted = attach_alpha(generate_graph(graph, n=8, seed=1), 0.3)
    family = synthetic_family(family_name, statistics)
    data = synthetic_data(family, len(weighted), 100, np.random.default_rng(1), spread=64.0)
    if shift:
        data = [family.space.batch({"x": rows["x"] + shift}) for rows in data]
    specs = {
        p: PlayerSpec(
            family,
            data=rows,
            samples=samples,
            start="reference",
            smoothing=1.0,
            step=StepSize(step),
            gossip=gossip or Gossip(),
        )
        for p, rows in zip(weighted, data, strict=True)
    }
    return Game(weighted, specs)


def held_against(theory: Game, played: Game, *, seed: int = 0, moves: int = 300) -> Outcome:
    """The outcome of one game with the predictions of another."""
    monitor = Monitor(choose_reference(theory, "rounds"))
    seen = list(rounds(played, seed=seed, moves=moves))
    for observed in seen:
        monitor.read(observed)
    return conclude("rounds", seed, theory, monitor, seen[-1])


def verdicts(outcome: Outcome) -> dict[str, str]:
    return {c.figure: c.verdict for c in outcome.diagnosis.comparisons}


def shown(outcome: Outcome) -> str:
    console = Console(width=2000)
    with console.capture() as capture:
        console.print(run_summary(outcome, outcome._answer()))
    return capture.get()


@pytest.mark.exhaustive
def test_the_standard_error_of_a_slope_is_that_of_many_runs() -> None:
    """One statistic, for which it is no bound but exact to first order; never below 1 sigma by more than chance."""
    game, runs = game_of(statistics=1, samples=100, shift=30.0), 50
    prediction = predict(game)
    mode = prediction.mode
    assert mode is not None
    scores = []
    for seed in range(runs):
        monitor = Monitor(choose_reference(game, "rounds"))
        for observed in rounds(game, seed=seed, moves=25):
            monitor.read(observed)
        trace = monitor.trace
        slope = measured_slope(*np.array([(r.time, r.amplitude) for r in trace], float).T, mode, prediction.schedule)
        assert slope is not None
        assert slope.error is not None
        scores.append((slope.value - mode.rate) / slope.error)
    rms = float(np.sqrt(np.mean(np.square(scores))))
    assert 0.6 < rms < 1 + STANDARD_ERRORS / np.sqrt(2 * runs)


@pytest.mark.slow
def test_a_run_as_predicted_agrees() -> None:
    outcome = play(game_of("star", "bernoulli", samples=100), seed=1, moves=100)
    assert "disagrees" not in verdicts(outcome).values(), outcome.diagnosis.reasons
    assert verdicts(outcome)["floor"] == "agrees"
    assert "disagree" not in shown(outcome)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("step", [1.0, 0.5])
@pytest.mark.parametrize("fresh", [False, True])
def test_a_game_with_a_policy_and_a_step_agrees_with_its_own_prediction(step: float, fresh: bool) -> None:
    outcome = play(
        game_of("complete", step=step, gossip=Gossip(fresh=fresh), shift=30.0, samples=100), seed=1, moves=150
    )
    assert verdicts(outcome) == {"rate": "agrees", "floor": "agrees"}


@pytest.mark.slow
def test_a_run_that_is_slower_and_quieter_than_predicted_disagrees_in_both() -> None:
    outcome = held_against(game_of(shift=30.0), game_of(step=0.5, shift=30.0))
    assert verdicts(outcome) == {"rate": "disagrees", "floor": "disagrees"}
    rate, floor = outcome.diagnosis.comparisons
    assert rate.measured > 0.8 * rate.predicted > rate.predicted
    assert floor.measured < 0.8 * floor.predicted
    for comparison in (rate, floor):
        assert comparison.error is not None
        assert comparison.error < 0.1 * abs(comparison.predicted)
        name = "floor over the last half" if comparison is floor else "rate"
        words = f"{name}: measured {comparison.measured:.4g} ± {comparison.error:.2g}, predicted"
        assert comparison.sentence.startswith(words)
        assert comparison.sentence in outcome.diagnosis.reasons
    assert f"prediction and measurement disagree; {rate.sentence}" in shown(outcome)


@pytest.mark.slow
def test_the_schedule_tells_fresh_batches_from_broadcasts() -> None:
    """Their floors differ by a third, whatever the game says of them."""
    told, asked = (game_of("complete", gossip=Gossip(fresh=fresh), shift=30.0, samples=100) for fresh in (False, True))
    outcome = held_against(told, asked, moves=300)
    assert verdicts(outcome) == {"rate": "agrees", "floor": "agrees"}


@pytest.mark.slow
def test_any_schedule_has_a_prediction_once_it_was_played() -> None:
    churned = Network(compute=Duration("exponential"), churn=Churn(20.0, 2.0))
    assert verdicts(play(game_of(), "virtual", seed=0, moves=100, network=churned)) == {"floor": "agrees"}
    assert "rate" not in verdicts(play(game_of(samples=1), seed=0, moves=100)), "the start lifts no mode"


def test_a_fleet_says_it_too() -> None:
    rng = np.random.default_rng(3)
    options: dict[str, Any] = {"start": "common", "spread": 4.0}
    shares = array_graph("array_k_out", rng, n=3000, k=4)
    game = synthetic_fleet(synthetic_family("gaussian", 3), shares, rng, **options)
    outcome = play(game, "fleet", seed=1, moves=100)
    assert verdicts(outcome) == {"rate": "agrees", "floor": "agrees"}
    fresh = predict(game_of("complete", gossip=Gossip(fresh=True)))
    wrong = diagnose(game, outcome.trace, fresh)
    assert {c.verdict for c in wrong.comparisons} == {"disagrees"}
    assert any("disagree by" in reason for reason in wrong.reasons)


@pytest.mark.slow
@pytest.mark.parametrize("delay", [0.0, 2.0])
def test_summary_and_diagnosis_tell_the_same_slopes(delay: float) -> None:
    network = Network(compute=Duration("exponential"), link=Link(Duration("constant", delay)))
    outcome = play(game_of(shift=5.0), "virtual", seed=1, moves=80, network=network)
    (rate,) = [c for c in outcome.diagnosis.comparisons if c.figure == "rate"]
    summary = outcome.summary()
    assert (summary["measured"]["rate"], summary["predicted"]["rate"]) == (rate.measured, rate.predicted)
