"""Figures and tables of a run or a study as files for a paper."""

from typing import Any

from matplotlib.text import Text

from ..evaluation.outcome import PLAYER_COLUMNS
from ..evaluation.pictures import Picture
from ..reports import figures as run_figures
from ..runs.run import Run, read_run
from ..storage.paths import RunPath, run_path, write_whole
from .figures import draw_figure
from .measures import axis_title
from .results import MAIN_COLUMNS, mean_words, read_study

_COLUMN, _PAGE = 3.35, 6.9
"""Inches of one column of a paper, and of two."""

_LETTERS = 7.0
"""Points of the largest letters in a figure."""


_MOST = 8
"""Columns of a table in LaTeX."""


def save_for_paper(source: RunPath | str | Run, folder: RunPath | str) -> list[RunPath]:
    """Writes every figure as PDF, SVG and PNG, a column of a paper wide or two, and every table as CSV and LaTeX.

    Arguments:
        source: the directory or URL of a run or a study, or a run that was read.
        folder: where the files go; it is made if it is not there.

    Returns:
        The files written.

    Raises:
        ValueError: it is no such directory.
    """
    import pandas as pd

    figures: dict[str, Picture | None]
    tables: dict[str, tuple[Any, Any]]  # all figures, and those that fit into a paper
    if not isinstance(source, Run) and (run_path(source) / "study.yaml").is_file():
        study = read_study(source)
        figures = {name: draw_figure(study, name) for name in study.figures}
        points = study.points.to_pylist()
        shown = [name for name in (*study.varied, *MAIN_COLUMNS) if any(row.get(name) is not None for row in points)]
        shown = shown[: max(_MOST, len(study.varied))]
        words = pd.DataFrame([[mean_words(row, name) for name in shown] for row in points], columns=shown)
        tables = {"points": (study.frame("points"), words.rename(columns=axis_title))}
    else:
        run = source if isinstance(source, Run) else read_run(source)
        figures = {
            "convergence": run_figures.draw_convergence(run),
            "measurements": run_figures.draw_measurements(run),
            "mixtures": run_figures.draw_mixtures(run),
            "influence": run_figures.draw_influence(run),
            "resemblance": run_figures.draw_resemblance(run),
        }
        frame = run.frame("outcome").dropna(axis="columns", how="all") if run.ended else pd.DataFrame()
        meanings = {column.name: column.meaning for column in PLAYER_COLUMNS}
        numbers = [name for name in frame if name == "player" or frame[name].dtype.kind in "if"][:_MOST]
        tables = {"players": (frame, frame[numbers].rename(columns=meanings))} if run.ended else {}
    where, written = run_path(folder), list[RunPath]()
    where.mkdir(parents=True, exist_ok=True)
    for name, figure in figures.items():
        if figure is not None:
            _fit(figure)
            written += run_figures.save_figure(figure, where, name, ["pdf", "svg", "png"], dpi=300)
    for name, (everything, excerpt) in tables.items():
        csv, latex = where / f"{name}.csv", where / f"{name}.tex"
        write_whole(csv, everything.dropna(axis="columns", how="all").to_csv(index=False).encode())
        write_whole(latex, excerpt.to_latex(index=False, escape=True, float_format="%.4g", na_rep="–").encode())
        written += [csv, latex]
    return written


def _fit(figure: Picture) -> None:
    """Makes a figure as wide as one column, or as two where panels stand side by side, with letters of 7 points."""
    width, height = figure.get_size_inches()
    wide = _PAGE if len({round(panel.get_position().x0, 2) for panel in figure.axes}) > 1 else _COLUMN
    figure.set_size_inches(wide, height * wide / width)
    largest = max((float(text.get_fontsize()) for text in figure.findobj(Text) if text.get_text()), default=_LETTERS)
    for text in figure.findobj(Text):
        size = float(text.get_fontsize())
        text.set_fontsize(max(5.0, min(size, _LETTERS * size / largest + 1.0)))
