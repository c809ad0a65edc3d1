"""The class shares of generated rows, and the shares that the theory predicts."""

from collections.abc import Hashable
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Protocol, final

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, Game, GameError
from ...games.families.base import Array
from ...games.game import specs_of
from ...games.specs.classes import class_histogram, label_of
from ...games.specs.task import numeric_target
from ...games.theory.coverage import not_covered
from ...games.theory.mixtures import predicted_mixtures, private_mixtures
from ...games.training_weights import lacks_fixed_equilibrium
from ...topology import UnanchoredError
from ...topology._support.values.mappings import by_position


class Labeller(Protocol):
    """A classifier of generated rows."""

    @property
    def carrier(self) -> str | None:
        """The name of the variable that the classifier takes as input.

        It is None if the class can be determined from any of the variables that a message may contain.
        """
        ...

    def shares(self, batch: Batch) -> Array | None:
        """Returns the share of each class, `[k]`, or None if the rows cannot be classified."""
        ...

    def classes(self, batch: Batch) -> NDArray[Any] | None:
        """Returns the class of each row, `[n]`, or None if the rows cannot be classified."""
        ...


@final
@dataclass(frozen=True, eq=False)
class ClassShares:
    """Predicts and measures the share of each class among the rows that the players of a game generate.

    Arguments:
        label: the variable that holds the class; see `Examiner`.
        references: the classifier of generated rows. If it is None, the label in each generated row is used.
        known_names: the names that the classifier has for the classes, if any.
    """

    game: Game
    label: str | None = None
    references: Labeller | None = None
    known_names: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        spaces = [self.game.space(player) for player in self.game.players]
        if self.label is None and not any(map(numeric_target, self.game.specs.values())):
            labels = set(map(label_of, spaces)) - {None}
            if named := {spec.label for spec in self.game.specs.values()} - {None}:
                labels &= named  # Generators that lack the label may have another categorical column.
            object.__setattr__(self, "label", labels.pop() if len(labels) == 1 else None)
        elif self.label is not None and not any(self.label in space for space in spaces):
            object.__setattr__(self, "label", None)

    @cached_property
    def predicted(self) -> Array | None:
        """The predicted class shares of each player at equilibrium, `[N, k]`.

        The value is None if the game has no classes, no real data or no fixed equilibrium. The row of a player without
        a prediction is NaN; see `games.theory.predicted_mixtures`.
        """
        if lacks_fixed_equilibrium(self.game) or not_covered(self.game):
            return None
        if self.label is None and self.references is None:  # the rows that are sent cannot be classified
            return None
        if self.label is None and any(spec.class_shares is None for spec in specs_of(self.game)):
            return None
        carrier = None if self.references is None else self.references.carrier
        try:
            return predicted_mixtures(self.game, self.label, carrier=carrier)
        except UnanchoredError, GameError:  # some player is not reached by real data, or classes are unknown
            return None

    @cached_property
    def private(self) -> Array | None:
        """The class shares of each player's private rows, `[N, k]`, or None if any player has no predicted shares."""
        if self.predicted is None or np.isnan(self.predicted).any():
            return None
        carrier = None if self.references is None else self.references.carrier
        try:
            return private_mixtures(self.game, self.label, carrier=carrier)
        except GameError:  # rows of joint tables may lack the class
            return None

    @cached_property
    def names(self) -> tuple[str, ...]:
        """The names of the classes by number, or an empty tuple if they have no names other than their numbers."""
        if self.known_names or self.label is None:
            return self.known_names
        specs = self.game.specs.values()
        labels = (column for spec in specs for column in spec.columns if column.variable == self.label)
        words = () if (column := next(labels, None)) is None else column.words
        if words == tuple(map(str, range(len(words)))):
            return ()
        return words if len(words) != 1 else (*words, f"not {words[0]}")  # a single category implies a binary label

    @cached_property
    def _positions(self) -> dict[Hashable, int]:
        return by_position(self.game.players)

    def predicted_of(self, player: Hashable) -> Array | None:
        """Returns the predicted class shares of one player, `[k]`, or None if there is no prediction."""
        shares = None if self.predicted is None else self.predicted[self._positions[player]]
        return None if shares is None or np.isnan(shares).any() else shares

    def own_classes(self, player: Hashable) -> list[int]:
        """Returns the classes in a player's private rows."""
        spec = self.game.specs[player]
        if spec.class_shares is not None:
            return [int(c) for c in np.flatnonzero(spec.class_shares)]
        if spec.summary is not None and spec.summary.class_shares is not None and spec.summary.label == self.label:
            return [int(c) for c in np.flatnonzero(spec.summary.class_shares)]
        labels = [rows[self.label] for rows in spec.parts if self.label is not None and self.label in rows.space]
        return [int(c) for c in np.unique(np.concatenate(labels))] if labels else []

    def of(self, batch: Batch | None) -> Array | None:
        """Returns the class shares of generated rows, `[k]`, or None if the rows cannot be classified.

        The evaluation classifier assigns the classes. If there is no classifier, the generated labels are used.
        """
        if not batch:
            return None
        if self.references is not None:
            return self.references.shares(batch)
        return class_histogram(batch, self.label) if self.label is not None and self.label in batch.space else None

    def classes(self, batch: Batch) -> NDArray[Any] | None:
        """Returns the class of each generated row, `[n]`, or None if the rows cannot be classified.

        The evaluation classifier assigns the classes. If there is no classifier, the generated labels are used.
        """
        if self.references is not None:
            return self.references.classes(batch)
        return batch[self.label] if self.label is not None and self.label in batch.space else None
