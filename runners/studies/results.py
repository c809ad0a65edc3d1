"""The results of a study, as tables of trials and of their means."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from functools import cached_property
from html import escape
from operator import itemgetter
from typing import Any

import numpy as np
import pyarrow as pa

from ..storage.paths import RunPath
from .columns.alone import leading_scores, with_alone_columns
from .columns.clock_columns import clocks_of, incomparable_columns
from .columns.column_checks import measure_columns, require_columns
from .columns.curves import BUILT_IN_CURVES
from .columns.measures.section import has_single_players
from .columns.metric_references import column_name
from .columns.notes import as_sentence
from .columns.run_columns import SPECTRAL_GAP
from .columns.titles import distance_units
from .columns.trial_results import FAILED, filled_columns, table_of_rows
from .definition.mean_columns import mean_column, with_mean_columns
from .definition.study_file import FigureSection, StudyError, StudyFile
from .definition.varied_keys import varies_equilibrium
from .ranking.answer import StudyAnswer
from .ranking.budgets import WITHIN, budgeted, budgets_of, curve_behind
from .ranking.claims import ClaimFinding, check_claim
from .ranking.convergence import POOLED, why_incomparable
from .ranking.differences import Comparisons
from .ranking.mean_tests import Difference
from .ranking.objective import Objective, setting_text
from .rows import Rows, has_values, point_means, readable_value, rows_by
from .tuning.record import Tuning

_MOST_NAMED = 3
"""The largest number of settings that a sentence about failed trials names."""

MAIN_COLUMNS = (
    *with_alone_columns(["accuracy_mean", "auc_mean", "r2_mean", "rmse_mean"]),
    "personal_models",
    "equilibrium_error_rms",
    "mmd_predicted",
    "predicted_noise_floor_rms",
    "total_variation_mean",
    "consensus_factor",
    "consensus_predicted_factor",
    "measured_rate",
    "predicted_rate",
    "rate_ratio",
    "likeness",
    "time_to_target",
    "bytes_to_target",
    "time_per_round",
    "predicted_spectral_radius",
    "nash_gap_max",
    "gain_mean",
    "gain_worst",
    "gain_lost",
    "gain_accuracy",
)
"""The built-in columns that tables show after the `leading_columns`."""

_FINAL_VALUES = {"error_rms": "equilibrium_error_rms", "nash_gap": "nash_gap_max"}
"""Maps the name of a curve to the table column that holds the curve's final value.

A curve is listed only if its column is not called `NAME`, `NAME_mean` or `mean_NAME`.
"""

_PLAIN = ("trial", "point", "replicate", "seed")
"""The numeric columns that identify a trial and are not averaged."""

_MOST_SHOWN = 12
"""The largest number of rows and of columns of `points` that a notebook displays."""

MAIN_FIGURES: dict[str, tuple[str, ...]] = {
    "accuracy": ("accuracy_mean",),
    "r2": ("r2_mean",),
    "error": ("equilibrium_error_rms", "predicted_noise_floor_rms"),
    "total-variation": ("total_variation_mean",),
    "consensus": ("consensus_factor", "consensus_predicted_factor"),
}
"""The columns of each default figure. A figure is drawn only if its first column has values."""


@dataclass(frozen=True, eq=False)
class Study:
    """The results of a study, which may be incomplete.

    Arguments:
        path: its directory.
        file: the definition of the study. The definition contains the complete experiment.
        planned: the total number of trials.
        table: a row for each finished trial, with `trial`, `point`, `replicate`, the varied keys, `seed`, `outcome`
            (how the run ended, or `failed`), the metrics, the wall-clock `seconds` and `error`.
        curves: the metrics of each trial over time, or None if no curves were kept. Each trial contributes at most 100
            records and all of its measurements. The columns are `trial`, `time` (in the trial's `time_unit`),
            `simulated_time`, `moves` (per player), `messages`, `bytes`, `nash_gap`, `error_rms`, `amplitude`,
            `consensus_distance`, `pooled_mean`, `pooled_worst`, `mmd_mixed`, `predicted_error_rms` with its limits
            `predicted_error_low` and `predicted_error_high`, and the means of player metrics such as `accuracy`,
            `auc`, `staleness`, `staleness_since_sent` and your own. Missing values are null.
        notes: warnings about settings without effect, about trials that cannot be read or trusted, and about trials
            that are not compared on equal terms.
        tuning: the candidates of `tune` with their validation scores and the choices, or None before any choice.
    """

    path: RunPath
    file: StudyFile
    planned: int
    table: pa.Table
    curves: pa.Table | None
    notes: tuple[str, ...] = ()
    tuning: Tuning | None = None
    _players: pa.Table | None = field(default=None, kw_only=True)
    _compared: dict[str, Comparisons] = field(default_factory=dict, init=False)

    def __post_init__(self) -> None:
        # Only the table shows whether a name such as `accuracy` is a column of the user's metrics, or means a mean.
        object.__setattr__(self, "file", with_mean_columns(self.file, self.table.column_names))

    def __repr__(self) -> str:
        return f"<Study {self.file.name} in {self.path}: {trial_count(self)}>"

    def __str__(self) -> str:
        """Returns the state of the study, its answer and its caveats."""
        return "\n".join(filter(None, [repr(self), self.answer, *(f"Note: {text}" for text in self.caveats)]))

    @property
    def varied(self) -> list[str]:
        """The experiment keys that the study varies."""
        return list(self.file.vary)

    @property
    def failed(self) -> int:
        """The number of trials that failed."""
        return len(self._failures)

    @property
    def answer(self) -> str | None:
        """At most three sentences and a short table, which name the best settings. Read the `caveats` with them.

        The settings are ranked by the objective, whose default is the score that their runs lead with. Unless the study
        has an objective, a claim or a budget, they are also ranked by the time and the bytes with which they reach
        `target_pooled`. A setting with a failed trial is not ranked. The value is None if there are fewer than two
        settings, or if the study only checks a claim.
        """
        return self._ranking.text() if self._has_answer else None

    @property
    def caveats(self) -> list[str]:
        """What to read with the answer: failed and unplayed trials, the limits of its rankings, and the `notes`."""
        return [*self._answer_notes, *self.notes] if self._has_answer else []

    @property
    def _answer_notes(self) -> list[str]:
        return [*_gaps(self), *map(as_sentence, self._ranking.caveats())] if self._has_answer else []

    @property
    def target_pooled(self) -> float | None:
        """The distance to the pooled data by which the settings are timed, or None if they are not.

        By default it lies three quarters of the way to the nearest final distance of any setting.
        """
        approach = self._ranking.approach
        return None if approach is None else approach.target

    @cached_property
    def _has_answer(self) -> bool:
        if not self.varied or len(rows_by(self.table.to_pylist(), "point")) < 2:
            return False
        return self.file.claim is None or objective_of(self) is not None or self.file.target_pooled is not None

    @cached_property
    def _ranking(self) -> StudyAnswer:
        return StudyAnswer(self.file, successful_trials(self), self.curves, objective_of(self), self._failed_points)

    @cached_property
    def _failures(self) -> Rows:
        return [row for row in self.table.to_pylist() if row["outcome"] == FAILED]

    @property
    def _failed_points(self) -> frozenset[int]:
        return frozenset(row["point"] for row in self._failures)

    @cached_property
    def findings(self) -> list[ClaimFinding]:
        """A comparison of the measured with the expected value, for each expectation of the study's claim.

        A claim is a published result that the study checks. The list is empty if the study has no claim.
        """
        return [] if self.file.claim is None else check_claim(self.file.claim, successful_trials(self))

    @property
    def verdict(self) -> str | None:
        """A sentence on whether the results support the study's published claim, or None if it checks no claim."""
        if self.file.claim is None:
            return None
        counts = Counter(finding.verdict for finding in self.findings)
        if counts["does not agree"]:
            text = f"The measurement contradicts the claim in {counts['does not agree']} of {counts.total()} points."
        elif counts["not measured"]:
            return f"{counts['not measured']} of {counts.total()} points were not measured: see which trials failed."
        elif counts["undecided"]:
            text = f"{counts['undecided']} of {counts.total()} points are undecided: play more seeds."
        else:
            text = f"The measurement agrees with the claim in all of its {counts.total()} points."
        return " ".join([*_gaps(self), text])

    @cached_property
    def figures(self) -> dict[str, FigureSection]:
        """The definitions of the study's figures, by name.

        These are the figures of the study file. If the file defines none, default figures show the objective, the
        main results, and the curve of each of the user's player metrics under its name. If the settings have
        different equilibria, as graphs do, the curve `pooled` comes first, unless the study has an `objective` or a
        `budget`.

        The x-axis of a default figure is the first numeric varied key, or the first varied key if none is numeric. Each
        graph, or else each value of a second varied key, gets its own colour.
        Further varied keys are fixed at their first value.
        """
        if self.file.figures or not self.varied or self.failed == len(self.table):
            return dict(self.file.figures)
        rows = successful_trials(self)
        filled = filled_columns(self.table)
        keys, x = self._shown_keys(rows)
        others = sorted((key for key in keys if key != x), key=lambda key: not key.startswith("topology"))
        shape: dict[str, Any] = {"kind": "dots"}
        if self.file.mode == "grid":
            shape = {"by": next(iter(others), None), "where": {key: rows[0][key] for key in others[1:]}}
        wanted = {} if self.file.budget else dict(MAIN_FIGURES)  # Final values may exceed the budget.
        if (objective := objective_of(self)) and all(objective.column != first for first, *_ in wanted.values()):
            wanted = {"objective": (objective.column,), **wanted}
        figures = {
            name: FigureSection(x=x, y=[column for column in columns if column in filled], **shape)
            for name, columns in wanted.items()
            if columns[0] in filled
        }
        is_mmd = distance_units(rows) == {"MMD"}
        if self.curves is None or self.file.mode != "grid":
            return figures
        if is_mmd and "error" in figures:
            del figures["error"]  # Most runs of black-box models end long before they reach their noise floor.
            curves = ["error_rms", "predicted_error_rms"] if "mmd_predicted" in filled else ["error_rms"]
            figures["convergence"] = self._curves_figure(curves, y_scale="log")
            if "pooled_first" in filled:
                figures["pooled"] = self._curves_figure([POOLED])
        if self._compares_by_pooled:
            figures["pooled"] = self._curves_figure([POOLED])
            if self.file.objective is None and not self.file.budget:
                figures = {"pooled": figures["pooled"], **figures}
        for name in self._own_metrics:
            figures[name] = self._curves_figure([name])
        return figures

    @cached_property
    def _compares_by_pooled(self) -> bool:
        """Whether the settings have different equilibria, and comparable curves of the distance to the pooled data."""
        if self.curves is None or POOLED not in filled_columns(self.curves) or not varies_equilibrium(self.file):
            return False
        return why_incomparable(self.file, successful_trials(self)) is None

    def _curves_figure(self, y: list[str], **more: Any) -> FigureSection:
        """Returns a figure of curves with a colour for each graph, or else for each value of the main varied key."""
        rows = successful_trials(self)
        if not rows or not self.varied:
            return FigureSection(kind="curves", y=y, **more)
        keys, x = self._shown_keys(rows)
        by = next((key for key in keys if key.startswith("topology")), x)
        is_grid = self.file.mode == "grid"  # Otherwise, the other keys of one point select hardly any other point.
        where = {key: rows[0][key] for key in keys if key != by and is_grid}
        return FigureSection(kind="curves", y=y, by=by, where=where, **more)

    def _shown_keys(self, rows: Rows) -> tuple[list[str], str]:
        """Returns the varied keys that have several values, and the first numeric one, or else the first of them."""
        keys = [key for key in self.varied if len({row[key] for row in rows}) > 1] or self.varied
        numbers = [key for key in keys if all(isinstance(row[key], int | float) for row in rows)]
        return keys, (numbers or keys)[0]

    @property
    def _own_metrics(self) -> list[str]:
        """The names of the user's player metrics that have curves."""
        if self.curves is None:
            return []
        own = filled_columns(self.curves) - BUILT_IN_CURVES
        return [name for name in self._averaged if name in own]

    def frame(self, name: str = "table") -> Any:
        """Returns `table`, `points` (the means over seeds), `answer`, `curves` or `players` as a pandas frame.

        `answer` has a row for each setting, with the varied keys, the number of successful `trials`, and the means that
        the answer quotes. `NAME_error` is the standard error of a mean. A mean is missing unless all trials have a
        value. `players` has the curves by player, with a row for each `trial`, `time` and `player`. Its columns are
        `moves`, `error`, `regret`, `staleness`, `staleness_since_sent` and your own player metrics. `curves` and
        `players` also have the `point`, the varied keys and the `seed` of each trial.

        In every frame, a varied function or class has its name, and None is `"none"` among other texts. Columns without
        any value are left out.

        Raises:
            ValueError: no such table.
        """
        curves = {"curves": self.curves, "players": self._players}
        tables = {"table": self.table, "points": self.points, "answer": self.points, **curves}
        if tables.get(name) is None:
            names = [key for key, table in tables.items() if table is not None]
            raise ValueError(f"frame is {name!r}, expected one of: {', '.join(names)}")
        if name == "answer":
            frame = self._named_frame(table_of_rows(self._ranking.points))
            counts = [column for column in frame if column.endswith("_count") and column[:-6] + "_error" in frame]
            frame = frame.drop(columns=["point", *counts], errors="ignore")
        elif name in curves:
            settings = self._named_frame(self.table.select(["trial", "point", *self.varied, "seed"]))
            # A varied key may have the name of a curve, as `moves` does.
            frame = tables[name].to_pandas().merge(settings, on="trial", suffixes=("", "_varied"))
        else:
            frame = self._named_frame(tables[name])
        empty = [column for column in frame if column not in self.varied and frame[column].isna().all()]
        counts = [f"{column}_count" for column in empty if name == "points"]
        return frame.drop(columns=[*empty, *counts], errors="ignore")

    def _named_frame(self, table: pa.Table) -> Any:
        frame = table.to_pandas()
        for key in frame.filter(self.varied).select_dtypes(exclude="number"):
            frame[key] = frame[key].fillna("none").map(readable_value)  # pandas drops missing keys from groups.
        return frame

    @cached_property
    def points(self) -> pa.Table:
        """A table of means over seeds, with one row for each setting (point) of the study.

        A row holds the varied keys, the number of successful `trials`, and the mean of each metric.

        Each mean is taken over the trials that have a value for the metric. `NAME_count` is the number of these trials,
        and `NAME_error` is the standard error of the mean. The standard error is null for a single trial.
        """
        return table_of_rows(point_means(successful_trials(self), self.varied, self._averaged))

    def difference(self, one: Mapping[str, Any], other: Mapping[str, Any], column: str | None = None) -> Difference:
        """Returns the mean of a column at one setting minus that at another, with its 95 % confidence interval.

        The difference is paired over the seeds at which both settings have a value. If there are fewer than two such
        seeds, as in a study that is not `paired`, the interval is Welch's. If all seeds give the same difference, the
        test is exact, and there is no interval.

        Arguments:
            one: values of varied keys that select one setting.
            other: the values in which the second setting differs from the first.
            column: a numeric column of `table`, by default that of the objective.

        Returns:
            An object with the `mean`, its standard `error`, the limits `low` and `high`, `p`, and the `test` in words.
            `adjusted_low`, `adjusted_high` and `adjusted_p` allow for the comparison of all pairs of settings, and
            `correction` describes this. Use them unless this is the only comparison, and was planned in advance.

        Raises:
            StudyError: the values select no setting or several, or a setting has no comparable value in the column.
        """
        if column is None:
            if (objective := objective_of(self)) is None:
                raise StudyError("the study has no objective; name the column to compare")
            column = objective.column
        column = mean_column(column, self._averaged)
        require_columns(self._averaged, [column], "the numeric results", "the difference")
        settings = [self._trials_at(one), self._trials_at({**one, **other})]
        if column in incomparable_columns(clocks_of([*settings[0], *settings[1]])):
            raise StudyError(f"the two settings count {column} in different units; compare another column")
        if column not in self._compared:
            self._compared[column] = Comparisons.of(successful_trials(self), column)
        comparisons = self._compared[column]
        for first, *_ in settings:
            if first["point"] not in comparisons.settings:
                raise StudyError(f"{setting_text(self.varied, first)} has no value of {column}")
        return comparisons.difference(settings[0][0]["point"], settings[1][0]["point"])

    def _trials_at(self, values: Mapping[str, Any]) -> Rows:
        require_columns(self.varied, list(values), "the varied keys", "the difference")
        rows = [row for row in successful_trials(self) if has_values(row, values)]
        if (count := len(rows_by(rows, "point"))) != 1:
            raise StudyError(
                f"{count} settings with successful trials have {dict(values)}, expected one; give a played value of "
                f"each varied key: {', '.join(self.varied)}"
            )
        return rows

    def differences(self, key: str, value: Any) -> pa.Table:
        """Compares each setting (point) of the study with a reference setting, and returns the mean differences.

        The study must be `paired`, which means that all points have the same seeds. The reference of a point is the
        point at which `key` equals `value` and all other varied keys are the same. Trials are subtracted seed by seed.

        Arguments:
            key: a varied key.
            value: the value of `key` at the reference points.

        Returns:
            A table like `points` with the mean differences, without the reference points. `trials` is the number of
            seeds at which both points were played. A seed is left out of a metric's mean if either of its two trials
            lacks that metric.

        Raises:
            StudyError: the study is not paired, or has no such key or value.
        """
        if not self.file.shares_seeds:
            raise StudyError(f"study {self.file.name} has different seeds at every point; play it with paired: true")
        trials = successful_trials(self)
        if key not in self.varied or all(row[key] != value for row in trials):
            raise StudyError(
                f"no trial has {key} = {value!r}, expected a varied key ({', '.join(self.varied)}) and a value of it"
            )
        shared = itemgetter("replicate", *(name for name in self.varied if name != key))
        references = {shared(row): row for row in trials if row[key] == value}
        differences = [
            row | {name: _less(row[name], reference[name]) for name in self._averaged}
            for row in trials
            if row[key] != value and (reference := references.get(shared(row)))
        ]
        return table_of_rows(point_means(differences, self.varied, self._averaged))

    @cached_property
    def _averaged(self) -> list[str]:
        """The columns that are averaged over seeds: all numeric columns except trial identifiers and varied keys."""
        return [
            column.name
            for column in self.table.schema
            if (pa.types.is_floating(column.type) or pa.types.is_integer(column.type))
            and column.name not in (*_PLAIN, *self.varied)
        ]

    def summary(self) -> dict[str, Any]:
        """Returns a summary of the study as plain values for JSON. An entry that does not apply is None."""
        rows = self.table.to_pylist()
        objective = objective_of(self)
        ranked = self._ranking.ranked
        ratios = [abs(row["rate_ratio"] - 1) for row in rows if row.get("rate_ratio") is not None]
        return {
            "study": self.file.name,
            "trials": self.planned,
            "points": self.file.points,
            "seeds": self.file.replicates,
            "seed": self.file.seed,
            "finished": len(rows),
            "failed": self.failed,
            "objective": None if objective is None else str(objective),
            "best": {key: ranked[0][key] for key in self.varied} if ranked else None,
            "answer": self.answer,
            "caveats": self.caveats,
            "target_pooled": self.target_pooled,
            "notes": list(self.notes),
            **({} if self.tuning is None else {"tuning": asdict(self.tuning)}),
            "claim": self.file.claim
            and {
                "says": self.file.claim.says,
                "source": self.file.claim.source,
                "verdict": self.verdict,
                "findings": [asdict(finding) for finding in self.findings],
            },
            "outcomes": dict(sorted(Counter(row["outcome"] for row in rows).items())),
            "rates": {
                "compared": len(ratios),
                "mean_deviation": float(np.mean(ratios)) if ratios else None,
                "largest_deviation": max(ratios) if ratios else None,
            },
            "directory": str(self.path),
            "table": str(self.path / "table.parquet"),
        }

    def _repr_html_(self) -> str:
        """Returns the answer with its table and its caveats. If no setting is ranked, the table is that of `points`."""
        import pandas as pd  # slow to import, and only a notebook needs it

        answer = f"<p>{escape(' '.join(self._ranking.sentences))}</p>" if self._has_answer else ""
        title = f"<p>{escape(self.file.name)}: {trial_count(self)}; mean ± standard error over seeds</p>"
        if cells := self._ranking.cells:
            table = pd.DataFrame(cells[1:], columns=cells[0]).to_html(index=False)
        else:
            table = self.frame("points").to_html(index=False, max_rows=_MOST_SHOWN, max_cols=_MOST_SHOWN)
        notes = "".join(f"<p><small>{escape(text)}</small></p>" for text in self.caveats)
        return f"{answer}{title}{table}{notes}<p><code>frame()</code> has all settings and columns.</p>"


def trial_count(study: Study) -> str:
    """Returns how many of the planned trials succeeded, and how many failed if any did."""
    count = f"{len(study.table) - study.failed:,} of {study.planned:,} trials"
    return f"{count} succeeded, {study.failed:,} failed" if study.failed else count


def failure_note(study: Study) -> str:
    """Returns a sentence that counts the failed trials and names their settings, or an empty string if none failed."""
    if not study.failed:
        return ""
    settings = []
    for trials in rows_by(study.table.to_pylist(), "point").values() if study.varied else ():
        if failed := sum(row["outcome"] == FAILED for row in trials):
            settings.append(f"{failed} of {len(trials)} with {setting_text(study.varied, trials[0])}")
    if len(settings) > _MOST_NAMED:
        settings[_MOST_NAMED:] = [f"others at {len(settings) - _MOST_NAMED} of the remaining settings"]
    return f"{study.failed:,} of {study.planned:,} trials failed{': ' * bool(settings)}{'; '.join(settings)}."


def _gaps(study: Study) -> list[str]:
    """Returns the sentences about failed and unplayed trials."""
    played = len(study.table)
    partial = f"Only {played:,} of {study.planned:,} trials have been played." if played < study.planned else ""
    return list(filter(None, [failure_note(study), partial]))


def successful_trials(study: Study) -> Rows:
    """Returns the rows of the trials that did not fail."""
    return [row for row in study.table.to_pylist() if row["outcome"] != FAILED]


def objective_of(study: Study) -> Objective | None:
    """Returns the objective by which a study ranks its settings.

    The default is the highest accuracy or R², or the highest AUC if the runs lead with it. The result is None if the
    study names no objective and measured none of them.
    If the study has budgets, the objective is taken within the first, unless it names another.
    """
    if study.file.objective is not None:
        objective = Objective.parse(study.file.objective)
    else:
        defaults = [Objective(f"{score}_mean", maximise=True) for score in leading_scores(successful_trials(study))]
        known = [one for one in defaults if any(map(one.is_known, study.points.to_pylist()))]
        if not known:
            return None
        objective = known[0]
    return replace(budgeted(objective, budgets_of(study.file.budget)), failed_points=study._failed_points)


def leading_columns(study: Study) -> list[str]:
    """Returns the columns that the tables of a study show first.

    These are the column of the objective, the bytes or else its values within the budgets with the bytes and time used,
    the columns that the figures plot, and the columns of the user's metrics. Training alone follows each score.
    """
    objective = objective_of(study)
    names = [] if objective is None else [objective.column]
    budgets = budgets_of(study.file.budget)
    if objective is not None and not budgets:
        names += ["bytes", *study._own_metrics]
    metric = "held_out" if objective is None else curve_behind(objective.column)
    names += [budget.column(name) for budget in budgets for name in (metric, "bytes", "time")]
    names += [budget.column(f"best_{metric}") for budget in budgets[:1]]
    present = filled_columns(study.table).intersection(study._averaged)
    for section in study.figures.values():
        if section.kind == "curves" and budgets:  # The final value of a curve may exceed the budgets.
            names += [budget.column(y) for y in section.y for budget in budgets]
        elif section.kind == "curves":
            if "error_rms" in section.y and "mmd_first" in present:  # The speed says more than the final distance.
                timed = "time_to_target" if "time_to_target" in present else "moves_to_target"
                names += [timed, "measured_rate", "predicted_rate"]
            for y in section.y:
                names += [n for n in (_FINAL_VALUES.get(y, y), f"{y}_mean", f"mean_{y}") if n in present][:1]
        else:
            names += [*section.y, section.x, *section.best.values()]
    built_in = {"seconds", *measure_columns(study.file.measure)}
    if SPECTRAL_GAP not in map(column_name, study.file.measure):  # A metric of the user may have this name.
        built_in.add(SPECTRAL_GAP)
    if not has_single_players(study.file.measure):
        names += [name for name in study._averaged if name not in built_in and not (budgets and WITHIN in name)]
    return [name for name in with_alone_columns([name for name in names if name in present]) if name in present]


def _less(one: float | None, other: float | None) -> float | None:
    return None if one is None or other is None else one - other


def figure_columns(names: Sequence[str]) -> list[str]:
    """Returns the columns of `Study.points` without the standard errors and counts.

    >>> figure_columns(["trials", "rate", "rate_error", "rate_count", "a_error", "a_error_error", "a_error_count"])
    ['trials', 'rate', 'a_error']
    """
    means = [name for name in names if f"{name}_count" in names]
    beside = {f"{name}_{what}" for name in means for what in ("error", "count")}
    return [name for name in names if name not in beside]
