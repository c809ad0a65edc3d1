"""Exports the figures and tables of a run or a study for a paper."""

import logging
from dataclasses import replace
from typing import Any

from ..answers.columns import PLAYER_COLUMNS
from ..answers.pictures import Picture
from ..engines.clocks import Axis
from ..experiments.files.overwriting import replacing_own
from ..reports.figures import save_figure
from ..reports.plots.convergence import draw_convergence
from ..reports.plots.curves import draw_consensus, draw_measurements
from ..reports.plots.gains import draw_gains
from ..reports.plots.matrices import draw_influence, draw_resemblance
from ..reports.plots.mixtures import draw_mixtures
from ..reports.plots.weights import draw_weights
from ..runs.run import Run
from ..scoring.player_scores import population_columns
from ..storage.atomic import write_whole
from ..storage.export import write_table
from ..storage.paths import RunPath, run_path
from ..storage.stored import Stored
from ..studies.columns.clock_columns import RATES
from ..studies.columns.notes import as_sentence, rows_of_gains
from ..studies.columns.titles import Titles
from ..studies.figures import draw_figure
from ..studies.page import along_axis
from ..studies.plots.printing import PAGE, fit_for_print
from ..studies.results import MAIN_COLUMNS, Study, leading_columns
from ..studies.table_texts import TableTexts
from .latex import fitting_columns, write_latex
from .source import run_or_study

_MOST_PLAYERS = 50
"""The maximum number of players in a LaTeX table. More do not fit on a page."""

_FIGURE_KINDS = ("pdf", "svg", "png")

_LATEX_NOTES = {
    "points": "Needs booktabs. Each row is a setting, with means +- standard errors over seeds. See also points.csv.",
    "players": f"Needs booktabs. Up to {_MOST_PLAYERS} players at the end of the run. See also players.csv.",
}

_FIRST_RESULTS = 3
"""The number of results before the columns that name the methods: the score, training alone and the bytes."""

_Material = tuple[dict[str, Picture | None], dict[str, tuple[Any, Any, str]]]
"""The material that is exported for a paper: a mapping of figures by name, and a mapping of tables by name.

Each table is a pandas frame for CSV, an excerpt for LaTeX, and the comment above that excerpt.
"""


def save_for_paper(source: Stored, folder: RunPath | str, *, axis: Axis | None = None) -> list[RunPath]:
    """Exports every figure as PDF, SVG and PNG, and every table as CSV and LaTeX.

    Each figure has the width of one or two columns of a paper. A CSV file has the whole table, and a LaTeX file has
    the main columns that fit across a page. Text is escaped so that it cannot become a spreadsheet formula or a LaTeX
    command.

    The figures of a study are exported without the notes below their axes. `captions.txt` has a caption for each, which
    includes these notes.

    Arguments:
        source: a `Run` or a `Study`, or its directory or URL.
        folder: the output folder, which is created if necessary.
        axis: the horizontal axis of curves; see `compare`.

    Returns:
        The paths of the written files.

    Raises:
        ValueError: `source` is not the directory of a run or a study, or a file exists that is no earlier export.
            Nothing is written then.
    """
    found = run_or_study(source)
    figures, tables = _of_run(found, axis) if isinstance(found, Run) else _of_study(along_axis(found, axis))
    where, written = run_path(folder), list[RunPath]()
    drawn = {name: figure for name, figure in figures.items() if figure is not None}
    has_captions = isinstance(found, Study) and bool(drawn)
    names = [f"{name}.{kind}" for name in drawn for kind in _FIGURE_KINDS]
    names += [f"{name}.{kind}" for name in tables for kind in ("csv", "tex")]
    if has_captions:
        names.append("captions.txt")
    own = [f"{name}.{kind}" for name in drawn for kind in ("png", "svg")]

    with replacing_own("export", [where / name for name in names], found.path, own=own):
        where.mkdir(parents=True, exist_ok=True)
        for name, figure in drawn.items():
            fit_for_print(figure)
            written += save_figure(figure, where, name, _FIGURE_KINDS, dpi=300)
        if has_captions:
            captions = [f"{name}: {figure.axes[0].get_label()}\n" for name, figure in drawn.items()]
            written.append(where / "captions.txt")
            write_whole(written[-1], "".join(captions).encode("utf-8", "replace"))
        for name, (everything, excerpt, comment) in tables.items():
            csv, latex = where / f"{name}.csv", where / f"{name}.tex"
            write_table(csv, [everything.dropna(axis="columns", how="all")])
            write_latex(latex, excerpt, comment)
            written += [csv, latex]
    return written


def _of_study(study: Study) -> _Material:
    import pandas as pd  # slow to import

    figures = {name: draw_figure(study, name, note=False) for name in study.figures}
    for name in (name for name, figure in figures.items() if figure is None and name in study.file.figures):
        logging.getLogger(__name__).warning("figure %r is left out: no trial has values for it", name)
    texts = TableTexts(study)
    keys = [*study.varied, *texts.run_columns]
    results = leading_columns(study) or MAIN_COLUMNS
    names = dict.fromkeys([*keys, *results[:_FIRST_RESULTS], *texts.method_columns, *results])
    shown = [name for name in names if any(row.get(name) is not None for row in texts.points)]
    words = pd.DataFrame([[texts.cell(row, name) for name in shown] for row in texts.points], columns=shown)
    titles = replace(Titles.of(texts.trials), size="traffic")
    heads = {}
    for name in shown:
        # The measured and the predicted slope share the label of their axis, but need different headings.
        heads[name] = texts.heading(name, titles.column(name) if name in RATES else titles.axis(name))
        if rows := rows_of_gains([name], texts.trials):
            heads[name] += f" on {' or '.join(rows)}"
    excerpt = fitting_columns(words.rename(columns=heads), PAGE, at_least=len(keys) + 1)
    comment = " ".join([_LATEX_NOTES["points"], *map(as_sentence, texts.notes(shown))])
    return figures, {"points": (study.points.to_pandas(), excerpt, " ".join(comment.split()))}


def _of_run(run: Run, axis: Axis | None) -> _Material:
    weights = draw_weights(run)
    figures = {
        "convergence": draw_convergence(run, axis),
        "consensus": draw_consensus(run, axis),
        "gains": draw_gains(run),
        "measurements": draw_measurements(run, axis),
        "mixtures": draw_mixtures(run),
        "influence": draw_influence(run) if weights is None else None,
        "weights": weights,
        "resemblance": draw_resemblance(run),
    }
    if not run.ended:
        return figures, {}
    frame = run.frame("outcome").dropna(axis="columns", how="all")
    meanings = {column.name: column.heading for column in PLAYER_COLUMNS}
    meanings |= {column.name: column.heading for column in population_columns()}
    numbers = [name for name in frame if name == "player" or frame[name].dtype.kind in "if"]
    excerpt = fitting_columns(frame[numbers].head(_MOST_PLAYERS).rename(columns=meanings), PAGE, at_least=2)
    return figures, {"players": (frame, excerpt, _LATEX_NOTES["players"])}
