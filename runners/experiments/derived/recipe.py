"""The settings that `privacy.recipe` derives. They follow from the variables, and never from the private values."""

from collections.abc import Collection
from typing import Any

from ....agents.models.mixture.private.release import FEWEST_CLUSTERED
from ....games import PlayerSpec
from ....games.personal import ENSEMBLE, SAME
from ....games.privacy import noise_multiplier
from ....games.space import is_text
from ..experiment import Experiment
from ..left_out import DEFAULT_MIXTURE, DEFAULT_TREES
from ..sections.model.entries import given_options, has_own_kinds
from .capacity import capacity
from .table_options import may_pass_rows_on, target_option


def recipe_predictor(experiment: Experiment, players: Collection[PlayerSpec], label: str | None) -> str:
    """Returns the kind of the personal model. `label` is the class label or numeric target of all players, or None."""
    has_texts = any(is_text(variable) for spec in players for variable in spec.variables)
    if label is None or has_texts or experiment.model.family is not None:
        return SAME
    return ENSEMBLE


def recipe_model_options(experiment: Experiment, players: Collection[PlayerSpec]) -> dict[str, Any]:
    """Returns the options of all players' generators, without those that the experiment gives.

    They make each player pass the releases of the others on as faithfully as possible.
    """
    model = experiment.model
    if model.kind not in (DEFAULT_TREES, DEFAULT_MIXTURE) or has_own_kinds(model):
        return {}
    if model.kind == DEFAULT_TREES:
        wanted = target_option(experiment, players)
    else:
        clusters = capacity(experiment, list(players)) if any(map(_may_have_clusters, players)) else {"max_clusters": 1}
        wanted = {"covariance": "shared", **clusters}
    if may_pass_rows_on(experiment):
        wanted["resample"] = True
    given = given_options(model)
    return {name: value for name, value in wanted.items() if name not in given}


def recipe_ensemble_options(experiment: Experiment, players: Collection[PlayerSpec]) -> dict[str, Any]:
    """Returns the options of the personal model `ensemble`, without those that the experiment gives."""
    personal = experiment.model.personal
    wanted: dict[str, Any] = {"noisy": True}
    if personal.class_weights == "auto" and all(spec.label for spec in players):
        wanted["prior"] = experiment.model.options.get("prior", "received")
    return {name: value for name, value in wanted.items() if name not in personal.options}


def _may_have_clusters(spec: PlayerSpec) -> bool:
    if spec.private is None:
        return spec.rows > 0
    return spec.rows >= FEWEST_CLUSTERED * noise_multiplier(spec.private.epsilon, spec.private.delta)
