"""The forecast of a study, as a ranking in words and as frames."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from html import escape
from typing import Any

import numpy as np

from ...games.families.base import Array
from ...topology._support.values.mappings import by_key
from ..answers.wording import amount_text
from ..convergence.forecast.expected_run import ExpectedRun, Target, common_target
from ..engines.clocks import Clock, mixed_clocks_note, shared_axis
from ..plain_values import finite
from ..reports.numbers import ROUNDING, size_text, with_error
from ..studies.columns.notes import as_sentence
from ..studies.ranking.differences import Comparisons
from ..studies.ranking.mean_tests import LEVEL, SeedValues
from ..studies.ranking.objective import setting_text

_FIGURES = (
    "time_to_target",
    "moves_to_target",
    "bytes_to_target",
    "noise_floor",
    "moves_needed",
    "pooled_mean",
    "pooled_worst",
    "message_rows",
)

_COUNTS = ("moves_needed", "message_rows")

COLUMNS = (*_FIGURES, *(f"{name}_error" for name in _FIGURES if name not in _COUNTS))
"""The columns that follow the varied keys in the frame of a forecast."""

_FEWEST_FOR_FLOOR = 12
"""A forecast of fewer moves shows its noise floor only if it has arrived there."""

_RANKED = 3
"""The number of settings that a ranking in words names."""


@dataclass(frozen=True, eq=False)
class SettingForecast:
    """The forecast of one setting. Its figures are means over the seeds, and None unless all seeds have a value.

    Arguments:
        values: the value of each varied key.
        runs: the expected run of each seed. It is empty if there is a `reason`.
        target: the distance for which the time, the moves and the bytes are given.
        seeds: the seed of each run.
        is_random: whether the seed determines more than the choice of the test rows.
        rows: the rows of a message.
        assumptions: sentences on what the forecast takes for granted.
        caveats: clauses on what the figures leave out.
        reason: a clause with the cause of a missing forecast, or None.
    """

    values: Mapping[str, Any]
    runs: Sequence[ExpectedRun] = ()
    target: Target = field(default_factory=Target)
    seeds: Sequence[int] = ()
    is_random: bool = False
    rows: int = 0
    assumptions: Sequence[str] = ()
    caveats: Sequence[str] = ()
    reason: str | None = None

    @property
    def clock(self) -> Clock:
        """The units of time."""
        return self.runs[0].clock

    @cached_property
    def by_seed(self) -> dict[str, SeedValues]:
        """The values of each figure that is a mean, if all seeds have one."""
        found = list(map(self._figures_of, self.runs))
        complete = {}
        for column in _FIGURES:
            values = [value for figures in found if (value := figures.get(column)) is not None]
            if values and len(values) == len(found):
                complete[column] = SeedValues.of(zip(self.seeds, values, strict=True))
        return complete

    @cached_property
    def figures(self) -> dict[str, Any]:
        """The value of each of `COLUMNS`."""
        figures: dict[str, Any] = dict.fromkeys(COLUMNS)
        for column, values in self.by_seed.items():
            figures[column] = values.mean
            if len(values.by_seed) > 1:
                figures[f"{column}_error"] = values.error
        if self.runs:
            needed = [run.moves_needed() for run in self.runs]
            figures["moves_needed"] = None if None in needed else max(filter(None, needed))
            figures["message_rows"] = self.rows
        return figures

    @cached_property
    def curve(self) -> dict[str, Array]:
        """The mean curve over the records that all seeds have, with the column names of a study's curves."""
        length = min(len(run.times) for run in self.runs)

        def mean(name: str) -> Array:
            return np.asarray(np.mean([getattr(run, name)[:length] for run in self.runs], axis=0))

        return {
            "time": np.arange(float(length)),
            "simulated_time": mean("times") if self.clock.simulated_time_unit else np.full(length, np.nan),
            "moves": mean("moves"),
            "bytes": mean("bytes"),
            "predicted_error_rms": mean("distances"),
            "pooled_mean": mean("pooled_curve"),
        }

    def text(self, column: str, spec: str = ".3g") -> str:
        """Formats a figure with its standard error, or else with the format `spec`."""
        value = self.figures[column]
        error = self.figures[f"{column}_error"]
        if value is None:
            return "–"
        return with_error(value, error, 1) if error and error > ROUNDING * value else amount_text(value, spec)

    def bytes_text(self) -> str:
        """Formats the bytes to the target with their unit."""
        size = self.figures["bytes_to_target"]
        return "–" if size is None else size_text(size, self.figures["bytes_to_target_error"], 1)

    def time_text(self) -> str:
        """Formats the time to the target with its unit."""
        amount = self.text("time_to_target")
        if amount == "1" and self.clock.simulated_time_unit is None:
            return self.clock.count(1)
        return f"{amount} {self.clock.duration_unit}"

    def why_unreached(self, goal: str) -> str:
        """Returns a clause that says why the setting has no time to the target, which `goal` names."""
        if all(len(run.times) == 1 for run in self.runs):
            return "the run ends before its first round or unit of time is complete"
        if not any(run.bytes.any() for run in self.runs):
            return "no message arrives"
        if self.target.is_pooled:
            return f"the players miss {goal}"
        if self.figures["noise_floor"] is not None and any(
            (self.target.distance or 0) <= run.floor for run in self.runs
        ):
            return f"the noise floor is above {goal}; more play.samples lower it, unless the graph keeps changing"
        return f"the players do not reach {goal} within the forecast of {len(self.curve['time']) - 1} moves"

    def _figures_of(self, run: ExpectedRun) -> dict[str, float | None]:
        shows_floor = run.arrival is not None or len(run.times) > _FEWEST_FOR_FLOOR
        figures: dict[str, float | None] = {
            "noise_floor": run.floor if shows_floor else None,
            "pooled_mean": float(run.pooled.mean()),
            "pooled_worst": float(run.pooled.max()),
        }
        if run.bytes.any() and (record := run.record_at(self.target)) is not None:  # Isolated players would always win.
            for name, values in (("time", run.times), ("moves", run.moves), ("bytes", run.bytes)):
                figures[f"{name}_to_target"] = float(values[record])
        return figures


def with_common_target(settings: Sequence[SettingForecast]) -> list[SettingForecast]:
    """Gives settings without a target their `common_target`. Each ends where its farthest seed does."""
    known = [one for one in settings if one.runs]
    if known[0].target.distance is not None:
        return list(settings)
    curves = [[run.pooled_curve for run in one.runs] for one in known]
    ways = [(min(curve[0] for curve in own), max(curve[-1] for curve in own)) for own in curves]
    return [replace(one, target=Target(common_target(ways))) for one in settings]


@dataclass(frozen=True, eq=False)
class Forecast:
    """The forecast of all settings of a study; see `forecast`.

    Arguments:
        varied: the varied keys.
        settings: the forecast of each combination of their values.
        row_notes: warnings that the settings have different rows, and thus different pooled data.
        notes: the lines on what was assumed about the data.
    """

    varied: Sequence[str]
    settings: Sequence[SettingForecast]
    row_notes: Sequence[str] = ()
    notes: Sequence[str] = ()

    def __repr__(self) -> str:
        return self.answer

    @property
    def known(self) -> list[SettingForecast]:
        """The settings that have a forecast."""
        return [one for one in self.settings if one.runs]

    @cached_property
    def answer(self) -> str:
        """Any warnings, the rankings by time, by bytes and by distance from the pooled data, and the assumptions."""
        lines = [*self._warning_lines(), *self._speed_lines(), *self._pooled_lines()]
        if len(sizes := {one.rows for one in self.known}) > 1 and "play.samples" not in self.varied:
            lines.append(f"Messages have {min(sizes):,} to {max(sizes):,} rows; give play.samples for equal sizes.")
        for reason, lacking in by_key((one.reason, one) for one in self.settings if one.reason).items():
            lines.append(f"There is no forecast for {self._names(lacking)}, because {reason}.")
        lines.append(" ".join(dict.fromkeys(text for one in self.known for text in one.assumptions)))
        return "\n".join(filter(None, lines))

    def frame(self, name: str = "points") -> Any:
        """Returns `points`, with one row for each setting and the fastest first, or `curves`, as a pandas frame."""
        import pandas as pd  # It is slow to import.

        if name == "points":
            return pd.DataFrame(self.rows()).astype(dict.fromkeys(COLUMNS, float) | dict.fromkeys(_COUNTS, "Int64"))
        if name != "curves":
            raise ValueError(f"frame is {name!r}, expected one of: points, curves")
        return pd.DataFrame(self._curve_rows())

    def rows(self) -> list[dict[str, Any]]:
        """Returns the varied keys and the `COLUMNS` of each setting, the fastest first."""
        return [{**one.values, **one.figures} for one in self.fastest_first()]

    def fastest_first(self) -> list[SettingForecast]:
        """Returns all settings. Those that miss the target come last, the nearest to the pooled data first."""
        ranked = self._ranked(self._speed_column)
        nearest = [one for one in self._ranked("pooled_mean") if one not in ranked]
        return ranked + nearest + [one for one in self.settings if not one.runs]

    def summary(self) -> dict[str, Any]:
        """Returns the answer, the points and the curves as plain values for JSON."""
        plain: dict[str, Any] = finite({"answer": self.answer, "points": self.rows(), "curves": self._curve_rows()})
        return plain

    def name_of(self, setting: SettingForecast) -> str:
        """Returns the values of a setting's varied keys as text."""
        return setting_text(self.varied, setting.values) or "these settings"

    def _repr_html_(self) -> str:
        paragraphs = "".join(f"<p>{escape(line)}</p>" for line in self.answer.splitlines())
        return paragraphs + str(self.frame().to_html(index=False, na_rep="–", float_format="{:.3g}".format))

    def _curve_rows(self) -> list[dict[str, Any]]:
        rows = []
        for one in self.known:
            for record in np.column_stack(list(one.curve.values())).tolist():
                rows.append({**one.values, **dict(zip(one.curve, record, strict=True))})
        return rows

    @property
    def _speed_column(self) -> str:
        """The column in which all settings can be compared."""
        clocks = {one.clock for one in self.known}
        shares_time = len({one.clock.duration_unit for one in self.known}) == 1 and shared_axis(clocks) != "moves"
        return "time_to_target" if shares_time else "moves_to_target"

    def _ranked(self, column: str) -> list[SettingForecast]:
        known = [one for one in self.known if one.figures[column] is not None]
        ties = (column, self._speed_column, "bytes_to_target", "pooled_mean")
        return sorted(known, key=lambda one: [np.inf if one.figures[key] is None else one.figures[key] for key in ties])

    def _warning_lines(self) -> list[str]:
        notes = list(self.row_notes)
        for caveat, affected in by_key((text, one) for one in self.known for text in one.caveats).items():
            notes.append(caveat if len(affected) == len(self.known) else f"with {self._names(affected)}, {caveat}")
        if any(one.is_random and len(set(one.seeds)) == 1 for one in self.known):
            notes.append("the figures depend on chance, and one seed cannot show by how much")
        return list(map(as_sentence, notes))

    def _speed_lines(self) -> list[str]:
        target = self.known[0].target
        if target.distance is None:
            return ["No setting brings the players nearer to the pooled data than training alone."]
        goal = f"the target {target.distance:g}"
        if target.is_pooled:
            alone = self.known[0].curve["pooled_mean"][0]
            goal = f"a distance of {target.distance:.2g} from the pooled data ({alone:.2g} alone)"
        fastest = self._ranked(self._speed_column)
        lines = []
        if len(self.settings) == 1 and fastest:
            size = fastest[0].bytes_text()
            lines.append(f"The players reach {goal} after {fastest[0].time_text()}, and {size} of messages.")
        elif fastest:
            if self._speed_column == "time_to_target":
                lines.append(f"Fastest to {goal}: {self._ranking('time_to_target', SettingForecast.time_text)}")
            else:
                moves = self._ranking("moves_to_target", lambda one: f"{one.text('moves_to_target')} per player")
                lines.append(f"Fewest moves to {goal}: {moves}")
                lines.append(mixed_clocks_note({one.clock for one in self.known}))
            lines.append(f"Fewest bytes: {self._ranking('bytes_to_target', SettingForecast.bytes_text)}")

        missing = [one for one in self.known if one not in fastest]
        unreached = by_key((one.why_unreached(goal), one) for one in missing)
        return lines + [f"With {self._names(settings)}, {why}." for why, settings in unreached.items()]

    def _pooled_lines(self) -> list[str]:
        def distances(one: SettingForecast) -> str:
            return f"{one.text('pooled_mean', '.2g')} on average, {one.text('pooled_worst', '.2g')} at most"

        if len(texts := set(map(distances, self.known))) == 1:
            return [f"The distance of the equilibrium from the pooled data is {texts.pop()}."]
        return [f"Equilibrium nearest to the pooled data: {self._ranking('pooled_mean', distances)}"]

    def _ranking(self, column: str, value: Callable[[SettingForecast], str]) -> str:
        """Lists the best settings, and names those that do not differ significantly from the first, as studies do."""
        ranked = self._ranked(column)
        text = "; ".join(f"{self.name_of(one)} ({value(one)})" for one in ranked[:_RANKED]) + "."
        comparisons = Comparisons({place: one.by_seed[column] for place, one in enumerate(ranked)})
        tied = []
        close = []
        for place, other in enumerate(ranked[1:], 1):
            lead = comparisons.difference(place, 0)
            if lead.mean == 0 and not lead.error:
                tied.append(other)
            # Unlike scores, these figures are continuous, so a lead that all seeds share exactly is no chance.
            elif lead.error and lead.adjusted_p is not None and lead.adjusted_p > LEVEL:
                close.append(other)
        if tied:
            text += f" The first is tied with {self._names(tied)}."
        if close:
            seeds = len(ranked[0].seeds)
            text += f" With {seeds} seeds, the first is not distinguishable from {self._names(close)}."
        return text

    def _names(self, settings: Sequence[SettingForecast]) -> str:
        named = "; ".join(map(self.name_of, settings[:_RANKED]))
        return f"{named} and {len(settings) - _RANKED} more" if len(settings) > _RANKED else named
