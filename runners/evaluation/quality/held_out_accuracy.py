"""The accuracy of the final models of a run that has neither test rows nor a baseline."""

from collections.abc import Hashable, Iterator

from ....agents.metrics.gains import Rows
from ....agents.metrics.scoring.comparison import own_predictor, prediction_metrics
from ....agents.metrics.scoring.pooled_rows import MOST_REBUILT, pooled_held_out
from ....agents.models.protocol import GenerativeModel, HasClasses, State, lift_budget
from ....games import Batch, Game, PlayerSpec
from ....games.checks.personal_scope import has_personal
from ....games.model_traits import building_on_cpu
from ..outcome import Outcome
from .honest_scores import honest
from .player_scores import PlayerScore
from .pooled_gains import scored_label, scored_model, scored_rows


def held_out_accuracies(game: Game, outcome: Outcome, *, disjoint: bool) -> Iterator[PlayerScore]:
    """Rebuilds the predictors that have no score yet, and yields their `prediction_metrics` on held-out rows.

    Arguments:
        disjoint: whether no two players have a row in common. Only then can they be scored on each other's rows.
    """
    if len(game.players) > MOST_REBUILT:
        return
    for name, spec, state in _unscored(game, outcome):
        model = _rebuilt(spec, state)
        label = scored_label(model, spec)
        sets: dict[Rows, list[Batch]] = {"held_out": list(spec.holdout_parts)}
        if disjoint:
            sets["pooled"] = pooled_held_out(game)
        for rows, parts in sets.items():
            predictor = own_predictor(model, spec.parts, label) if rows == "held_out" else model
            for metric, value in prediction_metrics(predictor, scored_rows(model, parts), label).items():
                yield PlayerScore(name, "played", rows, metric, value)


def _unscored(game: Game, outcome: Outcome) -> Iterator[tuple[str, PlayerSpec, State]]:
    """Yields the name, the specification and the model's state of each honest classifier without an accuracy."""
    states = outcome.personal_states if has_personal(game) else _classifier_states(game, outcome)
    for player in honest(outcome.players):
        spec = game.specs[player.player]
        is_compared = player.gains is not None and bool(player.gains.measured)
        is_scored = is_compared or player.scores is not None
        if player.present and not is_scored and spec.holdout_parts and player.player in states:
            yield str(player.player), spec, states[player.player]


def _classifier_states(game: Game, outcome: Outcome) -> dict[Hashable, State]:
    """Returns the states of the trained generators that classify."""
    return {
        player: state["model"]
        for player, spec in game.specs.items()
        if (state := outcome.states.get(player)) and state.get("ready") and _classifies(spec)
    }


def _classifies(spec: PlayerSpec) -> bool:
    if spec.commons or not spec.variables.labels:
        return False
    return spec.traits is None or issubclass(spec.traits.model_class, HasClasses)


def _rebuilt(spec: PlayerSpec, state: State) -> GenerativeModel:
    with building_on_cpu():
        model = scored_model(spec)
    if spec.personal is not None:
        lift_budget(model)
    model.load(state)
    return model
