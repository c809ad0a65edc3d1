"""The construction of the player specifications of an experiment.

In the functions of this module, `players` lists all nodes of the graph in its order. `wanted` lists the positions of
the players that are needed, in ascending order; the data sets of other players are not opened.
"""

from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...agents.models.protocol import UnsuitableDataError
from ...agents.releases.choice import modality_of
from ...games import Batch, Dataset, Exchange, PlayerSpec, Privacy, Space
from ...games.adversaries import ByJudge
from ...games.data.partition.parts import Part
from ...games.data.partition.private_rows import (
    holdouts_with_gaps,
    pooled_rows,
    private_rows,
    row_groups,
)
from ...games.data.pipeline import PreparedData
from ...games.data.sources.parsed import parsing_once
from ...games.data.streams import Purpose
from ...games.errors import naming_player
from ...games.model_traits import ModelFactory
from ...games.privacy import PrivacyError
from ...games.specs.classes import class_histogram
from ...topology import require_name
from .distilling import distilled
from .experiment import Experiment, ExperimentError
from .sections.adversaries import attacks_of, defences_of, verifiers_of
from .sections.audit.canaries import plant_canaries
from .sections.data.entries import has_own_data
from .sections.data.family_rows import FamilyShard, family_shards, synthetic_shards
from .sections.data.loading import as_experiment_errors, prepared_data, require_no_findings, rows_to_deal
from .sections.data.players import names_in, streams_of
from .sections.model.black_boxes import black_box, judge_of
from .sections.model.bounds import public_bounds
from .sections.model.entries import ENTRY_KEYS, generator_of, with_loaded_functions, with_own_messages
from .sections.model.kinds import find_kind
from .sections.model.personal import personal_sections, with_personal
from .sections.model.variables import offers_of
from .sections.privacy.budgets import budgets_of, private_learning
from .sections.privacy.scope import exclusions
from .sections.privacy.selection import with_chosen_categories


@parsing_once()
def specs_and_data(
    experiment: Experiment, players: Sequence[Hashable], wanted: Sequence[int], *, checks: bool = False
) -> tuple[dict[Hashable, PlayerSpec], PreparedData | None]:
    """Builds the specifications of the players at the positions `wanted`, and returns the data that they were given.

    A specification includes the player's model, rows, attack, defence, verifier, privacy budget and canaries. It is the
    same regardless of which other players are built with it. The data is None if it is synthetic.

    Raises:
        ValueError: `games` or a model rejects a setting, and the message gives the reason.
    """
    budgets: dict[Hashable, Privacy] = {}
    if experiment.privacy.has_budget:
        experiment = with_chosen_categories(experiment, players, wanted)
        budgets = budgets_of(experiment, players)
    specs, prepared = _models_and_rows(experiment, players, wanted, budgets.keys(), checks=checks)
    parts = {} if prepared is None else prepared.parts
    specs = with_behaviour(experiment, players, specs, {players[k]: part for k, part in parts.items()}, budgets)
    if experiment.data.shares_stream:
        specs = _with_shared_rows(specs)
    personal = personal_sections(experiment, players)
    for k in wanted:
        player = players[k]
        if prepared is not None and parts[k].group is not None:
            groups = row_groups(parts[k], specs[player].variables)
            specs[player] = replace(specs[player], groups=groups)
        if k in parts and parts[k].pixels:
            specs[player] = replace(specs[player], pixels=parts[k].pixels)
        if player in personal:
            dataset = parts[k].dataset if k in parts else None
            specs[player] = with_personal(experiment, personal[player], k, specs[player], dataset)
    if experiment.audit.canaries:
        specs = plant_canaries(experiment, players, specs)
    return specs, prepared


def model_factories(
    experiment: Experiment,
    players: Sequence[Hashable],
    datasets: Mapping[int, Dataset],
    private: Mapping[int, Mapping[str, Any]] | None = None,
    **changes: Any,
) -> list[ModelFactory]:
    """Returns a model factory for each player in `datasets`, which maps player positions to data sets.

    Each model has its own initial weights, unless an exchange of parameters needs common ones. `private` holds the
    arguments for differentially private training, keyed by the position of each player that has a privacy budget.
    """
    model = experiment.model
    written = names_in(experiment, players).by_player({name: name for name in model.players}, "model.players")
    for player, entry in model.players.items():
        for key in entry:
            require_name(f"key of model.players.{player},", key, ENTRY_KEYS)
    factories = []
    firsts: dict[Hashable, ModelFactory] = {}
    spaces: dict[Hashable, Space] = {}
    find: Any = cache(find_kind)  # Reading the signatures of a kind takes longer than all the rest.
    exchange = Exchange.of(experiment.play.exchange)
    common = exchange is not None and not exchange.is_plain and not exchange.forwards
    for k, dataset in datasets.items():
        name = written.get(players[k])
        own = {} if name is None else model.players[name]
        if not isinstance(own.get("options", {}), dict):
            raise ExperimentError(f"model.players.{name}.options is {own['options']!r}, expected options by name")
        stream = np.random.SeedSequence(experiment.seed, spawn_key=(Purpose.WEIGHTS, 0 if common else k))
        seed = int(stream.generate_state(1)[0])
        kind, options = generator_of(model, own)
        options |= changes
        where = f"model.players.{name}.options" if own.keys() & {"kind", "options"} else "model.options"
        budget = (private or {}).get(k)
        try:
            factory = black_box(
                kind,
                options,
                dataset,
                seed,
                private=budget,
                key=where,
                find=find,
                spaces=spaces,
                game_size=len(players),
            )
        except PrivacyError as error:
            raise PrivacyError(f"player {players[k]}: {error}") from None
        first = firsts.setdefault((name, dataset.batch.space, dataset.label), factory)
        if first is not factory and not private:
            factory.like = first
        factories.append(factory)
    return factories


def _models_and_rows(
    experiment: Experiment,
    players: Sequence[Hashable],
    wanted: Sequence[int],
    with_budget: Collection[Hashable],
    *,
    checks: bool,
) -> tuple[dict[Hashable, PlayerSpec], PreparedData | None]:
    """Returns specifications that have only a model and rows, and the data that was loaded for them."""
    has_family = experiment.model.family is not None
    if has_family and experiment.data.source == "synthetic":
        return _family_specs(experiment, players, synthetic_shards(experiment, len(players), wanted)), None
    prepared = prepared_data(experiment, players, wanted)
    if checks:
        require_no_findings(experiment, prepared)
    if has_family:
        return _family_specs(experiment, players, family_shards(experiment, prepared.parts)), prepared
    return _black_box_specs(experiment, players, prepared, with_budget), prepared


def with_behaviour(
    experiment: Experiment,
    players: Sequence[Hashable],
    specs: Mapping[Hashable, PlayerSpec],
    parts: Mapping[Hashable, Part],
    budgets: Mapping[Hashable, Privacy],
) -> dict[Hashable, PlayerSpec]:
    """Adds how each player trains, gossips, attacks and defends itself."""
    names = names_in(experiment, players)
    attacks = attacks_of(experiment.conduct, names)
    verifiers = verifiers_of(experiment.verifier, names, partial(_judge, experiment, players))
    defences = defences_of(experiment.defence, names)
    commons = names.nodes(experiment.commons, "commons")
    gossip = with_loaded_functions(experiment.gossip)
    exchange = Exchange.of(experiment.play.exchange)
    entries = names.by_player(experiment.model.players, "model.players")
    streams = streams_of(experiment, names)
    completed = {}
    for player, spec in specs.items():
        if player in budgets and player not in commons:
            uncovered = exclusions(experiment, spec, parts.get(player))
            budget = replace(budgets[player], exclusions=uncovered)
            with naming_player(player, PrivacyError):  # With secret noise, the specification builds its model.
                spec = replace(spec, privacy=budget)
        completed[player] = replace(
            spec,
            start="reference" if experiment.model.start == "reference" else "data",
            samples=experiment.play.samples,
            release=experiment.model.release,
            sender=experiment.model.sender,
            gossip=gossip,
            rule=experiment.alpha.rule,
            metrics=experiment.play.metrics,
            exchange=exchange,
            stream=streams[player] if spec.rows else None,
            conduct=attacks.get(player),
            defence=defences[player],
            verifier=verifiers[player],
        )
        completed[player] = with_own_messages(completed[player], entries.get(player, {}))
        if player in commons:
            completed[player] = _as_commons(completed[player])
    return completed


def _judge(experiment: Experiment, players: Sequence[Hashable]) -> ByJudge:
    if experiment.data.where == "players":
        raise ExperimentError(
            "a verifier of kind judge is trained on all real rows, but with data.where=players the driver has no rows; "
            "use another kind, or set data.where=driver"
        )
    dataset = rows_to_deal(experiment, players)  # without the test rows
    return ByJudge(*judge_of(dataset, is_private=has_own_data(experiment)), dataset.label)


def _as_commons(spec: PlayerSpec) -> PlayerSpec:
    return replace(spec, commons=True, smoothing=0.0, holdout=None, holdout_with_gaps=(), verifier=None)


def _with_shared_rows(specs: Mapping[Hashable, PlayerSpec]) -> dict[Hashable, PlayerSpec]:
    """Gives the rows of all players to each player that has rows, so that all draw from one stream."""
    batches = [batch for spec in specs.values() for batch in spec.parts]
    same_variables = len({batch.space for batch in batches}) == 1
    all_rows = Batch.concatenate(batches) if same_variables else tuple(batches)
    return {player: replace(spec, data=all_rows) if spec.parts else spec for player, spec in specs.items()}


def _family_specs(
    experiment: Experiment, players: Sequence[Hashable], shards: Mapping[int, FamilyShard]
) -> dict[Any, PlayerSpec]:
    """Builds the specifications of players that train an exponential family."""
    data = [shard.train for _, shard in shards.values()]
    if experiment.data.pool:
        pools = pooled_rows([family.space for family, _ in shards.values()], data)
        data = [Batch.concatenate(parts) for parts in pools]
    return {
        players[k]: PlayerSpec(
            family=family,
            data=rows,
            holdout=shard.holdout,
            smoothing=experiment.model.smoothing,
            step=experiment.model.step,
            columns=shard.columns,
            owner=shard.owner,
        )
        for (k, (family, shard)), rows in zip(shards.items(), data, strict=True)
    }


def _black_box_specs(
    experiment: Experiment, players: Sequence[Hashable], prepared: PreparedData, with_budget: Collection[Hashable]
) -> dict[Any, PlayerSpec]:
    """Builds the specifications of players with black-box models.

    A player's rows are restricted to the variables that are in both its model and its data set.
    """
    parts = prepared.parts
    offers = offers_of(experiment, players, parts, with_budget)
    datasets = {k: offer.dataset for k, offer in offers.items()}
    factories = model_factories(experiment, players, datasets)
    try:
        spaces = [factory.traits.space for factory in factories]
    except UnsuitableDataError as error:
        raise ExperimentError(str(error)) from None
    except (TypeError, AttributeError, KeyError, RuntimeError) as error:
        raise ExperimentError(f"an option of the model has an invalid value: {error}") from None
    with as_experiment_errors():
        rows = private_rows(parts, spaces, prepared.spec)
        with_gaps = holdouts_with_gaps(parts, [holdout for _, holdout in rows])
    data = [train for train, _ in rows]
    sizes = [sum(map(len, own)) if isinstance(own, tuple) else len(own) for own in data]
    if with_budget and (private := private_learning(experiment, players, dict(zip(parts, sizes, strict=True)))):
        # The factories are built again, as a privacy plan needs the row count, which depends on the model's variables.
        factories = model_factories(experiment, players, datasets, private)
    shares = _class_shares(list(parts.values()), pooled=experiment.data.pool)
    if experiment.data.distil:
        data = list(distilled(experiment, players, datasets, data, model_factories))
    if experiment.data.pool:
        data = list(pooled_rows(spaces, data))
    entries = names_in(experiment, players).by_player(experiment.model.players, "model.players")
    budgets = budgets_of(experiment, players) if with_budget else {}
    bounds = {}
    for k, model in zip(parts, factories, strict=True):
        player = players[k]
        with naming_player(player, PrivacyError):  # This builds the model.
            bounds[k] = _bounds(experiment, entries.get(player, {}), budgets.get(player), datasets[k], model)
    return {
        players[k]: PlayerSpec(
            model=model,
            data=own,
            holdout=holdout,
            holdout_with_gaps=with_gaps[k],
            class_shares=share,
            label=part.dataset.label,
            target=part.dataset.target,
            bounds=bounds[k],
            columns=part.shard.columns,
            encoders=part.dataset.encoders,
            owner=part.shard.owner,
            awaits=tuple(name for name in offers[k].awaited if name in model.traits.space),
        )
        for (k, part), model, own, (_, holdout), share in zip(parts.items(), factories, data, rows, shares, strict=True)
    }


def _bounds(
    experiment: Experiment, entry: Mapping[str, Any], budget: Privacy | None, dataset: Dataset, model: ModelFactory
) -> Any:
    """Returns the `PlayerSpec.bounds` of a player with this entry in `model.players`."""
    kind, options = generator_of(experiment.model, entry)
    if budget is None:
        return {}
    given = {} if find_kind(kind, options).takes("bounds") else options.get("bounds") or {}
    if modality_of(PlayerSpec(model=model, label=dataset.label)) != "arrays":
        if given:
            raise ExperimentError("the option bounds applies to arrays; declare those of a table in data.schema")
        return {}
    if not isinstance(given, Mapping):  # The release refuses them.
        return given
    return public_bounds(dataset, model.traits.space, given, clipped=budget.clip is not None)


def _class_shares(parts: Sequence[Part], *, pooled: bool) -> list[NDArray[np.float64] | None]:
    """Returns the class shares of each player's training rows, or None for a player without labels.

    If `pooled` is true, every player gets the class shares of the rows of all players together.
    """
    shares = []
    for part in parts:
        label, rows, gaps = part.dataset.label, part.shard.train, part.shard.gaps
        if label is not None and gaps is not None:
            rows = rows.select(np.flatnonzero(~gaps[:, rows.space.names.index(label)]))
        shares.append(None if label is None or not len(rows) else class_histogram(rows, label))
    if not pooled:
        return shares
    histograms = [own for own in shares if own is not None]
    if len(histograms) < len(parts) or len(set(map(len, histograms))) > 1:
        return [None] * len(parts)
    return [np.average(histograms, axis=0, weights=[len(part.shard.train) for part in parts])] * len(parts)
