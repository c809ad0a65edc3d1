"""The command `nashgossip report`."""

from typing import Annotated

import typer

from ..options import CurveAxis
from ..terminal import terminal


def report(
    directory: Annotated[
        str, typer.Argument(metavar="RUN", help="Directory or URL of a run or a study, which need not be finished.")
    ],
    out: Annotated[
        str | None,
        typer.Option(
            "--out", "-o", help="File to write. By default, report.html (or story.gif) in the run's directory."
        ),
    ] = None,
    animate: Annotated[
        bool,
        typer.Option("--animate", help="Write an animation (.gif, .webp) of the players' samples instead of a report."),
    ] = False,
    save: Annotated[
        str | None,
        typer.Option(
            metavar="FOLDER",
            help="Also write figures (PDF, SVG, PNG) and tables (CSV, LaTeX) for a paper to this folder.",
        ),
    ] = None,
    axis: CurveAxis = None,
) -> None:
    """Write an HTML report of a run or a study.

    The report is one self-contained file that works offline.
    """
    from ...exports.paper import save_for_paper
    from ...exports.report import write_report
    from ...reports import animation
    from ...storage.paths import run_path
    from ...storage.stored import holds_study
    from ...studies.definition.study_file import StudyError

    with terminal() as term:
        with term.request():
            if animate and holds_study(run_path(directory)):
                raise StudyError(f"{directory} is a study, but --animate is for a run; leave it out, or play a run")
            file = animation.animate(directory, out) if animate else write_report(directory, out, axis=axis)
            saved = [] if save is None else save_for_paper(directory, save, axis=axis)
        term.say(f"{'animation' if animate else 'report'}: {file}")
        if saved:
            term.say(f"for a paper: {', '.join(each.name for each in saved)} in {save}")
