"""Numbered checkpoints, each of which stores a tree of arrays and plain values."""

import logging
from typing import Any, final

from ...topology._support.permissions import make_private
from .atomic import DRAFT
from .directory import NewerVersionError
from .paths import RunPath, listing
from .tree_files import read_tree, write_tree


class CheckpointError(ValueError):
    """A checkpoint cannot be read, because it is missing, damaged, or not in the format of nashgossip.

    Unlike with `ExperimentError`, the experiment file of the run may be valid.
    """


@final
class CheckpointStore:
    """The files `parent/name/NUMBER.safetensors`; see `tree_files`. A store can be used in another process.

    Arguments:
        parent: the parent folder. A local path is made absolute, so that it is valid in any working directory.
        kept: the number of checkpoints to keep, at least 1.
    """

    def __init__(self, parent: RunPath, name: str, kept: int = 2) -> None:
        self.parent = parent.absolute()
        self.folder = self.parent / name
        self.kept = kept

    def save(self, tree: Any, number: int) -> None:
        """Writes a checkpoint atomically, under a number from 0.

        Afterwards, all but the newest `kept` checkpoints are removed. Checkpoints with higher numbers are removed too,
        because they were written before the run was rolled back to an earlier state.

        Raises:
            TypeError: a leaf has an unsupported type, or a key is not a string.
            OSError: the checkpoint could not be written.
        """
        make_private(self.folder)
        write_tree(self.file(number), tree)
        self.forget_after(number)
        for old in self.numbers()[: -self.kept]:
            self.file(old).unlink(missing_ok=True)
        # Crashes leave temporary files behind. Those with this or a higher number may belong to a live process.
        for path in listing(self.folder):
            if path.suffix == DRAFT and path.name < f".{number:09d}":
                path.unlink(missing_ok=True)

    def load(self, number: int) -> Any:
        """Returns the tree of the checkpoint with this number.

        Raises:
            CheckpointError: the checkpoint is missing or damaged.
            NewerVersionError: a newer version of nashgossip wrote the checkpoint.
        """
        file = self.file(number)
        try:
            return read_tree(file)
        except NewerVersionError:
            raise
        except Exception as error:  # Damaged bytes can cause any exception.
            raise CheckpointError(f"checkpoint {file} cannot be read: {error or type(error).__name__}") from None

    def latest(self) -> tuple[int, Any] | None:
        """Returns the number and the tree of the newest readable checkpoint, or None if there are no checkpoints.

        Raises:
            CheckpointError: there are checkpoints, but none can be read.
        """
        numbers = self.numbers()
        for number in reversed(numbers):
            try:
                return number, self.load(number)
            except CheckpointError as error:
                logging.getLogger(__name__).warning("%s", error)
        if numbers:
            raise CheckpointError(
                f"none of the checkpoints {numbers} in {self.folder} can be read; remove them to start again"
            )
        return None

    def forget_after(self, number: int) -> None:
        """Removes all checkpoints whose number is higher than `number`, the newest first."""
        for later in reversed(self.numbers()):
            if later > number:
                self.file(later).unlink(missing_ok=True)

    def numbers(self) -> list[int]:
        """Returns the numbers of the existing checkpoints, in ascending order."""
        stems = (path.stem for path in listing(self.folder) if path.suffix == ".safetensors")
        return sorted(int(stem) for stem in stems if stem.isdecimal())

    def file(self, number: int) -> RunPath:
        """Returns the path of the checkpoint with this number."""
        return self.folder / f"{number:09d}.safetensors"


def stores_in(folder: RunPath) -> list[CheckpointStore]:
    """Returns the stores of a checkpoint folder and of its subfolders, which belong to the actors of a cluster."""
    folders = [folder, *(path for path in listing(folder) if path.is_dir())]
    return [CheckpointStore(path.parent, path.name) for path in folders]
