"""Rounds on Ray are those of this process whatever players do: attack, doubt, keep a budget, learn networks."""

import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from nashgossip.games import Game
from nashgossip.games.adversaries import AttackContext, AttackOutput
from nashgossip.runners import Deployment, Measurements, build_game, load_experiment, play

from ....ray_runs import ray_session
from ....trees import frozen

pytestmark = pytest.mark.slow

PLAIN = """\
name: plain
seed: 3
topology: {generator: ring, arguments: {n: 6}}
model: {family: gaussian, dimension: 2}
"""
HOSTILE = f"""{PLAIN}
conduct:
  players:
    "0": {{kind: free-rider, how: copy}}
    "1": {{kind: poisoner, by: 2.0}}
    "2": {{kind: flooder}}
    "4": {{kind: liar, how: behind}}
defence: {{screen: {{limit: 0.3}}, trust: {{rate: 0.5}}, clip: 0.3, rows: 30}}
"""
PRIVATE = f"{PLAIN}privacy: {{epsilon: 2, clip: 3, secret: false}}\n"
NETWORKS = """\
name: networks
topology: {generator: complete, arguments: {n: 3}}
data: {source: digits, split: {kind: few, options: {rows_per_class: 4}}, holdout: 0.2, test_share: 0.2}
model:
  kind: hvae
  options: {latents: {z0: 2, z1: 4}, label: true, publish_latents: false, networks: {width: 16}, steps: 3, batch: 20}
"""


def silent_in_between(context: AttackContext) -> AttackOutput | None:
    """An attack of one's own: says nothing after every second move."""
    return None if context.move % 2 else context.honest()


@pytest.fixture(scope="module", autouse=True)
def session() -> Iterator[None]:
    with ray_session(models=sys.modules[__name__]):
        yield


@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    "text", [PLAIN, HOSTILE, PRIVATE, NETWORKS], ids=["own attack", "attacks and defences", "privacy", "networks"]
)
def test_what_players_do_is_the_same_on_ray(text: str, tmp_path: Path) -> None:
    (tmp_path / "game.yaml").write_text(text)
    game = build_game(load_experiment(str(tmp_path / "game.yaml")))
    assert isinstance(game, Game)
    if text == PLAIN:
        game = Game(game.graph, {**game.specs, 1: replace(game.specs[1], conduct=silent_in_between)})
    asked: dict[str, Any] = {"seed": 4, "moves": 4, "keep_states": True}
    if text == NETWORKS:
        asked["measurements"] = Measurements(30, 3, regret_steps=1)
    here = play(game, "rounds", **asked)
    halves = Deployment(players_per_actor=(len(game.players) + 1) // 2)
    there = play(game, "ray", mode="synchronous", deployment=halves, **asked)
    assert frozen(dict(there.states)) == frozen(dict(here.states))
    assert there.last.messages == here.last.messages
    assert there.honest_error == here.honest_error
    told = [outcome.summary() for outcome in (there, here)]
    assert told[0].get("privacy") == told[1].get("privacy")
    figures = [[(m.time, m.regrets, m.held_out, m.accuracies) for m in o.measurements] for o in (there, here)]
    assert figures[0] == figures[1]
