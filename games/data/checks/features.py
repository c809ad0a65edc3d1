"""Finds faults of the columns and arrays from which players learn."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note, Remedy
from ....topology._support.values.mappings import by_key, without
from ...variables.variable import Variable, holds_integers
from ..coding import INTENSITIES
from ..dataset import Dataset
from ..preprocessing.columns.columns import key_of, words_of
from ..preprocessing.columns.identifiers import why_numbers_identify, why_texts_identify
from ..preprocessing.equal_rows import features_of
from ..preprocessing.repairs import Site, site_values, unconfirmed
from ..sources.groups import cells_of_variable, first_of_groups
from ..spec import ALL_FEATURES, DataSpec, Source

_FEWEST_ROWS = 40
"""The number of rows from which a perfect prediction is no coincidence."""

_FEWEST_SUMMANDS = 10


def faults_of_features(
    datasets: Sequence[Dataset], sources: Sequence[Source], sites: Sequence[Site], spec: DataSpec
) -> Iterator[Note]:
    """Checks each scalar variable of tables and archives that the user has not confirmed."""
    holders: dict[str, list[Dataset]] = defaultdict(list)
    origins: dict[str, tuple[Variable, Source, bool]] = {}
    for dataset, source in zip(datasets, sources, strict=True):
        has_several = len(features_of(dataset)) > 1  # The only feature is meant to predict the label.
        for variable in unconfirmed(dataset, source):
            if not variable.shape:
                holders[variable.name].append(dataset)
                origins[variable.name] = variable, source, has_several

    for one, *others in by_key((key_of(name), name) for name in holders).values():
        if others and not any(others[0] in dataset.batch.space for dataset in holders[one]):
            yield Note(
                f"some sites call a column {one} and others {others[0]}, which would be two variables; spell them "
                "alike, or keep both with ",
                _confirmation(origins[one][0], holders[one][0], origins[one][1]),
                kind="differing codes",
            )

    for name, (variable, source, has_several) in origins.items():
        first = holders[name][0]
        if (variable.kind != "real" or holds_integers(variable)) and site_values(sites, name):
            problem = Note("has one value at each site, so it gives the site of each row away", kind="site column")
        elif source.kind == "npz" and spec.finds_repeats(source) and _identifies(first, name):
            problem = Note("looks like identifiers, which players would learn and send", kind="identifier")
        elif has_several and _reveals_label(holders[name], variable):
            problem = Note(f"alone gives the label {first.predicted!r} of nearly every row", kind="revealing column")
        else:
            continue
        yield Note(
            f"the column {name} ",
            *problem.parts,
            "; leave it out with ",
            Remedy("data.drop", [*source.options.get("drop", ()), name]),
            " (or with data.group, if it names patients or other individuals), or keep it with ",
            _confirmation(variable, first, source),
            kind=problem.kind,
        )


def differing_scales(datasets: Sequence[Dataset], sources: Sequence[Source], spec: DataSpec) -> Iterator[Note]:
    """Finds arrays whose scales differ between sources. A player that sees no other source expects pixels in [0, 1]."""
    is_alone = spec.preprocessing.at_players and len(spec.sources) + any(one.test for one in spec.sources) > 1
    for dataset, source in zip(datasets, sources, strict=True):
        for variable in unconfirmed(dataset, source):
            name = variable.name
            if (scale := dataset.coding.scales.get(name)) is None or scale.intensities:
                continue
            differs = any(scale.differs(one.coding.scales.get(name, scale)) for one in datasets)
            if differs or (is_alone and len(variable.shape) > 1 and scale.is_unscaled(INTENSITIES)):
                yield Note(
                    f"{name} has {scale.coarse()} in {dataset.name}, unlike the rows of other sites or images of "
                    "bytes, which are scaled to [0, 1]; save all alike, or keep the scales with ",
                    _confirmation(variable, dataset, source),
                    kind="differing scales",
                )


def rows_of_totals(sites: Sequence[Site]) -> Iterator[Note]:
    """Finds a row at either end of a site or a table that has the sum of all other rows in some column."""
    for own in by_key((id(site.dataset), site) for site in sites).values():
        dataset = own[0].dataset
        names, whole = _amounts(dataset)
        for name, amounts in ((dataset.name, whole), *((site.name, whole[site.rows]) for site in own)):
            is_sum = np.isclose(2 * np.vstack([amounts[:1], amounts[-3:]]), amounts.sum(axis=0), 1e-6, 0).any(axis=0)
            is_sum &= ((amounts > 0.5).sum(axis=0) > _FEWEST_SUMMANDS) & (amounts > -0.5).all(axis=0)
            if is_sum.any():
                yield Note(
                    f"the first or one of the last rows of {name} has the sum of all others in "
                    f"{names[is_sum.argmax()]}; remove this row of totals, or if it is an ordinary row, move it to the "
                    "middle",
                    kind="totals",
                )
                return


def _confirmation(variable: Variable, dataset: Dataset, source: Source) -> Remedy:
    if source.kind == "table" and not variable.shape:
        return Remedy("data.options.kinds", {**(source.options.get("kinds") or {}), variable.name: variable.kind})
    return Remedy("data.columns", [feature.name for feature in features_of(dataset)])


def _identifies(dataset: Dataset, name: str) -> bool:
    """Returns whether a table would leave an array out as identifiers, such as row numbers."""
    cells = cells_of_variable(dataset, name).dropna()
    if cells.dtype.kind == "O":
        return bool(why_texts_identify(name, words_of(cells)))
    numbers = cells.to_numpy(np.float64)
    are_integers = len(numbers) and not (numbers % 1).any()
    return bool(are_integers and why_numbers_identify(name, numbers, len(np.unique(numbers)), False))


def _reveals_label(datasets: Sequence[Dataset], variable: Variable) -> bool:
    """Returns whether a variable is a function of the target, or a code from which the class can be looked up.

    A measurement that separates the classes by thresholds, as petals do species, is an ordinary predictor.
    """
    name = variable.name
    known = [(one, one.labelled & one._having(name) & _first_rows(one)) for one in datasets if one.predicted]
    if sum(rows.sum() for _, rows in known) < _FEWEST_ROWS:
        return False
    value_of = np.unique(np.concatenate([one.batch[name][rows] for one, rows in known]), return_inverse=True)[1]
    labels = np.concatenate([one.batch[str(one.predicted)][rows] for one, rows in known])
    _, label_of, counts = np.unique(labels, return_inverse=True, return_counts=True)
    if not value_of.any() or not label_of.any():
        return False
    if datasets[0].target is not None:
        return variable.kind != "categorical" and bool(abs(np.corrcoef(value_of, label_of)[0, 1]) >= 0.9999)

    distinct = value_of.max() + 1
    beside_largest = len(labels) - counts.max()
    if beside_largest < _FEWEST_ROWS or 5 * distinct > len(labels):  # Rare values determine any label.
        return False
    table = np.zeros((distinct, len(counts)), np.int32)
    np.add.at(table, (value_of, label_of), 1)
    exceptions = len(labels) - table.max(axis=1).sum()
    has_names = any(column.variable == name and column.decimals is None for column in datasets[0].columns)
    intervals = 1 + np.count_nonzero(np.diff(table.argmax(axis=1)))
    has_thresholds = not has_names and intervals <= 2 * len(counts) and intervals < distinct
    return bool(exceptions <= beside_largest / 100 and not has_thresholds)


def _first_rows(dataset: Dataset) -> NDArray[np.bool_]:
    """Returns a mask without the further rows of each individual that repeat its label, and so its attributes."""
    first = np.ones(len(dataset), bool)
    for keys in without(dataset.row_keys, ALL_FEATURES).values():
        first &= first_of_groups(keys, dataset.owners, dataset.batch[str(dataset.predicted)])
    return first


def _amounts(dataset: Dataset) -> tuple[list[str], NDArray[np.float64]]:
    """Returns the names of the numeric columns of a table and their values, `[n, columns]`, with 0 for gaps."""
    columns = [one for one in dataset.columns if one.kind in ("real", "count") and one.variable in dataset.batch.space]
    amounts = np.zeros((len(dataset), len(columns)))
    for k, column in enumerate(columns):
        if (values := dataset.batch[str(column.variable)]).ndim == 1:
            amounts[:, k] = column.numbers(values) * dataset._having(str(column.variable))
    return [column.name for column in columns], amounts
