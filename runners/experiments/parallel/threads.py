"""Gives the players in this process as many threads as they would have in actors."""

from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module

from ....agents.models.protocol import limited_threads
from ....games.personal import ENSEMBLE
from ..experiment import Experiment
from .work import known_cost


@contextmanager
def threads_as_in_actors(experiment: Experiment) -> Iterator[None]:
    """Limits this process to one BLAS and OpenMP thread in the block, if the experiment has a `known_cost`.

    The engine of such a run may be chosen for it. The number of threads changes rounding, so the results would
    otherwise depend on that choice and on the number of cores.
    """
    cost = known_cost(experiment)
    if cost is None:
        yield
        return
    for library in ("scipy.linalg", *cost.libraries):  # One that is loaded inside the block would escape the limit.
        import_module(library)
    if experiment.model.personal.kind == ENSEMBLE:
        import_module("sklearn")
    with limited_threads(1):
        yield
