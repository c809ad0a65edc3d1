"""Estimates the CPU time of a game from its size and the cost of its models. No value is read, and nothing is timed."""

from ....agents.models.describing.description import Cost
from ....agents.models.ensemble.model import training_seconds
from ....games import Game
from ....games.personal import ENSEMBLE, SAME
from ..experiment import Experiment
from ..sections.model.kinds import built_in_description


def known_cost(experiment: Experiment) -> Cost | None:
    """Returns the cost of the generator if all players have the same built-in one, and at most a derived predictor."""
    model = experiment.model
    if any(own.keys() & {"kind", "personal"} for own in model.players.values()):
        return None
    if model.personal.kind not in (None, SAME, ENSEMBLE):
        return None
    return built_in_description(model.kind).cost


def player_seconds(experiment: Experiment, game: Game) -> list[float]:
    """Returns the estimated CPU seconds of each player.

    The experiment must have a `known_cost`, and include its derived settings.
    """
    cost = known_cost(experiment)
    assert cost is not None
    found = []
    for player in game.players:
        spec = game.specs[player]
        rows = spec.rows + sum(game.specs[sender].samples for sender in game.graph.pred[player] if sender != player)
        width = sum(variable.size for variable in spec.variables if variable.gap_of is None)
        seconds = cost.seconds(experiment.play.moves, rows, width)
        if spec.personal is not None and experiment.model.personal.kind == ENSEMBLE:
            seconds += training_seconds(rows, width)
        found.append(seconds)
    return found
