"""The choice of the reference with which a run is compared."""

from collections.abc import Callable
from dataclasses import replace
from functools import lru_cache
from typing import cast

import numpy as np

from ....agents.exchange.plan import SharedNetwork
from ....games import Exchange, Game, Prediction, predict
from ....games.adversaries import Near
from ....games.embedding.choice import needs_embedding
from ....games.game import game_on
from ....games.phases import Phases
from ....games.theory.coverage import FUNCTIONS, not_covered
from ....games.theory.joint_tables import closed_form_or_none
from ....games.theory.long_run import LongRun
from ....games.theory.prediction import game_radius, schedule_of
from ....games.theory.schedule import Schedule
from ....games.training_weights import clip_bounds, filters_rows, lacks_fixed_equilibrium, plain_game, weights_change
from ....topology import GraphSequence
from ...engines.observation import LazySequence
from ..measurement import Evaluator
from ..trace import MOST_RECORDS
from .base import Reference
from .costs import has_hostile

_CHANGING_WEIGHTS = "the weights change during play"
_FILTERED_ROWS = "a verifier or a function on messages moves the equilibrium by an unknown amount"


def choose_reference(
    game: Game,
    schedule: Schedule | str,
    *,
    graphs: GraphSequence | None = None,
    unit: float = 1.0,
    examiner: Evaluator | None = None,
    phases: Phases | None = None,
    known: Prediction | None = None,
    long_run: Callable[[], LongRun | None] = lambda: None,
) -> Reference:
    """Chooses what a run of a game is compared with. `reference_of` supplies the arguments for an engine.

    Arguments:
        schedule: the schedule for which the run is predicted.
        graphs: the sequence of graphs, if the graph changes.
        unit: the duration of one unit of `Record.time`, in the time units of `graphs`.
        examiner: the `Examiner` that predicts the class shares of black-box models.
        phases: the phases of the run, if players join or leave. By default they follow from `graphs` and `schedule`.
        known: the prediction for the game and the schedule, if the caller already has it.
        long_run: a function that predicts the long-run mean. It is called only if that mean is the reference.
    """
    reason = why_no_reference(game, graphs)
    compared = compared_game(game)
    if phases is not None or (graphs is not None and graphs.elastic):
        phases = phases or Phases(compared, cast("GraphSequence", graphs), unit, lambda _: schedule)
        reference = _of_phases(compared, graphs, phases)
    elif graphs is not None and graphs.recurrence is not None:
        is_measured = reason in (None, _CHANGING_WEIGHTS, _FILTERED_ROWS)
        reference = _of_long_run(compared, schedule_of(schedule), graphs, long_run() if is_measured else None)
    elif graphs is not None:
        reference = _of_graphs(compared, known or predict(game, schedule), graphs, unit)
    else:
        closed_form = closed_form_or_none(compared)
        prediction = known or predict(game, schedule, closed_form=closed_form if compared is game else None)
        by_shares = closed_form is None and _has_class_shares(game, examiner)
        reference = Reference("class shares" if by_shares else "equilibrium", game, prediction, [closed_form])
    reference = replace(reference, game=game, has_regrets=compared is game)
    if game.exchange is not None:
        return _of_quality(reference, game.exchange)
    return reference if reason is None else _withdrawn(reference, reason)


def compared_game(game: Game) -> Game:
    """Returns the game from whose equilibrium distances are measured, which has the weights of the graph."""
    return plain_game(game) if lacks_fixed_equilibrium(game) or _has_unknown_filter(game) else game


def why_no_reference(game: Game, graphs: GraphSequence | None) -> str | None:
    """Returns a clause that says why theory does not predict a game, or None if nothing in its settings prevents it.

    A game with a `defence` against attackers is compared with the equilibrium of the honest game, because the distance
    from that equilibrium measures the damage of the attack.
    """
    if reason := not_covered(game, apart_from=FUNCTIONS):
        return reason
    if judged_without_equilibrium(game):
        return _CHANGING_WEIGHTS
    if _has_unknown_filter(game):
        return _FILTERED_ROWS
    if graphs is not None and _may_clip(game, graphs):
        return "a defence clips the weights of a changing graph"
    return None


def judged_without_equilibrium(game: Game) -> bool:
    """Returns whether a run has no reference because a weighting rule, or a defence in an honest game, sets weights."""
    has_rule = any(spec.rule is not None for spec in game.specs.values())
    return weights_change(game) and (has_rule or not has_hostile(game))


def _has_unknown_filter(game: Game) -> bool:
    """Returns whether rows are filtered or changed, except as the theory of exponential families predicts."""
    if not filters_rows(game):
        return False
    scores = [spec.verifier.score for spec in game.specs.values() if spec.verifier is not None]
    is_predicted = not (needs_embedding(game) or game.tables or not_covered(game))
    return not (is_predicted and all(isinstance(score, Near) for score in scores))


def _may_clip(game: Game, graphs: GraphSequence) -> bool:
    """Returns whether a clipping bound can take effect on some graph.

    After a change a player may hold the message of only one sender, whose weight is then the largest possible.
    """
    bounds = clip_bounds(game)
    for graph in set(graphs.graphs) if bounds else ():
        for player in bounds.keys() & graph.nodes:
            weights = {sender: edge["alpha"] for sender, edge in graph.pred[player].items()}
            own, largest = weights.pop(player, 0.0), max(weights.values(), default=0.0)
            if largest > bounds[player] * (own + largest):
                return True
    return False


def _withdrawn(reference: Reference, reason: str) -> Reference:
    """Returns a reference of the kind `none`, which keeps the graphs and phases of `reference` and predicts nothing.

    With a rule, a defence or a verifier, the records keep their distance from the equilibrium of the graph's weights,
    which measures its effect. The diagnosis does not use it.
    """
    prediction, changing = reference.prediction, reason == _CHANGING_WEIGHTS
    is_measured = changing or reason == _FILTERED_ROWS
    return replace(
        reference,
        kind="none",
        prediction=Prediction(prediction.schedule, prediction.spectral_radius, long_run=prediction.long_run),
        closed_forms=reference.closed_forms if is_measured else [None] * len(reference.starts),
        reason=reason,
        changing_weights=changing,
    )


def _of_quality(reference: Reference, exchange: Exchange) -> Reference:
    """Returns the reference of a run of a baseline, whose players do not seek the game's equilibrium.

    The records of `parameters` and `fedavg` still have the distance from it, for comparison with the game.
    """
    action = f"forwarded {exchange.forwards}" if exchange.forwards else "exchanged parameters"
    reason = f"the players {action} by the method {exchange.name!r}, so their models are judged by quality"
    withdrawn = replace(_withdrawn(reference, reason), kind="quality")
    game = cast("Game", reference.game)
    is_plain_average = exchange.is_plain and exchange == Exchange(exchange.name) and not reference.changing
    if not is_plain_average or any(one.conduct or SharedNetwork.of(one) for one in game.specs.values()):
        return withdrawn
    specs = {player: replace(spec, exchange=None) for player, spec in game.specs.items()}
    return replace(withdrawn, closed_forms=[closed_form_or_none(Game(game.graph, specs, anchored=game.anchored))])


def _of_phases(game: Game, graphs: GraphSequence | None, phases: Phases) -> Reference:
    last = len(phases) - 1
    prediction = replace(phases.prediction(last), floors=phases.all_floors(last))
    closed_forms = [phases.closed_form(k) for k in range(len(phases))]
    return Reference("phases", game, prediction, closed_forms, phases.starts, graphs, phases)


def _of_long_run(game: Game, schedule: Schedule, graphs: GraphSequence, long_run: LongRun | None) -> Reference:
    _games_on(game, graphs)
    if long_run is None:
        unknown = Prediction(replace(schedule.lossless, known=False), game_radius(game), long_run="unknown")
        return Reference("long-run mean", game, unknown, graphs=graphs)
    closed_forms = [long_run.closed_form]
    return Reference("long-run mean", game, long_run.prediction, closed_forms, graphs=graphs, long_run=long_run)


def _of_graphs(game: Game, prediction: Prediction, graphs: GraphSequence, unit: float) -> Reference:
    games = _games_on(game, graphs)
    solved = lru_cache(MOST_RECORDS)(closed_form_or_none)  # Only the graphs of records are solved.
    closed_forms, starts = LazySequence(len(games), lambda k: solved(games[k])), [time / unit for time in graphs.times]
    # Each graph has its own modes.
    return Reference("graphs", game, replace(prediction, mode=None), closed_forms, starts, graphs)


def _has_class_shares(game: Game, examiner: Evaluator | None) -> bool:
    """Returns whether all models are black boxes, and the class shares of each at equilibrium are known."""
    if examiner is None or any(spec.family is not None for spec in game.specs.values()):
        return False
    predicted = examiner.class_shares.predicted
    return predicted is not None and not np.isnan(predicted).any()


def _games_on(game: Game, graphs: GraphSequence) -> list[Game]:
    """Builds the game on each graph of a sequence, which also validates the graphs.

    If the same graph object occurs several times, its game is built only once.
    """
    games = {graph: game_on(game, graph) for graph in dict.fromkeys(graphs.graphs)}
    return [games[graph] for graph in graphs.graphs]
