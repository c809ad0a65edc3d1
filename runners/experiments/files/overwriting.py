"""Keeps outputs from replacing the inputs and the stored files of runs and studies.

Each function that can replace a file at a path of the user's choice calls `check_outputs` before it writes. Each one
that stores results in an existing directory calls `check_directory`.
"""

import os
import sys
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import TypeAlias

from ....topology._support.names import trusted
from ....topology._support.user_code.ownership import source_file
from ...storage.cache_references import with_cache_paths
from ...storage.formats import files_of_command
from ...storage.paths import RunPath, real_path
from ...storage.stored import holds_run, holds_study, stored_files
from .input_record import (
    has_checksum,
    input_files_in,
    recorded_checksums,
    recorded_folders,
    search_beside,
    unchecked_paths,
)
from .inputs import Input, exists, locate, normalised
from .plain_yaml import read_yaml

_Identity: TypeAlias = tuple[int, int]
"""The device and the inode of a file, which all paths and links to it share."""


class OverwriteError(ValueError):
    """An output would replace an input or a stored file. Unlike with `OSError`, the file could be written."""


def check_outputs(
    outputs: Collection[RunPath], directory: RunPath | None = None, inputs: Iterable[str | Path] = ()
) -> None:
    """Raises `OverwriteError` if an output is an input, a trusted module, or a stored file of any run or study.

    Any other existing file, such as an earlier output, may be replaced.

    Arguments:
        outputs: the files to be written, with their final suffixes.
        directory: the run or study from which the outputs are made.
        inputs: further files and folders that the caller reads.
    """
    for output in outputs:
        _require_not_stored(output, directory)
    existing = {identity: output for output in outputs if (identity := _identity(output)) is not None}
    if not existing:
        return
    files = [file for path in (*inputs, *module_files()) for file in _replaced_files(Path(path), existing)]
    if directory is not None and _holds_results(directory):
        files += _replaced_inputs_of(directory, existing)
    for file in files:
        output = next(output for identity, output in existing.items() if identity == _identity(file))
        raise OverwriteError(f"writing {output} would replace the input {file}; choose another path for the output")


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


def input_paths(directory: RunPath) -> list[str]:
    """Returns the absolute paths that may hold the inputs of a run or a study."""
    named = (
        os.path.abspath(_path(place, name)) for name, places in _named_inputs(directory).items() for place in places
    )
    return [*named, *unchecked_paths(directory)]


def module_files() -> list[str]:
    """Returns the files of the user's trusted modules that have been imported."""
    return [os.path.abspath(file) for name in trusted() if (file := source_file(sys.modules.get(name)))]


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


def _replaced_inputs_of(directory: RunPath, outputs: Collection[_Identity]) -> Iterator[Path]:
    """Yields the inputs and the stored files of a run or a study that are among the outputs."""
    stored = [directory / name for name in stored_files(directory)] if isinstance(directory, Path) else []
    for path in (*stored, *map(Path, unchecked_paths(directory))):
        yield from _replaced_files(path, outputs)
    checksums = recorded_checksums(directory)
    for name, places in _named_inputs(directory).items():
        for place in places:
            files = _replaced_files(_path(place, name), outputs)
            if not files:
                continue
            if name in checksums and _were_not_read(files, name, checksums[name], place, places, directory):
                continue
            yield from files


def _were_not_read(
    files: Collection[Path], name: str, checksum: str, place: str, places: Iterable[str], directory: RunPath
) -> bool:
    """Returns whether the checksum of the input `name` proves that these files in `place` are no part of it."""
    if _path(place, name).is_dir() and has_checksum(place, name, checksum, without=files):
        return True  # They were added to the folder later.
    # An edited input is still the user's data, but a file of the same name in another folder is unrelated.
    if os.path.abspath(place) in recorded_folders(directory) or has_checksum(place, name, checksum):
        return False
    return any(has_checksum(other, name, checksum) for other in places)


def _named_inputs(directory: RunPath) -> Mapping[str, list[str]]:
    """Returns the folders in which each input path of a run or a study exists."""
    definition = directory / ("study.yaml" if holds_study(directory) else "experiment.yaml")
    search = search_beside(definition)
    # inputs.json may be missing: the manual advises removing it before a run is published.
    content = with_cache_paths(read_yaml(definition.read_text("utf-8"), stored=True))
    if isinstance(content, dict):
        content = content.get("experiment", content)
    names = [normalised(one.name) for one in locate(content, search)[1].entries]
    names += [*recorded_checksums(directory), *files_of_command(directory)]
    return {name: [place for place in search.places(name) if exists(place, name, "file")] for name in names}


def _path(place: str, name: str) -> Path:
    return Path(place, os.path.expanduser(name))


def _replaced_files(path: Path, outputs: Collection[_Identity]) -> list[Path]:
    """Returns the files at or below a path that are among the outputs."""
    files = []
    with suppress(PermissionError):  # Nothing was read from a folder that cannot be listed.
        for file in input_files_in(path) if path.is_dir() else [path]:
            if _identity(file) in outputs:
                files.append(file)
    return files


def _identity(path: RunPath) -> _Identity | None:
    real = real_path(path)
    if not isinstance(real, Path):
        return None
    try:
        status = real.stat()
    except OSError:
        return None
    return status.st_dev, status.st_ino
