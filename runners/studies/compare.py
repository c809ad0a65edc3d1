"""Compares runs by making them the trials of a study, with its tables, figures and page."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import yaml

from ...agents.measures import MEASURES
from ..experiments.experiment import dump_experiment
from ..runs.records import evenly_spaced
from ..runs.run import Run, read_run
from ..storage.paths import RunPath, finite, without_credentials
from .measures import CURVE_POINTS, mean_or_none, summary_columns
from .results import Study, StudyStore
from .study import FigureSection, StudyError, StudyFile

_APART = ("name", "description", "seed", "variants", "observe", "cluster", "audit")
"""Sections of experiments by which runs are not told apart."""

_CURVES = ("error_rms", "nash_gap", "total_variation", "bits_per_byte", "accuracy", *(m.name for m in MEASURES))
"""What is drawn over time, if all runs have values for it."""

_LOGARITHMIC = ("error_rms", "nash_gap")


def compare(runs: Sequence[RunPath | str | Run], *, out: RunPath | str | None = None) -> Study:
    """Makes a study of runs that have ended.

    Runs of the same settings are the seeds of one point.

    Arguments:
        runs: directories or URLs of runs, or what was read from them; at least two.
        out: directory of the study; a new one in `runs` if left out.

    Raises:
        StudyError: fewer than two runs, one that has not ended, or a directory that holds something else.
        RunDirectoryError: one is no run directory.
    """
    read = [run if isinstance(run, Run) else read_run(run) for run in runs]
    if len(read) < 2:
        raise StudyError(f"{len(read)} runs were given, expected two or more to compare")
    for run in read:
        if run.summary is None:
            raise StudyError(f"{run.path} has not ended; go on with: nashgossip resume {run.path}")
    plans = [yaml.safe_load(without_credentials(dump_experiment(run.experiment))) for run in read]
    settings = [dict(_flat({key: value for key, value in plan.items() if key not in _APART})) for plan in plans]
    shared = {key for key, value in settings[0].items() if all(key in one and one[key] == value for one in settings)}
    keys = list(dict.fromkeys(key for one in settings for key in one if key not in shared))
    points: dict[str, int] = {}
    groups = [points.setdefault(repr([one.get(key) for key in keys]), len(points)) for one in settings]
    # A point is named after the directory of its first run, and numbered if two points would have one name.
    names = [Path(str(read[groups.index(group)].path)).name for group in groups]
    if len(set(names)) < len(points):
        names = [f"{name} ({group + 1})" for name, group in zip(names, groups, strict=True)]
    # One differing key with plain values becomes the varied key. Otherwise each setting is a variant of `run`.
    alone = len(keys) == 1 and all(isinstance(one.get(keys[0]), str | int | float | bool) for one in settings)
    key, values = (keys[0], [one[keys[0]] for one in settings]) if alone else ("run", names)
    variants = {"run": {name: {k: one[k] for k in keys if k in one} for name, one in zip(names, settings, strict=True)}}
    curves = [_curve(run) for run in read]
    file = StudyFile(
        name="compare",
        description=f"{len(read)} runs side by side.",
        experiment=plans[0],
        variants={} if alone or not keys else variants,
        vary={key: list(dict.fromkeys(values))} if keys else {},
        seeds=max(map(groups.count, groups)),
        figures=_figures(curves, key if keys else None),
    )
    trials = {}
    for number, (run, group) in enumerate(zip(read, groups, strict=True)):
        row = {
            "trial": number,
            "point": group,
            "replicate": groups[:number].count(group),
            **({key: values[number]} if keys else {}),
            "seed": run.experiment.seed,
            **summary_columns(run.summary or {}),
            "seconds": (run.summary or {}).get("seconds"),
            "error": None,
        }
        trials[number] = finite({"row": row, "curve": curves[number]})
    with StudyStore.opened(out, file) as store:
        for number, trial in trials.items():
            store.finish(number, trial)
        return store.tabulate(trials)


def _flat(tree: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Keys with dots and their values; lists and empty mappings are values."""
    for name, value in tree.items():
        if isinstance(value, Mapping) and value:
            yield from _flat(value, f"{prefix}{name}.")
        else:
            yield f"{prefix}{name}", value


def _curve(run: Run) -> dict[str, list[Any]]:
    """Records and measurements of a run over time; None where a figure is missing."""
    rows: dict[float, dict[str, Any]] = {}
    for row in run.run.take(evenly_spaced(len(run.run), CURVE_POINTS)).to_pylist():
        rows[row["time"]] = {name: row[name] for name in ("messages", "bytes", "nash_gap", "error_rms")}
    for measurement in run.measurements:
        means = {
            "total_variation": mean_or_none(measurement.total_variations),
            "bits_per_byte": mean_or_none(s.bits_per_byte for s in measurement.scores if s is not None),
            "accuracy": mean_or_none(measurement.accuracies),
            **{m.name: mean_or_none(measurement.figure(m.name)) for m in MEASURES},
        }
        rows.setdefault(measurement.time, {}).update({name: mean for name, mean in means.items() if mean is not None})
    times = sorted(rows)
    names = dict.fromkeys(name for row in rows.values() for name in row)
    return {"time": times, **{name: [rows[time].get(name) for time in times] for name in names}}


def _figures(curves: Sequence[Mapping[str, list[Any]]], by: str | None) -> dict[str, FigureSection]:
    names = [name for name in _CURVES if all(sum(v is not None for v in curve.get(name, ())) > 1 for curve in curves)]
    return {
        name: FigureSection(kind="curves", y=[name], by=by, y_scale="log" if name in _LOGARITHMIC else "linear")
        for name in names
    }
