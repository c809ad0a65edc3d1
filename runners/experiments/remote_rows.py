"""Loading of private rows in the processes of the players.

With `data.where: players`, rows are read where the players run, and the driver holds only summaries of them.
Each player checks its own rows, and warns in its own process. The labelled player with the most rows decides whether
the label is a numeric target, which must be declared under a privacy budget. Tests of gains cannot count groups.
"""

import logging
from collections.abc import Callable, Hashable, Iterable, Sequence
from functools import lru_cache, partial
from threading import Lock
from typing import Any, TypeAlias

from ...agents.releases import release_of
from ...games import Game, PlayerSpec
from ...games.data.readers.task import declared_task
from ...games.data.spec import Task
from ...games.specs.lean import with_release, without_rows
from ...topology.graph import first_names
from .building import derived_game, game_of
from .conditions import require_game
from .derived.choice import DerivedSettings
from .experiment import Experiment, ExperimentError, releases_folder, with_sites
from .files.loading import parse_experiment, reloadable_text
from .players import player_specs, specs_and_data
from .sections.data.entries import groups_of, label_name, reads_separately
from .sections.data.loading import require_no_findings
from .sections.data.players import data_spec
from .sections.data.summaries import agreed_classes, agreed_task, require_summaries_agree
from .sections.data.task import assumption_note, keys_declaring
from .sections.player_names import PlayerNames
from .sections.topology.graph import topology_graph

SpecReader: TypeAlias = Callable[..., list[PlayerSpec]]
"""A function that reads an experiment's data in other processes, and returns specifications without rows.

The function receives the experiment as YAML text, and either a list of players or None. If it receives None, one
process reads all data (`summaries`), and the result covers all players in the order of the graph. If it receives a
list, each listed player has its own data set, which is read where it is stored (`summary_here`). The result is then in
the order of the list.

For an experiment with secret noise, the function also receives the keyword `draws`. If it is False, no release may
be drawn, and the specifications lack it or have a placeholder.
"""

_READING = Lock()


def build_lean_game(experiment: Experiment, read: SpecReader) -> Game:
    """Builds a game from summary statistics instead of rows, for an experiment that sets `data.where: players`.

    Unlike `prepare`, it derives no settings, because the players that `spec_sources` loads would lack them.

    Arguments:
        read: a function that reads the data in other processes. If `data.players` defines several data sets, the
            function receives the list of players, and reads the data of each player separately. Otherwise one process
            handles all players, because partitioning needs the whole data set.

    Raises:
        ExperimentError: the experiment cannot be played unless the driver has the rows.
        ValueError: reading the data failed, or `games.Game` rejects the game.
    """
    return lean_game(*_read_summaries(experiment, read))


def lean_plan_and_game(experiment: Experiment, read: SpecReader) -> tuple[Experiment, Game, DerivedSettings]:
    """Returns the experiment with which players read their rows, its game of summaries, and its derived settings."""
    # The recipe derives options of the models, and a secret release must be drawn once, by the model that is played.
    privacy = experiment.privacy
    draws_later = privacy.uses_recipe and privacy.secret and releases_folder(experiment) is None
    experiment, specs = _read_summaries(experiment, read, may_draw=not draws_later)
    graph = topology_graph(experiment)
    game, derived = derived_game(experiment, graph, _by_player(graph, specs))
    complete = derived.applied_to(experiment)
    return complete, build_lean_game(complete, read) if draws_later else game, derived


def _read_summaries(
    experiment: Experiment, read: SpecReader, *, may_draw: bool = True
) -> tuple[Experiment, list[PlayerSpec]]:
    """Returns the experiment with which players read their rows, and their specifications without rows.

    If the players' files have different classes, or some have no labels, that experiment lists all classes in
    `data.classes`. The driver learns only the names of the classes. If any player finds a numeric target, the
    experiment declares one task for all.
    """
    require_game(experiment)
    players = list(topology_graph(experiment))
    several = players if len(groups_of(experiment, players)) > 1 else None
    # Secret releases are drawn only in the last reading, and not at all if a run has stored them.
    secret = experiment.privacy.has_secret_noise
    draws = may_draw and secret and releases_folder(experiment) is None

    def summaries(experiment: Experiment, *, draws: bool = False) -> list[PlayerSpec]:
        return read(reloadable_text(experiment), several, **({"draws": draws} if secret else {}))

    specs = summaries(experiment)
    experiment = _with_sites_of(experiment, players, specs)
    task = agreed_task(experiment, specs)
    if task is not None and declared_task(data_spec(experiment, players)) is None:
        experiment = _declaring(experiment, task)
        specs = summaries(experiment)
    classes, again = agreed_classes(experiment, dict(zip(players, specs, strict=False)))
    if classes is not None:
        experiment = experiment.model_copy(update={"data": experiment.data.model_copy(update={"classes": classes})})
    if again or draws:
        specs = summaries(experiment, draws=draws)
    if reads_separately(experiment):
        require_summaries_agree(experiment, dict(zip(players, specs, strict=False)))
    return experiment, specs


def _declaring(experiment: Experiment, task: Task) -> Experiment:
    """Returns an experiment with which all players and the test rows get this task."""
    label = label_name(experiment)
    if experiment.privacy.has_budget:
        raise ExperimentError(
            f"players with a privacy budget do not agree on a task from their rows; declare {label!r} as real or "
            "categorical in data.options.kinds or data.schema"
        )
    logging.getLogger(__name__).warning(assumption_note(label, task))
    keys = keys_declaring(dict(experiment.data), label, task)
    return experiment.model_copy(update={"data": experiment.data.model_copy(update=keys)})


def lean_game(experiment: Experiment, specs: Sequence[PlayerSpec]) -> Game:
    """Builds the game of an experiment from specifications without rows.

    Arguments:
        specs: the specifications of all players in the order of the graph, as `summaries` returns them.

    Raises:
        ExperimentError: the number of specifications differs from the number of players, or a specification contains
            rows.
        ValueError: `topology` or `games` rejects a setting.
    """
    graph = topology_graph(experiment)
    return game_of(_with_sites_of(experiment, graph, specs), graph, _by_player(graph, specs))


def _with_sites_of(experiment: Experiment, players: Iterable[Hashable], specs: Sequence[PlayerSpec]) -> Experiment:
    """Returns an experiment that has the sites from the summaries, so that the driver need not read them."""
    return with_sites(experiment, {str(player): spec.owner for player, spec in zip(players, specs, strict=False)})


def _by_player(graph: Any, specs: Sequence[PlayerSpec]) -> dict[Hashable, PlayerSpec]:
    if len(specs) != len(graph):
        raise ExperimentError(f"got summaries of {len(specs)} players, expected one for each of {len(graph)}")
    holding = [str(p) for p, s in zip(graph, specs, strict=True) if s.data is not None or s.holdout is not None]
    if holding:
        raise ExperimentError(f"got rows of player {first_names(holding, 10)}, expected specifications without rows")
    return dict(zip(graph, specs, strict=True))


def summaries(experiment_yaml: str, draws: bool = True, checks: bool = True) -> list[PlayerSpec]:
    """Reads all data in this process, and returns all specifications without rows, in the order of the graph.

    `draws` is as for `SpecReader`. With `checks`, findings in the data are refused.

    Raises:
        ValueError: the experiment, a loader, the split or a model rejects a setting.
    """
    experiment, players, _ = _read_experiment(experiment_yaml)
    return [_summary(spec, draws) for spec in _checked_specs(experiment, players, range(len(players)), checks).values()]


def summary_here(experiment_yaml: str, player: Hashable, draws: bool = True, checks: bool = True) -> PlayerSpec:
    """Reads one player's data set in this process, and returns the player's specification without its rows.

    The rows are not cached. `draws` is as for `SpecReader`. With `checks`, findings in the data are refused.

    Raises:
        ValueError: the experiment, a loader, the split or a model rejects a setting, or no player has this name.
    """
    experiment, players, groups = _read_experiment(experiment_yaml)
    [node] = PlayerNames(players).nodes([str(player)], "data.where")
    members = next(members for members in groups if players.index(node) in members)
    return _summary(_checked_specs(experiment, players, members, checks)[node], draws)


def spec_sources(experiment: Experiment) -> Callable[[Hashable], Callable[[], PlayerSpec]]:
    """Returns a function that takes a player and returns a loader for that player, as `agents.blueprints` expects.

    Calling the loader reads the player's rows, and returns its specification with these rows.
    """
    text = reloadable_text(experiment)
    return lambda player: partial(spec_here, text, player)


def spec_here(experiment_yaml: str, player: Hashable) -> PlayerSpec:
    """Returns the specification of one player with its rows. The result is identical in every process.

    Only the player's own data set is opened. If other players share this data set, the rows of all these players are
    cached in this process. Call `forget_specs` to clear the cache after all players have been built. A data set is not
    cached if it belongs to only one player.

    Arguments:
        experiment_yaml: the experiment as `dump_experiment` writes it. Its paths, including that of a graph file, refer
            to the machine on which this function runs.
        player: a node of the graph.

    Raises:
        ValueError: the experiment, a loader, the split or a model rejects a setting, or no player has this name.
    """
    with _READING:  # players of one process may be built in several threads
        return _read_spec(experiment_yaml, player, _spec_cache(experiment_yaml))


def forget_specs() -> None:
    """Clears the rows that `spec_here` has cached in this process."""
    _spec_cache.cache_clear()


def _checked_specs(
    experiment: Experiment, players: Sequence[Hashable], wanted: Sequence[int], checks: bool
) -> dict[Hashable, PlayerSpec]:
    """Builds specifications, and checks their rows in this process."""
    specs, prepared = specs_and_data(experiment, players, wanted)
    if checks:
        require_no_findings(experiment, prepared)
    return specs


def _summary(spec: PlayerSpec, draws: bool) -> PlayerSpec:
    """Returns a specification without its rows. Secret noise is drawn here, so only the release reaches the driver."""
    if draws:
        release_of(spec)
    elif spec.release is not None and spec.family is not None:
        # A summary needs statistics. The reference stands in for them until the driver has the release.
        spec = with_release(spec, spec.family.reference)
    return without_rows(spec)


@lru_cache(maxsize=1)
def _read_experiment(experiment_yaml: str) -> tuple[Experiment, list[Hashable], list[list[int]]]:
    """Returns the parsed experiment, its players, and the groups of players that share a data set.

    Each group is a list of positions in the list of players.
    """
    experiment = parse_experiment(experiment_yaml)
    players = list(topology_graph(experiment))
    return experiment, players, [members for _, members in groups_of(experiment, players)]


def _read_spec(experiment_yaml: str, player: Hashable, cache: dict[Hashable, PlayerSpec]) -> PlayerSpec:
    """Returns one player's specification with its rows.

    If several players share the data set, the specifications of all of them are stored in `cache`.
    """
    experiment, players, groups = _read_experiment(experiment_yaml)
    [node] = PlayerNames(players).nodes([str(player)], "data.where")
    if node in cache:
        return cache[node]
    position = players.index(node)
    specs = player_specs(experiment, players, next(members for members in groups if position in members))
    if len(specs) > 1:
        cache.update(specs)
    return specs[node]


@lru_cache(maxsize=1)
def _spec_cache(experiment_yaml: str) -> dict[Hashable, PlayerSpec]:
    """Returns the cache of `spec_here`, which holds one experiment at a time."""
    return {}
