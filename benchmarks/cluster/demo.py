"""Times the command of `make demo` beside the experiment `demo`, or repeats it and compares the results.

    python benchmarks/cluster/demo.py times       # on an idle machine
    python benchmarks/cluster/demo.py verdicts    # two runs at a time, so that each is the other's load

`verdicts` fails unless all summaries are equal, apart from their wall-clock times.
"""

import json
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from time import perf_counter
from typing import Any

import typer

DEMO = "mixed-models --report"
app = typer.Typer(help=__doc__)


@app.command()
def times(runs: int = 3) -> None:
    """Plays both experiments in turn."""
    for arguments in ["demo", DEMO] * runs:
        _play(arguments)


@app.command()
def verdicts(runs: int = 10, at_once: int = 2) -> None:
    """Plays the demo repeatedly under load."""
    with ThreadPoolExecutor(at_once) as pool:
        summaries = list(pool.map(_play, [DEMO] * runs))
    equal = summaries.count(summaries[0])
    print(f"{equal} of {runs} summaries equal the first")
    sys.exit(equal < runs)


def _play(arguments: str) -> dict[str, Any]:
    command = [sys.executable, "-m", "nashgossip.runners", "run", *arguments.split(), "--json"]
    with tempfile.TemporaryDirectory() as folder:
        start = perf_counter()
        summary = json.loads(subprocess.check_output(command, cwd=folder))
        seconds = perf_counter() - start
    print(f"{arguments}: {seconds:.1f} s, {summary['outcome']} at {summary['equilibrium_error']['rms']}", flush=True)
    del summary["seconds"]
    return summary


if __name__ == "__main__":
    app()
