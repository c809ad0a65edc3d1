"""What is left of the variety of real rows in what players generate: the measure of collapse for any model."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ...agents.guard import energy_test, features
from ...games import Batch, Game, Space
from ...games.data.texts import decode_texts, is_text

_ROWS = 300
"""Real rows, and generated ones, that are compared."""

_MOST_FEATURES = 5000
"""Numbers of a row up to which rows are compared as they are."""

_LOST = 0.1
"""Share of its real frequency below which a class counts as lost."""


@dataclass(frozen=True, slots=True)
class Variety:
    """How generated rows compare with the private rows of all players together.

    Arguments:
        diversity: their variance ÷ that of real rows, summed over features in units of the real spread: 1 where they
            are as varied, 0 where all are the same.
        distance: energy coefficient to real rows, from 0 (alike) to 1.
        lost: real classes that make less than a tenth of their real share; None where nothing tells the classes.
        distinct: of texts, different pairs of words over all pairs of words: 1 where none comes twice.
        copied: of texts, share of passages of six words that a private text holds too.
        unknown: of texts, share that the judge takes for none of the kinds.
    """

    diversity: float
    distance: float
    lost: int | None
    distinct: float | None = None
    copied: float | None = None
    unknown: float | None = None


_PASSAGE = 6
"""Words of a passage."""


@final
class PrivateTexts:
    """The passages in the private texts of all players, which only the laboratory sees together.

    >>> from nashgossip.games.data.texts import encode_texts
    >>> PrivateTexts([encode_texts(["one two three four five six"], 40)]).copied(["zero one two three four five six"])
    0.5
    """

    def __init__(self, texts: Sequence[NDArray[Any]]) -> None:
        self._passages = {passage for rows in texts for passage in _passages(decode_texts(rows))}

    @staticmethod
    def of(game: Game) -> "PrivateTexts | None":
        """Those of a game; None if no player has texts."""
        parts = [part for player in game.players for part in game.specs[player].parts]
        found = [part[v.name] for part in parts for v in part.space if is_text(v)]
        return PrivateTexts(found) if found else None

    def copied(self, texts: Sequence[str]) -> float | None:
        """The share of passages that are among them; None of texts that are shorter than a passage."""
        found = [passage in self._passages for passage in _passages(texts)]
        return sum(found) / len(found) if found else None


def _passages(texts: Sequence[str]) -> Iterator[tuple[str, ...]]:
    for text in texts:
        words = text.split()
        yield from (tuple(words[k : k + _PASSAGE]) for k in range(len(words) - _PASSAGE + 1))


@final
class RealRows:
    """Private rows of all players, which only the laboratory sees together.

    Arguments:
        rows: the rows, as vectors `[n, d]`.
        view: makes such vectors of a generated batch, None where it lacks a variable.
        classes: real share of each class, `[k]`; None where nothing tells it.
    """

    def __init__(
        self, rows: NDArray[Any], view: Callable[[Batch], NDArray[Any] | None], classes: NDArray[np.float64] | None
    ) -> None:
        self._scale = rows.std(axis=0)
        self._scale[self._scale == 0] = 1.0
        self._rows, self._view, self._classes = rows / self._scale, view, classes

    @staticmethod
    def of(game: Game, classes: NDArray[np.float64] | None) -> "RealRows | None":
        """Those of the variables that all private rows have; None without any, or if rows are too long to compare."""
        parts = [part for player in game.players for part in game.specs[player].parts]
        space = _shared([part.space for part in parts])
        if space is None or sum(v.size * (v.categories or 1) for v in space) > _MOST_FEATURES:
            return None
        rng = np.random.default_rng(0)
        sizes = np.array([len(part) for part in parts])
        drawn = [  # every row counts alike
            part.restrict(space).select(rng.integers(len(part), size=count))
            for part, count in zip(parts, rng.multinomial(_ROWS, sizes / sizes.sum()), strict=True)
        ]
        return RealRows(features(Batch.concatenate(drawn), space), partial(_features_over, space), classes)

    def compare(self, batch: Batch | None, shares: NDArray[np.float64] | None) -> Variety | None:
        """What is left of the variety; None without at least two rows over the variables that are compared.

        Arguments:
            batch: what a player generated.
            shares: its class shares, `[k]`.
        """
        made = None if batch is None or len(batch) < 2 else self._view(batch.select(slice(_ROWS)))
        if made is None:
            return None
        made = made / self._scale
        real, varied = self._rows.var(axis=0).sum(), made.var(axis=0).sum()
        lost = None
        if shares is not None and self._classes is not None and len(shares) == len(self._classes):
            lost = int(((self._classes > 0) & (shares < _LOST * self._classes)).sum())
        return Variety(float(varied / real) if real else 1.0, energy_test(self._rows, made).coefficient, lost)


def _features_over(space: Space, batch: Batch) -> NDArray[Any] | None:
    return features(batch, space) if all(name in batch.space for name in space.names) else None


def _shared(spaces: Sequence[Space]) -> Space | None:
    """The variables that all have."""
    found = spaces[0] if spaces else None
    for space in spaces[1:]:
        found = None if found is None else found.intersection(space)
    return found
