"""The settings of measurements, which tell an engine when to measure, and give it the function to apply.

Engines reach the scoring code only through this module.
"""

import math
from collections.abc import Callable, Container, Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, final

from ...agents import Player, State
from ...agents.metrics.finishing import Finishing
from ...agents.metrics.results import Baseline
from ...games import Batch, Game
from ...games.checks.personal_scope import has_personal
from ...games.embedding.choice import needs_embedding

if TYPE_CHECKING:
    from ...agents.metrics.measuring import PlayerMeasurement

type MeasurePlayer = Callable[[Player, Batch | Sequence[Batch] | None], dict[str, Any]]
"""A picklable function of a player and its test rows. It returns the player's entry for some fields of `Observation`.

An engine calls it in the process where the player lives, and only collects the results.
"""


@final
@dataclass(frozen=True, eq=False)
class Measurements:
    """The settings that determine which metrics are computed for the players, and how often.

    Arguments:
        rows: the number of rows that each player generates for a measurement. It may be 0.
        count: the number of measurements. They are evenly spaced, from before the first move to the end.
        regret_steps: the number of extra `learn` calls for estimating a player's regret. The calls are made on a clone
            of the player. No regret is estimated if this number is 0, or before the first move.
        test: the test rows, or None. They are one batch for all players, or a mapping from each player to its test
            rows. Rows that lack some variables are given in separate batches.
        label: the variable of `test` that holds the class or the numeric target. It is empty for unlabelled rows.
        baseline: whether to train a baseline for each player at the end. The baseline is the player's model trained on
            the player's own data alone, and the player's gain is measured against it. With `auto`, a baseline is
            trained only where it is cheap: for exponential families, tables, trees, n-grams and low-rank mixtures.
        checked_players: the largest number of black-box players that check the Nash condition at the end. In a game
            with more, they are a random sample that depends only on the seed, and the diagnosis says so.

    Raises:
        ValueError: there are fewer than 2 measurements, a number is negative, the test rows lack `label`, no player
            is checked, or `baseline` is not `auto`, True or False.
    """

    rows: int = 0
    count: int = 2
    regret_steps: int = 0
    test: Batch | Mapping[Hashable, Batch | Sequence[Batch]] | None = None
    label: str = ""
    baseline: Baseline = "auto"
    checked_players: int = 100
    _finishing: Finishing = field(default=Finishing(), kw_only=True, repr=False)

    def __post_init__(self) -> None:
        if self.baseline not in ("auto", "cheap") and not isinstance(self.baseline, bool):
            raise ValueError(f"baseline is {self.baseline!r}, expected 'auto', True or False")
        if self.count < 2 or self.rows < 0 or self.regret_steps < 0:
            raise ValueError(
                f"measurements are {self.count} with {self.rows} rows and {self.regret_steps} steps, "
                "expected at least 2 measurements and no negative numbers"
            )
        if self.checked_players < 1:
            raise ValueError(f"checked_players is {self.checked_players}, expected at least 1")
        tests = [] if self.test is None else [self.test] if isinstance(self.test, Batch) else self.test.values()
        for rows in tests:
            for part in [rows] if isinstance(rows, Batch) else rows:
                if self.label and self.label not in part.space:
                    raise ValueError(
                        f"the test rows have no variable {self.label!r}; they hold {', '.join(part.space.names)}"
                    )

    def test_of(self, player: Hashable) -> Batch | Sequence[Batch] | None:
        """Returns the test rows of a player, or None."""
        return self.test if self.test is None or isinstance(self.test, Batch) else self.test.get(player)

    def due(self, before: float, now: float, moves: float) -> bool:
        """Returns whether a measurement is due in the interval (`before`, `now`] of a run of length `moves`."""
        if now >= moves:
            return True
        spacing = moves / (self.count - 1)
        return math.floor(now / spacing + 1e-9) > math.floor(before / spacing + 1e-9)

    def asks_regrets(self, *, first: bool) -> bool:
        """Returns whether a measurement estimates the players' regrets. The first measurement of a run never does."""
        return bool(self.regret_steps) and not first

    def asks_figures(self, *, first: bool, last: bool) -> bool:
        """Returns whether a measurement computes the built-in player metrics, and scores personal models.

        The last measurement of a run always does. If the run has more than two measurements, all but the first do.
        The user's player metrics are computed at every measurement.
        """
        return last or (self.count > 2 and not first)

    def _function(
        self,
        game: Game,
        absent: Container[Hashable],
        *,
        first: bool,
        last: bool,
        states: bool = True,
    ) -> PlayerMeasurement:
        """Returns the function that measures each player of a game at one moment.

        Arguments:
            absent: the players whose held-out rows are not pooled.
            first, last: whether this is the first or the last measurement of the run.
            states: as for `PlayerScoring`.
        """
        from ...agents.metrics.measuring import PlayerMeasurement

        figures = self.asks_figures(first=first, last=last)
        scoring = None
        if self._scores(game):
            from ...agents.metrics.scoring.player_scoring import PlayerScoring
            from ...agents.metrics.scoring.pooled_rows import pooled_held_out

            needs_pool = last and any(self.test_of(player) is None for player in game.specs)
            scoring = PlayerScoring(
                label=self.label,
                baseline=self.baseline,
                figures=figures,
                last=last,
                states=states,
                finishing=self._finishing,
                streamed=True,
                personal=has_personal(game),
                pool=pooled_held_out(game, absent) if needs_pool else (),
            )
        return PlayerMeasurement(
            rows=self.rows,
            regret_steps=self.regret_steps if self.asks_regrets(first=first) else 0,
            figures=figures,
            first=first,
            last=last,
            checks=last and needs_embedding(game),
            states=states,
            scoring=scoring,
            finishing=self._finishing,
        )

    def _scores(self, game: Game) -> bool:
        """Returns whether a game needs scoring. Rows that stay in another process may include held-out rows."""
        if self.test is not None or has_personal(game):
            return True
        return any(spec.holdout_parts or spec.summary is not None or spec.commons for spec in game.specs.values())


def by_field(answers: Mapping[Hashable, Mapping[str, Any]]) -> dict[str, Any]:
    """Turns the results of a `MeasurePlayer`, which are given by player, into fields of an `Observation`."""
    fields: dict[str, Any] = {}
    for player, answer in answers.items():
        for name, value in answer.items():
            fields.setdefault(name, {})[player] = value
    return fields


def stored_states(fields: Mapping[str, Any]) -> dict[Hashable, State]:
    """Returns the entries of `Observation.states` of those players whose models a measurement has stored."""
    return {
        player: {"model": found.generator, "ready": True}
        for player, found in fields.get("_findings", {}).items()
        if found.generator is not None
    }
