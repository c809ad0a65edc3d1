"""Keeps outputs from replacing other files.

Each function that can replace a file at a path of the user's choice writes it within `replacing_own`. Each one that
stores results in an existing directory calls `check_directory`.
"""

from collections.abc import Collection, Container, Iterable
from contextlib import AbstractContextManager
from pathlib import Path

from ....topology.outputs import OverwriteError, writing_outputs
from ...storage.paths import RunPath, real_path
from ...storage.stored import holds_run, holds_study, stored_files
from .inputs import Input


def replacing_own(
    kind: str,
    outputs: Collection[RunPath],
    directory: RunPath | None = None,
    *,
    own: Container[str] = (),
    inputs: Iterable[str | Path] = (),
) -> AbstractContextManager[None]:
    """Returns the context of `writing_outputs`, for files that are neither inputs nor stored by any run or study.

    Arguments:
        kind: what the files hold, such as "report".
        outputs: the files to be written, with their final suffixes.
        directory: the run or study from which the outputs are made.
        own: the names of the outputs that belong to that directory, and can always be replaced there.
        inputs: the files that the caller reads, which may be earlier outputs.

    Raises:
        OverwriteError: an output would replace another file.
    """
    read = {real_path(Path(path)) for path in inputs}
    others = []
    for output in outputs:
        _require_not_stored(output, directory)
        place = real_path(output)
        if place in read:
            raise OverwriteError(f"writing {output} would replace an input; choose another path for the output")
        if directory is None or output.name not in own or place != real_path(directory) / output.name:
            others.append(output)
    return writing_outputs(kind, others)


def check_directory(directory: RunPath, inputs: Iterable[Input]) -> None:
    """Raises `OverwriteError` if an input lies where a run or a study stores its own files."""
    home = real_path(directory)
    if not isinstance(home, Path):
        return
    for one in inputs:
        if one.location is not None and _is_stored_in(Path(one.location).resolve(), home):
            raise OverwriteError(
                f"{one.key} is {one.name}, which {directory} would replace by a file of its own; move the input out of "
                "that directory"
            )


def _require_not_stored(output: RunPath, directory: RunPath | None) -> None:
    """Refuses the path of a stored file, even of one that an unfinished run has yet to write."""
    path = real_path(output)
    home: RunPath | None
    if isinstance(path, Path):
        home = next(filter(_holds_results, path.parents), None)
    else:  # The user may have no access to the other folders of a remote storage.
        home = next((folder for folder in path.parents if str(folder) == str(directory)), None)
    if home is not None and _is_stored_in(path, home):
        raise OverwriteError(f"{output} is among the files that {home} stores; choose another path for the output")


def _is_stored_in(path: RunPath, home: RunPath) -> bool:
    names = stored_files(home)
    return any(one.name in names and str(one.parent) == str(home) for one in (path, *path.parents))


def _holds_results(folder: RunPath) -> bool:
    try:
        # The user's project may have an experiment.yaml or a study.yaml too.
        return (folder / "about.json").is_file() and (holds_run(folder) or holds_study(folder))
    except OSError:  # The writer reports a path that cannot be used.
        return False
