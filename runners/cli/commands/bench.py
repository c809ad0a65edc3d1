"""The command `nashgossip bench`."""

from pathlib import Path
from typing import Annotated

import typer

from ..options import AsJson, Jobs
from ..terminal import INTERRUPTED, terminal


def bench(
    tasks: Annotated[
        list[str] | None, typer.Option("--task", metavar="NAME", help="Play only this task. May be repeated.")
    ] = None,
    method: Annotated[
        Path | None,
        typer.Option(metavar="FILE", help="Run this Python file, and play its METHOD beside the recorded results."),
    ] = None,
    against: Annotated[
        Path | None, typer.Option(metavar="FILE", help="A results.json to show in place of the recorded results.")
    ] = None,
    jobs: Jobs = None,
    out: Annotated[
        Path | None, typer.Option("--out", "-o", help="The output directory. An unfinished benchmark in it is resumed.")
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Run the benchmark, which compares the game, local training, parameter averaging, forwarding or your own method.

    The default tasks are two-classes, dirichlet, modalities, districts, privacy, poisoning and slow-ring.
    The task niid-bench takes hours, and runs only by name. See docs/results/benchmark.md.
    """
    from ...bench.outputs import warnings_of
    from ...bench.run import run_benchmark
    from ...runs.showing.progress import ProgressDisplay
    from ..bench import benchmark_parts

    with terminal(as_json=as_json) as term:
        try:
            with term.request(), ProgressDisplay(term.console) as progress:
                results, folder = run_benchmark(
                    tasks or (), method=method, against=against, out=out, jobs=jobs, on_progress=progress
                )
        except KeyboardInterrupt as error:
            term.fail(f"interrupted; {str(error) or 'nothing was played'}", INTERRUPTED)
        term.answer(results.model_dump(mode="json"), benchmark_parts(results))
        for warning in warnings_of(results):
            term.say(f"warning: {warning}", "yellow")
        term.say(f"written to {folder} after {results.about['seconds']} s: table.csv, report.html, results.json")
    own = [row for row in results.rows if method is None or row.method == method.stem]
    if not own or any(row.failed for row in own):
        raise typer.Exit(1)
