"""Checks that a stored run is continued or evaluated on the rows that it was played with."""

from collections.abc import Iterable

from ...agents.plugins import lost_states
from ...games import FleetGame, Game
from ...games.data.preprocessing.preprocessor import Preprocessor
from ...games.privacy import PrivacyError
from ...topology._support.notes import has_kind
from ..experiments.experiment import inputs_of, releases_folder
from ..experiments.files.overwriting import check_directory
from ..experiments.prepare import Prepared
from ..storage.checkpoints import CheckpointError, stores_in
from .directory import RunDirectoryError
from .outdated import refusal, stored_rules
from .provenance import ROWS_HASH, rows_hash
from .run import Run


def require_same_rules(run: Run, *, resumes: bool = False) -> None:
    """Refuses a run of an outdated format whose rows or noise may differ now. It reads no data, and writes nothing.

    Arguments:
        resumes: whether its checkpoints are needed too.

    Raises:
        RunDirectoryError: the message names the commit that can finish the run.
    """
    experiment = run.experiment.model_dump()
    rules = stored_rules(run.folder / "experiment.yaml")
    if rules is None:
        return
    reason = rules.other_rows(experiment)
    if reason is None and resumes:
        reason = rules.other_checkpoints()
    if reason is not None:
        raise RunDirectoryError(refusal(run.path, reason))


def require_same_run(run: Run, ready: Prepared) -> None:
    """Checks that an experiment has the releases and the rows of the run that it continues, and lies outside of it.

    Raises:
        PrivacyError: the noise is secret, and the experiment was not loaded from the run.
        RunDirectoryError: the players have other rows than before.
    """
    experiment = ready.experiment
    if experiment.privacy.has_secret_noise and releases_folder(experiment) != run.folder.absolute():
        raise PrivacyError(
            f"the run in {run.path} has secret noise, but its experiment was prepared with new releases; "
            "prepare `Run.experiment` instead"
        )
    require_same_rows(run, ready.game)
    check_directory(run.folder, inputs_of(experiment).entries)


def require_same_rows(run: Run, game: Game | FleetGame) -> None:
    """Raises `RunDirectoryError` unless a game has the rows whose hash the run has stored, if it has one."""
    stored = run.about.get(ROWS_HASH)
    if stored is not None and stored != rows_hash(game):
        versions = run.about.get("versions", {})
        played_with = ", ".join(f"{name} {version}" for name, version in versions.items() if version)
        raise RunDirectoryError(
            f"the players would get other private or held-out rows than they had in {run.path}, so nothing was "
            f"changed; restore the data, the experiment.yaml and the versions of that run ({played_with})"
        )


def require_whole_state(run: Run) -> None:
    """Refuses to extend a run whose checkpoint lacks the state of a plug-in, before its results are set aside."""
    for store in stores_in(run.folder / "checkpoints"):
        try:
            reason = next(lost_states([store.load(number) for number in store.numbers()[-1:]]), None)
        except CheckpointError:  # Restoring reports the damage.
            continue
        if reason is not None:
            raise RunDirectoryError(
                f"{run.path} cannot be continued with your function or rule, so nothing was changed: {reason}"
            )


def require_same_texts(run: Run, preprocessors: Iterable[Preprocessor]) -> None:
    """Refuses a run without a hash of its rows if its texts have been normalised now, which they were not then."""
    notes = [note for preprocessor in preprocessors for note in preprocessor.template.notes]
    if any(has_kind(note, "normalised") for note in notes) and ROWS_HASH not in run.about:
        raise RunDirectoryError(refusal(run.path, "its texts were not normalised"))
