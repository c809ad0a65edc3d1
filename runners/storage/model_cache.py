"""Keeps model objects, such as networks and scikit-learn pipelines, in the user's cache.

An experiment refers to such a model by a name like `Sequential@0123456789ab`, which ends with a hash of its code and
state. Only this name is stored with a run. It is looked up in the cache alone, so a run from someone else cannot
supply a pickle.

A file holds three parts: a line of JSON with the `imported_names`, the user's classes and functions, and the model.
The classes and functions of a script are saved as bytecode, on which another version of Python would crash.

That code is saved with the global values that it uses, which may be the private rows. Such a file is an input of its
run, and is deleted with it. The cache then has only the first line, and the checksums of the files that may be loaded.
"""

import hashlib
import io
import json
import pickle
import re
import sys
from collections.abc import Iterable
from functools import lru_cache
from pathlib import Path
from typing import IO, Any, final

from ...topology._support.cache import cache_folder
from ...topology._support.extras import is_instance
from ...topology._support.input_files import Given
from ...topology._support.names import UnknownNameError, UntrustedModuleError, trust, trusted
from ...topology._support.phrases import error_text
from ...topology._support.user_code.identity import identify
from ...topology._support.user_code.ownership import is_users
from ...topology._support.user_code.pickling import DEFINITIONS, extend_cloudpickle, why_not_pickled
from .atomic import whole_file
from .formats import earlier_digests

_NAME = re.compile(r"[^:@]+@[0-9a-f]{12}")

_OWN_DEFINITIONS: dict[Path, list[Any]] = {}
"""The user's classes and functions in each file that this process wrote.

They are not unpickled here, because cloudpickle would replace the methods of a notebook's classes by frozen copies.
"""

_INPUTS: dict[Path, Given] = {}
"""The files with rows that this process has made or verified, by the path of their checksums."""


class CachedModelError(UnknownNameError):
    """A model object is missing from the cache, or cannot be loaded. Its name is not misspelt."""

    def __init__(self, name: str, problem: str) -> None:
        ValueError.__init__(
            self,
            f"the model {name} was given as a Python object, and {_path(name)} {problem}; copy that file from your "
            "machine that played it, or replace the name in the stored experiment by my_module:function, which builds "
            "the model, and add --trust my_module",
        )


def cache_model(model: Any, title: str) -> str:
    """Saves the present state of a model, trusts the user's modules that define it, and returns its name.

    Raises:
        ValueError: the model cannot be pickled, or its copies would behave differently.
    """
    import cloudpickle

    from ...topology._support.user_code.row_search import dumps_with_search

    extend_cloudpickle(cloudpickle)
    if is_instance(model, "torch.nn", "Module"):
        _require_no_views(model)
    body = io.BytesIO()
    pickler = _Pickler(body)
    try:
        pickler.dump(model)
        imported = list(filter(_is_imported, pickler.definitions))
        if is_instance(model, "torch.nn", "Module") and any("<" in one.__qualname__ for one in pickler.definitions):
            from ...agents.models.neural.adapting.copying import copy_network

            # A lambda or a local function may refer to the network, so it cannot be pickled apart from it.
            body = io.BytesIO()
            pickler = _Pickler(body, whole=copy_network(model))
            pickler.dump(pickler.whole)
        definitions, code_has_rows = dumps_with_search(pickler.definitions)
    except Exception as error:  # The user's objects can raise anything.
        raise ValueError(
            f"this {type(model).__name__} cannot be saved ({why_not_pickled(error)}); give its class, or "
            "a function at the top level of a module that returns it"
        ) from error
    trust(*(one.__module__ for one in imported), at_once=False)

    name = f"{title}@{_digest(model)}"
    path = _path(name)
    first_line = json.dumps([f"{one.__module__}:{one.__qualname__}" for one in imported]).encode() + b"\n"
    content = first_line + pickle.dumps(sys.implementation.cache_tag.encode() + b"\n" + definitions) + body.getvalue()
    if code_has_rows or pickler.has_table:
        checksum = _checksum(content)
        _INPUTS[path] = Given.of_bytes(f"{_input_prefix(path)}{checksum[:16].decode()}.pickle", content)
        # The pickles of one model differ between processes, and earlier runs keep theirs.
        earlier = path.read_bytes() if path.is_file() else b""
        content = (earlier if earlier.startswith(first_line) else first_line) + checksum
    path.parent.mkdir(parents=True, exist_ok=True)
    with whole_file(path, mode=0o600) as file:
        file.write(content)
    _OWN_DEFINITIONS[path] = pickler.definitions
    return name


def model_input(name: str, stored: Iterable[Given] = ()) -> Given | None:
    """Returns the file of a cached model that its run must store, or None if it has no rows or is not found.

    The first of the `stored` objects that the cache vouches for is preferred, and `cached_model` can then load it.
    """
    path = _path(name)
    for given in stored:
        if given.name.startswith(_input_prefix(path)) and path.is_file():
            content = given.content()
            if _checksum(content) in path.read_bytes():
                verified = Given.of_bytes(given.name, content)
                _INPUTS.setdefault(path, verified)
                return verified
    return _INPUTS.get(path)


def _input_prefix(path: Path) -> str:
    return f"model_{path.stem}-"


def _checksum(content: bytes) -> bytes:
    return hashlib.sha256(content).hexdigest().encode() + b"\n"


def _digest(model: Any) -> str:
    """Returns the end of a model's name. A model that is cached already keeps its name, by which studies know it."""
    identity = identify(model)
    for digest in earlier_digests(identity):
        if _path(digest[:12]).is_file():
            return digest[:12]
    return identity.digest[:12]


def _require_no_views(network: Any) -> None:
    from ...agents.models.neural.adapting.copying import views_of_parameters

    if names := views_of_parameters(network):
        raise ValueError(
            f"another tensor of this {type(network).__name__} shares the memory of its parameter {names[0]}, but will "
            "not follow it in the players' copies; give the class of the module instead of an object"
        )


def is_cached_name(name: str) -> bool:
    """Returns whether a name has the form that `cache_model` returns."""
    return _NAME.fullmatch(name) is not None


def cached_model(name: str) -> Any:
    """Returns the model of a name from `cache_model`. Callers share it, and must copy it before training.

    Raises:
        UnknownNameError: the model cannot be loaded, or needs a module of the user's that is not trusted.
    """
    for definition in imported_names(name):
        module = definition.partition(":")[0]
        if module not in trusted():
            raise UntrustedModuleError("model kind", name, module)
    try:
        return _load(_path(name))
    except Exception as error:  # Unpickling runs the code of libraries and of the user.
        raise CachedModelError(name, f"cannot be loaded ({error_text(error):.200})") from error


def imported_names(name: str) -> list[str]:
    """Returns `module:Name` of each class and function that a cached model takes from the user's modules.

    Raises:
        CachedModelError: the file is missing or damaged.
    """
    try:
        with _path(name).open("rb") as file:
            return list(json.loads(file.readline()))
    except FileNotFoundError:
        raise CachedModelError(name, "does not exist") from None
    except (OSError, ValueError) as error:
        raise CachedModelError(name, f"cannot be read ({error})") from None


def script_definitions(name: str) -> list[Any]:
    """Returns the classes and functions of a script or a notebook that a cached model uses in this process.

    Their global values may have changed since the model was saved. Other processes load saved copies, and have none.
    """
    definitions = _OWN_DEFINITIONS.get(_path(name), ())
    return [one for one in definitions if isinstance(one, DEFINITIONS) and not _is_imported(one)]


def _path(name: str) -> Path:
    return cache_folder("models") / f"{name.rpartition('@')[2]}.pickle"


def _is_imported(definition: Any) -> bool:
    """Returns whether another process can import a definition's module, unlike a script or a notebook."""
    module = sys.modules.get(definition.__module__)
    return definition.__module__ != "__main__" and getattr(module, "__spec__", None) is not None


@lru_cache(maxsize=4)  # Each player asks for its model, and should not hold its own copy of the initial weights.
def _load(path: Path) -> Any:
    content = _INPUTS[path].content() if path in _INPUTS else path.read_bytes()
    with io.BytesIO(content) as file:
        if not content.startswith(pickle.PROTO, len(file.readline())):
            raise ValueError(f"it has no checksum of a file inputs/{_input_prefix(path)}*.pickle beside the experiment")
        saved = pickle.load(file)
        python = sys.implementation.cache_tag.encode() + b"\n"
        if b"CodeType" in saved and not saved.startswith(python):
            raise ValueError("another version of Python saved the code of its script or notebook")
        pickled_definitions = saved[saved.index(pickle.PROTO) :]
        definitions = _OWN_DEFINITIONS.get(path) or _Unpickler(io.BytesIO(pickled_definitions), []).load()
        return _Unpickler(file, definitions).load()


@final
class _Pickler(pickle.Pickler):
    """Replaces the user's classes and functions by their positions in `definitions`, and also the object `whole`."""

    def __init__(self, file: IO[bytes], whole: object = None) -> None:
        super().__init__(file)
        self.whole = whole
        self.definitions: list[Any] = []
        self.has_table = False

    def persistent_id(self, value: Any) -> int | None:
        self.has_table = self.has_table or hasattr(type(value), "columns")
        is_definition = isinstance(value, DEFINITIONS) and is_users(str(value.__module__))
        if not is_definition and (value is None or value is not self.whole):
            return None
        if value not in self.definitions:
            self.definitions.append(value)
        return self.definitions.index(value)


@final
class _Unpickler(pickle.Unpickler):
    """Reads what `_Pickler` wrote, and replaces the torch devices that this process lacks by the CPU.

    Devices are not replaced when saving, because `Module.to` moves only parameters and buffers. A network that holds
    other tensors or a `torch.device` would then fail on the GPU for which it was written.
    """

    def __init__(self, file: IO[bytes], definitions: list[Any]) -> None:
        super().__init__(file)
        self._definitions = definitions

    def persistent_load(self, position: Any) -> Any:
        return self._definitions[position]

    def find_class(self, module: str, name: str) -> Any:
        if (module, name) not in (("torch", "device"), ("torch.storage", "_load_from_bytes")):
            return super().find_class(module, name)
        from ...agents.models.neural.trainer.devices import device_or_cpu, load_storage

        return device_or_cpu if name == "device" else load_storage
