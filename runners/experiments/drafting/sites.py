"""Reads sites and their training and test parts from paths, such as `north/train` or `test_south.csv`."""

import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import Path

from ....games.data.errors import abridged
from ....games.data.readers.part_names import part_named, split_parts
from ....topology._support.input_files import InputFile
from ..experiment import ExperimentError
from .file_kinds import stem_of

_SHARD = re.compile(r"-\d{5}-of-\d{5}.*|^part-\d{5}.*")
"""Matches the numbering with which Hugging Face and Spark divide one table into files."""


@dataclass(frozen=True)
class Site:
    """The files of one owner of data. Each is a data file, a folder of class folders, or an object."""

    name: str
    train: InputFile
    test: InputFile | None = None
    validation: InputFile | None = None


def sites_of(paths: Sequence[Path], root: Path, named: Collection[str]) -> tuple[Site, ...]:
    """Groups the paths below `root` into sites. Either all sites have a held-out part of a kind, or none has.

    Arguments:
        named: the sites for which the user has settings, which confirms that they are sites.
    """
    parts: dict[str, dict[str, Path]] = {"train": {}, "test": {}, "validation": {}}
    marked = []
    unmarked = []
    for path, (words, part) in zip(paths, split_parts(_distinguishing_words(paths, root)), strict=True):
        name = words or root.resolve().name
        if name == "default":  # In `data.players`, this name stands for all other players.
            name = "default-site"
        if (other := parts[part or "train"].setdefault(name, path)) != path:
            raise ExperimentError(
                f"{other} and {path} seem to be pieces or copies of the same data; join them into one, or pass only "
                "one of them"
            )
        if (part or part_named(words)) == "train":
            marked.append(path)
        elif part is None and name not in named:
            unmarked.append(path)
    if marked and unmarked:
        raise ExperimentError(
            f"{marked[0]} is named like training rows, but {unmarked[0]} names no part; move it away if it is not a "
            "site, or add `train` or `test` to its name"
        )

    training = parts["train"]
    if not training:
        raise ExperimentError(f"{root} has only test and validation parts; add a part `train`, or pass one of them")
    tests = _by_site(training, parts["test"])
    validations = _by_site(training, parts["validation"])
    held_out = parts["test"] or parts["validation"]
    if held_out and not _by_site(training, held_out):
        lacking = [str(path) for name, path in training.items() if name not in held_out]
        raise ExperimentError(
            f"found test rows such as {min(held_out.values())}, but none for {abridged(lacking, 6)}; move it away if "
            "it is not a site, or give each site its own test part"
        )
    return tuple(Site(name, path, tests.get(name), validations.get(name)) for name, path in training.items())


def _distinguishing_words(paths: Sequence[Path], root: Path) -> list[str]:
    """Returns each relative path without its suffix, and without the components that all paths have."""
    components = []
    for path in paths:
        names = list(path.relative_to(root).parts)
        if path.is_file():
            names[-1] = _SHARD.sub("", stem_of(path))
        components.append(names)
    common = set(components[0]).intersection(*components)
    return ["-".join(name for name in names if name not in common) for names in components]


def _by_site(sites: Collection[str], parts: dict[str, Path]) -> dict[str, Path]:
    """Matches held-out parts to sites by name. A single part that names no site is shared by all.

    The result is empty if a site would have no part.
    """
    if parts.keys() >= set(sites):
        return parts
    if len(parts) == 1 and parts.keys().isdisjoint(sites):
        return dict.fromkeys(sites, min(parts.values()))
    return {}
