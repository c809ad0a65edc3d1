"""What is said before play: the schedule that an experiment is really run under, on every engine."""

import json
from collections.abc import Callable
from typing import Any

import pytest
from typer.testing import CliRunner

from nashgossip.games import Game, Gossip, predict
from nashgossip.games.fleet import FleetSchedule
from nashgossip.games.theory import Schedule
from nashgossip.runners.cli import main as command
from nashgossip.runners.convergence.graph_summary import array_figures, describe
from nashgossip.runners.experiments.building import build_game
from nashgossip.runners.experiments.files.loading import experiment_names, load_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.playing import play


def topology(*arguments: str) -> Any:
    result = CliRunner().invoke(command.app, ["topology", *arguments, "--json"], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return json.loads(result.stdout)


def staged(name: str, *settings: str) -> tuple[Game, Any]:
    plan = load_experiment(name, list(settings))
    game = build_game(plan)
    assert isinstance(game, Game)
    return game, prepare(plan, game=game, examined=False).engine


POISSON = Schedule("poisson")
CASES = [
    ("ring", (), Schedule()),
    ("ring", ("gossip.fresh=true",), Schedule(fresh=True)),
    ("ring", ("gossip.fan_out=1",), Schedule(delivery=0.5)),
    ("ring", ("play.runner=ray",), Schedule("poisson", read_at="end")),
    ("ring", ("play.runner=ray", "gossip.fresh=true"), Schedule("poisson", fresh=True, read_at="end")),
    ("ring", ("play.runner=ray", "play.mode=synchronous", "gossip.fresh=true"), Schedule(fresh=True)),
    ("ring", ("play.runner=ray", "play.rate=null"), Schedule("poisson", known=False, read_at="end")),
    ("ring", ("play.runner=fleet",), POISSON),
    ("ring", ("play.runner=fleet", "play.mode=synchronous"), Schedule()),
    ("ring", ("play.runner=fleet", "network.loss=0.2"), Schedule("poisson", delivery=0.8)),
    ("ring", ("play.runner=fleet", "network.read_at=end"), Schedule("poisson", read_at="end")),
    ("ring", ("play.runner=virtual", "network.latency=0.5"), Schedule(delay=0.5)),
    ("poisson", (), POISSON),
    ("poisson", ("network.read_at=end",), Schedule("poisson", read_at="end")),
    ("delay", (), Schedule("poisson", delay=3.0)),
    ("loss", (), Schedule("poisson", delivery=0.5)),
    ("one-neighbour", (), Schedule("poisson", delivery=0.25)),
    ("churn", (), Schedule("poisson", known=False)),
    ("rewiring", (), Schedule("rounds", known=False)),
]


@pytest.mark.parametrize(("name", "settings", "schedule"), CASES)
def test_the_schedule_is_the_one_that_is_played(name: str, settings: tuple[str, ...], schedule: Schedule) -> None:
    game, engine = staged(name, *settings)
    assert engine.played_schedule(game) == schedule


def test_a_run_is_held_against_what_was_foretold() -> None:
    settings = ("topology.arguments.n=8", "play.samples=50", "gossip.fresh=true", "play.moves=3")
    for runner in ("rounds", "virtual", "fleet"):
        game, engine = staged("ring", *settings, f"play.runner={runner}")
        told = topology("ring", *(f"--set={setting}" for setting in settings), f"--set=play.runner={runner}")
        outcome = play(game, engine, seed=0, moves=3)
        foretold = told["predicted"]["as_played"]
        assert foretold["runner"] == runner == outcome.runner
        assert foretold["noise_floor_rms"] == outcome.prediction.noise_floor_rms
        assert foretold["rate_from_start"] == outcome.prediction.rate
        assert foretold["rate"] == outcome.prediction.asymptotic_rate


@pytest.mark.slow
def test_the_three_predictions_differ_where_the_schedule_does() -> None:
    figures = topology("delay", "--set=topology.arguments.n=12")["predicted"]
    assert list(figures) == ["synchronous", "poisson", "as_played"]
    rates = [figures[name]["rate"] for name in figures]
    assert rates == sorted(rates)
    assert len(set(rates)) == 3
    assert figures["as_played"]["noise_floor_rms"] > 0


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("name", "settings"),
    [
        ("churn", ()),
        ("rewiring", ()),
        ("ring", ("play.runner=virtual", "network.latency={kind: exponential, mean: 2.0}")),
        ("ring", ("gossip={style: pull, fan_out: 1, order: round-robin}",)),
    ],
)
def test_a_schedule_without_a_formula_is_tried_without_models(name: str, settings: tuple[str, ...]) -> None:
    settings += ("play.moves=80",)
    game, engine = staged(name, *settings)
    told = topology(name, *(f"--set={setting}" for setting in settings))["predicted"]["as_played"]
    outcome = play(game, engine, seed=1, moves=80)
    assert outcome.prediction.replay is not None
    assert told["noise_floor_rms"] == pytest.approx(outcome.prediction.noise_floor_rms, rel=0.05)
    assert name == "rewiring" or told["rate"] < 0, "graphs that change have no common rate"


@pytest.mark.slow
def test_a_budget_of_privacy_does_not_matter_to_a_trial_without_models() -> None:
    churn = "network={churn: {up: 20.0, down: 4.0}}"
    assert topology("private", "--set=play.runner=virtual", f"--set={churn}")["predicted"]["as_played"]["rate"] < 0


def test_without_anchors_nobody_has_sources() -> None:
    figures = topology("collapse")
    assert (figures["effective_sources"], figures["influence"]) == (None, None)
    assert figures["spectral_radius"] == pytest.approx(1.0)
    shown = CliRunner().invoke(command.app, ["topology", "collapse"])
    assert shown.exit_code == 0, shown.output
    assert "as here, on rounds (rounds)" in shown.stdout


@pytest.mark.slow
def test_arrays_are_told_of_their_own_schedule() -> None:
    settings = ["topology.arguments={n: 500, k: 4}"]
    game: Any = build_game(load_experiment("fleet", settings))
    figures = array_figures(game, FleetSchedule("poisson", loss=0.5))["predicted"]
    assert figures["as_played"]["rate"] == pytest.approx((0.25**2 + 0.5 * 0.7) ** 0.5 - 0.75)
    assert figures["poisson"]["rate"] == pytest.approx(0.7**0.5 - 1)
    assert figures["as_played"]["schedule"] == "Poisson clocks, a receiver gets 50 % of the published messages"
    told = topology("fleet", "--set", settings[0])["predicted"]
    assert told["as_played"]["noise_floor_rms"] == told["synchronous"]["noise_floor_rms"]


def test_schedules_in_words() -> None:
    words = {
        describe(Schedule()): "rounds",
        describe(Schedule("poisson", delay=0.5, fresh=True)): (
            "Poisson clocks, delay 0.5, a fresh batch for every receiver"
        ),
        describe(Schedule(delivery=0.25)): "rounds, a receiver gets 25 % of the published messages",
        describe(Schedule(known=False)): "a schedule without a formula",
    }
    assert all(found == expected for found, expected in words.items())


@pytest.mark.slow
@pytest.mark.parametrize("name", experiment_names())
def test_every_built_in_experiment_is_built_and_foretold(name: str, require_data: Callable[[str], None]) -> None:
    require_data(name)
    few = ["--set", "play.moves=4"] if name != "elastic" else []
    if name.startswith("fleet"):
        few += ["--set", "topology.arguments.n=500"]
    assert topology(name, *few)["predicted"]["as_played"]["runner"]


def test_policies_reach_the_prediction_of_rounds() -> None:
    game, _ = staged("ring", "gossip.fresh=true")
    assert next(iter(game.specs.values())).gossip == Gossip(fresh=True)
    outcome = play(game, seed=0, moves=2)
    assert outcome.prediction.noise_floor_rms == predict(game, Schedule(fresh=True)).noise_floor_rms
