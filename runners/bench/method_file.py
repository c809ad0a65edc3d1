"""A user's entry to the benchmark: a Python file that defines the dictionary `METHOD`."""

import contextlib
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
from ...topology._support.phrases import error_text
from ...topology._support.user_code.identity import CodeIdentity, identify
from ..experiments.files.overrides import put_key
from ..experiments.files.python_values import plain_content
from ..experiments.prepare import prepare
from .suite import BenchmarkError, Settings
from .task import LoadedTask

_ALLOWED = (
    *("alpha.rule", "alpha.scheme", "alpha.self_weight", "defence", "gossip", "model.kind", "model.options"),
    *("model.personal.kind", "model.personal.options.rate", "model.personal.options.steps", "model.smoothing"),
    *("model.release", "model.sender", "model.step", "play.moves", "play.samples", "privacy", "verifier"),
)
"""The keys that a method may set, with their subkeys."""

_EXAMPLE = 'METHOD = {"alpha.rule": my_rule}'


@dataclass(frozen=True)
class Entry:
    """A method that a user submits to the benchmark as a Python file.

    Its settings also apply to Byzantine players. Its model needs a normalised `log_density` over all of a player's
    variables for the density tasks, and `complete` and `class_probabilities` for `modalities`. The tasks `poisoning`
    and `slow-ring` score the generators, so a personal model does not change their results.

    Arguments:
        name: the name of the file without `.py`.
        settings: the file's dictionary `METHOD`, with functions and classes replaced by their names.
        checksum: one SHA-256 checksum that covers the file and the modules that the file imports from its own folder.
            It labels the published results and their directory.
        code: the identity of `METHOD`, which decides whether earlier results are reused.
    """

    name: str
    settings: Settings
    checksum: str
    code: CodeIdentity | None = None

    def on(self, task: LoadedTask) -> Settings:
        """Returns the method's settings for a task.

        If the method names a model, every player uses that model. By default it models all variables that the
        player observes. The task's personal model stays.

        Raises:
            BenchmarkError: the method uses the verifier `judge`, which is trained on the held-out rows too.
            ExperimentError: a setting has an invalid value.
        """
        settings = dict(self.settings)
        if settings.get("gossip.balanced") and "sampling" in task.content.get("gossip", {}):
            settings.setdefault("gossip.sampling", "independent")  # Balanced messages cannot be stratified.
        if "model.kind" in settings:
            model = settings.pop("model.kind")
            model = model if isinstance(model, Mapping) else {"kind": model}
            options = {} if "observed" in task.content["data"] else {"variables": list(task.dataset.batch.space.names)}
            options |= model.get("options", {}) | settings.pop("model.options", {})
            kept = {key: value for key, value in task.content.get("model", {}).items() if key == "personal"}
            settings = {"model": {"kind": model.get("kind"), "options": options, **kept}, **settings}
        verifier = task.experiment(settings).verifier
        if any(one.kind == "judge" for one in (verifier, *verifier.players.values())):
            raise BenchmarkError(
                f"the method {self.name} uses the verifier judge, which is trained on all real rows, including the "
                "held-out rows on which the benchmark measures quality; choose another verifier"
            )
        return settings

    def obstacle(self, task: LoadedTask) -> str | None:
        """Returns why the method cannot be played with the task's privacy budget or its modalities, or None."""
        if not task.is_special:
            return None
        if "privacy" in task.content and any(key.partition(".")[0] == "privacy" for key in self.settings):
            return "the task fixes the privacy budget"
        experiment = task.experiment(self.on(task))
        try:
            prepare(experiment, examined=False)
        except ValueError as error:
            return str(error)
        return None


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
            raise BenchmarkError(f"importing {file} raised {error_text(error)}") from error
        trust(file.stem)
        settings = _checked(file, getattr(module, "METHOD", None))
        sources = [file, *_local_modules(file, set(sys.modules) - before)]
        checksum = hashlib.sha256(b"".join(map(Path.read_bytes, sources))).hexdigest()
        yield Entry(file.stem, settings, checksum, identify(module.METHOD))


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
