"""Draws the stand-ins of arrays from a mixture that has replaced the private rows."""

import math

import numpy as np

from ....games import Space
from ....games.space import with_groups
from ...models.mixture.categories import OneHot
from ...models.mixture.mixture import ANY_CLASS, Mixture, no_variables
from ...models.protocol import Source
from ..task import Task

_FEWEST, _ENOUGH = 2000, 10_000
"""The limits of the number of stand-ins, unless a message has more rows."""

_ENOUGH_VALUES = 6_000_000
"""The values of all stand-ins beyond which further private rows do not add more."""

_FEWEST_OF_CLASS = 50


def one_hot_of(task: Task) -> OneHot:
    """Returns the encoding of the categorical variables beside the label."""
    return OneHot(task.space, [name for name in task.space.labels if name != task.label])


def sources_of(task: Task, mixture: Mixture, rows: int, rng: np.random.Generator) -> list[Source]:
    """Returns equally many stand-ins of each class, whose weights sum to the number of private `rows` behind them.

    They have only the variables of the mixture, and no label if their component has no class. The stand-ins know no
    more than the private rows do, so they form as many groups as there are such rows; see `with_groups`.
    """
    classes, of_component = np.unique(mixture.labels, return_inverse=True)
    shares = np.bincount(of_component, mixture.shares)
    total = max(min(rows, _ENOUGH, _ENOUGH_VALUES // mixture.columns.size), _FEWEST, task.samples)
    count = max(math.ceil(total / len(classes)), _FEWEST_OF_CLASS)
    one_hot = one_hot_of(task)
    sources = []
    for label, share in zip(classes.tolist(), shares.tolist(), strict=True):
        values, labels = one_hot.draw(mixture, no_variables(count), np.full(count, label), rng)
        if task.label is not None and label != ANY_CLASS:
            values[task.label] = labels
        batch = Space(tuple(variable for variable in task.space if variable.name in values)).batch(values)
        groups = 1 + np.arange(count) % max(round(share * rows), 1)
        sources.append(Source(with_groups(batch, groups), share * rows))
    return sources
