"""Deployments: what is refused, what is not, and which labels a player's nodes have."""

import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from nashgossip.runners import Deployment, Resources
from nashgossip.runners.engines.cluster.capacity import equal_share
from nashgossip.runners.engines.cluster.deployment import Persistence, packed
from nashgossip.runners.engines.cluster.nodes import Node

from ....ray_runs import ring_game


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"players_per_actor": 0}, "players_per_actor is 0, expected a whole number of at least 1"),
        ({"cpus": -0.5}, "cpus is -0.5, expected a number of at least 0"),
        ({"cpus": float("nan")}, "cpus is nan, expected a number of at least 0"),
        ({"gpus": -1.0}, "gpus is -1.0, expected a number of at least 0"),
        ({"restarts": -1}, "restarts is -1, expected a number of at least 0"),
        ({"on_failure": "retry"}, "on_failure is 'retry', expected one of: fail, skip, restart"),
        ({"placement": "pack"}, "placement is 'pack', expected one of: default, spread"),
    ],
)
def test_what_cannot_be_had_is_refused(settings: dict[str, Any], message: str) -> None:
    with pytest.raises(ValueError, match=f"^{re.escape(message)}$"):
        Deployment(**settings)


@pytest.mark.parametrize(
    "settings",
    [
        {},
        {"cpus": 0.0, "gpus": 0.25, "restarts": 0},
        {"placement": "spread", "labels": {"zone": "a"}},
        {"labels": {"zone": "a"}, "players_per_actor": 5},
        {"nodes": {"3": {"zone": "a"}}, "on_failure": "restart", "players_per_actor": 2},
        {"players": {"3": Resources(gpus=1.0, memory=2e10)}},
    ],
)
def test_what_can_be_had_is_kept(settings: dict[str, Any]) -> None:
    deployment = Deployment(**settings)
    assert {name: getattr(deployment, name) for name in settings} == settings


def test_the_labels_of_a_player_are_over_those_of_all() -> None:
    deployment = Deployment(labels={"zone": "a", "disk": "ssd"}, nodes={"3": {"zone": "b"}})
    assert deployment.labels_of("2") == {"zone": "a", "disk": "ssd"}
    assert deployment.labels_of("3") == {"zone": "b", "disk": "ssd"}
    assert Deployment().labels_of("2") == {}


def test_players_with_nodes_or_resources_of_their_own_have_a_process_of_their_own() -> None:
    deployment = Deployment(players_per_actor=2, nodes={"b": {"zone": "a"}}, players={"d": Resources(gpus=1.0)})
    assert deployment.homes("abcdefg") == {"a": 0, "b": 1, "c": 0, "d": 2, "e": 3, "f": 3, "g": 4}
    assert Deployment(players_per_actor=3).homes("abcd") == {"a": 0, "b": 0, "c": 0, "d": 1}


@pytest.mark.parametrize("name", ["cpus", "gpus", "memory"])
def test_resources_below_zero_are_refused(name: str) -> None:
    with pytest.raises(ValueError, match=f"^{name} of a player is -1, expected a finite number of at least 0$"):
        Resources(**{name: -1})


TWO, HOSTS = [Node(2.0)], [Node(1.0)] * 3


@pytest.mark.parametrize(
    ("players", "nodes", "settings", "processes"),
    [
        (10, TWO, {}, 10),
        (11, TWO, {}, 2),
        (100, TWO, {}, 2),
        (100, TWO, {"players_per_actor": 1}, 100),
        (100, TWO, {"cpus": 2.0}, 1),
        (20, TWO, {"cpus": 0.1}, 20),
        (4, [Node(8.0, gpus=1.0)], {"gpus": 0.5}, 2),
        (15, HOSTS, {}, 15),
        (30, HOSTS, {}, 3),
        (30, [*HOSTS, Node(1.0, labels={"site": "a"})], {"labels": {"site": "in(a, b)"}}, 1),
    ],
)
def test_players_share_processes_where_there_are_many_for_the_cpus(
    players: int, nodes: list[Node], settings: dict[str, Any], processes: int
) -> None:
    fitted = Deployment(**settings).fitted(range(players), nodes)
    assert len(set(fitted.homes(range(players)).values())) == processes


def test_a_share_of_the_cpus_fits_on_a_node_also_when_the_largest_is_lost() -> None:
    free: list[tuple[float | None, dict[str, str]]] = [(None, {})]
    assert equal_share(free * 3, TWO) == 0.6666  # 2 of 3 CPUs, rounded down
    assert equal_share(free, TWO) == 1.0
    assert equal_share(free * 10, HOSTS) == 0.2  # by all CPUs it would be 0.3, of which a node has room for three
    assert equal_share([(0.5, {}), *free], [Node(1.0)]) == 0.5
    mixed = [Node(4.0, labels={"site": "north"}), Node(1.0)]
    assert equal_share([(None, {"site": "north"})] * 8, mixed) == 0.5
    assert equal_share([(None, {"site": "!north"})] * 2, mixed) == 0.5
    assert equal_share([(None, {"site": "south"})] * 2, mixed) == 1.0  # there may be such a node later


def test_a_run_of_an_earlier_version_goes_on_with_the_processes_of_before(tmp_path: Path) -> None:
    """Each has a checkpoint of its own; versions without the file had a process for each player."""
    game, there = ring_game(12), [Node(1.0)]
    new = Deployment(storage=tmp_path / "new")
    number = packed(new, game, there).players_per_actor
    assert number == 12
    again = replace(new, persistence=Persistence(resume={}))
    assert packed(again, game, [Node(6.0)]).players_per_actor == number
    old = Deployment(storage=tmp_path, persistence=Persistence(resume={}))
    assert packed(old, game, there).players_per_actor == 1
