"""The game that an experiment plays without its privacy budget, on the same test rows."""

import warnings
from collections.abc import Iterator

from ...agents.models.describing.description import trains_on_release
from ...games import Game
from ...games.data.sets.registry import DECLARABLE
from ...games.personal import Personal
from ..answers.columns import examined_players, outcome_rows
from ..scoring.player_scores import PlayerScore, final_scores
from .experiment import Experiment, inputs_of
from .files.loading import load_experiment
from .prepare import Prepared, prepare
from .sections.data.entries import is_blind, is_declared
from .sections.data.task import task_setting
from .sections.model.entries import tags_in

MOST_PLAYERS = 5
MOST_VALUES = 20_000
MOST_MOVES = 10
"""The limits of a cheap game. The values are those in the training rows of all players together."""

COMPARABLE_METRICS = ("accuracy", "auc", "r2", "rmse")
"""Densities are not comparable, because a game without a budget standardises its columns."""


def has_comparable_scores(ready: Prepared) -> bool:
    """Returns whether an experiment has `privacy.recipe` and a budget, and predicts something on rows set aside."""
    if not ready.experiment.privacy.uses_recipe or not isinstance(ready.game, Game):
        return False
    specs = ready.game.specs.values()
    predicts = any(spec.label or (isinstance(spec.personal, Personal) and spec.personal.label) for spec in specs)
    return predicts and bool(ready.experiment.data.tested or ready.experiment.data.holdout)


def is_cheap(ready: Prepared) -> bool:
    """Returns whether the game is so small that it can be played a second time in this process. No value is read."""
    experiment = ready.experiment
    assert isinstance(ready.game, Game)
    specs = ready.game.specs.values()
    values = sum(spec.rows * sum(v.size for v in spec.variables if v.gap_of is None) for spec in specs)
    is_small = len(specs) <= MOST_PLAYERS and values <= MOST_VALUES and experiment.play.moves <= MOST_MOVES
    is_local = ready.engine.traits.in_process and experiment.data.where == "driver"
    # A user's generator or function may take any time, and it must never see a private row.
    if any(trains_on_release(spec) or spec.gossip.send or spec.gossip.receive for spec in specs):
        return False
    return is_small and is_local and not any(tags.privacy == "steps" for tags in tags_in(experiment))


def settings_without_budget(ready: Prepared) -> list[str]:
    """Returns the settings that remove all budgets, and keep what a budget decides about the split and the task."""
    experiment = ready.experiment
    settings = ["privacy={}"]
    if experiment.model.release == "budget":
        settings.append("model.release=null")
    for name, entry in experiment.model.players.items():
        if entry.get("release") == "budget":
            settings.append(f"model.players.{name}.release=null")
    if is_blind(experiment):
        settings.append("data.blind=true")
    if is_declared(experiment) and not experiment.data.sources.isdisjoint(DECLARABLE):
        settings.append("data.declared=true")
    for spec in (one.spec for one in ready.preprocessors[:1]):
        if spec.preprocessing.task_is_assumed and spec.preprocessing.task == "classification":
            settings.append(task_setting(spec.label, "classification").setting)
    return settings


def scores_without_budget(experiment: Experiment, ready: Prepared) -> Iterator[PlayerScore]:
    """Plays the game without a budget in memory, and yields its scores. No file is written, and no tracker is used.

    Arguments:
        experiment: the experiment as the user gave it, so that its settings are derived as for any other game.
        ready: the same experiment, as it was played with its budget.
    """
    with warnings.catch_warnings(action="ignore"):  # The run has already shown those on its data and its settings.
        public = load_experiment(experiment, settings_without_budget(ready))
        with inputs_of(public).naming_places():
            steps = prepare(public).playthrough(keep_states=True)
            for _ in steps:
                pass
            players = outcome_rows(examined_players(steps.outcome()))
    for player in players:
        for score in final_scores(player, personal=True):
            if score.training == "played" and score.metric in COMPARABLE_METRICS:
                yield PlayerScore(score.player, "no budget", score.rows, score.metric, score.value)
