"""The identity of a function, a class or an object of the user's."""

import hashlib
import os
import sys
import uuid
from collections import deque
from dataclasses import dataclass, replace
from pathlib import Path
from types import CodeType
from typing import Any, final

from ..phrases import error_text
from ..plugins import plugin_name
from .ownership import installed_sources, source_file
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
        source: a hash of the files that define the user's functions and classes among these values.
        doubt: the reason why a part could not be hashed, or None.
    """

    digest: str
    source: str
    doubt: str | None


_BEFORE_USE: dict[str, CodeIdentity] = {}
"""The identity that code had before this process called it, by its digest afterwards.

A call can change global variables, such as a cache. That is no edit, and it lasts as long as the process.
"""


def identify(code: Any) -> CodeIdentity:
    """Returns the identity of a function, a class or an object. It is the same in every process.

    Functions and classes of installed packages count by their names, and their instances by their state. If `code`
    itself comes from an installed package, the source files of that package count too.

    >>> identify(lambda x: x + 1).digest == identify(lambda x: x + 2).digest
    False
    """
    found = _current_identity(code)
    if found.digest in _BEFORE_USE:
        before = _BEFORE_USE[found.digest]
        found = replace(found, digest=before.digest, doubt=before.doubt)
    if found.doubt is not None:
        return replace(found, digest=uuid.uuid4().hex)
    return found


def accept_side_effects(code: Any, before: CodeIdentity) -> None:
    """Lets code that has just been called keep the identity that it had before, whatever the call has changed."""
    _BEFORE_USE[_current_identity(code).digest] = before


def _current_identity(code: Any) -> CodeIdentity:
    modules = len(sys.modules)
    found = _Traversal(code).identity()
    if len(sys.modules) > modules:  # An import inside a function may have changed values that were already hashed.
        return _Traversal(code).identity()
    return found


@final
class _Traversal:
    """Hashes all values that can be reached from one value, in breadth-first order."""

    def __init__(self, code: Any) -> None:
        self._code = code
        self._waiting = deque([code])
        self._hash = hashlib.sha256()
        self._seen: dict[int, tuple[int, Any]] = {}  # It holds the objects, so that no `id` is used twice.
        self._sources: dict[str, str] = {}
        self._doubt: str | None = None

    def identity(self) -> CodeIdentity:
        while self._waiting:
            value = self._waiting.popleft()
            try:
                self._visit(value)
            except Exception as error:  # The user's objects and modules can raise anything.
                self._doubt = self._doubt or f"{error_text(error):.200}"
                self._write("opaque", id(value))
        source = hashlib.sha256("".join(sorted(self._sources.values())).encode())
        return CodeIdentity(self._hash.hexdigest()[:32], source.hexdigest()[:32], self._doubt)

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
        self._waiting.extend(parts)

    def _note_sources(self, value: Any) -> None:
        file = source_file(value)
        if file is not None and file not in self._sources:
            self._sources[file] = _checksum(file)
        if value is self._code and callable(value):
            module = plugin_name(value).partition(":")[0]
            self._write("package", [_checksum(one) for one in installed_sources(module)])

    def _write_weights(self, value: Any) -> None:
        if isinstance(value, str) and value.endswith(_WEIGHT_SUFFIXES) and os.path.isfile(value):
            self._write("file", _checksum(value))

    def _write(self, kind: str, value: Any) -> None:
        self._hash.update(f"{kind} {value!r}\n".encode())


def _checksum(path: str | Path) -> str:
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
