"""The quality report of a run on a table. The page docs/reference/models.md explains the report."""

from collections.abc import Hashable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import numpy as np

from ...games import Batch, Game
from ...games.folds import independent_rows
from ...games.metadata.grid import PRESENT, UNKNOWN
from ...games.specs.task import numeric_target
from ...topology._support.phrases import abridged, counted
from ..evaluation.copied_rows import table_columns
from .table_metrics import FOLDS, Metric, detector_auc, nearest_is_training, pooled_tstr_auc, pooled_tstr_r2
from .table_rows import Sample, TableRows, table_rows

_TITLES = {
    "detector": "detector AUC",
    "tstr": "pooled TSTR AUC",
    "tstr_r2": "pooled TSTR R²",
    "rules": "broken rules",
    "closeness": "closeness",
}

_FEWEST, _FEWEST_NEIGHBOURS, _FEWEST_OF_CLASS = 100, 20, 10
"""The minimum numbers of rows that the table quality metrics need.

The detector and TSTR need `_FEWEST` rows in each sample, and closeness needs `_FEWEST_NEIGHBOURS`. TSTR scores a class
only if it has `_FEWEST_OF_CLASS` held-out rows.
"""

_FEW = 500
"""With fewer rows than this, the report warns that the detector of generated rows finds only large differences."""

_MOST_CLASSIFIED, _MOST_SEARCHED, _MOST_CLASSES = 2_000, 500, 10


_SENTENCES = {
    "rises": "{1} rises as {0} rises",
    "falls": "{1} falls as {0} rises",
    "determines": "{0} determines {1}",
    "bands": "{1} names intervals of {0}",
    "precedes": "{0} ≤ {1}",
}


class BrokenRule(NamedTuple):
    """A rule that the training rows follow, with the shares of generated rows and of held-out rows that break it."""

    rule: str
    generated: float
    held_out: float | None


@dataclass(frozen=True)
class TableQuality:
    """The quality of the table rows that the players generated at the end of a run.

    Arguments:
        metrics: the metrics that could be measured, out of `detector`, `tstr`, `rules` and `closeness`. Each metric has
            a `value`, a `reference` value for real rows, and a standard `error`. For a numeric target, `tstr_r2` takes
            the place of `tstr`.
        details: for each of these four metrics, a description of the rows that it was measured on, or the reason why it
            was not measured.
        rules: the rules that hold in the training rows, the most often broken first.
        notes: sentences on what the metrics do not cover.
    """

    metrics: Mapping[str, Metric] = field(default_factory=dict)
    details: Mapping[str, str] = field(default_factory=dict)
    rules: tuple[BrokenRule, ...] = ()
    notes: tuple[str, ...] = ()

    def lines(self) -> list[tuple[str, str]]:
        """Returns one pair of strings for each metric: its title, and a description of its result."""
        results = {name: _result(name, metric) for name, metric in self.metrics.items()}
        return [(_TITLES[name], f"{results.get(name, 'not measured')}: {text}") for name, text in self.details.items()]

    def as_json(self) -> dict[str, Any]:
        """Returns plain values for a JSON file."""
        return {
            "metrics": {name: metric._asdict() for name, metric in self.metrics.items()},
            "details": dict(self.details),
            "rules": [rule._asdict() for rule in self.rules],
            "notes": list(self.notes),
        }

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> TableQuality:
        """Restores the report from the result of `as_json`."""
        metrics = {name: Metric(**metric) for name, metric in stored["metrics"].items()}
        rules = tuple(BrokenRule(**rule) for rule in stored["rules"])
        return cls(metrics, stored["details"], rules, tuple(stored["notes"]))


def table_quality(game: Game, generated: Mapping[Hashable, Batch | None]) -> TableQuality | None:
    """Compares generated rows with held-out rows, or returns None if the data is not a table.

    The result depends on its arguments alone, and its cost is bounded; see `table_rows`.

    Arguments:
        game: the game that was played.
        generated: the rows that each player generated at the end.
    """
    if not table_columns(game) or any(v.shape for player in game.players for v in game.space(player)):
        return None
    labels = (getattr(spec.family, "label", spec.label) for spec in game.specs.values())
    target = next(filter(None, map(numeric_target, game.specs.values())), None)
    label = target or next(filter(None, labels), None)
    rows = table_rows(game, generated, label)
    if rows is None:
        why = "it needs real rows in this process (data.where=driver) and generated rows (play.measure above 0)"
        return TableQuality(notes=(f"The quality of the table was not measured: {why}.",))
    comparable, limits = _comparable(game, rows)
    rules, broken = _rules(rows)
    results = {
        "detector": _detector(comparable),
        "tstr_r2" if target else "tstr": _tstr(comparable, label),
        "rules": broken,
        "closeness": _closeness(comparable),
    }
    return TableQuality(
        {name: metric for name, (metric, _) in results.items() if metric is not None},
        {name: detail for name, (_, detail) in results.items()},
        rules,
        (*limits, *_scope_notes(game, rows)),
    )


def _result(name: str, metric: Metric) -> str:
    value, reference, error = metric
    if name == "detector":
        return f"{value:.3f} ± {error:.3f}, where 0.5 is best and 1 is worst"
    if name in ("tstr", "tstr_r2"):
        return f"{value:.3f} trained on generated rows, {reference:.3f} on real rows"
    if name == "rules":
        return f"{value:.1%} of generated rows" + ("" if reference is None else f", {reference:.1%} of held-out rows")
    return f"{value:.1%} of generated rows are nearest to a training row, {reference:.1%} ± {error:.1%} by chance"


# --- the metrics ------------------------------------------------------------------------------------------------------

_Result = tuple[Metric | None, str]
"""A pair of a metric and a description of the rows that it was measured on.

If the metric was not measured, the pair holds None and the reason.
"""


def _detector(rows: TableRows) -> _Result:
    if why := _shortage(rows, _FEWEST):
        return None, why
    groups = rows.held_out.groups
    if (count := independent_rows(rows.held_out.size, groups)) < FOLDS:
        return None, f"it needs {FOLDS} held-out groups, and the run has {count} (data.holdout)"
    generated = rows.generated.select(slice(_MOST_CLASSIFIED))
    detail = f"{generated.size:,} generated against {rows.held_out.size:,} held-out rows"
    if min(generated.size, rows.held_out.size) < _FEW:
        detail += ", so few that only large differences are detected"
    return detector_auc(rows.fields, rows.held_out.cells, generated.cells, groups), detail


def _tstr(rows: TableRows, label: str | None) -> _Result:
    if label is None:
        return None, "the table has no label (data.label)"
    if why := _shortage(rows, _FEWEST):
        return None, why
    k = next((k for k, column in enumerate(rows.columns) if column.variable == label), None)
    if k is None or len(rows.columns) < 2:
        return None, "it needs the label and another column in the rows of all players"
    training, test, generated = (s.select(s.cells.states[:, k] == PRESENT) for s in rows.samples)
    n = min(training.size, generated.size, _MOST_CLASSIFIED)
    if n < _FEWEST:
        return None, f"it needs {_FEWEST} training and {_FEWEST} generated rows with a label, and has {n}"
    detail = f"{rows.columns[k].name} predicted for {test.size:,} held-out rows, from {n:,} rows of each kind"
    samples = training.cells.select(slice(n)), generated.cells.select(slice(n)), test.cells
    targets = test.cells.values[:, k]
    if not rows.fields[k].categories:
        if len(np.unique(targets)) < 2:
            return None, "it needs held-out rows with different targets"
        return pooled_tstr_r2(rows.fields, k, *samples), detail
    counts = np.bincount(targets.astype(np.int64))
    frequent = np.argsort(-counts, kind="stable")[:_MOST_CLASSES]
    classes = [int(c) for c in frequent if counts[c] >= _FEWEST_OF_CLASS]
    if len(classes) < 2:
        return None, f"it needs two classes with at least {_FEWEST_OF_CLASS} held-out rows each"
    if len(classes) < np.count_nonzero(counts):
        detail += f", in its {len(classes)} most frequent classes"
    return pooled_tstr_auc(rows.fields, k, classes, *samples), detail


def _rules(rows: TableRows) -> tuple[tuple[BrokenRule, ...], _Result]:
    from ...games.data.preprocessing.schemas.rules import breaks, find_rules  # Only tables need the data package.

    reference = rows.training.cells
    rules = [rule for rule in find_rules(rows.fields, reference) if rule.significant]
    if not rules:
        return (), (None, f"no rule between two columns was found in {rows.training.size:,} training rows")

    def shares(sample: Sample) -> list[float]:
        """Returns the share of rows that break each rule, followed by the share that break at least one rule."""
        broken = np.array([breaks(rule, reference, sample.cells) for rule in rules])
        return [*broken.mean(axis=1).tolist(), float(broken.any(axis=0).mean())]

    generated = shares(rows.generated)
    held_out = shares(rows.held_out) if rows.held_out.size >= _FEWEST_NEIGHBOURS else [None] * len(generated)
    texts = [_SENTENCES[r.kind].format(rows.columns[r.first].name, rows.columns[r.second].name) for r in rules]
    listed = sorted(map(BrokenRule, texts, generated, held_out, strict=False), key=lambda rule: -rule.generated)
    detail = f"{counted(len(rules), 'rule')} found in {rows.training.size:,} training rows"
    if listed[0].generated:
        detail += f", most often broken “{listed[0].rule}”"
    return tuple(listed), (Metric(generated[-1], held_out[-1]), detail)


def _closeness(rows: TableRows) -> _Result:
    if why := _shortage(rows, _FEWEST_NEIGHBOURS):
        return None, why
    generated = rows.generated.select(slice(_MOST_SEARCHED))
    metric = nearest_is_training(rows.fields, rows.training, rows.held_out, generated.cells)
    return (
        metric,
        f"{generated.size:,} rows among {rows.training.size:,} training and {rows.held_out.size:,} held-out rows",
    )


def _shortage(rows: TableRows, fewest: int) -> str | None:
    """Returns the reason why there are too few rows or columns to compute a metric, or None if there are enough."""
    if rows.held_out.size < fewest:
        return f"it needs {fewest} held-out rows, and the run has {rows.held_out.size or 'none'} (data.holdout)"
    if rows.generated.size < fewest:
        return f"it needs {fewest} generated rows, and the run has {rows.generated.size or 'none'} (play.measure)"
    return None if rows.columns else "no column is known in the rows of all players"


# --- what is compared -------------------------------------------------------------------------------------------------


def _comparable(game: Game, rows: TableRows) -> tuple[TableRows, list[str]]:
    """Makes the training, held-out and generated samples comparable, by dropping players, columns or rows.

    This removes the differences between the samples that are not due to the model. Returns the reduced samples, and a
    list with a note on each omission.
    """
    if not rows.held_out.size:
        return rows, []
    notes, specs = [], [game.specs[player] for player in rows.players]
    holders = [k for k, spec in enumerate(specs) if spec.holdout_parts]
    samples = [sample.select(np.isin(sample.owners, holders)) for sample in rows.samples]
    if without := len(specs) - len(holders):
        notes.append(f"Detector, TSTR and closeness leave out the players without held-out rows ({without}).")
    known = ~np.any([(sample.cells.states == UNKNOWN).any(axis=0) for sample in samples], axis=0)
    if not known.all():
        names = abridged([column.name for column, kept in zip(rows.columns, known, strict=True) if not kept], 6)
        notes.append(f"Detector, TSTR and closeness leave out the columns that some players lack: {names}.")
    samples = [sample._replace(cells=sample.cells.select(np.s_[:, known])) for sample in samples]
    complete = [(sample.cells.states == PRESENT).all(axis=1) for sample in samples]
    if complete[1].all() and not complete[0].all() and not any(spec.holdout_with_gaps for spec in specs):
        samples = [sample.select(kept) for sample, kept in zip(samples, complete, strict=True)]
        notes.append("Only complete rows were held out, so detector, TSTR and closeness leave out the others.")
    places = np.flatnonzero(known)
    columns, fields = tuple(rows.columns[k] for k in places), tuple(rows.fields[k] for k in places)
    return TableRows(columns, fields, rows.players, rows.omitted, *samples), notes


def _scope_notes(game: Game, rows: TableRows) -> Iterator[str]:
    if len(game.players) > 1:
        yield (
            f"The rows of {counted(len(rows.players), 'player')} are pooled in proportion to their real rows. If "
            "players hold different populations, a single player can differ from the pool. So can perfect models, "
            "because the graph gives each player's data another share."
        )
    if rows.omitted:
        yield f"Only {len(rows.columns)} of {len(rows.columns) + rows.omitted:,} columns are compared."
    total = sum(game.specs[player].rows for player in rows.players)
    if rows.training.size < total:
        yield f"Only {rows.training.size:,} of {total:,} training rows are searched, so closeness understates copying."
    if any(spec.private is not None for spec in game.specs.values()):
        yield "These metrics are computed from private rows without noise, and ε does not cover them."
