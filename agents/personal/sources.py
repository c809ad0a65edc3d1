"""The sources from which a personal model learns, and how much it trusts each of them."""

from collections.abc import Callable, Hashable, Sequence
from typing import Any, cast

import numpy as np

from ...games.folds import folds_of
from ...games.learned_weights import LearnedWeights
from ...games.personal import Personal
from ..exchange.interface import Participant
from ..exchange.rows.mixture import mixture_sources, mixture_weights
from ..mailbox import Received
from ..models.exponential_family import ExponentialFamilyModel
from ..models.protocol import Source
from ..weighting.learned.rule import CrossValidation
from ..weighting.rules import WeightContext, Weights
from .building import PersonalModel

_LEARNED = LearnedWeights(min_self_weight=0.05)
"""The settings of learned weights. Nothing is sent on, so the private rows may weigh less than in the game."""


_FACTORS, _FOLDS, _FEWEST_ROWS = (1.0, 0.2, 0.0), 4, 8
"""The candidate factors of the weight of received rows, the number of folds, and the fewest rows to validate on."""


def weighted_sources(player: Participant, model: PersonalModel) -> list[Source]:
    """Returns the private rows and the stored messages of a player, with weights that sum to 1.

    The messages of former neighbours are included even if a move has used them, so that their classes are not lost.

    Learned weights depend on the exact private rows. They are used for the personal model alone and are not kept, so
    they cost no privacy budget.
    """
    weights = player.exchanger.collected_rows(player)
    if weights is None:
        received = player.exchanger.received_rows(player, player.mailbox.with_retained(), commit=False)
        weights = Weights(*mixture_weights(player, received, commit=False))
    if learns_weights(player) and weights.heard:
        weights = _learned(player, model, weights)
    return mixture_sources(player, weights.own, weights.heard, commit=False)


def learns_weights(player: Participant) -> bool:
    """Returns whether the personal model of a player learns the weights of its sources."""
    personal = cast("Personal", player.spec.personal)
    return personal.source_weights == "learned" or (personal.source_weights == "auto" and personal.like_generator)


def validated_sources(
    sources: list[Source], new_model: Callable[[], PersonalModel], rng: np.random.Generator
) -> list[Source]:
    """Scales down the weight of all received rows, if that raises the cross-validated log-density of the private rows.

    Learned weights compare moments. A flexible model also fits what moments do not show, such as frequent values that
    privacy noise has smeared. `new_model` returns an untrained model with a log-density.
    """
    own, received = [s for s in sources if s.own], [s for s in sources if not s.own]
    folds = folds_of([s.batch for s in own], _FOLDS)
    if not received or sum(map(len, folds)) < _FEWEST_ROWS or not np.concatenate(folds).any():
        return sources

    def scaled(private: list[Source], factor: float) -> list[Source]:
        chosen = [*private, *(s._replace(weight=factor * s.weight) for s in received if factor)]
        total = sum(s.weight for s in chosen)
        return [s._replace(weight=s.weight / total) for s in chosen]

    def score(factor: float, fold: int) -> float:
        held = [of_source == fold for of_source in folds]
        rest = [s._replace(batch=s.batch.select(~rows)) for s, rows in zip(own, held, strict=True) if not rows.all()]
        model: Any = new_model()
        model.learn(scaled(rest, factor), rng)
        parts = (s.batch.select(rows) for s, rows in zip(own, held, strict=True) if rows.any())
        return float(sum(model.log_density(part).sum() for part in parts))

    return scaled(own, max(_FACTORS, key=lambda factor: sum(score(factor, fold) for fold in range(_FOLDS))))


def _learned(player: Participant, model: PersonalModel, weights: Weights) -> Weights:
    """Returns the weights that best predict a left-out private row. A player with fewer than two rows keeps its own."""
    alpha = {sender: weight for sender, (weight, _) in weights.heard.items()}
    held: dict[Hashable, Sequence[Received]] = {sender: one for sender, (_, one) in weights.heard.items()}
    rule = CrossValidation(
        _LEARNED, player.spec, model if isinstance(model, ExponentialFamilyModel) else player.model_as_is
    )
    rule.resize(held)
    own, chosen = rule(
        WeightContext(player.name, player.moves + 1, weights.own, alpha, held, (), lambda: player.model, player.key)
    )
    return Weights(own, {sender: (weight, held[sender]) for sender, weight in chosen.items()})
