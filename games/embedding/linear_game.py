"""The game that the mean features of fully expressive models play."""

from dataclasses import replace

import numpy as np

from ..families.base import Array
from ..families.real import Gaussian
from ..game import Game, message_rows, specs_of
from ..player_spec import PlayerSpec
from ..specs.data_summary import DataSummary
from ..training_weights import clipped_graph
from .features import FEATURES

_LEAST_VARIANCE = 1e-12
"""The variance that stands for rows that are all equal, since a Gaussian needs a positive one."""


def linear_game(game: Game, anchors: Array, variances: Array, start: Array | None = None) -> Game:
    """Returns a game of honest Gaussian players whose means move like the mean features of a game's models.

    The best response of a fully expressive model is its training mixture. Its mean features are thus the same weighted
    sum that a Gaussian mean is, so the equilibrium, the replay and the noise floor of that family apply. Each player
    sends as many rows as give its message the right variance; see docs/explanation/theory.md.

    Arguments:
        anchors: the mean features of each player's private data, `[N, FEATURES]`.
        variances: the sampling variance of the mean features of each player's message, `[N]`, or 0 if it is unknown.
        start: the mean features from which the players start, `[N, FEATURES]`, if these are not the anchors.
    """
    specs = specs_of(game)
    samples = message_rows(game)
    pooled = anchors[[spec.rows > 0 for spec in specs]].mean(axis=0)
    of_one_row = max(1 - float((pooled**2).mean()), _LEAST_VARIANCE)  # The features have the mean square 1.
    counts_rows = any(spec.gossip.weights == "rows" or spec.gossip.keeps.budget for spec in specs)
    if not counts_rows:  # Otherwise the sizes of messages also set their weights.
        samples = np.ceil(np.divide(of_one_row, variances, out=samples, where=variances > _LEAST_VARIANCE))
    family = Gaussian((FEATURES,), variance=of_one_row)
    linear = {}
    for k, (player, spec, anchor, rows) in enumerate(zip(game.players, specs, anchors, samples, strict=True)):
        linear[player] = PlayerSpec(
            family,
            summary=DataSummary(spec.rows, anchor, None, None, (family.space,)) if spec.rows else None,
            step=spec.step,
            samples=int(rows),
            gossip=replace(
                spec.gossip, sampling="independent", encoding="plain", balanced=False, send=None, receive=None
            ),
            stream=spec.stream,
            _initial=None if start is None else start[k],
        )
    return Game(clipped_graph(game), linear, anchored=game.anchored)
