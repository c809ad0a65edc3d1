"""The file `inputs.json`, which lets a run or a study find its input files again and detect changes to them.

The file contains checksums and relative folders, but no data and no absolute paths. The absolute paths of the folders
are kept in the user's cache. If a run or study is moved without its input files, it can therefore still find them on
the same machine.
"""

import hashlib
import json
import os
import shutil
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import IO, Any

from ....topology._support.cache import cache_folder
from ....topology._support.input_files import STORED_INPUTS, Given, is_object_name
from ....topology._support.json_text import load_json
from ...storage.atomic import whole_file, write_json, write_whole
from ...storage.cache_references import with_cache_paths, with_cache_references
from ...storage.paths import RunPath, listing
from ..experiment import ExperimentError
from .inputs import Input, Inputs, Search, exists, is_absolute, normalised, objects_in, places_text

_FILE = "inputs.json"


def record_inputs(directory: RunPath, inputs: Iterable[Input]) -> None:
    """Adds the input files that were found to the `inputs.json` of a run or study directory.

    A file that is already recorded keeps its original checksum. Objects are stored in the directory instead.
    """
    found = []
    for one in inputs:
        if isinstance(one.path, Given):
            _store_object(directory, one.path)
        elif one.folder is not None:
            found.append(one)
    if not found:
        return
    before = _read(directory)
    files = dict(before["files"])
    for one in found:
        if one.role != "unchecked" and (name := normalised(one.name)) not in files:
            with suppress(OSError):  # An unreadable file has no effect, or its reader reports it.
                files[name] = {"key": one.key, "sha256": _checksum(str(one.folder), name)}
    folders = [str(one.folder) for one in found if not is_absolute(one.name)]
    folders = list(dict.fromkeys([*folders, *filter(os.path.isdir, _recorded_folders(directory, before))]))
    record = before | {"files": files, "folders": _relative(folders, directory), "cache": _cached(folders)}
    if record != before:
        _write(directory, record)


def forget_checksums(directory: RunPath) -> None:
    """Removes the files from a directory's `inputs.json`, but keeps the folders in which inputs are looked up."""
    if (record := _read(directory))["files"]:
        _write(directory, record | {"files": {}})


def search_beside(file: RunPath) -> Search:
    """Returns the folders in which the inputs of an experiment file or a study file are looked up.

    The first folder is the one that contains the file. If the file is stored in a run or study directory, further
    folders follow: the folders in which the inputs were originally found, and then the parent folder of `runs`.
    """
    directory = file.parent
    own = [os.path.abspath(directory)] if isinstance(directory, Path) else []
    if not (directory / "about.json").is_file():
        return Search(own)
    objects = _stored_objects(directory)
    project = [str(Path(folder).parents[1]) for folder in own if Path(folder).parent.name == "runs"]
    return Search(
        list(dict.fromkeys([*own, *_recorded_folders(directory, _read(directory)), *project])), objects=objects
    )


def verified_search(
    directory: RunPath, search: Search, names: Collection[str] | None = None
) -> tuple[Search, str | None]:
    """Finds the input files that a run or study has recorded, and checks that they are unchanged.

    Each input is taken from the first folder that holds a file with the recorded checksum.

    Arguments:
        directory: the directory of a run or a study.
        search: the folders to try.
        names: the `normalised` paths that are needed; by default all that are recorded.

    Returns:
        A pair of a `Search` and an error message. The `Search` records the folder in which each unchanged input was
        found. The message describes the first input that is missing or has changed, and is None if there is no such
        input.
    """
    pinned, problems = {}, []
    for name, entry in _read(directory)["files"].items():
        if names is not None and name not in names:
            continue
        places = search.places(name)
        present = [folder for folder in places if exists(folder, name, "file")]
        same = next((folder for folder in present if _has_checksum(folder, name, entry["sha256"])), None)
        if same is not None:
            pinned[name] = os.path.abspath(same)
        elif present:
            problems.append(
                f"{entry['key']} is {name}, but {os.path.abspath(os.path.join(present[0], name))} differs from what "
                f"{directory} was played with; restore the original, or delete its entry in {directory / _FILE} to "
                "accept the change"
            )
        elif is_absolute(name):
            problems.append(f"{entry['key']} is {name}, which does not exist; {directory} needs it, so put it back")
        else:
            problems.append(
                f"{entry['key']} is {name}, which {directory} needs, but it is not in {places_text(places)}; change to "
                "the folder that has it, or copy it into one of these"
            )
    return replace(search, pinned={**search.pinned, **pinned}), next(iter(problems), None)


def _store_object(directory: RunPath, given: Given) -> None:
    file = directory / given
    if file.is_file():
        return
    file.parent.mkdir(parents=True, exist_ok=True)
    for suffix, content in given.beside.items():
        write_whole(file.with_suffix(suffix), content)
    with whole_file(file) as stream:
        given.write(stream)


def _stored_objects(directory: RunPath) -> dict[str, Given]:
    """Returns the objects that a run or a study has stored, by name. Their files are read when they are needed."""
    files = listing(directory.absolute() / STORED_INPUTS)
    objects = []
    for file in files:
        if is_object_name(f"{STORED_INPUTS}/{file.name}"):
            others = [other for other in files if other != file and other.name.startswith(f"{file.stem}.")]
            beside = {other.name.removeprefix(file.stem): other.read_bytes() for other in others}
            objects.append(Given(file.name, None, partial(_copy, file), beside))
    return objects_in(objects)


def _copy(file: RunPath, stream: IO[bytes]) -> None:
    with file.open("rb") as stored:
        shutil.copyfileobj(stored, stream)


def _read(directory: RunPath) -> dict[str, Any]:
    """Returns the content of a directory's `inputs.json`, or an empty record if the directory has no such file."""
    file = directory / _FILE
    if not file.is_file():
        return {"files": {}, "folders": [], "cache": ""}
    try:
        record = load_json(file)
        files = {
            with_cache_paths(name): {key: str(one[key]) for key in ("key", "sha256")}
            for name, one in record["files"].items()
        }
        return {"files": files, "folders": list(map(str, record["folders"])), "cache": str(record["cache"])}
    except (ValueError, LookupError, TypeError, AttributeError) as error:
        raise ExperimentError(
            f"{file} is damaged ({error}); delete it to continue without checking the inputs"
        ) from None


def _write(directory: RunPath, record: dict[str, Any]) -> None:
    files = {with_cache_references(name): entry for name, entry in record["files"].items()}
    write_json(directory / _FILE, record | {"files": files})


def _cached(paths: list[str]) -> str:
    """Saves absolute paths in the user's cache, and returns the key under which `_recorded_folders` finds them."""
    text = json.dumps(paths).encode()
    key = hashlib.sha256(text).hexdigest()[:32]
    if paths:
        # If the cache cannot be written, inputs are still looked up in the relative folders and the working directory.
        with suppress(OSError):
            cache_folder("inputs").mkdir(parents=True, exist_ok=True)
            write_whole(cache_folder("inputs") / key, text)
    return key


def _recorded_folders(directory: RunPath, record: dict[str, Any]) -> list[str]:
    """Returns the absolute paths of the folders of inputs, whether these were moved with the directory or not."""
    paths = []
    if isinstance(directory, Path):
        paths += [os.path.normpath(directory.resolve() / path) for path in record["folders"]]
    if record["cache"].isalnum():
        with suppress(OSError, ValueError):
            paths += load_json(cache_folder("inputs") / record["cache"], list)
    return paths


def _relative(folders: Iterable[str], directory: RunPath) -> list[str]:
    """Returns the paths of the folders relative to `directory`.

    A folder is omitted if it does not lie under the same top-level folder of the file system as `directory`.
    """
    if not isinstance(directory, Path):
        return []
    here = directory.resolve()
    near = [folder for one in folders if (folder := Path(one).resolve()).parts[:2] == here.parts[:2]]
    return list(dict.fromkeys(os.path.relpath(folder, here) for folder in near))


def _has_checksum(folder: str, name: str, checksum: str) -> bool:
    try:
        return _checksum(folder, name) == checksum
    except OSError:
        return False


def require_unambiguous(inputs: Inputs, given: Collection[str]) -> None:
    """Refuses a relative path that means different files in the working directory and in the experiment's folder.

    `given` holds the `normalised` paths that come from settings, which refer to the working directory.
    """
    for one in inputs.entries:
        name = normalised(one.name)
        is_public_folder = one.role == "unchecked" and not os.path.isfile(one.path)  # All its copies are alike.
        if one.folder is None or is_public_folder or name in given or name in inputs.search.pinned:
            continue
        folders = [place for place in inputs.search.places(name) if exists(place, name, one.role)]
        if len(folders) > 1 and not folders[0] and not _have_same_content(folders[0], folders[1], name):
            raise ExperimentError(
                f"{one.key} is {one.name}, which may be {one.location} or {os.path.join(folders[1], name)}, and these "
                "differ; give the full path of one"
            )


def _have_same_content(folder: str, other: str, name: str) -> bool:
    """Returns whether an input is the same in two folders. Inputs that cannot be compared count as the same."""
    try:
        if os.path.samefile(os.path.join(folder, name), os.path.join(other, name)):
            return True
        return _checksum(folder, name) == _checksum(other, name)
    except OSError:
        return True


def _checksum(folder: str, name: str) -> str:
    """Returns the SHA-256 of a file, or of the names and contents of the files in a folder.

    Raises:
        OSError: the file cannot be read, or can be read only once, like a pipe.
    """
    path = Path(folder, os.path.expanduser(name))
    if path.is_dir():
        files = input_files_in(path)
        lines = sorted(f"{file.relative_to(path).as_posix()} {_checksum('', str(file))}" for file in files)
        return hashlib.sha256(json.dumps(lines).encode()).hexdigest()
    if not path.is_file():
        raise OSError(f"{path} is not a regular file")
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def input_files_in(folder: Path, above: tuple[Path, ...] = ()) -> Iterator[Path]:
    """Yields all files in a folder and its subfolders, except hidden files and the results of runs and studies."""
    real = folder.resolve()
    has_results = any((folder / name).is_file() for name in ("experiment.yaml", "study.yaml"))
    if real in above or (has_results and (folder / "about.json").is_file()):
        return
    for path in (path for path in folder.iterdir() if not path.name.startswith(".")):
        if path.is_dir():
            yield from input_files_in(path, (*above, real))
        elif path.is_file():
            yield path
