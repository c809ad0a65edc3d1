"""Finds the faults of prepared data that would make its scores wrong.

A finding is a note with a setting that corrects the data, and one that confirms it. Built-in data sets have none.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import combinations

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note, Remedy, has_kind
from ....topology._support.values.mappings import by_key
from ...variables.variable import Variable, holds_integers
from ..coding import INTENSITIES, numbered_alike
from ..dataset import Dataset
from ..errors import DataSpecError, abridged
from ..free_texts import TEXT_RULE
from ..partition.owners import site_findings
from ..pipeline import PreparedData
from ..preprocessing.classes import is_number, row_classes
from ..preprocessing.columns.columns import words_of
from ..preprocessing.columns.identifiers import why_numbers_identify, why_texts_identify
from ..preprocessing.equal_rows import feature_matrix, features_of
from ..preprocessing.repairs import Site, merged_classes, site_values, sites_of, unconfirmed
from ..preprocessing.targets import target_numbers
from ..sources.amounts import are_amounts
from ..sources.groups import cells_of_variable, first_of_groups
from ..spec import DataSpec, Source

_FEWEST_ROWS = 40
"""The number of rows from which a perfect prediction is no coincidence."""

_FARTHER = 10
"""An extreme value is more than this many times as far from the median as every ordinary value."""

_LIST_CLASSES = "list all classes in data.classes"


def refuse_findings(prepared: PreparedData, tests: Sequence[Dataset] = (), dropped: Sequence[str] = ()) -> None:
    """Raises one `DataSpecError` that lists all `findings_in` the data, if there are any."""
    if findings := findings_in(prepared, tests, dropped):
        lines = [Note("\n- ", finding) for finding in findings]
        raise DataSpecError(Note("the data would give wrong results, so nothing is played:", *lines))


def findings_in(prepared: PreparedData, tests: Sequence[Dataset] = (), dropped: Sequence[str] = ()) -> list[Note]:
    """Checks the rows of the players, and the `tests` that were read from files of their own.

    `dropped` names the nodes that the user has removed from the graph.
    """
    spec = prepared.spec
    sources = [one.source for one in prepared.preprocessors]
    datasets = prepared.datasets
    findings = list(site_findings(spec, sources, datasets, dropped))
    if all(source.is_public for source in sources):
        return findings
    sites = sites_of(datasets, sources, spec)
    classes = {name for site in sites for name in site.classes}
    findings += [*_of_features(datasets, sources, sites, spec), *_differing_scales(datasets, sources, spec)]
    # A loader cannot refuse what stored runs have read, so it marks each loss with a note.
    findings += [Note(note) for one in (*datasets, *tests) for note in one.notes if has_kind(note, "discarded")]
    # Under a budget, one private row must not decide whether a site plays. Its generator bounds such a value.
    with_targets = [*tests] if spec.preprocessing.private else [*datasets, *tests]
    if any(one.target for one in with_targets):
        findings += _extreme_targets(with_targets, sources, spec)
    if classes and not spec.classes:
        findings += _of_classes(classes, sites, tests, sources, spec)
    if not spec.preprocessing.compares_sources and not numbered_alike([one.coding.classes for one in datasets]):
        message = "the players' data sets give their classes different numbers; to match them by name, "
        findings.append(Note(message, _LIST_CLASSES, kind="differing codes"))
    if prepared.is_complete:  # One site may well have a single class.
        findings += _nothing_to_learn(datasets, classes, spec)
        findings += _unowned_classes(prepared)
    return list(dict.fromkeys(findings))


def _nothing_to_learn(datasets: Sequence[Dataset], classes: set[str], spec: DataSpec) -> Iterator[Note]:
    """Finds a scored label that has one value in all rows, or no variable beside it."""
    label = datasets[0].predicted
    if label is None or not (spec.partitioning.test_share or any(source.test for source in spec.sources)):
        return
    targets = [one.batch[one.target][one.labelled] for one in datasets if one.target]
    is_declared = any(column.public for column in datasets[0].columns if column.name == label)
    if len(classes) == 1 and not (spec.classes or is_declared):
        problem = f"has only the class {min(classes)!r}"
    elif targets and len(np.unique(np.concatenate(targets))) == 1:
        problem = "has the same value in all rows"
    elif not any(map(features_of, datasets)):
        omitted = [column.name for column in datasets[0].columns if column.kind in ("identifier", "empty", "dropped")]
        problem = f"is the only variable (left out: {abridged(omitted, 4) or 'nothing'}; {TEXT_RULE})"
    else:
        return
    yield Note(
        f"the label {label!r} {problem}, so there is nothing to predict; name another with ",
        Remedy("data.label"),
        ", or play without a label with ",
        Remedy("data.label", None),
        kind="nothing to learn",
    )


def _unowned_classes(prepared: PreparedData) -> Iterator[Note]:
    """Finds classes that the split `label` gives to no player, unless the user has listed those of each."""
    how = prepared.spec.partitioning
    if how.split != "label" or isinstance(how.split_options.get("assignment"), list | tuple):
        return
    owned = {name for part in prepared.parts.values() for name in row_classes(part.dataset)[part.training_rows]}
    if lost := sorted({name for one in prepared.datasets for name in row_classes(one)} - owned - {""}):
        yield Note(
            f"no player trains on the classes {abridged(lost, 6)}; raise data.split.options.classes_per_player, or "
            "list each player's classes in data.split.options.assignment"
        )


def _of_classes(
    classes: set[str], sites: Sequence[Site], tests: Sequence[Dataset], sources: Sequence[Source], spec: DataSpec
) -> Iterator[Note]:
    """Checks classes that were found in the rows. Listing them in `data.classes` confirms them."""
    label = sites[0].dataset.label or spec.label
    if {"-1", "0"} <= classes and all(is_number(name) and int(name) >= -1 for name in classes):
        yield Note(
            f"the label {label!r} has the value -1, which often marks rows without a label; if it does, set ",
            _unlabelled(-1, sources, spec),
            ", and if it is a class, ",
            Remedy("data.classes", sorted(map(int, classes))),
            kind="placeholder",
        )
    elif (merged := merged_classes(sites)) is not None:
        yield Note(
            f"the label {label!r} has classes that differ only in capitals; merge them with ",
            Remedy("data.classes", merged),
            f", or if they do differ, {_LIST_CLASSES}",
            kind="differing codes",
        )
    elif pair := _differently_coded(sites):
        first, second = (f"{site.name} has {abridged(site.classes, 4)}" for site in pair)
        yield Note(
            f"the sites seem to code the label {label!r} differently ({first}, but {second}); write the classes alike "
            f"in the data, or if they do differ, {_LIST_CLASSES}",
            kind="differing codes",
        )

    for rows in tests:
        if unknown := sorted(set(row_classes(rows)) - classes - {""}):
            yield Note(
                f"the test rows of {rows.name} have the labels {abridged(unknown, 6)}, which no private row has; "
                f"number the classes of both alike, or if they are new, {_LIST_CLASSES}",
                kind="untrained classes",
            )

    how = spec.preprocessing
    if how.task_is_assumed and how.inferred_targets != "likely" and all(map(_is_numeral, classes)):
        labels = np.concatenate([site.labels for site in sites])
        if are_amounts(labels[labels != ""].astype(float)):
            yield Note(
                f"the label {label!r} looks like an amount, but the model, the split or the privacy budget makes each "
                f"of its {len(classes):,} values a class; predict amounts with ",
                Remedy("data.options.kinds", {label: "real"}),
                ", or confirm the classes with ",
                Remedy("data.options.kinds", {label: "categorical"}),
                kind="amounts as classes",
            )


def _differently_coded(sites: Sequence[Site]) -> tuple[Site, Site] | None:
    """Returns two sites that have equally many classes under other names, and seem to mean the same by them.

    They do if only one site shares no class with the others, or if `_have_same_classes` holds. A site with the classes
    of both shows that these differ, and so does a shared class among more than two codings.
    """
    codings = by_key((site.classes, site) for site in sorted(sites, key=lambda one: -len(one.rows)) if site.classes)
    for (first, *more), (second, *others) in combinations(list(codings.values())[:10], 2):
        are_known = any({*first.classes, *second.classes} <= set(classes) for classes in codings)
        are_disjoint = set(first.classes).isdisjoint(second.classes)
        is_label_skew = len(codings) > 2 and not are_disjoint
        if are_known or is_label_skew or not len(first.classes) == len(second.classes) > 1:
            continue
        is_exception = are_disjoint and len(codings) == 2 and bool(more) != bool(others)
        if is_exception or _have_same_classes(first, second):
            return first, second
    return None


def _have_same_classes(first: Site, second: Site) -> bool:
    """Returns whether each class of one site has the mean features of a class of the other, beyond chance.

    If one site counts from 0 and the other from 1, it is enough that they disagree on the class 1.
    """
    shapes = [[(v.name, v.shape) for v in features_of(site.dataset)] for site in (first, second)]
    if shapes[0] != shapes[1] or not shapes[0]:
        return False
    samples = [
        np.nan_to_num(feature_matrix(site.dataset, site.rows[site.labels == name][:200]), posinf=0)
        for site in (first, second)
        for name in site.classes
    ]
    means = np.stack([sample.mean(axis=0) for sample in samples])
    error = max(np.sqrt(sample.var(axis=0).sum() / len(sample)) for sample in samples)
    distances = np.stack([np.linalg.norm(means - mean, axis=1) for mean in means])
    count = len(first.classes)
    across = distances[:count, count:]
    within = distances[:count, :count][~np.eye(count, dtype=bool)].min()
    if {first.classes, second.classes} == {tuple(sorted(map(str, range(k, k + count)))) for k in (0, 1)}:
        return first.classes[across[:, second.classes.index("1")].argmin()] != "1"
    return bool(within > max(2 * across.min(axis=0).max(), 4 * error))


def _of_features(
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
    if not len(numbers) or (numbers % 1).any():
        return False
    return bool(why_numbers_identify(name, numbers, len(np.unique(numbers)), False))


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
    """Returns a mask of the first row of each individual, whose further rows repeat its attributes and its label."""
    first = np.ones(len(dataset), bool)
    for keys in dataset.row_keys.values():
        first &= first_of_groups(keys, dataset.owners)
    return first


def _differing_scales(datasets: Sequence[Dataset], sources: Sequence[Source], spec: DataSpec) -> Iterator[Note]:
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


def _extreme_targets(datasets: Sequence[Dataset], sources: Sequence[Source], spec: DataSpec) -> Iterator[Note]:
    """Finds at most one value in twenty that lie far from all others, and cause most of the variance of the target.

    A long tail has no wide gap. A schema that declares the target confirms its values, and so does `unlabelled: NaN`.
    """
    target = str(datasets[0].target)
    is_declared = any(column.public for column in datasets[0].columns if column.name == target)
    numbers = np.concatenate([target_numbers(one)[one.labelled] for one in datasets])
    most = len(numbers) // 20
    if not most or is_declared or any(str(source.unlabelled).lower() == "nan" for source in sources):
        return
    distances = np.abs(numbers - np.median(numbers))
    ranked = np.sort(distances)[::-1]
    squares = np.cumsum(ranked**2)
    following = ranked[1 : most + 1]
    is_gap = (ranked[:most] > _FARTHER * following) & (squares[:most] > squares[-1] / 2)
    if not is_gap.any() or not ranked[most]:  # A target that is nearly always the same has no scale for distances.
        return
    extremes = [f"{value:.10g}" for value in np.unique(numbers[distances > following[is_gap].min()])]
    if not spec.preprocessing.compares_sources:  # The message leaves the site, and no budget covers it.
        extremes = ["VALUE"]
    yield Note(
        f"the target {target!r} has extreme values ({abridged(extremes, 3)}), which would dominate the models and "
        "their scores; empty these cells, or mark a placeholder with ",
        _unlabelled(extremes[0], sources, spec),
        "; if the values are real, predict their logarithm, or keep them with ",
        _unlabelled("NaN", sources, spec),
        kind="extreme targets",
    )


def _unlabelled(value: object, sources: Sequence[Source], spec: DataSpec) -> Note:
    """Returns the settings that name the placeholder of missing labels in the entry of each source."""
    entries = []
    for source in sources:
        has_own_entry = source.key == "data.players" and len(source.players) == 1
        entries.append(spec.players[source.players[0]].name if has_own_entry else "default")
    remedies = [Note(Remedy(f"data.players.{entry}.unlabelled", value), " ") for entry in entries[1:4]]
    return Note(*remedies, Remedy(f"data.players.{entries[0]}.unlabelled", value), " and so on" * (len(entries) > 4))


def _is_numeral(name: str) -> bool:
    return name.lstrip("-").replace(".", "", 1).isdecimal()
