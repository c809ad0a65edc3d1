"""The centralised baseline: one model that the driver trains on the private rows of all honest players."""

import math
from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import nullcontext
from dataclasses import replace
from functools import cache, partial
from importlib.util import find_spec
from typing import Any, cast

import numpy as np

from ...agents.blueprint import blueprints
from ...agents.metrics.gains import DENSITIES, Rows
from ...agents.metrics.scoring.baseline import train_alone
from ...agents.metrics.scoring.comparison import (
    model_metrics,
    own_predictor,
    prediction_metrics,
    scored_label,
    scored_rows,
)
from ...agents.metrics.scoring.own_population import WithOwnPrior, class_counts
from ...agents.metrics.scoring.pooled_rows import pooled_held_out
from ...agents.metrics.scoring.scores import most_densities, score_model, visible_rows, visible_variables
from ...agents.models.describing.description import trains_on_release
from ...agents.models.ensemble.model import Ensemble
from ...agents.models.exponential_family import ExponentialFamilyModel
from ...agents.models.protocol import Array, GenerativeModel, HasByteDensity, Request, own_sources
from ...agents.personal.rows import equalises_classes
from ...agents.personal.training import train_personal
from ...games import Batch, Game, PlayerSpec
from ...games.checks.personal_scope import keeps_generator_scores, personal_variables
from ...games.embedding.choice import feature_map_of
from ...games.model_traits import ModelFactory, building_on_cpu, is_accelerator
from ...topology._support.values.mappings import by_key
from ..convergence.reference.costs import has_private
from ..engines.measurements import Measurements
from .player_scores import PlayerScore
from .run_results import RunResults

type Trainer = Callable[[Hashable, bool], GenerativeModel]
"""A function that returns a player's model of the pooled rows: its personal model if asked for, or its generator."""


def pooled_trainer(game: Game, outcome: RunResults) -> Trainer:
    """Returns a trainer that trains each model once."""
    return cache(partial(_trained, game, outcome))


def pooled_distance(game: Game, train: Trainer) -> float | None:
    """Returns the MMD between the pooled rows and the players' generator after training on them.

    The result is None if the players' generators differ, or if a privacy budget protects any rows.
    """
    specs = _honest_specs(game)
    features = feature_map_of(game)
    kinds = {_kind(replace(spec, personal=None)) for spec in specs.values()}
    if features is None or len(kinds) > 1 or has_private(game):
        return None
    first, spec = next(iter(specs.items()))
    rows = Request(first, 0, train(first, False), "generate", spec.samples, np.random.default_rng(0)).answer()
    mean, variance, _ = features.of_message(rows, None)
    return math.sqrt(max(((mean - features.mean(_training_rows(game))) ** 2).mean() - variance, 0.0))


def pooled_scores(game: Game, train: Trainer, measurements: Measurements) -> Iterator[PlayerScore]:
    """Trains the first scored player's model on the pooled rows, and scores it on each player's evaluation rows.

    The model has no privacy noise. It sends nothing, and is not stored.
    """
    specs = _scored_specs(game)
    # The built-in predictor has only the variables of its player's rows.
    for alike in by_key((_kind(spec), (player, spec)) for player, spec in specs.items()).values():
        yield from _scores_of_one_model(game, dict(alike), train, measurements)
    if generators := _scored_generators(specs):
        scores = _scores_of_one_model(game, generators, train, measurements)
        yield from (score for score in scores if score.metric in DENSITIES)


def pooling_obstacle(game: Game) -> str | None:
    """Returns the reason why one model cannot stand for the pooled rows of a game, or None if it can."""
    specs = _honest_specs(game).values()
    if not any(spec.parts for spec in specs):
        return "the driver has no private rows of honest players"
    if any(spec.stream is not None for spec in specs):
        return "players draw new rows for each move"
    scored = _scored_specs(game)
    if any(spec.personal is None and trains_on_release(spec) for spec in scored.values()):
        return "a generator that trains on a private release has no scores"
    if len(set(map(_kind, scored.values()))) > 1 and not _scored_generators(scored):
        return "the players differ in their models or variables, which needs a second run with data.pool=true"
    return None


def _scores_of_one_model(
    game: Game, specs: dict[Hashable, PlayerSpec], train: Trainer, measurements: Measurements
) -> Iterator[PlayerScore]:
    first = next(iter(specs))
    model = train(first, specs[first].personal is not None)
    label = scored_label(model, specs[first])
    on_pool = model_metrics(model, scored_rows(model, pooled_held_out(game)), label)
    pooled_counts = class_counts(_training_rows(game), label)
    for player, spec in specs.items():
        by_rows: dict[Rows, dict[str, float]] = {"held_out": _own_metrics(model, spec, label, pooled_counts)}
        test = measurements.test_of(player)
        if test is None:
            by_rows["pooled"] = on_pool
        else:
            by_rows["test"] = _test_metrics(model, spec, test, measurements.label)
        for rows, metrics in by_rows.items():
            for metric, value in metrics.items():
                yield PlayerScore(str(player), "pooled", rows, metric, value)


def _honest_specs(game: Game) -> dict[Hashable, PlayerSpec]:
    return {player: spec for player, spec in game.specs.items() if spec.conduct is None and not spec.commons}


def _scored_specs(game: Game) -> dict[Hashable, PlayerSpec]:
    """Returns the honest players that have scores. If some have a personal model, only these do."""
    honest = _honest_specs(game)
    return {player: spec for player, spec in honest.items() if spec.personal is not None} or honest


def _scored_generators(specs: dict[Hashable, PlayerSpec]) -> dict[Hashable, PlayerSpec]:
    """Returns the players without their personal models, if all their generators are scored too and are of one kind."""
    if not all(map(keeps_generator_scores, specs.values())):
        return {}
    generators = {player: replace(spec, personal=None) for player, spec in specs.items()}
    return generators if len(set(map(_kind, generators.values()))) == 1 else {}


def _kind(spec: PlayerSpec) -> Hashable:
    """Returns the kind and the variables of the model that is scored."""
    if spec.personal is not None and not spec.personal.like_generator:
        return spec.personal.name, personal_variables(spec)
    if spec.traits is not None:
        return spec.traits.model_class, spec.variables
    kind: object = type(spec.family)
    return kind, spec.variables


def _trained(game: Game, outcome: RunResults, name: Hashable, personal: bool) -> GenerativeModel:
    """Returns the model that a player would train alone if it had the rows of all players."""
    spec = game.specs[name]
    rows = _training_rows(game)
    if spec.family is not None and not personal:  # The player's model would start at its own mean.
        model = ExponentialFamilyModel(spec.family, smoothing=spec.smoothing)
        model.learn(own_sources(rows, 1.0), np.random.default_rng(outcome.seed))
        return model
    with building_on_cpu() if _lacks_device(spec) else nullcontext():
        player = next(one for one in blueprints(game, outcome.seed, sharing=1) if one.name == name).build()
        player.data = rows
        player.moves = max(one.moves for one in outcome.players)
        if personal:
            return cast("GenerativeModel", train_personal(player, alone=True))
        return train_alone(player, last_fits=True, private=False)


def _lacks_device(spec: PlayerSpec) -> bool:
    """Returns whether a player's models may name an accelerator that the driver does not have."""
    generator = spec.model.device if isinstance(spec.model, ModelFactory) else None
    named = list(filter(is_accelerator, (generator, spec.personal and spec.personal.device)))
    if not named:
        return False
    if find_spec("torch") is None:
        return True
    from ...agents.models.neural.trainer.devices import is_present

    return not all(is_present(str(device)) for device in named)


def _training_rows(game: Game) -> tuple[Batch, ...]:
    """Returns the private rows of all honest players, with one batch for each pattern of missing variables."""
    by_space = by_key((part.space, part) for spec in _honest_specs(game).values() for part in spec.parts)
    return tuple(Batch.concatenate(parts) for parts in by_space.values())


def _own_metrics(model: Any, spec: PlayerSpec, label: str | None, pooled_counts: Array | None) -> dict[str, float]:
    """Scores the pooled model on a player's held-out rows, with the player's class prior where the game has it too."""
    parts = scored_rows(model, spec.holdout_parts)
    if not isinstance(model, Ensemble):
        predictor = own_predictor(model, spec.parts, label)
        return model_metrics(model, parts, label) | prediction_metrics(predictor, parts, label)
    # This ensemble took all rows as its own, so its predictor for its own population does not suit one player.
    counts = class_counts(spec.parts, label)
    if counts is not None and pooled_counts is not None:
        is_balanced = spec.personal is not None and equalises_classes(spec.personal, model)
        model = WithOwnPrior(model, np.sign(pooled_counts) if is_balanced else pooled_counts, counts)
    return prediction_metrics(model, parts, label)


def _test_metrics(
    model: GenerativeModel, spec: PlayerSpec, test: Batch | Sequence[Batch], label: str
) -> dict[str, float]:
    parts = visible_rows(model, test, label, visible_variables(spec.parts))
    if spec.personal is not None:
        parts = scored_rows(model, parts)
    metrics = model_metrics(model, parts, label or None, most_densities(model.space))
    if isinstance(model, HasByteDensity) and (bits := score_model(model, test, label).bits_per_byte) is not None:
        metrics["bits_per_byte"] = bits
    return metrics
