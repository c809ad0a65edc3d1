"""The check whether exchanged parameters can spread beyond the direct neighbours."""

from ..game import Game
from ..player_spec import PlayerSpec
from ..step_size import StepSize


def one_hop_problem(game: Game) -> str | None:
    """Returns an error if each local step discards all that a player has received, and some paths have two hops.

    That is the case for an exponential family with a constant step of 1, whose step ends at its private statistics.
    """
    settings = game.exchange
    if settings is None or settings.has_server or settings.horizon or settings.proximal:
        return None
    if settings.rate != 1 and not (settings.rate is None and settings.is_plain):
        return None
    of_networks = any(spec.personal is not None and not spec.personal.like_generator for spec in game.specs.values())
    if of_networks or not all(map(_forgets, game.specs.values())):
        return None
    heard = {i: {j for j, edge in edges.items() if edge["alpha"] > 0} | {i} for i, edges in game.graph.pred.items()}
    if all(len(senders) == len(heard) or all(heard[j] <= senders for j in senders) for senders in heard.values()):
        return None
    return (
        "parameters travel only one hop, however long the run is, because a step size of 1 returns each model to its "
        "private rows in every move; set play.exchange=d-psgd, or a smaller step size such as model.step.size=0.1"
    )


def _forgets(spec: PlayerSpec) -> bool:
    return spec.step == StepSize() if spec.traits is None else spec.traits.forgets
