"""The sources from which a personal model learns, and how much it trusts each of them."""

from collections.abc import Hashable, Sequence
from typing import cast

import numpy as np

from ...games.learned_weights import LearnedWeights
from ...games.personal import Personal
from ..deferred_calls import flush
from ..mailbox import Received
from ..models.exponential_family import ExponentialFamilyModel
from ..models.protocol import Source
from ..player import Player
from ..weighting.learned.rule import CrossValidation
from ..weighting.rules import WeightContext, Weights
from .building import PersonalModel

_LEARNED = LearnedWeights(min_self_weight=0.05)
"""The settings of learned weights. Nothing is sent on, so the private rows may weigh less than in the game."""

_MERGED_ROWS, _MERGED_VALUES = 20_000, 2_000_000
"""The largest numbers of rows and of values that stand for a merged model, unless a message has more rows."""


def weighted_sources(player: Player, model: PersonalModel, rng: np.random.Generator) -> list[Source]:
    """Returns the private rows and the stored messages of a player, with weights that sum to 1.

    Learned weights depend on the exact private rows. They are used for the personal model alone and are not kept, so
    they cost no privacy budget. A player that exchanges parameters has no rows of its neighbours. Rows of its merged
    generator take their place, as the message of one sender.
    """
    personal = cast("Personal", player.spec.personal)
    weights = player._weights(commit=False) if player.party is None else _merged(player, rng)
    learned = personal.source_weights == "learned" or (personal.source_weights == "auto" and personal.like_generator)
    if learned and weights.heard:
        weights = _learned(player, model, weights)
    return player._sources(weights, commit=False)


def _merged(player: Player, rng: np.random.Generator) -> Weights:
    flush(player.model)
    rows = min(_MERGED_ROWS, _MERGED_VALUES // sum(v.size for v in player.model.space))
    batch = player.model.generate(max(rows, player.spec.samples), rng)
    return Weights(player.self_weight, {player.name: (1 - player.self_weight, [Received(0, batch, player.moves)])})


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
