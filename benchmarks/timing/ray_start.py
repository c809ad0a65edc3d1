"""Times the start of a local Ray by nashgossip, and by a plain `ray.init`.

A start lasts from `import ray` until every actor has answered a call. Each start has a new process, and the two kinds
alternate. The CPU time includes all processes of Ray. The plain start runs inside `loopback()` too, so that it contacts
no other host; the difference is therefore what the patches for speed save.

Run: python benchmarks/timing/ray_start.py [--actors N] [--repeats K]
"""

import argparse
import contextlib
import logging
import multiprocessing
import os
import secrets
import statistics
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor

import psutil

from nashgossip.runners import Deployment
from nashgossip.runners.engines.cluster.session import loopback, ray_session

CPUS = 2


@contextlib.contextmanager
def plain_session() -> Iterator[None]:
    """Starts Ray without the patches for speed. Its workers have the same priority as those of nashgossip."""
    os.environ.update(RAY_USAGE_STATS_ENABLED="0", RAY_worker_niceness="0", RAY_AUTH_TOKEN=secrets.token_hex(32))
    import ray

    with loopback():
        ray.init("local", num_cpus=CPUS, include_dashboard=False, logging_level=logging.ERROR)
    try:
        yield
    finally:
        ray.shutdown()


SESSIONS = {"nashgossip": lambda: ray_session(Deployment(address="local", workers=CPUS)), "ray.init": plain_session}


def cpu_seconds() -> float:
    """Returns the CPU time of this process and its descendants."""
    total = 0.0
    for process in (psutil.Process(), *psutil.Process().children(recursive=True)):
        with contextlib.suppress(psutil.NoSuchProcess):
            times = process.cpu_times()
            total += times.user + times.system + times.children_user + times.children_system
    return total


def time_start(kind: str, actors: int) -> tuple[float, float]:
    """Returns the wall-clock seconds and the CPU seconds of one start."""

    class Idle:
        def answer(self) -> None:
            pass

    cpu_before = cpu_seconds()
    began = time.perf_counter()
    with SESSIONS[kind]():
        import ray

        actor_class = ray.remote(num_cpus=0)(Idle)
        handles = [actor_class.remote() for _ in range(actors)]
        ray.get([handle.answer.remote() for handle in handles])
        return time.perf_counter() - began, cpu_seconds() - cpu_before


def main() -> None:
    """Prints the median and the range of the times."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--actors", type=int, default=4)
    parser.add_argument("--repeats", type=int, default=5)
    options = parser.parse_args()

    times: dict[str, list[tuple[float, float]]] = {kind: [] for kind in SESSIONS}
    for _ in range(options.repeats):
        for kind in SESSIONS:
            with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
                times[kind].append(process.submit(time_start, kind, options.actors).result())
    for kind, starts in times.items():
        wall, cpu = zip(*starts, strict=True)
        spread = f"{min(wall):.2f} to {max(wall):.2f}"
        print(f"{kind:10} {statistics.median(wall):.2f} s ({spread}), {statistics.median(cpu):.2f} CPU s")


if __name__ == "__main__":
    main()
