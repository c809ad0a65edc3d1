"""The command `nashgossip generate`."""

from pathlib import Path
from typing import Annotated

import typer

from ....topology._support.phrases import counted
from ..options import Directory, Trusted
from ..terminal import terminal


def generate(
    directory: Directory,
    out: Annotated[
        Path,
        typer.Option(help="Output file (.csv, .tsv, .xlsx, .parquet, .jsonl, .npz), or a folder for images or texts."),
    ],
    player: Annotated[
        str | None, typer.Option(help="Player whose model generates the rows. By default, all players.")
    ] = None,
    rows: Annotated[int, typer.Option(min=1, help="Number of rows to generate per player.")] = 1000,
    seed: Annotated[int, typer.Option(min=0, help="Random seed. The same seed gives the same rows.")] = 0,
    modules: Trusted = None,
    given: Annotated[
        list[str] | None,
        typer.Option(metavar="COLUMN=VALUE", help="Generate only rows with this value in this column. Repeatable."),
    ] = None,
    fill_gaps: Annotated[
        bool, typer.Option("--fill-gaps", help="Fill in cells that would otherwise be missing values.")
    ] = False,
    personal: Annotated[
        bool, typer.Option("--personal", help="Use the personal models, which no privacy budget covers.")
    ] = False,
) -> None:
    """Generate synthetic data from the trained models of a run.

    Tables have the columns, categories and units of the original table. The private data is not needed.
    """
    from ...runs.trained.generate import generate as rows_of

    with terminal() as term:
        with term.request():
            cells = dict(one.split("=", 1) for one in given or () if "=" in one)
            if len(cells) < len(given or ()):
                raise ValueError(f"--given is {' '.join(given or ())!r}, expected COLUMN=VALUE, once for each column")
            synthetic = rows_of(
                directory, player, rows=rows, seed=seed, given=cells, fill_gaps=fill_gaps, personal=personal
            )
            synthetic.write(out)
        for note in synthetic.notes:
            term.say(note)
        term.say(f"{rows:,} rows of each of {counted(len(synthetic.batches), 'player')}: {out}")
