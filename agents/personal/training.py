"""Trains a player's personal model, without changing the player."""

from collections.abc import Callable, Sequence
from contextlib import nullcontext
from functools import partial
from typing import Any, cast

import numpy as np

from ...games import Batch, Space
from ...games.personal import Personal
from ...games.player_spec import class_histogram
from ..deferred_calls import flush
from ..exchange.parameters.fine_tuning import mixed_with_own_rows
from ..models.exponential_family import ExponentialFamilyModel
from ..models.protocol import Array, HasLogDensity, HasParameters, Source, WaitingFor, lift_budget, limited_threads
from ..models.sampling import own_sources
from ..player import Player
from ..streams import PURPOSES, keyed_stream
from .building import PersonalModel, inputs_of, personal_model_of, personal_variables
from .sources import learns_weights, validated_sources, weighted_sources

_SKEW = 0.2
"""Label skew begins at this total variation distance between the class shares of private and received rows."""

_REFITS = 10
"""The number of times that a generative model is fitted to incomplete rows, each time with better imputations."""


def train_personal(player: Player, *, alone: bool = False) -> PersonalModel:
    """Returns a new personal model that is trained on the exact private rows and the stored messages.

    The result depends only on the seed, the private rows, the stored messages and their weights, and the generator. Its
    random numbers come from a stream of its own, and nothing of it is kept in the player. If the player exchanges the
    parameters of a network, the result is the network that it has trained during play. If it exchanges those of its
    generator, the result is a fine-tuned copy of the generator.

    Arguments:
        player: a player with a personal model.
        alone: whether to train on the private rows alone, with the same initial weights and settings.

    Raises:
        ValueError: there are no rows to learn from.
    """
    exchanger = player.exchanger
    if exchanger.network is not None and not alone:
        return cast("PersonalModel", exchanger.network)
    rng = keyed_stream(*player.key, PURPOSES.index("personal"))
    new_model = partial(_new_model, player, int(rng.integers(2**31)))
    model = new_model()
    with nullcontext() if player.threads is None else limited_threads(player.threads):
        if not (exchanger.sends_rows or exchanger.forwards or alone):
            return _fine_tuned(player, model, rng)
        sources = own_sources(player.data, 1.0) if alone else _own_and_received(player, model, rng)
        _fit(player, model, _prepared(player, model, sources), new_model, rng)
    return model


def rows_over(space: Space, batch: Batch) -> Batch | None:
    """Returns the rows with only the variables of `space`, or None if they have none of these."""
    shared = tuple(v for v in space if v.name in batch.space)
    if not shared:
        return None
    if all(v == batch.space[v.name] for v in shared):
        return batch.restrict(Space(shared))
    return Space(shared).batch({v.name: batch[v.name] for v in shared})  # the generator may have other bounds


def _new_model(player: Player, seed: int) -> PersonalModel:
    model = personal_model_of(player.spec, seed)
    if model is player.model:
        raise ValueError("it is the player's generator, expected a new model at each call")
    if cast("Personal", player.spec.personal).like_generator:
        lift_budget(model)
    return model


def _own_and_received(player: Player, model: PersonalModel, rng: np.random.Generator) -> list[Source]:
    """Returns the received rows, and the private rows or generated ones in their place; see `Personal.own_rows`."""
    own_rows = cast("Personal", player.spec.personal).own_rows
    _, label = personal_variables(player.spec)
    sources = weighted_sources(player, model)
    if own_rows == "auto" and _classifies_images(model) and _is_skewed(sources, str(label)):
        own_rows = "generated"
    if own_rows == "generated":
        return _with_generated_rows(sources, player, label, rng)
    return sources


def _prepared(player: Player, model: PersonalModel, sources: Sequence[Source]) -> list[Source]:
    """Restricts the sources to the model's variables, applies the class weights, and scales the total weight to 1."""
    class_weights = cast("Personal", player.spec.personal).class_weights
    _, label = personal_variables(player.spec)
    sources = [source._replace(batch=rows) for source in sources if (rows := rows_over(model.space, source.batch))]
    if class_weights == "equal" or (class_weights == "auto" and _classifies_images(model)):
        sources = _with_equal_classes(sources, str(label))
    total = sum(source.weight for source in sources)
    if not total:
        raise ValueError("it has no rows to learn from")
    return [source._replace(weight=source.weight / total) for source in sources]


def _fit(
    player: Player,
    model: PersonalModel,
    sources: list[Source],
    new_model: Callable[[], PersonalModel],
    rng: np.random.Generator,
) -> None:
    calls = _calls(player, model)
    if _imputes(player, model, sources):
        calls = max(calls, _REFITS)
    # Families need no validation, and networks are too slow for it.
    can_validate = isinstance(model, HasLogDensity) and not isinstance(model, HasParameters)
    with WaitingFor(lambda: [player.name], model, fits=1):
        if learns_weights(player) and can_validate:
            sources = validated_sources(sources, new_model, rng)
        for _ in range(calls):
            model.learn(sources, rng)


def _classifies_images(model: PersonalModel) -> bool:
    inputs = inputs_of(model)
    return inputs is not None and len(inputs.shape) == 3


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
        with WaitingFor(lambda: [player.name], model, fits=1):
            model.learn(own_sources(player.data, 1.0), rng)
    return cast("PersonalModel", model)


def _calls(player: Player, model: PersonalModel) -> int:
    """Returns the number of calls of `learn`. A network like the generator gets as many as the generator has had."""
    descends = isinstance(model, HasParameters) and not isinstance(model, ExponentialFamilyModel)
    return player.moves + 1 if descends and cast("Personal", player.spec.personal).like_generator else 1


def _is_skewed(sources: Sequence[Source], label: str) -> bool:
    """Returns whether the private rows have clearly different class shares than the received rows."""
    own, received = (_class_masses([s for s in sources if s.own == own], label) for own in (True, False))
    if not own.any() or not received.any():
        return False
    return bool(np.abs(own / own.sum() - received / received.sum()).sum() / 2 > _SKEW)


def _class_masses(sources: Sequence[Source], label: str) -> Array:
    """Returns the total weight of each class, `[k]`, or a scalar 0 if no source has the label."""
    return np.asarray(sum(s.weight * class_histogram(s.batch, label) for s in sources if label in s.batch.space))


def _with_generated_rows(
    sources: Sequence[Source], player: Player, label: str | None, rng: np.random.Generator
) -> list[Source]:
    """Replaces each private source by generated rows with the same weight, and at least as many as a message has.

    If the generator can generate rows of given classes, the new rows have the labels of the private rows. They stay
    marked as `own`, because models apply their smoothing to that source.
    """
    generator, replaced = player.model, []
    flush(generator)
    of_classes = getattr(generator, "generate_classes", None) or getattr(generator, "complete", None)
    for source in sources:
        if source.own:
            n = max(len(source.batch), player.spec.samples)
            classes = source.batch[label] if label is not None and label in source.batch.space else np.empty(0, int)
            if len(classes) and hasattr(generator, "class_shares"):  # A private release leaves small classes out.
                classes = classes[generator.class_shares()[classes] > 0]
            if label is not None and len(classes) and of_classes is not None:
                labels = Space((generator.space[label],)).batch({label: np.resize(classes, n)})
                source = source._replace(batch=of_classes(labels, rng))
            else:
                source = source._replace(batch=generator.generate(n, rng))
        replaced.append(source)
    return replaced


def _with_equal_classes(sources: Sequence[Source], label: str) -> list[Source]:
    """Splits the labelled sources by class, and gives each class that occurs the same share of their total weight."""
    masses, result = _class_masses(sources, label), []
    for source in sources:
        if label not in source.batch.space or not source.weight:
            result.append(source)
            continue
        shares = class_histogram(source.batch, label)
        for c in np.flatnonzero(shares):
            rows = source.batch if shares[c] == 1 else source.batch.select(np.flatnonzero(source.batch[label] == c))
            weight = source.weight * shares[c] / masses[c] * masses.sum() / np.count_nonzero(masses)
            result.append(source._replace(batch=rows, weight=float(weight)))
    return result
