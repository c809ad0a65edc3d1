"""Measures and finishes one player, in the process where it lives."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, final

import numpy as np

from ...games import Batch
from ...games.exchange.settings import merges_parameters
from ...games.model_hooks import RecordsLosses, implements
from ...games.specs.classes import class_histogram
from ...topology._support.phrases import error_text
from ..models.protocol import GenerativeModel, HasClasses
from ..models.seeding import seeded_for
from ..player import Player
from . import measures
from .finishing import Findings, Finishing
from .nash.check import check_player
from .results import Baseline
from .scoring.baseline import compare_with_baseline
from .scoring.comparison import own_predictor, prediction_metrics, scored_label, scored_rows
from .scoring.copies import own_copies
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
        first: whether the player has yet to make its first move.
        last: whether the run ends, so that the player is compared with training alone.
        checks: whether to check the Nash condition.
        streamed: whether a player that has a stream of rows drew new rows for each move.
        states: whether the results may include the states and parameters of models.
        personal: whether any player of the game has a personal model. Only personal models then get scores and gains,
            so that no mean mixes them with generators; `generator_scores` has the exception.
        pool: the `pooled_held_out` rows. Like test rows, they are only scored.
        finishing: what else is done in place.
    """

    rows: int
    label: str
    baseline: Baseline
    regret_steps: int
    figures: bool
    first: bool
    last: bool
    checks: bool
    streamed: bool
    states: bool
    personal: bool
    pool: Sequence[Batch]
    finishing: Finishing

    def __call__(self, player: Player, test: Batch | Sequence[Batch] | None) -> dict[str, Any]:
        """Returns the results by the fields of `Observation` that they belong to. `test` is the player's test rows."""
        # Scores call a user's model in many ways, and each call may use the global random generators.
        with seeded_for(player.model, *player.key, player.moves):
            return self._results(player, test)

    def _results(self, player: Player, test: Batch | Sequence[Batch] | None) -> dict[str, Any]:
        results: dict[str, Any] = {}
        found: dict[str, Any] = {}  # the fields of `Findings`
        if self.rows:
            results["samples"] = self._examined_rows(found, player)
        if self.regret_steps:
            results["regret_estimates"] = estimate_regret(player, self.regret_steps)
        if self.states and merges_parameters(player.spec.exchange):
            from .parameters import compared_parameters

            if (parameters := compared_parameters(player)) is not None:
                results["parameters"] = parameters
        with remembering():
            results |= self._of_generator(player, test)
            predictor = None
            if self.personal and self.figures:
                predictor = self._add_personal(results, found, player, test)
        if self.last and self.finishing.store_generator is not None:
            found |= self._unpaired_scores(results, player, predictor)
            # The few parameters of an exponential family are not worth a file.
            if player.ready and player.spec.model is not None:
                found["generator"] = self.finishing.store_generator(player.key[1], player.model.state())
        if self.last and implements(player.model, RecordsLosses):
            found["losses"] = player.model._recorded_loss_curve()
        if self.checks:
            found["nash_check"] = check_player(player)
        if found:
            results["_findings"] = Findings(**found)
        return results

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
            found["copies"] = own_copies(finishing.columns, spec, rows, first=self.first)
        if finishing.returned is None or player.key[1] < finishing.shown:
            return rows
        if finishing.label is not None and finishing.label in rows.space:
            found["shares"] = class_histogram(rows, finishing.label)
        count = max(1, math.ceil(finishing.returned * spec.rows))
        return rows.select(np.arange(len(rows))[:count])  # A slice would keep all rows in memory.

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
                player, self.baseline, test, self.label, streamed=self.streamed, pool=self.pool
            )
        return results

    def _add_personal(
        self, results: dict[str, Any], found: dict[str, Any], player: Player, test: Batch | Sequence[Batch] | None
    ) -> GenerativeModel | None:
        """Joins the generator's results with those of the personal model, which it returns at the end of the run."""
        from ..personal.building import inputs_of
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
            store = self.finishing.store_personal
            stored = None if store is None else store(player.key[1], joined.state)
            results["personal_states"] = joined.state if stored is None else stored
        if joined.model is not None and (inputs := inputs_of(joined.model)) and inputs.kept_private_images:
            found["kept_private_images"] = True
        return joined.model

    def _unpaired_scores(
        self, results: dict[str, Any], player: Player, model: GenerativeModel | None
    ) -> dict[str, Any]:
        """Scores the personal `model`, or else the generator, on held-out rows if `results` has no score of it."""
        spec = player.spec
        if results["baselines"].gains.measured or results.get("scores") is not None or not spec.holdout_parts:
            return {}
        if not self.personal and player.ready and isinstance(player.model, HasClasses):
            model = player.model
        if model is None:
            return {}
        try:
            label = scored_label(model, spec)
            own = own_predictor(model, spec.parts, label)
            scores = {
                "held_out": prediction_metrics(own, scored_rows(model, spec.holdout_parts), label),
                "pooled": prediction_metrics(model, scored_rows(model, self.pool), label),
            }
        except Exception as error:  # These scores are optional, so the driver only warns.
            return {"failure": error_text(error)}
        return {"scores": scores}
