"""The summary of the benchmark over all tasks."""

from ...topology._support.phrases import Detail
from ..multiple_testing import holm
from ..reports.frame import PageTable
from ..reports.numbers import MISSING, with_error
from ..studies.ranking.mean_tests import LEVEL, SeedValues, compare_means, p_text
from .quality import METRICS
from .results import Results, Row
from .suite import ALONE, BASELINE, GAME, OPPONENTS, Suite


def summary_table(suite: Suite, results: Results) -> PageTable:
    """Returns the quality of each built-in method, and the game's leads. It is empty if no task has a baseline."""
    cells = [
        [
            task,
            METRICS[suite.tasks[task].quality].title,
            *(_quality(rows.get(method)) for method in suite.methods),
            *(difference(rows[GAME], rows.get(method)) for method in OPPONENTS),
        ]
        for task, rows in _compared(results).items()
    ]
    heads = ["task", "quality", *suite.methods, *(f"{GAME} − {method}" for method in OPPONENTS)]
    return PageTable("The quality of each method. Differences are taken seed by seed.", heads, cells)


def significance_note(results: Results) -> str:
    """Returns a sentence that names the significant paired differences, or an empty string if none can be tested."""
    ps = {}
    for task, rows in results.by_task().items():
        for row, opponent in compared_rows(rows):
            if len(row.qualities) != len(opponent.qualities):
                continue
            p = compare_means(_qualities(row), _qualities(opponent)).p
            if p is not None:
                ps[f"{row.method} − {opponent.method} on {task}"] = p
    if not ps:
        return ""
    adjusted = zip(ps, holm(list(ps.values())), strict=True)
    significant = "; ".join(f"{name} ({p_text(p)})" for name, p in adjusted if p <= LEVEL)
    correction = f", after Holm's correction for {len(ps)} comparisons" if len(ps) > 1 else ""
    return f"Paired differences that are significant at 5 %{correction}: {significant or 'none'}."


def compared_rows(rows: list[Row]) -> list[tuple[Row, Row]]:
    """Returns the pairs of a method and an opponent whose difference is reported, given the rows of one task."""
    opponents = [row for row in rows if row.method in OPPONENTS and row.qualities]
    return [(row, opponent) for row in rows if row.lead is not None for opponent in opponents]


def difference(row: Row, opponent: Row | None) -> str:
    """Formats the paired difference between the qualities of two methods."""
    paired = row.model_copy(update={"lead": None}).compared_with(opponent)
    return estimate(paired.lead, paired.lead_error)


def estimate(value: float | None, error: float | None) -> str:
    """Formats a mean with its standard error."""
    return MISSING if value is None else with_error(value, error, 1)


def _compared(results: Results) -> dict[str, dict[str, Row]]:
    tasks = {task: {row.method: row for row in rows} for task, rows in results.by_task().items()}
    return {task: rows for task, rows in tasks.items() if rows.keys() >= {ALONE, GAME, BASELINE}}


def _qualities(row: Row) -> SeedValues:
    return SeedValues.of(enumerate(row.qualities))


def _quality(row: Row | None) -> str:
    if row is None:
        return MISSING
    algorithm = f" ({row.choice.partition(',')[0]})" if row.method in OPPONENTS and row.choice else ""
    quality = estimate(row.quality, row.quality_error)
    return Detail(quality + algorithm, quality)
