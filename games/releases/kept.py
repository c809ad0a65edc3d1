"""The release of a player whose privacy noise is secret."""

from dataclasses import dataclass
from typing import Any, final

from ..families.base import ExponentialFamily
from ..privacy import Privacy
from ..space import Batch


@dataclass(frozen=True, eq=False)
class Query:
    """Everything that a release depends on, apart from its noise. `model` is a family or a model factory."""

    model: object
    budget: Privacy
    parts: tuple[Batch, ...]

    def same_as(self, other: Query) -> bool:
        """Returns whether the models, the budgets and the rows of two queries are the same."""
        mine, theirs = self.model, other.model
        same_model = mine is theirs or (
            isinstance(mine, ExponentialFamily) and isinstance(theirs, ExponentialFamily) and mine.same_as(theirs)
        )
        return (
            same_model
            and (self.budget, len(self.parts)) == (other.budget, len(other.parts))
            and all(a is b or a.digest() == b.digest() for a, b in zip(self.parts, other.parts, strict=True))
        )


@final
class Release:
    """Holds the one noisy answer that a player's private rows give with secret noise.

    Secret noise cannot be drawn again, so the answer is kept instead. Copies of a `PlayerSpec` share this object, and
    pickles contain it. The noise itself is kept nowhere.

    Attributes:
        value: the noisy mean statistics of a family, or `state()["privacy"]["released"]` of a black-box model. It is
            None until it is drawn. The privacy budget covers it, so it may be stored and sent.
    """

    def __init__(self, value: Any = None, query: Query | None = None) -> None:
        self.value, self._query = value, query

    def for_query(self, query: Query) -> Release:
        """Returns the release that answers a query: this one, or an undrawn one if this one answers another query.

        A release that was created from a value alone is taken to answer the query.
        """
        if self._query is None:
            return Release(self.value, query)
        return self if self._query.same_as(query) else Release(None, query)
