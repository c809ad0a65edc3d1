"""The number of clusters on which `flow-matching` is conditioned."""

from collections.abc import Mapping
from typing import Any

from ....games import PlayerSpec
from .description import Options
from .summary import class_count

_ROWS_OF_CLUSTER = 64
"""The private rows of the whole game that each cluster needs. The mean of fewer would reveal more of single rows."""

_MOST_GROUPS = 50
"""The limit on classes × clusters. With more, the running covariance of a group rests on too few rows."""


def cluster_options(spec: PlayerSpec, options: Mapping[str, Any], rows: int) -> Options:
    """Returns the option `clusters` of a player, unless it is given; see `Description.implied_options`."""
    if "clusters" in options:
        return {}
    groups = min(rows // _ROWS_OF_CLUSTER, _MOST_GROUPS)
    return {"clusters": max(groups // class_count(spec), 1)}
