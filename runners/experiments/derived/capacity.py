"""The size and the number of the clusters of the players' mixtures."""

from collections.abc import Sequence

from ....agents.models.mixture.class_rows import MAX_CLUSTERS
from ....games import PlayerSpec
from ..experiment import Experiment
from ..left_out import DEFAULT_MIXTURE
from ..sections.model.entries import given_options, has_own_kinds
from .messages import class_count

_CLUSTERS = 10
"""The number of clusters that the private rows of the largest player should fill."""

_FEWEST_ROWS_PER_CLUSTER = 60
_MOST_ROWS_PER_CLUSTER = 300

_MODEL_BYTES = 700_000_000
"""The memory that the clusters of all players should fit into."""

_BYTES_PER_VALUE = 100
"""The approximate size of a cluster, for each value of a row."""

_LOWEST_LIMIT = 8
"""The number of clusters per class that is allowed in a game of any size."""


def capacity(experiment: Experiment, players: Sequence[PlayerSpec]) -> dict[str, int]:
    """Returns the options `rows_per_cluster` and `max_clusters`, unless one of them is given.

    With the general defaults, small players would have one cluster per class, and many players would fill the memory.
    """
    if given_options(experiment.model) & {"rows_per_cluster", "max_clusters"}:
        return {}
    rows = max(spec.rows for spec in players) // _CLUSTERS
    options = {"rows_per_cluster": min(max(rows, _FEWEST_ROWS_PER_CLUSTER), _MOST_ROWS_PER_CLUSTER)}
    if (limit := _cluster_limit(players)) < MAX_CLUSTERS:
        options["max_clusters"] = limit
    return options


def has_too_many_clusters(experiment: Experiment, players: Sequence[PlayerSpec]) -> bool:
    """Returns whether all players have mixtures without a budget, which could be too large with their defaults."""
    model = experiment.model
    if model.kind != DEFAULT_MIXTURE or experiment.privacy.has_budget or has_own_kinds(model):
        return False
    return _cluster_limit(players) < MAX_CLUSTERS


def _cluster_limit(players: Sequence[PlayerSpec]) -> int:
    values = sum(class_count(spec) * sum(variable.size for variable in spec.variables) for spec in players)
    return max(_MODEL_BYTES // (_BYTES_PER_VALUE * values), _LOWEST_LIMIT)
