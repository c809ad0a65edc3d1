"""Loading the inputs of a job before it is submitted, which checks them and fills the download caches."""

from collections.abc import Callable, Iterable

from ...games.data.errors import DatasetNotFound
from ...games.fleet.graphs import ARRAY_GRAPHS
from ...topology._support.notes import is_caused_by
from ..experiments.evaluation import build_measurements
from ..experiments.experiment import Experiment, ExperimentError, inputs_of
from ..experiments.files.hub_record import download, hub_models
from ..experiments.prepare import prepare


def preload(experiments: Iterable[Experiment], say: Callable[[str], None]) -> None:
    """Builds the games of experiments as a run does, and downloads their language models.

    Experiments with the same data, graph, network and kind of model are loaded once. A study continues after a failed
    trial, so a failure is only passed to `say` if another experiment can be loaded. An input that cannot be opened or
    downloaded is always passed to `say`, because it may exist only on the compute nodes.

    Raises:
        ValueError: no experiment can be loaded.
    """
    seen = set[str]()
    failures = list[ValueError]()
    for experiment in experiments:
        models = [one.path for one in inputs_of(experiment).entries if one.role == "model"]
        key = repr(
            (
                experiment.data,
                experiment.topology,
                experiment.network,
                experiment.model.kind,
                experiment.model.family,
                models,
            )
        )
        if key not in seen:
            seen.add(key)
            try:
                _load_data(experiment, say)
                for name, weights in hub_models(experiment):
                    download(name, weights=weights)
            except ValueError as error:
                if is_caused_by(error, OSError, DatasetNotFound):  # This machine cannot reach a file or a server.
                    say(f"the job will fail unless its nodes can load this input: {error}")
                else:
                    failures.append(error)
                    seen.remove(key)  # The cause may be a setting that the next experiment changes.
    if failures and not seen:
        raise ExperimentError(f"{failures[0]} (to skip this check, use: nashgossip slurm --no-load)") from failures[0]
    for failure in dict.fromkeys(map(str, failures)):
        say(f"some trials will fail: {failure}")


def _load_data(experiment: Experiment, say: Callable[[str], None]) -> None:
    if experiment.data.where == "players":
        say("data.where is 'players', so the data are neither checked nor downloaded here")
    elif experiment.topology.generator not in ARRAY_GRAPHS:  # A game of arrays has no inputs, and may need much memory.
        game = prepare(experiment, examined=False).game
        with inputs_of(experiment).naming_places():
            build_measurements(experiment, game.players)  # This loads the test rows.
