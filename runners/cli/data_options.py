"""The options with which `nashgossip run` and `nashgossip data` name the roles of columns."""

from collections.abc import Sequence
from typing import Annotated, Any

import typer

Label = Annotated[str | None, typer.Option(metavar="COLUMN", help="Column to predict: a class or an amount.")]
Player = Annotated[str | None, typer.Option(metavar="COLUMN", help="Column that assigns each row to a player.")]
Group = Annotated[
    str | None,
    typer.Option(metavar="COLUMN", help="Column of patients, speakers or other groups, whose rows no split separates."),
]
Dropped = Annotated[list[str] | None, typer.Option(metavar="COLUMN", help="Column to leave out. Repeatable.")]


def data_keys(label: str | None, player: str | None, drop: Sequence[str] | None, group: str | None) -> dict[str, Any]:
    """Maps the options to the experiment keys that they override."""
    return {"data.label": label, "data.player": player, "data.drop": drop or None, "data.group": group}
