"""Loading the inputs of a job before it is submitted, which checks them and fills the download caches."""

from collections.abc import Callable, Iterable

from ...games.fleet.graphs import ARRAY_GRAPHS
from ..experiments.experiment import Experiment, ExperimentError, inputs_of
from ..experiments.prepare import build_measurements, prepare


def preload(plans: Iterable[Experiment], say: Callable[[str], None]) -> None:
    """Builds the games of experiments as a run does, which loads their data and pretrained models.

    Experiments with the same data, graph, network and kind of model are loaded once. A study continues after a failed
    trial, so a failure is only passed to `say` if another experiment can be loaded.

    Raises:
        ValueError: no experiment can be loaded.
    """
    seen, failures = set[str](), list[ValueError]()
    for plan in plans:
        models = [one.path for one in inputs_of(plan).entries if one.role == "model"]
        key = repr((plan.data, plan.topology, plan.network, plan.model.kind, plan.model.family, models))
        if key not in seen:
            seen.add(key)
            try:
                _load_data(plan, say)
            except ValueError as error:
                failures.append(error)
    if failures and len(failures) == len(seen):
        raise ExperimentError(f"{failures[0]} (to skip this check, use: nashgossip slurm --no-load)") from failures[0]
    for failure in dict.fromkeys(map(str, failures)):
        say(f"some trials will fail: {failure}")


def _load_data(plan: Experiment, say: Callable[[str], None]) -> None:
    if plan.data.where == "players":
        say("data.where is 'players', so the data are neither checked nor downloaded here")
    elif plan.topology.generator not in ARRAY_GRAPHS:  # A game of arrays has no inputs, and may need much memory.
        game = prepare(plan, examined=False).game
        with inputs_of(plan).naming_places():
            build_measurements(plan, game.players)  # This loads the test rows.
