"""The commits of the models on Hugging Face's hub that a run has played, and loads again later."""

import re
from collections.abc import Container

from ....games.data.errors import DatasetNotFound
from ....games.data.preprocessing.encoders.network_files import hub_commit
from ....topology._support.json_text import load_record
from ....topology._support.phrases import on_one_line
from ...storage.directory import write_note
from ...storage.paths import RunPath
from ..experiment import Experiment, ExperimentError, inputs_of
from ..sections.model.entries import all_generators_of, kind_tags, personal_models_of
from ..sections.model.kinds import BLACK_BOXES, HUB_NAME

_REVISIONS = "revisions"
"""An optional key of `about.json`. It holds the commit of each of the `hub_models`."""

_TOKENIZER_FILES = ["*.json", "*.txt", "*.model", "*.jinja", "*.tiktoken"]
_WEIGHT_FILES = ["model*.safetensors", "*diffusion_pytorch_model.safetensors"]

_BUILT_IN = re.compile(r"tiny(-\d+)?(-sevens)?")
"""The names of the language models that are trained on first use."""


def record_revisions(directory: RunPath, experiment: Experiment) -> None:
    """Stores the `hub_revisions` in a new run."""
    if revisions := hub_revisions(experiment):
        write_note(directory, _REVISIONS, revisions)


def recorded_snapshots(directory: RunPath, names: Container[str], *, to_play: bool) -> dict[str, str]:
    """Returns the local folder with the recorded commit of each named model.

    To play, a model that is unchanged keeps its name, because the other machines of a cluster may lack that folder.

    Raises:
        DatasetNotFound: a commit is neither cached nor on the hub.
    """
    about = load_record(directory / "about.json", "restore it", ExperimentError) or {}
    snapshots = {}
    for name, commit in about.get(_REVISIONS, {}).items():
        if name in names and not (to_play and hub_commit(name, None) == commit):
            snapshots[name] = download(name, commit, weights=True)
    return snapshots


def hub_revisions(experiment: Experiment) -> dict[str, str]:
    """Returns the present commit of each of the `hub_models`, as far as this machine can know it."""
    if experiment.data.where == "players":
        return {}
    return {name: commit for name, _ in hub_models(experiment) if (commit := hub_commit(name, None))}


def hub_models(experiment: Experiment) -> list[tuple[str, bool]]:
    """Returns the pretrained models and tokenizers on the hub, and whether the weights of each are needed."""
    models = all_generators_of(experiment)
    models += [(one["kind"], one["options"]) for one in personal_models_of(experiment) if one["kind"] in BLACK_BOXES]
    absent = [one.path for one in inputs_of(experiment).entries if one.folder is None]
    found = set()
    for kind, options in models:
        model = kind if HUB_NAME.fullmatch(kind) else options.get("model")
        for name, weights in ((model, True), (options.get("tokenizer"), False)):
            if name in absent and not _BUILT_IN.fullmatch(name) and (kind == "diffusion" or kind_tags(kind).large):
                found.add((name, weights))
    return sorted(found)


def download(name: str, revision: str | None = None, *, weights: bool) -> str:
    """Copies a model to the cache of Hugging Face without loading it, and returns its folder there."""
    patterns = _TOKENIZER_FILES + _WEIGHT_FILES if weights else _TOKENIZER_FILES
    try:
        from huggingface_hub import snapshot_download

        return str(snapshot_download(name, revision=revision, allow_patterns=patterns))
    except Exception as error:  # The errors of the library have no common base class.
        model = repr(name) if revision is None else f"{name!r} at the commit {revision}"
        raise DatasetNotFound(
            f"the model {model} cannot be downloaded ({on_one_line(error):.200}); name a local folder"
        ) from None
