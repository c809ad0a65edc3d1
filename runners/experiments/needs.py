"""The table of settings that cannot be combined. The module `ignored` lists the settings that only cause a warning.

A conflict that depends on the data, the graph or a single player is checked elsewhere, with `require_unused`.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from ...games.data.registry import DATA_SETS
from ...games.fleet.graphs import ARRAY_GRAPHS
from ...topology import require_name
from ...topology._support.ignored import warn_ignored
from .capabilities import require_buildable, require_capabilities
from .experiment import Experiment, ExperimentError
from .ignored import review_settings, warnings_of
from .sections.changes.keys import RECURRING_KINDS
from .sections.section import given

OWN_FILES = ("images", "npz", "table", "text")
"""The values of `data.source` that read a user's files."""

NO_DATA_SET = "data.source is 'synthetic', which makes rows only for an exponential family; name a data set or a file"
"""The error message for features that need a data set: black-box models, evaluation classifiers and test rows."""


def require_game(experiment: Experiment, *, warn: bool = True) -> None:
    """Raises `ExperimentError` if the settings that define the game of an experiment conflict.

    If `warn` is true, an `IgnoredSettingWarning` is issued for each valid setting that has no effect.
    """
    if ":" not in experiment.data.source:  # first, or a misspelt source would be reported as a conflict
        require_name("data source", experiment.data.source, ["synthetic", *OWN_FILES, *DATA_SETS])
    require_buildable(experiment)
    _refuse(experiment, _GAME)
    if warn:
        for message in warnings_of(review_settings(experiment)).values():
            warn_ignored(message)


def require_budgets(experiment: Experiment) -> None:
    """Raises `ExperimentError` for settings that would break a privacy budget. Call it if any player has a budget."""
    _refuse(experiment, _BUDGET)


def require_play(experiment: Experiment) -> None:
    """Raises `ExperimentError` for settings that the engine of an experiment does not support or would ignore."""
    require_capabilities(experiment)
    _refuse(experiment, _PLAY)


def require_unused(beside: str, section: Any, names: Sequence[str]) -> None:
    """Raises `ExperimentError` if a section sets one of the keys in `names`.

    `beside` describes the setting that leaves these keys without effect, and appears in the error message.
    """
    for name in given(section):
        if name in names:
            raise ExperimentError(_ignored(beside, name))


# --- the table -------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class _Clash:
    """A rule that rejects some settings of an experiment under a condition.

    Arguments:
        keys: the dotted keys, separated by spaces, that must keep their defaults if the condition is true.
        when: the condition, as a function of the experiment.
        error: the message, with the reason and the remedy. `{key}` is the dotted key, `{name}` its last part, `{value}`
            its value, and `{e}` the experiment.
    """

    keys: str
    when: Callable[[Experiment], Any]
    error: str


def _refuse(experiment: Experiment, clashes: Sequence[_Clash]) -> None:
    for clash in clashes:
        if not clash.when(experiment):
            continue
        for key in clash.keys.split():
            section, _, name = key.rpartition(".")
            values = given(getattr(experiment, section) if section else experiment)
            if name in values:
                raise ExperimentError(clash.error.format(key=key, name=name, value=values[name], e=experiment))


def _ignored(beside: str, name: str = "{name}") -> str:
    """Returns the error message for a setting that another setting, described by `beside`, leaves without effect."""
    return f"option '{name}' means nothing with {beside}; leave it out"


def _has_family(e: Experiment) -> bool:
    return e.model.family is not None and e.topology.generator not in ARRAY_GRAPHS


def _synthetic(e: Experiment) -> bool:
    return _has_family(e) and e.data.source == "synthetic"


def _weighs_any_graph(e: Experiment) -> bool:
    return e.alpha.scheme in (None, "uniform", "metropolis", "degree") and not isinstance(e.alpha.self_weight, dict)


_GIVE_BOTH = "give both, such as share: 0.2 and behaviour: {{kind: poisoner}}, or neither"

_GAME = (
    _Clash(
        "data.judge data.pool data.distil data.test data.test_share data.test_groups",
        lambda e: e.data.where == "players",
        "{key} needs rows in the driver, which has none with data.where=players; leave it out, or set "
        "data.where=driver",
    ),
    _Clash(
        "data.stream",
        lambda e: e.data.stream is not None and e.data.stream.shared and e.data.where == "players",
        "data.stream gives each player the rows of all players, but with data.where=players no process has them all; "
        "leave `shared` out, or set data.where=driver",
    ),
    _Clash("topology.arguments topology.seed", lambda e: e.topology.file, _ignored("topology.file")),
    _Clash(
        "topology.directed",
        lambda e: e.topology.generator and e.topology.generator not in ARRAY_GRAPHS,
        _ignored("topology.generator"),
    ),
    _Clash(
        "alpha.rule",
        lambda e: given(e.defence),
        "alpha.rule and defence both set the weights of the players; leave one of them out",
    ),
    _Clash(
        "data.pool data.distil",
        lambda e: e.commons,
        "{key} gives players the private rows of others, and a shared data pool (commons) sends out all its rows; "
        "leave one of them out",
    ),
    _Clash("model.players data.distil data.observed data.missing", _has_family, _ignored("model.family")),
    _Clash("data.noise", _synthetic, _ignored("model.family")),
    _Clash(
        "data.options data.file data.label data.split data.train_rows data.test_share data.players",
        _synthetic,
        _ignored("data.source synthetic"),
    ),
    _Clash(
        "model.smoothing model.step model.dimension model.classes",
        lambda e: not e.model.family,
        _ignored("black boxes"),
    ),
    _Clash("data.distil", lambda e: e.data.pool, _ignored("data.pool")),
    _Clash("data.rows data.spread", lambda e: e.data.source != "synthetic", _ignored("data.source {e.data.source}")),
    _Clash("data.test", lambda e: e.data.source in OWN_FILES, _ignored("data.source {e.data.source}")),
    _Clash(
        "data.file data.label data.columns",
        lambda e: e.data.source == "census",
        "{key} is for your own files; with data.source census set data.options.{name} instead",
    ),
    _Clash(
        "data.file data.label data.player data.columns data.drop",
        lambda e: e.data.source not in ("synthetic", *OWN_FILES),
        _ignored("data.source {e.data.source}"),
    ),
    _Clash("data.test_share", lambda e: e.data.test is not None, _ignored("data.test")),
    _Clash("data.players data.missing", lambda e: e.data.distil, _ignored("data.distil")),
    _Clash(
        "conduct.share",
        lambda e: not e.conduct.behaviour,
        "conduct.share is {value:g} and conduct.behaviour missing; " + _GIVE_BOTH,
    ),
    _Clash(
        "conduct.behaviour",
        lambda e: e.conduct.share == 0,
        "conduct.share is 0 and conduct.behaviour {value}; " + _GIVE_BOTH,
    ),
    _Clash("model.kind", lambda e: e.data.source == "synthetic", NO_DATA_SET),
)
"""The conflicts between settings that are checked before a game is built."""


_BUDGET = (
    _Clash(
        "data.stream",
        lambda e: True,
        "data.stream draws new private rows in each move, which no privacy budget covers; leave it out, or set "
        "privacy.epsilon=.inf",
    ),
    _Clash(
        "data.pool data.distil",
        lambda e: True,
        "{key} trains players on the rows of other players, which no privacy budget covers; leave it out, or set "
        "privacy.epsilon=.inf",
    ),
    _Clash(
        "audit.canaries",
        lambda e: True,
        "audit.canaries is {value}, but canaries copy values from a player's own rows, so that one row would change "
        "many, which no privacy budget covers; set audit.canaries=0, or privacy.epsilon=.inf for all players",
    ),
)
"""Settings that would break a privacy budget."""


_PLAY = (
    _Clash(
        "changes.kind",
        lambda e: e.changes.kind == "cycle" and not e.changes.graphs,
        "changes.kind is cycle: give changes.graphs, such as [{{generator: ring}}, {{file: star.graphml}}]",
    ),
    _Clash(
        "alpha.scheme alpha.edges",
        lambda e: (
            e.changes.kind in RECURRING_KINDS
            and (e.alpha.edges is not None or (e.changes.kind != "cycle" and e.alpha.scheme != "uniform"))
        ),
        "{key} is set, but changes.kind {e.changes.kind} makes its own edges and weights; leave it out",
    ),
    _Clash(
        "changes.kind",
        lambda e: e.changes.kind == "files" and not e.changes.files,
        "changes.kind is files: give changes.files, [[time, graph file], …]",
    ),
    _Clash(
        "changes.kind",
        lambda e: e.changes.kind == "membership" and not e.changes.events and e.changes.events_file is None,
        "changes.kind is membership: give changes.events, [[time, player, join or leave], …], or changes.events_file",
    ),
    _Clash(
        "changes.kind",
        lambda e: e.changes.kind == "contacts" and e.topology.file is None,
        "changes.kind is contacts: give the contact list as the topology, as in topology={{file: contacts.csv}}",
    ),
    _Clash(
        "changes.kind",
        lambda e: e.changes.kind == "rewiring" and not _weighs_any_graph(e),
        "changes.kind rewiring computes new weights for each graph: it needs one alpha.self_weight for all players, "
        "and the scheme uniform, metropolis or degree",
    ),
    _Clash("data.players", lambda e: e.data.judge, _ignored("data.judge")),
    _Clash(
        "audit.canaries",
        lambda e: not e.audit.batches,
        "audit.canaries is {value}, but audit.batches is 0, so no messages are kept for an audit; set "
        "audit.batches=20, or audit.canaries=0",
    ),
    _Clash(
        "data.distil data.pool",
        lambda e: e.audit.batches,
        "audit.batches is {e.audit.batches}, but {key} gives players rows that come from others, which an audit "
        "cannot distinguish from their own; set {key}=false, or audit.batches=0",
    ),
)
"""The conflicts between settings that are checked before a game is played."""
