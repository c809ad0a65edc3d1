"""The command `nashgossip compare`."""

from typing import Annotated

import typer

from ..options import AsJson, CurveAxis
from ..terminal import terminal


def compare(
    runs: Annotated[
        list[str], typer.Argument(metavar="RUN RUN…", help="Directories or URLs of two or more finished runs.")
    ],
    out: Annotated[
        str | None, typer.Option("--out", "-o", help="Output directory. By default, a new directory in runs/.")
    ] = None,
    axis: CurveAxis = None,
    as_json: AsJson = False,
) -> None:
    """Compare finished runs in a table, plots and an HTML report.

    Runs that differ only in their seed are treated as replicates of one setting.
    """
    from ...studies.compare import compare as side_by_side
    from ...studies.figures import draw_study
    from ...studies.page import write_study_report
    from ..output.study import study_table

    with terminal(as_json=as_json) as term:
        with term.request():
            comparison = side_by_side(runs, out=out, axis=axis)
            files = [*draw_study(comparison), write_study_report(comparison)]
        term.answer(comparison.summary(), [study_table(comparison, term.width)])
        term.say(f"written to {comparison.path}: {', '.join(file.name for file in files)}, points.parquet")
