"""Connects the players of an experiment with its data: their sites, and the limits on their rows.

In this module, `players` lists all nodes of the graph in its order.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np

from .....games.data.errors import DataSpecError
from .....games.data.pipeline import prepare_data
from .....games.data.sources.parsed import parsed
from .....games.data.spec import OWN_FILES, DataSpec, PlayerData
from .....games.data.streams import Purpose, spawned_rng
from .....games.player_spec import Stream
from ...experiment import Experiment, ExperimentError, known_sites
from ..player_names import PlayerNames, sites_by_number
from .entries import entries_of, groups_of
from .keys import SizeRange
from .spec import spec_of_groups


def data_spec(experiment: Experiment, players: Sequence[Hashable]) -> DataSpec:
    """Returns the specification of an experiment's data. `players` lists the nodes of the graph in its order."""
    spec = spec_of_groups(experiment, groups_of(experiment, players))
    return replace(spec, players=_player_data(experiment, players))


def names_in(experiment: Experiment, players: Iterable[Hashable]) -> PlayerNames:
    """Returns the names by which the keys of an experiment refer to its players."""
    nodes = list(players)
    if experiment.data.source == "synthetic":
        return PlayerNames(nodes)
    # Only the numbered nodes of a user's graph get their sites in order, and not by name.
    may_clash = experiment.topology._is_own and "0" in map(str, nodes)
    return PlayerNames(
        nodes, partial(_sites, experiment, nodes), may_clash, sites_by_number(experiment.data.sites or ())
    )


def model_entries(experiment: Experiment, players: Iterable[Hashable]) -> dict[Hashable, dict[str, Any]]:
    """Returns the entries of `model.players` by node."""
    return names_in(experiment, players).by_player(experiment.model.players, "model.players")


def streams_of(experiment: Experiment, names: PlayerNames) -> dict[Hashable, Stream | None]:
    """Returns the stream of new rows of each player, or None for one that trains on all its rows in every move."""
    given = experiment.data.stream
    if not isinstance(given, dict):
        return dict.fromkeys(names.players, given)
    entries = entries_of("data.stream", given, names)
    return {player: stream for player, (_, stream) in zip(names.players, entries, strict=True)}


def _sites(experiment: Experiment, players: Sequence[Hashable]) -> Mapping[str, str]:
    """Returns the site of each player by the name of its node, unless other players have a site of the same name."""
    sites = known_sites(experiment)
    if sites is None:
        key = ("sites", repr(experiment.data), experiment.topology._is_own, *map(str, players))
        sites = parsed(key, partial(_read_sites, experiment, players))
    counts = Counter(sites.values())
    return {node: site for node, site in sites.items() if site is not None and counts[site] == 1}


def _read_sites(experiment: Experiment, players: Sequence[Hashable]) -> Mapping[str, str | None]:
    """Divides the rows without the keys that name players, to learn which owner each player gets."""
    spec = spec_of_groups(experiment, groups_of(experiment, players))
    if experiment.data.where == "players" and len(spec.sources) > 1:
        return {}  # No process may read all sources, and their entries name the players.
    owned = [source for source in spec.sources if source.kind not in OWN_FILES or source.options.get("player")]
    wanted = sorted(k for source in owned for k in source.players)
    if not wanted:
        return {}
    try:
        prepared = prepare_data(replace(spec, players=tuple(PlayerData(name=str(one)) for one in players)), wanted)
    except DataSpecError as error:
        raise ExperimentError(*error.args) from error.__cause__
    return {part.player.name: part.shard.owner for part in prepared.parts.values()}


def _player_data(experiment: Experiment, players: Sequence[Hashable]) -> tuple[PlayerData, ...]:
    """Returns the limits on the rows of each player."""
    names = names_in(experiment, players)
    observed = entries_of("data.observed", experiment.data.observed, names)
    missing = entries_of("data.missing", experiment.data.missing, names)
    limits = _training_limits(experiment, len(players))
    return tuple(
        PlayerData(
            name=str(player),
            train_rows=limits[k],
            observed=observed[k][1],
            missing=missing[k][1] or {},
            observed_key=observed[k][0],
            missing_key=missing[k][0],
        )
        for k, player in enumerate(players)
    )


def _training_limits(experiment: Experiment, players: int) -> Sequence[int | None]:
    """Returns the maximum number of training rows of each player."""
    rows = experiment.data.train_rows
    if isinstance(rows, SizeRange):
        sizes = np.geomspace(rows.min, rows.max, players) + 1e-6  # so that 39.999… is rounded down to 40
        return [int(size) for size in spawned_rng(experiment.seed, Purpose.TRAIN_ROWS).permutation(sizes)]
    if isinstance(rows, list) and len(rows) != players:
        raise ExperimentError(
            f"data.train_rows has {len(rows)} numbers, expected one for each of the {players} players; give {players} "
            "numbers, one number for all, or a range such as {min: 20, max: 500}"
        )
    return rows if isinstance(rows, list) else [rows] * players
