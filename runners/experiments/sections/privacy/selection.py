"""Spends a share of the privacy budgets on the choice of the categories that an experiment does not declare."""

from collections.abc import Hashable, Mapping, Sequence

import numpy as np
from numpy.typing import NDArray

from .....games import Dataset, Privacy
from .....games.data.errors import abridged
from .....games.data.pipeline import PreparedData
from .....games.data.preprocessing.chosen_categories import Chosen
from .....games.data.preprocessing.chosen_formats import UNKNOWN_PRECISION, precisions
from .....games.data.preprocessing.columns.columns import OTHER
from .....games.data.spec import DataSpec, Source
from .....games.families.base import Array
from .....games.metadata.columns import column_of
from .....games.privacy import PrivacyError
from .....games.releases.selection import default_share, frequent_values, row_weight
from ...experiment import Experiment, with_keys
from ..data.entries import selects_categories
from ..data.loading import prepared_data
from .budgets import budgets_of

_FOR_CATEGORIES = 0.75
"""The fraction of the selection's budget for the categories. The rest decides on `OTHER` and on empty cells."""

_FOR_PRECISIONS, _NUMERIC_COLUMN = 0.25, 0.005
"""The importance of all precisions relative to all categories, and what a numeric column counts in `default_share`.

Both are small, because most rows of a column have the same precision.
"""

_MOST_UNLABELLED = 0.05
"""The largest fraction of the labelled rows whose classes may go unchosen. The scores leave these rows out."""


def with_chosen_categories(experiment: Experiment, players: Sequence[Hashable], wanted: Sequence[int]) -> Experiment:
    """Returns the experiment with its `privacy.categories`, which are drawn unless it has those of its variables.

    Raises:
        PrivacyError: the players read their own rows, or too many rows have rare classes.
    """
    section = experiment.privacy
    if not selects_categories(experiment):
        return experiment
    unchosen = with_keys(experiment, "privacy", categories={})
    budgets = budgets_of(unchosen, players)
    prepared = prepared_data(unchosen, players, wanted)
    sources = zip(prepared.datasets, prepared.preprocessors, strict=True)
    found = {name: one.batch.space[name] for one, own in sources for name in _undeclared(one, own.source, own.spec)}
    if not budgets or not found:
        return unchosen
    if section.selection and found.keys() == section.categories.keys():
        return experiment
    if experiment.data.where == "players":
        raise PrivacyError(
            "with data.where: players, no process has all rows to choose categories within the budget; declare "
            f"{abridged(list(found), 8)} in data.schema, or the classes in data.classes"
        )
    weights = _row_weights(prepared, {k: budgets.get(players[k]) for k in prepared.parts})
    columns = sum(1.0 if v.kind == "categorical" else _NUMERIC_COLUMN for v in found.values())
    share = section.selection or default_share(weights, columns)
    strictest = min(budgets.values(), key=lambda budget: budget.delta)
    chosen = _choose(prepared.datasets, list(found), prepared.spec, weights, strictest, share)
    return with_keys(experiment, "privacy", selection=share, categories=chosen)


def _row_weights(prepared: PreparedData, budgets: Mapping[int, Privacy | None]) -> Array:
    """Returns the weight of each row of the data sets. It is the least of its players, and 0 if it has none."""
    weights = {id(dataset): np.full(len(dataset), np.inf) for dataset in prepared.datasets}
    for k, part in prepared.parts.items():
        own = weights[id(part.dataset)]
        rows = np.concatenate([part.training_rows, part.held_out_rows])
        own[rows] = np.minimum(own[rows], row_weight(budgets[k]))
    joined = np.concatenate([weights[id(dataset)] for dataset in prepared.datasets])
    return np.where(np.isinf(joined), 0.0, joined)


def _undeclared(dataset: Dataset, source: Source, spec: DataSpec) -> list[str]:
    """Returns the scalar variables of a user's data whose categories, or whose empty cells, its rows determine."""
    if source.is_public:
        return []
    public = {column.variable: column.public for column in dataset.columns}
    names = []
    for v in dataset.batch.space:
        is_inferred = not public[v.name] if v.name in public else dataset.origin(v.name).inferred
        is_listed = v.name == dataset.label and bool(spec.classes)
        if is_inferred and not is_listed and not v.shape and (v.kind == "categorical" or v.name in public):
            names.append(v.name)
    return names


def _choose(
    datasets: Sequence[Dataset], names: Sequence[str], spec: DataSpec, weights: Array, strictest: Privacy, share: float
) -> Chosen:
    """Chooses the categories or precisions of the named variables from all data sets; see `frequent_values`.

    Raises:
        PrivacyError: the chosen classes leave out too many rows.
    """
    import pandas as pd

    label = next((dataset.label for dataset in datasets if dataset.label in names), None)
    features = [name for name in names if name != label]
    cells = {name: np.concatenate([_cells(dataset, name) for dataset in datasets]) for name in names}
    chosen: dict[str, list[str]] = {name: [] for name in names}

    categorical = [name for name in names if _is_categorical(datasets, name)]
    importance = {name: max(len(categorical) / 2, 1.0) if name == label else 1.0 for name in categorical}
    numeric = [name for name in names if name not in categorical]
    if numeric:
        importance |= dict.fromkeys(numeric, _FOR_PRECISIONS * max(sum(importance.values()), 1.0) / len(numeric))
    factorised = [
        pd.factorize(pd.Series(cells[name], dtype=object).mask(cells[name] == ""), sort=True) for name in importance
    ]
    codes = np.stack([codes for codes, _ in factorised], axis=1)
    part = share * (_FOR_CATEGORIES if features else 1)
    found = frequent_values(codes, np.array(list(importance.values())), weights, strictest, part)
    for name, (_, words), own in zip(importance, factorised, found, strict=True):
        chosen[name] = words[own].tolist()
        if name in numeric and not own:
            chosen[name] = [UNKNOWN_PRECISION]
    if label is not None:
        _require_classes(label, cells[label], chosen[label])
    if not features:
        return chosen

    questions = {(name, OTHER): _are_unchosen(cells[name], chosen[name]) for name in categorical if name != label}
    if spec.preprocessing.gap_variables:
        questions |= {(name, ""): pd.isna(cells[name]) for name in names}
    if questions:
        codes = np.stack(list(questions.values()), axis=1) - 1
        found = frequent_values(codes, np.ones(len(questions)), weights, strictest, share * (1 - _FOR_CATEGORIES))
        for (name, word), passed in zip(questions, found, strict=True):
            is_needed = bool(passed) or (word == OTHER and not chosen[name])
            if is_needed and word not in chosen[name]:
                chosen[name].append(word)
    return chosen


def _cells(dataset: Dataset, name: str) -> NDArray[np.object_]:
    """Returns the category of each row, the precision of a number, and None for a missing value."""
    cells = np.full(len(dataset), None, object)
    if name in dataset.batch.space:
        column = column_of(dataset.batch.space[name], dataset.columns)
        having = dataset._having(name)
        values = dataset.batch[name][having]
        cells[having] = np.array(column.words, object)[values] if column.words else precisions(column, values)
    return cells


def _is_categorical(datasets: Sequence[Dataset], name: str) -> bool:
    return any(name in one.batch.space and one.batch.space[name].kind == "categorical" for one in datasets)


def _are_unchosen(cells: NDArray[np.object_], chosen: Sequence[str]) -> NDArray[np.bool_]:
    known = {None, *chosen}
    return np.array([cell not in known for cell in cells], bool)


def _require_classes(label: str, cells: NDArray[np.object_], chosen: Sequence[str]) -> None:
    unchosen = _are_unchosen(cells, chosen).sum()
    labelled = _are_unchosen(cells, ()).sum()
    if unchosen > _MOST_UNLABELLED * labelled or (unchosen and len(chosen) < 2):
        raise PrivacyError(
            f"{unchosen:,} of {labelled:,} rows have classes of {label!r} that are too rare to be named within the "
            "privacy budget; if the classes are public knowledge, list them in data.classes or data.schema, and if "
            "they are amounts, declare the label as real"
        )
