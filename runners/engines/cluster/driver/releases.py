"""Draws the releases of players with secret privacy noise side by side, before their actors start."""

import copy
import time
import warnings
from collections.abc import Hashable
from typing import Any

from .....agents.releases.secret import named_release
from .....games import Game, PlayerSpec
from ..deployment import Deployment
from ..session import RAY_START_S, call_where_players_live, ray_session

_SERIAL_S = 2 * RAY_START_S
"""The seconds for which the driver draws releases itself. Starting Ray and its workers takes about as long."""


def draw_releases(game: Game, deployment: Deployment) -> None:
    """Draws the missing releases of black-box models, in Ray tasks if most of them remain after a few seconds.

    The actors cannot do this, because a run stores all releases before any message depends on them.
    """
    undrawn = {
        spec.kept_release: player  # Players with one specification share its release.
        for player, spec in game.specs.items()
        if spec.model is not None and spec.kept_release is not None and spec.kept_release.value is None
    }
    half = len(undrawn) / 2
    until = time.monotonic() + _SERIAL_S
    while undrawn and (time.monotonic() < until or len(undrawn) <= half):
        _, player = undrawn.popitem()
        named_release(player, game.specs[player])
    if not undrawn:
        return
    with ray_session(deployment):
        arguments = {player: (player, game.specs[player]) for player in undrawn.values()}
        results = call_where_players_live(_release_and_warnings, arguments, deployment)
        for release, (value, caught) in zip(undrawn, results, strict=True):
            release.value = copy.deepcopy(value)  # Ray's arrays end with its session.
            for warning in caught:
                warnings.warn(warning, stacklevel=2)


def _release_and_warnings(player: Hashable, spec: PlayerSpec) -> tuple[Any, list[Warning | str]]:
    """Returns the warnings with the release, because the user does not see the output of a task."""
    with warnings.catch_warnings(record=True) as caught:
        return named_release(player, spec), [one.message for one in caught]
