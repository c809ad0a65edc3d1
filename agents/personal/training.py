"""Trains a player's personal model, without changing the player."""

from collections.abc import Callable, Sequence
from contextlib import nullcontext
from functools import partial
from typing import TYPE_CHECKING, Any, cast

import numpy as np
from numpy.typing import NDArray

from ...games import Batch
from ...games.checks.personal_scope import personal_variables
from ...games.personal import Personal
from ..activity import WaitingFor, note_activity
from ..deferred_calls import flush
from ..exchange.parameters.fine_tuning import mixed_with_own_rows
from ..models.encoding import Inputs
from ..models.ensemble.model import Ensemble
from ..models.exponential_family import ExponentialFamilyModel
from ..models.protocol import (
    HasLogDensity,
    HasParameters,
    Source,
    lift_budget,
    limited_threads,
    own_sources,
    predicted_classes,
)
from ..models.seeding import draw_seed, seeded_call
from ..player import Player
from ..streams import stream
from .building import PersonalModel, inputs_of, personal_model_of
from .rows import (
    classifies_protected_arrays,
    needs_private_rows,
    prepared,
    restricted,
    with_imputed_classes,
    with_own_rows,
)
from .sources import learns_weights, validated_sources, weighted_sources

if TYPE_CHECKING:
    from .continual import ContinualTraining  # It imports torch.

_REFITS = 10
"""The number of times that a generative model is fitted to incomplete rows, each time with better imputations."""


def train_personal(player: Player, *, alone: bool = False, played: object = None) -> PersonalModel:
    """Returns a new personal model that is trained on the exact private rows and the stored messages.

    The result depends only on the seed, the private rows, the stored messages and their weights, and the generator. Its
    random numbers come from a stream of its own, and nothing of it is kept in the player.

    If the player has trained a network during play, continually or in an exchange of parameters, that is the result. If
    it exchanges the parameters of its generator, the result is a fine-tuned copy of the generator.

    Arguments:
        player: a player with a personal model.
        alone: whether to train on the private rows alone, with the same initial weights and settings.
        played: with `alone`, the model that was trained with the messages. An ensemble reuses its private fits.

    Raises:
        ValueError: there are no rows to learn from.
    """
    if player.continual is not None:
        continual = cast("ContinualTraining", player.continual)
        return continual.trained_alone(player) if alone else continual.classifier()
    exchanger = player.exchanger
    if exchanger.network is not None and not alone:
        return cast("PersonalModel", exchanger.network)
    rng = stream(*player.key, "personal")
    new_model = partial(_new_model, player, draw_seed(rng))
    model = new_model()
    threads = nullcontext() if player.threads is None else limited_threads(player.threads)
    with threads, seeded_call(model, rng):
        if not (exchanger.sends_rows or exchanger.forwards or alone):
            return _fine_tuned(player, model, rng)
        exact = own_sources(player.data, 1.0) if alone else weighted_sources(player, model)
        sources = exact if alone else with_own_rows(player, model, exact, rng)
        _fit(player, model, prepared(player, model, sources), new_model, rng)
        if sources is not exact and classifies_protected_arrays(player, model):
            private = restricted(model, own_sources(player.data, 1.0))
            cast("Ensemble", model)._use_own_covariance(prepared(player, model, sources), private, rng)
        if sources is not exact and needs_private_rows(player, model, exact, partial(_classes, model)):
            sources = exact
            model = new_model()
            _fit(player, model, prepared(player, model, sources), new_model, rng)
            cast("Inputs", inputs_of(model)).kept_private_images = True
        if isinstance(model, Ensemble):
            _keep_own_answer_exact(player, model, sources, rng)
            if alone and isinstance(played, Ensemble):
                model._reuse_own(played)
    return model


def _classes(model: Any, rows: Batch) -> NDArray[np.int64]:
    return predicted_classes(model, rows, model.class_probabilities(rows))


def _keep_own_answer_exact(player: Player, model: Ensemble, sources: list[Source], rng: np.random.Generator) -> None:
    """Gives the answer for the own population the private rows, if `sources` has generated ones or none instead."""
    if any(source.batch is rows and source.weight > 0 for source in sources for rows in player.data):
        return
    exact = []
    if player.data and cast("Personal", player.spec.personal).own_rows != "generated":
        exact = prepared(player, model, [*own_sources(player.data, 1.0), *(one for one in sources if not one.own)])
    model._learn_own(exact, rng)


def _new_model(player: Player, seed: int) -> PersonalModel:
    model = personal_model_of(player.spec, seed)
    if model is player.model_as_is:
        raise ValueError("it is the player's generator, expected a new model at each call")
    if cast("Personal", player.spec.personal).like_generator:
        lift_budget(model)
    return model


def _fit(
    player: Player,
    model: PersonalModel,
    sources: list[Source],
    new_model: Callable[[], PersonalModel],
    rng: np.random.Generator,
) -> None:
    sources = with_imputed_classes(model, sources, rng)
    # A network like the generator gets as many calls as the generator has had.
    descends = isinstance(model, HasParameters) and not isinstance(model, ExponentialFamilyModel)
    calls = player.moves + 1 if descends and cast("Personal", player.spec.personal).like_generator else 1
    if _imputes(player, model, sources):
        calls = max(calls, _REFITS)
    # Families need no validation, and networks are too slow for it.
    can_validate = isinstance(model, HasLogDensity) and not isinstance(model, HasParameters)
    with WaitingFor(lambda: [player.name], model):
        if learns_weights(player) and can_validate:
            sources = validated_sources(sources, new_model, rng)
        for _ in range(calls):
            note_activity()  # Each call may take as long as a move.
            model.learn(sources, rng)


def _imputes(player: Player, model: PersonalModel, sources: Sequence[Source]) -> bool:
    """Returns whether the model is generative, and some sources lack one of its variables."""
    if inputs_of(model) is not None:
        return False
    space, _ = personal_variables(player.spec)
    observed = [name for name in space.names if name in model.space]
    return any(name not in source.batch.space for source in sources for name in observed)


def _fine_tuned(player: Player, model: Any, rng: np.random.Generator) -> PersonalModel:
    """Gives a model the merged parameters of the generator, and adapts them to the exact private rows.

    An exponential family moves towards these rows by a cross-validated share. Any other model calls `learn` once.
    """
    flush(player.model)
    spec, parameters = player.spec, cast("HasParameters", player.model).get_parameters()
    if spec.family is not None and player.data:
        parameters = {"mean": mixed_with_own_rows(spec.family, parameters["mean"], player.data[0], spec.smoothing)}
    model.set_parameters(parameters)
    if spec.family is None and player.data:
        with WaitingFor(lambda: [player.name], model):
            model.learn(own_sources(player.data, 1.0), rng)
    return cast("PersonalModel", model)
