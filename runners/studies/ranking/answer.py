"""The answer of a study: at most three sentences, a short table, and the caveats beside them."""

import re
from collections.abc import Iterator, Mapping
from functools import cached_property
from itertools import product
from typing import Any, final

import pyarrow as pa

from ...answers.wording import amount_text
from ...reports.numbers import size_text, with_error
from ..columns.alone import alone_column, with_alone_columns
from ..columns.cells import ColumnTexts
from ..columns.declarations import declaration_of
from ..columns.notes import column_notes
from ..columns.titles import Titles
from ..columns.units import Unit
from ..definition.study_file import StudyFile
from ..rows import Rows, point_means
from .convergence import BYTES_TO_POOLED, POOLED, TIME_TO_POOLED, Approach, pooled_caveats, why_incomparable
from .differences import Comparisons
from .mean_tests import LEVEL, Difference, p_text
from .objective import Objective, setting_text

_MOST_ROWS = 6
"""The number of best settings in the table. The fastest and the cheapest setting are added to them."""

type _Point = Mapping[str, Any]


@final
class StudyAnswer:
    """Ranks the settings of a study by its score, and by the time and the bytes with which they near the pooled data.

    Arguments:
        study: the definition. With an objective, a claim or a budget, the settings are timed only if it has a target.
        trials: the rows of the successful trials.
        curves: their curves.
        score: the objective, if there is one.
        failed: the points with a failed trial, which are not ranked.
    """

    def __init__(
        self, study: StudyFile, trials: Rows, curves: pa.Table | None, score: Objective | None, failed: frozenset[int]
    ) -> None:
        self._study = study
        self._curves = curves
        self._score = score
        self._failed = failed
        self._varied = list(study.vary)
        self._wants_times = study.target_pooled is not None or not (study.objective or study.claim or study.budget)
        self._obstacle = why_incomparable(study, trials)
        self.approach: Approach | None = None
        if self._wants_times and self._obstacle is None:
            self.approach = Approach.of(trials, curves, study.target_pooled, failed)
        self._trials = self.approach.trials if self.approach else trials
        names = [score.column] if score else []
        if self.approach:
            names += [TIME_TO_POOLED, BYTES_TO_POOLED, POOLED]
        self._columns = with_alone_columns(names)

    @cached_property
    def points(self) -> Rows:
        """The means of each setting, in the order of the study. A mean is None unless all its trials have a value."""
        points = point_means(self._trials, self._varied, self._columns)
        for point, name in product(points, self._columns):
            if point[f"{name}_count"] < point["trials"]:
                point[name] = point[f"{name}_error"] = None
        return points

    @cached_property
    def ranked(self) -> list[_Point]:
        """The `points` that can be ranked: by the score if there is one, and else by their way to the pooled data."""
        if self._score is not None:
            return self._score.best_first(self.points)
        fastest = self._best_first(TIME_TO_POOLED)
        return fastest + [point for point in self._best_first(POOLED) if point not in fastest]

    @cached_property
    def sentences(self) -> list[str]:
        """One sentence on the score, and two on the way to the pooled data, as far as these apply."""
        sentences = [] if self._score is None else [self._headline(self._score)]
        if self.approach is not None:
            sentences += self._approach_sentences(self.approach)
        return sentences or [
            "The settings are not ranked, because the study has no objective.",
            "To rank them by a column, name it with --objective max:COLUMN or min:COLUMN.",
        ]

    @cached_property
    def cells(self) -> list[list[str]]:
        """The headings of the table, followed by the rows of the best settings. It is empty if nothing is ranked."""
        if not self.ranked:
            return []
        winners = [*self._best_first(TIME_TO_POOLED)[:1], *self._best_first(BYTES_TO_POOLED)[:1]]
        points = [*self.ranked, *(point for point in self.points if point not in self.ranked)]
        shown = [point for k, point in enumerate(points) if k < _MOST_ROWS or point in winners]
        names = [name for name in self._columns if any(point[name] is not None for point in shown)]
        counts = ["trials"] if any(point["trials"] < self._study.replicates for point in shown) else []
        names = [*self._varied, *self._texts.run_columns, *counts, *names]
        headings: dict[str, str] = {}
        if self.approach:
            headings = {POOLED: "final distance", "pooled_first": "first distance"}
            headings |= {TIME_TO_POOLED: f"time to target ({self.approach.unit})", BYTES_TO_POOLED: "bytes to target"}
        heads = [headings.get(name) or self._texts.heading(name) for name in names]
        named = {point["point"]: point for point in self._texts.points}
        return [heads, *([self._cell(named[point["point"]], name) for name in names] for point in shown)]

    def _cell(self, point: Mapping[str, Any], name: str) -> str:
        if name == BYTES_TO_POOLED and point[name] is not None and point[f"{name}_count"] == point["trials"]:
            return size_text(point[name], point[f"{name}_error"], 1)
        return self._texts.cell(point, name)

    def text(self) -> str:
        """Returns the sentences and the table as plain text."""
        widths = [max(map(len, column)) for column in zip(*self.cells, strict=True)]
        lines = ["  ".join(map(str.ljust, row, widths, strict=True)).rstrip() for row in self.cells]
        return "\n\n".join(filter(None, ["\n".join(self.sentences), "\n".join(lines)]))

    def caveats(self) -> Iterator[str]:
        """Yields the notes that a reader of the sentences needs, without capitals and full stops."""
        if self._score is not None:
            yield from self._score_caveats(self._score)
        if self.approach is not None:
            reached = len(self._best_first(TIME_TO_POOLED))
            if 0 < reached < (count := len(self._complete)):
                yield f"in {count - reached} of {count} settings, not every trial reaches the target by exchange"
            yield from pooled_caveats(self._study, self._trials, self._curves)
        elif self._wants_times and (self._score is None or self._study.target_pooled is not None):
            yield f"the distance to the pooled data is not compared, because {self._obstacle}"

    @cached_property
    def _texts(self) -> ColumnTexts:
        return ColumnTexts(self._trials, self.points, self._varied, self._columns)

    @property
    def _complete(self) -> Rows:
        return [point for point in self.points if point["point"] not in self._failed]

    def _lowest(self, column: str) -> Objective:
        return Objective(column, maximise=False, failed_points=self._failed)

    def _best_first(self, column: str) -> list[_Point]:
        """Returns the points that have a value in a column, the lowest first. Bytes and times break ties."""
        points = self._lowest(column).best_first(self.points)
        if column == POOLED:
            return points
        return sorted(points, key=lambda point: (point[column], point[TIME_TO_POOLED], point[BYTES_TO_POOLED]))

    def _name(self, point: _Point) -> str:
        return setting_text(self._varied, point)

    def _headline(self, objective: Objective) -> str:
        """Returns the sentence that names the best setting, and compares it with the runner-up."""
        column = objective.column
        ranked = objective.best_first(self.points)
        if not ranked:
            return f"No setting is ranked, because none has a value of {column} for all its seeds."
        best = ranked[0]
        unit = self._texts.unit(column)
        value = _text(best[column], best[f"{column}_error"], unit)
        if (alone := alone_column(column)) and best[alone] is not None:
            value += f" ({_text(best[alone], best[f'{alone}_error'], unit)} alone)"
        if len(ranked) == 1:
            return f"Only {self._name(best)} has a value of {column} for all its seeds, {value}, so nothing is ranked."
        among = f"Among the {len(ranked)} ranked settings, " if self._failed else ""
        extreme = "highest" if objective.maximise else "lowest"
        title = Titles.of(self._trials).column(column) if declaration_of(column) else column
        lead = Comparisons.of(self._trials, column).difference(best["point"], ranked[1]["point"])
        clause = _lead_clause(objective, lead, self._name(ranked[1]))
        if lead.adjusted_p is not None and (lead.mean or lead.error):
            size = _text(abs(lead.mean), lead.error, unit and unit.of_differences)
            adjusted = f", adjusted {p_text(lead.adjusted_p)}" if lead.correction else ""
            clause += f" (by {size}; {lead.test}{adjusted})"
        return f"{among}{self._name(best)} has the {extreme} {title}, {value}, {clause}."

    def _approach_sentences(self, approach: Approach) -> list[str]:
        """Names the fastest and the cheapest setting, or else the one that ends nearest to the pooled data."""
        goal = f"a distance of {approach.target or 0:.2g} from the pooled data"
        fastest = self._best_first(TIME_TO_POOLED)
        if not fastest:
            if self._curves is None:
                reason = "No setting is timed, because the study keeps no curves."
            elif approach.target is None:
                reason = "No setting is timed, because none ends nearer to the pooled data than all trials begin."
            else:
                reason = f"No setting reaches {goal} in all its trials."
            return [reason, self._headline(self._lowest(POOLED))]
        cheapest = self._best_first(BYTES_TO_POOLED)
        time = amount_text(fastest[0][TIME_TO_POOLED], ".3g")
        unit = re.sub(r"\Bs\b", "", approach.unit, count=1) if time == "1" else approach.unit  # the singular
        size = size_text(cheapest[0][BYTES_TO_POOLED], cheapest[0][f"{BYTES_TO_POOLED}_error"], 1)
        if len(fastest) == 1:
            return [f"Only {self._name(fastest[0])} reaches {goal} in all its trials, after {time} {unit} and {size}."]
        by_time = self._lead_in(TIME_TO_POOLED, fastest)
        by_bytes = self._lead_in(BYTES_TO_POOLED, cheapest)
        return [
            f"{self._name(fastest[0])} reaches {goal} first, after {time} {unit}, {by_time}.",
            f"{self._name(cheapest[0])} needs the fewest bytes for that, {size}, {by_bytes}.",
        ]

    def _lead_in(self, column: str, ranked: list[_Point]) -> str:
        points = {point["point"] for point in ranked}
        comparisons = Comparisons.of([row for row in self._trials if row["point"] in points], column)
        lead = comparisons.difference(ranked[0]["point"], ranked[1]["point"])
        return _lead_clause(self._lowest(column), lead, self._name(ranked[1]))

    def _score_caveats(self, score: Objective) -> Iterator[str]:
        ranked = self.ranked
        if len(ranked) > 1:
            comparisons = Comparisons.of(self._trials, score.column)
            leads = [(other, comparisons.difference(ranked[0]["point"], other["point"])) for other in ranked[2:]]
            close = [other for other, lead in leads if lead.p is not None and not _is_lead(score, lead)]
            if close:
                which = self._name(close[0]) if len(close) == 1 else f"{len(close)} further settings"
                yield f"the best setting is not distinguishable from {which}"
            if comparisons.correction and ranked[0]["trials"] > 1:
                yield f"the tests use {comparisons.correction}"
            if left_out := len(self._complete) - len(ranked):
                yield f"not ranked for lack of values: {left_out} of {len(self._complete) + len(self._failed)} settings"
        yield from column_notes([score.column], self._trials)


def _lead_clause(objective: Objective, lead: Difference, second: str) -> str:
    """Returns the clause that compares the best setting with the runner-up."""
    if lead.mean == 0 and not lead.error:
        return f"and is tied with {second}"
    if lead.adjusted_p is None:
        return f"but one seed cannot show whether its lead over {second} is chance"
    if _is_lead(objective, lead):
        return f"and is significantly ahead of {second}"
    return f"but is not significantly ahead of {second}"


def _is_lead(objective: Objective, lead: Difference) -> bool:
    # In an unfinished study, the common seeds of two settings can reverse the order of their means.
    is_ahead = (lead.mean > 0) == objective.maximise
    return is_ahead and lead.adjusted_p is not None and lead.adjusted_p <= LEVEL


def _text(value: float, error: float | None, unit: Unit | None) -> str:
    return with_error(value, error, 2) if unit is None else f"{unit.text(value, error, 2)} {unit.name}"
