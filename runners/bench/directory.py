"""The output directory of the benchmark. A directory belongs to one method and can be resumed."""

import json
import logging
from importlib.metadata import version
from pathlib import Path
from typing import Any

from ...topology._support.json_text import load_json
from ...topology._support.permissions import make_private
from ...topology._support.user_code.identity import CodeIdentity
from ..storage.atomic import write_whole
from ..storage.directory import is_vacant
from ..storage.formats import current_code_hash
from .method_file import Entry
from .results import Results, read_results
from .suite import BenchmarkError, load_suite

STUDIES = "studies"
"""The subfolder that holds the study of each task."""

_MARKER = "benchmark.json"


def open_directory(folder: Path, entry: Entry | None) -> Results | None:
    """Creates the directory, or checks that its trials can be reused. Returns the results that it holds already.

    Arguments:
        folder: the output directory.
        entry: the user's method, or None for the built-in methods.

    Raises:
        BenchmarkError: the directory holds other files, or the trials of another method or suite version.
    """
    method = None if entry is None else [entry.name, entry.checksum]
    identity = {"suite version": load_suite().version, "nashgossip version": version("nashgossip"), "method": method}
    if entry is not None and entry.code is not None:
        identity["code"] = entry.code.digest
    marker = folder / STUDIES / _MARKER
    if _is_unused(folder) or is_vacant(folder):
        make_private(folder)
        marker.parent.mkdir(exist_ok=True)
        write_whole(marker, json.dumps(identity).encode())
        return None
    if not (stored := _identity(folder)):
        raise BenchmarkError(f"{folder} exists already and holds no benchmark; choose another --out")
    for what in ("suite version", "method"):
        if stored.get(what) != identity[what]:
            edited = ", or the method's code has changed" if what == "method" and method else ""
            raise BenchmarkError(f"{folder} holds a benchmark of another {what}{edited}; choose another --out")
    make_private(folder)
    if (begun := stored.get("nashgossip version")) != identity["nashgossip version"]:
        logging.getLogger(__name__).warning(
            "%s was begun with nashgossip %r, whose finished trials are kept; for results of this version alone, "
            "choose another --out",
            folder,
            begun,
        )
    if entry is not None and entry.code is not None:
        _drop_outdated_results(folder, stored, entry.name, entry.code)
    return read_results(folder) if (folder / "results.json").exists() else None


def _drop_outdated_results(folder: Path, stored: dict[str, Any], name: str, code: CodeIdentity) -> None:
    """Removes the table if code outside the method's own files has changed. The study of each task keeps its trials."""
    if current_code_hash(stored.get("code", code.digest), code) != code.digest:
        logging.getLogger(__name__).warning(
            "code or values that %s uses may have changed, so the table holds only the tasks of this command",
            name,
        )
        (folder / "results.json").unlink(missing_ok=True)
    write_whole(folder / STUDIES / _MARKER, json.dumps(stored | {"code": code.digest}).encode())


def _identity(folder: Path) -> dict[str, Any]:
    try:
        return dict(load_json(folder / STUDIES / _MARKER, dict))
    except OSError, ValueError:
        return {}


def _is_unused(folder: Path) -> bool:
    """Returns whether the directory holds only its marker, as it does after a method was refused."""
    marker = folder / STUDIES / _MARKER
    return marker.is_file() and set(folder.rglob("*")) == {marker.parent, marker}
