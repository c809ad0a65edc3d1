"""Reading private rows in the processes of the players, for `data.where: players`."""

from collections.abc import Callable, Hashable, Sequence
from functools import lru_cache, partial
from threading import Lock
from typing import TypeAlias

from ...games import Game, PlayerSpec
from ...games.player_spec import without_rows
from ...topology.graph import first_names
from ...topology.old_names import compatible
from .building import game_of
from .data import groups_of
from .experiment import Experiment, ExperimentError
from .graph import bare_graph, players_named
from .loading import dump_experiment, parse_experiment
from .needs import require_game
from .players import player_specs

SpecReader: TypeAlias = Callable[[str, list[Hashable] | None], list[PlayerSpec]]
"""Reads an experiment's data in another process: YAML text, and players or None → specifications without rows.

For None one process reads all data, and answers for all players in the order of the graph (`summaries`). Players that
are named have data sets of their own, and each is asked where its own is (`summary_here`); the answers come in their
order.
"""

_READING = Lock()


@compatible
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
    return game_of(experiment, graph, dict(zip(graph, specs, strict=True)))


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
