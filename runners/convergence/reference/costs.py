"""The effect of Byzantine (hostile) players and of privacy budgets on the equilibrium."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import compress
from typing import Any

import numpy as np

from ....agents.metrics.views import PlayerView
from ....games import FleetGame, Game, PlayerSpec, Prediction, predict
from ....games.adversaries import ATTACKS, Attack, Flooder, Poisoner
from ....games.game import specs_of
from ....games.model_traits import tags_of
from ....games.theory.costs import predict_poisoned, predict_privacy
from ....games.theory.equilibrium import NoClosedFormError, root_mean_square
from ....topology import mixing_matrix
from ..monitor import Monitor

_MOST = 2000
"""The largest number of players for which the effects of attacks and of privacy noise are predicted.

The limit exists because these predictions need the dense influence matrix.
"""


def has_hostile(game: Game | FleetGame) -> bool:
    """Returns whether the game has a Byzantine (hostile) player."""
    return isinstance(game, Game) and any(spec.conduct is not None for spec in game.specs.values())


def attack_name(attack: Attack | None) -> str | None:
    """Returns the name that experiment files use for an attack, such as `poisoner`.

    For an attack that is not built in, the result is its Python name. If `attack` is None, the result is None.
    """
    if attack is None:
        return None
    own = getattr(attack, "__name__", type(attack).__name__)
    return next((name for name, kind in ATTACKS.items() if type(attack) is kind), own)


def honest_error(played: Game | FleetGame, monitor: Monitor, prediction: Prediction) -> dict[str, Any] | None:
    """Returns the error of the honest players over the last quarter of a run, or None if all players are honest.

    The error is measured from the equilibrium of the game in which all players are honest.

    Arguments:
        played: the game with its weighting rules, which the game of the reference may lack.
        monitor: the monitor of the run.
        prediction: the result of `replayed(monitor)`.

    Returns:
        A dictionary, with None for unknown values. `players` is the number of honest players. `max` is the root mean
        square error of the worst honest player, and `rms` is the same error over all honest players.
        `predicted_shift_rms` is the root mean square of μ − μ* according to `predict_poisoned`, using the weights that
        defences chose in the last quarter. `predicted_rms` combines this shift with the noise floor of the honest game.
        For that floor, a message counts as a single row if it consists of copies of one row.
    """
    game = monitor.reference.game
    if monitor.honest is None or isinstance(game, FleetGame) or isinstance(played, FleetGame):
        return None
    phases = monitor.reference.phases
    counted = monitor.honest if phases is None else monitor.honest & phases.present[-1]
    figures: dict[str, Any] = dict.fromkeys(("players", "max", "rms", "predicted_shift_rms", "predicted_rms"))
    figures["players"] = int(counted.sum())
    figures["hostile_weight"] = _hostile_weight(played, monitor)
    if (errors := monitor.errors()) is not None and counted.any():
        figures["max"], figures["rms"] = float(errors[counted].max()), root_mean_square(errors[counted])
    if len(game.players) > _MOST or monitor.reference.changing:
        return figures
    shares = monitor.shares.mean(monitor.window[0].time, mixing_matrix(game.graph))
    with suppress(NoClosedFormError):
        shift = predict_poisoned(game, shares).errors[counted]
        figures["predicted_shift_rms"] = root_mean_square(shift)
        if (floors := _floors(game, prediction, shares)) is not None:
            figures["predicted_rms"] = float(np.sqrt((shift**2 + floors[counted] ** 2).mean()))
    return figures


def _hostile_weight(game: Game, monitor: Monitor) -> float | None:
    """Returns how much aggregation weight honest players gave to Byzantine (hostile) players in their last move.

    Each honest player with a weighting rule contributes the sum of its weights on hostile players. The result is the
    mean of these sums, or None if no honest player has a weighting rule.
    """
    specs = game.specs
    totals = [
        sum(share for sender, share in shares.items() if specs[sender].conduct is not None)
        for player, shares in monitor.shares.last().items()
        if specs[player].conduct is None and specs[player].rule is not None
    ]
    return float(np.mean(totals)) if totals else None


def _floors(game: Game, prediction: Prediction, shares: Any) -> Any:
    """Returns each player's noise floor, corrected for attackers that change the effective size of their messages.

    A message that consists of copies of one row counts as one row, and a flooding attacker's message counts with all
    its rows. An attacker is left uncorrected if no other player gives it a positive weight.
    """
    heard = np.ones(len(game.players), bool) if shares is None else (shares - np.diag(np.diag(shares)) > 0).any(axis=0)
    specs = dict(game.specs)
    for player in compress(game.players, heard):
        spec = specs[player]
        if isinstance(spec.conduct, Poisoner) and spec.conduct.how == "collapse":
            specs[player] = replace(spec, samples=1)
        elif isinstance(spec.conduct, Flooder):
            specs[player] = replace(spec, samples=spec.samples * spec.conduct.rows)
    if all(spec.samples == game.specs[player].samples for player, spec in specs.items()):
        return prediction.floors
    return predict(Game(game.graph, specs, anchored=game.anchored), prediction.schedule).floors


def _learns_by_steps(spec: PlayerSpec) -> bool:
    """Returns whether a player's model reads the private rows at every move.

    An exponential family and a release read them only once.
    """
    model = spec.traits
    return model is not None and not spec.is_measured and tags_of(model.model_class).privacy != "release"


_PRIVACY_FIGURES = (
    *("budgets", "epsilon_max", "delta_max", "exhausted", "exhausted_networks"),
    *("predicted_cost_rms", "measured_cost_rms", "faithful"),
)


def has_private(game: Game | FleetGame) -> bool:
    """Returns whether some player of the game has a privacy budget."""
    return isinstance(game, Game) and any(spec.private is not None for spec in game.specs.values())


def privacy_figures(game: Game | FleetGame, views: Sequence[PlayerView], *, changing: bool) -> dict[str, Any]:
    """Returns the privacy budget that was spent and its effect on the equilibrium. Without budgets these are None.

    Arguments:
        views: the views of the players at the end of the run.
        changing: whether the graph changes during the run, so that there is no single equilibrium.

    Returns:
        A dictionary. `budgets` is the number of players with a budget. `epsilon_max` and `delta_max` are the largest
        amounts spent. `exhausted` is the number of players whose budget is used up, and `exhausted_networks` counts the
        exhausted players whose model would otherwise keep training. Privacy noise shifts the equilibrium μ*.
        `predicted_cost_rms` and `measured_cost_rms` are the predicted and the measured root mean square of that shift;
        see `games.theory.predict_privacy`. `faithful` is the number of players whose rows are declared public, or None.
    """
    if not isinstance(game, Game):
        return dict.fromkeys(_PRIVACY_FIGURES)
    specs = specs_of(game)
    faithful = {"faithful": sum(spec.release_kind == "public" and not spec.commons for spec in specs) or None}
    if not has_private(game):
        return dict.fromkeys(_PRIVACY_FIGURES) | faithful
    private = [(view.privacy, spec) for view, spec in zip(views, specs, strict=True) if view.privacy is not None]
    spent = [one for one, _ in private]
    cost = None
    if not changing and len(game.players) <= _MOST:
        with suppress(NoClosedFormError):
            cost = predict_privacy(game)
    return {
        "budgets": sum(spec.private is not None for spec in specs),
        "epsilon_max": max((one.epsilon for one in spent), default=None),
        "delta_max": max((one.delta for one in spent), default=None),
        "exhausted": sum(one.exhausted for one in spent),
        "exhausted_networks": sum(one.exhausted and _learns_by_steps(spec) for one, spec in private),
        "predicted_cost_rms": None if cost is None else cost.predicted_rms,
        "measured_cost_rms": None if cost is None else cost.measured_rms,
        **faithful,
    }
