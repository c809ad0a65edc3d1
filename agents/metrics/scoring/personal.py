"""The scores of a player's personal model, and its gains over the same model trained alone."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import cast

from ....games import Batch
from ....games.checks.personal_scope import has_default_predictor
from ....games.personal import Personal
from ....topology._support.notes import Note, reports
from ....topology._support.phrases import error_text
from ...models.ensemble.model import Ensemble
from ...models.protocol import GenerativeModel, State
from ...models.sampling import rows_over
from ...models.scikit_learn.predictor import SklearnPredictor
from ...personal.training import train_personal
from ...player import Player
from ..gains import Gains
from ..results import NO_ROWS, Baseline, Scores, TestRows
from .baseline import BASELINE_OFF, gains_over, gets_baseline
from .scores import score_model, visible_variables

_CHEAP_VALUES = 1_000_000
"""A scikit-learn estimator gets a baseline by default if the private rows hold at most this many values."""


@dataclass(frozen=True, eq=False)
class PersonalResult:
    """What is measured of one personal model.

    Arguments:
        gains: the comparison with the same model trained alone. Its note says why anything is missing.
        scores: the scores on the test rows, or None.
        state: the `state()` of the trained model, or None.
        model: the trained model at the end of the run, or None.
    """

    gains: Gains
    scores: Scores | None = None
    state: State | None = None
    model: GenerativeModel | None = None


def measure_personal(
    player: Player,
    baseline: Baseline,
    test: TestRows | None,
    label: str,
    *,
    last: bool,
    states: bool,
    pool: Sequence[Batch],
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
    personal = player.spec.personal
    if not isinstance(personal, Personal):
        return PersonalResult(Gains(note="no personal model"))
    has_curve = test is not None and (personal.curve or player.trains_network)
    if not last and not has_curve:
        return PersonalResult(Gains())
    has_unreleased_rows = bool(player.data) and player.release.measurement is not None
    if not (player.ready or player.trains_network or has_unreleased_rows):
        return PersonalResult(Gains(note="the personal model has no rows to learn from"))

    try:
        model = cast("GenerativeModel", train_personal(player))
        scores = None
        if test is not None:
            parts = [test] if isinstance(test, Batch) else test
            test = [_test_rows(model, part, label) for part in parts]
            scores = score_model(model, test, label, visible_variables(player.data))
        if not last:
            return PersonalResult(Gains(), scores)
        state = model.state() if states else None
    except Exception as error:
        return PersonalResult(Gains(note=Note("the personal model failed: ", error_text(error), kind="failed")))

    if (note := _obstacle(player, model, baseline, test)) is None:
        try:
            alone = cast("GenerativeModel", train_personal(player, alone=True, played=model))
            return PersonalResult(gains_over(player, model, alone, test, label, pool), scores, state, model)
        except Exception as error:
            note = Note("the personal model failed when trained alone: ", error_text(error), kind="failed alone")
            if reports(error, "no labels"):
                note = Note("without labelled rows, the personal model cannot be trained alone", kind="failed alone")
    return PersonalResult(Gains(note=note), scores, state, model)


def _test_rows(model: GenerativeModel, part: Batch, label: str) -> Batch:
    """Returns test rows over the model's own variables. They keep their label even if the model has none."""
    return part if label and label not in model.space else rows_over(model.space, part) or part


def _obstacle(player: Player, model: GenerativeModel, baseline: Baseline, test: TestRows | None) -> str | None:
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
