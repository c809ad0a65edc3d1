"""Chooses the columns of a study's table of means, for the terminal and for the report."""

import math
from typing import Any

from .columns.clock_columns import clocks_of, incomparable_columns
from .columns.column_checks import CONTEXT_COLUMNS
from .columns.measures.section import built_in_measures
from .columns.run_columns import SPECTRAL_GAP
from .columns.titles import Titles
from .columns.trial_results import filled_columns
from .definition.varied_keys import changed_keys
from .ranking.budgets import WITHIN
from .results import MAIN_COLUMNS, Study, figure_columns, leading_columns, successful_trials
from .table_texts import TableTexts

_LAST = "rate_ratio"
"""The name of the last standard column in the results of a study. Measures add their columns after this column."""

_GRAPH_KEYS = ("topology", "alpha.scheme")


def required_columns(study: Study, texts: TableTexts, results: int) -> list[str]:
    """Returns the columns that a table always shows, if it has room for this number of `leading_columns`.

    The varied keys come first, followed by the number of trials if a setting lacks some. What differs between the
    graphs and the methods comes last.
    """
    names = [*study.varied, *texts.run_columns]
    if any(int(point["trials"] or 0) < study.file.replicates for point in texts.points):
        names.append("trials")
    names += dict.fromkeys([*leading_columns(study)[:results], *graph_columns(study), *texts.method_columns])
    return names


def shown_columns(study: Study, texts: TableTexts, results: int) -> list[str]:
    """Returns the `required_columns`, followed by the other results that have values, the most important first."""
    names = required_columns(study, texts, results)
    names += [name for name in leading_columns(study) if name not in names]
    incomparable = incomparable_columns(clocks_of(texts.trials))
    title = Titles().column
    for name in _further_columns(study):
        if name not in incomparable and title(name) not in map(title, names):
            names.append(name)
    return names


def _further_columns(study: Study) -> list[str]:
    """Returns the main columns and those of the study's measures, the most important first. Names may repeat."""
    names = study.points.column_names
    filled = filled_columns(study.points).intersection(figure_columns(names))
    first_of_measures = names.index(_LAST) + 1 if _LAST in names else 0
    of_measures = [name for name in names[first_of_measures:] if name in filled - {"seconds", *CONTEXT_COLUMNS}]
    if study.file.budget is not None:  # Final values may exceed the budget, and would be mistaken for results.
        return [name for name in of_measures if WITHIN not in name]
    if "consensus_distance" in filled:  # The spectral radius describes the game, and not an exchange of parameters.
        filled.discard("predicted_spectral_radius")
    main = [name for name in MAIN_COLUMNS if name in filled]
    requested = [name for name in main if name in of_measures]
    return [*requested, *main, *of_measures]


def common_columns(study: Study) -> set[str]:
    """Returns the metrics that have the same value in all trials, up to rounding. One setting has none in common."""
    if len(study.points) < 2:
        return set()
    trials = successful_trials(study)
    return {name for name in study._averaged if _all_equal([trial[name] for trial in trials])}


def graph_columns(study: Study) -> list[str]:
    """Returns the columns that distinguish the graphs of a study that varies or measures them.

    The spectral radius does not: if all players have the self-weight α, it is 1 − α on every graph.
    """
    measures_graphs = "graph" in dict(built_in_measures(study.file.measure))
    varies_graphs = any(key.startswith(_GRAPH_KEYS) for key in changed_keys(study.file))
    differs = SPECTRAL_GAP in filled_columns(study.table) - common_columns(study)
    return [SPECTRAL_GAP] if differs and (measures_graphs or varies_graphs) else []


def _all_equal(values: list[Any]) -> bool:
    return None not in values and math.isclose(min(values), max(values))
