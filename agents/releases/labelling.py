"""The stage in which a player without labels infers them, before it releases its rows."""

import math
from collections.abc import Callable, Sequence
from typing import final

from ...games import Batch, Space, Variable
from ...games.space import groups_of, with_groups
from ..models.protocol import Indices, Source, State, contributing, limited_threads, own_sources

type InferLabels = Callable[[Batch, Sequence[Source], Variable], Indices | None]
"""A function of private rows, received labelled rows and the label. It returns the classes of the former, if it can."""

LABELLED = "labelled"
"""The count of the private rows whose labels a player has inferred. It reaches checkpoints and the driver."""


@final
class Labelling:
    """Labels the real private rows once, by the first labelled rows that the player receives.

    Stand-ins of unlabelled rows blur the classes, so that they cannot be labelled well afterwards. The player sends
    nothing before it has received labels anyway, so only the stand-ins of the labelled rows leave it. If these first
    rows lack many classes, or share no variable with the private rows, the private rows are released without labels.

    Arguments:
        space: the variables of the generator, among which is the `label`.
        private: the private rows, which lack it.

    Attributes:
        rows: the private rows, with their labels once there are any.
    """

    def __init__(self, space: Space, label: str, private: Sequence[Batch], infer: InferLabels) -> None:
        self.label = label
        self._infer = infer
        self._space = space
        self._private = private
        self._labels: list[Indices | None] = []
        self.rows = private

    def applied(self, sources: list[Source], count: Callable[[str, int], None]) -> list[Source]:
        """Labels the private rows if the received ones allow it, and returns the sources with the labelled rows.

        `count` adds a number to a count of the player.
        """
        received = [source for source in sources if not source.own]
        teachers = [source for source in contributing(received) if self.label in source.batch.space]
        if not teachers:
            return sources
        with limited_threads(1):  # The rounding must not depend on the engine.
            self._take([self._infer(rows, teachers, self._space[self.label]) for rows in self._private])
        count(LABELLED, sum(len(labels) for labels in self._labels if labels is not None))
        weight = math.fsum(source.weight for source in sources if source.own)
        return [*own_sources(self.rows, weight), *received]

    def state(self) -> State:
        """Returns the labels of each batch."""
        return {"labels": self._labels}

    def load(self, state: State) -> None:
        """Restores a result of `state()`, or an empty dictionary."""
        self._take(state.get("labels", ()))

    def _take(self, labels: Sequence[Indices | None]) -> None:
        self._labels = list(labels)
        self.rows = tuple(map(self._with_labels, self._private, labels, strict=True)) if labels else self._private

    def _with_labels(self, rows: Batch, labels: Indices | None) -> Batch:
        if labels is None:
            return rows
        values = {**rows.arrays, self.label: labels}
        labelled = Space(tuple(variable for variable in self._space if variable.name in values)).batch(values)
        return with_groups(labelled, groups_of([rows]))
