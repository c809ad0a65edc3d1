"""Finds the files beside the parts of a data set that are not sites, or that may not be."""

from collections.abc import Callable, Collection, Iterator, Sequence
from pathlib import Path

from .part_names import may_be_held_out
from .sites import Source, sources_without_tests

_KEY_AND_LABEL = 2
"""The number of columns that a submission or a lookup table shares with the training rows."""


def extra_files(sources: Sequence[Source], columns_of: Callable[[Path], Collection[str]]) -> list[Source]:
    """Returns the files beside a part `train` that name no part, and that lack the features of its rows.

    Sites may have different features. A file with columns of its own is therefore extra only if it lacks a test part.
    """
    unnamed = [source for source in sources if source.part is None]
    training = [source for source in sources if source.part == "train"]
    if not (unnamed and training):
        return []
    known = {name for source in training for name in columns_of(source.path)}
    untested = sources_without_tests(sources)
    extra = []
    for source in unnamed:
        columns = set(columns_of(source.path))
        shared = columns & known
        lacks_features = len(shared) <= _KEY_AND_LABEL and shared != known
        if lacks_features and (columns == shared or source in untested):
            extra.append(source)
    return extra


def narrow_sites(sources: Sequence[Source], columns_of: Callable[[Path], Collection[str]]) -> Iterator[str]:
    """Yields a warning for each site beside a held-out part that has only as many columns as a submission."""
    if not any(source.is_held_out for source in sources):
        return
    widths = {source: len(columns_of(source.path)) for source in sources if not source.is_held_out}
    for source, width in widths.items():
        if source.part is None and width <= _KEY_AND_LABEL < max(widths.values()):
            yield (
                f"a player trains on {source.path}, but it lacks the features of the other sites; move it away if it "
                "is not a site"
            )


def doubtful_sites(sources: Sequence[Source]) -> Iterator[str]:
    """Yields a warning for each source on which a player trains, although it may hold test rows."""
    sites = [source for source in sources if not source.is_held_out]
    training = next((source for source in sites if source.part == "train"), None)
    all_words = [source.words for source in sites]
    for source in sites:
        if may_be_held_out(source.words, all_words):
            reason = "its name suggests test rows"
        elif source.part is None and training is not None:
            reason = f"only {training.path} is named like training rows"
        else:
            continue
        yield (
            f"a player trains on {source.path}, but {reason}; if it holds test rows, name it test{source.path.suffix} "
            f"or SITE_test{source.path.suffix}, and move it away if it is not a site"
        )
