"""The construction of the game of an experiment."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, cast

import numpy as np

from ...agents.garbage import allocating_in_bulk
from ...games import FleetGame, Game, PlayerSpec
from ...games.data.pipeline import PreparedData
from ...games.data.readers.parsed_files import parsing_once
from ...games.data.streams import Purpose, spawned_rng
from ...games.fleet.game import synthetic_fleet
from ...games.fleet.graphs import ARRAY_GRAPHS, array_graph
from ...games.game import ROWS_OF
from ...games.specs.lean import with_release
from ...topology._support.ignored import collecting_ignored
from ..storage.releases import read_releases
from .conditions import require_effect, require_game, review_settings
from .derived.choice import DerivedSettings, derive_settings
from .derived.notice import tell_caller
from .experiment import Experiment, ExperimentError, inputs_of, releases_folder
from .players import specs_and_data
from .sections.data.family_rows import family_of_synthetic
from .sections.data.loading import require_no_findings
from .sections.data.players import model_entries
from .sections.data.task import target_notice
from .sections.player_names import reporting_ambiguities
from .sections.topology.graph import data_inputs, topology_graph, weighted_graph
from .sections.topology.overlays import designed_graph


def build_game(experiment: Experiment) -> Game | FleetGame:
    """Builds the game of an experiment, with derived values for the settings that it leaves out.

    The random streams for the data and the split are spawned from the experiment's seed, and are independent of those
    used in play. The derived settings are logged as a warning, once per process.

    Raises:
        ExperimentError: a setting has no effect, the data has findings, or `data.where` is `players`; see
            `build_lean_game`.
        ValueError: `topology` or `games` rejects a setting, and the message gives the reason.
    """
    with reporting_ambiguities(), collecting_ignored() as of_models:
        game, prepared, derived = game_and_data(experiment)
    require_no_findings(experiment, prepared)
    require_effect({**review_settings(experiment), **of_models})
    if prepared is not None:
        tell_caller(target_notice(prepared.preprocessors))
    of_game = {key: value for key, value in derived.play.items() if key == "samples"}  # The caller chooses the rest.
    tell_caller(replace(derived, play=of_game).notes())
    return game


@allocating_in_bulk()
def game_and_data(experiment: Experiment) -> tuple[Game | FleetGame, PreparedData | None, DerivedSettings]:
    """Builds the game of an experiment as `build_game` does, and also returns the data that was loaded for it.

    The result is the game, its data unless that is synthetic, and the settings that were derived.
    """
    if experiment.data.where == "players":
        raise ExperimentError(
            "data.where is 'players', so the rows are not read here; call build_lean_game, or set data.where=driver"
        )
    require_game(experiment)
    if experiment.topology.generator in ARRAY_GRAPHS:
        return _array_game(experiment), None, DerivedSettings()
    with inputs_of(experiment).naming_places(), parsing_once():
        graph = topology_graph(experiment)
        specs, prepared = specs_and_data(experiment, list(graph), range(len(graph)))
        game, derived = derived_game(experiment, graph, specs)
        return game, prepared, derived


def derived_game(experiment: Experiment, graph: Any, specs: Mapping[Any, PlayerSpec]) -> tuple[Game, DerivedSettings]:
    """Builds a game as `game_of` does, but derives the settings that the experiment leaves out, and returns both."""
    specs = _with_stored_releases(experiment, specs)
    graph = _final_graph(experiment, graph, specs)
    derived = derive_settings(experiment, graph, specs)
    entries = model_entries(experiment, specs)
    specs = {
        player: derived.applied_to_player(experiment, player, spec, entries.get(player, {}))
        for player, spec in specs.items()
    }
    return Game(graph, specs, anchored=experiment.alpha.anchored), derived


def game_of(experiment: Experiment, graph: Any, specs: Mapping[Any, PlayerSpec]) -> Game:
    """Builds the game of an experiment from the players' specifications and a graph that has no weights yet.

    Raises:
        PrivacyError: the experiment is that of a run with secret noise, whose releases cannot be read.
    """
    specs = _with_stored_releases(experiment, specs)
    return Game(_final_graph(experiment, graph, specs), specs, anchored=experiment.alpha.anchored)


def _with_stored_releases(experiment: Experiment, specs: Mapping[Any, PlayerSpec]) -> Mapping[Any, PlayerSpec]:
    folder = releases_folder(experiment)
    if folder is None:
        return specs
    stored = read_releases(folder, specs)
    return {player: with_release(spec, stored[player]) if player in stored else spec for player, spec in specs.items()}


def _final_graph(experiment: Experiment, graph: Any, specs: Mapping[Any, PlayerSpec]) -> Any:
    sizes = {player: spec.rows for player, spec in specs.items()}
    graph = designed_graph(experiment, specs) if data_inputs(experiment.topology) else graph.copy()
    for player, spec in specs.items():
        if spec.owner is not None and spec.owner != str(player):
            graph.nodes[player][ROWS_OF] = spec.owner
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
