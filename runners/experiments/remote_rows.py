"""Loading of private rows in the processes of the players.

With `data.where: players`, rows are read where the players run, and the driver holds only summaries of them.
Each player checks its own rows, and warns in its own process. The labelled player with the most rows decides whether
the label is a numeric target, which must be declared under a privacy budget. Tests of gains cannot count groups.
"""

import logging
from collections.abc import Callable, Hashable
from functools import lru_cache, partial
from threading import Lock

from ...agents.releases.secret import kept_release
from ...games import PlayerSpec
from ...games.data.sources.task import declared_task
from ...games.data.spec import Task
from ...games.specs.lean import with_release, without_rows
from .experiment import Experiment, ExperimentError, releases_folder, with_keys, with_sites
from .files.loading import parse_experiment, reloadable_text
from .players import specs_and_data
from .sections.data.entries import groups_of, label_name, reads_separately
from .sections.data.players import data_spec
from .sections.data.summaries import agreed_classes, agreed_task, require_summaries_agree
from .sections.data.task import assumption_note, keys_declaring
from .sections.player_names import PlayerNames
from .sections.topology.graph import topology_graph

type SpecReader = Callable[..., list[PlayerSpec]]
"""A function that reads an experiment's data in other processes, and returns specifications without rows.

The function receives the experiment as YAML text, and either a list of players or None. If it receives None, one
process reads all data (`summaries`), and the result covers all players in the order of the graph. If it receives a
list, each listed player has its own data set, which is read where it is stored (`summary_here`). The result is then in
the order of the list.

For an experiment with secret noise, the function also receives the keyword `draws`. If it is False, no release may
be drawn, and the specifications lack it or have a placeholder.
"""

_READING = Lock()


def read_summaries(
    experiment: Experiment, read: SpecReader, *, may_draw: bool = True
) -> tuple[Experiment, dict[Hashable, PlayerSpec]]:
    """Returns the experiment with which players read their rows, and their specifications without rows.

    If the players' files have different classes, or some have no labels, that experiment lists all classes in
    `data.classes`. The driver learns only the names of the classes. If any player finds a numeric target, the
    experiment declares one task for all.

    Raises:
        ExperimentError: `read` returns rows, or too few or too many specifications.
    """
    players = list(topology_graph(experiment))
    several = players if len(groups_of(experiment, players)) > 1 else None
    # Secret releases are drawn only in the last reading, and not at all if a run has stored them.
    secret = experiment.privacy.has_secret_noise
    draws = may_draw and secret and releases_folder(experiment) is None

    def summaries(experiment: Experiment, *, draws: bool = False) -> dict[Hashable, PlayerSpec]:
        specs = read(reloadable_text(experiment), several, **({"draws": draws} if secret else {}))
        if len(specs) != len(players) or any(spec.data is not None or spec.holdout is not None for spec in specs):
            raise ExperimentError(f"expected one specification without rows for each of the {len(players)} players")
        return dict(zip(players, specs, strict=True))

    specs = summaries(experiment)
    experiment = with_sites(experiment, {str(player): spec.owner for player, spec in specs.items()})
    task = agreed_task(experiment, list(specs.values()))
    if task is not None and declared_task(data_spec(experiment, players)) is None:
        experiment = _declaring(experiment, task)
        specs = summaries(experiment)
    classes, again = agreed_classes(experiment, specs)
    if classes is not None:
        experiment = with_keys(experiment, "data", classes=classes)
    if again or draws:
        specs = summaries(experiment, draws=draws)
    if reads_separately(experiment):
        require_summaries_agree(experiment, specs)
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
    return with_keys(experiment, "data", **keys_declaring(dict(experiment.data), label, task))


def summaries(experiment_yaml: str, draws: bool = True, checks: bool = True) -> list[PlayerSpec]:
    """Reads all data in this process, and returns all specifications without rows, in the order of the graph.

    `draws` is as for `SpecReader`. With `checks`, findings in the data are refused.

    Raises:
        ValueError: the experiment, a loader, the split or a model rejects a setting.
    """
    experiment, players, _ = _read_experiment(experiment_yaml)
    specs, _ = specs_and_data(experiment, players, range(len(players)), checks=checks)
    return [_summary(spec, draws) for spec in specs.values()]


def summary_here(experiment_yaml: str, player: Hashable, draws: bool = True, checks: bool = True) -> PlayerSpec:
    """Reads one player's data set in this process, and returns the player's specification without its rows.

    The rows are not cached. `draws` is as for `SpecReader`. With `checks`, findings in the data are refused.

    Raises:
        ValueError: the experiment, a loader, the split or a model rejects a setting, or no player has this name.
    """
    experiment, players, _ = _read_experiment(experiment_yaml)
    node, members = _group_of(experiment_yaml, player)
    specs, _ = specs_and_data(experiment, players, members, checks=checks)
    return _summary(specs[node], draws)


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
        node, members = _group_of(experiment_yaml, player)
        cache = _spec_cache(experiment_yaml)
        if node in cache:
            return cache[node]
        experiment, players, _ = _read_experiment(experiment_yaml)
        specs, _ = specs_and_data(experiment, players, members)
        if len(specs) > 1:
            cache.update(specs)
        return specs[node]


def forget_specs() -> None:
    """Clears the rows that `spec_here` has cached in this process."""
    _spec_cache.cache_clear()


def _summary(spec: PlayerSpec, draws: bool) -> PlayerSpec:
    """Returns a specification without its rows. Secret noise is drawn here, so only the release reaches the driver."""
    if draws:
        kept_release(spec)
    elif spec.kept_release is not None and spec.family is not None:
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


def _group_of(experiment_yaml: str, player: Hashable) -> tuple[Hashable, list[int]]:
    """Returns the node that a name means, and the positions of the players that share its data set."""
    _, players, groups = _read_experiment(experiment_yaml)
    [node] = PlayerNames(players).nodes([str(player)], "data.where")
    position = players.index(node)
    return node, next(members for members in groups if position in members)


@lru_cache(maxsize=1)
def _spec_cache(experiment_yaml: str) -> dict[Hashable, PlayerSpec]:
    """Returns the cache of `spec_here`, which holds one experiment at a time."""
    return {}
