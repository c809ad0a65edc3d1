"""A study metric for optimised graphs. Such a graph depends on the rows of a trial, so a study file cannot name it."""

from nashgossip.games import Game, optimise_graph
from nashgossip.runners import Outcome, play


def optimised(outcome: Outcome) -> dict[str, float]:
    """Repeats a trial on its optimised graphs with any and with at most four neighbours, and returns the gains."""
    game, columns = outcome.examiner.game, {}
    for name, limit in {"optimised": None, "four_optimised": 4}.items():
        graph = optimise_graph(game, max_neighbours=limit).graph
        gain = play(Game(graph, game.specs), seed=outcome.seed, moves=int(outcome.last.time)).gain
        columns |= {f"{name}_{key}": gain[key] for key in ("mean", "worst", "lost")}
    return columns
