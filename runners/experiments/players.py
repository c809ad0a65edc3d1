"""The specification of each player of an experiment: model, rows, attack, defence, privacy budget, canaries.

`players` are all of them, in the order of the graph. `only` has the positions of those that are wanted, ascending, and
None stands for all; data sets of others alone are not opened.
"""

from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from inspect import signature
from typing import Any, TypeVar, cast

import numpy as np
from numpy.typing import NDArray

from ...agents import GenerativeModel, HasClasses, Source
from ...agents.models.accounting import PrivacyPlan
from ...games import Batch, Dataset, Defence, PlayerSpec, Privacy
from ...games.adversaries import ATTACKS, SCORES, Attack, ByJudge, Screen, Trust, Verifier
from ...games.player_spec import ModelFactory, class_histogram
from ...games.privacy import PrivacyError
from ...topology import named, require_name, self_weights
from .data import Part, families_and_shards, parts_of, pooled_rows, private_rows, rows_to_deal, spawned_rng
from .experiment import Experiment, ExperimentError
from .graph import bare_graph, by_player, graph_with_alpha, players_named
from .models import black_box, judge_of
from .needs import require_budgets, require_unused
from .sections import DefenceSection, OneDefenceSection, OneVerifierSection

T = TypeVar("T")

_WEIGHTS, _TEACHING, _CANARIES, _NOISE = 1004, 1005, 1021, 1031
"""Keys of the random streams for initial weights, distillation, canaries and privacy noise."""


def player_specs(
    experiment: Experiment, players: Sequence[Hashable], only: Sequence[int] | None = None
) -> dict[Hashable, PlayerSpec]:
    """The specification of each player of an experiment, with its rows.

    The same specification comes out whether others are wanted too or not.

    Raises:
        ValueError: one of the errors of `games` and of the models, which say what is wrong.
    """
    budgets = budgets_of(experiment, players)
    make = _black_box_specs if experiment.model.family is None else _family_specs
    found = make(experiment, players, only)
    attacks, verifiers = _attacks(experiment, players), _verifiers(experiment, players)
    defences = by_player(experiment.defence.players, players, "defence.players")
    pools = players_named(experiment.commons, players, "commons")
    common = _defence(experiment.defence, "defence")
    for player, spec in found.items():
        own = defences.get(player)
        spec = replace(
            spec,
            start="reference" if experiment.model.start == "reference" else "data",
            samples=experiment.play.samples,
            gossip=experiment.gossip,
            stream=experiment.data.stream if spec.rows else None,
            conduct=attacks.get(player),
            defence=common if own is None else _defence(own, f"defence.players.{player}"),
            verifier=verifiers[player],
            privacy=None if player in pools else budgets[player],
        )
        if player in pools:
            spec = replace(spec, commons=True, smoothing=0.0, holdout=None, verifier=None)
        found[player] = spec
    if experiment.data.stream is not None and experiment.data.stream.shared:
        return _sharing(found)
    return found


def _sharing(specs: Mapping[Hashable, PlayerSpec]) -> dict[Hashable, PlayerSpec]:
    """Gives the rows of all players to each player that has rows."""
    parts = [part for spec in specs.values() for part in spec.parts]
    if len({part.space for part in parts}) == 1:
        parts = [Batch.concatenate(parts)]
    rows = parts[0] if len(parts) == 1 else tuple(parts)
    return {player: replace(spec, data=rows) if spec.parts else spec for player, spec in specs.items()}


def _family_specs(
    experiment: Experiment, players: Sequence[Hashable], only: Sequence[int] | None
) -> dict[Hashable, PlayerSpec]:
    """Players of exponential families."""
    found = families_and_shards(experiment, [str(p) for p in players], only)
    return {
        players[k]: PlayerSpec(
            family=family,
            data=shard.train,
            holdout=shard.holdout,
            smoothing=experiment.model.smoothing,
            step=experiment.model.step,
            columns=shard.columns,
            owner=shard.owner,
        )
        for k, (family, shard) in zip(range(len(players)) if only is None else only, found, strict=True)
    }


def _black_box_specs(
    experiment: Experiment, players: Sequence[Hashable], only: Sequence[int] | None
) -> dict[Hashable, PlayerSpec]:
    """Players of black boxes, each with its rows over the variables that model and data share."""
    names = [str(p) for p in players]
    parts = parts_of(experiment, names, only)
    positions = range(len(players)) if only is None else only
    datasets = {k: part.dataset for k, part in zip(positions, parts, strict=True)}
    factories = model_factories(experiment, players, datasets)
    try:
        spaces = [factory.traits.space for factory in factories]
    except (TypeError, AttributeError, KeyError, RuntimeError) as error:
        raise ExperimentError(f"an option of the model has a value that it cannot have: {error}") from None
    rows = private_rows(experiment, names, spaces, parts, only)
    data = [train for train, _ in rows]
    sizes = [sum(map(len, own)) if isinstance(own, tuple) else len(own) for own in data]
    if private := private_learning(experiment, players, dict(zip(positions, sizes, strict=True))):
        # Made a second time: a privacy plan needs the number of rows, which depends on the model's variables.
        factories = model_factories(experiment, players, datasets, private)
    shares = [_class_shares(part) for part in parts]
    if experiment.data.distil:
        data = list(_distilled(experiment, players, [part.dataset for part in parts], data))
    if experiment.data.pool:
        data, shares = list(pooled_rows(spaces, data)), _pooled_shares(parts, shares)
    return {
        players[k]: PlayerSpec(
            model=factory,
            data=train,
            holdout=holdout,
            class_shares=share,
            label=part.dataset.label,
            columns=part.shard.columns,
            owner=part.shard.owner,
        )
        for k, factory, train, (_, holdout), share, part in zip(
            positions, factories, data, rows, shares, parts, strict=True
        )
    }


def _class_shares(part: Part) -> NDArray[np.float64] | None:
    label, rows, gaps = part.dataset.label, part.shard.train, part.shard.gaps
    if label is not None and gaps is not None:
        rows = rows.select(np.flatnonzero(~gaps[:, rows.space.names.index(label)]))
    return None if label is None or not len(rows) else class_histogram(rows, label)


def _pooled_shares(
    parts: Sequence[Part], shares: Sequence[NDArray[np.float64] | None]
) -> list[NDArray[np.float64] | None]:
    """Class shares of all private rows together, for everyone; None if the rows of a player have no class."""
    known = [s for s in shares if s is not None]
    if len(known) < len(shares) or len({len(s) for s in known}) > 1:
        return [None] * len(shares)
    sizes = [len(part.shard.train) for part in parts]
    return [np.average(known, axis=0, weights=sizes)] * len(shares)


def model_factories(
    experiment: Experiment,
    players: Sequence[Hashable],
    datasets: Mapping[int, Dataset],
    private: Mapping[int, Mapping[str, Any]] | None = None,
    **changes: Any,
) -> list[ModelFactory]:
    """The function that makes the model of each player whose data set is given by its position.

    Each model has its own weights before learning. Those of `private` learn with a budget of privacy.
    """
    model = experiment.model
    overrides = by_player(model.players, players, "model.players")
    for player, override in overrides.items():
        for key in override:
            require_name(f"key of model.players.{player},", key, ("kind", "options"))
    made = []
    for k, dataset in datasets.items():
        own = overrides.get(players[k], {})
        if not isinstance(own.get("options", {}), dict):
            raise ExperimentError(f"model.players.{players[k]}.options is {own['options']!r}, expected options by name")
        seed = int(np.random.SeedSequence(experiment.seed, spawn_key=(_WEIGHTS, k)).generate_state(1)[0])
        kind = own.get("kind", model.kind)
        options = {**(model.options if kind == model.kind else {}), **own.get("options", {}), **changes}
        try:
            made.append(black_box(kind, options, dataset, seed, private=(private or {}).get(k)))
        except PrivacyError as error:
            raise PrivacyError(f"player {players[k]}: {error}") from None
    return made


def _distilled(
    experiment: Experiment,
    players: Sequence[Hashable],
    datasets: Sequence[Dataset],
    data: Sequence[Batch | tuple[Batch, ...]],
) -> list[Batch]:
    """Each player's rows, and a copy of them labelled by each other player's classifier.

    The classifiers learn from their owner's rows alone, for as many calls as a player moves. They are the laboratory's:
    no player of the game could show its rows to another, or hand its classifier out.

    Source: Hinton, Vinyals & Dean, *Distilling the Knowledge in a Neural Network*, 2015, with hard labels.
    """
    label = datasets[0].label
    require_unused("data.distil", experiment.data, ("missing", "players"))
    whole = [rows for rows in data if isinstance(rows, Batch)]
    if label is None or any(label not in rows.space for rows in whole):
        raise ExperimentError("data.distil needs models with a label; set model.options.label")
    teachers = model_factories(experiment, players, dict(enumerate(datasets)), learns="classifier", generator=None)
    taught = []
    for k, (factory, rows) in enumerate(zip(teachers, whole, strict=True)):
        teacher: GenerativeModel = factory()
        if not isinstance(teacher, HasClasses):
            raise ExperimentError(
                f"data.distil needs models that tell classes, which that of player {players[k]} does not"
            )
        rng = spawned_rng(experiment, _TEACHING, k)
        for _ in range(experiment.play.moves):
            teacher.learn([Source(rows, 1.0, own=True)], rng)
        taught.append(cast("HasClasses", teacher))
    found = []
    for k, rows in enumerate(whole):
        labels: list[NDArray[Any]] = [t.class_probabilities(rows).argmax(1) for j, t in enumerate(taught) if j != k]
        copies = [rows.space.batch({**rows.arrays, label: told}) for told in labels]
        found.append(Batch.concatenate([rows, *copies]))
    return found


# --- attacks, defences and verifiers ---------------------------------------------------------------------------------


def _attacks(experiment: Experiment, players: Sequence[Hashable]) -> dict[Hashable, Attack]:
    section = experiment.conduct
    named_players = by_player(section.players, players, "conduct.players")
    found = {player: _attack(options, f"conduct.players.{player}") for player, options in named_players.items()}
    if (section.share > 0) != bool(section.behaviour):
        raise ExperimentError(
            f"conduct.share is {section.share:g} and conduct.behaviour {section.behaviour or 'missing'}; give both, "
            "such as share: 0.2 and behaviour: {kind: poisoner}, or neither"
        )
    if section.behaviour:
        attack = _attack(section.behaviour, "conduct.behaviour")
        others = [player for player in players if player not in found]
        count = min(round(section.share * len(players)), len(others))
        chosen = np.random.default_rng(section.seed).permutation(len(others))[:count]
        found |= {others[k]: attack for k in sorted(chosen)}
    return found


def _attack(settings: Mapping[str, Any], key: str) -> Attack:
    if "kind" not in settings:
        raise ExperimentError(f"{key} has no kind; give one, such as kind: poisoner")
    make = named("attack", str(settings["kind"]), ATTACKS)
    return _made(make, {name: value for name, value in settings.items() if name != "kind"}, key)


def _defence(section: OneDefenceSection | DefenceSection, key: str) -> Defence | Callable[..., Any] | None:
    if section.kind is not None:
        if ":" not in section.kind:
            raise ExperimentError(f"{key}.kind is {section.kind!r}, expected a defence of your own, my_module:Name")
        none_of_ours: dict[str, Callable[..., Any]] = {}
        return partial(named("defence", section.kind, none_of_ours), **section.options)
    if section.screen is None and section.trust is None and section.clip is None:
        return None
    return Defence(
        screen=None if section.screen is None else _made(Screen, section.screen, f"{key}.screen"),
        trust=None if section.trust is None else _made(Trust, section.trust, f"{key}.trust"),
        clip=section.clip,
        rows=section.rows,
    )


def _verifiers(experiment: Experiment, players: Sequence[Hashable]) -> dict[Hashable, Verifier | None]:
    """The verifier of each player; a judge is trained only if one is asked for."""
    section = experiment.verifier
    own = by_player(section.players, players, "verifier.players")
    made = {key: _verifier(experiment, one, f"verifier.players.{key}") for key, one in own.items()}
    common = None if len(made) == len(players) else _verifier(experiment, section, "verifier")
    return {player: made.get(player, common) for player in players}


def _verifier(experiment: Experiment, section: OneVerifierSection, key: str) -> Verifier | None:
    if section.kind is None:
        require_unused(f"no {key}.kind", section, ("options", "keep", "least"))
        return None
    if section.kind == "judge":
        require_unused("a judge", section, ("options",))
        if experiment.data.where == "players":
            raise ExperimentError(
                f"{key}.kind is judge, which learns from all real rows, but with data.where=players the laboratory has "
                "none; take another kind, or set data.where=driver"
            )
        dataset = rows_to_deal(experiment)  # not those for tests
        score: Any = ByJudge(*judge_of(dataset), dataset.label)
    else:
        make = named("verifier", section.kind, SCORES)
        made_first = isinstance(make, type)  # a class, whose instances score; a function scores itself
        score = _made(make, section.options, f"{key}.options") if made_first else partial(make, **section.options)
    return Verifier(score, section.keep, section.least)


def _made(make: Callable[..., T], options: Mapping[str, Any], key: str) -> T:
    """Calls `make` with the options under a key of the experiment; errors name that key."""
    for name in options:
        require_name(f"option of {key}", name, signature(make).parameters)
    try:
        return make(**options)
    except TypeError as error:
        raise ExperimentError(f"{key} has options that cannot be used: {error}") from error


# --- budgets of privacy ----------------------------------------------------------------------------------------------


def budgets_of(experiment: Experiment, players: Sequence[Hashable]) -> dict[Hashable, Privacy | None]:
    """The budget of each player, None for an infinite ε; each player, and each seed, has its own noise."""
    own = by_player(experiment.privacy.players, players, "privacy.players")
    found: dict[Hashable, Privacy | None] = {}
    for k, player in enumerate(players):
        settings = own.get(player, experiment.privacy).model_dump(exclude={"players"})
        private = settings["epsilon"] < float("inf")
        found[player] = Privacy(**settings, seed=_noise_seed(experiment.seed, k)) if private else None
    if any(found.values()):
        require_budgets(experiment)
    return found


def with_new_noise(specs: Mapping[Any, PlayerSpec], seed: int) -> dict[Any, PlayerSpec]:
    """The same budgets with noise of other seeds; specifications without a budget as they are."""
    return {
        player: spec
        if spec.privacy is None
        else replace(spec, privacy=replace(spec.privacy, seed=_noise_seed(seed, k)))
        for k, (player, spec) in enumerate(specs.items())
    }


def _noise_seed(seed: int, position: int) -> int:
    return int(np.random.SeedSequence(seed, spawn_key=(_NOISE, position)).generate_state(1, np.uint64)[0])


def private_learning(
    experiment: Experiment, players: Sequence[Hashable], rows: Mapping[int, int]
) -> dict[int, dict[str, Any]]:
    """The arguments `privacy` and `plan` of the networks of players with rows and a finite ε, by position.

    The plan is to learn once from the private rows alone, then `play.moves` times. A run may turn out otherwise:
    players move more or less often than on average, or their α change. The budget is kept then too; the plan decides
    the noise alone.

    Arguments:
        rows: the number of private rows of those that are wanted, by position.
    """
    of_players = budgets_of(experiment, players)
    budgets = {k: budget for k, count in rows.items() if count and (budget := of_players[players[k]]) is not None}
    if not budgets:
        return {}
    sizes: dict[Hashable, int] = dict.fromkeys(players, 1)  # how α is shared among neighbours leaves α_ii as it is
    graph = graph_with_alpha(bare_graph(experiment.topology), experiment.alpha, sizes)
    weights = dict(zip(graph, self_weights(graph), strict=True))
    found = {}
    for k, budget in budgets.items():
        first = [(1.0, 1)] if experiment.model.start != "reference" else []
        weight = float(weights[players[k]]) if experiment.play.exchange == "data" else 1.0
        later = [(weight, experiment.play.moves)] if weight > 0 else []
        found[k] = {"privacy": budget, "plan": PrivacyPlan(rows[k], tuple(first + later) or ((1.0, 1),))}
    return found


# --- canaries --------------------------------------------------------------------------------------------------------

DECOYS = 5000
"""Rows of the law of canaries that are not planted, a player: enough to tell 0.1 % of false positives and its doubt."""


def plant_canaries(
    experiment: Experiment, players: Sequence[Hashable], specs: Mapping[Hashable, PlayerSpec]
) -> dict[Hashable, PlayerSpec]:
    """The players' specifications, each with `audit.canaries` rows more at the end of its private rows.

    Each value of a canary is that of one of the player's own rows, drawn anew for every value: its columns look like
    the player's, its rows like no other's.
    """
    count = experiment.audit.canaries
    if count == 0:
        return dict(specs)
    planted = {}
    order = {player: index for index, player in enumerate(players)}
    for player, spec in specs.items():
        if len(spec.parts) != 1 or spec.summary is not None:
            raise ExperimentError(
                f"audit.canaries is {count}, but the rows of player {player} come in {len(spec.parts)} batches, "
                "expected one; set audit.canaries=0"
            )
        own = spec.parts[0]
        made = _shuffled(own, count, spawned_rng(experiment, _CANARIES, order[player], 0))
        planted[player] = replace(spec, data=Batch.concatenate([own, made]))
    return planted


def canaries_of(experiment: Experiment, spec: PlayerSpec, index: int) -> tuple[Batch, Batch, Batch]:
    """A player's own rows, the canaries planted among them, and `DECOYS` rows of the same law that were not.

    Arguments:
        experiment: with `audit.canaries` above 0.
        spec: as `plant_canaries` gives it.
        index: position of the player in the graph's order.
    """
    rows, count = spec.parts[0], experiment.audit.canaries
    own, planted = rows.select(slice(-count)), rows.select(slice(-count, None))
    return own, planted, _shuffled(own, DECOYS, spawned_rng(experiment, _CANARIES, index, 1))


def _shuffled(own: Batch, n: int, rng: np.random.Generator) -> Batch:
    """n rows whose every single value is that of a row of `own` drawn for it."""
    arrays: dict[str, Any] = {}
    for variable in own.space:
        flat = own[variable.name].reshape(len(own), -1)
        drawn = np.take_along_axis(flat, rng.integers(len(own), size=(n, flat.shape[1])), axis=0)
        arrays[variable.name] = drawn.reshape(n, *variable.shape)
    return own.space.batch(arrays)
