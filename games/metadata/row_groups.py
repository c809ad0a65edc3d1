"""The groups of a player's rows."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray


@dataclass(frozen=True, eq=False)
class RowGroups:
    """The patient or other group of each of a player's rows. A group has the same number at all players.

    Arguments:
        training: the groups of the rows in `PlayerSpec.parts`, without canaries, `[m]`.
        held_out: the groups of the rows in `PlayerSpec.holdout_parts`, `[n]`.
        kept_share: the fraction of the training groups' rows that `data.train_rows` has kept.
    """

    training: NDArray[np.int64]
    held_out: NDArray[np.int64]
    kept_share: float = 1.0
