"""Measures and finishes players, in the process where they live."""

import math
from collections.abc import Callable, Generator, Hashable, Iterable, Iterator
from dataclasses import dataclass
from functools import partial
from itertools import groupby
from typing import TYPE_CHECKING, Any, Protocol, final

import numpy as np

from ...games import Batch
from ...games.exchange.settings import merges_parameters
from ...games.model_hooks import Computation, implements
from ...games.specs.classes import class_histogram
from ..models.protocol import State, parallel_calls_of
from ..models.seeding import seeded_for
from ..player import Player
from . import measures
from .finishing import Findings, Finishing
from .procedures import Procedure, run_alone, run_together
from .results import WITHOUT_ROWS, TestRows

if TYPE_CHECKING:
    from ..releases.omissions import Omissions

type ScorePlayer = Callable[[Player, TestRows | None, dict[str, Any], dict[str, Any]], None]
"""A function of a player and its test rows, which adds to the fields of `Observation` and to those of `Findings`."""


class DescribesComputation(Protocol):
    """A built-in torch adapter, which reports how it was computed."""

    def _computation(self) -> Computation | None:
        """Returns None if it has not been trained since it was built or loaded."""


@final
@dataclass(frozen=True, eq=False, kw_only=True)
class PlayerMeasurement:
    """The function that every engine applies to each player at one measurement. It can be sent to an actor.

    Arguments:
        rows: as for `Measurements`.
        regret_steps: the steps of the regret estimate, or 0 for no estimate.
        figures: whether to compute the built-in player metrics. The user's metrics are always computed.
        first: whether the player has yet to make its first move.
        last: whether the run ends.
        checks: whether to check the Nash condition.
        states: whether the results may include the states and parameters of models.
        scoring: the function that scores the player, or None if the game has no rows to score it on.
        finishing: what else is done in place.
    """

    rows: int
    regret_steps: int
    figures: bool
    first: bool
    last: bool
    checks: bool
    states: bool
    scoring: ScorePlayer | None
    finishing: Finishing

    def __call__(self, player: Player, test: TestRows | None) -> dict[str, Any]:
        """Returns the results by the fields of `Observation` that they belong to. `test` is the player's test rows."""
        return run_alone(self._procedure(player, test))

    def of_players(
        self, players: Iterable[Player], test_of: Callable[[Hashable], TestRows | None]
    ) -> Iterator[tuple[Hashable, dict[str, Any]]]:
        """Yields the name and the results of each player as it finishes. They are those of separate calls."""
        for threads, alike in groupby(players, lambda player: parallel_calls_of(player.model)):
            procedures = ((player.name, self._procedure(player, test_of(player.name))) for player in alike)
            yield from run_together(procedures, threads=threads)

    def _procedure(self, player: Player, test: TestRows | None) -> Procedure[dict[str, Any]]:
        results: dict[str, Any] = {}
        found: dict[str, Any] = {}  # the fields of `Findings`
        store: Callable[[], State | None] | None = None
        # Scores call a user's model in many ways, and each call may use the global random generators.
        with seeded_for(player.model_as_is, *player.key, player.moves):
            if self.rows:
                results["samples"] = self._examined_rows(found, player)
            if self.regret_steps:
                from .scoring.regret import estimate_regret

                results["regret_estimates"] = estimate_regret(player, self.regret_steps)
            if self.states and merges_parameters(player.spec.exchange):
                from .parameters import compared_parameters

                if (parameters := compared_parameters(player)) is not None:
                    results["parameters"] = parameters
            if self.scoring is not None:
                self.scoring(player, test, results, found)
            else:
                if self.figures or player.metrics:
                    results["figures"] = measures.figures(player, built_in=self.figures)
                if self.last:
                    results["baselines"] = WITHOUT_ROWS
            # An exponential family is not worth a file.
            has_generator = player.ready and player.spec.model is not None
            if self.last and has_generator and self.finishing.store_generator is not None:
                store = partial(self.finishing.store_generator, player.key[1], player.model.state())
            if self.last and hasattr(player.model, "recorded_loss_curve"):
                found["losses"] = player.model.recorded_loss_curve()
            if self.last and implements(player.model, DescribesComputation):
                found["computation"] = player.model._computation()
            if self.last and (omissions := self._omissions(player)) is not None:
                found["omissions"] = omissions
            if self.checks and player.name not in self.finishing.unchecked:
                from .nash.check import prepare_check

                found["nash_check"] = prepare_check(player)
        if isinstance(check := found.get("nash_check"), Generator):
            found["nash_check"] = yield from check
        if store is not None:  # After a check, it writes while other players compute.
            found["generator"] = store()
        if found:
            results["_findings"] = Findings(**found)
        return results

    def _omissions(self, player: Player) -> Omissions | None:
        """Returns what the release of a player has left out, as far as the driver may know it."""
        if not player.sends_rows:
            return None
        omissions = player.release.omissions(player.training_rows, player.spec.label)
        if omissions is None or omissions.everything:
            return omissions
        # No budget covers which classes and columns the rows have, so that does not leave a machine that keeps them.
        return omissions if self.states or player.spec.private is None else None

    def _examined_rows(self, found: dict[str, Any], player: Player) -> Batch | None:
        """Generates rows, adds what they show to `found`, and returns those that the driver gets."""
        rows = measures.measure(player, self.rows)
        if not rows:
            return rows
        spec = player.spec
        finishing = self.finishing
        # No budget covers the number of copies, so it does not leave a machine that keeps its rows under one.
        may_search = spec.parts and (self.states or spec.private is None)
        if finishing.columns and may_search and (self.first or self.last):
            from .scoring.copies import own_copies

            found["copies"] = list(own_copies(finishing.columns, spec, rows, first=self.first))
        if finishing.returned is None or player.key[1] < finishing.shown:
            return rows
        if finishing.label is not None and finishing.label in rows.space:
            found["shares"] = class_histogram(rows, finishing.label)
        count = max(1, math.ceil(finishing.returned * spec.rows))
        return rows.select(np.arange(len(rows))[:count])  # A slice would keep all rows in memory.
