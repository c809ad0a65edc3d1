"""What a notebook displays of a study: its answer, and a narrow table of the settings from the best to the worst."""

from html import escape

import pandas as pd

from .results import MAIN_COLUMNS, Study, leading_columns, objective_of, trial_count
from .table_texts import TableTexts

_MOST_SETTINGS = 30
_MOST_RESULTS = 5


def study_html(study: Study) -> str:
    """Returns the answer, and the means of the leading results of each setting."""
    title = f"{study.file.name}: {trial_count(study)}{'' if study.failed else ', 0 failed'}"
    answer = "" if study.answer is None else f"<p><b>{escape(study.answer)}</b></p>"
    texts, objective = TableTexts(study), objective_of(study)
    if not texts.points:
        return f"{answer}<p>{escape(title)}</p>"
    points = texts.points if objective is None else objective.ranked(texts.points)
    known = [name for name in MAIN_COLUMNS if any(point.get(name) is not None for point in points)]
    results = list(dict.fromkeys(leading_columns(study) or known))[:_MOST_RESULTS]
    names = list(dict.fromkeys([*study.varied, *texts.run_columns, *results]))
    cells = [[texts.cell(point, name) for name in names] for point in points[:_MOST_SETTINGS]]
    table = pd.DataFrame(cells, columns=[texts.heading(name) for name in names]).to_html(index=False)
    rest = f"all {len(points):,} settings and all columns" if len(points) > len(cells) else "all columns"
    return (
        f"{answer}<p>{escape(title)}; mean ± standard error over seeds</p>{table}"
        f"<p><code>frame()</code> has {rest}.</p>"
    )
