"""The linear game of black-box players as it is expected before play, from their private rows alone."""

from collections.abc import Hashable

import numpy as np

from ...topology import blend
from ..errors import GameError
from ..families.base import Array
from ..game import Game, message_rows, specs_of
from ..gossip import heard_by
from ..player_spec import PlayerSpec
from .choice import feature_map_of, needs_embedding, why_not_embedded
from .features import FEATURES, FeatureMap
from .linear_game import linear_game

_UNSEEN_SPREAD = 0.4
"""The standard deviation of mean features that stand for unseen rows. Sites without a common class differ as much."""


class NoFeaturesError(GameError):
    """The players have no features on which they can be compared. The message is a clause that says why."""


def expected_linear_game(game: Game, anchors: Array | None = None) -> Game:
    """Returns the `linear_game` of fully expressive models. No model is trained.

    The result depends on the private rows, whatever their privacy budget. Players that share an exponential family
    are linear already, so their game is returned as it is.

    Arguments:
        anchors: the mean features of each player's rows, `[N, FEATURES]`. By default they are computed here.

    Raises:
        NoFeaturesError: the game has no features, or the rows are in another process.
    """
    if not needs_embedding(game):
        return game
    specs = specs_of(game)
    if anchors is None:
        features = required_features(game)
        anchors = np.array([mean_features(spec, features) for spec in specs])
    of_one_row = 1 - (blend(game.graph, anchors) ** 2).mean(axis=1)  # The features have the mean square 1.
    factors = _balancing_factors(game) * [_model_factor(game, player) for player in game.players]
    return linear_game(game, anchors, of_one_row * factors / message_rows(game))


def blind_linear_game(game: Game) -> Game:
    """Returns a linear game that reads no private row. It assumes that the players' data differ strongly."""
    required_features(game)
    anchors = np.random.default_rng(0).normal(0.0, _UNSEEN_SPREAD, (len(game.specs), FEATURES))
    return linear_game(game, anchors, np.zeros(len(anchors)))


def required_features(game: Game) -> FeatureMap:
    """Returns the features of a game that `needs_embedding`, or raises `NoFeaturesError`."""
    features = feature_map_of(game)
    if features is None:
        raise NoFeaturesError(why_not_embedded(game))
    return features


def mean_features(spec: PlayerSpec, features: FeatureMap) -> Array:
    """Returns the mean features of a player's private rows, `[FEATURES]`, which are 0 if it has none."""
    if spec.parts:
        return features.mean(spec.parts)
    if spec.rows:
        raise NoFeaturesError("the private rows are in another process")
    return np.zeros(FEATURES)


def _model_factor(game: Game, player: Hashable) -> float:
    """Returns the variance of a player's messages relative to independent rows, as far as it is known before play."""
    spec = game.specs[player]
    if spec.passes_on:  # Rows are drawn without replacement, and the rows of one class come from few senders.
        _, weights = heard_by(game.graph, player, spec.gossip)
        factor = 1 - float(sum(weight**2 for weight in weights.values()))
        return factor / 2 if spec.balanced else factor
    if spec.model is None or spec.traits is None or not hasattr(spec.traits.model_class, "variance_of_mean"):
        return 1.0
    return float(spec.model().variance_of_mean(spec.samples, by_class=spec.balanced) or 1.0)


def _balancing_factors(game: Game) -> Array:
    """Returns the factor by which class-balanced messages raise the variance of each player's mean features, `[N]`.

    With equally many rows of K classes, whose weights at the equilibrium are p, it is about K Σ p². This ignores that
    the rows of one class vary less than all rows do.
    """
    specs = specs_of(game)
    is_balanced = np.array([spec.balanced for spec in specs])
    known = [spec.class_shares for spec in specs if spec.class_shares is not None]
    if not is_balanced.any() or len({len(shares) for shares in known}) != 1:
        return np.ones(len(specs))
    usual = np.mean(known, axis=0)
    shares = blend(game.graph, [usual if spec.class_shares is None else spec.class_shares for spec in specs])
    return np.where(is_balanced, np.count_nonzero(usual) * (shares**2).sum(axis=1), 1.0)
