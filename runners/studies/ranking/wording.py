"""The sentences that name the best setting by a study's objective."""

from collections.abc import Sequence
from functools import partial

from ...reports.numbers import with_error
from ..columns.alone import alone_column
from ..columns.declarations import declaration_of
from ..columns.titles import Titles
from ..columns.units import Unit, unit_of
from ..rows import Rows
from .differences import Comparisons
from .mean_tests import LEVEL, Difference, p_text
from .objective import Objective, setting_text


def headline(objective: Objective, points: Rows, varied: Sequence[str], trials: Rows) -> str:
    """Returns sentences that name the best setting, and state whether it differs significantly from the others.

    Arguments:
        objective: the criterion.
        points: the rows of `Study.points`.
        varied: the varied keys.
        trials: the rows of the successful trials.
    """
    column, ranked = objective.column, objective.best_first(points)
    setting = partial(setting_text, varied)
    if not ranked:
        return f"No setting is ranked, because none has a value of {column} for all its seeds."
    best, *others = ranked
    unit = unit_of(column, (row[column] for row in trials if row.get(column) is not None))
    value = _text(best[column], best[f"{column}_error"], unit)
    if (alone := alone_column(column)) and best.get(f"{alone}_count") == best["trials"]:
        value += f" ({_text(best[alone], best[f'{alone}_error'], unit)} alone)"
    if not others:
        return f"Only {setting(best)} has a value of {column} for all its seeds, {value}, so nothing is ranked."
    comparisons = Comparisons.of(trials, column)
    leads = [comparisons.difference(best["point"], other["point"]) for other in others]
    among = f"Among the {len(ranked)} ranked settings, " if objective.failed_points else ""
    extreme = "highest" if objective.maximise else "lowest"
    title = Titles.of(trials).column(column) if declaration_of(column) else column
    sentences = [f"{among}{setting(best)} has the {extreme} {title}, {value}."]
    sentences.append(_lead_sentence(objective, leads[0], setting(others[0]), unit))
    close = [other for other, lead in zip(others[1:], leads[1:], strict=True) if not _is_lead(objective, lead)]
    if close and leads[0].p is not None:
        which = setting(close[0]) if len(close) == 1 else f"{len(close)} further settings"
        sentences.append(f"It is not distinguishable from {which}{'' if _is_lead(objective, leads[0]) else ' either'}.")
    if comparisons.correction and leads[0].p is not None:
        sentences.append(f"The tests use {comparisons.correction}.")
    settings = {point["point"] for point in points} | objective.failed_points
    if left_out := len(settings - objective.failed_points) - len(ranked):
        sentences.append(f"Not ranked for lack of values: {left_out} of {len(settings)} settings.")
    return " ".join(sentences)


def _lead_sentence(objective: Objective, lead: Difference, second: str, unit: Unit | None) -> str:
    """Returns the sentence that compares the best setting with the runner-up."""
    if lead.mean == 0 and not lead.error:
        return f"It is tied with {second}."
    size = _text(abs(lead.mean), lead.error, unit and unit.of_differences)
    if lead.adjusted_p is None:
        return f"It leads {second} by {size}, but one seed cannot show whether that is chance."
    test = f"{lead.test}, adjusted {p_text(lead.adjusted_p)}" if lead.correction else lead.test
    evidence = f"{size} ({test})"
    if _is_lead(objective, lead):
        return f"It leads the runner-up, {second}, by {evidence}."
    return f"It is not distinguishable from the runner-up, {second}: the difference is {evidence}."


def _is_lead(objective: Objective, lead: Difference) -> bool:
    # In an unfinished study, the common seeds of two settings can reverse the order of their means.
    is_ahead = (lead.mean > 0) == objective.maximise
    return is_ahead and lead.adjusted_p is not None and lead.adjusted_p <= LEVEL


def _text(value: float, error: float | None, unit: Unit | None) -> str:
    return with_error(value, error, 2) if unit is None else f"{unit.text(value, error, 2)} {unit.name}"
