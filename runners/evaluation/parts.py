"""Leads from `play` and its `Outcome` to the features that score a run and word its results.

The core reaches `runners/scoring` and `runners/answers` only through this module. A function imports its feature when
there is something for it to do, so a game that only asks for its verdict loads neither.
"""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, final

from ...games import Batch, FleetGame, Game
from ...games.checks.personal_scope import has_personal
from ..convergence.class_shares import ClassShares
from ..convergence.diagnosis.outcomes import DiagnosisData
from ..convergence.measurement import Measurement, measurement_of
from ..engines.clocks import Timeline
from ..engines.measurements import Measurements
from ..engines.observation import Observation
from .copied_rows import Copying, Searches, searched_columns
from .player_outcome import PlayerOutcome
from .worded_diagnosis import Diagnosis

if TYPE_CHECKING:  # The core takes the annotations of its members from here.
    from ..answers.content import Answer as Answer
    from ..answers.pictures import Panels as Panels
    from ..answers.pictures import Picture as Picture
    from ..answers.presentation import Presentation
    from ..scoring.examiner import Examiner as Examiner
    from ..scoring.player_scores import PlayerScore as PlayerScore
    from ..scoring.run_results import RunResults
    from ..scoring.table_quality import TableQuality as TableQuality


@final
@dataclass(frozen=True, eq=False)
class DefaultEvaluator:
    """The `Evaluator` of a run without an `Examiner`. It creates one only if there are generated rows to evaluate."""

    game: Game

    @cached_property
    def class_shares(self) -> ClassShares:
        """The class shares by the label of the rows."""
        return ClassShares(self.game)

    @cached_property
    def examiner(self) -> "Examiner":
        """The `Examiner` of the game with its default arguments."""
        from ..scoring.examiner import Examiner

        return Examiner(self.game)

    def examine(self, observed: Observation) -> Measurement:
        """Computes the measurement of an observation."""
        if observed.samples:
            return self.examiner.examine(observed)
        return measurement_of(observed, self.class_shares)


def require_metric_names(game: Game | FleetGame) -> None:
    """Raises `ValueError` if one of the user's metrics has the name of a built-in column."""
    if isinstance(game, Game) and any(spec.metrics for spec in game.specs.values()):
        from ..answers.columns import metric_names

        metric_names(game)


def require_personal_fit(game: Game | FleetGame) -> None:
    """Fits the personal models of a game on trial, so that their errors occur before play."""
    if isinstance(game, Game) and has_personal(game):
        from ...agents.personal.trial_fit import require_fit

        require_fit(game)


def first_searches(game: Game | FleetGame, observed: Observation) -> Searches:
    """Returns each player's searches for its private rows among the rows that it generated before its first move."""
    if isinstance(game, FleetGame) or not observed.samples or not (columns := searched_columns(game)):
        return {}
    from ..scoring.copying import searches_in

    return searches_in(game, columns, observed, first=True)


def copying_of(game: Game | FleetGame, last: Observation, first: Searches) -> Copying | None:
    """Returns the result of `copied_players`, or None if the data is not a table."""
    if isinstance(game, FleetGame) or not (columns := searched_columns(game)):
        return None
    owners = tuple(player for player, spec in game.specs.items() if spec.rows and not spec.commons)
    if not last.samples and not first:
        return Copying((), unchecked=owners)
    from ..scoring.copying import copied_players

    return copied_players(game, columns, last, first, owners)


def with_constant_answers(
    players: Sequence[PlayerOutcome], game: Game, measurements: Measurements
) -> Sequence[PlayerOutcome]:
    """Returns the players with the scores of a constant answer, if any rows are scored."""
    if not measurements._scores(game):
        return players
    from ..scoring import constant_answer

    return list(constant_answer.with_constant_answers(players, game, measurements))


def table_quality_of(game: Game, generated: Mapping[Hashable, Batch | None]) -> "TableQuality | None":
    """Returns the quality report of generated rows, or None if the data is not a table."""
    from ..scoring.table_quality import table_quality

    return table_quality(game, generated)


def worded(data: DiagnosisData) -> Diagnosis:
    """Returns the diagnosis with a sentence in place of each finding."""
    from ..answers import findings

    return findings.worded(data)


def presentation_of(run: "RunResults") -> "Presentation":
    """Returns the object that computes the metrics and the sentences of a run."""
    from ..answers.presentation import Presentation

    return Presentation(run)


def convergence_plot(run: "RunResults", timeline: Timeline, ax: "Panels | None") -> "Picture | None":
    """Draws the plot of `Outcome.draw_convergence`."""
    from ..answers.convergence_plot import Curves, draw_curves

    return draw_curves([Curves.of(run, timeline)], ax=ax)
