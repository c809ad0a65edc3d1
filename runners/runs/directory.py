"""The directory of a run, on a local disk or at a URL."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, final

from ...topology._support.json_text import load_record
from ...topology._support.permissions import make_private
from ..storage.directory import format_of, is_vacant, only_writer, require_readable
from ..storage.mirror import Mirror
from ..storage.paths import RunPath, StorageError, reaching
from ..storage.stored import holds_run, holds_study

COLUMNS = "columns.json"
PREPROCESSOR = "preprocessor.json"
RESEMBLANCE = "resemblance.json"
DRIVER_SCORES = "scores.json"
SCHEMA_DRAFT = "schema-draft.yaml"
QUALITY = "quality.json"
WRITTEN = "written.jsonl"

INCOMPLETE = "incomplete"
"""An empty file that exists from the start of play until all results and models are stored.

It is written in advance, because a full disk may have no room for a note on what is missing.
"""

UNFULFILLED = "unfulfilled"
"""An empty file that exists from the start of play until the requests of the run are fulfilled; see `Request`.

It is separate from `INCOMPLETE`, because some engines would lose their stored models by playing the end again.
"""

MODELS = "models"
"""The folder of the final generators."""

PERSONAL_MODELS = "personal"
"""The folder of a run that holds the trained personal models."""


class RunDirectoryError(ValueError):
    """A run directory exists already, is missing or invalid, cannot be created, or contains a damaged file.

    Unlike with `ExperimentError`, the experiment itself is valid.
    """


@final
class RunDirectory:
    """The place of a run's files, which `Run` reads and `RunWriter` writes.

    A directory at a URL is copied to a local folder on first use. `fetch` updates the copy, and `upload` stores it.

    Attributes:
        begun: whether the experiment has been written, so that its absence means that the run was removed.
    """

    def __init__(self, path: RunPath, *, begun: bool) -> None:
        self._path = path
        self._absolute = path.absolute() if isinstance(path, Path) else path
        self.begun = begun
        self._locked = False
        self._mirror: Mirror | None = None

    @staticmethod
    def create(path: RunPath) -> RunDirectory:
        """Creates the directory of a new run, or raises `RunDirectoryError`. An empty directory may exist already."""
        try:
            with reaching(path, "made"):
                path.mkdir(parents=True, exist_ok=True)
                if vacant := is_vacant(path):
                    make_private(path)
        except FileExistsError:
            vacant = False
        except OSError as error:
            why = error.strerror or error
            raise RunDirectoryError(f"{path} cannot be made: {why}; choose another directory") from None
        if not vacant:
            begun = holds_run(path)
            more = f"; nashgossip resume {path} continues the run in it" if begun else ""
            raise RunDirectoryError(f"{path} exists already; choose another directory, or move it away{more}")
        return RunDirectory(path, begun=False)

    @staticmethod
    def open(path: RunPath) -> RunDirectory:
        """Opens the directory of a run that has begun, or raises `RunDirectoryError`."""
        with reaching(path, "read"):
            begun = holds_run(path)
        if not begun:
            raise RunDirectoryError(_why_no_run(path))
        require_readable(path, format_of(path))
        return RunDirectory(path, begun=True)

    @property
    def path(self) -> RunPath:
        """The path as it was given, or its absolute form if the working directory has changed."""
        with suppress(FileNotFoundError):  # the working directory was removed
            if self._absolute is self._path or self._path.absolute() == self._absolute:
                return self._path
        return self._absolute

    @property
    def folder(self) -> Path:
        """The local folder that holds the files."""
        if isinstance(self.path, Path):
            return self.path
        if self._mirror is None:
            self._mirror = Mirror(self.path)
            self._mirror.fetch()
        return self._mirror.folder

    def require_folder(self) -> Path:
        """Returns the local folder of the run, or raises `RunDirectoryError` if the run was moved or removed.

        The check is skipped in the process that is writing the run. That process fails at its next write anyway, and
        must still be able to clean up.
        """
        folder = self.folder
        evidence = folder / "experiment.yaml" if self.begun else folder
        if not self._locked and not evidence.exists():
            raise RunDirectoryError(
                f"the run in {self.path} was moved or removed; put it back, or open it where it is now with read_run"
            )
        return folder

    def read_json(self, name: str, expected: type[object] = dict) -> Any:
        """Reads a JSON file of the run, or returns None if it is missing."""
        return load_record(
            self.require_folder() / name, "remove it, or play the run again", RunDirectoryError, expected
        )

    @contextmanager
    def lock(self) -> Iterator[None]:
        """Excludes other writers for the duration of the block, or raises `BusyError`. Other accounts lose access."""
        with only_writer(self.path):
            make_private(self.path)
            self.fetch()  # another process may have written before the lock was taken
            self._locked = True
            try:
                yield
            finally:
                self._locked = False

    def fetch(self) -> None:
        """Updates the local copy, if there is one, and checks that the run is still there."""
        if self._mirror is not None:
            self._mirror.fetch()
            self.require_folder()
        elif isinstance(self.path, Path):
            self.require_folder()

    def upload(self) -> None:
        """Writes the local copy, if there is one, back to its URL. The copy is kept if that fails."""
        if self._mirror is not None:
            try:
                self._mirror.save()
            except StorageError as error:
                raise StorageError(f"{error}; the local copy of the run is in {self._mirror.keep()}") from error


def _why_no_run(path: RunPath) -> str:
    if holds_study(path):
        return (
            f"{path} is a study, expected a run; a study keeps only the metrics of its trials, so play one "
            "setting with run_experiment or nashgossip run"
        )
    if isinstance(path, Path) and not path.exists():
        return f"there is no directory {path}"
    return f"{path} is not a run directory: it holds no experiment.yaml"
