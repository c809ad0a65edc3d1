"""From an experiment to its game: each player's model, rows, attack, defence, privacy budget and canaries.

With `data.where: players` rows are read where the players run, and the process that starts the game holds none.

`players` are all nodes of the graph, in its order. `wanted` has the positions of those that are needed, ascending.
"""

from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from inspect import signature
from threading import Lock
from typing import Any, TypeAlias, TypeVar, cast

import numpy as np
from numpy.typing import NDArray

from ...agents import GenerativeModel, HasClasses, Source
from ...agents.models.accounting import PrivacyPlan
from ...games import Batch, Dataset, Defence, FleetGame, Game, PlayerSpec, Privacy
from ...games.adversaries import ATTACKS, SCORES, Attack, ByJudge, Screen, Trust, Verifier
from ...games.data.registry import DATA_SETS
from ...games.data.schema import Schema
from ...games.fleet.game import ARRAY_GRAPHS, array_graph, synthetic_fleet
from ...games.game import ROWS_OF
from ...games.player_spec import ModelFactory, class_histogram, without_rows
from ...games.privacy import PrivacyError
from ...topology import named, require_name, self_weights
from ...topology.graph import first_names
from ...topology.old_names import takes_old
from .data import Part, Purpose, groups_of, parts_of, rows_to_deal, spawned_rng
from .experiment import (
    Experiment,
    ExperimentError,
    OneDefenceSection,
    OneVerifierSection,
    dump_experiment,
    parse_experiment,
)
from .graph import bare_graph, by_player, graph_with_alpha, players_named
from .models import black_box, judge_of
from .needs import require_budgets, require_game, require_unused
from .privacy_scope import exclusions
from .private_rows import PrivateRows, family_of_synthetic, family_shards, holdouts_with_gaps, pooled_rows, private_rows

T = TypeVar("T")


def build_game(experiment: Experiment) -> Game | FleetGame:
    """The game of an experiment.

    Random numbers for data and split are spawned from the experiment's seed, apart from those of play.

    Raises:
        ExperimentError: `data.where` is `players`: see `build_lean_game`.
        ValueError: one of the errors of `topology` and `games`, which say what is wrong.
    """
    if experiment.data.where == "players":
        raise ExperimentError(
            "data.where is 'players', so that rows are not read here; call build_lean_game, or set data.where=driver"
        )
    require_game(experiment)
    if experiment.topology.generator in ARRAY_GRAPHS:
        return _array_game(experiment)
    graph = bare_graph(experiment.topology)
    return _game_of(experiment, graph, player_specs(experiment, list(graph)))


def _game_of(experiment: Experiment, graph: Any, specs: Mapping[Any, PlayerSpec]) -> Game:
    """The game of an experiment, from its bare graph and the players' specifications."""
    sizes = {player: spec.rows for player, spec in specs.items()}
    graph = graph.copy()
    for player, spec in specs.items():
        if spec.owner is not None and spec.owner != str(player):
            graph.nodes[player][ROWS_OF] = spec.owner
    return Game(graph_with_alpha(graph, experiment.alpha, sizes), specs, anchored=experiment.alpha.anchored)


def _array_game(experiment: Experiment) -> FleetGame:
    """A game without an object for any player; the rows of the private data are not made either."""
    play, model, data, alpha = experiment.play, experiment.model, experiment.data, experiment.alpha
    graph_rng = np.random.default_rng(experiment.topology.seed)
    shares = array_graph(experiment.topology.generator or "", graph_rng, **experiment.topology.arguments)
    return synthetic_fleet(
        family_of_synthetic(experiment),
        shares,
        spawned_rng(experiment, Purpose.SYNTHETIC),
        self_weight=cast("float", alpha.self_weight),  # see `require_game`
        samples=play.samples,
        rows=max(1, round(data.rows * (1 - data.holdout))),
        spread=data.spread,
        smoothing=model.smoothing,
        step_size=model.step.size,
        horizon=model.step.horizon,
        start=model.start,
    )


# --- the players -----------------------------------------------------------------------------------------------------


def player_specs(
    experiment: Experiment, players: Sequence[Hashable], wanted: Sequence[int] | None = None
) -> dict[Hashable, PlayerSpec]:
    """The specification of each wanted player, by default of all, with its rows and canaries.

    The same specification comes out whether others are wanted too or not.

    Raises:
        ValueError: one of the errors of `games` and of the models, which say what is wrong.
    """
    budgets = budgets_of(experiment, players)
    make = _black_box_specs if experiment.model.family is None else _family_specs
    specs = make(experiment, players, range(len(players)) if wanted is None else wanted)
    attacks = _attacks(experiment, players)
    verifiers = _verifiers(experiment, players)
    defences = _defences(experiment, players)
    commons = players_named(experiment.commons, players, "commons")
    for player, spec in specs.items():
        budget = None if player in commons else budgets.get(player)
        specs[player] = replace(
            spec,
            start="reference" if experiment.model.start == "reference" else "data",
            samples=experiment.play.samples,
            gossip=experiment.gossip,
            stream=experiment.data.stream if spec.rows else None,
            conduct=attacks.get(player),
            defence=defences[player],
            verifier=verifiers[player],
            privacy=budget and replace(budget, exclusions=exclusions(experiment, spec)),
        )
        if player in commons:
            specs[player] = replace(
                specs[player], commons=True, smoothing=0.0, holdout=None, holdout_with_gaps=(), verifier=None
            )
    if experiment.data.stream is not None and experiment.data.stream.shared:
        parts = [part for spec in specs.values() for part in spec.parts]
        all_rows = Batch.concatenate(parts) if len({part.space for part in parts}) == 1 else tuple(parts)
        specs = {player: replace(spec, data=all_rows) if spec.parts else spec for player, spec in specs.items()}
    return plant_canaries(experiment, players, specs)


def _family_specs(experiment: Experiment, players: Sequence[Hashable], wanted: Sequence[int]) -> dict[Any, PlayerSpec]:
    """Players of exponential families."""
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
        for k, (family, shard) in family_shards(experiment, players, wanted).items()
    }


def _black_box_specs(
    experiment: Experiment, players: Sequence[Hashable], wanted: Sequence[int]
) -> dict[Any, PlayerSpec]:
    """Players of black boxes, each with its rows over the variables that model and data share."""
    parts = parts_of(experiment, players, wanted)
    datasets = {k: part.dataset for k, part in parts.items()}
    factories = model_factories(experiment, players, datasets)
    try:
        spaces = [factory.traits.space for factory in factories]
    except (TypeError, AttributeError, KeyError, RuntimeError) as error:
        raise ExperimentError(f"an option of the model has a value that it cannot have: {error}") from None
    rows = private_rows(experiment, players, parts, spaces)
    data = [train for train, _ in rows]
    with_gaps = holdouts_with_gaps(experiment, players, parts, [holdout for _, holdout in rows])
    sizes = [sum(map(len, own)) if isinstance(own, tuple) else len(own) for own in data]
    if private := private_learning(experiment, players, dict(zip(wanted, sizes, strict=True))):
        # Made a second time: a privacy plan needs the number of rows, which depends on the model's variables.
        factories = model_factories(experiment, players, datasets, private)
    shares = _class_shares(list(parts.values()), pooled=experiment.data.pool)
    if experiment.data.distil:
        data = list(_distilled(experiment, players, datasets, data))
    if experiment.data.pool:
        data = list(pooled_rows(spaces, data))
    return {
        players[k]: PlayerSpec(
            model=model,
            data=own,
            holdout=holdout,
            holdout_with_gaps=with_gaps[k],
            class_shares=share,
            label=part.dataset.label,
            columns=part.shard.columns,
            owner=part.shard.owner,
        )
        for (k, part), model, own, (_, holdout), share in zip(parts.items(), factories, data, rows, shares, strict=True)
    }


def _class_shares(parts: Sequence[Part], *, pooled: bool) -> list[NDArray[np.float64] | None]:
    """The class shares of each player's rows, or if `pooled` of all rows together; None if rows have no class."""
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
    factories = []
    for k, dataset in datasets.items():
        own = overrides.get(players[k], {})
        if not isinstance(own.get("options", {}), dict):
            raise ExperimentError(f"model.players.{players[k]}.options is {own['options']!r}, expected options by name")
        seed = int(np.random.SeedSequence(experiment.seed, spawn_key=(Purpose.WEIGHTS, k)).generate_state(1)[0])
        kind = own.get("kind", model.kind)
        options = {**(model.options if kind == model.kind else {}), **own.get("options", {}), **changes}
        try:
            factories.append(black_box(kind, options, dataset, seed, private=(private or {}).get(k)))
        except PrivacyError as error:
            raise PrivacyError(f"player {players[k]}: {error}") from None
    return factories


def _distilled(
    experiment: Experiment, players: Sequence[Hashable], datasets: Mapping[int, Dataset], data: Sequence[PrivateRows]
) -> list[Batch]:
    """Each player's rows, and a copy of them labelled by each other player's classifier.

    The classifiers learn from their owner's rows alone, for as many calls as a player moves. They are the laboratory's:
    no player of the game could show its rows to another, or hand its classifier out.

    Source: Hinton, Vinyals & Dean, *Distilling the Knowledge in a Neural Network*, 2015, with hard labels.
    """
    label = next(iter(datasets.values())).label
    whole = [rows for rows in data if isinstance(rows, Batch)]
    if label is None or any(label not in rows.space for rows in whole):
        raise ExperimentError("data.distil needs models with a label; set model.options.label")
    factories = model_factories(experiment, players, datasets, learns="classifier", generator=None)
    teachers = []
    for k, (factory, rows) in enumerate(zip(factories, whole, strict=True)):
        teacher: GenerativeModel = factory()
        if not isinstance(teacher, HasClasses):
            raise ExperimentError(
                f"data.distil needs models that tell classes, which that of player {players[k]} does not"
            )
        rng = spawned_rng(experiment, Purpose.TEACHING, k)
        for _ in range(experiment.play.moves):
            teacher.learn([Source(rows, 1.0, own=True)], rng)
        teachers.append(cast("HasClasses", teacher))
    distilled = []
    for k, rows in enumerate(whole):
        labels = [t.class_probabilities(rows).argmax(1) for j, t in enumerate(teachers) if j != k]
        copies = [rows.space.batch({**rows.arrays, label: classes}) for classes in labels]
        distilled.append(Batch.concatenate([rows, *copies]))
    return distilled


# --- attacks, defences and verifiers ---------------------------------------------------------------------------------


def _attacks(experiment: Experiment, players: Sequence[Hashable]) -> dict[Hashable, Attack]:
    section = experiment.conduct
    named_players = by_player(section.players, players, "conduct.players")
    attacks = {player: _attack(options, f"conduct.players.{player}") for player, options in named_players.items()}
    if section.behaviour:
        attack = _attack(section.behaviour, "conduct.behaviour")
        others = [player for player in players if player not in attacks]
        count = min(round(section.share * len(players)), len(others))
        chosen = np.random.default_rng(section.seed).permutation(len(others))[:count]
        attacks |= {others[k]: attack for k in sorted(chosen)}
    return attacks


def _attack(settings: Mapping[str, Any], key: str) -> Attack:
    if "kind" not in settings:
        raise ExperimentError(f"{key} has no kind; give one, such as kind: poisoner")
    make = named("attack", str(settings["kind"]), ATTACKS)
    return _build(make, {name: value for name, value in settings.items() if name != "kind"}, key)


def _defences(experiment: Experiment, players: Sequence[Hashable]) -> dict[Hashable, Any]:
    own = by_player(experiment.defence.players, players, "defence.players")
    defences = dict.fromkeys(players, _defence(experiment.defence, "defence"))
    return defences | {player: _defence(section, f"defence.players.{player}") for player, section in own.items()}


def _defence(section: OneDefenceSection, key: str) -> Defence | Callable[..., Any] | None:
    if section.kind is not None:
        if ":" not in section.kind:
            raise ExperimentError(f"{key}.kind is {section.kind!r}, expected a defence of your own, my_module:Name")
        none_of_ours: dict[str, Callable[..., Any]] = {}
        return partial(named("defence", section.kind, none_of_ours), **section.options)
    if section.screen is None and section.trust is None and section.clip is None:
        return None
    return Defence(
        screen=None if section.screen is None else _build(Screen, section.screen, f"{key}.screen"),
        trust=None if section.trust is None else _build(Trust, section.trust, f"{key}.trust"),
        clip=section.clip,
        rows=section.rows,
    )


def _verifiers(experiment: Experiment, players: Sequence[Hashable]) -> dict[Hashable, Verifier | None]:
    own = by_player(experiment.verifier.players, players, "verifier.players")
    verifiers = {player: _verifier(experiment, own[player], f"verifier.players.{player}") for player in own}
    if len(verifiers) == len(players):  # the default may train a judge, which no player needs
        return verifiers
    return dict.fromkeys(players, _verifier(experiment, experiment.verifier, "verifier")) | verifiers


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
        is_class = isinstance(make, type)  # its instances score; a function scores itself
        score = _build(make, section.options, f"{key}.options") if is_class else partial(make, **section.options)
    return Verifier(score, section.keep, section.least)


def _build(make: Callable[..., T], options: Mapping[str, Any], key: str) -> T:
    """Calls `make` with the options under a key of the experiment; errors name that key."""
    for name in options:
        require_name(f"option of {key}", name, signature(make).parameters)
    try:
        return make(**options)
    except TypeError as error:
        raise ExperimentError(f"{key} has options that cannot be used: {error}") from error


# --- budgets of privacy ----------------------------------------------------------------------------------------------


def budgets_of(experiment: Experiment, players: Sequence[Hashable]) -> dict[Hashable, Privacy]:
    """The budgets of the players with a finite ε; each player, and each seed, has its own noise."""
    sections = by_player(experiment.privacy.players, players, "privacy.players")
    budgets = {}
    for k, player in enumerate(players):
        section = sections.get(player, experiment.privacy)
        if section.epsilon < float("inf"):
            budgets[player] = Privacy(**section.model_dump(exclude={"players"}), seed=_noise_seed(experiment.seed, k))
    if budgets:
        require_budgets(experiment)
        _require_whole_rows(experiment)
    return budgets


def _require_whole_rows(experiment: Experiment) -> None:
    """Refuses declared gaps beside a family, which would otherwise play or fail depending on a single row."""
    if experiment.model.family is None or experiment.data.schema is None:
        return
    for name, declared in Schema.of(experiment.data.schema).columns.items():
        if declared.fill is None and declared.column.variable is not None and name not in experiment.data.drop:
            raise ExperimentError(
                f"data.schema allows gaps in {name!r}, and the family {experiment.model.family} needs whole rows; "
                "declare a fill in place of gaps, or take model.kind=dependency-network"
            )


def with_new_noise(specs: Mapping[Any, PlayerSpec], seed: int) -> dict[Any, PlayerSpec]:
    """The same budgets with noise of other seeds; specifications without a budget as they are."""
    renewed = dict(specs)
    for k, (player, spec) in enumerate(specs.items()):
        if spec.privacy is not None:
            renewed[player] = replace(spec, privacy=replace(spec.privacy, seed=_noise_seed(seed, k)))
    return renewed


def _noise_seed(seed: int, position: int) -> int:
    return int(np.random.SeedSequence(seed, spawn_key=(Purpose.PRIVACY, position)).generate_state(1, np.uint64)[0])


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
    budgets = budgets_of(experiment, players)
    learners = [k for k, count in rows.items() if count and players[k] in budgets]
    if not learners:
        return {}
    sizes: dict[Hashable, int] = dict.fromkeys(players, 1)  # how α is shared among neighbours leaves α_ii as it is
    graph = graph_with_alpha(bare_graph(experiment.topology), experiment.alpha, sizes)
    weights = dict(zip(graph, self_weights(graph), strict=True))
    first = [(1.0, 1)] if experiment.model.start != "reference" else []
    public_gaps = experiment.data.source in DATA_SETS  # their only gaps are those of data.observed and data.missing
    arguments = {}
    for k in learners:
        weight = float(weights[players[k]]) if experiment.play.exchange == "data" else 1.0
        calls = [*first, (weight, experiment.play.moves)] if weight > 0 else [(1.0, 1)]
        arguments[k] = {"privacy": budgets[players[k]], "plan": PrivacyPlan(rows[k], tuple(calls), public_gaps)}
    return arguments


# --- canaries --------------------------------------------------------------------------------------------------------

DECOYS = 5000
"""Canaries of each player that are not planted: enough to estimate a false-positive rate of 0.1 %, and its error."""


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
        canaries = _shuffled(own, count, spawned_rng(experiment, Purpose.CANARIES, order[player], 0))
        planted[player] = replace(spec, data=Batch.concatenate([own, canaries]))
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
    return own, planted, _shuffled(own, DECOYS, spawned_rng(experiment, Purpose.CANARIES, index, 1))


def _shuffled(own: Batch, n: int, rng: np.random.Generator) -> Batch:
    """n rows whose every single value is that of a row of `own` drawn for it."""
    arrays: dict[str, Any] = {}
    for variable in own.space:
        flat = own[variable.name].reshape(len(own), -1)
        drawn = np.take_along_axis(flat, rng.integers(len(own), size=(n, flat.shape[1])), axis=0)
        arrays[variable.name] = drawn.reshape(n, *variable.shape)
    return own.space.batch(arrays)


# --- rows that are read elsewhere ------------------------------------------------------------------------------------

SpecReader: TypeAlias = Callable[[str, list[Hashable] | None], list[PlayerSpec]]
"""Reads an experiment's data in another process: YAML text, and players or None → specifications without rows.

For None one process reads all data, and answers for all players in the order of the graph (`summaries`). Players that
are named have data sets of their own, and each is asked where its own is (`summary_here`); the answers come in their
order.
"""

_READING = Lock()


@takes_old(ask="read")
def build_lean_game(experiment: Experiment, read: SpecReader) -> Game:
    """The game of an experiment with `data.where: players`: what theory says of it is known here, its rows are not.

    Arguments:
        read: reads the data in other processes. Where `data.players` makes several data sets, each player is asked by
            name; else one process is asked for all, as it takes the whole data set to deal it out.

    Raises:
        ExperimentError: it cannot be played without rows in the process that starts the game.
        ValueError: what comes from reading, or from `games.Game`.
    """
    require_game(experiment)
    players = list(bare_graph(experiment.topology))
    several = len(groups_of(experiment, players)) > 1
    return lean_game(experiment, read(dump_experiment(experiment), players if several else None))


def lean_game(experiment: Experiment, specs: Sequence[PlayerSpec]) -> Game:
    """The game of an experiment, from specifications without rows.

    Arguments:
        specs: of all players, in the order of the graph, as `summaries` gives them.

    Raises:
        ExperimentError: there are not as many as players, or some hold rows.
        ValueError: one of the errors of `topology` and `games`.
    """
    graph = bare_graph(experiment.topology)
    if len(specs) != len(graph):
        raise ExperimentError(f"summaries of {len(specs)} players came, expected one for each of {len(graph)}")
    holding = [str(p) for p, s in zip(graph, specs, strict=True) if s.data is not None or s.holdout is not None]
    if holding:
        raise ExperimentError(f"rows of player {first_names(holding, 10)} came, expected specifications without rows")
    return _game_of(experiment, graph, dict(zip(graph, specs, strict=True)))


def answer_here(experiment_yaml: str, players: list[Hashable] | None) -> list[PlayerSpec]:
    """A `SpecReader` that reads in this process."""
    if players is None:
        return summaries(experiment_yaml)
    return [summary_here(experiment_yaml, player) for player in players]


def summaries(experiment_yaml: str) -> list[PlayerSpec]:
    """The specifications of all players without rows, in graph order. Reads all data here, and keeps none.

    Raises:
        ValueError: one of the errors of experiments, loaders, splits and models.
    """
    plan, players, _ = _read_plan(experiment_yaml)
    return [without_rows(spec) for spec in player_specs(plan, players).values()]


def summary_here(experiment_yaml: str, player: Hashable) -> PlayerSpec:
    """The specification of one player without rows. Reads its data set here, and does not keep it.

    Raises:
        ValueError: as `summaries`, or no player has this name.
    """
    return without_rows(_read_spec(experiment_yaml, player, {}))


def spec_sources(experiment: Experiment) -> Callable[[Hashable], Callable[[], PlayerSpec]]:
    """Player → the function that reads its rows where it is built, for `agents.blueprints`."""
    text = dump_experiment(experiment)
    return lambda player: partial(spec_here, text, player)


def spec_here(experiment_yaml: str, player: Hashable) -> PlayerSpec:
    """The specification of one player with its rows; identical in every process.

    Only its own data set is opened. The parts of other players that share it are cached in this process; call
    `forget_specs` when all are built. Of a data set that is one player's alone nothing is kept.

    Arguments:
        experiment_yaml: the experiment as `dump_experiment` writes it. Paths in it, that of a graph file too, hold for
            the machine where this runs.
        player: a node of the graph.

    Raises:
        ValueError: as `summaries`, or no player has this name.
    """
    with _READING:  # players of one process may be built in several threads
        return _read_spec(experiment_yaml, player, _spec_cache(experiment_yaml))


def forget_specs() -> None:
    """Clears the rows that `spec_here` has cached in this process."""
    _spec_cache.cache_clear()


@lru_cache(maxsize=1)
def _read_plan(experiment_yaml: str) -> tuple[Experiment, list[Hashable], list[list[int]]]:
    """The parsed experiment, its players, and the positions of each group that shares a data set."""
    plan = parse_experiment(experiment_yaml)
    players = list(bare_graph(plan.topology))
    return plan, players, [members for _, members in groups_of(plan, players)]


def _read_spec(experiment_yaml: str, player: Hashable, cache: dict[Hashable, PlayerSpec]) -> PlayerSpec:
    """The specification of one player. If it shares its data set, those of its whole group go into `cache`."""
    plan, players, groups = _read_plan(experiment_yaml)
    [node] = players_named([str(player)], players, "data.where")
    if node in cache:
        return cache[node]
    position = players.index(node)
    specs = player_specs(plan, players, next(members for members in groups if position in members))
    if len(specs) > 1:
        cache.update(specs)
    return specs[node]


@lru_cache(maxsize=1)
def _spec_cache(experiment_yaml: str) -> dict[Hashable, PlayerSpec]:
    """The cache of `spec_here`, for one experiment at a time."""
    return {}
