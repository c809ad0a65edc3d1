"""Reads sites and their training and test parts from paths, such as `north/train` or `test_south.csv`."""

import re
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from ....games.data.errors import abridged
from ....games.data.readers.folder_parts import HELD_OUT, TRAINING
from ..experiment import ExperimentError
from .file_kinds import stem_of

_PART = re.compile(rf"(?<![^\W\d_])({'|'.join(sorted(TRAINING | HELD_OUT))})(?![^\W\d_])", re.IGNORECASE)
_SHARD = re.compile(r"-\d{5}-of-\d{5}.*|^part-\d{5}.*")
"""Matches the numbering with which Hugging Face and Spark divide one table into files."""


@dataclass(frozen=True)
class Site:
    """The files of one owner of data. Each path is a data file, or a folder of class folders."""

    name: str
    train: Path
    test: Path | None = None


def sites_of(paths: Sequence[Path], root: Path) -> tuple[Site, ...]:
    """Groups the paths below `root` into sites. Either all sites have a test part, or none has.

    A site's name is its path without the word for its part. Validation parts serve if there are no test parts.
    """
    if len(paths) == 1:
        return (Site(root.name, paths[0]),)
    parts: dict[str, dict[str, Path]] = defaultdict(dict)
    all_words = _distinguishing_words(paths, root)
    is_divided = len(set(map(part_named, all_words))) > 1  # `blood_test_a` and `blood_test_b` are two sites.
    for path, words in zip(paths, all_words, strict=True):
        part = part_named(words) if is_divided else None
        sites = parts[part or "train"]
        name = _site_name(words) or root.resolve().name
        if name == "default":  # In `data.players`, this name stands for all other players.
            name = "default-site"
        if name in sites:
            raise ExperimentError(
                f"{sites[name]} and {path} seem to be pieces or copies of the same data; join them into one, or pass "
                "only one of them"
            )
        sites[name] = path
    training = parts["train"]
    if not training:
        raise ExperimentError(f"{root} has only test and validation parts; add a part `train`, or pass one of them")
    tests = _tests_by_site(list(training), parts["test"] or parts["validation"])
    return tuple(Site(name, path, tests.get(name)) for name, path in training.items())


def part_named(name: str) -> str | None:
    """Returns the part of a data set that a name stands for.

    >>> [part_named(name) for name in ("seg_Train", "test2017", "val", "latest")]
    ['train', 'test', 'validation', None]
    """
    words = _PART.findall(name.lower())
    if not words:
        return None
    if words[-1] in TRAINING:
        return "train"
    return "test" if words[-1].startswith("test") else "validation"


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


def _site_name(words: str) -> str:
    pieces = [piece.strip("-_. ") for piece in _PART.split(words)[::2]]
    return "-".join(filter(None, pieces))


def _tests_by_site(sites: Sequence[str], tests: dict[str, Path]) -> dict[str, Path]:
    """Matches test parts to sites by name. A single part that names no site is shared by all."""
    if not tests or tests.keys() >= set(sites):
        return tests
    if len(tests) == 1 and tests.keys().isdisjoint(sites):
        (shared,) = tests.values()
        return dict.fromkeys(sites, shared)
    lacking = [site for site in sites if site not in tests]
    raise ExperimentError(
        f"found the test rows {abridged(list(map(str, tests.values())), 3)}, but none for {abridged(lacking, 6)}; give "
        "each site a test part, or keep one part `test` for all"
    )
