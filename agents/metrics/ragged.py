"""A sequence of arrays of different shapes that is stored as a few stacked arrays."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, final, overload

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.mappings import by_key, by_position


@final
@dataclass(frozen=True, eq=False)
class Ragged(Sequence[NDArray[Any] | None]):
    """One array or None for each of N players. Arrays of the same shape and type are stacked into one block.

    Selecting, concatenating and pickling take one NumPy operation per block instead of one per player.

    Arguments:
        blocks: the stacked arrays.
        block: the number of each player's block, or -1 for None, `[N]`.
        row: the position of each player's array in its block, `[N]`.

    >>> arrays = Ragged.of([np.zeros(2), None, np.ones(3), np.ones(2)])
    >>> [block.shape for block in arrays.blocks], list(arrays.take(np.array([3, 1])))
    ([(2, 2), (1, 3)], [array([1., 1.]), None])
    """

    blocks: Sequence[NDArray[Any]]
    block: NDArray[np.int64]
    row: NDArray[np.int64]

    @staticmethod
    def of(arrays: Sequence[NDArray[Any] | None]) -> Ragged:
        """Stacks copies of the arrays. A `Ragged` is returned as it is."""
        if isinstance(arrays, Ragged):
            return arrays
        members = positions_by_key([None if array is None else (array.shape, array.dtype) for array in arrays])
        members.pop(None, None)
        groups = [(np.array(at), np.array([arrays[k] for k in at])) for at in members.values()]
        return Ragged.assemble(len(arrays), groups)

    @staticmethod
    def assemble(n: int, groups: Sequence[tuple[NDArray[np.int64], NDArray[Any]]]) -> Ragged:
        """Builds a sequence of length `n` from pairs of positions and stacked arrays. A later pair takes precedence.

        The sequence may keep the stacked arrays without copying them.
        """
        block, row = np.full(n, -1), np.zeros(n, np.int64)
        by_kind = by_key(((stacked.shape[1:], stacked.dtype), stacked) for _, stacked in groups)
        sizes = dict.fromkeys(by_kind, 0)
        numbers = by_position(by_kind)
        for at, stacked in groups:
            kind = stacked.shape[1:], stacked.dtype
            block[at], row[at] = numbers[kind], sizes[kind] + np.arange(len(at))
            sizes[kind] += len(at)
        blocks = [parts[0] if len(parts) == 1 else np.concatenate(parts) for parts in by_kind.values()]
        return Ragged(blocks, block, row)

    @staticmethod
    def concatenate(parts: Sequence[Ragged]) -> Ragged:
        """Joins several sequences, and drops the arrays that none of them refers to."""
        starts = np.cumsum([0, *map(len, parts)])
        groups = [(at + starts[k], stacked) for k, part in enumerate(parts) for at, stacked in part.groups()]
        return Ragged.assemble(int(starts[-1]), groups)

    @property
    def known(self) -> NDArray[np.bool_]:
        """Whether each player has an array, `[N]`."""
        return self.block >= 0

    def groups(self) -> Iterator[tuple[NDArray[np.int64], NDArray[Any]]]:
        """Yields, for each shape, the ascending positions of its players and their stacked arrays."""
        for number, stacked in enumerate(self.blocks):
            if len(at := np.flatnonzero(self.block == number)):
                yield at, stacked[self.row[at]]

    def take(self, at: NDArray[Any] | slice) -> Ragged:
        """Returns the players that an array of positions or a mask selects."""
        return Ragged(self.blocks, self.block[at], self.row[at])

    def stacked(self) -> NDArray[Any] | None:
        """Returns all arrays as one, `[N, *shape]`, or None if any are missing or differ in shape."""
        groups = list(self.groups())
        if not self.known.all() or len({part.shape[1:] for _, part in groups}) != 1:
            return None
        if len(groups) == 1:
            return groups[0][1]
        return np.concatenate([part for _, part in groups])[np.argsort(np.concatenate([at for at, _ in groups]))]

    def __len__(self) -> int:
        return len(self.block)

    @overload
    def __getitem__(self, at: int) -> NDArray[Any] | None: ...
    @overload
    def __getitem__(self, at: slice) -> Ragged: ...
    def __getitem__(self, at: int | slice) -> NDArray[Any] | Ragged | None:
        if isinstance(at, slice):
            return self.take(at)
        number = self.block.item(at)
        return None if number < 0 else self.blocks[number][self.row.item(at), ...]


def positions_by_key[Key](keys: Sequence[Key]) -> dict[Key, list[int]]:
    """Returns the ascending positions at which each key occurs.

    >>> positions_by_key("aba")
    {'a': [0, 2], 'b': [1]}
    """
    if keys and keys.count(keys[0]) == len(keys):  # The players of most games are alike.
        return {keys[0]: list(range(len(keys)))}
    return by_key(zip(keys, range(len(keys)), strict=True))
