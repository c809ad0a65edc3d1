"""Measures one player, in the process where it lives."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, final

from ...games import Batch
from ...games.exchange.settings import merges_parameters
from ..player import Player
from . import measures
from .results import Baseline
from .scoring.baseline import compare_with_baseline
from .scoring.generator_scores import keeps_generator_scores
from .scoring.regret import estimate_regret
from .scoring.remembered import remembering
from .scoring.scores import score


@final
@dataclass(frozen=True, eq=False, kw_only=True)
class PlayerMeasurement:
    """The function that every engine applies to each player at one measurement. It can be sent to an actor.

    Arguments:
        rows, label, baseline: as for `Measurements`.
        regret_steps: the steps of the regret estimate, or 0 for no estimate.
        figures: whether to compute the player's metrics, and to score its personal model if that is due.
        last: whether the run ends, so that the player is compared with training alone.
        streamed: whether a player that has a stream of rows drew new rows for each move.
        states: whether the results may include the states and parameters of models.
        personal: whether any player of the game has a personal model. Only personal models then get scores and gains,
            so that no mean mixes them with generators; `generator_scores` has the exception.
        pool: see `measure_personal`.
    """

    rows: int
    label: str
    baseline: Baseline
    regret_steps: int
    figures: bool
    last: bool
    streamed: bool
    states: bool
    personal: bool
    pool: Sequence[Batch]

    def __call__(self, player: Player, test: Batch | Sequence[Batch] | None) -> dict[str, Any]:
        """Returns the results by the fields of `Observation` that they belong to. `test` is the player's test rows."""
        results: dict[str, Any] = {}
        if self.rows:
            results["samples"] = measures.measure(player, self.rows)
        if self.regret_steps:
            results["regret_estimates"] = estimate_regret(player, self.regret_steps)
        if self.states and merges_parameters(player.spec.exchange):
            from .parameters import compared_parameters

            if (parameters := compared_parameters(player)) is not None:
                results["parameters"] = parameters
        with remembering():
            results |= self._of_generator(player, test)
            if self.personal and self.figures:
                self._add_personal(results, player, test)
        return results

    def _of_generator(self, player: Player, test: Batch | Sequence[Batch] | None) -> dict[str, Any]:
        results: dict[str, Any] = {}
        spec = player.spec
        cannot_predict = spec.personal is None and spec.label is not None and spec.label not in spec.variables
        is_scored = not self.personal or keeps_generator_scores(spec) or cannot_predict
        if is_scored and test is not None:
            results["scores"] = score(player, test, self.label)
        if self.figures:
            results["figures"] = measures.figures(player)
        if is_scored and self.last:
            results["baselines"] = compare_with_baseline(
                player, self.baseline, test, self.label, streamed=self.streamed, states=self.states
            )
        return results

    def _add_personal(self, results: dict[str, Any], player: Player, test: Batch | Sequence[Batch] | None) -> None:
        """Joins the generator's results with those of the personal model."""
        from .scoring.personal import measure_personal

        own = measure_personal(
            player, self.baseline, test, self.label, last=self.last, states=self.states, pool=self.pool
        )
        joined = own.with_generator(results.pop("scores", None), results.get("baselines"))
        if joined.scores is not None:
            results["scores"] = joined.scores
        if self.last:
            results["baselines"] = joined.baseline
        if joined.state is not None:
            results["personal_states"] = joined.state
