"""The reasons for which an experiment cannot be a trial of a study."""

from collections.abc import Callable, Iterator

from ....games.families.registry import FAMILIES
from ....games.fleet.graphs import ARRAY_GRAPHS
from ....topology import SCHEMES, generator_names, named
from ...experiments.conditions import require_play
from ...experiments.engine_settings import BUILT_IN, engine_uses, is_built_in
from ...experiments.experiment import Experiment
from ..definition.study_file import StudyError


def refusals(experiment: Experiment, *, played: bool = True) -> Iterator[ValueError]:
    """Yields an error for each reason. Errors in building the game are left to the trials.

    `played` is False for the trials of a forecast.
    """
    if not is_built_in(experiment):
        yield StudyError(
            f"play.runner is {experiment.play.runner!r}, expected one of {', '.join(BUILT_IN)}: studies play on the "
            "built-in "
            "engines; add `play.runner: rounds` to `set`"
        )
        return
    if played and experiment.data.where != "driver":
        yield StudyError("data.where is 'players', but each trial reads all its data in one process; leave it out")
    yield from map(StudyError, _keys_of_single_runs(experiment))
    for check in _CHECKS:
        try:
            check(experiment)
        except ValueError as error:
            yield error


def _keys_of_single_runs(experiment: Experiment) -> Iterator[str]:
    if engine_uses(experiment, "cluster") and experiment.cluster.address not in (None, "local"):
        yield (
            f"cluster.address is {experiment.cluster.address!r}, but all trials of a study share one cluster; set it "
            "to "
            "null, and name the cluster with --address"
        )
    for name, section in experiment.observe:
        if section.enabled:
            yield f"observe.{name} tracks single runs, not the trials of a study; leave it out"


def _require_generator(experiment: Experiment) -> None:
    if experiment.topology.generator is not None:
        named("generator", experiment.topology.generator, dict.fromkeys([*generator_names(), *ARRAY_GRAPHS]))


def _require_scheme(experiment: Experiment) -> None:
    if experiment.alpha.scheme is not None:
        named("alpha scheme", experiment.alpha.scheme, SCHEMES)


def _require_family(experiment: Experiment) -> None:
    if experiment.model.family is not None:
        named("family", experiment.model.family, dict.fromkeys(FAMILIES))


_CHECKS: tuple[Callable[[Experiment], None], ...] = (require_play, _require_generator, _require_scheme, _require_family)
"""The checks that are independent of each other. A misspelt name would fail every trial."""
