"""Checks that a stored run is continued or evaluated on the rows that it was played with."""

from ...agents.plugins import lost_states
from ...games import FleetGame, Game
from ...games.privacy import PrivacyError
from ..experiments.experiment import inputs_of, releases_folder
from ..experiments.files.overwriting import check_directory
from ..experiments.prepare import Prepared
from ..storage.checkpoints import CheckpointError, stores_in
from ..storage.formats import has_reproducible_game
from .directory import RunDirectoryError
from .outdated import outdated_experiment, refusal
from .provenance import ROWS_HASH, rows_hash
from .run import Run


def require_current_run(run: Run) -> None:
    """Raises `RunDirectoryError` for a run of a release before 0.11. It reads no data, and writes nothing."""
    if _is_outdated(run):
        raise RunDirectoryError(refusal(run.path))


def require_known_rows(run: Run) -> None:
    """Like `require_current_run`, but accepts an older run if every release gives it the same rows."""
    if not has_reproducible_game(run.experiment.model_dump()):
        require_current_run(run)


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


def _is_outdated(run: Run) -> bool:
    """An older run that 0.11 has resumed counts as current. It has a hash of its rows, and 0.10.0 cannot open it."""
    return ROWS_HASH not in run.about and outdated_experiment(run.folder / "experiment.yaml") is not None
