"""The sources from which a personal model learns, and how much it trusts each of them."""

from collections.abc import Hashable, Sequence
from typing import cast

from ...games.learned_weights import LearnedWeights
from ...games.personal import Personal
from ..mailbox import Received
from ..models.exponential_family import ExponentialFamilyModel
from ..models.protocol import Source
from ..player import Player
from ..weighting.learned.rule import CrossValidation
from ..weighting.rules import WeightContext, Weights
from .building import PersonalModel

_LEARNED = LearnedWeights(min_self_weight=0.05)
"""The settings of learned weights. Nothing is sent on, so the private rows may weigh less than in the game."""


def weighted_sources(player: Player, model: PersonalModel) -> list[Source]:
    """Returns the private rows and the stored messages of a player, with weights that sum to 1.

    Learned weights depend on the exact private rows. They are used for the personal model alone and are not kept, so
    they cost no privacy budget.
    """
    personal = cast("Personal", player.spec.personal)
    weights = player._weights(commit=False)
    learned = personal.source_weights == "learned" or (personal.source_weights == "auto" and personal.like_generator)
    if learned and weights.heard:
        weights = _learned(player, model, weights)
    return player._sources(weights, commit=False)


def _learned(player: Player, model: PersonalModel, weights: Weights) -> Weights:
    """Returns the weights that best predict a left-out private row. A player with fewer than two rows keeps its own."""
    alpha = {sender: weight for sender, (weight, _) in weights.heard.items()}
    held: dict[Hashable, Sequence[Received]] = {sender: one for sender, (_, one) in weights.heard.items()}
    rule = CrossValidation(_LEARNED, player.spec, model if isinstance(model, ExponentialFamilyModel) else player.model)
    rule.resize(held)
    own, chosen = rule(
        WeightContext(player.name, player.moves + 1, weights.own, alpha, held, (), player.model, player._place)
    )
    return Weights(own, {sender: (weight, held[sender]) for sender, weight in chosen.items()})
