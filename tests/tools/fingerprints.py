"""Plays small experiments with fixed seeds and prints a hash of what each left: equal lines, equal results.

    python tests/tools/fingerprints.py >before     # then change the code
    python tests/tools/fingerprints.py | diff before -

A line holds the name of a case, a hash of its summary, one of its records, and one of the players' last states where
the case is played from Python. Wall-clock seconds are left out of all three.
"""

import argparse
import hashlib
import json
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow.parquet as pq

CASES = {
    "ring rounds": "ring --runner rounds --set moves=60",
    "digits rounds": "digits --runner rounds --set moves=30 --set play.samples=100",
    "digits ray": "digits --runner ray --set play.mode=synchronous --set moves=12 --set play.samples=100",
    "digits virtual": "digits --runner virtual --set moves=12 --set play.samples=100",
    "two-anchors rounds": "two-anchors --runner rounds --set moves=60",
    "delay virtual": "delay --set moves=40",
    "loss virtual": "loss --set moves=40",
    "churn virtual": "churn --set moves=40",
    "elastic virtual": "elastic --set moves=160",
    "rewiring virtual": "rewiring --set moves=40",
    "one-neighbour virtual": "one-neighbour --set moves=40",
    "fresh virtual": "fresh --set moves=40",
    "decreasing-step rounds": "decreasing-step --runner rounds --set moves=60",
    "poisoned rounds": "poisoned --runner rounds --set moves=40",
    "defences rounds": "poisoned --runner rounds --set moves=20 --set defence.clip=0.1 --set defence.screen.limit=0.2",
    "private rounds": "private --runner rounds --set moves=40 --set privacy.secret=false",
    "tables rounds": "tables --set moves=60 --set play.samples=200",
    "hospitals rounds": "hospitals --set moves=20 --set play.samples=200 --set play.measure=500 --set measurements=3",
    "fleet": "fleet --set topology.arguments.n=2000 --set moves=30",
    "fleet on clocks": "fleet --set topology.arguments.n=2000 --set moves=30 --set play.mode=asynchronous",
    "hvae rounds": "digits-hvae --runner rounds --set moves=2 --set play.samples=50 --set play.measure=100",
}

EXCHANGES = ("data", "d-psgd", "gossip-learning", "push-sum", {"kind": "fedavg", "options": {"fraction": 0.5}})


def main() -> None:
    """Prints a line for each case."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", help="names of cases, or parts of them; all by default")
    wanted = parser.parse_args().cases
    for name, arguments in CASES.items():
        if not wanted or any(part in name for part in wanted):
            print(f"{name:<24}", *played_by_command(arguments.split()), flush=True)
    for runner in ("rounds", "virtual", "ray"):
        name = f"states {runner}"
        if not wanted or any(part in name for part in wanted):
            print(f"{name:<24}", *played_from_python(runner), flush=True)
    for exchange in EXCHANGES:
        for personal in ("same", "mlp"):
            name = f"{exchange if isinstance(exchange, str) else exchange['kind']} {personal}"
            if not wanted or any(part in name for part in wanted):
                print(f"{name:<24}", *played_on_a_poor_network(exchange, personal), flush=True)


def played_by_command(arguments: list[str]) -> tuple[str, str]:
    """Hashes of the summary and of the records that `nashgossip run` leaves."""
    with tempfile.TemporaryDirectory() as folder:
        run = Path(folder) / "run"
        command = [sys.executable, "-m", "nashgossip.runners", "run", *arguments, "--seed", "5", "--json"]
        done = subprocess.run([*command, "--out", str(run)], capture_output=True, text=True, check=False)
        if done.returncode:
            return "failed", done.stderr.strip().splitlines()[-1]
        summary = json.loads(done.stdout)
        records: dict[str, list[Any]] = {}
        for file in sorted((run / "records").glob("*.parquet")):
            table = pq.read_table(file)  # type: ignore[no-untyped-call]
            columns = records.setdefault(file.name.split("-")[0].removesuffix(".parquet"), [])
            columns.extend(table.select([c for c in sorted(table.column_names) if c != "seconds"]).to_pylist())
        return digest({k: v for k, v in summary.items() if k != "seconds"}), digest(records)


def played_from_python(runner: str) -> tuple[str, str]:
    """Hashes of the summary and of the players' last states, of Gaussian players on a small world."""
    from nashgossip.games import Game, Gaussian, PlayerSpec
    from nashgossip.runners import play
    from nashgossip.topology import attach_alpha, generate_graph

    G = attach_alpha(generate_graph("small_world", n=8, k=4, p=0.2, seed=1), self_weight=0.3)
    family = Gaussian((3,))
    data = {i: family.sample(np.full(3, float(i)), 100, np.random.default_rng(i)) for i in G}
    game = Game(G, {i: PlayerSpec(family=family, data=data[i], samples=50) for i in G})
    options = {"mode": "synchronous"} if runner == "ray" else {}
    outcome = play(game, runner, seed=5, moves=20, keep_states=True, **options)
    summary = {k: v for k, v in outcome.summary().items() if k != "seconds"}
    states = {str(player): state for player, state in outcome.states.items()}
    return digest(summary), digest(states)


def played_on_a_poor_network(exchange: Any, personal: str) -> tuple[str, str, str]:
    """Hashes of the checkpoints, of what an audit sees and of the personal models, with losses and an attacker."""
    from nashgossip.agents.personal.training import train_personal
    from nashgossip.games import ClassConditional, Game, Gaussian, PlayerSpec
    from nashgossip.games.adversaries import SignFlipper
    from nashgossip.runners import Churn, Duration, Link, Network, virtual
    from nashgossip.topology import attach_alpha, generate_graph

    G = attach_alpha(generate_graph("ring", n=5), self_weight=0.3)
    family = ClassConditional(3, Gaussian((3,)), label="c")
    rng = np.random.default_rng(0)
    specs = {}
    for i in G:
        classes = rng.integers(3, size=20 + 5 * i)
        rows = family.space.batch({"c": classes, "x": 2 * np.eye(3)[classes] + rng.normal(size=(len(classes), 3))})
        attack = SignFlipper() if i == 3 else None
        specs[i] = PlayerSpec(family, data=rows, smoothing=1.0, personal=personal, exchange=exchange, conduct=attack)
    game = Game(G, specs)
    network = Network(
        Duration("exponential", 1.0), link=Link(latency=0.3, loss=0.1), churn=Churn(6, 1), example_time=1e-3
    )
    mode = "synchronous" if game.exchange is not None and game.exchange.has_server else "asynchronous"
    checkpoints = []
    audited = []
    players = {}

    def save(simulation: Any) -> None:
        checkpoints.append(digest({**simulation.state(), "seconds": 0}))
        players.update(simulation.players)

    def audit(*delivery: Any) -> None:
        audited.append(delivery)

    list(virtual(game, seed=5, moves=10, network=network, mode=mode, on_observation=save, on_delivery=audit))
    seen = [(sender, receiver, message.state()) for sender, receiver, message in audited]
    return digest(checkpoints), digest(seen), digest(train_personal(players[0]).state())


def digest(value: Any) -> str:
    """A short hash of plain values and arrays; numbers count to their last bit."""
    return hashlib.sha256(json.dumps(value, sort_keys=True, default=_plain).encode()).hexdigest()[:16]


def _plain(value: Any) -> Any:
    if isinstance(value, np.ndarray | np.generic):
        return value.tolist()
    if hasattr(value, "items"):
        return {str(key): inner for key, inner in value.items()}
    return repr(value)


if __name__ == "__main__":
    main()
