"""The command `nashgossip data`."""

import json
import sys
from typing import Annotated

import typer

from ..data_options import Dropped, Group, Label, Player, data_keys
from ..options import (
    AsJson,
    Settings,
    Trusted,
    built_in,
    overrides,
)
from ..terminal import terminal


def data(
    source: Annotated[
        str,
        typer.Argument(
            help="A table, a folder of images or texts, a built-in experiment, a YAML file, or a run.",
            autocompletion=built_in("experiments"),
        ),
    ],
    label: Label = None,
    player: Player = None,
    drop: Dropped = None,
    group: Group = None,
    settings: Settings = None,
    as_json: AsJson = False,
    modules: Trusted = None,
    draft: Annotated[
        bool, typer.Option("--draft-schema", help="Print a draft of the table's schema as YAML, for you to review.")
    ] = False,
) -> None:
    """Show how a data set is parsed and split among the players.

    The output lists column types, omitted columns and row counts. No rows are printed, and no model is trained.
    """
    from ....games.data.sources.parsed import parsing_once
    from ...experiments.schema_draft import draft_schema
    from ..data_sources import view_source
    from ..output.data import data_parts

    changes = overrides(settings, data_keys(label, player, drop, group))
    output = sys.stdout
    with terminal(as_json=as_json) as term:
        with term.request(), parsing_once():
            view = view_source(source, changes, for_schema=draft)
            text = draft_schema(view) if draft else None
        if text is None:
            term.answer(view.as_json(), data_parts(view))
        else:  # bypass the console, which would wrap and style the text
            typer.echo(json.dumps({"schema": text}) if as_json else text.encode(), file=output)
