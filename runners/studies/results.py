"""What a study found, as tables of its trials and their means, and the directory that holds it."""

import json
import logging
import math
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from functools import cached_property
from html import escape
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa

from ..experiments.old_keys import renewed_column
from ..reports.numbers import MISSING, with_error
from ..runs.run import about, parquet_bytes
from ..storage.atomic import write_whole
from ..storage.directory import FORMAT, format_of, is_vacant, only_writer, write_format
from ..storage.file_names import readable
from ..storage.paths import RunPath, listing, new_folder, run_path
from .overwrites import applying_order
from .study import ClaimFinding, FigureSection, StudyError, StudyFile, check_claim, dump_study, load_study, parse_study

FAILED = "failed"
"""The outcome of a trial that raised, or whose process died."""

REORDERED = "reordered"
"""Optional key of the result of a trial: its varied keys were applied in `applying_order`, not in that of the file."""

_WARNINGS = "warnings.json"

MAIN_COLUMNS = (
    "accuracy_mean",
    "equilibrium_error_rms",
    "predicted_noise_floor_rms",
    "total_variation_mean",
    "measured_rate",
    "predicted_rate",
    "rate_ratio",
    "likeness",
    "bytes_to_target",
    "predicted_spectral_radius",
    "nash_gap_max",
)
"""Columns that tables show first."""

_GOALS = {
    "accuracy_mean": (1, "the highest accuracy"),
    "equilibrium_error_rms": (-1, "the smallest distance to the equilibrium"),
    "total_variation_mean": (-1, "the smallest total variation"),
}
"""Columns by which a setting can be the best → the sign of what is better, and what the best one has."""

_PLAIN = ("trial", "point", "replicate", "seed")
"""Columns of numbers that name a trial, and are no figures."""

_MOST_SHOWN = 200
"""Points that a notebook shows."""

_MAIN_FIGURES = {
    "accuracy": ("accuracy_mean",),
    "error": ("equilibrium_error_rms", "predicted_noise_floor_rms"),
    "total-variation": ("total_variation_mean",),
}
"""Figures of a study that asks for none → their columns, of which the first must be known."""

_SIGNIFICANT = 0.01
"""The p-value up to which a difference is not put down to chance."""

Rows = list[dict[str, Any]]
"""Of a table: column → value each."""

Result = dict[str, Any]
"""Of a trial, as its file holds it: `row`, column → figure, and `curve`, column → values over time, or None."""


@dataclass(frozen=True, eq=False)
class Study:
    """What a study found, whether all of its trials have been played or not.

    Arguments:
        path: its directory.
        file: what is studied, with its experiment written out.
        planned: number of trials that it has in all.
        table: a row a finished trial: `trial`, `point`, `replicate`, the varied keys, `seed`, `outcome` (as of a run,
            or `failed`), the measures, `seconds` of wall-clock time, `error`.
        curves: `trial`, `time` (moves per player), `messages`, `bytes`, `nash_gap`, `error_rms`, `amplitude`, and means
            over players of what measurements show, such as `accuracy`; of at most 100 records a trial and all its
            measurements, null where a row has no value. None where none were kept.
        notes: settings without effect, and trials that cannot be read or trusted, in sentences.
    """

    path: RunPath
    file: StudyFile
    planned: int
    table: pa.Table
    curves: pa.Table | None
    notes: tuple[str, ...] = ()

    def __repr__(self) -> str:
        return f"<Study {self.file.name} in {self.path}: {len(self.table):,} of {self.planned:,} trials>"

    @property
    def varied(self) -> list[str]:
        """The varied keys."""
        return list(self.file.vary)

    @property
    def failed(self) -> int:
        """Number of trials that failed."""
        if not len(self.table):  # a table without rows has no columns
            return 0
        return sum(outcome == FAILED for outcome in self.table.column("outcome").to_pylist())

    @cached_property
    def answer(self) -> str | None:
        """Which setting is the best, and whether that is sure; None where nothing tells them apart."""
        points = self.points.to_pylist()
        for name, (sign, having) in _GOALS.items():
            candidates = [p for p in points if p.get(name) is not None]
            if len(candidates) < 2 or not self.varied:
                continue
            best, second, *_ = sorted(candidates, key=lambda p: -sign * p[name])
            first, then = (", ".join(f"{key}={point[key]}" for key in self.varied) for point in (best, second))
            doubt = "; the difference can be chance" if _welch_p(best, second, name) > _SIGNIFICANT else ""
            return (
                f"{first} has {having}, {mean_words(best, name)}. "
                f"Next is {then} with {mean_words(second, name)}{doubt}."
            )
        return None

    @cached_property
    def findings(self) -> list[ClaimFinding]:
        """What a published claim expects beside what was measured; nothing where the study tests none."""
        return [] if self.file.claim is None else check_claim(self.file.claim, self.points.to_pylist())

    @property
    def verdict(self) -> str | None:
        """Whether the claim holds here, in a sentence; None without one."""
        if self.file.claim is None:
            return None
        counts = Counter(finding.verdict for finding in self.findings)
        if counts["does not agree"]:
            return f"The measurement contradicts the claim in {counts['does not agree']} of {counts.total()} points."
        if counts["not measured"]:
            return f"{counts['not measured']} of {counts.total()} points were not measured: see which trials failed."
        if counts["undecided"]:
            return f"{counts['undecided']} of {counts.total()} points are undecided: play more seeds."
        return f"The measurement agrees with the claim in all of its {counts.total()} points."

    @cached_property
    def figures(self) -> dict[str, FigureSection]:
        """The figures that the study file asks for; where it asks for none, those of the main results.

        These are over the first varied key that has numbers, else the first, with a colour for each value of another.
        What is varied besides has its first value there.
        """
        if self.file.figures or not self.varied or self.failed == len(self.table):
            return dict(self.file.figures)
        rows = successful_trials(self)
        filled = {name for name in self.table.column_names if any(row[name] is not None for row in rows)}
        numbers = [key for key in self.varied if all(isinstance(row[key], int | float) for row in rows)]
        x = (numbers or self.varied)[0]
        others = [key for key in self.varied if key != x]
        shape: dict[str, Any] = {"kind": "dots"}
        if self.file.mode == "grid":
            shape = {"by": next(iter(others), None), "where": {key: rows[0][key] for key in others[1:]}}
        return {
            name: FigureSection(x=x, y=[column for column in columns if column in filled], **shape)
            for name, columns in _MAIN_FIGURES.items()
            if columns[0] in filled
        }

    def frame(self, name: str = "table") -> Any:
        """A table as a pandas frame: `table`, `points` (means over seeds) or `curves`.

        Raises:
            ValueError: no such table.
        """
        tables = {"table": self.table, "points": self.points, "curves": self.curves}
        if tables.get(name) is None:
            names = [key for key, table in tables.items() if table is not None]
            raise ValueError(f"frame is {name!r}, expected one of: {', '.join(names)}")
        return tables[name].to_pandas()

    @cached_property
    def points(self) -> pa.Table:
        """A row a point: the varied keys, `trials` (that did not fail), and of each figure its mean over seeds.

        The mean is over the trials that have the figure; `FIGURE_count` is their number, and `FIGURE_error` the
        standard error of the mean. Null if no trial has it; the error is null for a single trial.
        """
        return _table([self._mean(rows) for rows in rows_by(successful_trials(self), "point").values()])

    def differences(self, key: str, value: Any) -> pa.Table:
        """Each point less the one that differs from it in this varied key alone, seed by seed, of a `paired` study.

        Arguments:
            key: a varied key.
            value: of the key at the points that are subtracted.

        Returns:
            As `points`, with means over seeds of the differences, and `trials` the number of seeds at which both points
            were played; a difference counts where both have the figure; without the points that are subtracted.

        Raises:
            StudyError: the study is not paired, or has no such key or value.
        """
        if not self.file.paired and isinstance(self.file.seeds, int):
            raise StudyError(f"study {self.file.name} has other seeds at every point; play it with paired: true")
        points = rows_by(successful_trials(self), "point").values()
        if not any(trials[0].get(key) == value for trials in points) or key not in self.varied:
            raise StudyError(
                f"no trial has {key} = {value!r}, expected a varied key ({', '.join(self.varied)}) and a value of it"
            )
        others = [name for name in self.varied if name != key]
        bases = {tuple(trials[0][k] for k in others): trials for trials in points if trials[0][key] == value}
        means = []
        for trials in points:
            base = {row["replicate"]: row for row in bases.get(tuple(trials[0][k] for k in others), [])}
            pairs = [(row, base[row["replicate"]]) for row in trials if row["replicate"] in base]
            differences = [a | {name: _less(a[name], b[name]) for name in self._averaged} for a, b in pairs]
            if trials[0][key] != value and differences:
                means.append(self._mean(differences))
        return _table(means)

    def _mean(self, rows: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
        """The row of a point: means over its trials, see `points`."""
        point = {"point": rows[0]["point"], **{key: rows[0][key] for key in self.varied}, "trials": len(rows)}
        for name in self._averaged:
            values = [row[name] for row in rows if row[name] is not None]
            point[name] = float(np.mean(values)) if values else None
            point[f"{name}_error"] = float(np.std(values, ddof=1) / np.sqrt(len(values))) if len(values) > 1 else None
            point[f"{name}_count"] = len(values)
        return point

    @cached_property
    def _averaged(self) -> list[str]:
        """The columns that are numbers and neither name a trial nor say how it was played."""
        return [
            field.name
            for field in self.table.schema
            if (pa.types.is_floating(field.type) or pa.types.is_integer(field.type))
            and field.name not in (*_PLAIN, *self.varied)
        ]

    def summary(self) -> dict[str, Any]:
        """The figures of the study, for JSON; null where one does not apply."""
        rows = self.table.to_pylist()
        ratios = [abs(row["rate_ratio"] - 1) for row in rows if row.get("rate_ratio") is not None]
        return {
            "study": self.file.name,
            "trials": self.planned,
            "points": self.file.points,
            "seeds": self.file.replicates,
            "seed": self.file.seed,
            "finished": len(rows),
            "failed": self.failed,
            "answer": self.answer,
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
        """The points as a table, at most 200 of them, without empty columns."""
        import pandas as pd  # slow to import, and only a notebook needs it

        points = self.points
        names = [n for n in figure_columns(points.column_names) if points.column(n).null_count < len(points)]
        rows = points.slice(0, _MOST_SHOWN).to_pylist()
        cells = pd.DataFrame([[mean_words(row, name) for name in names] for row in rows], columns=names)
        more = f"<p>{len(points) - len(rows)} more points</p>" if len(points) > len(rows) else ""
        title = f"{self.file.name}: {len(self.table)} of {self.planned} trials, {self.failed} failed"
        best = "" if self.answer is None else f"<p><b>{escape(self.answer)}</b></p>"
        return f"{best}<p>{escape(title)}; mean ± standard error over seeds</p>{cells.to_html(index=False)}{more}"


def successful_trials(study: Study) -> Rows:
    """The rows of the trials that did not fail."""
    return [row for row in study.table.to_pylist() if row["outcome"] != FAILED]


def rows_by(rows: Rows, *columns: str) -> dict[tuple[Any, ...], Rows]:
    """Values of these columns → the rows that have them, in the order of first appearance."""
    groups: dict[tuple[Any, ...], Rows] = {}
    for row in rows:
        groups.setdefault(tuple(row[name] for name in columns), []).append(row)
    return groups


def _welch_p(one: Mapping[str, Any], other: Mapping[str, Any], name: str) -> float:
    """The p-value of Welch's test that two points have the same mean; 1 where seeds are too few."""
    if None in (one[f"{name}_error"], other[f"{name}_error"]):
        return 1.0
    counts = [point[f"{name}_count"] for point in (one, other)]
    spreads = [p[f"{name}_error"] * math.sqrt(n) for p, n in zip((one, other), counts, strict=True)]
    if not any(spreads):
        return 0.0
    from scipy.stats import ttest_ind_from_stats  # takes half a second to import

    test = ttest_ind_from_stats(one[name], spreads[0], counts[0], other[name], spreads[1], counts[1], equal_var=False)
    return float(test.pvalue)


def _less(one: float | None, other: float | None) -> float | None:
    return None if one is None or other is None else one - other


def figure_columns(names: Sequence[str]) -> list[str]:
    """The columns of `Study.points` without the errors and counts of others.

    >>> figure_columns(["trials", "rate", "rate_error", "rate_count", "a_error", "a_error_error", "a_error_count"])
    ['trials', 'rate', 'a_error']
    """
    means = [name for name in names if f"{name}_count" in names]
    beside = {f"{name}_{what}" for name in means for what in ("error", "count")}
    return [name for name in names if name not in beside]


def mean_words(row: Mapping[str, Any], name: str, *, digits: int = 2) -> str:
    """A figure of a row of `Study.points`, or of `Study.table`, as text; a dash where it is not known.

    Arguments:
        row: the point, or the trial.
        name: the column; of bytes it tells megabytes.
        digits: of the standard error. The figure itself has as many decimal places.

    >>> mean_words({"trials": 3, "rate": 0.41, "rate_error": 0.0213, "rate_count": 3}, "rate")
    '0.410 ± 0.021'
    >>> mean_words({"trials": 3, "rate": 0.41, "rate_error": None, "rate_count": 1}, "rate")
    '0.41 (1 of 3)'
    >>> mean_words({"bytes": 4226000}, "bytes")
    '4.226 MB'
    >>> mean_words({"trials": 3, "moves": 7884.6, "moves_error": 656.1, "moves_count": 3}, "moves")
    '7,880 ± 660'
    """
    value, error, count = row[name], row.get(f"{name}_error"), row.get(f"{name}_count")
    if value is None or (isinstance(value, float) and not math.isfinite(value)):
        return MISSING
    if name.startswith("bytes") and isinstance(value, int | float):
        text = with_error(value / 1e6, error and error / 1e6, digits) + " MB"
    else:
        text = with_error(value, error, digits)
    return text if count is None or count == row["trials"] else f"{text} ({count} of {row['trials']})"


# --- the directory ----------------------------------------------------------------------------------------------------


def read_study(path: RunPath | str) -> Study:
    """Reads the directory of a study, ended, going on or killed: all trials that are finished.

    A trial whose file cannot be read counts as not played, which `Study.notes` and a warning say.

    Arguments:
        path: the directory, or its URL.

    Raises:
        StudyError: it is no directory of a study, or its study.yaml is damaged.
        NewerVersionError: a newer version of the program wrote it.
        StorageError: nothing here can reach the storage of the URL.
    """
    where = run_path(path)
    if not (where / "study.yaml").is_file():
        raise StudyError(f"{where} is no directory of a study: it holds no study.yaml")
    file = load_study(where / "study.yaml")
    results, notes = read_trials(where, file)
    if wrong := sum(is_mislabelled(result, file) for result in results):
        notes += (
            f"{wrong} trials were played by an earlier version, in which a varied mapping replaced a varied key inside "
            f"it, so the table shows values that were not played; play them again with: nashgossip study {where}",
        )
        logging.getLogger(__name__).warning(notes[-1])
    return Study(where, file, file.planned, *tabulate(results), (*_read_warnings(where), *notes))


def is_mislabelled(result: Result, study: StudyFile) -> bool:
    """Whether an earlier version played a trial, and replaced one of its varied keys with a varied mapping."""
    if result.get(REORDERED) or not isinstance(study.experiment, dict):
        return False
    try:
        return applying_order(study, {**study.experiment.get("variants", {}), **study.variants}) != list(study.vary)
    except ValueError:  # a study that cannot be played again can still be read
        return False


def write_warnings(where: RunPath, messages: Sequence[str]) -> None:
    """Stores the warnings about settings without effect, which become `Study.notes`."""
    if messages:
        _write(where / _WARNINGS, _json(messages))


def _read_warnings(where: RunPath) -> tuple[str, ...]:
    file = where / _WARNINGS
    try:
        return tuple(map(str, json.loads(file.read_text("utf-8")))) if file.is_file() else ()
    except (ValueError, TypeError) as error:
        return (f"{file} is damaged ({error}), so warnings about settings are missing",)


def read_trials(where: RunPath, study: StudyFile) -> tuple[list[Result], tuple[str, ...]]:
    """The results of all finished trials, and a sentence for each file that cannot be read."""
    results, notes = dict[int, Result](), list[str]()
    for file in listing(where / "trials"):
        if file.suffix != ".json":
            continue
        try:
            result = json.loads(file.read_text("utf-8"))
            row = {renewed_column(name, study.vary): value for name, value in result["row"].items()}
            results[row["trial"]] = {**result, "row": row}
        except (ValueError, LookupError, TypeError) as error:
            notes.append(f"{file} is damaged ({error}), and its trial counts as not played")
            logging.getLogger(__name__).warning(notes[-1])
    return list(results.values()), tuple(notes)


@contextmanager
def open_study(path: RunPath | str | None, study: StudyFile) -> Iterator[RunPath]:
    """Opens the directory of a study, old or new, for writing; until the block ends no other process can.

    It holds `study.yaml`, `about.json`, `trials/NUMBER.json`, and the tables `table`, `points` and `curves` as Parquet.
    A trial is finished when its file is there. Every file is written whole or not at all, so that a study can be gone
    on with whenever its process was killed.

    Arguments:
        path: the directory, or its URL; a new directory `runs/study-NAME-TIME` if None.
        study: what is studied, with its experiment written out.

    Raises:
        StudyError: the directory holds another study, or something that is no study, or cannot be written to.
        BusyError: another process plays this study.
        StorageError: nothing here can reach the storage of the URL, or a link leads out of the directory.
    """
    if path is None:
        path = new_folder(Path("runs"), f"study-{readable(study.name)}-{datetime.now(UTC):%Y%m%d-%H%M%S}")
    where = run_path(path)
    file, text = where / "study.yaml", dump_study(study)
    if not file.is_file() and not is_vacant(where):
        raise StudyError(f"{where} exists already and holds no study.yaml; choose another --out, or move it away")
    with _writing(where):
        where.mkdir(parents=True, exist_ok=True)
    with only_writer(where):
        if file.is_file():
            _require_same(file, parse_study(text))
        if not file.is_file() or file.read_text("utf-8") != text:  # other words or figures of the same trials
            _write(file, text.encode())
        if not (where / "about.json").is_file():
            _write(where / "about.json", _json(about(study.seed)))
        elif (format_of(where) or 0) < FORMAT:  # an earlier version began it
            write_format(where)
        yield where


def write_trial(where: RunPath, result: Result) -> None:
    """Writes the file of a trial that has been played."""
    _write(where / "trials" / f"{result['row']['trial']:06d}.json", _json(result))


def write_tables(where: RunPath, file: StudyFile, results: Iterable[Result]) -> Study:
    """Writes the tables of a study anew, and returns what they hold."""
    study = Study(where, file, file.planned, *tabulate(results), _read_warnings(where))
    for name, table in (("table", study.table), ("curves", study.curves), ("points", study.points)):
        if (content := parquet_bytes(table)) is not None:
            _write(where / f"{name}.parquet", content)
    return study


def _write(file: RunPath, content: bytes) -> None:
    """Writes a file of a study, and the folder that it is in."""
    with _writing(file.parent):
        file.parent.mkdir(parents=True, exist_ok=True)
        write_whole(file, content)


@contextmanager
def _writing(folder: RunPath) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        why = error.strerror or error
        raise StudyError(f"{folder} cannot be written to: {why}; mend that, or choose another --out") from None


def as_begun(study: StudyFile, path: RunPath | str) -> StudyFile:
    """The study with the held-out rows of the one in a directory, which a released version may have begun.

    Arguments:
        study: with its experiment written out.
    """
    file = run_path(path) / "study.yaml"
    if not file.is_file():
        return study
    base = study.base()
    data = {
        **base["data"],
        "holdout_gaps": base["data"]["holdout_gaps"] and load_study(file).base()["data"]["holdout_gaps"],
    }
    return study.model_copy(update={"experiment": {**base, "data": data}})


def _require_same(file: RunPath, study: StudyFile) -> None:
    stored = parse_study(dump_study(load_study(file))).whole()  # earlier versions wrote credentials, and fewer keys
    differing = [
        field.alias or name
        for name, field in StudyFile.model_fields.items()
        if name not in ("description", "figures") and getattr(stored, name) != getattr(study, name)
    ]
    if differing:
        raise StudyError(
            f"{file.parent} holds another study: {', '.join(differing)} differ{'' if len(differing) > 1 else 's'}; "
            "choose another --out, or go on with the one that is there by giving its directory"
        )


def _json(value: Any) -> bytes:
    return (json.dumps(value, allow_nan=False) + "\n").encode()


# --- tables of Arrow --------------------------------------------------------------------------------------------------

_LAST = ("seconds", "error")
"""Columns that come after all others."""


def tabulate(results: Iterable[Result]) -> tuple[pa.Table, pa.Table | None]:
    """The table of trials, by number, and that of their curves if there are any: `trial` and the curves' columns."""
    trials = sorted(results, key=lambda result: result["row"]["trial"])
    table = _table([trial["row"] for trial in trials])
    curves = [(trial["row"]["trial"], trial["curve"]) for trial in trials if trial["curve"]]
    if not curves:
        return table, None
    columns: dict[str, Any] = {"trial": pa.array([n for n, c in curves for _ in c["time"]], pa.int64())}
    names = dict.fromkeys(name for _, curve in curves for name in curve)  # trials of earlier versions have fewer
    columns |= {name: _column([v for _, c in curves for v in c.get(name, [None] * len(c["time"]))]) for name in names}
    return table, pa.table(columns)


def _table(rows: Sequence[Mapping[str, Any]]) -> pa.Table:
    """Rows that need not have the same columns."""
    names = dict.fromkeys(name for row in rows for name in row)
    order = [*(n for n in names if n not in _LAST), *(n for n in _LAST if n in names)]
    return pa.table({name: _column([row.get(name) for row in rows]) for name in order})


def _column(values: Sequence[Any]) -> pa.Array:
    """Whole numbers of 64 bits, numbers, truth values or texts; what is none of these, or of several kinds, as JSON."""
    present = [v for v in values if v is not None]
    if present and all(isinstance(v, bool) for v in present):
        return pa.array(values, pa.bool_())
    whole = [v for v in present if not isinstance(v, float)]
    if not all(type(v) is int and abs(v) < 1 << 63 for v in whole):
        return pa.array([v if v is None or isinstance(v, str) else json.dumps(v) for v in values], pa.string())
    if present and len(whole) == len(present):
        return pa.array(values, pa.int64())
    return pa.array([None if v is None else float(v) for v in values], pa.float64())
