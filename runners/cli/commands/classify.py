"""The command `nashgossip classify`, which is also called `predict`."""

from contextlib import ExitStack
from pathlib import Path
from typing import Annotated, Any, cast

import typer

from ..options import Directory, Trusted
from ..terminal import terminal

_SHOWN = 3
"""The number of classes that are printed for each row."""

_POPULATIONS = {"own": "its own population (--population own)", "all": "the overall population (--population all)"}


def classify(
    directory: Directory,
    files: Annotated[list[Path], typer.Argument(help="Recordings, images, texts, folders, tables or .npz files.")],
    player: Annotated[str, typer.Option(help="Player whose model labels the files.")],
    variable: Annotated[str | None, typer.Option(help="Variable that the files become. Others may be missing.")] = None,
    out: Annotated[
        Path | None, typer.Option(help="CSV file to write, with predictions and class probabilities.")
    ] = None,
    modules: Trusted = None,
    population: Annotated[
        str | None,
        typer.Option(
            metavar="own|all", help="Population that the rows come from (the run's cares_about, or else all)."
        ),
    ] = None,
) -> None:
    """Label new files with the trained model of a player.

    Prints the three most probable classes of each file or row, or its numeric target.

    A personal model is used if the player has one.
    """
    from ...experiments.files.overwriting import replacing_own
    from ...runs.trained.classify import classify as predictions_of
    from ...storage.export import write_table
    from ...storage.paths import run_path

    with terminal() as term:
        with term.request(), ExitStack() as stack:
            if out is not None:
                if out.suffix.lower() != ".csv":
                    raise ValueError(f"--out is {out}, expected a .csv file that is not among the inputs")
                stack.enter_context(replacing_own("table of predictions", [out], run_path(directory), inputs=files))
            frame = predictions_of(
                directory, files, player=player, variable=variable, with_class=True, population=cast("Any", population)
            )
            if out is not None:
                frame.insert(0, "row", frame.index, allow_duplicates=True)
                write_table(out, [frame])
        target = frame.attrs["target"]
        action = "classified" if target is None else f"{target} predicted"
        assumed = _POPULATIONS[frame.attrs["population"]]
        term.say(f"{action} by the {frame.attrs['model']} of player {player}, for {assumed}")
        if out is not None:
            term.say(f"{len(frame):,} rows: {out}")
            return
        if target is not None:
            for name, value in frame[target].items():
                term.answer({}, [f"{name}: {value:.8g}"])
            return
        for (name, row), label in zip(frame.iloc[:, 1:].iterrows(), frame.iloc[:, 0], strict=True):
            likely = ", ".join(f"{word} ({share:.3f})" for word, share in row.nlargest(_SHOWN).items())
            decision = "" if label == row.idxmax() else f"; classified as {label}"
            term.answer({}, [f"{name}: {likely}{decision}"])
