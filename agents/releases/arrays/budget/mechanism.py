"""The stand-ins for images and other arrays under a privacy budget."""

from collections.abc import Mapping, Sequence
from typing import Any, final

import numpy as np

from .....games import Batch, Privacy
from .....games.privacy import noise_multiplier, queries_of
from ....models.mixture.mixture import Mixture
from ....models.protocol import Source
from ...estimation.location import rows_to_locate
from ...task import Task
from ..sources import one_hot_of, sources_of
from .domain import Domain
from .release import adaptive_mixture, released_mixture, rows_needed


@final
class NoisyMoments:
    """The `Mechanism` of arrays, which draws rows from a mixture of noisy counts and moments of clusters.

    Noisy counts decide which classes the player has. The mean and the covariance of each class give principal axes,
    along which four steps of k-means find the clusters. A row belongs to one class and one cluster, so these do not
    divide the budget. The number of clusters follows the noisy class size and ε. The values of one variable get the
    same noise, so they should have similar scales. A variable with bounds and several axes is treated as an image, and
    is drawn in 256 levels. Missing values count as the mean.

    The release is adaptive if the budget asks for it, or unless each variable has one range. Images then keep their
    lowest cosine frequencies, and other values get estimated centres and scales. For d coordinates and the noise
    multiplier σ, a class gets its own covariance from about 10σ√d rows on, and clusters from 90σ√d rows on. Smaller
    classes share a covariance, or have uncorrelated coordinates. The class means keep their noise, because receivers
    average those of several senders before they remove it. Images are blurred, and grainy under a tight budget.

    Arguments:
        budget: its `clip` bounds the norm of each real variable without bounds. Without either, the variable's centres
            and scales are estimated within the budget.
        bounds: see `PlayerSpec.bounds`.

    Raises:
        PrivacyError: see `Domain.of`.
    """

    def __init__(self, task: Task, budget: Privacy, bounds: Mapping[str, Sequence[float]]) -> None:
        self._task = task
        self._budget = budget
        self._one_hot = one_hot_of(task)
        values = [variable for variable in self._one_hot.space if variable.name != task.label]
        self._domain = Domain.of(values, bounds, budget.clip)
        self._is_adaptive = budget.adaptive or not self._domain.is_uniform
        sigma = noise_multiplier(budget.epsilon, budget.delta)
        self.rows_needed = rows_needed(self._domain, sigma, adaptive=self._is_adaptive)
        if not all(one.known for one in self._domain.ranges):
            self.rows_needed = max(self.rows_needed, rows_to_locate(sigma))

    def measure(self, private: Sequence[Batch]) -> Any:
        """Returns the public number of rows, the variables of the mixture, and its parameters."""
        task = self._task
        budget = self._budget
        batches = list(map(self._one_hot.encode, private))
        label = None if task.label is None else task.space[task.label]
        words = [word for batch in batches for word in np.frombuffer(batch.digest(), "<u8").tolist()]
        ranges = [(r.variable.name, r.variable.shape, r.centre, r.width, r.bounded) for r in self._domain.ranges]
        classes = None if label is None else (label.name, label.categories)
        query: tuple[object, ...] = (budget.epsilon, budget.delta, task.rows, classes, ranges)
        if self._is_adaptive:
            query += ("adaptive", [r.known for r in self._domain.ranges])
        queries, rng = queries_of(budget, words, query)
        release = adaptive_mixture if self._is_adaptive else released_mixture
        mixture = release(batches, task.rows, label, self._domain, queries, rng)
        names = [variable.name for variable in mixture.columns.variables]
        return {"rows": task.rows, "variables": names, "mixture": mixture.state()}

    def stand_ins(self, measured: Any, rng: np.random.Generator) -> list[Source]:
        """Returns rows of the mixture."""
        variables = tuple(one.variable for one in self._domain.ranges if one.variable.name in measured["variables"])
        return sources_of(self._task, Mixture.load(variables, measured["mixture"]), int(measured["rows"]), rng)
