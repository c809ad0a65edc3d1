"""Each way into a run checks support once: it refuses early."""

from dataclasses import replace

import pytest

from nashgossip import Game, play
from nashgossip.games import FleetGame
from nashgossip.games.fleet import FleetSchedule
from nashgossip.games.personal import Personal
from nashgossip.runners import Cluster, Virtual, build_game, load_experiment, run_experiment
from nashgossip.runners.engines.functions import ENGINES
from nashgossip.runners.engines.registry import engine_of
from nashgossip.runners.engines.usage import Usage
from nashgossip.runners.experiments.prepare import prepare

TINY = {
    "name": "tiny",
    "topology": {"generator": "complete", "arguments": {"n": 3}},
    "model": {"family": "gaussian"},
    "play": {"moves": 2, "samples": 10},
}
UNUSED_ECHO = ["play.exchange=d-psgd", "gossip.echo=0.2"]


def by_play(name, game, **options):
    play(game, name, moves=2, **options)


def by_object(name, game, **options):
    list(engine_of(name, options)(game, seed=0, moves=2))


def by_function(name, game, **options):
    list(ENGINES[name](game, seed=0, moves=2, **options))


each_way = pytest.mark.parametrize("way", [by_play, by_object, by_function])


def game_with(*settings):
    return prepare(load_experiment(TINY, settings), examined=False).game


@pytest.fixture
def checks(monkeypatch):
    """The engines against which a game has been checked so far."""
    engines = []
    require_support = Usage.require_support

    def counted(usage):
        if usage.game is not None:
            engines.append(usage.setup.runner)
        require_support(usage)

    monkeypatch.setattr(Usage, "require_support", counted)
    return engines


@each_way
@pytest.mark.parametrize(
    ("name", "settings", "options", "message"),
    [
        ("rounds", UNUSED_ECHO, {}, r"gossip.echo has no effect"),
        ("rounds", [], {"exchange": "weights"}, "unknown exchange method 'weights'"),
        ("virtual", UNUSED_ECHO, {}, r"gossip.echo has no effect"),
        ("ray", UNUSED_ECHO, {"mode": "synchronous"}, r"gossip.echo has no effect"),
        ("ray", [], {"mode": "synchronus"}, "synchronus"),
        ("fleet", ["gossip.every=2"], {"schedule": FleetSchedule()}, "does not support gossip.every"),
    ],
)
def test_python_refuses_a_setting_that_would_be_ignored(way, name, settings, options, message):
    game = game_with(*settings)
    with pytest.raises(ValueError, match=message):
        way(name, game, **options)


@each_way
@pytest.mark.parametrize("name", ["rounds", "virtual", "fleet"])
def test_python_checks_once(way, name, checks):
    way(name, build_game(load_experiment(TINY)))
    assert checks == [name]


@each_way
@pytest.mark.parametrize("name", ["rounds", "virtual", "ray", "fleet"])
def test_python_refuses_on_each_way(way, name):
    game = game_with("defence.clip=0.1") if name == "fleet" else FleetGame.of(game_with())
    with pytest.raises(ValueError, match=f"the runner '{name}' does not support"):
        way(name, game)


def test_a_stored_run_checks_once(checks, tmp_path):
    run_experiment(TINY, out=tmp_path / "run", progress=False)
    assert checks == ["rounds"]


def test_a_pair_conflicts_only_in_one_player_and_on_the_engine_that_declares_it():
    plain = game_with()
    private = game_with("privacy={epsilon: 1, clip: 3}")
    curve = Personal("same", curve=True)
    apart = Game(plain.graph, {**private.specs, 1: replace(plain.specs[1], personal=curve)})
    together = Game(plain.graph, {**private.specs, 1: replace(private.specs[1], personal=curve)})
    Cluster().require(apart)
    Virtual().require(together)
    Cluster(clock="simulated").require(together)
    with pytest.raises(
        ValueError,
        match=r"curve or continual training under a privacy budget.* \(player 1\); use the clock 'simulated'",
    ):
        Cluster().require(together)


def test_an_experiment_refuses_a_pair_before_it_writes_anything(tmp_path):
    settings = [
        "play.runner=ray",
        "play.measurements=3",
        "privacy={epsilon: 1, clip: 3}",
        "model.personal={kind: same, curve: true}",
    ]
    with pytest.raises(ValueError, match="'ray' does not support model.personal.curve .* under a privacy budget"):
        run_experiment(TINY, settings, out=tmp_path / "run")
    assert not (tmp_path / "run").exists()
