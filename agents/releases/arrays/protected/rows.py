"""The protected stand-ins for images and other arrays."""

from collections.abc import Sequence

import numpy as np

from .....games import Batch, SpaceError
from .....games.space import groups_of, with_groups
from ....models.mixture.mixture import ANY_CLASS
from ....models.numerics import normalised, slices_of
from ....models.protocol import Array, Source
from ....models.sampling import classes_or, row_weights
from ...task import Task
from ..sources import one_hot_of, sources_of
from .fitting import protected_mixture
from .people import Measured, measured_rows
from .shapes import reshaped

_CLUSTERS = 10
"""The number of clusters that the rows of one array should fill."""

_SMALLEST_CLUSTER, _LARGEST_CLUSTER = 60, 300

_LONGEST_SHAPED = 100
"""The histograms of a longer vector would be mostly noise."""


def protected_arrays(task: Task, private: Sequence[Batch]) -> list[Source]:
    """Returns stand-ins from a mixture of noisy moments, one for each pattern of missing variables.

    The noise is just strong enough to keep membership inference weak, so it is large only for few rows of many values.
    This guarantees no ε. Classes with fewer than five people are left out.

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
        # No seed can remove the noise, further runs do not average it away, and nobody can compute it without all rows.
        rng = np.random.default_rng(np.frombuffer(batch.digest(), "<u4"))
        labels = classes_or(batch, label, ANY_CLASS)
        measured = measured_rows(variables, batch, labels, rng)
        if not variables or not len(measured.rows):
            continue
        mixture = protected_mixture(variables, batch, labels, measured, size, rng)
        share = task._replace(samples=task.samples * len(batch) // sum(map(len, private)))
        drawn = sources_of(share, mixture, len(batch), rng)
        sources += _with_private_shapes(drawn, batch, measured, rng)
    return sources


def _with_private_shapes(
    sources: list[Source], private: Batch, measured: Measured, rng: np.random.Generator
) -> list[Source]:
    """Applies `reshaped` to the numbers and short vectors of stand-ins."""
    space = sources[0].batch.space
    vectors = [v for v in space if v.kind == "real" and len(v.shape) < 2 and v.size <= _LONGEST_SHAPED]
    if not vectors:
        return sources

    def matrix(rows: Batch) -> Array:
        return np.hstack([rows[v.name].reshape(len(rows), v.size) for v in vectors], dtype=np.float64)

    stand_ins = np.concatenate([matrix(source.batch) for source in sources])
    weights = normalised(row_weights(sources))
    stand_ins = reshaped(stand_ins, weights, matrix(private)[measured.rows], measured.classes_of_person, rng)
    result = []
    for source, rows in zip(sources, slices_of(len(source.batch) for source in sources), strict=True):
        places = zip(vectors, slices_of(v.size for v in vectors), strict=True)
        values = {v.name: stand_ins[rows, columns].reshape(-1, *v.shape) for v, columns in places}
        batch = with_groups(source.batch.replace(values), groups_of([source.batch]))
        result.append(source._replace(batch=batch))
    return result
