"""Canaries: artificial private rows that an audit uses for membership inference."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from .....games import Batch, PlayerSpec
from .....games.data.streams import Purpose, spawned_rng
from .....topology._support.values.mappings import by_position
from ...experiment import Experiment, ExperimentError

DECOYS = 5000
"""The number of non-member canaries per player in a membership inference audit.

This number is enough to estimate a false-positive rate of 0.1 % and the error of that estimate.
"""


def plant_canaries(
    experiment: Experiment, players: Sequence[Hashable], specs: Mapping[Hashable, PlayerSpec]
) -> dict[Hashable, PlayerSpec]:
    """Returns the player specifications with `audit.canaries` canaries appended to each player's private rows.

    Each value of a canary is drawn independently from the player's own rows. Canaries therefore have the player's
    marginal distributions, but none of the dependence between its columns. `players` lists all nodes of the graph in
    its order, and `specs` may cover only some of them.
    """
    count = experiment.audit.canaries
    planted = {}
    order = by_position(players)
    for player, spec in specs.items():
        if len(spec.parts) != 1 or spec.summary is not None:
            raise ExperimentError(
                f"audit.canaries is {count}, but the rows of player {player} come in {len(spec.parts)} batches, "
                "expected one; set audit.canaries=0"
            )
        own = spec.parts[0]
        canaries = _shuffled(own, count, spawned_rng(experiment.seed, Purpose.CANARIES, order[player], 0))
        planted[player] = replace(spec, data=Batch.concatenate([own, canaries]))
    return planted


def canaries_of(experiment: Experiment, spec: PlayerSpec, index: int) -> tuple[Batch, Batch, Batch]:
    """Returns three batches for the membership inference audit of one player.

    The batches are the player's real rows, the canaries that were added to its training rows, and `DECOYS` non-member
    canaries from the same distribution.

    Arguments:
        experiment: an experiment with `audit.canaries` above 0.
        spec: the specification that `plant_canaries` returned.
        index: the position of the player in the order of the graph.
    """
    rows, count = spec.parts[0], experiment.audit.canaries
    own, planted = rows.select(slice(-count)), rows.select(slice(-count, None))
    return own, planted, _shuffled(own, DECOYS, spawned_rng(experiment.seed, Purpose.CANARIES, index, 1))


def _shuffled(own: Batch, n: int, rng: np.random.Generator) -> Batch:
    """Returns n rows in which each value is copied from an independently drawn row of the batch `own`."""
    arrays: dict[str, Any] = {}
    for variable in own.space:
        flat = own[variable.name].reshape(len(own), -1)
        drawn = np.take_along_axis(flat, rng.integers(len(own), size=(n, flat.shape[1])), axis=0)
        arrays[variable.name] = drawn.reshape(n, *variable.shape)
    return own.space.batch(arrays)
