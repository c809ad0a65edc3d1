"""Times the same work in a hand-written loop, on three engines of nashgossip, and in Flower's simulation on Ray.

    python -m venv flower && flower/bin/pip install torch psutil "flwr[simulation]"
    python -m benchmarks.timing.peers --flower flower/bin/python [--players 100] [--rounds 20]

`small_vae.py` describes the work. Each player opens with a step on its private rows, and then moves once per round. On
`virtual`, moves take exponential times. On Ray, both frameworks get two actors. Flower's clients cannot send to each
other, so its server passes the rows on, and each client keeps its weights and its optimiser in its context. Only
nashgossip saves checkpoints, stores the models and measures convergence. The times include the start of Ray and the
imports of the framework, but not the import of torch in the first process.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from functools import partial
from pathlib import Path
from typing import Any

import torch

from .small_vae import ENGINES, VAE, cost_of, move, play, private_rows


def loop(players: int, rounds: int) -> None:
    """Plays in this process, without any framework."""
    models = [VAE() for _ in range(players)]
    optimisers = [torch.optim.Adam(model.parameters(), fused=True) for model in models]
    rows = [torch.from_numpy(private_rows(k)) for k in range(players)]
    sent: list[torch.Tensor] = []
    for _ in range(rounds + 1):
        sent = [move(models[k], optimisers[k], rows[k], from_neighbours(sent, k)) for k in range(players)]


def nashgossip(engine: str, players: int, rounds: int) -> None:
    """Plays with `run_data`."""
    with tempfile.TemporaryDirectory() as folder:
        play(players, rounds, f"{folder}/run", ENGINES[engine])


def flower(players: int, rounds: int) -> None:
    """Plays with Flower's message API."""
    from flwr.app import Array, ArrayRecord, Message, RecordDict
    from flwr.clientapp import ClientApp
    from flwr.serverapp import ServerApp
    from flwr.simulation import run_simulation

    client, server = ClientApp(), ServerApp()

    @client.train()
    def train(message: Any, context: Any) -> Any:
        model = VAE()
        optimiser = torch.optim.Adam(model.parameters(), fused=True)
        if "model" in context.state:
            model.load_state_dict(context.state["model"].to_torch_state_dict())
            for name, parameter in model.named_parameters():
                optimiser.state[parameter] = context.state[name].to_torch_state_dict()
        own = torch.from_numpy(private_rows(context.node_config["partition-id"]))
        received = [torch.from_numpy(rows) for rows in message.content["rows"].to_numpy_ndarrays()]
        sent = move(model, optimiser, own, received)
        context.state["model"] = ArrayRecord(model.state_dict())
        for name, parameter in model.named_parameters():
            context.state[name] = ArrayRecord(optimiser.state[parameter])
        return Message(RecordDict({"rows": ArrayRecord([sent.numpy()])}), reply_to=message)

    @server.main()
    def pass_rows_on(grid: Any, context: Any) -> None:
        while len(nodes := list(grid.get_node_ids())) < players:
            time.sleep(0.1)
        sent: list[Array] = []
        for _ in range(rounds + 1):
            messages = []
            for k, node in enumerate(nodes):
                rows = ArrayRecord({str(j): one for j, one in enumerate(from_neighbours(sent, k))})
                messages.append(Message(RecordDict({"rows": rows}), node, "train"))
            replies = {one.metadata.src_node_id: one.content["rows"]["0"] for one in grid.send_and_receive(messages)}
            sent = [replies[node] for node in nodes]  # The reply of a failed client has no content, and raises.

    resources = {"init_args": {"num_cpus": 2}, "client_resources": {"num_cpus": 1, "num_gpus": 0}}
    run_simulation(server, client, num_supernodes=players, backend_config=resources)


def from_neighbours[Rows](sent: list[Rows], player: int) -> list[Rows]:
    """Returns what a player's neighbours on the ring have sent, which is nothing before the first round."""
    return [sent[player - 1], sent[(player + 1) % len(sent)]] if sent else []


def run_without_telemetry(command: list[str]) -> subprocess.CompletedProcess[str]:
    """Runs a command so that neither Flower nor its Ray contacts another host."""
    with tempfile.TemporaryDirectory() as home:
        Path(home, "ray_bootstrap_config.yaml").write_text("{}")
        variables = os.environ | {"HOME": home, "OMP_NUM_THREADS": "1", "RAY_USAGE_STATS_ENABLED": "0"}
        variables |= {"FLWR_TELEMETRY_ENABLED": "0", "FLWR_DISABLE_UPDATE_CHECK": "1"}
        variables["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"  # Ray listens only on loopback.
        root = Path(__file__).parents[2]
        return subprocess.run(command, cwd=root, env=variables, capture_output=True, text=True, check=False)


def main() -> None:
    """Runs each program in a separate process, and prints a line for each."""
    programs = {"loop": loop, **{engine: partial(nashgossip, engine) for engine in ENGINES}, "flower": flower}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--flower", type=os.path.abspath, help="the Python of an environment with flwr")
    parser.add_argument("--players", type=int, default=100)
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--only", choices=programs, help=argparse.SUPPRESS)
    asked = parser.parse_args()
    if asked.only:
        print(f"{asked.only}: {cost_of(partial(programs[asked.only], asked.players, asked.rounds))}")
        return
    for name in programs:
        python = asked.flower if name == "flower" else sys.executable
        if python is not None:
            sizes = [f"--players={asked.players}", f"--rounds={asked.rounds}"]
            ended = run_without_telemetry([python, "-m", "benchmarks.timing.peers", f"--only={name}", *sizes])
            if ended.returncode:
                sys.exit(f"{name} failed: {ended.stderr[-2000:]}")
            print(*(line for line in ended.stdout.splitlines() if line.startswith(f"{name}: ")), flush=True)


if __name__ == "__main__":
    main()
