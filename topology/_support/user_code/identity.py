"""The identity of a function, a class or an object of the user's."""

import hashlib
import linecache
import os
import sys
import uuid
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field, replace
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any

from ..extras import is_instance
from ..phrases import error_text
from .layout import standard_source
from .ownership import installed_sources, is_users
from .parts import parts_of, varies_between_imports

_WEIGHT_SUFFIXES = (".ckpt", ".joblib", ".npy", ".npz", ".onnx", ".pkl", ".pt", ".pth", ".safetensors")
"""A string with one of these endings stands for the content of its file too. Other files may be logs."""


@dataclass(frozen=True)
class CodeIdentity:
    """What is compared to decide whether the user's code has changed.

    Arguments:
        digest: a hash of all values that the code refers to, as a pickle would hold them. Formatting, comments and
            unrelated definitions do not affect it. If there is a doubt, it is random, so that nothing is reused.
        lasting: the same hash without what may differ between two imports of the same code: random generators, devices,
            the folder of the code, and the values that could not be hashed.
        source: a hash of the syntax of the files and cells that define the user's functions among these values.
        weights: the checksums of the files of weights among these values.
        environment: the versions of Python and of the libraries among these values. Both digests depend on them.
        doubt: the reason why a part could not be hashed, or None.
        aliases: maps three other hashes to `digest`, `lasting` and `source`. They are computed from the bytecode as it
            was loaded and from the exact text, so they change with the formatting.
    """

    digest: str
    lasting: str
    source: str
    weights: list[str]
    environment: dict[str, str]
    doubt: str | None
    aliases: dict[str, str] = field(default_factory=dict, compare=False)


_BEFORE_USE: dict[str, CodeIdentity] = {}
"""The identity that code had before this process called it, by its two digests afterwards.

A call can change global variables, such as a cache. That is no edit, and it lasts as long as the process.
"""

type Identified = Sequence[tuple[Any, bool, CodeIdentity]]
"""The arguments and the result of each call of `identify` within `accepting_side_effects`."""

_IDENTIFIED: ContextVar[list[tuple[Any, bool, CodeIdentity]]] = ContextVar("identified code")


def identify(code: Any, *, is_trained: bool = False) -> CodeIdentity:
    """Returns the identity of a function, a class or an object. It is the same in every process.

    Functions and classes of installed packages count by their names, and their instances by their state. If `code`
    itself comes from an installed package, the source files of that package count too.

    Arguments:
        is_trained: whether stored weights replace the trainable ones of `code`, if it is a network. `lasting` then
            omits them.

    >>> identify(lambda x: x + 1).digest == identify(lambda x: x + 2).digest
    False
    """
    now = _current_identity(code, is_trained)
    verbatim = _current_identity(code, is_trained, verbatim=True)
    aliases = {verbatim.digest: now.digest, verbatim.lasting: now.lasting, verbatim.source: now.source}
    by_digest = _BEFORE_USE.get(now.digest, now)
    by_lasting = _BEFORE_USE.get(now.lasting, now)
    aliases |= by_digest.aliases | by_lasting.aliases
    found = replace(by_digest, lasting=by_lasting.lasting, source=now.source, aliases=aliases)
    if found.doubt is not None:
        found = replace(found, digest=uuid.uuid4().hex)
    _IDENTIFIED.get([]).append((code, is_trained, found))
    return found


def accept_side_effects(code: Any, before: CodeIdentity, *, is_trained: bool = False) -> None:
    """Lets code that has just been called keep the identity that it had before, whatever the call has changed."""
    after = _current_identity(code, is_trained)
    _BEFORE_USE[after.digest] = _BEFORE_USE[after.lasting] = before


@contextmanager
def accepting_side_effects(earlier: Identified = ()) -> Iterator[Identified]:
    """Applies `accept_side_effects` to all code that is identified within the block, and yields a list of that code.

    `earlier` is such a list from another block, whose code is called again in this one.
    """
    token = _IDENTIFIED.set(list(earlier))
    try:
        yield _IDENTIFIED.get()
    finally:
        for code, is_trained, before in reversed(_IDENTIFIED.get()):
            accept_side_effects(code, before, is_trained=is_trained)
        _IDENTIFIED.reset(token)


def is_weights_file(value: Any) -> bool:
    """Returns whether a value is the path of an existing file of weights."""
    return isinstance(value, str) and value.endswith(_WEIGHT_SUFFIXES) and os.path.isfile(value)


def _current_identity(code: Any, is_trained: bool, *, verbatim: bool = False) -> CodeIdentity:
    """Hashes all values that can be reached from `code`, in breadth-first order. `verbatim` keeps the formatting."""
    digest = hashlib.sha256(b"complete")
    lasting = hashlib.sha256()
    seen: dict[int, int] = {}
    sources: dict[str, str] = {}
    weights = []
    libraries = set()
    doubt = None
    modules = len(sys.modules)
    is_trained = is_trained and is_instance(code, "torch.nn", "Module")

    values = [(code, True), (list(map(_checksum, installed_sources(code))), True)]
    for value, lasts in values:  # The list grows. It keeps all values alive, so that no `id` is used twice.
        if type(value) in (type(None), bool, int, float, complex, str):
            line = repr(value)
        elif type(value) is bytes:
            line = hashlib.sha256(value).hexdigest()
        elif id(value) in seen:
            line = f"seen {seen[id(value)]}"
        else:
            if type(value) not in (tuple, frozenset, CodeType):  # Whether constants are shared depends on the loader.
                seen[id(value)] = len(seen)
            try:
                parts = parts_of(value, verbatim=verbatim)
            except Exception as error:  # The user's objects and modules can raise anything.
                doubt = f"{error_text(error):.200}"
                digest.update(str(id(value)).encode())
                parts = []
            line = f"{type(value).__name__} {len(parts)}"
            is_lasting = lasts and not varies_between_imports(value, is_trained)
            values += [(part, is_lasting) for part in parts]

        if is_weights_file(value):
            weights.append(_checksum(str(value)))
            line += weights[-1]
        if isinstance(value, type | FunctionType | ModuleType):
            module, file = _origin(value)
            if not is_users(module):
                libraries.add(module.partition(".")[0])
            elif file and file not in sources:
                sources[file] = _source_key(file, verbatim)

        digest.update(f"{line}\n".encode())
        if line.startswith("'/"):  # The project may have been moved.
            for file in sources:
                line = line.replace(os.path.dirname(file), "")
        if lasts:
            lasting.update(f"{line}\n".encode())

    if len(sys.modules) > modules:  # An import inside a function may have changed values that were already hashed.
        return _current_identity(code, is_trained, verbatim=verbatim)
    source = hashlib.sha256("".join(sorted(sources.values())).encode()).hexdigest()[:32]
    return CodeIdentity(
        digest.hexdigest()[:32], lasting.hexdigest()[:32], source, sorted(set(weights)), _versions(libraries), doubt
    )


def _versions(packages: set[str]) -> dict[str, str]:
    versions = {name: str(getattr(sys.modules.get(name), "__version__", "")) for name in sorted(packages)}
    return {"python": sys.implementation.cache_tag, **versions}


def _origin(value: Any) -> tuple[str, str | None]:
    """Returns the module that defines a function, a class or a module, and its file or notebook cell."""
    if isinstance(value, FunctionType):
        return str(value.__globals__.get("__name__")), value.__code__.co_filename
    module = value.__name__ if isinstance(value, ModuleType) else str(value.__module__)
    return module, getattr(sys.modules.get(module), "__file__", None)


def _source_key(file: str, verbatim: bool) -> str:
    """Returns a text that stands for the content of a source file or of a notebook cell."""
    if os.path.isfile(file):
        return _checksum(file) if verbatim else standard_source(Path(file).read_bytes())
    cell = "".join(linecache.getlines(file))
    return cell if verbatim else standard_source(cell)


def _checksum(path: str | os.PathLike[str]) -> str:
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
