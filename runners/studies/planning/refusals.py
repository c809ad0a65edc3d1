"""The reasons for which an experiment cannot be a trial of a study."""

from collections.abc import Callable, Iterator
from functools import partial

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
            "built-in engines; add `play.runner: rounds` to `set`"
        )
        return
    if played and experiment.data.where != "driver":
        yield StudyError("data.where is 'players', but each trial reads all its data in one process; leave it out")
    yield from map(StudyError, _keys_of_single_runs(experiment))
    checks: list[Callable[[], object]] = [partial(require_play, experiment)]
    for kind, name, known in (  # A misspelt name would fail every trial.
        ("generator", experiment.topology.generator, [*generator_names(), *ARRAY_GRAPHS]),
        ("alpha scheme", experiment.alpha.scheme, list(SCHEMES)),
        ("family", experiment.model.family, list(FAMILIES)),
    ):
        if name is not None:
            checks.append(partial(named, kind, name, dict.fromkeys(known)))
    for check in checks:
        try:
            check()
        except ValueError as error:
            yield error


def _keys_of_single_runs(experiment: Experiment) -> Iterator[str]:
    if engine_uses(experiment, "cluster") and experiment.cluster.address not in (None, "local"):
        yield (
            f"cluster.address is {experiment.cluster.address!r}, but all trials of a study share one cluster; set it "
            "to null, and name the cluster with --address"
        )
    for name, section in experiment.observe:
        if section.enabled:
            yield f"observe.{name} tracks single runs, not the trials of a study; leave it out"
