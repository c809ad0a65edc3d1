"""Runs a command on the first of three simulated hosts, which form a Ray cluster.

    python tests/tools/on_three_hosts.py --cpus 2 python benchmarks/timing/scale.py ray --players 1000

The command runs in the current directory with RAY_ADDRESS set, and its exit status is returned. The hosts share the
cores, memory and files of this machine, have no route to the outside, and end with this script. Ray's processes are not
descendants of the command. The script needs root, iproute2 and util-linux.
"""

import argparse
import subprocess
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parents[2]))

from tests.three_hosts import ADDRESSES, SETTINGS, ThreeHosts


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cpus", type=int, default=1, help="the CPUs that each host offers (1)")
    parser.add_argument("--store-mb", type=int, default=500, help="the object store of each host (500)")
    parser.add_argument("--timeout", type=float, default=3600, help="the time limit of the command in seconds (3600)")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    if not options.command:
        parser.error("expected a command")
    # With the short health checks of the tests, a busy host would count as dead.
    settings = {name: value for name, value in SETTINGS.items() if "health_check" not in name}
    place = ["env", f"--chdir={Path.cwd()}", f"RAY_ADDRESS={ADDRESSES[1]}:6379"]
    try:
        with ThreeHosts(cpus=options.cpus, store=options.store_mb * 10**6, settings=settings) as hosts:
            return hosts.run(1, *place, *options.command).wait(options.timeout)
    except (pytest.skip.Exception, subprocess.TimeoutExpired) as error:
        sys.exit(f"error: {error}")


if __name__ == "__main__":
    sys.exit(main())
