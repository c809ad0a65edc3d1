"""Finds faults of the classes and of numeric targets."""

import re
from collections.abc import Iterator, Sequence
from itertools import combinations

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note, Remedy
from ....topology._support.values.mappings import by_key
from ..dataset import Dataset
from ..errors import abridged
from ..preprocessing.classes import is_number, row_classes
from ..preprocessing.equal_rows import feature_matrix, features_of
from ..preprocessing.repairs import Site, merged_classes
from ..preprocessing.targets import target_numbers
from ..sources.amounts import are_amounts
from ..spec import DataSpec, Source

_FEWEST_VALUES = 10
"""The number of values from which a gap among them is no coincidence."""

_FARTHER = 10
"""An extreme value is more than this many times as far from the median as every ordinary value."""

_NO_LABEL = re.compile(
    r"[?.–—-]+|[\W_]*(n[./]?a|nan|null|missing|not.recorded|(un|no|not).?label(l?ed)?)[\W_]*", re.IGNORECASE
)

_ANSWERS = {"yes", "no", "true", "false", "positive", "negative", "ja", "nein", "oui", "non"}

_NINES = re.compile(r"(-9+|99+)(\.9+)?")

LIST_CLASSES = "list all classes in data.classes"


def faults_of_classes(
    classes: set[str], sites: Sequence[Site], tests: Sequence[Dataset], sources: Sequence[Source], spec: DataSpec
) -> Iterator[Note]:
    """Checks classes that were found in the rows. Listing them in `data.classes` confirms them."""
    label = sites[0].dataset.label or spec.label
    merged = merged_classes(sites)
    if placeholder := _placeholder_among(classes, sites[0].dataset):
        listed = Remedy("data.classes", sorted(map(int, classes))) if placeholder == "-1" else LIST_CLASSES
        yield Note(
            f"the label {label!r} has the value {placeholder!r}, which often marks rows without a label; if so, set ",
            _unlabelled(placeholder, sources, spec),
            ", and if it is a class, ",
            listed,
            kind="placeholder",
        )
    elif merged is not None:
        yield Note(
            f"the label {label!r} has classes that differ only in capitals; merge them with ",
            Remedy("data.classes", merged),
            f", or if they do differ, {LIST_CLASSES}",
            kind="differing codes",
        )
    if merged is None and (pair := _differently_coded(sites)):
        first, second = (f"{site.name} has {abridged(site.classes, 4)}" for site in pair)
        yield Note(
            f"the sites seem to code the label {label!r} differently ({first}, but {second}); write the classes alike "
            f"in the data, or if they do differ, {LIST_CLASSES}",
            kind="differing codes",
        )

    for rows in tests:
        if unknown := sorted(set(row_classes(rows)) - classes - {""}):
            yield Note(
                f"the test rows of {rows.name} have the labels {abridged(unknown, 6)}, which no private row has; "
                f"number the classes of both alike, or if they are new, {LIST_CLASSES}",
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


def extreme_targets(datasets: Sequence[Dataset], sources: Sequence[Source], spec: DataSpec) -> Iterator[Note]:
    """Finds values of the target that are far from all others, or are codes such as -999.

    A schema that declares the target confirms its values, and so does `unlabelled: NaN`.
    """
    if is_label_declared(datasets[0]) or any(str(source.unlabelled).lower() == "nan" for source in sources):
        return
    numbers = np.concatenate([target_numbers(one)[one.labelled] for one in datasets])
    extremes = [f"{value:.10g}" for value in _far_values(numbers) or _codes_of_nines(numbers)]
    if not extremes:
        return
    if not spec.preprocessing.compares_sources:  # The message leaves the site, and no budget covers it.
        extremes = ["VALUE"]
    yield Note(
        f"the target {datasets[0].target!r} has extreme values ({abridged(extremes, 3)}), which would dominate the "
        "models and their scores; empty these cells, or mark a placeholder with ",
        _unlabelled(extremes[0], sources, spec),
        "; if the values are real, predict their logarithm, or keep them with ",
        _unlabelled("NaN", sources, spec),
        kind="extreme targets",
    )


def is_label_declared(dataset: Dataset) -> bool:
    """Returns whether a reviewed schema declares the label or the target."""
    return any(column.public for column in dataset.columns if column.name == dataset.predicted)


def _placeholder_among(classes: set[str], dataset: Dataset) -> str | None:
    """Returns a class whose name usually marks a missing label, unless a schema declares the classes."""
    if {"-1", "0"} <= classes and all(is_number(name) and int(name) >= -1 for name in classes):
        return "-1"
    if "+" in classes or is_label_declared(dataset):
        return None
    if all(map(is_number, classes)):  # A code lies outside classes that are numbered from 0 or 1.
        codes = sorted(filter(_NINES.fullmatch, classes))
        are_numbered = all(0 <= int(name) < len(classes) for name in classes.difference(codes))
        return codes[0] if codes and are_numbered and not 0 <= int(codes[0]) <= len(classes) else None
    return next(filter(_NO_LABEL.fullmatch, sorted(classes)), None)


def _differently_coded(sites: Sequence[Site]) -> tuple[Site, Site] | None:
    """Returns two sites that have equally many classes under other names, and seem to mean the same by them.

    They do if only one site shares no class with the others, if their names correspond, or if the features of
    all codings do. A site with the classes of both shows that these differ, and so does a shared class among more than
    two codings.
    """
    codings = by_key((site.classes, site) for site in sorted(sites, key=lambda one: -len(one.rows)) if site.classes)
    for (first, *more), (second, *others) in combinations(list(codings.values())[:10], 2):
        are_known = any({*first.classes, *second.classes} <= set(classes) for classes in codings)
        are_disjoint = set(first.classes).isdisjoint(second.classes)
        is_label_skew = len(codings) > 2 and not are_disjoint
        if are_known or is_label_skew or not len(first.classes) == len(second.classes) > 1:
            continue
        is_exception = are_disjoint and len(codings) == 2 and bool(more) != bool(others)
        are_synonyms = are_disjoint and _names_correspond(first.classes, second.classes)
        if is_exception or are_synonyms:
            return first, second
        # Among many different sets of classes, two resemble each other by chance.
        rivals = [
            site for site, *_ in codings.values() if site is not first and len(site.classes) == len(first.classes)
        ]
        if all(_have_same_classes(first, rival) for rival in rivals):
            return first, second
    return None


def _names_correspond(first: Sequence[str], second: Sequence[str]) -> bool:
    """Returns whether words stand against numbers, against their initials, or against other words for yes and no."""
    short, long = sorted(([name.lower() for name in names] for names in (first, second)), key=lambda n: len("".join(n)))
    if any(len(name) == 1 or _is_numeral(name) for name in long):
        return False
    are_initials = sorted(short) == sorted(name[0] for name in long)
    return are_initials or all(map(_is_numeral, short)) or {*short, *long} <= _ANSWERS


def _have_same_classes(first: Site, second: Site) -> bool:
    """Returns whether each class of one site has the mean features of a class of the other, beyond chance.

    If one site counts from 0 and the other from 1, they do unless they clearly agree on the class 1.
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
        return bool(within < 3 * error or first.classes[across[:, second.classes.index("1")].argmin()] != "1")
    return bool(within > max(2 * across.min(axis=0).max(), 4 * error))


def _far_values(numbers: NDArray[np.float64]) -> list[float]:
    """Returns at most one value in twenty that cause most of the variance, beyond a gap that a long tail lacks."""
    if not (most := len(numbers) // 20):
        return []
    distances = np.abs(numbers - np.median(numbers))
    ranked = np.sort(distances)[::-1]
    squares = np.cumsum(ranked**2)
    following = ranked[1 : most + 1]
    is_gap = (ranked[:most] > _FARTHER * following) & (squares[:most] > squares[-1] / 2)
    if not is_gap.any() or not ranked[most]:  # A target that is nearly always the same has no scale for distances.
        return []
    return list(np.unique(numbers[distances > following[is_gap].min()]))


def _codes_of_nines(numbers: NDArray[np.float64]) -> list[float]:
    """Returns the ends of the range that are codes such as -1, -99 or 9999, and that a gap separates from the rest."""
    values, counts = np.unique(numbers, return_counts=True)
    if len(values) < _FEWEST_VALUES:
        return []
    steps = np.diff(values)
    spread = values[-2] - values[1]
    is_apart = values[1] >= 0 or counts[0] > 3 * counts[1:].max()
    codes = []
    if values[0] < 0 and is_apart and steps[0] > _FARTHER * np.median(steps):
        codes.append(values[0])
    if steps[-1] > 2 * spread:
        codes.append(values[-1])
    return [value for value in codes if value == -1 or _NINES.fullmatch(f"{value:.7g}")]


def _unlabelled(value: object, sources: Sequence[Source], spec: DataSpec) -> Note:
    """Returns the settings that name the placeholder of missing labels in the entry of each source."""
    remedies: list[Note] = []
    for source in sources[:4]:
        has_own_entry = source.key == "data.players" and len(source.players) == 1
        entry = spec.players[source.players[0]].name if has_own_entry else "default"
        remedies.append(Note(" " if remedies else "", Remedy(f"data.players.{entry}.unlabelled", value)))
    return Note(*remedies, " and so on" * (len(sources) > 4))


def _is_numeral(name: str) -> bool:
    return name.lstrip("-").replace(".", "", 1).isdecimal()
