"""The derived options of models: the mixture's covariance, the scaling of inputs, and the fine-tuning rate."""

from collections.abc import Hashable, Iterable, Mapping
from typing import Any, TypeAlias

from ....games import PlayerSpec
from ....games.exchange.settings import merges_parameters
from ....games.model_traits import ModelFactory, members_below
from ....games.personal import NETWORKS
from ..experiment import Experiment, left_out
from ..left_out import DEFAULT_MIXTURE
from ..sections.data.summaries import target_of
from ..sections.model.entries import given_options, has_own_kinds
from .capacity import capacity, has_too_many_clusters
from .recipe import recipe_model_options
from .table_options import table_options

Options: TypeAlias = dict[str, Any]


def model_options(experiment: Experiment, specs: Mapping[Hashable, PlayerSpec]) -> tuple[Options, dict[str, Options]]:
    """Returns the derived options of all players' models, and those of single players by name."""
    players = list(specs.values())
    if common := common_options(experiment, players, players):
        return common, {}
    rates = {str(player): _fine_tuning_rate(spec) for player, spec in specs.items()}
    by_player = {name: {"rate": rate} for name, rate in rates.items() if rate is not None}
    if by_player and not experiment.model.players:
        return next(iter(by_player.values())), {}
    return {}, by_player


def common_options(experiment: Experiment, players: list[PlayerSpec], everyone: list[PlayerSpec]) -> Options:
    """Returns the derived options of the `players` with the common kind, in a game of `everyone`."""
    if experiment.privacy.uses_recipe and (of_recipe := recipe_model_options(experiment, everyone)):
        return of_recipe
    if _have_one_array(players) or _mix_a_target(experiment, players):
        if _leaves_covariance_open(experiment):
            return {"covariance": "shared", **capacity(experiment, everyone)}
        if has_too_many_clusters(experiment, everyone):
            return capacity(experiment, everyone)
    return table_options(experiment, players, everyone)


def personal_options(experiment: Experiment, generator_options: Mapping[str, Any]) -> Options:
    """Returns the derived options of the built-in personal networks, given those that were derived for the generator.

    Inputs are standardised only with a shared covariance, because scaling amplifies the grain of independent residuals.
    """
    personal = experiment.model.personal
    if personal.kind not in NETWORKS or "standardise" in personal.options or "covariance" not in generator_options:
        return {}
    if any(own.get("personal") for own in experiment.model.players.values()):
        return {}
    if experiment.data.where != "driver" and merges_parameters(experiment.play.exchange):
        return {}  # The players have already summarised their rows, without the moments that an exchange needs.
    return {"standardise": True}


def _leaves_covariance_open(experiment: Experiment) -> bool:
    model = experiment.model
    is_default = model.kind == DEFAULT_MIXTURE and "model.kind" in left_out(experiment)
    if not is_default or experiment.privacy.has_budget:
        return False
    return not has_own_kinds(model) and "covariance" not in given_options(model)


def _have_one_array(players: Iterable[PlayerSpec]) -> bool:
    """Returns whether all players model the same array, and nothing else but the label."""
    variables = {(v.name, v.shape) for spec in players for v in spec.variables if v.name not in spec.variables.labels}
    return len(variables) == 1 and all(shape for _, shape in variables)


def _mix_a_target(experiment: Experiment, players: Iterable[PlayerSpec]) -> bool:
    """Returns whether mixtures model a numeric target. Their few factors alone would lose most of its correlations."""
    return experiment.model.kind == DEFAULT_MIXTURE and any(target_of(experiment, spec) for spec in players)


def _fine_tuning_rate(spec: PlayerSpec) -> float | None:
    """Returns the learning rate that a player's model class recommends for its options, unless these have one."""
    assert isinstance(spec.model, ModelFactory)  # Only black-box models have derived settings.
    model_class = spec.model.source
    options = getattr(spec.model.make, "keywords", {})
    if "rate" in options or not hasattr(model_class, "_fine_tuning_rate"):
        return None
    if {"__init__", "from_options"} & members_below(model_class, "_fine_tuning_rate"):  # It may set its own rate.
        return None
    rate: float | None = model_class._fine_tuning_rate(options)
    return rate
