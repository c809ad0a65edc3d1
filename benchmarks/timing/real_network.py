"""Time to a given error on Ray with limited bandwidth, beside the time that the virtual engine simulates.

Three hosts are network namespaces of this machine, with one player each. A token bucket (`tc tbf`) limits what each
host sends. Nothing is fitted to the limited runs. The simulated uplink is the nominal rate less the headers of TCP, and
the latency is the length of the bucket's queue. The compute time is the pause of the Poisson clocks or, in rounds, the
round time on Ray without a limit. Ray delivers the first messages before it starts the clocks, and so does the
simulation.

It needs root, iproute2 and util-linux, and takes about ten minutes.
"""

import sys
import tempfile
from collections.abc import Hashable
from dataclasses import replace
from pathlib import Path

import numpy as np
import yaml

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from nashgossip.runners import Duration, load_experiment, read_records
from nashgossip.runners.experiments.prepare import prepare
from tests.three_hosts import ADDRESSES, ThreeHosts

RATE, SEEDS, FRACTION = 10.0, range(3), 0.05
QUEUE_MS, PAYLOAD_SHARE, MESSAGE_BYTES = 20, 1448 / 1514, 1000 * 32 * 8
EXPERIMENT = {
    "name": "three-hosts",
    "topology": {"generator": "complete", "arguments": {"n": 3}},
    "alpha": {"self_weight": 0.1},
    "gossip": {"sampling": "stratified"},  # The noise floor is then far below the target.
    "model": {"family": "gaussian", "dimension": 32, "start": "reference"},
    "play": {"samples": 1000, "measure": 0, "baseline": False},
}
MOVES = {("synchronous", 8): 36, ("synchronous", 32): 36, ("asynchronous", 8): 380, ("asynchronous", 32): 150}
"""The length of a run for each mode and each limit in Mbit/s."""


def time_to_target(times: list[float], errors: list[float]) -> float:
    """Returns the time at which the error falls to `FRACTION` of its first value, by log-linear interpolation."""
    logs = np.log(np.divide(errors, errors[0] * FRACTION))
    k = int(np.argmax(logs <= 0))
    return float(np.interp(0.0, [logs[k], logs[k - 1]], [times[k], times[k - 1]])) if k else np.nan


def on_ray(hosts: ThreeHosts, file: Path, mode: str, moves: int, seed: int) -> tuple[list[float], list[float]]:
    """Plays on the three hosts, and returns the wall-clock time and the error of each record."""
    settings = [f"seed={seed}", f"play.mode={mode}", f"play.moves={moves}", "play.checkpoint_seconds=1000"]
    settings += ["cluster.players_per_actor=1", "cluster.cpus=1", "cluster.placement=spread"]
    settings += [f"play.rate={RATE}", "play.every=0.25"] if mode == "asynchronous" else []
    out = Path(tempfile.mkdtemp(dir=file.parent)) / "run"
    command = [sys.executable, "-m", "nashgossip.runners", "run", str(file), "--runner=ray", f"--out={out}"]
    status, text = hosts.told(1, *command, f"--address={ADDRESSES[1]}:6379", *(f"--set={one}" for one in settings))
    if status:
        raise RuntimeError(text)
    records = read_records(out / "records", "run")
    return records["seconds"].to_pylist(), records["error_rms"].to_pylist()


def simulated(file: Path, mode: str, moves: int, seed: int, limit: int, round_time: float) -> float:
    """Returns the simulated time to the target."""
    compute = round_time if mode == "synchronous" else f"{{kind: exponential, mean: {1 / RATE}}}"
    settings = [f"seed={seed}", "play.runner=virtual", f"play.mode={mode}", f"play.moves={moves}"]
    settings += [f"network.compute={compute}", f"network.uplink={limit * 1e6 / 8 * PAYLOAD_SHARE}"]
    settings += [f"network.latency={QUEUE_MS / 1000}"]
    prepared = prepare(load_experiment(str(file), settings))
    network = prepared.options["network"]
    if mode == "asynchronous":
        introduction = 2 * MESSAGE_BYTES / network.uplink + network.link.latency.mean

        def pause(sender: Hashable, receiver: Hashable, time: float, rng: np.random.Generator, turn: int) -> float:
            return rng.exponential(1 / RATE) + (0.0 if turn else introduction)

        network = replace(network, compute=Duration(pause, mean=1 / RATE), read_at="end")
    steps = list(prepared.playthrough(network=network))
    return time_to_target([step.observed.simulated_time for step in steps], [step.record.error_rms for step in steps])


def set_limit(hosts: ThreeHosts, limit: int) -> None:
    """Limits what each host sends, in Mbit/s."""
    for host in ADDRESSES:
        device = "bridge0" if host == 1 else "eth0"
        command = f"tc qdisc replace dev {device} root tbf rate {limit}mbit burst 16kb latency {QUEUE_MS}ms"
        status, text = hosts.told(host, *command.split())
        if status:
            raise RuntimeError(text)


def main() -> None:
    """Prints the mean times over the seeds, with their ranges."""
    with ThreeHosts() as hosts, tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "three-hosts.yaml"
        file.write_text(yaml.safe_dump(EXPERIMENT), "utf-8")
        round_time = float(np.median(np.diff(on_ray(hosts, file, "synchronous", 60, 0)[0])))
        print(f"a round without a limit takes {round_time * 1e3:.0f} ms", flush=True)
        for (mode, limit), moves in MOVES.items():
            set_limit(hosts, limit)
            real = np.array([time_to_target(*on_ray(hosts, file, mode, moves, seed)) for seed in SEEDS])
            model = np.array([simulated(file, mode, moves, seed, limit, round_time) for seed in SEEDS])
            texts = [f"{times.mean():.2f} s ({times.min():.2f} to {times.max():.2f})" for times in (real, model)]
            ratio = model.mean() / real.mean()
            print(f"{mode}, {limit} Mbit/s: Ray {texts[0]}, simulated {texts[1]}, ratio {ratio:.2f}", flush=True)


if __name__ == "__main__":
    main()
