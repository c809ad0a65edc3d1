"""The warnings about settings whose results rest on other rows, or whose rates cover other parts of a run."""

import math
from collections.abc import Mapping, Sequence
from typing import Any

from ....topology._support.values.mappings import by_key
from ....topology.graph import first_names
from .objective import setting_text, trials_text

_Values = Mapping[str, Any]

ROWS = "rows"
"""The optional key under which a trial's result holds its `rows_in_use`, or those entries that are known."""

_MOST_NAMED = 4

_BY_CHANCE = 0.1
"""The relative difference up to which the numbers of rows are attributed to different seeds."""

_SAME_WINDOW = 0.05
"""The difference up to which two values of the column `mmd_rate_until` count as equal."""


def row_notes(varied: Sequence[str], results: Sequence[_Values]) -> list[str]:
    """Returns a warning that says how the rows of the settings differ from those of the first setting, if they do.

    Each trial is compared with the first setting's trial of the same seed, or else with its first trial.
    """
    played = sorted((one for one in results if not one["row"].get("error")), key=lambda one: one["row"]["trial"])
    firsts = {one["row"].get("seed"): one for one in played if one["row"]["point"] == played[0]["row"]["point"]}
    texts: dict[str, str] = {}
    for result in played:
        if differences := _differences(result, firsts.get(result["row"].get("seed"), played[0])):
            texts.setdefault(setting_text(varied, result["row"]), ", ".join(differences))
    if not texts:
        return []
    first = setting_text(varied, played[0]["row"])
    named = first_names([f"{setting} ({text})" for setting, text in texts.items()], _MOST_NAMED)
    return [f"the rows of {named} differ from those of {first}, which may explain differences in the results"]


def _differences(result: _Values, first: _Values) -> list[str]:
    """Returns a phrase for each respect in which the rows of a trial differ from those of another trial."""
    if ROWS not in result or ROWS not in first:
        return []
    own, other = result[ROWS], first[ROWS]
    phrases = []
    for word, these, those in (("without", other, own), ("also", own, other)):
        if sites := sorted({*these.get("sites", ())} - {*those.get("sites", ())}):
            phrases.append(f"{word} {first_names(sites, _MOST_NAMED)}")

    same_seed = result["row"]["seed"] == first["row"]["seed"]  # Another seed draws other rows.
    for role in ("training", "test"):
        if role in own and role in other:
            count, expected = own[role][0], other[role][0]
            if not math.isclose(count, expected, rel_tol=0 if same_seed else _BY_CHANCE):
                phrases.append(f"{count:,} {role} rows instead of {expected:,}")
            elif same_seed and own[role] != other[role]:
                phrases.append(f"other {role} rows")
    return phrases


def window_notes(varied: Sequence[str], rows: Sequence[_Values]) -> list[str]:
    """Returns a warning if the measured convergence rates of the settings cover different parts of their runs.

    The rate of exponential families is that of a single mode, which is the same in every window.
    """
    rated = [row for row in rows if row.get("measured_rate") is not None]
    black_box = [row for row in rated if row.get("mmd_first") is not None]
    if not black_box or len({row["point"] for row in rated}) < 2:
        return []
    problem = "the convergence rates cover different windows"
    if len(black_box) < len(rated):
        return [f"{problem}: the first moves in {trials_text(varied, black_box)}, and the slowest mode in the others"]
    ends = by_key((setting_text(varied, row), end) for row in rated if (end := row.get("mmd_rate_until")) is not None)
    if len(ends) < 2:
        return []
    (least, longest), *_, (most, shortest) = sorted((sum(ones) / len(ones), name) for name, ones in ends.items())
    if most - least <= _SAME_WINDOW:
        return []
    return [
        f"{problem}: they are measured until {least:.0%} of the distance is left with {longest}, but {most:.0%} with "
        f"{shortest}, because its runs end or reach their noise; raise play.moves or play.samples"
    ]
