"""Describes the data that the argument of `nashgossip data` names."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from ..experiments.data_view import DataView, view_data, view_file
from ..experiments.drafting.draft import draft_experiment
from ..experiments.experiment import ExperimentError
from ..experiments.files.loading import experiment_names, load_experiment, load_stored
from ..experiments.files.overrides import with_settings
from ..runs.continuing import require_known_rows
from ..runs.run import Run
from ..storage.paths import RunPath, run_path


def view_source(source: str, settings: Sequence[str], *, for_schema: bool) -> DataView:
    """Describes a run, an experiment, or a path as `nashgossip run` reads it.

    With `for_schema`, no role is assumed for the columns of a single table, so that its schema lists them all.
    """
    if (run_path(source) / "experiment.yaml").is_file():
        return _view_run(run_path(source), settings)
    path = Path(source)
    if source in experiment_names() or path.suffix.lower() in (".yaml", ".yml"):
        return view_data(load_experiment(source, settings, to_play=False))
    if not path.exists():
        raise ExperimentError(f"there is no file {source}, and no built-in experiment of this name")
    given = with_settings({}, settings).get("data")
    if (for_schema and path.is_file()) or (isinstance(given, Mapping) and "source" in given):
        return view_file(source, settings)
    try:
        draft = draft_experiment(path, settings)
        return replace(view_data(draft.experiment()), drafted=draft.notes)
    except ValueError as refusal:
        return _view_refused(path, settings, refusal)


def _view_refused(path: Path, settings: Sequence[str], refusal: ValueError) -> DataView:
    """Describes data that cannot be played yet, because its columns help to choose a label or to find the fault."""
    try:
        view = view_file(str(path), settings)
    except ValueError as error:
        if path.is_dir() or str(error) == str(refusal):
            raise refusal from None
        raise ExperimentError(f"{error}\n`nashgossip run` would stop too: {refusal}") from error
    return replace(view, drafted=(f"only the columns are shown, because `nashgossip run` would stop: {refusal}",))


def _view_run(directory: RunPath, settings: Sequence[str]) -> DataView:
    require_known_rows(Run.existing(directory))
    return view_data(load_stored(directory, settings, needs=("data.", "topology.")))
