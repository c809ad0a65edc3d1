"""Loading the inputs of a job before it is submitted, which checks them and fills the download caches."""

import re
from collections.abc import Callable, Iterable

from ...games.data.errors import DatasetNotFound
from ...games.fleet.graphs import ARRAY_GRAPHS
from ...topology._support.notes import is_caused_by
from ...topology._support.phrases import on_one_line
from ..experiments.experiment import Experiment, ExperimentError, inputs_of
from ..experiments.measurements import build_measurements
from ..experiments.prepare import prepare
from ..experiments.sections.model.entries import all_generators_of
from ..experiments.sections.model.kinds import HUB_NAME
from ..experiments.sections.model.lookup import kind_tags

_TOKENIZER_FILES = ["*.json", "*.txt", "*.model", "*.jinja", "*.tiktoken"]

_BUILT_IN = re.compile(r"tiny(-\d+)?(-sevens)?")
"""The names of the language models that are trained on first use."""


def preload(experiments: Iterable[Experiment], say: Callable[[str], None]) -> None:
    """Builds the games of experiments as a run does, and downloads their language models.

    Experiments with the same data, graph, network and kind of model are loaded once. A study continues after a failed
    trial, so a failure is only passed to `say` if another experiment can be loaded. An input that cannot be opened or
    downloaded is always passed to `say`, because it may exist only on the compute nodes.

    Raises:
        ValueError: no experiment can be loaded.
    """
    seen, failures = set[str](), list[ValueError]()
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
                for name, weights in _hub_models(experiment):
                    _download(name, weights=weights)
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


def _hub_models(experiment: Experiment) -> list[tuple[str, bool]]:
    """Returns the language models and tokenizers on Hugging Face's hub, and whether the weights of each are needed.

    Unlike other pretrained models, these are not loaded when the game is built.
    """
    models = all_generators_of(experiment)
    absent = [
        one.path for one in inputs_of(experiment).entries if one.folder is None and not _BUILT_IN.fullmatch(one.path)
    ]
    named = [(kind, key, given.get(key)) for kind, given in models for key in ("model", "tokenizer")]
    on_hub = [(kind, key, name) for kind, key, name in named if name in absent]
    on_hub += [(kind, "model", kind) for kind, _ in models if kind in absent and HUB_NAME.fullmatch(kind)]
    return sorted({(name, key == "model") for kind, key, name in on_hub if kind_tags(kind).large})


def _download(name: str, *, weights: bool) -> None:
    """Copies a model to the cache of Hugging Face without loading it, because a login node has little memory."""
    try:
        from huggingface_hub import snapshot_download

        snapshot_download(
            name, allow_patterns=_TOKENIZER_FILES + ["model*.safetensors"] * weights, ignore_patterns="*/*"
        )
    except Exception as error:  # The errors of the library have no common base class.
        reason = on_one_line(error)
        raise DatasetNotFound(f"the model {name!r} cannot be downloaded ({reason:.200}); name a local folder") from None
