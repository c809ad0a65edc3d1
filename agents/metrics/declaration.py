"""The declaration of a metric, from which records, result files, tables, plots and trackers describe it."""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from string import Template
from typing import Any, Final, Literal, NamedTuple

import numpy as np

Number = float | None
Count = int | None
"""The type of an integer metric. The value is None where the metric does not apply."""

type Limits = tuple[float, float]
"""The lowest and the highest value that a metric can take."""

UNBOUNDED: Final = (-math.inf, math.inf)
NON_NEGATIVE: Final = (0.0, math.inf)
AT_MOST_ONE: Final = (-math.inf, 1.0)
FRACTION: Final = (0.0, 1.0)
FRACTION_DIFFERENCE: Final = (-1.0, 1.0)


class Aggregate(NamedTuple):
    """A way to combine the values of all players, with the word that begins the title of the result."""

    word: str
    combine: Callable[[Sequence[float]], Any]


AGGREGATES: Final[Mapping[str, Aggregate]] = {
    "max": Aggregate("largest", max),
    "mean": Aggregate("mean", np.mean),
    "min": Aggregate("smallest", min),
    "sum": Aggregate("total", sum),
}
"""The aggregates by the suffix of their names."""


class Heading(NamedTuple):
    """The parts of a table heading or an axis label, which are joined only when it is shown.

    Arguments:
        name: the name of the quantity.
        unit: the unit, or another remark that follows in parentheses.
        is_prediction: whether the values are those that theory predicts for the quantity.

    >>> print(Heading("distance", "RMS", is_prediction=True))
    predicted distance (RMS)
    """

    name: str
    unit: str = ""
    is_prediction: bool = False

    def __str__(self) -> str:
        """Joins the parts."""
        name = f"predicted {self.name}" if self.is_prediction else self.name
        return f"{name} ({self.unit})" if self.unit else name


@dataclass(frozen=True)
class Declaration:
    """The name, title, unit, type, range and aggregation of one metric.

    A metric is declared once, in the list that belongs to the moment at which it is computed:

    - at every record: `recorded.COUNTERS` for a player, and `RECORD_METRICS` in `runners.convergence.trace` for a run;
    - at every measurement: `measures.MEASURES`;
    - at the end of a run: `PLAYER_COLUMNS` and `RUN_COLUMNS` in `runners.answers.columns`;
    - at the end of a trial: the decorator of its measure in `runners.studies.columns.measures`.

    Arguments:
        name: the name of its column or key. A dotted name `a.b` means key `b` in section `a` of a JSON file.
        meaning: a description in a few words, without the unit. It may have the placeholders of `filled_in`.
        unit: the unit of its value; empty for a plain number.
        kind: the type of its value.
        limits: the range of its values. Plots do not extend confidence intervals beyond it.
        aggregates: for a metric of a player, the keys of `AGGREGATES` by which the summary of a run combines the
            players. Each adds the key `NAME.KEY` to the summary, and the column `NAME_KEY` to every study.
        heading: its heading in the tables of a run. The default is `title`.
        short: its heading in the tables of a study, if that differs. For a metric of a player, it heads the mean.
        short_unit: the unit that follows `short`.
        terminal: for a metric of a player, its heading and its legend in the terminal's table of players.
        clock: `duration` for a simulated time, `progress` for a value of the run's `time`, or `rate` for a slope per
            unit of `time`. The unit of such a metric depends on the run.
        predicts: the name of the measured study column, if this metric is theory's prediction of it.
        is_theory: whether the title puts the word `predicted` before the `meaning`.
        percent: whether the tables and figures of a study show this fraction in per cent.
        note: the explanation of its name, which the tables of reports and studies print below.

    >>> Declaration("regret", "regret", unit="nats", limits=NON_NEGATIVE).aggregated("max").title
    'largest regret (nats)'
    """

    name: str
    meaning: str
    _: KW_ONLY
    unit: str = ""
    kind: Any = Number
    limits: Limits = UNBOUNDED
    aggregates: tuple[str, ...] = ()
    heading: str = ""
    short: str = ""
    short_unit: str = ""
    terminal: tuple[str, str] | None = None
    clock: Literal["duration", "progress", "rate"] | None = None
    predicts: str | None = None
    is_theory: bool = False
    percent: bool = False
    note: str = ""

    def __post_init__(self) -> None:
        object.__setattr__(self, "heading", self.heading or self.title)

    @property
    def title(self) -> str:
        """The description of the metric, followed by its unit in parentheses if it has a unit."""
        return str(Heading(filled_in(self.meaning), self.unit, self.is_theory))

    @property
    def single(self) -> bool:
        """Whether the value is a single number or string, which fits into a table cell."""
        return self.kind in (str, str | None, int, Count, float, Number)

    def aggregated(self, key: str) -> Declaration:
        """Returns the declaration of an aggregate over players. `key` is a key of `AGGREGATES`."""
        low, high = self.limits
        if key == "sum":
            low, high = (0.0 if low >= 0 else -math.inf), math.inf
        meaning = f"{AGGREGATES[key].word} {Heading(self.meaning, is_prediction=self.is_theory)}"
        return Declaration(
            f"{self.name}.{key}", meaning, unit=self.unit, limits=(low, high), percent=self.percent, note=self.note
        )


def filled_in(template: str, reference: str = "equilibrium", size: str = "bytes") -> str:
    """Fills in the placeholders of a declared text.

    `$reference` is the point from which distances are measured. `$size` is the word for an amount of bytes.

    >>> filled_in("distance to the $reference", "long-run mean")
    'distance to the long-run mean'
    """
    return Template(template).safe_substitute(reference=reference, size=size)
