"""The identity of a function, a class or an object of the user's."""

import hashlib
import linecache
import os
import random
import sys
import uuid
from collections import deque
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, replace
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any, final

import numpy as np

from ..extras import is_instance
from ..phrases import error_text
from ..plugins import plugin_name
from .ownership import installed_sources, is_users, library_versions, source_file
from .parts import parts_of

_PLAIN = (type(None), bool, int, float, complex, str)

_WEIGHT_SUFFIXES = (".ckpt", ".joblib", ".npy", ".npz", ".onnx", ".pkl", ".pt", ".pth", ".safetensors")
"""A string with one of these endings stands for the content of its file too. Other files may be logs."""


@dataclass(frozen=True)
class CodeIdentity:
    """What is compared to decide whether the user's code has changed.

    Arguments:
        digest: a hash of the bytecode and of all values that it refers to. Comments, line numbers and unrelated
            definitions do not affect it. If there is a doubt, it is random, so that nothing is reused.
        lasting: the same hash without what may differ between two imports of the same code: random generators, devices,
            the folder of the code, and the values that could not be hashed.
        source: a hash of the files and notebook cells that define the user's functions and classes among these values,
            or None if there are none.
        weights: the checksums of the files of weights among these values.
        versions: the versions of Python and of the libraries among these values. Both digests may depend on them.
        doubt: the reason why a part could not be hashed, or None.
    """

    digest: str
    lasting: str
    source: str | None
    weights: list[str]
    versions: Mapping[str, str]
    doubt: str | None


_BEFORE_USE: dict[str, CodeIdentity] = {}
"""The identity that code had before this process called it, by its digests afterwards.

A call can change global variables, such as a cache. That is no edit, and it lasts as long as the process.
"""

_IDENTIFIED: ContextVar[list[tuple[Any, bool, CodeIdentity]] | None] = ContextVar("identified code", default=None)
"""Within `accepting_side_effects`, the arguments and the result of each call of `identify`."""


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
    found = _current_identity(code, is_trained)
    if before := _BEFORE_USE.get(found.digest):
        found = replace(found, digest=before.digest, doubt=before.doubt)
    if before := _BEFORE_USE.get(f"lasting {found.lasting}"):
        found = replace(found, lasting=before.lasting)
    if found.doubt is not None:
        found = replace(found, digest=uuid.uuid4().hex)
    if (identified := _IDENTIFIED.get()) is not None:
        identified.append((code, is_trained, found))
    return found


def accept_side_effects(code: Any, before: CodeIdentity, *, is_trained: bool = False) -> None:
    """Lets code that has just been called keep the identity that it had before, whatever the call has changed."""
    after = _current_identity(code, is_trained)
    _BEFORE_USE[after.digest] = _BEFORE_USE[f"lasting {after.lasting}"] = before


@contextmanager
def accepting_side_effects() -> Iterator[None]:
    """Applies `accept_side_effects` to all code that is identified within the block."""
    identified: list[tuple[Any, bool, CodeIdentity]] = []
    token = _IDENTIFIED.set(identified)
    try:
        yield
    finally:
        _IDENTIFIED.reset(token)
        for code, is_trained, before in reversed(identified):
            accept_side_effects(code, before, is_trained=is_trained)


def _current_identity(code: Any, is_trained: bool) -> CodeIdentity:
    modules = len(sys.modules)
    found = _Traversal(code, is_trained).identity()
    if len(sys.modules) > modules:  # An import inside a function may have changed values that were already hashed.
        return _Traversal(code, is_trained).identity()
    return found


@final
class _Traversal:
    """Hashes all values that can be reached from one value, in breadth-first order."""

    def __init__(self, code: Any, is_trained: bool) -> None:
        self._code = code
        self._trains_weights = is_trained and is_instance(code, "torch.nn", "Module")
        self._waiting = deque([(code, True)])
        self._lasts = True  # Whether the present value counts for `lasting`.
        self._hash = hashlib.sha256()
        self._lasting = hashlib.sha256()
        self._seen: dict[int, tuple[int, Any]] = {}  # It holds the objects, so that no `id` is used twice.
        self._sources: dict[str, str] = {}
        self._weights: set[str] = set()
        self._modules: set[str] = set()
        self._doubt: str | None = None

    def identity(self) -> CodeIdentity:
        while self._waiting:
            value, self._lasts = self._waiting.popleft()
            try:
                self._visit(value)
            except Exception as error:  # The user's objects and modules can raise anything.
                self._doubt = self._doubt or f"{error_text(error):.200}"
                self._hash.update(f"opaque {id(value)}".encode())
        sources = "".join(sorted(self._sources.values()))
        return CodeIdentity(
            digest=self._hash.hexdigest()[:32],
            lasting=self._lasting.hexdigest()[:32],
            source=hashlib.sha256(sources.encode()).hexdigest()[:32] if sources else None,
            weights=sorted(self._weights),
            versions=library_versions(self._modules),
            doubt=self._doubt,
        )

    def _visit(self, value: Any) -> None:
        if type(value) in _PLAIN:
            self._write("plain", value)
            self._write_weights(value)
        elif type(value) is bytes:
            self._write("bytes", hashlib.sha256(value).digest())
        elif type(value) in (tuple, frozenset, CodeType):  # Whether equal constants are shared depends on the loader.
            self._expand(value)
        elif id(value) in self._seen:
            self._write("seen", self._seen[id(value)][0])
        else:
            self._seen[id(value)] = (len(self._seen), value)
            self._note_sources(value)
            self._expand(value)

    def _expand(self, value: Any) -> None:
        parts = parts_of(value)
        self._write("parts", len(parts))
        lasts = self._lasts and not self._differs_between_imports(value)
        self._waiting.extend((part, lasts) for part in parts)

    def _differs_between_imports(self, value: Any) -> bool:
        if is_instance(value, "torch.nn", "Parameter"):
            return self._trains_weights and value.requires_grad
        if is_instance(value, "torch", "Generator") or is_instance(value, "torch", "device"):
            return True
        return isinstance(value, random.Random | np.random.Generator | np.random.RandomState)

    def _note_sources(self, value: Any) -> None:
        if isinstance(value, ModuleType):
            self._modules.add(value.__name__)
        elif isinstance(value, type | FunctionType):
            self._modules.add(str(value.__module__))
        if file := source_file(value):
            if file not in self._sources:
                self._sources[file] = _checksum(file)
        elif isinstance(value, FunctionType) and is_users(str(value.__module__)):
            self._sources[value.__code__.co_filename] = "".join(linecache.getlines(value.__code__.co_filename))
        if value is self._code and callable(value):
            module = plugin_name(value).partition(":")[0]
            self._write("package", [_checksum(one) for one in installed_sources(module)])

    def _write_weights(self, value: Any) -> None:
        if is_weights_file(value):
            checksum = _checksum(value)
            self._weights.add(checksum)
            self._write("file", checksum)

    def _write(self, kind: str, value: Any) -> None:
        line = f"{kind} {value!r}\n"
        self._hash.update(line.encode())
        if isinstance(value, str) and os.path.isabs(value):  # The project may have been moved.
            for file in filter(os.path.isabs, self._sources):
                line = line.replace(os.path.dirname(file), "")
        if self._lasts:
            self._lasting.update(line.encode())


def is_weights_file(value: Any) -> bool:
    """Returns whether a value is the path of an existing file of weights."""
    return isinstance(value, str) and value.endswith(_WEIGHT_SUFFIXES) and os.path.isfile(value)


def _checksum(path: str | Path) -> str:
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
