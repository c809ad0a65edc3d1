"""Finds the faults of prepared data that would make its scores wrong.

A finding is a note with a setting that corrects the data, and one that confirms it. Built-in data sets have none.
"""

from collections.abc import Iterator, Sequence

import numpy as np

from ....topology._support.notes import Note, Remedy, has_kind
from ..coding import numbered_alike
from ..dataset import Dataset
from ..errors import DataSpecError, abridged
from ..free_texts import TEXT_RULE
from ..partition.owners import site_findings
from ..pipeline import PreparedData
from ..preprocessing.classes import row_classes
from ..preprocessing.equal_rows import features_of
from ..preprocessing.repairs import sites_of
from ..spec import DataSpec
from .features import differing_scales, faults_of_features, rows_of_totals
from .labels import LIST_CLASSES, extreme_targets, faults_of_classes, is_label_declared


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
    findings += [*faults_of_features(datasets, sources, sites, spec), *differing_scales(datasets, sources, spec)]
    # A loader cannot refuse what stored runs have read, so it marks each loss with a note.
    findings += [Note(note) for one in (*datasets, *tests) for note in one.notes if has_kind(note, "discarded")]
    # Under a budget, one private row must not decide whether a site plays. Its generator bounds such a value.
    with_targets = [*tests] if spec.preprocessing.private else [*datasets, *tests]
    if any(one.target for one in with_targets):
        findings += extreme_targets(with_targets, sources, spec)
    if not spec.preprocessing.private:
        findings += rows_of_totals(sites)
    if classes and not spec.classes:
        findings += faults_of_classes(classes, sites, tests, sources, spec)
    if not spec.preprocessing.compares_sources and not numbered_alike([one.coding.classes for one in datasets]):
        message = "the players' data sets give their classes different numbers; to match them by name, "
        findings.append(Note(message, LIST_CLASSES, kind="differing codes"))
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
    if len(classes) == 1 and not (spec.classes or is_label_declared(datasets[0])):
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
