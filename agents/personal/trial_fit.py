"""Finds a scikit-learn estimator that cannot be fitted, before a new game is played.

A stored run is not checked, because its generators remain usable without the predictor.
"""

from collections.abc import Hashable, Mapping
from typing import Any

from ...games import Game
from ...games.checks.personal_scope import personal_variables
from ...games.model_traits import building_on_cpu
from ...games.personal import Personal
from ..models.scikit_learn.predictor import SklearnPredictor
from ..models.scikit_learn.trial import try_fit
from .building import personal_model_of, unusable


def require_fit(game: Game) -> None:
    """Fits each distinct scikit-learn estimator of a game to a small sample, and raises `GameError` if that fails."""
    for by_player in _predictors(game).values():
        _require_one_fit(game, by_player)


def _predictors(game: Game) -> dict[str, dict[Hashable, SklearnPredictor[Any]]]:
    """Returns, for each distinct estimator, its predictor for one player of each set of variables."""
    predictors: dict[str, dict[Hashable, SklearnPredictor[Any]]] = {}
    built: set[tuple[Any, ...]] = set()
    for player, spec in game.specs.items():
        personal = spec.personal
        if not isinstance(personal, Personal) or not _may_be_estimator(personal.kind):
            continue
        try:
            key = (id(personal.kind), repr(personal.options), *personal_variables(spec))
            if key in built:
                continue
            built.add(key)
            with building_on_cpu():
                model = personal_model_of(spec, 0)
        except Exception as error:
            raise unusable(player, error) from error
        if isinstance(model, SklearnPredictor):
            predictors.setdefault(repr(model), {})[player] = model
    return predictors


def _may_be_estimator(kind: Any) -> bool:
    """Returns False for the built-in kinds and for networks, which can take long to build."""
    return not isinstance(kind, str) and not hasattr(kind, "forward")


def _require_one_fit(game: Game, predictors: Mapping[Hashable, SklearnPredictor[Any]]) -> None:
    """Raises `GameError` unless an estimator can be fitted for one of these players, whose variables differ."""
    # Whether a game is played must not depend on rows under a privacy budget.
    rows = {player: spec.parts for player, spec in game.specs.items() if spec.private is None}
    everyone = [part for parts in rows.values() for part in parts]
    errors = {}
    for player, model in predictors.items():
        expected_rows = game.specs[player].rows + sum(game.specs[j].samples for j in game.graph.pred[player])
        try:
            try_fit(model, rows.get(player, ()), everyone, expected_rows)
        except ValueError as error:
            errors[player] = error
        else:
            return
    player, first = next(iter(errors.items()))
    raise unusable(player, first) from first
