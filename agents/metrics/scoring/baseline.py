"""The baseline of a player: its model, trained on its private rows alone."""

from collections.abc import Sequence
from copy import copy
from functools import partial
from typing import cast

import numpy as np

from ....games import Batch
from ....games.checks.personal_scope import personal_variables
from ....games.model_traits import tags_of
from ....topology._support.notes import Note
from ....topology._support.phrases import error_text
from ...exchange.rows.mixture import new_rows
from ...exchange.rows.stages import SKIPPED_FITS
from ...models.exponential_family import ExponentialFamilyModel
from ...models.protocol import (
    GenerativeModel,
    HasClasses,
    HasLogDensity,
    Request,
    lift_budget,
    own_sources,
)
from ...parts import model_of
from ...player import Player
from ...releases.stage import Release
from ...streams import stream
from ..gains import Gains
from ..results import NO_ROWS, Baseline, TestRows
from .comparison import class_variable, compare, scored_rows
from .scores import most_densities, visible_rows, visible_variables

BASELINE_OFF = "the baseline is off (play.baseline=false, data.pool, data.distil, or the split `whole`)"

_REFITS = 10
"""The maximum number of times that a tree or n-gram baseline is fitted if the private rows have missing values."""

_SETTLED = 1e-13
"""The tolerance at which the baseline of an exponential family counts as converged.

It applies to the relative change of the mean parameters in one step.
"""


def compare_with_baseline(
    player: Player, baseline: Baseline, test: TestRows | None, label: str, *, streamed: bool, pool: Sequence[Batch]
) -> Gains:
    """Compares a player's model with its baseline, which is the same model trained on the private rows alone.

    This function trains the baseline. It does not change the player or its random streams. A model failure during the
    comparison does not end the run. It is reported in the `note` of the resulting gains.

    The baseline learns from the same release as the model, so that only the exchange differs. For a player with a
    privacy budget, that one is `Gain.alone_with_noise`, and a second baseline learns from the real rows.

    Arguments:
        player: the player at the end of a run.
        baseline: whether to train the baseline. See `Baseline`.
        test: the player's test rows, or None.
        label: the class variable of the test rows.
        streamed: whether the player drew new private rows for each move. It applies only to a player with a data stream
            (`PlayerSpec.stream`).
        pool: the `pooled_held_out` rows. They replace missing test rows if the model gets a baseline by default.
    """
    if (obstacle := _obstacle(player, baseline, test, label)) is not None:
        return Gains(note=obstacle)
    model = player.model
    train = partial(train_alone, player, streamed=streamed, last_fits=baseline is not True)
    try:
        has_budget = player.accountant is not None
        alone = train(private=not has_budget)
        noisy = train(private=True) if has_budget else None
        return gains_over(player, model, alone, test, label, pool if gets_baseline(model, "auto") else (), noisy)
    except Exception as error:
        return Gains(note=f"the baseline raised {error_text(error)}")


def gains_over(
    player: Player,
    model: GenerativeModel,
    alone: GenerativeModel,
    test: TestRows | None,
    label: str,
    pool: Sequence[Batch],
    noisy: GenerativeModel | None = None,
) -> Gains:
    """Compares a player's generator or personal model with its baseline; see `compare` for the models.

    They are compared on the held-out rows, and on the test rows, whose classes are `label`. Without test rows, the
    `pool` takes their place, and a failure on it becomes a note.
    """
    spec = player.spec
    is_generator = model is player.model
    is_classifier = not isinstance(model, HasLogDensity)
    own_label = class_variable(model, spec) if is_generator else personal_variables(spec)[1]
    held_out = spec.holdout_parts if is_generator else scored_rows(model, spec.holdout_parts)
    compare_on = partial(compare, model, alone, noisy=noisy)

    results = []
    if held_out:
        results.append(compare_on(held_out, "held_out", own_label, population=player.data))
    if test is not None and (parts := visible_rows(model, test, label, visible_variables(player.data))):
        results.append(compare_on(parts, "test", label or None, most_densities(model.space)))
    measured = tuple(gain for one in results for gain in one.measured)
    note = next((one.note for one in results if one.note), None)
    if not results:
        note = "the test rows hold no variable of the model"
    elif measured and is_classifier and not is_generator:  # A personal model need not have a log-density.
        note = None

    if test is not None or not pool or any(name not in spec.variables for name in pool[0].space.names):
        return Gains(measured, note)
    try:
        pooled = compare_on(scored_rows(model, pool), "pooled", own_label)
    except Exception as error:
        pooled = Gains(note=f"the model raised {error_text(error)}")
    if pooled.note and not note and not (pooled.measured and is_classifier):
        note = f"on the held-out rows of all players, {pooled.note}"
    return Gains(measured + pooled.measured, note)


def train_alone(
    player: Player, *, streamed: bool = True, last_fits: bool = False, private: bool = True
) -> GenerativeModel:
    """Trains and returns the model that a player would have now if it had used only its private rows in every move.

    The new model has the same specification, initial weights and random numbers as the player's model. The
    training of an exponential family stops early once its parameters no longer change.

    Arguments:
        player: the player, which is not changed.
        streamed: whether to draw new private rows for each move. It applies only to a player with a data stream
            (`PlayerSpec.stream`).
        last_fits: whether to save time by making only the last call of `learn`, or the last few calls if values are
            missing. This applies only to models that each call refits from scratch. The result is equally good, but
            ties are broken with different random numbers.
        private: whether to train on the player's release, and under its privacy budget. With False, the model is
            trained on the real rows without noise, and nothing that it generates may be sent.

    Raises:
        ModelError: the model failed.
        ValueError: the factory of the model returned the player's own model.
    """
    spec = player.spec
    model = model_of(spec, player.key, None if private else "real")
    release = copy(player.release) if private else Release()  # The player's own keeps the stand-ins that it has.
    if model is player.model_as_is:
        raise ValueError("`PlayerSpec.model` returned the player's own model, expected a new one at each call")
    if not private:
        lift_budget(model)  # only after the check above, so that the player's own model keeps its budget
    if not player.data:
        return model
    drawn = spec.stream if streamed and player.sends_rows else None
    rng = stream(*player.key, "learn")
    moves = range(spec.start == "reference", player.moves + 1)  # move 0 is the training before the first message
    tags = tags_of(type(model))
    if last_fits and tags.refits:  # The previous fit then only imputes missing values.
        complete = all(len(part.space.names) == len(model.space.names) for part in player.data)
        moves = moves[-1 if complete else -_REFITS :]
    elif last_fits and tags.few_exchanges:  # One call of `learn` trains such a model fully.
        moves = moves[-1:]
    settles, mean = drawn is None and _is_family(model), None
    for move in moves:
        rows = player.data if drawn is None or not move else new_rows(player.data, drawn, *player.key, move)
        Request(
            player.name, move, model, "learn", release.applied(own_sources(rows, 1.0)), rng, player.threads
        ).answer()
        if settles:
            before, mean = mean, cast("ExponentialFamilyModel", model).mean_parameters
            if before is not None and (np.abs(mean - before) <= _SETTLED * np.abs(before)).all():
                break
    return model


def _obstacle(player: Player, baseline: Baseline, test: TestRows | None, label: str) -> str | None:
    """Returns the reason why a player cannot be compared with its baseline, or None if it can be compared."""
    spec, name = player.spec, type(player.model).__name__
    if spec.commons:
        return Note("a commons does not train a model", kind="commons")
    if test is None and not spec.holdout_parts:
        return NO_ROWS
    if baseline is False:
        return BASELINE_OFF
    if not isinstance(player.model, HasLogDensity) and not isinstance(player.model, HasClasses):
        if test is not None and not label:
            return Note("the generator has no log-density, and there is no label to predict", kind="no scores")
        reason = tags_of(type(player.model)).without_scores or f"{name} has no log-density and does not classify"
        return Note(reason, kind="no scores")
    if SKIPPED_FITS in player.mailbox.counts:
        return "the player has too few rows to train its model alone"
    if not player.ready or not (player.data or spec.model is None or spec.start == "reference"):
        return "a player without private rows has no model of its own to compare with"
    if not gets_baseline(player.model, baseline):
        return (
            f"the baseline trains each {name} again; request it with play.baseline=true or Measurements(baseline=True)"
        )
    return None


def gets_baseline(model: GenerativeModel, baseline: Baseline) -> bool:
    """Returns whether a model is also trained alone under the setting `baseline`."""
    if isinstance(baseline, bool):
        return baseline
    return is_cheap(model) or (baseline == "auto" and tags_of(type(model)).few_exchanges)


def is_cheap(model: GenerativeModel) -> bool:
    """Returns whether a model is cheap to retrain on the private rows alone, with a few fits in closed form."""
    return _is_family(model) or tags_of(type(model)).refits


def _is_family(model: GenerativeModel) -> bool:
    """Returns whether a model is an `ExponentialFamilyModel` whose `learn` method has not been overridden."""
    return isinstance(model, ExponentialFamilyModel) and type(model).learn is ExponentialFamilyModel.learn
