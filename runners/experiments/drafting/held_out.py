"""Chooses the held-out part of a user's data that gives the test rows."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ....games.data.errors import abridged
from ....games.data.readers.arrays.npz import split_name
from ....games.data.readers.part_names import HELD_OUT
from ....games.data.spec import FOLDER
from ....topology._support.input_files import InputFile
from ....topology._support.notes import Note, Remedy
from ..experiment import ExperimentError
from .contents import Contents
from .sites import Site


def choose_held_out(
    keys: dict[str, Any], given: Mapping[str, Any], sites: Sequence[Site], contents: Callable[[InputFile], Contents]
) -> tuple[bool, list[str]]:
    """Adds the test part to a section `data`, or else the validation part. Returns whether it did, and notes.

    A part is used if it has labels at every site, and more than one class. Withheld labels are often a placeholder.

    Raises:
        ExperimentError: a class folder has no test folder, so it may hold files without a class.
    """
    label = keys["label"]
    notes = []
    for part in HELD_OUT:
        files = [getattr(site, part) for site in sites]
        if all(files):
            entries = [{"file": str(file)} for file in files]
            labels = [contents(file).values_of(label or "") for file in files]
        elif all(part in contents(site.train).parts for site in sites):
            entries = [{"part": part}]
            labels = [contents(site.train).parts[part].values_of(split_name(label or "")[0]) for site in sites]
        else:
            continue
        place = entries[0].get("file", f"the {part} arrays")
        classes = set[str]().union(*labels)
        if label is not None and not (all(labels) and len(classes) > 1):
            notes.append(f"not used: {place}, because the {part} rows have no {label!r}, or only one")
            continue
        if label == FOLDER and "classes" not in given:
            _require_tested({name for site in sites for name in contents(site.train).values_of(FOLDER)}, classes, place)
        if all(entry == entries[0] for entry in entries):
            keys["test"] = entries[0]
            return True, [*notes, f"test rows: {place}"]
        for site, entry in zip(sites, entries, strict=True):
            keys["players"][site.name]["test"] = entry
        return True, [*notes, f"test rows: each site's own, such as {place}"]
    return False, notes


def _require_tested(classes: set[str], tested: set[str], place: str) -> None:
    if untested := sorted(classes - tested):
        raise ExperimentError(
            Note(
                f"{place} has no folder {abridged(untested, 4)}, which the training part has; if that holds files "
                "without a class, rename it to `unlabelled`, and if it is a class, add ",
                Remedy("data.classes", sorted(classes)),
            )
        )
