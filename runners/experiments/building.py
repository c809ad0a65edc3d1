"""Fills in the defaults of an experiment, and builds its game and its engine."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Literal, NamedTuple, cast

import numpy as np

from ...agents.garbage import allocating_in_bulk
from ...agents.parts import require_parts
from ...games import FleetGame, Game, PlayerSpec
from ...games.data.pipeline import PreparedData
from ...games.data.sources.parsed import parsing_once
from ...games.data.streams import Purpose, spawned_rng
from ...games.fleet.game import as_arrays, synthetic_fleet
from ...games.fleet.graphs import ARRAY_GRAPHS, array_graph
from ...games.fleet.prediction import FleetSchedule
from ...games.game import ROWS_OF, site_titles
from ...games.specs.lean import with_release
from ...topology import named
from ...topology._support.ignored import collecting_ignored
from ...topology._support.values.mappings import without
from ..engines.base import BaseEngine
from ..engines.cluster.deployment import Deployment
from ..engines.cluster.engine import Cluster
from ..engines.fleet.engine import Fleet
from ..engines.fleet.simulation import require_listeners
from ..engines.functions import ENGINES
from ..engines.local.engine import Rounds, Virtual
from ..engines.observation import require_whole
from ..engines.registry import engine_of
from ..network.settings import edges_of
from ..storage.releases import read_releases
from .capabilities import simulates_time
from .conditions import require_effect, require_game, require_play, review_settings
from .derived.choice import derive_settings
from .derived.notice import tell_caller
from .derived.settings import DerivedSettings
from .derived.training_time import final_training_time
from .experiment import Experiment, ExperimentError, inputs_of, known_sites, left_out, releases_folder, with_all_given
from .players import specs_and_data
from .remote_rows import SpecReader, forget_specs, read_summaries, spec_sources
from .sections.changes.building import build_changes
from .sections.data.entries import selects_categories
from .sections.data.family_rows import family_of_synthetic
from .sections.data.players import names_in
from .sections.data.task import target_notice
from .sections.network.building import build_network
from .sections.network.timeline import Timeline
from .sections.privacy.selection import with_chosen_categories
from .sections.topology.graph import data_inputs, topology_graph, weighted_graph
from .sections.topology.keys import TUNED
from .sections.topology.overlays import designed_graph
from .tuned_weights import require_tunable, with_tuned_weights


class Built(NamedTuple):
    """The game of an experiment.

    Arguments:
        data: its data, or None if that is synthetic or was read in other processes.
        derived: the values that were chosen for the keys that were left out.
        experiment: the experiment as it is played, with these values.
    """

    game: Game | FleetGame
    data: PreparedData | None
    derived: DerivedSettings
    experiment: Experiment


def build_game(experiment: Experiment) -> Game | FleetGame:
    """Builds the game of an experiment, with derived values for the settings that it leaves out.

    The random streams for the data and the split are spawned from the experiment's seed, and are independent of those
    used in play. The derived settings are logged as a warning, once per process.

    Raises:
        ExperimentError: a setting has no effect, the data has findings, or `data.where` is `players`.
        ValueError: `topology` or `games` rejects a setting, and the message gives the reason.
    """
    with collecting_ignored() as of_models:
        game, prepared, derived, _ = game_and_data(experiment)
    require_effect({**review_settings(experiment), **of_models})
    if prepared is not None:
        tell_caller(target_notice(prepared.preprocessors))
    of_play = without(derived.play, "moves", "measure", "every")  # The caller chooses these.
    tell_caller(replace(derived, sections={**derived.sections, ("play",): of_play}).notes())
    return game


@allocating_in_bulk()
def game_and_data(experiment: Experiment, read: SpecReader | None = None) -> Built:
    """Builds the game of an experiment. Runs, trials, forecasts and `build_game` all get their games here.

    Arguments:
        read: reads the data in other processes, for `data.where: players`; see `reading`.

    Raises:
        PrivacyError: the experiment is that of a run with secret noise, whose releases cannot be read.
    """
    require_game(experiment)
    if experiment.alpha.scheme == TUNED:  # before a budget is spent
        require_tunable(experiment, "alpha.scheme=tuned")
    if experiment.topology.generator in ARRAY_GRAPHS:
        return Built(_array_game(experiment), None, DerivedSettings(), with_all_given(experiment))
    with inputs_of(experiment).naming_places(), parsing_once():
        graph = topology_graph(experiment)
        privacy = experiment.privacy
        folder = releases_folder(experiment)
        data = None
        draws_later = False
        if experiment.data.where == "driver":
            if selects_categories(experiment):  # The run must store the choice, which cannot be drawn again.
                experiment = with_chosen_categories(experiment, list(graph), range(len(graph)))
            specs, data = specs_and_data(experiment, list(graph), range(len(graph)), checks=True)
        elif read is None:
            raise ExperimentError("data.where is 'players', so the rows are not read here; set data.where=driver")
        else:
            # The recipe derives options, and a secret release must be drawn once, by the model that is played.
            draws_later = privacy.uses_recipe and privacy.secret and folder is None and bool(left_out(experiment))
            experiment, specs = read_summaries(experiment, read, may_draw=not draws_later)
        if folder is not None:
            specs |= {player: with_release(specs[player], one) for player, one in read_releases(folder, specs).items()}
        graph = graph_of_players(experiment, graph, specs)
        derived = derive_settings(experiment, graph, specs)
        if draws_later:
            return game_and_data(derived.applied_to(experiment), read)._replace(derived=derived)
        game = game_with(derived, experiment, graph, specs)
        experiment = derived.applied_to(experiment)
        return Built(with_final_weights(experiment, game), data, derived, experiment)


def with_final_weights(experiment: Experiment, game: Game) -> Game:
    """Returns the game of an experiment, with tuned weights if `alpha.scheme` asks for them."""
    if experiment.alpha.scheme != TUNED:
        return game
    return with_tuned_weights(experiment, game, build_engine(experiment, game), remote_deployment(experiment))


def game_with(derived: DerivedSettings, experiment: Experiment, graph: Any, specs: Mapping[Any, PlayerSpec]) -> Game:
    """Returns the game of an experiment's players on a weighted graph, with these derived settings."""
    return Game(graph, derived.applied_to_players(experiment, specs), anchored=experiment.alpha.anchored)


def build_engine(experiment: Experiment, game: Game | FleetGame, timeline: Timeline | None = None) -> BaseEngine:
    """Builds the engine of an experiment, and raises the errors that it would raise when it starts the game."""
    settings = experiment.play
    named("runner", settings.runner, ENGINES)  # An unknown name is reported before any setting that depends on it.
    require_play(experiment, game)
    if settings.runner == "fleet":
        return _build_fleet(experiment, game)
    assert isinstance(game, Game)  # `require_game` has refused a game of arrays on every other engine.
    require_parts(game)
    if settings.runner == "rounds":
        require_whole(every=settings.every or 1)
        return Rounds(int(settings.every or 1), settings.workers or 1)
    if settings.runner == "virtual":
        return _build_virtual(experiment, game, timeline)
    if settings.runner == "ray":
        return _build_cluster(experiment, game, timeline)
    return engine_of(settings.runner, {} if settings.every is None else {"every": settings.every})


def _build_virtual(experiment: Experiment, game: Game, timeline: Timeline | None) -> Virtual:
    settings = experiment.play
    every = settings.every or 1.0
    if settings.mode != "asynchronous":
        require_whole(every=every)
    network = build_network(experiment, game.players, timeline)
    unit = network.compute.average
    changes = build_changes(experiment, game, settings.moves * unit, timeline, unit=unit)
    network.require_players(game.players, edges_of(game, changes))
    for role, duration in network.durations():
        duration.load(role)
    deadline = None if settings.mode == "asynchronous" else settings.deadline  # Other trials of a study may use it.
    return Virtual(network, changes, every, settings.mode, deadline, time_limit=_end_of_play(experiment, game))


def _end_of_play(experiment: Experiment, game: Game) -> float | None:
    """Returns the time at which play must end, so that the final training of personal networks fits the time limit."""
    limit = experiment.play.time_limit
    if limit is None:
        return None
    training = final_training_time(experiment, game.specs)
    if training >= limit:
        raise ExperimentError(
            f"play.time_limit is {limit:g}, but the final training of the personal networks takes {training:g}; raise "
            "the limit, or lower model.personal.options.steps"
        )
    return limit - training


def _build_cluster(experiment: Experiment, game: Game, timeline: Timeline | None) -> Cluster:
    settings = experiment.play
    if simulates_time(experiment):
        return Cluster(
            deployment_of(experiment), clock="simulated", **_build_virtual(experiment, game, timeline).options
        )
    if settings.mode == "synchronous":
        require_whole(every=settings.every or 1)
    deployment = deployment_of(experiment)
    changes = build_changes(experiment, game, float(settings.moves), timeline)
    return Cluster(deployment, settings.mode, changes, settings.every)


def deployment_of(experiment: Experiment) -> Deployment:
    """Returns the `Deployment` of an experiment on Ray. The run directory adds the storage settings later."""
    settings = without(dict(experiment.cluster), "metrics")
    settings |= {key: getattr(experiment.play, key) for key in ("workers", "rate", "patience", "checkpoint_seconds")}
    # Until a shared data set has been read elsewhere, its sites are unknown, and no player needs a place.
    awaits_sites = (
        experiment.data.where == "players" and not experiment.data.players and known_sites(experiment) is None
    )
    for key in ("nodes", "players"):
        if settings[key] and not awaits_sites:
            own = names_in(experiment, topology_graph(experiment)).by_player(settings[key], f"cluster.{key}")
            settings[key] = {str(player): value for player, value in own.items()}
    if experiment.data.where == "players":
        settings |= {"source": spec_sources(experiment), "settled": forget_specs}
    return Deployment(**settings)


def remote_deployment(experiment: Experiment) -> Deployment | None:
    """Returns the deployment on whose nodes the private rows are read, or None if this process reads them."""
    return None if experiment.data.where == "driver" else deployment_of(experiment)


def _build_fleet(experiment: Experiment, game: Game | FleetGame) -> Fleet:
    play = experiment.play
    network = experiment.network
    clock: Literal["rounds", "poisson"] = "rounds" if play.mode == "synchronous" else "poisson"
    delay = network.latency.mean / network.compute.mean  # in moves
    gossip = experiment.gossip
    schedule = FleetSchedule(clock, gossip.fresh, delay, network.loss, gossip.fan_out, read_at=network.read_at)
    require_listeners(game if isinstance(game, FleetGame) else as_arrays(game), schedule)
    return Fleet(schedule, play.every or 1.0, play.precision, play.workers)


def graph_of_players(experiment: Experiment, graph: Any, specs: Mapping[Any, PlayerSpec]) -> Any:
    """Returns the weighted graph of an experiment, given its `topology_graph` and its players."""
    sizes = {player: spec.rows for player, spec in specs.items()}
    graph = designed_graph(experiment, specs) if data_inputs(experiment.topology) else graph.copy()
    titles = site_titles({player: spec.owner for player, spec in specs.items()})
    for player, title in zip(specs, titles.values(), strict=True):
        if title != str(player):
            graph.nodes[player][ROWS_OF] = title
    return weighted_graph(experiment, graph, sizes)


def _array_game(experiment: Experiment) -> FleetGame:
    """Builds a `FleetGame` directly from arrays, without creating player objects or private rows."""
    play, model, data, alpha = experiment.play, experiment.model, experiment.data, experiment.alpha
    graph_rng = np.random.default_rng(experiment.topology.seed)
    shares = array_graph(experiment.topology.generator or "", graph_rng, **experiment.topology.arguments)
    return synthetic_fleet(
        family_of_synthetic(experiment),
        shares,
        spawned_rng(experiment.seed, Purpose.SYNTHETIC),
        self_weight=cast("float", alpha.self_weight),  # see `require_game`
        samples=play.samples,
        rows=max(1, round(data.rows * (1 - data.holdout_share))),
        spread=data.spread,
        smoothing=model.smoothing,
        step_size=model.step.size,
        horizon=model.step.horizon,
        start=model.start,
        stratified=experiment.gossip.sampling == "stratified",
        encoding=experiment.gossip.encoding,
    )
