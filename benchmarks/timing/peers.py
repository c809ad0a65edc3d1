"""Times many small players on one machine in nashgossip on Ray, in gossipy and in Flower.

    python -m venv peers && peers/bin/pip install torch gossipy-dfl "flwr[simulation]"
    python benchmarks/timing/peers.py --peers peers/bin/python

Each player has 50 rows of four values and makes 20 moves. The work of a move differs: in nashgossip a Gaussian
learns from its own and its neighbours' rows and generates 20; in gossipy a linear classifier takes a step on its rows
and sends its weights to one neighbour; in Flower a client averages its rows and sends the mean to the server. So these
are times of the three programs, not of the same work.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from types import ModuleType
from typing import Any

import numpy as np

ROWS, VALUES, MOVES = 50, 4, 20


def nashgossip(players: int) -> tuple[float, float]:
    """Returns the seconds until the first record of nashgossip, and the moves per second after it."""
    import networkx as nx

    from nashgossip.games import Game, Gaussian, PlayerSpec
    from nashgossip.runners import play
    from nashgossip.topology import attach_alpha

    graph = attach_alpha(nx.connected_watts_strogatz_graph(players, 4, 0.1, seed=1), 0.3)
    family, rng = Gaussian((VALUES,)), np.random.default_rng(0)
    specs = {k: PlayerSpec(family, data=rng.normal(size=(ROWS, VALUES)), samples=20) for k in graph}
    began, first = time.perf_counter(), list[float]()
    outcome = play(Game(graph, specs), "ray", moves=MOVES, on_record=lambda _: first.append(time.perf_counter()))
    return first[0] - began, sum(player.moves for player in outcome.players) / outcome.last.seconds


def gossipy(players: int) -> tuple[float, float]:
    """Returns the start-up seconds and the moves per second of gossipy, which is installed in the other environment."""
    import torch

    for name in ("torchvision", "torchvision.transforms"):  # only gossipy's image loaders use them
        sys.modules.setdefault(name, ModuleType(name))
    from gossipy import simul
    from gossipy.core import AntiEntropyProtocol, CreateModelMode, StaticP2PNetwork
    from gossipy.data import DataDispatcher
    from gossipy.data.handler import ClassificationDataHandler
    from gossipy.model.handler import PegasosHandler
    from gossipy.model.nn import AdaLine
    from gossipy.node import GossipNode

    began, rows = time.perf_counter(), torch.randn(players * ROWS, VALUES)
    labels = 2 * (rows[:, 0] > 0).float() - 1
    dispatcher = DataDispatcher(ClassificationDataHandler(rows, labels, test_size=0), n=players, eval_on_user=False)
    nodes = GossipNode.generate(
        dispatcher,
        StaticP2PNetwork(players),
        PegasosHandler(AdaLine(VALUES), 0.01, CreateModelMode.MERGE_UPDATE),
        round_len=10,
        sync=True,
    )
    simulator = simul.GossipSimulator(nodes, dispatcher, 10, AntiEntropyProtocol.PUSH)
    simulator.init_nodes(seed=0)
    ready = time.perf_counter()
    simulator.start(n_rounds=MOVES)
    return ready - began, players * MOVES / (time.perf_counter() - ready)


def flower(players: int) -> tuple[float, float]:
    """Returns the seconds until Flower's simulation calls the first client, and the updates per second."""
    from flwr.client import ClientApp, NumPyClient
    from flwr.server import ServerApp, ServerAppComponents, ServerConfig
    from flwr.server.strategy import FedAvg
    from flwr.simulation import run_simulation

    mean = np.random.default_rng(0).normal(size=(ROWS, VALUES)).mean(axis=0)
    asked: list[float] = []

    class Client(NumPyClient):  # type: ignore[misc]
        def fit(self, parameters: Any, config: Any) -> Any:
            return [mean], ROWS, {}

    class Strategy(FedAvg):  # type: ignore[misc]
        def configure_fit(self, *arguments: Any, **options: Any) -> Any:
            asked.append(time.perf_counter())
            return super().configure_fit(*arguments, **options)

    def server(context: Any) -> Any:
        from flwr.common import ndarrays_to_parameters

        strategy = Strategy(fraction_evaluate=0.0, initial_parameters=ndarrays_to_parameters([np.zeros(VALUES)]))
        return ServerAppComponents(strategy=strategy, config=ServerConfig(num_rounds=MOVES))

    began = time.perf_counter()
    clients = ClientApp(client_fn=lambda context: Client().to_client())
    run_simulation(ServerApp(server_fn=server), clients, num_supernodes=players)
    return asked[0] - began, players * MOVES / (time.perf_counter() - asked[0])


def run_without_telemetry(command: list[str]) -> subprocess.CompletedProcess[str]:
    """Runs a command so that neither Flower nor its Ray contacts another host."""
    with tempfile.TemporaryDirectory() as home:
        Path(home, "ray_bootstrap_config.yaml").write_text("{}")
        variables = os.environ | {"HOME": home, "FLWR_TELEMETRY_ENABLED": "0", "RAY_USAGE_STATS_ENABLED": "0"}
        variables["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"  # Ray listens only on loopback.
        return subprocess.run(command, env=variables, capture_output=True, text=True, check=False)


def main() -> None:
    """Runs each program in a separate process, and prints a line for each."""
    programs = {"nashgossip": nashgossip, "gossipy": gossipy, "flower": flower}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--peers", help="the Python of an environment with gossipy-dfl and flwr")
    parser.add_argument("--players", type=int, nargs="+", default=[10, 30, 100, 1000])
    parser.add_argument("--programs", choices=programs, nargs="+", help="default: all, or nashgossip without --peers")
    parser.add_argument("--only", choices=programs, help=argparse.SUPPRESS)
    asked = parser.parse_args()
    if asked.only:
        ready, speed = programs[asked.only](asked.players[0])
        print(f"figures: {ready} {speed}")
        return
    names = asked.programs or list(programs)[: 3 if asked.peers else 1]
    if not asked.peers and set(names) != {"nashgossip"}:
        parser.error("gossipy and Flower run in another environment; name its Python with --peers")
    print(f"{'players':>8s} {'program':12s}{'start-up':>15s}{'whole call':>12s}{'moves per second':>16s}")
    for players in asked.players:
        for name in names:
            python = sys.executable if name == "nashgossip" else asked.peers
            began = time.perf_counter()
            command = [python, __file__, "--only", name, "--players", str(players)]
            ended = run_without_telemetry(command)
            line = next((line for line in ended.stdout.splitlines() if line.startswith("figures: ")), None)
            if line is None:
                print(f"{players:8,} {name:12s}failed: {ended.stderr.strip()[-200:]}", flush=True)
                continue
            ready, speed = map(float, line.split()[1:])
            took = time.perf_counter() - began
            print(f"{players:8,} {name:12s}{ready:13.1f} s{took:10.1f} s{speed:16,.0f}", flush=True)


if __name__ == "__main__":
    main()
