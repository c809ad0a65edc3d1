"""The table headings and axis labels of the columns of a study."""

import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, final

from ....agents.metrics.declaration import Heading, filled_in
from ...answers.facts import reference_name
from ...engines.clocks import MOVES, Clock
from ...experiments.experiment import Experiment
from ...experiments.sections.section import all_keys
from ..rows import ReadOnlyRows
from .clock_columns import clocks_of
from .declarations import declaration_of

_LABELS = {name: Heading(declared.label, declared.unit) for name, declared, _ in all_keys(Experiment) if declared.label}


@final
@dataclass(frozen=True)
class Titles:
    """The headings and labels of columns, as far as they depend on the trials that are shown.

    Arguments:
        clocks: the clocks of the trials, which determine the units of time.
        reference: the name of the point from which distances are measured.
        is_mmd: whether the distances of all trials are a maximum mean discrepancy.
        size: the word for an amount of bytes. It is `traffic` where a unit such as MB follows.
    """

    clocks: Collection[Clock] = ()
    reference: str = "equilibrium"
    is_mmd: bool = False
    size: str = "bytes"

    @staticmethod
    def of(trials: ReadOnlyRows) -> Titles:
        """Returns the titles for these rows of a study's table."""
        return Titles(clocks_of(trials), reference_of(trials), distance_units(trials) == {"MMD"})

    def column(self, name: str) -> Heading:
        """Returns the heading of a column in a table. Keys of the experiment are left unchanged.

        >>> print(Titles().column("predicted_noise_floor_rms"), Titles().column("alpha.self_weight"), sep="; ")
        predicted noise floor; alpha.self_weight
        """
        metric = declaration_of(name)
        if metric is None:
            return written_heading(name if "." in name else name.replace("_", " "))
        if metric.predicts is not None and not metric.short:
            return self.column(metric.predicts)._replace(is_prediction=True)
        if metric.short:
            heading = self._heading(metric.short, metric.short_unit)
        else:
            heading = self._heading(metric.meaning, metric.unit, is_prediction=metric.is_theory)
        if metric.clock == "duration" and (units := self._simulated_units):
            return Heading(heading.name, units.pop() if len(units) == 1 else "units differ")
        if metric.clock == "rate" and len(steps := {clock.step for clock in self.clocks}) > 1:
            return Heading(heading.name, f"per {_either(steps)}")
        if metric.clock == "progress" and self._progress != MOVES:
            return Heading(f"{self._progress} to target")
        return heading

    def axis(self, name: str) -> Heading:
        """Returns the axis label of a metric or of an experiment key.

        >>> [str(Titles().axis(name)) for name in ("accuracy_2", "play.samples", "variance_predicted")]
        ['accuracy of player 2', 'message size (rows)', 'predicted variance of the models']
        """
        metric = declaration_of(name)
        if metric is not None and metric.predicts is not None:
            return self.axis(metric.predicts)._replace(is_prediction=True)
        if metric is not None and metric.clock == "rate":
            return Heading(metric.meaning, f"per {_either(clock.step for clock in self.clocks) or 'move'}")
        if name == "play.moves":
            return Heading(self._progress)
        if "." in name:
            units = self._simulated_units
            return key_label(name, units.pop() if len(units) == 1 else None)
        if metric is None or metric.clock is not None:
            return self.column(name)
        return self._heading(metric.meaning, metric.unit, is_prediction=metric.is_theory)

    def _heading(self, template: str, unit: str, *, is_prediction: bool = False) -> Heading:
        unit = "MMD" if self.is_mmd and unit == "RMS" else unit
        return Heading(filled_in(template, self.reference, self.size), unit, is_prediction)

    @property
    def _simulated_units(self) -> set[str]:
        return {clock.simulated_time_unit for clock in self.clocks if clock.simulated_time_unit is not None}

    @property
    def _progress(self) -> str:
        return _either(clock.time_unit for clock in self.clocks) or MOVES


def reference_of(rows: Iterable[Mapping[str, Any]]) -> str:
    """Returns `equilibrium` or `long-run mean`, the name of the point from which the trials measure their errors.

    >>> reference_of([{"predicted_long_run": "formula"}, {}])
    'equilibrium or long-run mean'
    """
    return _either(reference_name(row.get("predicted_long_run")) for row in rows) or "equilibrium"


def distance_units(rows: Iterable[Mapping[str, Any]]) -> set[str]:
    """Returns the units in which the trials measured their distance to the equilibrium: `MMD`, `RMS`, both or none.

    >>> distance_units([{"equilibrium_error_rms": 0.1, "mmd_first": 0.3}, {}])
    {'MMD'}
    """
    measured = (row for row in rows if row.get("equilibrium_error_rms") is not None)
    return {"RMS" if row.get("mmd_first") is None else "MMD" for row in measured}


def written_heading(text: str) -> Heading:
    """Returns the parts of a label or of a metric's name that the user wrote.

    >>> written_heading("predicted latency (s)")
    Heading(name='latency', unit='s', is_prediction=True)
    """
    whole = text.removeprefix("predicted ")
    match = re.fullmatch(r"(.*) \((.+)\)", whole, re.DOTALL)
    name, unit = match.groups() if match else (whole, "")
    return Heading(name, unit, is_prediction=whole != text)


def _either(words: Iterable[str]) -> str:
    return " or ".join(sorted(set(words)))


def key_label(key: str, time_unit: str | None = None) -> Heading:
    """Returns the label of an experiment key, with the unit of its plain numbers.

    A key without a label of its own, such as an option of the user's model, is spelled out word by word.

    Arguments:
        key: the dotted key.
        time_unit: the unit of simulated time, or None if it is not known.

    >>> print(key_label("network.latency.mean", "s"), key_label("model.options.hidden_units"), sep="; ")
    mean latency (s); model options hidden units
    """
    if match := re.fullmatch(r"(\w+)\.players\.([^.]+)\.(.+)", key):
        general = key_label(f"{match[1]}.{match[3]}", time_unit)
        return Heading(f"player {match[2]}: {general.name}", general.unit)
    if label := _LABELS.get(key) or _LABELS.get(key.removesuffix(".kind").removesuffix(".default")):
        tick = "s" if time_unit == "s" else "unit of time"
        return Heading(label.name, label.unit.format(time=time_unit or "units of time", tick=tick))
    return Heading(re.sub(r"[._]", " ", key))
