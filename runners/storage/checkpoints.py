"""Checkpoints, which store trees of arrays and plain values in safetensors files."""

import logging
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, final

from ...topology._support.permissions import make_private
from .atomic import DRAFT, whole_file
from .directory import NewerVersionError
from .file_names import require_file_name
from .paths import RunPath, listing, run_path
from .tree_files import EncodedTree, read_tree

_SUFFIX = ".safetensors"


class CheckpointError(ValueError):
    """A checkpoint cannot be read, because it is missing, damaged, or not in the format of nashgossip.

    Unlike with `ExperimentError`, the experiment file of the run may be valid.
    """


def _warn_of(error: CheckpointError) -> None:
    logging.getLogger(__name__).warning("%s", error)


@final
@dataclass(frozen=True)
class CheckpointStore:
    """Numbered checkpoints in the folder `parent/name`. A store can be pickled and used in another process.

    A checkpoint is a tree of dictionaries, lists, arrays, numbers, strings, booleans and None. Each checkpoint is a
    file `NUMBER.safetensors`. The tensor `tree` holds the JSON text of everything except the arrays. The arrays are
    concatenated, in the order of the tree, into one tensor per data type (`float64`, `int64`, …). The tensor `checksum`
    detects damage to these tensors, and the tensor `format` holds `directory.FORMAT`. With so few tensors, the file
    header stays small for a tree of any size. This matters because safetensors limits the header to 100 MB.

    In the JSON text, `{"$array": TYPE, "shape": SHAPE}` stands for the next elements of the tensor `TYPE`. A read-only
    array is stored once, even if it occurs several times in the tree. An example is the rows of a message with several
    receivers. The array's later occurrences are `{"$array": K}`, which refers to the K-th stored array, counted from 0
    over all types. Such an array is loaded as a single read-only array. All other arrays are loaded as separate,
    writable arrays. After 1,000 references, an array is stored again. If a reader copies every array, this limit bounds
    the memory that a forged file can consume.

    A matrix of bytes, such as a batch of texts, is stored as its zlib stream, and its placeholder also has the entry
    `"deflated": [TYPE, ROWS, COLUMNS]`.

    Arrays are streamed to and from the file, so neither saving nor loading needs memory for a second copy of them.

    Arguments:
        parent: the parent folder. A local path is made absolute, so that it is valid in any working directory.
        name: the name of the store's folder. The name must be a plain file name.
        kept: the number of checkpoints to keep.

    Raises:
        ValueError: `name` is not a valid file name, or `kept` is below 1.
    """

    parent: RunPath
    name: str
    kept: int = 2

    def __post_init__(self) -> None:
        require_file_name(self.name)
        if self.kept < 1:
            raise ValueError(f"kept is {self.kept}, expected at least 1 checkpoint to keep")
        object.__setattr__(self, "parent", run_path(self.parent).absolute())

    @property
    def folder(self) -> RunPath:
        """The folder that contains the checkpoints."""
        return self.parent / self.name

    def save(self, tree: Any, number: int) -> None:
        """Writes a checkpoint atomically.

        Afterwards, all but the newest `kept` checkpoints are removed. Checkpoints with higher numbers are removed too,
        because they were written before the run was rolled back to an earlier state.

        Arguments:
            tree: the tree to save. The keys of its dictionaries must be strings.
            number: the number of the checkpoint, from 0.

        Raises:
            TypeError: a leaf has an unsupported type, or a key is not a string.
            ValueError: the number is negative.
            OSError: the checkpoint could not be written.
        """
        if number < 0:
            raise ValueError(f"number is {number}, expected a number from 0")
        encoded = EncodedTree(tree)
        make_private(self.folder)
        _write(self._file(number), encoded)
        numbers = self.numbers()
        stay = [n for n in numbers if n <= number][-self.kept :]
        for other in numbers:
            if other not in stay:
                self._file(other).unlink(missing_ok=True)
        # Remove temporary files that crashes left behind. Those with this or a higher number may belong to a live
        # process.
        for path in listing(self.folder):
            if path.suffix == DRAFT and path.name < f".{number:09d}":
                path.unlink(missing_ok=True)

    def replace(self, tree: Any, number: int) -> None:
        """Replaces the tree of one checkpoint atomically, and leaves all other checkpoints unchanged.

        Raises:
            TypeError, OSError: as for `save`.
        """
        _write(self._file(number), EncodedTree(tree))

    def load(self, number: int) -> Any:
        """Loads the checkpoint with this number, and returns its tree.

        Loading executes no code, and the size of the result is bounded by the size of the file.

        Raises:
            CheckpointError: the checkpoint is missing or damaged.
            NewerVersionError: a newer version of nashgossip wrote the checkpoint.
        """
        file = self._file(number)
        try:
            return read_tree(file)
        except NewerVersionError:
            raise
        except Exception as error:  # Damaged bytes can cause any exception.
            raise CheckpointError(f"checkpoint {file} cannot be read: {error or type(error).__name__}") from None

    def latest(self, on_damaged: Callable[[CheckpointError], None] = _warn_of) -> tuple[int, Any] | None:
        """Returns the number and the tree of the newest readable checkpoint, or None if there are no checkpoints.

        Arguments:
            on_damaged: a callback that receives the error whenever a newer checkpoint cannot be read. By default, the
                error is logged.

        Raises:
            CheckpointError: there are checkpoints, but none can be read.
        """
        numbers = self.numbers()
        for number in reversed(numbers):
            try:
                return number, self.load(number)
            except CheckpointError as error:
                on_damaged(error)
        if numbers:
            raise CheckpointError(
                f"none of the checkpoints {numbers} in {self.folder} can be read; remove them to start again"
            )
        return None

    def forget_after(self, number: int) -> None:
        """Removes all checkpoints whose number is higher than `number`, the newest first.

        Raises:
            OSError: a checkpoint could not be removed.
        """
        for later in sorted((n for n in self.numbers() if n > number), reverse=True):
            self._file(later).unlink(missing_ok=True)

    def numbers(self) -> list[int]:
        """Returns the numbers of the existing checkpoints, in ascending order."""
        stems = (path.stem for path in listing(self.folder) if path.suffix == _SUFFIX)
        return sorted(int(stem) for stem in stems if stem.isdecimal())

    def _file(self, number: int) -> RunPath:
        return self.folder / f"{number:09d}{_SUFFIX}"


def stores_in(folder: RunPath) -> list[CheckpointStore]:
    """Returns the `CheckpointStore` objects of a checkpoint folder and of its subfolders.

    The subfolders hold the checkpoints of the actors of a cluster.
    """
    folders = [folder, *(path for path in listing(folder) if path.is_dir() and not path.name.startswith("."))]
    return [CheckpointStore(path.parent, path.name) for path in folders]


def _write(path: RunPath, tree: EncodedTree) -> None:
    with whole_file(path) as file:
        tree.write(file)
