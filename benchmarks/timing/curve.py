"""The CPU time of a run with an accuracy curve of 20 points, relative to the same run without a curve.

    python benchmarks/timing/curve.py [KEY=VALUE ...]

The settings change the experiment `data-or-parameters`, in which the personal networks train continually for 20 moves.
"""

import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

from nashgossip import run_experiment

SETTINGS = ("method=game", "play.time_limit=null", "play.samples=200", "play.moves=20")


def main(settings: Sequence[str]) -> None:
    """Prints both times and their ratio."""
    cpu_seconds([*settings, "play.moves=1", "play.measurements=2"])  # This run pays for imports and for the data.
    without = cpu_seconds([*settings, "play.measurements=2"])
    with_curve = cpu_seconds([*settings, "play.measurements=21"])
    print(f"with a curve {with_curve:.1f} s, without {without:.1f} s, ratio {with_curve / without:.2f}")


def cpu_seconds(settings: Sequence[str]) -> float:
    """Plays and stores one run."""
    with tempfile.TemporaryDirectory() as folder:
        began = time.process_time()
        run_experiment("data-or-parameters", [*SETTINGS, *settings], out=Path(folder) / "run")
        return time.process_time() - began


if __name__ == "__main__":
    main(sys.argv[1:])
