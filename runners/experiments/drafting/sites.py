"""Reads sites and their training and test parts from paths, such as `north/train` or `test_south.csv`."""

import re
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from ....games.data.errors import abridged
from ..experiment import ExperimentError
from .file_kinds import stem_of
from .part_names import part_named, with_separate_parts, without_part

_SHARD = re.compile(r"-\d{5}-of-\d{5}.*|^part-\d{5}.*")
"""Matches the numbering with which Hugging Face and Spark divide one table into files."""


@dataclass(frozen=True)
class Source:
    """A data file, or a folder of class folders, with the role that its path gives it.

    Arguments:
        words: the components of the path that distinguish it from the other sources.
        site: the name of its site, which is `words` without the word for its part.
        part: `train`, `test` or `validation`, or None if the path names no part.
    """

    path: Path
    words: str
    site: str
    part: str | None

    @property
    def is_held_out(self) -> bool:
        """Whether it is a test part or a validation part."""
        return self.part in ("test", "validation")


@dataclass(frozen=True)
class Site:
    """The files of one owner of data. Each path is a data file, or a folder of class folders."""

    name: str
    train: Path
    test: Path | None = None
    validation: Path | None = None

    def held_out(self, part: str) -> Path | None:
        """Returns the part `test` or `validation`."""
        return self.test if part == "test" else self.validation


def sources_of(paths: Sequence[Path], root: Path) -> list[Source]:
    """Reads the site and the part of each path below `root`."""
    if len(paths) == 1:
        return [Source(paths[0], "", root.name, None)]
    all_words = with_separate_parts(_distinguishing_words(paths, root))
    is_divided = len(set(map(part_named, all_words))) > 1  # `blood_test_a` and `blood_test_b` are two sites.
    sources = []
    for path, words in zip(paths, all_words, strict=True):
        name = without_part(words) or root.resolve().name
        if name == "default":  # In `data.players`, this name stands for all other players.
            name = "default-site"
        sources.append(Source(path, words, name, part_named(words) if is_divided else None))
    return sources


def sites_of(sources: Sequence[Source], root: Path) -> tuple[Site, ...]:
    """Groups the sources below `root` into sites. Either all sites have a held-out part of a kind, or none has."""
    parts = _paths_by_part(sources)
    training = parts["train"]
    if not training:
        raise ExperimentError(f"{root} has only test and validation parts; add a part `train`, or pass one of them")
    if lacking := sources_without_tests(sources):
        raise ExperimentError(_lack_of_tests(sources, lacking))
    tests = _by_site(list(training), parts["test"])
    validations = _by_site(list(training), parts["validation"])
    return tuple(Site(name, path, tests.get(name), validations.get(name)) for name, path in training.items())


def sources_without_tests(sources: Sequence[Source]) -> list[Source]:
    """Returns the training sources that lack a test part, although others have one.

    Validation parts count if there are no test parts.
    """
    parts = _paths_by_part(sources)
    tests = parts["test"] or parts["validation"]
    if not tests or _by_site(list(parts["train"]), tests):
        return []
    return [source for source in sources if not source.is_held_out and source.site not in tests]


def _paths_by_part(sources: Sequence[Source]) -> dict[str, dict[str, Path]]:
    parts: dict[str, dict[str, Path]] = defaultdict(dict)
    for source in sources:
        sites = parts[source.part or "train"]
        if source.site in sites:
            raise ExperimentError(
                f"{sites[source.site]} and {source.path} seem to be pieces or copies of the same data; join them into "
                "one, or pass only one of them"
            )
        sites[source.site] = source.path
    return parts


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


def _by_site(sites: Sequence[str], parts: dict[str, Path]) -> dict[str, Path]:
    """Matches held-out parts to sites by name. A single part that names no site is shared by all.

    The result is empty if a site would have no part.
    """
    if parts.keys() >= set(sites):
        return parts
    if len(parts) == 1 and parts.keys().isdisjoint(sites):
        (shared,) = parts.values()
        return dict.fromkeys(sites, shared)
    return {}


def _lack_of_tests(sources: Sequence[Source], lacking: Sequence[Source]) -> str:
    tests = abridged([str(source.path) for source in sources if source.is_held_out], 3)
    found = f"found the test rows {tests}, but none for {abridged([source.site for source in lacking], 6)}"
    others = abridged([str(source.path) for source in lacking], 6)
    return f"{found}; move {others} away if it is not a site, or give each site its own test part"
