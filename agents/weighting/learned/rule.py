"""The learned weighting rule, which schedules the fits of the weights and selects the peers to pull from."""

from collections.abc import Hashable, Iterable, Mapping
from math import isqrt
from typing import final

import numpy as np
from numpy.typing import NDArray

from ....games import ExponentialFamily, PlayerSpec
from ....games.families.base import Array
from ....games.folds import independent_rows
from ....games.learned_weights import LearnedWeights
from ....games.peer_sampling import PeerContext
from ....games.space import groups_of
from ....games.specs.classes import label_of
from ...models.exponential_family import ExponentialFamilyModel
from ...models.protocol import GenerativeModel, State
from ..rules import WeightContext
from .history import History
from .moments import Moments
from .objective import Objective
from .statistics import Statistics, SufficientStatistics

_LONGEST_INTERVAL = 10
"""The maximum number of moves between two fits of the weights.

The weights are fitted at each of the first moves, and later at growing intervals.
"""

_SILENT = 10
"""The number of moves without a message after which a peer counts as unresponsive."""

_FAR_FROM_ZERO = 1000.0
"""The largest ratio of mean to standard deviation for which an exponential family's own statistics are used.

Beyond this ratio, finite differences of the natural parameters lose too much precision.
"""

_NEGLIGIBLE = 0.01
"""The fraction of the uniform weight below which a learned weight is set to 0."""


_SWITCH = 1.1
"""The threshold for switching to a new set of neighbours.

The player switches only if the new set improves the objective by more than this multiple of the current set's
improvement.
"""


@final
class CrossValidation:
    """A weighting rule that learns the weights of a player's neighbours by cross-validation on its private rows.

    `games.LearnedWeights` configures this rule. The rule refits the weights on a schedule. It also refits them
    immediately if the number of senders changes or the messages deviate from their running averages.

    Arguments:
        settings: the limit on the neighbours and the bound on the self-weight.
        spec: the specification of the player, with its training rows. Its held-out rows are not used.
        model: the player's model, which determines the statistics that are compared.
    """

    def __init__(self, settings: LearnedWeights, spec: PlayerSpec, model: GenerativeModel) -> None:
        self._settings = settings
        rows = independent_rows(spec.rows, groups_of(spec.parts))
        statistics = None if spec.commons or rows < 2 else _statistics_of(spec, model)
        self._history = None if statistics is None else History(statistics, rows)
        self._moments = statistics if isinstance(statistics, Moments) else None
        self._weights: dict[Hashable, float] = {}  # the positive ones, in the order of the neighbours
        self._asked: dict[Hashable, int] = {}  # the move at which each neighbour was last asked, or −1
        self._senders, self._due = 0, 0  # the number of senders at the last fit, and the move of the next one

    def __call__(self, context: WeightContext) -> tuple[float, Mapping[Hashable, float]]:
        """Returns the weight of the private rows, and the weight of each neighbour by name, for one move."""
        history, messages = self._history, context.messages
        if history is None:
            return self._graph_weights(context)
        if not messages:
            return 1.0, {}
        with np.errstate(all="ignore"):  # hostile values may overflow, and their senders are then left out
            if (
                context.move >= self._due
                or len(messages) != self._senders
                or not history.explains(messages, self._weights)
            ):
                self._fit(history, context)
        return 1.0 - sum(self._weights.values()), self._weights

    def choose(self, context: PeerContext) -> list[Hashable]:
        """Returns the peers from which the player requests a message in this move.

        This method serves as the peer sampler of a player whose number of neighbours is limited.
        """
        peers, limit = context.peers, self._settings.neighbours or len(context.peers)
        if self._history is None:  # peers cannot be compared, so random ones are kept while they respond
            ages = np.minimum([context.ages[peer] for peer in peers], _SILENT)
            return [peers[k] for k in np.sort(np.lexsort((context.rng.random(len(peers)), ages))[:limit])]
        kept = np.array([peer in self._weights for peer in peers])
        asked = np.array([self._asked[peer] for peer in peers])
        chosen = [peers[k] for k in peers_to_ask(kept, asked, limit, context.move, context.rng)]
        self._asked |= dict.fromkeys(chosen, context.move)
        return chosen

    def resize(self, neighbours: Iterable[Hashable]) -> None:
        """Replaces the set of neighbours. The neighbours that remain keep their weights and running statistics."""
        self._asked = {sender: self._asked.get(sender, -1) for sender in neighbours}
        self._weights = {sender: self._weights[sender] for sender in self._asked if sender in self._weights}
        self._due = 0
        if self._history is not None:
            self._history.resize(self._asked)

    def state(self) -> State:
        """Returns the state for a checkpoint. Neighbours are identified by their position, not by name."""
        moments = self._moments
        return {
            "weights": [self._weights.get(sender, 0.0) for sender in self._asked],
            "asked": list(self._asked.values()),
            "senders": self._senders,
            "due": self._due,
            "history": None if self._history is None else self._history.state(),
            "fitted": None if moments is None or moments.fitted is None else moments.fitted.copy(),
        }

    def load(self, state: State) -> None:
        """Restores the weights, the refitting schedule and the running statistics from a result of `state()`."""
        self._weights = {j: float(w) for j, w in zip(self._asked, state["weights"], strict=True) if w > 0}
        self._asked = dict(zip(self._asked, map(int, state["asked"]), strict=True))
        self._senders, self._due = int(state["senders"]), int(state["due"])
        if self._history is not None:
            self._history.load(state["history"])
        if (moments := self._moments) is not None:
            moments.fitted = None if state["fitted"] is None else np.array(state["fitted"], bool)

    def _fit(self, history: History, context: WeightContext) -> None:
        if (moments := self._moments) is not None and moments.fitted is None:
            moments.calibrate(context.model, context.rng)
        senders, objective = history.update(context.messages, self._weights)
        least, limit = self._settings.min_self_weight, self._settings.neighbours
        if limit is None:
            weights = objective.minimise(least)
        else:
            present = np.flatnonzero([False, *(sender in self._weights for sender in senders)])
            weights = sparse_weights(objective, least, limit, present)
        pairs = zip(senders, weights[1:].tolist(), strict=True)
        self._weights = {sender: weight for sender, weight in pairs if weight * len(weights) >= _NEGLIGIBLE}
        self._senders = len(context.messages)
        self._due = context.move + min(1 + context.move // 3, _LONGEST_INTERVAL)

    def _graph_weights(self, context: WeightContext) -> tuple[float, Mapping[Hashable, float]]:
        """Returns the self-weight and the neighbours' weights from the graph, for a player that cannot learn weights.

        If the number of neighbours is limited to k, the weight 1 − α_ii is divided equally among the k senders with the
        newest messages.
        """
        if self._settings.neighbours is None:
            return context.own, context.alpha
        newest = sorted(context.alpha, key=context.ages.__getitem__)[: self._settings.neighbours]
        return context.own, {sender: (1 - context.own) / len(newest) for sender in newest}


def _statistics_of(spec: PlayerSpec, model: GenerativeModel) -> Statistics:
    """Chooses the statistics by which a player compares messages with its private rows.

    A model of an exponential family uses its sufficient statistics if they are numerically well conditioned. In all
    other cases the generic `Moments` are used.
    """
    if isinstance(model, ExponentialFamilyModel) and isinstance(model.family, ExponentialFamily):
        values = spec.parts[0].matrix([v.name for v in model.space if v.kind == "real"])
        spread = values.std(axis=0)
        if not ((spread > 0) & (np.abs(values.mean(axis=0)) > _FAR_FROM_ZERO * spread)).any():
            return SufficientStatistics(model.family, spec.parts[0], model.smoothing)
    return Moments(spec.parts, model.space, spec.label or label_of(model.space))


def sparse_weights(objective: Objective, least: float, limit: int, present: NDArray[np.int64]) -> Array:
    """Returns weights, `[k + 1]`, that approximately minimise the objective with at most `limit` neighbours.

    The weights are fitted repeatedly. After each fit, the neighbours are ranked by weight, and the lower half is
    removed, except that at least `limit` neighbours are kept. This heuristic need not find the best subset. The
    selected subset replaces the neighbours in `present` only if it is clearly better.

    Arguments:
        objective: the cross-validation error, as a function of the weights of the private rows and of all k candidates.
        least: the lower bound on the self-weight.
        limit: the largest number of neighbours.
        present: the indices, among the sources of `objective`, of the neighbours that the last move used.
    """

    def fit(neighbours: NDArray[np.int64]) -> Array:
        sources, weights = np.r_[0, neighbours], np.zeros(len(objective.variances))
        weights[sources] = objective.restrict(sources).minimise(least)
        return weights

    best = objective.minimise(least)
    if np.count_nonzero(best[1:]) <= limit:
        return best
    while (count := np.count_nonzero(best[1:])) > limit:
        best = fit(1 + np.argsort(-best[1:], kind="stable")[: max(limit, int(count) // 2)])
    unchanged = fit(present)
    return best if objective.improvement(best) > _SWITCH * objective.improvement(unchanged) else unchanged


def peers_to_ask(
    kept: NDArray[np.bool_], asked: NDArray[np.int64], limit: int, move: int, rng: np.random.Generator
) -> NDArray[np.int64]:
    """Returns the positions of at most `limit` candidates from which to request a message.

    A player explores until it has sent a request to each candidate once. It explores again at moves 9, 16, 25, …,
    because the models of its peers change. When it explores, it picks the candidates that it has not asked for the
    longest time. At other moves it first picks the neighbours in `kept`, and uses any remaining requests to explore.

    Arguments:
        kept: a mask of the neighbours that had a positive weight in the last move, `[k]`.
        asked: the move at which each candidate was last sent a request, or −1 if it never was, `[k]`.
        limit: the largest number of requests.
        move: the number of moves that the player has made.
        rng: the random generator that breaks ties.
    """
    explores = (asked < 0).any() or (move >= 9 and isqrt(move) ** 2 == move)
    return np.sort(np.lexsort((rng.random(len(asked)), asked, ~kept | explores))[:limit])
