"""The command `nashgossip list`."""

import json
import shutil
import sys
import textwrap

import typer

from ..catalogue import catalogue
from ..options import AsJson

_INDENT = 30
"""The column at which descriptions begin."""


def list_experiments(as_json: AsJson = False) -> None:
    """List the built-in experiments and studies by purpose."""
    if as_json:
        typer.echo(json.dumps({"groups": catalogue()}))
        return
    # In a pipe, each entry stays on one line, so that grep finds all of it.
    width = max(shutil.get_terminal_size((sys.maxsize, 0)).columns, 2 * _INDENT)
    for group in catalogue():
        typer.secho(group["purpose"], bold=True)
        for command, entries in (("run", group["experiments"]), ("study", group["studies"])):
            for name, description in entries.items():
                start = f"  {command} {name} ".ljust(_INDENT)
                typer.echo(textwrap.fill(description, width, initial_indent=start, subsequent_indent=" " * _INDENT))
        typer.echo()
    typer.echo("Each entry is a command. Start with: nashgossip run ring")
