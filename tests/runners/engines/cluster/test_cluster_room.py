"""Whether there is room for a run: what is reckoned, and what is refused before any actor is made."""

import re
from dataclasses import replace
from pathlib import Path

import networkx as nx
import pytest
import ray
from typer.testing import CliRunner

from nashgossip.agents.models.trees.model import TreeModel
from nashgossip.games import Game, Gaussian, Gossip, PlayerSpec
from nashgossip.runners import Deployment
from nashgossip.runners.cli import main as command
from nashgossip.runners.engines.cluster.capacity import (
    DRIVER_BYTES,
    PLAYER_BYTES,
    PLAYER_SECONDS,
    PROCESS_COSTS,
    PROCESSES_PER_CPU,
    RAY_BYTES,
    estimate_start,
    require_room,
)
from nashgossip.runners.engines.cluster.deployment import Persistence
from nashgossip.runners.engines.cluster.errors import TooLargeError
from nashgossip.runners.engines.cluster.nodes import StartEstimate
from nashgossip.runners.engines.published import PublishedBatches
from nashgossip.topology import attach_alpha


def game_of(players: int, rows: int = 1, samples: int = 1) -> Game:
    family = Gaussian((1,))
    graph = attach_alpha(nx.cycle_graph(players), 0.5)
    data = family.space.batch({"x": [[0.0]] * rows})
    spec = PlayerSpec(family=family, data=data, samples=samples, smoothing=1.0)
    return Game(graph, dict.fromkeys(graph, spec))


def test_a_process_and_a_player_have_their_costs() -> None:
    found = estimate_start(game_of(40), Deployment(players_per_actor=4), cpus=2)
    memory, seconds = PROCESS_COSTS[False]
    assert (found.processes, found.players) == (10, 40)
    messages = 40 + 20  # Half of the players send to two processes.
    assert found.memory == DRIVER_BYTES + RAY_BYTES + 10 * memory + 40 * (PLAYER_BYTES + 2 * 8) + messages * 2 * 8
    assert found.seconds == pytest.approx(5 * seconds + 40 * PLAYER_SECONDS[0] + 20 * PLAYER_SECONDS[1])
    three, many = (estimate_start(game_of(3), Deployment(), cpus).seconds for cpus in (3, 64))
    assert many == three  # more CPUs do not start one faster


def test_rows_messages_and_kept_batches_are_reckoned_in() -> None:
    few, many = (estimate_start(game_of(3, *size), Deployment(), 1) for size in ((1, 1), (1001, 101)))
    assert many.memory - few.memory == 3 * 8 * (2 * 1000 + 2 * 2 * 100)
    plain = game_of(3)
    for every, messages in ((1, 101), (10, 11), (None, 1)):
        gossip = Gossip(memory="accumulate", every=every)
        growing = Game(plain.graph, {p: replace(s, gossip=gossip) for p, s in plain.specs.items()})
        assert estimate_start(growing, Deployment(), 1, moves=100).memory - few.memory == 3 * 8 * 2 * (messages - 2)
    kept = Deployment(persistence=Persistence(kept=PublishedBatches.of(game_of(3), 5)))
    assert estimate_start(game_of(3), kept, 1, moves=9).memory - few.memory == 3 * 8 * (2 + 1) * 5


def memory_with(model, players: int = 3) -> int:
    plain = game_of(players)
    spec = PlayerSpec(model=model, data=plain.specs[0].data, samples=1)
    game = Game(plain.graph, dict.fromkeys(plain.graph, spec))
    return estimate_start(game, Deployment(players_per_actor=players), 1).memory


def test_a_default_generator_is_larger_than_a_gaussian() -> None:
    few, many = (memory_with(lambda: TreeModel(Gaussian((1,)).space), players) for players in (3, 4))
    assert many - few > 2 * PLAYER_BYTES


@pytest.mark.slow
def test_a_network_counts_with_its_gradients_and_its_optimiser() -> None:
    torch = pytest.importorskip("torch")

    def with_network(width: int) -> TreeModel:
        model = TreeModel(Gaussian((1,)).space)
        model.network = torch.nn.Sequential(torch.nn.Linear(width, 1), torch.nn.LazyLinear(1))
        return model

    assert memory_with(lambda: with_network(1001)) - memory_with(lambda: with_network(1)) >= 3 * 4 * 4000


def test_a_run_that_may_fit_gets_only_a_warning(caplog: pytest.LogCaptureFixture) -> None:
    estimate = estimate_start(game_of(3), Deployment(), 1)
    require_room(estimate, {"memory": estimate.memory - 10, "object_store_memory": 10})
    assert not caplog.text
    require_room(estimate, {"memory": estimate.memory - DRIVER_BYTES})
    assert "may not suffice" in caplog.text
    with pytest.raises(TooLargeError):
        require_room(estimate, {"memory": estimate.memory - estimate.margin - 1})


def test_the_estimate_says_players_processes_memory_and_time() -> None:
    assert str(StartEstimate(1, 1, 73_400_000, 1.4)) == "1 player in 1 process: about 73.4 MB of memory, 1 s to start"
    assert str(StartEstimate(50, 1000, 4_300_000_000, 18.0)) == (
        "1,000 players in 50 processes: about 4.3 GB of memory, 18 s to start"
    )


def test_there_is_room_up_to_the_last_byte_and_process() -> None:
    estimate = StartEstimate(PROCESSES_PER_CPU, 200, 7_300_000_000, 1.0)
    require_room(estimate, {"CPU": 1.0, "memory": 7_300_000_000})
    with pytest.raises(TooLargeError, match=r"200 players in 100 processes.* but only 7.2 GB of memory is available"):
        require_room(estimate, {"CPU": 1.0, "memory": 7_200_000_000})
    with pytest.raises(TooLargeError, match=r"but 0.99 CPUs take at most 99 processes \(100 each\)") as caught:
        require_room(estimate, {"CPU": 0.99, "memory": 7_300_000_000})
    for remedy in ("cluster.players_per_actor", "fewer players", "nodes", "cluster.oversubscribe: true"):
        assert remedy in str(caught.value)


@pytest.mark.slow
def test_the_command_refuses_it_with_status_2(tmp_path: Path) -> None:
    settings = ["play.workers=1", "topology.arguments.n=200", "play.runner=ray", "cluster.players_per_actor=1"]
    result = CliRunner().invoke(
        command.app, ["run", "ring", "--json", "--out", str(tmp_path / "run"), *(f"--set={s}" for s in settings)]
    )
    assert result.exit_code == 2
    assert result.stdout == ""
    told = re.sub(r"\s+", " ", result.stderr)
    assert "error: 200 players in 200 processes: about" in told
    assert re.search(
        r"but (1 CPUs take at most 100 processes \(100 each\)|only .* of memory is available); put more", told
    )
    assert "set cluster.oversubscribe: true to try anyway" in told
    assert not ray.is_initialized()


def test_a_player_that_does_not_play_is_refused_with_status_2(tmp_path: Path) -> None:
    result = CliRunner().invoke(
        command.app,
        ["run", "ring", "--runner", "ray", "--out", str(tmp_path / "run"), "--set", "cluster.nodes={zoe: {a: b}}"],
    )
    assert result.exit_code == 2
    assert "cluster.nodes names player 'zoe'; the players are 0, 1" in re.sub(r"\s+", " ", result.stderr)
    assert not (tmp_path / "run").exists()
