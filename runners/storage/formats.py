"""The number of the format in which runs, studies, audits and checkpoints are stored, and which versions read them."""

import json
from pathlib import Path

from .paths import RunPath, write_whole

FORMAT = 3
"""What this version writes. `runs.upgrade` brings runs of earlier formats up to it.

1: records in numbered parts (`run-00000.parquet`, …), measurements as `looks`. 2: a file for each table, and `moves`.
3: the number itself, in `about.json`, `audit.json` and checkpoints.
"""


class NewerVersionError(ValueError):
    """A file that cannot be read because a newer version of the program wrote it.

    Not `RunDirectoryError` or `StudyError`: nothing is damaged.
    """


def format_of(folder: RunPath) -> int | None:
    """The format that `about.json` in the directory of a run or study names; None where it names none."""
    return _read_note(folder, "format")


def require_readable(where: RunPath, stored: int | None) -> None:
    """Refuses what a newer version stored.

    Arguments:
        where: is named in the error.
        stored: its format; None where it says none.

    Raises:
        NewerVersionError: the format is above `FORMAT`.
    """
    if stored is not None and stored > FORMAT:
        raise NewerVersionError(
            f"{where} was made by a newer nashgossip: it has format {stored}, and this version reads formats up to "
            f"{FORMAT}; update nashgossip"
        )


def write_format(folder: RunPath) -> None:
    """Notes in `about.json` that a run or study of an earlier version has the format of this one from now on."""
    _write_note(folder, "format", FORMAT)


def write_consent(folder: Path) -> None:
    """Notes in `about.json` that the figures of a run may go where its experiment says, as long as that stays as it is.

    The note is when the file system last changed `experiment.yaml`. That time cannot be chosen: a copy of the
    directory, or one that comes from elsewhere, has another one.
    """
    _write_note(folder, "consent", (folder / "experiment.yaml").stat().st_ctime_ns)


def has_consent(experiment: RunPath) -> bool:
    """Whether `write_consent` was called for this file of a run, and it is unchanged since."""
    if not isinstance(experiment, Path):
        return False
    consent = _read_note(experiment.parent, "consent")
    return consent is not None and consent == experiment.stat().st_ctime_ns


def _read_note(folder: RunPath, key: str) -> int | None:
    try:
        about: dict[str, int] = json.loads((folder / "about.json").read_text("utf-8"))
    except (OSError, ValueError):
        return None  # missing or damaged; damage is reported where the whole file is read
    return about.get(key)


def _write_note(folder: RunPath, key: str, value: int) -> None:
    file = folder / "about.json"
    try:
        about = json.loads(file.read_text("utf-8")) if file.is_file() else {}
    except ValueError as error:
        raise ValueError(f"{file} is damaged ({error}); take it away, and resume again") from None
    write_whole(file, (json.dumps({**about, key: value}, indent=2) + "\n").encode())
