"""Writes the HTML report of a run or a study."""

from ..engines.clocks import Axis
from ..reports.frame import write_page
from ..reports.run_page import MOST_POINTS, render_report
from ..storage.paths import RunPath
from ..storage.stored import Stored
from ..studies.page import write_study_report
from ..studies.results import Study
from .source import run_or_study


def write_report(run: Stored, out: RunPath | str | None = None, *, axis: Axis | None = None) -> RunPath:
    """Writes the report of a run or a study atomically.

    Arguments:
        run: a `Run` or a `Study`, or its directory or URL.
        out: the file to write; by default `report.html` in that directory.
        axis: the horizontal axis of the curves; see `Outcome.draw_convergence`.

    Returns:
        The path of the file.

    Raises:
        ValueError: the run or study does not have this axis.
        RunDirectoryError: `run` holds no run or study, or the file cannot be written.
        StorageError: the installed packages cannot access the storage of a URL.
    """
    view = run_or_study(run, MOST_POINTS)
    if isinstance(view, Study):
        return write_study_report(view, out, axis=axis)
    return write_page(render_report(view, axis=axis), view.path, out)
