"""The views of an observation that the actors may not have reached yet."""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any, final

import numpy as np

from .....agents.metrics.view_table import ViewTable
from .....agents.metrics.views import PlayerView
from ..driver.layout import Layout
from .dispatcher import Dispatcher


@final
class PendingViews(Sequence[PlayerView]):
    """A view of each player. Reading one waits for the actors.

    Arguments:
        tables: the result of `Dispatcher.send_views`.
    """

    def __init__(self, tables: Mapping[int, ViewTable], dispatcher: Dispatcher, layout: Layout) -> None:
        self._tables = tables
        self._dispatcher = dispatcher
        self._layout = layout

    def __len__(self) -> int:
        return len(self._layout.game.graph)

    def __getitem__(self, at: Any) -> Any:
        return self.table[at]

    def have_arrived(self) -> bool:
        """Returns whether `table` would not wait."""
        return len(self._tables) == len(self._layout.indices)

    @cached_property
    def table(self) -> ViewTable:
        """The views, in the order of the game."""
        self._dispatcher.wait_until(self.have_arrived)
        indices = self._layout.indices
        positions = self._layout.positions_of(self._layout.hosted_by(*indices))
        return ViewTable.concatenate([self._tables[index] for index in indices]).take(np.argsort(positions))
