"""Scores the generator and the personal model of one player, and compares them with training alone."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, final

from ....games import Batch
from ....games.checks.personal_scope import keeps_generator_scores
from ....topology._support.phrases import error_text
from ...models.protocol import GenerativeModel, HasByteDensity, HasClasses
from ...player import Player
from .. import measures
from ..finishing import Finishing
from ..gains import Gains
from ..results import Baseline, BaselineResult, TestRows
from .baseline import compare_with_baseline
from .comparison import own_predictor, prediction_metrics, scored_label, scored_rows
from .generator_scores import joined_gains, joined_scores
from .remembered import remembering
from .scores import score


@final
@dataclass(frozen=True, eq=False, kw_only=True)
class PlayerScoring:
    """The `ScorePlayer` function of one measurement. It can be sent to an actor.

    Arguments:
        label, baseline: as for `Measurements`.
        figures: whether to compute the player's metrics, and to score its personal model.
        last: whether the run ends, so that the player is compared with training alone.
        states, finishing: as for `PlayerMeasurement`.
        streamed: whether a player that has a stream of rows drew new rows for each move.
        personal: whether any player of the game has a personal model. Only personal models then get scores and gains,
            so that no mean mixes them with generators; `generator_scores` has the exception.
        pool: the `pooled_held_out` rows. Like test rows, they are only scored.
    """

    label: str
    baseline: Baseline
    figures: bool
    last: bool
    states: bool
    finishing: Finishing
    streamed: bool
    personal: bool
    pool: Sequence[Batch]

    def __call__(self, player: Player, test: TestRows | None, results: dict[str, Any], found: dict[str, Any]) -> None:
        """Adds the scores to `results`, and the rest to `found`."""
        spec = player.spec
        cannot_predict = spec.personal is None and spec.label is not None and spec.label not in spec.variables
        is_scored = not self.personal or keeps_generator_scores(spec) or cannot_predict
        gains: Gains | None = None
        predictor: GenerativeModel | None = None
        with remembering():
            if is_scored and test is not None:
                results["scores"] = score(player, test, self.label)
            if self.figures or player.metrics:
                results["figures"] = measures.figures(player, built_in=self.figures)
            if is_scored and self.last:
                gains = compare_with_baseline(
                    player, self.baseline, test, self.label, streamed=self.streamed, pool=self.pool
                )
            if self.personal and self.figures:
                from ...personal.building import inputs_of
                from .personal import measure_personal

                own = measure_personal(
                    player, self.baseline, test, self.label, last=self.last, states=self.states, pool=self.pool
                )
                gains = joined_gains(own.gains, gains)
                scores = results.pop("scores", None)
                if self.last or own.scores is not None:  # Until a predictor is trained, curves show the generator.
                    scores = joined_scores(own.scores, scores)
                if scores is not None:
                    results["scores"] = scores
                if own.state is not None:
                    store = self.finishing.store_personal
                    stored = None if store is None else store(player.key[1], own.state)
                    results["personal_states"] = own.state if stored is None else stored
                predictor = own.model
                if predictor is not None and (inputs := inputs_of(predictor)) and inputs.kept_private_images:
                    found["kept_private_images"] = True
        if not self.last or gains is None:
            return
        results["baselines"] = BaselineResult(gains)

        has_score = gains.measured or results.get("scores") is not None
        if self.finishing.store_generator is not None and spec.holdout_parts and not has_score:
            found |= self._unpaired_scores(player, predictor)

    def _unpaired_scores(self, player: Player, model: GenerativeModel | None) -> dict[str, Any]:
        """Scores the personal `model`, or else the generator, on held-out rows."""
        spec = player.spec
        if not self.personal and player.ready and isinstance(player.model, HasClasses | HasByteDensity):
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
