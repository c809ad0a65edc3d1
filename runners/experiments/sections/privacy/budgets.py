"""The differential privacy budgets of the players of an experiment."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import Any

import numpy as np

from .....agents.models.accounting import PrivacyPlan
from .....games import PlayerSpec, Privacy
from .....games.data.preprocessing.chosen_formats import is_numeric
from .....games.data.preprocessing.schemas.schema import Schema
from .....games.data.sets.registry import DATA_SETS
from .....games.data.streams import Purpose
from .....games.exchange.settings import merges_parameters
from .....games.releases.selection import remaining_budget
from .....topology import self_weights
from ...conditions import require_budgets
from ...experiment import Experiment, ExperimentError
from ..data.entries import is_blind, is_declared, reads_own_census, selects_categories
from ..data.players import names_in
from ..data.spec import estimates_scales
from ..model.entries import releases_gaussians
from ..topology.graph import topology_graph, weighted_graph


def budgets_of(experiment: Experiment, players: Sequence[Hashable]) -> dict[Hashable, Privacy]:
    """Returns the privacy budget of each player that has a finite ε, less the share that has chosen categories.

    The seed of repeatable noise depends on both the player and the seed of the experiment.
    """
    entries = names_in(experiment, players).by_player(experiment.privacy.players, "privacy.players")
    chosen = experiment.privacy.categories if selects_categories(experiment) else {}
    has_undeclared_numbers = any(map(is_numeric, chosen.values())) and estimates_scales(experiment)
    adaptive = experiment.privacy.recipe or has_undeclared_numbers or _declares_unbounded_column(experiment)
    budgets = {}
    for k, player in enumerate(players):
        own = experiment.privacy.with_entry(entries.get(player))
        if own.epsilon < float("inf"):
            seed = None if own.secret else _noise_seed(experiment.seed, k)
            budgets[player] = Privacy(own.epsilon, own.delta, own.clip, own.noise, seed, adaptive=adaptive)
    if chosen and (share := experiment.privacy.selection):
        remaining = cache(partial(remaining_budget, share=share, gaussian=releases_gaussians(experiment)))
        budgets = {player: remaining(budget) for player, budget in budgets.items()}
    if budgets:
        require_budgets(experiment)
        _require_whole_rows(experiment)
    return budgets


def private_learning(
    experiment: Experiment, players: Sequence[Hashable], rows: Mapping[int, int]
) -> dict[int, dict[str, Any]]:
    """Returns the arguments `privacy` and `plan` with which models are trained under differential privacy.

    The result is keyed by player position, and has an entry for each player that has rows and a finite ε.

    `plan` lists the expected training calls: one on the private rows alone, and then one for each of the `play.moves`
    moves. A run can deviate from the plan if players move more or less often than average, or if their weights α
    change. The budget is still respected, because the plan determines only the noise level.

    Arguments:
        players: all nodes of the graph, in its order.
        rows: the number of private rows of each player to consider, keyed by the player's position.
    """
    budgets = budgets_of(experiment, players)
    learners = [k for k, count in rows.items() if count and players[k] in budgets]
    if not learners:
        return {}
    sizes: dict[Hashable, int] = dict.fromkeys(players, 1)  # sizes affect the neighbours' weights, but not α_ii
    graph = weighted_graph(experiment, topology_graph(experiment), sizes)
    weights = dict(zip(graph, self_weights(graph), strict=True))
    first = [(1.0, 1)] if experiment.model.start != "reference" else []
    public_gaps = (
        experiment.data.sources <= DATA_SETS.keys()
    )  # the missing values of built-in data sets are not private
    public_gaps &= not (reads_own_census(experiment) and is_declared(experiment))
    public_gaps &= not is_blind(experiment)
    fits_once = experiment.play.exchange != "data" and not merges_parameters(experiment.play.exchange)
    arguments = {}
    for k in learners:
        weight = float(weights[players[k]]) if experiment.play.exchange == "data" else 1.0
        calls = [*first, (weight, experiment.play.moves)] if weight > 0 and not fits_once else [(1.0, 1)]
        arguments[k] = {"privacy": budgets[players[k]], "plan": PrivacyPlan(rows[k], tuple(calls), public_gaps)}
    return arguments


def with_new_noise(specs: Mapping[Any, PlayerSpec], seed: int) -> dict[Any, PlayerSpec]:
    """Returns the player specifications with a new seed for their differential privacy noise.

    If a player has no privacy budget, its specification is unchanged. A player with secret noise draws a new release,
    so the result is only for simulations whose messages stay with the owner of the rows.
    """
    renewed = dict(specs)
    for k, (player, spec) in enumerate(specs.items()):
        if spec.kept_release is not None:
            renewed[player] = replace(spec, kept_release=None)
        elif spec.privacy is not None and not spec.privacy.secret:
            renewed[player] = replace(spec, privacy=replace(spec.privacy, seed=_noise_seed(seed, k)))
    return renewed


def _declares_unbounded_column(experiment: Experiment) -> bool:
    """Returns whether a schema declares a numeric column without bounds, whose scale the release must estimate."""
    data = experiment.data
    schemas = [data.schema, *(own.get("schema") for own in (data.options, *data.players.values()))]
    declared = [one for schema in schemas if schema is not None for one in Schema.of(schema).columns.values()]
    return any(one.is_unbounded for one in declared)


def _require_whole_rows(experiment: Experiment) -> None:
    """Raises `ExperimentError` if the schema allows missing values and the model is an exponential family.

    An exponential family needs complete rows. The check uses only the schema, because a failure on the actual rows
    would reveal that a private row has a missing value.
    """
    if experiment.model.family is None or experiment.data.schema is None:
        return
    for name, declared in Schema.of(experiment.data.schema).columns.items():
        if declared.fill is None and declared.column.variable is not None and name not in experiment.data.drop:
            raise ExperimentError(
                f"data.schema allows missing values in {name!r}, but the family {experiment.model.family} needs "
                "complete rows; declare `fill` in place of `gaps`, or set model.kind=dependency-network"
            )


def _noise_seed(seed: int, position: int) -> int:
    return int(np.random.SeedSequence(seed, spawn_key=(Purpose.PRIVACY, position)).generate_state(1, np.uint64)[0])
