"""The file `scores.json`, which holds the scores that are no part of the outcome."""

from collections.abc import Iterable
from dataclasses import asdict

from ...games import Game
from ..engines.observation import Observation
from ..evaluation.outcome import Outcome
from ..experiments.evaluation import others_train_on_held_out_rows
from ..experiments.experiment import Experiment, ExperimentError, inputs_of
from ..experiments.prepare import Prepared
from ..experiments.without_budget import scores_without_budget
from ..scoring.player_scores import PlayerScore
from ..scoring.pooled_training import pooled_distance, pooled_scores, pooled_trainer, pooling_obstacle
from .directory import DRIVER_SCORES
from .run import Run
from .writer import RunWriter


def keep_held_out_accuracies(run: Run, ready: Prepared, last: Observation) -> None:
    """Stores the scores of honest predictors without test rows or a baseline, or raises the failure of one."""
    if not isinstance(ready.game, Game):
        return
    shares_rows = others_train_on_held_out_rows(ready.experiment, ready.game.players)
    scores = []
    for player, found in last._findings.items():
        if ready.game.specs[player].conduct is not None:
            continue
        if found.failure is not None:
            raise RuntimeError(f"the model of player {player} raised {found.failure}")
        for rows, metrics in found.scores.items():
            if rows == "held_out" or not shares_rows:
                scores += [PlayerScore(str(player), "played", rows, *metric) for metric in metrics.items()]
    _write(run, scores)


def keep_pooled_scores(run: Run, ready: Prepared, outcome: Outcome) -> None:
    """Trains a model on the pooled rows, and stores its scores and its distance. Call `require_pooling` first."""
    assert isinstance(ready.game, Game)
    others = [score for score in run._driver_scores if score.training != "pooled"]
    train = pooled_trainer(ready.game, outcome)
    with inputs_of(ready.experiment).naming_places():
        _write(run, [*others, *pooled_scores(ready.game, train, ready.measurements)])
        if outcome.pooled is not None and (distance := pooled_distance(ready.game, train)) is not None:
            RunWriter(run).add_to_summary(pooled={**outcome.pooled, "model": distance})
    RunWriter(run).save()


def keep_scores_without_budget(run: Run, experiment: Experiment, ready: Prepared) -> None:
    """Plays the game without its privacy budget, and stores only its scores; see `scores_without_budget`."""
    _write(run, [*run._driver_scores, *scores_without_budget(experiment, ready)])
    RunWriter(run).save()


def require_pooling(ready: Prepared) -> None:
    """Raises `ExperimentError` if an experiment has no pooled result."""
    if (obstacle := _obstacle(ready)) is not None:
        raise ExperimentError(f"the step `pooled` scores one model of all players' rows, but {obstacle}; leave it out")


def _obstacle(ready: Prepared) -> str | None:
    data = ready.experiment.data
    if not isinstance(ready.game, Game) or not ready.engine.traits.has_states:
        return "this runner scores no models"
    if data.where != "driver":
        return "data.where=players keeps the rows apart"
    if data.pool or data.distil or others_train_on_held_out_rows(ready.experiment, ready.game.players):
        return "the players already share their rows (data.pool, data.distil, or the split `whole`)"
    if not data.tested and not any(spec.holdout_parts for spec in ready.game.specs.values()):
        return "there are no held-out or test rows"
    return pooling_obstacle(ready.game)


def _write(run: Run, scores: Iterable[PlayerScore]) -> None:
    if rows := [asdict(score) for score in scores]:
        RunWriter(run).write(DRIVER_SCORES, rows)
