"""The command `nashgossip list`."""

import json
import shutil
import sys
import textwrap
from typing import Annotated

import typer

from ..catalogue import catalogue
from ..options import AsJson

_INDENT = 30
"""The column at which descriptions begin."""


def list_experiments(
    complete: Annotated[bool, typer.Option("--all", help="List all of them, as --json does.")] = False,
    as_json: AsJson = False,
) -> None:
    """List the main built-in experiments and studies by purpose."""
    if as_json:
        typer.echo(json.dumps({"groups": catalogue(complete=True)}))
        return
    # In a pipe, each entry stays on one line, so that grep finds all of it.
    width = max(shutil.get_terminal_size((sys.maxsize, 0)).columns, 2 * _INDENT)
    for group in catalogue(complete=complete):
        typer.secho(group["purpose"], bold=True)
        for command, entries in (("run", group["experiments"]), ("study", group["studies"])):
            for name, description in entries.items():
                start = f"  {command} {name} ".ljust(_INDENT)
                typer.echo(textwrap.fill(description, width, initial_indent=start, subsequent_indent=" " * _INDENT))
        typer.echo()
    typer.echo("Each entry is a command. Start with: nashgossip run ring")
    if not complete:
        typer.echo("For all experiments and studies: nashgossip list --all")
