"""The `nashgossip` program: its list of commands, and its handling of signals."""

import os
import sys
from typing import Annotated

import typer

from ...agents.garbage import keep_freed_memory, spare_imported_objects
from ..runs.interruption import interruptible
from .commands.audit import audit
from .commands.bench import bench
from .commands.classify import classify
from .commands.compare import compare
from .commands.conclude import conclude
from .commands.data import data
from .commands.generate import generate
from .commands.listing import list_experiments
from .commands.report import report
from .commands.reproduce import reproduce
from .commands.resume import resume
from .commands.run import run
from .commands.slurm import slurm
from .commands.study import study
from .commands.topology import topology
from .commands.watch import watch
from .terminal import INTERRUPTED, outlive_readers

app = typer.Typer(
    no_args_is_help=True,
    pretty_exceptions_enable=False,
    context_settings={"help_option_names": ["-h", "--help"]},
    help="Simulate networks of generative models that learn from each other's synthetic data.",
)
app.command()(run)
app.command()(resume)
app.command()(conclude)
app.command()(study)
app.command()(reproduce)
app.command()(bench)
app.command(context_settings={"allow_interspersed_args": False})(slurm)
app.command()(report)
app.command()(compare)
app.command()(watch)
app.command()(audit)
app.command()(generate)
app.command()(classify)
app.command("predict", short_help="The same as classify, for classes or amounts.")(classify)
app.command("list")(list_experiments)
app.command()(data)
app.command()(topology)


def main() -> None:
    """Runs the program. The exit status is 0 (success), 1 (the run failed), 2 (invalid input) or 130 (interrupted)."""
    spare_imported_objects()
    keep_freed_memory()
    outlive_readers()
    try:
        with interruptible(saves=False, abandon=lambda: os._exit(INTERRUPTED)) as stop_requested:
            try:
                app()
            except Exception:
                if not stop_requested():
                    raise
                # The signal also reached Ray's processes, and caused this exception.
                typer.echo("error: interrupted", err=True)
                raise SystemExit(INTERRUPTED) from None
    except SystemExit as ended:
        if ended.code != INTERRUPTED:
            raise
        # A normal exit would wait for threads that are still training models, and could crash on half-finished work
        # such as the start of Ray.
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(INTERRUPTED)


def _say_version(asked: bool) -> None:
    if asked:
        from importlib.metadata import version

        typer.echo(f"nashgossip {version('nashgossip')}")
        raise typer.Exit


@app.callback()
def _common(
    version: Annotated[
        bool,
        typer.Option("--version", callback=_say_version, is_eager=True, help="Print the version and exit."),
    ] = False,
) -> None:
    """Declares the options that come before the name of a command."""
