"""Prepares the experiment of a trial, with derived moves and message sizes that respect the study's budgets."""

import warnings
from bisect import bisect_left
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple, final

from ....agents.models.describing.description import class_count
from ....games import Game, PlayerSpec
from ....games.checks.personal_scope import keeps_generator_scores
from ....games.exchange.settings import Exchange
from ....games.personal import Personal, is_continual
from ....games.specs.task import has_timed_training, numeric_target
from ....topology._support.values.mappings import only
from ...experiments.derived.curves import with_curve
from ...experiments.derived.messages import FEWEST_BALANCED_ROWS
from ...experiments.derived.moves import SPARE_MOVES, Reach, crossing_moves, moves_for_records
from ...experiments.derived.notice import tell_caller
from ...experiments.derived.rehearsal import Rehearsal
from ...experiments.derived.settings import DerivedSettings
from ...experiments.derived.training_time import final_training_time, untrained_personal
from ...experiments.files.loading import experiment_of
from ...experiments.prepare import Prepared, prepare
from ...experiments.present_gpus import without_gpus
from ...experiments.sections.data.task import target_notice
from ...experiments.sections.play import PlaySection
from ..columns.run_columns import DERIVED_SETTINGS, derived_text
from ..ranking.budgets import Budget
from .trials import Trial

_GENERAL_ROWS = PlaySection().samples


def prepare_trial(base: Mapping[str, Any], trial: Trial) -> Prepared:
    """Prepares a trial. The settings that it gives are never changed."""
    given = experiment_of(dict(base), settings=trial.settings)
    if trial.lacks_gpus:
        given = without_gpus(given)

    def adjust(ready: Prepared) -> DerivedSettings:
        derived = fitted_to_budgets(trial.budgets, ready)
        return with_curve(given, derived) if trial.curves else derived

    ready = prepare(given, adjust=adjust)
    tell_caller(target_notice(ready.preprocessors))
    return ready


def keeps_settings(base: Mapping[str, Any], trial: Trial, row: Mapping[str, Any]) -> bool:
    """Returns whether a trial derives the settings in a row that was played for other budgets."""
    played = row.get(DERIVED_SETTINGS) or ""
    if not played.startswith(("play.moves", "play.samples")):
        return True
    try:
        with warnings.catch_warnings(action="ignore"):  # The study has warned about the settings.
            ready = prepare_trial(base, trial)
    except ValueError, OSError:  # The data may be only where the trial is played, which also reports any error.
        return False
    return derived_text(ready.derived) == played


def fitted_to_budgets(budgets: Sequence[Budget], ready: Prepared) -> DerivedSettings:
    """Returns the derived settings that fit the budgets."""
    if not budgets or not _can_be_fitted(ready):
        return ready.derived
    moves, rows = _Search(ready).settings_for(budgets)
    fitted = {"moves": moves, "samples": rows}
    return ready.derived.with_values("play", **only(fitted, ready.derived.play))


def _can_be_fitted(ready: Prepared) -> bool:
    if ready.derived.play.keys().isdisjoint(("moves", "samples")):
        return False
    # Flooding sends each generator once, so its bytes depend on the models, and a small message cannot hold one.
    exchange = Exchange.of(ready.experiment.play.exchange)
    return exchange is None or exchange.forwards == "rows"


class _Choice(NamedTuple):
    """Settings with which a budget covers a measurement. It is `complete` if all classes have crossed the graph."""

    moves: int
    rows: int
    complete: bool


@final
class _Search:
    """Finds the largest messages with which the players' classes cross the graph within a budget.

    If even the smallest messages are too costly for that, it finds the longest run that fits.
    """

    def __init__(self, ready: Prepared) -> None:
        experiment, game = ready.experiment, ready.game
        assert isinstance(game, Game)  # A game of arrays has no derived settings.
        specs = game.specs
        self._experiment = experiment
        self._moves_are_derived = "moves" in ready.derived.play
        self._most_rows = experiment.play.samples
        self._fewest_rows = experiment.play.samples
        if "samples" in ready.derived.play:
            self._fewest_rows = min(self._most_rows, FEWEST_BALANCED_ROWS * max(map(class_count, specs.values())))

        crossing = crossing_moves(experiment, Reach.of(game.graph), list(specs.values()))
        self._crossing = None if crossing is None else min(max(crossing, 1), experiment.play.moves)
        self._horizon = (
            experiment.play.moves if crossing is None else min(crossing + SPARE_MOVES, experiment.play.moves)
        )
        self._is_scored_at_end = any(map(_is_scored_at_end, specs.values()))
        if self._is_scored_at_end:
            self._horizon = experiment.play.moves

        timed = [
            player for player, spec in specs.items() if has_timed_training(spec) and experiment.network.example_time
        ]
        examples = {player: untrained_personal(specs[player]).examples for player in timed}
        self._rehearsal = Rehearsal(experiment, game, ready.engine, examples, self._horizon)
        self._training_time = final_training_time(experiment, specs)

    def settings_for(self, budgets: Sequence[Budget]) -> tuple[int, int]:
        """Returns the moves and the rows per message. A budget that no settings can meet has no effect on them.

        A budget that is too small for the classes to cross the graph must not spoil the result within another one.
        """
        choices = [choice for budget in budgets if (choice := self._choice(budget))]
        if not choices:
            return self._experiment.play.moves, self._most_rows
        complete = [choice.moves for choice in choices if choice.complete]
        moves = min(complete) if complete else max(choice.moves for choice in choices)

        choices = [choice for budget in budgets if (choice := self._choice(budget, moves))]
        floor = min(_GENERAL_ROWS, self._most_rows) if complete else 0
        return moves, min(choice.rows if choice.complete else max(choice.rows, floor) for choice in choices)

    def _choice(self, budget: Budget, moves: int | None = None) -> _Choice | None:
        """Returns the best settings for one budget, or None if there are none. `moves` fixes the length of the run."""

        def fits(target: int, rows: int) -> bool:
            length = moves or self._moves_for(target)
            size, seconds = self._rehearsal.use(length, rows, length if self._is_scored_at_end else target)
            return budget.allows(size, seconds + self._training_time)

        for fewest_rows, targets in self._aims():
            target = _largest(targets, lambda target: fits(target, fewest_rows))  # noqa: B023 (It is called at once.)
            if target is not None:
                break
        else:
            return None
        rows = _largest(range(fewest_rows, self._most_rows + 1), lambda rows: fits(target, rows))
        return _Choice(moves or self._moves_for(target), rows or fewest_rows, target >= (self._crossing or 1))

    def _aims(self) -> list[tuple[int, range]]:
        """Returns the acceptable compromises, the best first. Each has a least message size, and the moves to cover."""
        usual_rows = max(self._fewest_rows, min(_GENERAL_ROWS, self._most_rows))
        if self._crossing is None:  # Any move may matter, so the budget should cover as many as possible.
            return [(usual_rows, range(1, self._horizon + 1)), (self._fewest_rows, range(1, 2))]
        enough = range(self._crossing, min(self._crossing + SPARE_MOVES, self._horizon) + 1)
        return [(self._most_rows, enough), (usual_rows, enough), (self._fewest_rows, range(1, self._crossing + 1))]

    def _moves_for(self, target: int) -> int:
        """Returns the length of a run whose score should be taken after `target` moves."""
        moves = self._experiment.play.moves
        return min(moves, max(target, moves_for_records(self._experiment))) if self._moves_are_derived else moves


def _is_scored_at_end(spec: PlayerSpec) -> bool:
    if keeps_generator_scores(spec) and numeric_target(spec) is None:
        return False
    personal = spec.personal
    return isinstance(personal, Personal) and not personal.curve and not is_continual(personal)


def _largest(values: range, fits: Callable[[int], bool]) -> int | None:
    """Returns the largest value that fits, or None. A value is assumed to fit if a larger one does."""
    if fits(values[-1]):  # The usual case needs only one rehearsal.
        return values[-1]
    count = bisect_left(values, True, key=lambda value: not fits(value))
    return values[count - 1] if count else None
