"""Finds the directory of a run or a study that is given as an object or as a path, and lists what it stores."""

import os
from typing import Protocol

from .paths import RunPath, run_path

_COMMON_FILES = (".lease", ".lock", "about.json", "inputs.json")

RUN_FILES = frozenset(
    (
        *_COMMON_FILES,
        *("experiment.yaml", "encoders.json", "columns.json", "graph.graphml", "listening.npz", "releases.safetensors"),
        *("code.json", "preprocessor.json", "schema-draft.yaml", "fork.safetensors"),
        *("incomplete", "cluster.json", "placement.json", "prediction.json", "foretold.parquet", "first-words.json"),
        *("summary.json", "diagnosis.json", "players.json", "scores.json", "quality.json", "resemblance.json"),
        *("expected.parquet", "surprises.parquet", "sources.parquet"),
        *("words.txt", "written.jsonl", "audit.json", "unfulfilled"),
        *("before", "checkpoints", "inputs", "logs", "models", "personal", "published", "records", "sheets", "story"),
    )
)
"""The files and folders of a run that no output may replace. Plots and reports are outputs themselves."""

STUDY_FILES = frozenset(
    (
        *_COMMON_FILES,
        *("study.yaml", "played.yaml", "metric_code.json", "tuning.json", "warnings.json"),
        *("table.parquet", "points.parquet", "curves.parquet", "earlier", "trials", "tuning"),
    )
)
"""The same for a study."""


class HasDirectory(Protocol):
    """A `Run` or a `Study`."""

    @property
    def path(self) -> RunPath:
        """The directory, or its URL."""


type Stored = HasDirectory | RunPath | str
"""A `Run` or a `Study`, or the path or URL of its directory."""


def directory_of(source: object, expected: str) -> RunPath:
    """Returns the directory of a `Stored`. Every function that takes a run or a study resolves it here.

    Arguments:
        source: the argument that the user gave.
        expected: the classes that the caller takes, such as "a Run", for the error message.

    Raises:
        TypeError: `source` is not a path and has no directory, like the `Outcome` of `play`.
    """
    if isinstance(source, str | RunPath):
        return run_path(source)
    if isinstance(source, os.PathLike):
        return run_path(os.fspath(source))
    if isinstance(path := getattr(source, "path", None), RunPath):
        return path
    raise TypeError(
        f"expected {expected} or the path of its directory, got {type(source).__name__}; "
        "run_experiment and read_run return a Run, and study, read_study and compare return a Study"
    )


def holds_run(directory: RunPath) -> bool:
    """Returns whether a run has been started in a directory."""
    return (directory / "experiment.yaml").is_file()


def holds_study(directory: RunPath) -> bool:
    """Returns whether a study has been started in a directory."""
    return (directory / "study.yaml").is_file()


def stored_files(directory: RunPath) -> frozenset[str]:
    """Returns the names that the run or the study in a directory uses. A study may lie among the user's files."""
    return STUDY_FILES if holds_study(directory) else RUN_FILES
