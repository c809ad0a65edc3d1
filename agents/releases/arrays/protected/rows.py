"""The protected stand-ins for images and other arrays."""

from collections.abc import Sequence

import numpy as np

from .....games import Batch, SpaceError
from ....models.mixture.class_rows import MAX_CLUSTERS
from ....models.mixture.mixture import ANY_CLASS
from ....models.protocol import Source
from ....models.sampling import classes_or
from ...task import Task
from ..sources import one_hot_of, sources_of
from .fitting import protected_mixture

_CLUSTERS = 10
"""The number of clusters that the rows of one array should fill."""

_SMALLEST_CLUSTER, _LARGEST_CLUSTER = 60, 300


def protected_arrays(task: Task, private: Sequence[Batch]) -> list[Source]:
    """Returns stand-ins from a mixture of noisy moments, one for each pattern of missing variables.

    The noise is just strong enough to keep membership inference weak, so it is large only for few rows of many values.
    This guarantees no ε. Classes with fewer than five rows are left out.

    Raises:
        SpaceError: all categories of a variable are rare.
    """
    for name in task.space.labels:
        if name != task.label and task.space[name].common == ():
            raise SpaceError(
                f"no category of {name!r} occurs in five rows, so generating any would reveal a row; leave it out with "
                "data.drop, or set model.release=public for public data"
            )
    one_hot = one_hot_of(task)
    label = None if task.label is None else task.space[task.label]
    values = [variable for variable in one_hot.space if variable.name != task.label]
    size = _LARGEST_CLUSTER
    if len(values) == 1 or task.target is not None:
        size = min(max(task.rows // _CLUSTERS, _SMALLEST_CLUSTER), _LARGEST_CLUSTER)

    sources = []
    for batch in map(one_hot.encode, private):
        variables = [variable for variable in values if variable.name in batch.space]
        mixture = protected_mixture(variables, batch, classes_or(batch, label, ANY_CLASS), size, MAX_CLUSTERS)
        if mixture is not None:
            # No other seed gives other stand-ins, which would average their sampling noise away.
            rng = np.random.default_rng(np.frombuffer(batch.digest()[::-1], "<u4"))
            share = task._replace(samples=task.samples * len(batch) // sum(map(len, private)))
            sources += sources_of(share, mixture, len(batch), rng)
    return sources
