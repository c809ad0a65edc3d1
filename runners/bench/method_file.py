"""A user's entry to the benchmark: a Python file that defines the dictionary `METHOD`."""

import contextlib
import copy
import hashlib
import os
import sys
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from ...topology import trust
from ..experiments.files.loading import experiment_of
from ..experiments.files.overrides import put_key
from ..experiments.files.python_values import plain_content
from .suite import BenchmarkError, LoadedTask, Settings

_ALLOWED = (
    *("alpha.rule", "alpha.scheme", "alpha.self_weight", "defence", "gossip", "model.kind", "model.options"),
    *("play.samples", "privacy", "verifier"),
)
"""The keys that a method may set, with their subkeys. All others define the task."""

_EXAMPLE = 'METHOD = {"alpha.rule": my_rule}'


@dataclass(frozen=True)
class Entry:
    """A method that a user submits to the benchmark as a Python file.

    Arguments:
        name: the name of the file without `.py`.
        settings: the file's dictionary `METHOD`, with functions and classes replaced by their names.
        checksum: one SHA-256 checksum that covers the file and the modules that the file imports from its own folder.
    """

    name: str
    settings: Settings
    checksum: str

    def on(self, task: LoadedTask) -> Settings:
        """Returns the method's settings for a task.

        If the method names a model, every player uses that model. By default it models all variables of the data.

        Raises:
            BenchmarkError: the method uses the verifier `judge`, which is trained on the held-out rows too.
            ExperimentError: a setting has an invalid value.
        """
        settings = dict(self.settings)
        if "model.kind" in settings:
            model = settings.pop("model.kind")
            model = model if isinstance(model, Mapping) else {"kind": model}
            options = {"variables": list(task.dataset.batch.space.names)} | model.get("options", {})
            options |= settings.pop("model.options", {})
            settings = {"model": {"kind": model.get("kind"), "options": options}, **settings}
        content = copy.deepcopy(task.content)
        for key, value in settings.items():
            put_key(content, key, copy.deepcopy(value))
        verifier = experiment_of(content).verifier
        if any(one.kind == "judge" for one in (verifier, *verifier.players.values())):
            raise BenchmarkError(
                f"the method {self.name} uses the verifier judge, which is trained on all real rows, including the "
                "held-out rows on which the benchmark measures quality; choose another verifier"
            )
        return settings


@contextlib.contextmanager
def entered(file: Path) -> Iterator[Entry]:
    """Imports a method file, and makes it importable by the processes that start within the block.

    Raises:
        BenchmarkError: the file cannot be imported, it does not define the dictionary `METHOD`, or `METHOD` changes a
            setting that the benchmark's tasks fix.
        ExperimentError: a key of `METHOD` is unknown.
    """
    if file.suffix != ".py" or not file.is_file():
        raise BenchmarkError(f"there is no Python file {file}; expected a .py file with a line such as {_EXAMPLE}")
    with _importable(file.absolute().parent):
        found = find_spec(file.stem) if file.stem.isidentifier() else None
        if found is None or not os.path.isfile(found.origin or "") or not file.samefile(found.origin or ""):
            raise BenchmarkError(
                f"{file} cannot be imported as {file.stem!r}, which is no valid name or belongs to another module; "
                "rename it, for example to my_method.py"
            )
        before = set(sys.modules)
        try:
            module = import_module(file.stem)
        except (Exception, SystemExit) as error:
            raise BenchmarkError(f"importing {file} raised {type(error).__name__}: {error}") from error
        trust(file.stem)
        settings = _checked(file, getattr(module, "METHOD", None))
        sources = [file, *_local_modules(file, set(sys.modules) - before)]
        yield Entry(file.stem, settings, hashlib.sha256(b"".join(map(Path.read_bytes, sources))).hexdigest())


def _local_modules(file: Path, names: set[str]) -> Iterator[Path]:
    """Yields the file of each module in `names` if the module was imported from the method file's folder."""
    for name in sorted(names - {file.stem}):
        path = Path(getattr(sys.modules[name], "__file__", None) or "")
        expected = file.absolute().parent.joinpath(*name.split("."))
        if path in (expected.with_suffix(".py"), expected / "__init__.py"):
            yield path


def _checked(file: Path, method: Any) -> Settings:
    if not isinstance(method, Mapping) or not method:
        raise BenchmarkError(f"{file} defines no dictionary METHOD with settings; add a line such as {_EXAMPLE}")
    settings: Settings = plain_content(method)
    for key, value in settings.items():
        if "." in str(key):
            put_key({}, str(key), value)  # It suggests the nearest key for a misspelt one.
        if not any(f"{key}.".startswith(f"{allowed}.") for allowed in _ALLOWED):
            raise BenchmarkError(
                f"METHOD in {file} sets {key!r}, but a method must not change the task; expected one of: "
                + ", ".join(_ALLOWED)
            )
    model = settings.get("model.kind", "")
    if not isinstance(model, Mapping):
        model = {"kind": model}
    options = (model.get("options", {}), settings.get("model.options", {}))
    if not isinstance(model.get("kind"), str) or not all(isinstance(one, Mapping) for one in options):
        raise BenchmarkError(
            f"METHOD in {file} has an invalid model; expected a class or a name as model.kind, and a dictionary as "
            "model.options"
        )
    return settings


@contextlib.contextmanager
def _importable(folder: Path) -> Iterator[None]:
    before = os.environ.get("PYTHONPATH")
    sys.path.append(str(folder))
    os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [before, str(folder)]))
    try:
        yield
    finally:
        sys.path.remove(str(folder))
        del os.environ["PYTHONPATH"]
        if before is not None:
            os.environ["PYTHONPATH"] = before
