"""Forecasts the run of an experiment, and chooses its length for `play.moves: auto`."""

from collections.abc import Hashable, Sequence
from dataclasses import replace

import numpy as np

from ...agents import GeneratorWithClassifier
from ...agents.models.describing.description import learns_in_one_move
from ...games import FleetGame, Game, PlayerSpec
from ...games.embedding.before_play import (
    NoFeaturesError,
    blind_linear_game,
    expected_linear_game,
    mean_features,
    required_features,
)
from ...games.embedding.choice import has_readable_rows, needs_embedding, uncompared_variables
from ...games.embedding.features import FeatureMap
from ...games.families.base import Array
from ...games.model_hooks import is_short_move
from ...games.model_traits import ModelFactory, tags_of
from ...topology.graph import first_names
from ..convergence.forecast.expected_run import ExpectedRun
from ..convergence.forecast.simulating import NoForecastError, expected_run
from ..convergence.reference.costs import has_hostile, has_private
from ..engines.base import BaseEngine
from ..engines.cluster.deployment import Deployment
from ..engines.cluster.session import call_where_players_live
from .derived.moves import counts_seconds, fewest_automatic_moves, moves_for_records, plans_steps
from .experiment import Experiment, ExperimentError
from .files.loading import parse_experiment, reloadable_text
from .players import specs_and_data
from .sections.data.entries import groups_of
from .sections.model.entries import tags_in

_MOST_NAMED = 6


def linear_game_of(experiment: Experiment, game: Game | FleetGame, deployment: Deployment | None) -> Game:
    """Returns the `expected_linear_game` of an experiment's game.

    With `data.where: players`, each player computes its mean features on its own node, and only these leave it. That
    needs the `deployment`, and an open Ray session.

    Raises:
        NoForecastError: the game has no such features, or they must not leave their nodes.
    """
    if isinstance(game, FleetGame):
        raise NoForecastError("the players are arrays, for which `nashgossip topology` predicts the rate and the floor")
    try:
        if deployment is None or not needs_embedding(game):
            return expected_linear_game(game)
        if has_private(game):
            raise NoForecastError("nothing but its release may leave the machine of a player with a privacy budget")
        return expected_linear_game(game, _remote_features(experiment, game, deployment))
    except NoFeaturesError as error:
        raise NoForecastError(str(error)) from None


def expected_run_of(
    experiment: Experiment, game: Game, linear: Game, engine: BaseEngine, target: float | None = None
) -> ExpectedRun:
    """Returns the `expected_run` of an experiment, with the moves that its classes and variables need to spread."""
    run = expected_run(game, linear, engine, seed=experiment.seed, moves=experiment.play.moves, target=target)
    if not needs_embedding(game):
        return run
    return replace(run, crossing=fewest_automatic_moves(experiment, game))


def omissions(game: Game | FleetGame) -> list[str]:
    """Returns a warning if the forecast distances of a game leave out variables."""
    names = uncompared_variables(game) if isinstance(game, Game) else []
    if not names:
        return []
    return [
        f"the distances leave out {first_names(names, _MOST_NAMED)}, because they cover only the numbers and "
        "categories that all players observe and publish; a graph that looks good here may spread the rest poorly"
    ]


def assumptions(experiment: Experiment, game: Game) -> list[str]:
    """Returns a sentence on each thing that the forecast of a game takes for granted or leaves out."""
    sentences = []
    if needs_embedding(game):
        sentences.append("The forecast assumes fully expressive models.")
        sentences.append("Real ones settle above the noise floor, and far above it if a site has very few rows.")
        steps = [spec.traits.steps_per_move for spec in game.specs.values() if spec.traits is not None]
        if any(map(_may_train_gradually, game.specs.values())) or any(map(is_short_move, steps)):
            sentences.append("Models that train gradually need more moves.")
        if has_private(game):
            sentences.append("The forecast reads the private rows without their noise, so ε does not cover it.")
    if has_hostile(game):
        sentences.append("The forecast is that of honest players.")
    if experiment.play.time_limit is not None:
        sentences.append("The forecast continues beyond play.time_limit.")
    return sentences


def forecast_moves(experiment: Experiment, game: Game | FleetGame, engine: BaseEngine) -> tuple[int, str]:
    """Returns the moves of `play.moves: auto`, and a note on them. `experiment.play.moves` is the cap.

    Rows under a privacy budget or on another machine are not read, so the length of the run reveals nothing of them.

    Raises:
        ExperimentError: the run cannot be forecast, or its models need a given length.
    """
    cap = experiment.play.moves
    try:
        if isinstance(game, FleetGame):
            raise NoForecastError("the players are arrays")
        _require_any_length(experiment, game)
        is_blind = needs_embedding(game) and any(s.rows and not has_readable_rows(s) for s in game.specs.values())
        linear = blind_linear_game(game) if is_blind else expected_linear_game(game)
        run = expected_run_of(experiment, game, linear, engine)
    except (NoForecastError, NoFeaturesError) as error:
        raise ExperimentError(
            f"play.moves is auto, but no length is forecast, because {error}; give a number"
        ) from None
    every = 1.0 if counts_seconds(experiment) else experiment.play.every or 1.0
    needed = run.moves_needed(every)
    if run.crossing is None:
        return cap, f"play.moves: auto plays its cap of {cap} moves, as it is unknown when all variables have arrived"
    if needed is None or needed > cap:
        return cap, f"play.moves: auto plays its cap of {cap} moves, which may be too few for a verdict"
    moves = max(needed, moves_for_records(experiment))
    note = f"play.moves: auto plays {moves} moves (at most {cap}), which reach the forecast noise floor"
    if experiment.play.time_limit is not None:
        note += ", unless play.time_limit ends the run earlier"
    if is_blind:
        note += "; no private row was read for this, so it assumes that the sites differ strongly"
    return moves, note


def _require_any_length(experiment: Experiment, game: Game) -> None:
    if experiment.data.distil or any(plans_steps(experiment, tags) for tags in tags_in(experiment)):
        raise NoForecastError("the training of the models is planned for a given number of moves")
    if any(map(_may_train_gradually, game.specs.values())):
        raise NoForecastError("a model without the tag few_exchanges may train gradually, unlike a best response")


def _may_train_gradually(spec: PlayerSpec) -> bool:
    """Returns whether neither a player's black box nor its factory declares that one move completes a fit."""
    if spec.traits is None:
        return False
    model_class = spec.traits.model_class
    tags = tags_of(model_class)
    if tags.anew or learns_in_one_move(model_class, tags):
        return False
    if not isinstance(spec.model, ModelFactory) or issubclass(model_class, GeneratorWithClassifier):
        return True  # The factory of a pair describes only its generator.
    return not learns_in_one_move(spec.model.source, tags_of(spec.model.source))


def _remote_features(experiment: Experiment, game: Game, deployment: Deployment) -> Array:
    """Returns the mean features of all players, `[N, FEATURES]`. Players that share a data set need one task."""
    features = required_features(game)
    text = reloadable_text(experiment)
    players = game.players
    groups = [members for _, members in groups_of(experiment, players)]
    places: list[Hashable] = [None] if len(groups) == 1 else [players[members[0]] for members in groups]
    calls = {place: [text, players, members, features] for place, members in zip(places, groups, strict=True)}
    anchors = np.concatenate(call_where_players_live(_features_here, calls, deployment))
    return np.asarray(anchors[np.argsort(np.concatenate(groups))])


def _features_here(experiment_yaml: str, players: list[Hashable], wanted: Sequence[int], features: FeatureMap) -> Array:
    specs, _ = specs_and_data(parse_experiment(experiment_yaml), players, wanted)
    return np.array([mean_features(specs[players[k]], features) for k in wanted])
