"""The predictions of a model for the population of one player."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Protocol, final

import numpy as np

from ....games import Batch, Space
from ....games.model_hooks import implements
from ....topology._support.values.shares import row_shares
from ...models.protocol import Array, HasClasses

_NEGLIGIBLE = 1e-12
"""A model has not learned a class whose prior is smaller than this."""


class FitsOwnPopulation(Protocol):
    """A predictor that has a separate fit for the population of its player."""

    def _for_own_population(self) -> Any:
        """Returns a predictor with that fit, or None if it has no such fit yet."""


def for_own_population(model: Any, counts: Array | None) -> Any:
    """Returns a predictor for a player's own population, or None if the model has no separate one.

    The ensemble has fitted its own. A generator that classifies gets the player's class prior, if its present prior is
    known. The result depends on exact private rows, so no privacy budget covers it. The model is not changed.

    Arguments:
        counts: the player's `class_counts`, or None.
    """
    if implements(model, FitsOwnPopulation):
        return model._for_own_population()
    if counts is None or not isinstance(model, HasClasses):
        return None
    read_prior = getattr(model, "prior_of_class_probabilities", None) or getattr(model, "class_shares", None)
    prior = read_prior() if callable(read_prior) else None
    if prior is None or np.shape(prior) != counts.shape:
        return None
    return WithOwnPrior(model, np.asarray(prior, np.float64), counts)


def class_counts(parts: Sequence[Batch], label: str | None) -> Array | None:
    """Returns the number of rows of each class, `[classes]`, or None if no row has this class variable."""
    labelled = [part for part in parts if part and label in part.space.labels]
    if label is None or not labelled:
        return None
    labels = np.concatenate([part[label] for part in labelled])
    return np.bincount(labels, minlength=labelled[0].space[label].categories or 0).astype(np.float64)


@final
@dataclass(frozen=True, eq=False)
class WithOwnPrior:
    """A classifier whose class prior π is replaced by a player's class shares q, by Bayes' rule.

    The probabilities are proportional to p(c | x) q_c / π_c, with q_c = (n_c + π_c) / (n + 1). The one added row keeps
    classes possible that the player has not seen. A model whose prior is already n_c / n keeps its probabilities.

    Arguments:
        prior: `[classes]`, the prior π with which the model classifies, up to a factor.
        counts: `[classes]`, the number n_c of the player's rows of each class.
    """

    model: Any
    prior: Array
    counts: Array

    @property
    def space(self) -> Space:
        """The variables of the model."""
        space: Space = self.model.space
        return space

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns the probability of each class, `[n, classes]`."""
        prior = self.prior / self.prior.sum()
        ratios = 1 + np.divide(self.counts, prior, out=np.zeros(len(prior)), where=prior > _NEGLIGIBLE)
        weighted = self.model.class_probabilities(batch) * ratios
        return row_shares(weighted)
