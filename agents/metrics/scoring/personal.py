"""The scores of a player's personal model, and its gains over the same model trained alone."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import cast

from ....games import Batch
from ....games.checks.personal_scope import has_default_predictor, personal_variables
from ....games.personal import Personal
from ....topology._support.notes import Note, reports
from ....topology._support.phrases import error_text
from ...models.ensemble.model import Ensemble
from ...models.protocol import GenerativeModel, HasLogDensity, State
from ...models.sampling import rows_over
from ...models.scikit_learn.predictor import SklearnPredictor
from ...personal.training import train_personal
from ...player import Player
from ..gains import Gains
from ..results import NO_ROWS, Baseline, BaselineResult, Scores
from .baseline import BASELINE_OFF, compare_on_own_rows, gets_baseline, with_pooled_gains
from .comparison import scored_rows
from .generator_scores import generator_stands_in, joined_gains, joined_scores
from .scores import score_model, visible_variables

_CHEAP_VALUES = 1_000_000
"""A scikit-learn estimator gets a baseline by default if the private rows hold at most this many values."""


@dataclass(frozen=True, eq=False)
class PersonalResult:
    """What is measured of one personal model.

    Arguments:
        baseline: the comparison with the same model trained alone. Its note says why anything is missing.
        scores: the scores on the test rows, or None.
        state: the `state()` of the trained model, or None.
        model: the trained model at the end of the run, or None.
    """

    baseline: BaselineResult
    scores: Scores | None = None
    state: State | None = None
    model: GenerativeModel | None = None

    def with_generator(self, scores: Scores | None, baseline: BaselineResult | None) -> PersonalResult:
        """Returns the result, completed by whatever was measured of the generator; see `generator_scores`."""
        if baseline is None or not generator_stands_in(self.baseline.gains, baseline.gains):
            scores = joined_scores(self.scores, scores)
        gains = self.baseline.gains if baseline is None else joined_gains(self.baseline.gains, baseline.gains)
        return replace(self, baseline=BaselineResult(gains), scores=scores)


def measure_personal(
    player: Player,
    baseline: Baseline,
    test: Batch | Sequence[Batch] | None,
    label: str,
    *,
    last: bool,
    states: bool = True,
    pool: Sequence[Batch] = (),
) -> PersonalResult:
    """Trains and scores a player's personal model, if that is due at this measurement.

    A failure is reported in the note of the gains and is not raised, so that it cannot affect the game.

    Arguments:
        player: the player, which is not changed.
        baseline: whether to train the model alone too. With `auto`, that is done only if it is cheap.
        test, label: the player's test rows or None, and their class variable.
        last: whether this is the last measurement. Only then is there a baseline and a state.
        states: whether the result may hold model states.
        pool: the `pooled_held_out` rows, which replace missing test rows.
    """
    if (reason := _reason_to_skip(player, last=last, has_test=test is not None)) is not None:
        return _noted(reason)
    try:
        model = _trained(player)
        scores = None
        if test is not None:
            parts = [test] if isinstance(test, Batch) else test
            test = [_test_rows(model, part, label) for part in parts]
            scores = score_model(model, test, label, visible_variables(player.data))
        if not last:
            return PersonalResult(BaselineResult(Gains()), scores)
        state = model.state() if states else None
    except Exception as error:
        return _noted(Note("the personal model failed: ", error_text(error), kind="failed"))
    if (obstacle := _obstacle(player, model, baseline, test)) is not None:
        return replace(_noted(obstacle), scores=scores, state=state, model=model)
    return PersonalResult(_compared_with_alone(player, model, test, label, pool), scores, state, model)


def _trained(player: Player, *, alone: bool = False, played: object = None) -> GenerativeModel:
    return cast("GenerativeModel", train_personal(player, alone=alone, played=played))


def _reason_to_skip(player: Player, *, last: bool, has_test: bool) -> str | None:
    """Returns why the personal model is not measured now, or None if it is."""
    personal = player.spec.personal
    if not isinstance(personal, Personal):
        return "no personal model"
    trained_in_play = player.trains_network
    has_curve = has_test and (personal.curve or trained_in_play)
    if not last and not has_curve:
        return "the personal model is trained at the end"
    if not player.ready and not trained_in_play:
        return "the personal model has no rows to learn from"
    return None


def _compared_with_alone(
    player: Player,
    model: GenerativeModel,
    test: Batch | Sequence[Batch] | None,
    label: str,
    pool: Sequence[Batch],
) -> BaselineResult:
    """Trains the same model on the private rows alone, and compares the two."""
    try:
        alone = _trained(player, alone=True, played=model)
        held_out = scored_rows(model, player.spec.holdout_parts)
        own_label = personal_variables(player.spec)[1]
        gains = compare_on_own_rows(player, model, alone, held_out, own_label, test, label)
        if gains.measured and not isinstance(model, HasLogDensity):
            gains = replace(gains, note=None)  # A classifier is not expected to have a log-density.
        if test is None:
            gains = with_pooled_gains(gains, player, model, alone, pool, own_label)
        return BaselineResult(gains)
    except Exception as error:
        if reports(error, "no labels"):
            return BaselineResult(Gains(note="without labelled rows, the personal model cannot be trained alone"))
        note = Note("the personal model failed when trained alone: ", error_text(error), kind="failed alone")
        return BaselineResult(Gains(note=note))


def _noted(note: str) -> PersonalResult:
    return PersonalResult(BaselineResult(Gains(note=note)))


def _test_rows(model: GenerativeModel, part: Batch, label: str) -> Batch:
    """Returns test rows over the model's own variables. They keep their label even if the model has none."""
    return part if label and label not in model.space else rows_over(model.space, part) or part


def _obstacle(
    player: Player, model: GenerativeModel, baseline: Baseline, test: Batch | Sequence[Batch] | None
) -> str | None:
    """Returns the reason why a personal model is not compared with its baseline, or None if it is compared."""
    if test is None and not player.spec.holdout_parts:
        return NO_ROWS
    if baseline is False:
        return BASELINE_OFF
    if not player.data:
        return "a player without private rows has no model of its own to compare with"
    if has_default_predictor(player.spec) and gets_baseline(player.model, baseline):
        return None
    small = player.spec.rows * sum(v.size for v in model.space) <= _CHEAP_VALUES
    is_small_estimator = small and isinstance(cast("object", model), SklearnPredictor | Ensemble)
    if not is_small_estimator and not gets_baseline(model, baseline):
        return (
            "the baseline trains each personal model again; request it with play.baseline=true or "
            "Measurements(baseline=True)"
        )
    return None
