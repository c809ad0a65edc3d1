"""Recognises the definitions that this package wrote, and binds the input paths of a draft to its folder."""

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from typing import Any

from ...storage.paths import RunPath
from ...storage.stored import RUN_FILES, STUDY_FILES, holds_run, holds_study
from .inputs import Search, is_absolute, locate, normalised
from .overrides import Override, override, put_key
from .plain_yaml import read_yaml

HEADER = "# Edit this file, and pass it to `nashgossip run`."
"""The start of the comment that identifies such a file. Users keep these files, so it must not change."""


def is_written_file(file: RunPath) -> bool:
    """Returns whether a file exists, and `nashgossip run PATH` wrote it."""
    return bool(_written_content(file))


def is_stored_file(file: RunPath) -> bool:
    """Returns whether a file is the definition that a run or study stored, and not a user's file in its directory."""
    folder = file.parent
    if not (folder / "about.json").is_file() or is_written_file(file):
        return False
    # A study may lie beside the user's experiment.yaml, and a run may hold the user's study.yaml.
    has_trials = (folder / "played.yaml").is_file() or (folder / "trials").is_dir()
    is_study = not holds_run(folder) or (holds_study(folder) and has_trials)
    return file.name in (STUDY_FILES if is_study else RUN_FILES)


def pinned_inputs(file: RunPath, settings: Sequence[Override] = ()) -> dict[str, str]:
    """Returns the `Search.pinned` of an experiment file. It is empty unless `nashgossip run PATH` wrote the file.

    Paths in `settings` are not pinned, because the user gives them relative to the working directory. Neither are
    those of files that only the players read: they have no checksum by which a resumed run would find them again.
    """
    content = _written_content(file)
    given = _given_keys(settings)
    if not content or (_reader(given) or _reader(content)) == "players":
        return {}
    return dict.fromkeys(sorted(_relative_paths(content) - _relative_paths(given)), os.path.abspath(str(file.parent)))


def paths_in_settings(settings: Sequence[Override]) -> set[str]:
    """Returns the `normalised` relative input paths that settings name."""
    return _relative_paths(_given_keys(settings))


def _written_content(file: RunPath) -> dict[str, Any]:
    """Returns the keys of a file with the `HEADER`, and otherwise none."""
    content: dict[str, Any] = {}
    if not isinstance(file, Path):
        return content
    with suppress(OSError, ValueError):  # The reader of experiments reports these errors.
        text = file.read_text("utf-8-sig")
        comments = takewhile(lambda line: line.startswith("#") or not line.strip(), text.splitlines())
        if any(line.startswith(HEADER) for line in comments) and isinstance(keys := read_yaml(text), dict):
            content = {key: value for key, value in keys.items() if "." not in str(key)}
            for key in (key for key in keys if key not in content):
                put_key(content, str(key), keys[key])
    return content


def _given_keys(settings: Sequence[Override]) -> dict[str, Any]:
    given: dict[str, Any] = {}
    for setting in settings:
        with suppress(ValueError):  # It chooses a variant, or it is reported when the settings are applied.
            override(given, setting)
    return given


def _reader(content: Mapping[str, Any]) -> Any:
    data = content.get("data")
    return data.get("where") if isinstance(data, Mapping) else None


def _relative_paths(content: dict[str, Any]) -> set[str]:
    return {normalised(one.name) for one in locate(content, Search())[1].entries if not is_absolute(one.name)}
