"""The diversity of generated rows, relative to the pooled private rows."""

import re
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ...agents.models.encoding import one_hot_width
from ...agents.weighting.guard import energy_test, features
from ...games import Batch, Game, Space
from ...games.families.base import Array
from ...games.game import specs_of
from ...games.metadata.texts import decode_texts
from ...games.variables.variable import is_text
from ..convergence.measurement import Variety

COMPARED_ROWS = 300
"""The number of real rows that are sampled to measure diversity, and the maximum number of generated rows used."""

_MOST_FEATURES = 5000
"""Without an evaluation classifier, diversity is measured only if a row has at most this many raw features."""

_LOST = 0.1
"""A class counts as lost if its share of the generated rows is below this fraction of its share of the real rows."""


@final
class RealRows:
    """A pooled sample of all players' private rows, used as the reference for the diversity of generated rows.

    Only the driver (the main process of the run) has access to the rows of all players.

    Arguments:
        rows: the rows as feature vectors, `[n, d]`.
        view: a function that converts a generated batch to such vectors, or returns None if the batch lacks a variable
            that is compared.
        classes: the real share of each class, `[k]`, or None if the classes are unknown.
        images: the features that are the pixels of one image each. A pixel at the border is almost constant, so that
            its rare values would dominate all others. Its scale is therefore at least a tenth of that of the image.
    """

    def __init__(
        self,
        rows: NDArray[Any],
        view: Callable[[Batch], NDArray[Any] | None],
        classes: Array | None,
        images: Sequence[slice] = (),
    ) -> None:
        self._scale = rows.std(axis=0)
        for pixels in images:
            self._scale[pixels] = self._scale[pixels].clip(min=0.1 * np.sqrt((self._scale[pixels] ** 2).mean()))
        self._scale[self._scale == 0] = 1.0
        self._rows, self._view, self._classes = rows / self._scale, view, classes

    @staticmethod
    def of(game: Game, classes: Array | None) -> RealRows | None:
        """Draws a sample of all players' private rows, restricted to the variables that all of these rows have.

        The result is None if there is no such variable, or if the variables have too many features.
        """
        parts = [part for spec in specs_of(game) for part in spec.parts]
        space = common_space([part.space for part in parts]) if parts else None
        variables = tuple(v for v in space or () if v.gap_of is None)
        if not variables or sum(map(one_hot_width, variables)) > _MOST_FEATURES:
            return None
        space = Space(variables)
        rng = np.random.default_rng(0)
        sizes = np.array([len(part) for part in parts])
        drawn = [  # every row has the same probability
            part.restrict(space).select(rng.integers(len(part), size=count))
            for part, count in zip(parts, rng.multinomial(COMPARED_ROWS, sizes / sizes.sum()), strict=True)
        ]
        ends = np.cumsum(list(map(one_hot_width, variables))).tolist()
        places = [slice(end - v.size, end) for v, end in zip(variables, ends, strict=True)]
        images = [place for v, place in zip(variables, places, strict=True) if v.kind == "real" and len(v.shape) > 1]
        return RealRows(features(Batch.concatenate(drawn), space), partial(_features_over, space), classes, images)

    def compare(self, batch: Batch | None, shares: Array | None) -> Variety | None:
        """Measures the diversity of a batch of generated rows, relative to the real rows.

        The result is None if the batch has fewer than two rows, or lacks a variable that is compared.

        Arguments:
            batch: the rows that a player generated.
            shares: their class shares, `[k]`.
        """
        generated = None if batch is None or len(batch) < 2 else self._view(batch.select(slice(COMPARED_ROWS)))
        if generated is None:
            return None
        generated = generated / self._scale
        real, varied = self._rows.var(axis=0).sum(), generated.var(axis=0).sum()
        lost = None
        if shares is not None and self._classes is not None and len(shares) == len(self._classes):
            lost = int(((self._classes > 0) & (shares < _LOST * self._classes)).sum())
        return Variety(float(varied / real) if real else 1.0, energy_test(self._rows, generated).coefficient, lost)


def common_space(spaces: Sequence[Space]) -> Space | None:
    """Returns the variables that all spaces share, in the order of the first space, or None if they share none."""
    common: Space | None = spaces[0]
    for space in spaces[1:]:
        common = None if common is None else common.intersection(space)
    return common


def _features_over(space: Space, batch: Batch) -> NDArray[Any] | None:
    return features(batch, space) if all(name in batch.space for name in space.names) else None


_PASSAGE = 6
"""The number of consecutive words in a passage. Copied text is detected passage by passage."""

_UNSPACED = "\u0e00-\u0eff\u1000-\u109f\u1780-\u17ff\u3040-\u9fff"
_WORD = re.compile(rf"[{_UNSPACED}]|[^\s{_UNSPACED}]+")
"""Matches a word. In Thai, Lao, Burmese, Khmer, Japanese and Chinese, which have no spaces, a character is one."""


@final
class PrivateTexts:
    """All passages of six consecutive words in the players' private texts, used to detect copied text.

    Only the driver has access to the texts of all players.

    >>> from nashgossip.games.metadata.texts import encode_texts
    >>> PrivateTexts([encode_texts(["one two three four five six"], 40)]).copied(["zero one two three four five six"])
    0.5
    """

    def __init__(self, texts: Sequence[NDArray[Any]]) -> None:
        self._passages = {passage for rows in texts for passage in _passages(decode_texts(rows))}

    @staticmethod
    def of(game: Game) -> PrivateTexts | None:
        """Collects the word passages of all private texts in a game, or returns None if no player has texts."""
        texts = text_arrays([part for spec in specs_of(game) for part in spec.parts])
        return PrivateTexts(texts) if texts else None

    def copied(self, texts: Sequence[str]) -> float | None:
        """Returns the share of the six-word passages in `texts` that also occur in a player's private text.

        The result is None if every text has fewer than six words.
        """
        matches = [passage in self._passages for passage in _passages(texts)]
        return sum(matches) / len(matches) if matches else None


def text_arrays(parts: Sequence[Batch]) -> list[NDArray[Any]]:
    """Returns the bytes of each text variable of each batch."""
    return [part[v.name] for part in parts for v in part.space if is_text(v)]


def _passages(texts: Sequence[str]) -> Iterator[tuple[str, ...]]:
    for text in texts:
        words = _WORD.findall(text)
        yield from (tuple(words[k : k + _PASSAGE]) for k in range(len(words) - _PASSAGE + 1))
