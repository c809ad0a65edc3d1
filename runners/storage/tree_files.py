"""Stores a tree of dictionaries, lists, arrays, numbers, strings, booleans and None in a safetensors file.

The tensor `tree` holds the JSON text of everything except the arrays. The arrays are concatenated, in the order of the
tree, into one tensor per data type (`float64`, `int64`, …), because safetensors limits the header to 100 MB. The
tensor `checksum` detects damage to these tensors, and the tensor `format` holds `directory.FORMAT`.

In the JSON text, `{"$array": TYPE, "shape": SHAPE}` stands for the next elements of the tensor `TYPE`. A read-only
array, such as the rows of a message with several receivers, is stored once. Its later occurrences are
`{"$array": K}`, which refers to the K-th stored array. A matrix of bytes, such as a batch of texts, is stored as its
zlib stream, and its placeholder also has the entry `"deflated": [TYPE, ROWS, COLUMNS]`.
"""

import itertools
import json
import math
import tempfile
import zlib
from collections import Counter, defaultdict
from functools import cache
from operator import attrgetter
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray
from safetensors import safe_open

from .atomic import whole_file
from .directory import FORMAT, require_readable
from .formats import current_state
from .paths import RunPath

_REFERENCE = "$array"

_NARROWEST_DEFLATED = 50

_SEQUENCES = (list, tuple)

_LEAVES = frozenset({str, int, float, bool, type(None), np.ndarray})
"""The most frequent types that hold no keys."""

_name_of = cache(attrgetter("name"))
"""Returns the name of a data type, which NumPy takes microseconds to compute."""

type _Tensors = dict[str, list[NDArray[Any]]]
"""The arrays that are concatenated in each tensor of a file."""


def write_tree(path: RunPath, tree: Any, *, durable: bool = True) -> None:
    """Writes a tree with `whole_file`, one array at a time. `safetensors.save_file` would need a copy of all arrays.

    Raises:
        TypeError: a leaf has an unsupported type, or a key is not a string.
    """
    tensors = _tensors_of(tree)
    tensors["checksum"] = [np.array(_checksum(tensors), np.uint32)]
    tensors["format"] = [np.array(FORMAT, np.uint32)]
    names = sorted(tensors, key=lambda name: (-tensors[name][0].itemsize, name))  # This aligns all tensors.
    header = {}
    end = 0
    for name in names:
        dtype = tensors[name][0].dtype
        code = "BOOL" if dtype.kind == "b" else f"{dtype.kind.upper()}{8 * dtype.itemsize}"
        size = sum(array.size for array in tensors[name])
        header[name] = {"dtype": code, "shape": [size], "data_offsets": [end, end := end + size * dtype.itemsize]}
    text = json.dumps(header, separators=(",", ":")).encode()
    text += b" " * (-len(text) % 8)
    with whole_file(path, durable=durable) as file:
        file.write(len(text).to_bytes(8, "little") + text)
        for name in names:
            file.writelines(map(_bytes_of, tensors[name]))


def read_tree(path: RunPath) -> Any:
    """Reads a tree, one array at a time, and executes no code.

    An array that occurs several times is loaded as one read-only array. All other arrays are writable.

    Raises:
        NewerVersionError: a newer version wrote the file.
        Exception: the file is missing or damaged. The type depends on the storage and the damage.
    """
    if isinstance(path, Path):
        return _read_local(str(path), path)
    with tempfile.NamedTemporaryFile() as copy:
        path.fs.get_file(path.path, copy.name)
        return _read_local(copy.name, path)


def _tensors_of(tree: Any) -> _Tensors:
    tensors: _Tensors = defaultdict(list)
    positions: dict[int, int] = {}  # Of read-only arrays, by id. The tree keeps them alive.
    numbers = itertools.count()

    def placeholder(array: Any) -> Any:
        if isinstance(array, np.generic):
            return array.item()
        if not isinstance(array, np.ndarray) or array.dtype.kind not in "biuf" or array.itemsize > 8:
            kind = getattr(array, "dtype", type(array).__name__)
            raise TypeError(f"a checkpoint cannot hold {kind}; give arrays, numbers, strings, booleans or None")
        if id(array) in positions:
            return {_REFERENCE: positions[id(array)]}
        number = next(numbers)
        if not array.flags.writeable:
            positions[id(array)] = number
        original = {}
        if _holds_rows_of_bytes(array):
            original = {"deflated": [_name_of(array.dtype), *array.shape]}
            array = np.frombuffer(zlib.compress(array.astype(np.uint8).tobytes()), np.uint8)
        name = _name_of(array.dtype)
        tensors[name].append(array)
        return {_REFERENCE: name, "shape": array.shape, **original}

    tensors["tree"] = [np.frombuffer(json.dumps(tree, default=placeholder).encode(), np.uint8)]
    _require_string_keys(tree)  # It would not end on a cycle, which JSON has refused.
    return tensors


def _require_string_keys(tree: Any) -> None:
    """Refuses the keys that JSON silently turns into strings. It goes level by level, where players share most keys."""
    level = [tree]
    while level:
        dictionaries = [one for one in level if isinstance(one, dict)]
        for key in set(itertools.chain.from_iterable(dictionaries)):
            if not isinstance(key, str) or key == _REFERENCE:
                raise TypeError(f"keys of a checkpoint are strings other than {_REFERENCE!r}, got {key!r}")
        contents = [one.values() for one in dictionaries] + [one for one in level if isinstance(one, _SEQUENCES)]
        level = [one for one in itertools.chain.from_iterable(contents) if type(one) not in _LEAVES]


def _holds_rows_of_bytes(array: NDArray[Any]) -> bool:
    """Returns whether an array is like a batch of texts, which is mostly padding. Binary rows do not count."""
    if array.ndim != 2 or array.dtype.kind not in "iu" or min(array.shape) < _NARROWEST_DEFLATED:
        return False
    return bool(array.min() >= 0 and 1 < array.max() < 256)


def _read_local(name: str, origin: RunPath) -> Any:
    with safe_open(name, "numpy") as file:
        numbers = {key: file.get_tensor(key).item() for key in {"format", "checksum"}.intersection(file.keys())}
        require_readable(origin, numbers.get("format"))
        tensors: _Tensors = defaultdict(list, tree=[file.get_tensor("tree")])
        used = Counter[str]()
        arrays: list[NDArray[Any]] = []

        def restore(entry: dict[str, Any]) -> Any:
            if _REFERENCE not in entry:
                return entry
            tensor = entry[_REFERENCE]
            if isinstance(tensor, int):
                arrays[tensor].flags.writeable = False
                return arrays[tensor]
            begin = used[tensor]
            used[tensor] += math.prod(entry["shape"])
            # The library refuses an empty slice at the end of a tensor.
            array = file.get_slice(tensor)[begin : used[tensor]] if used[tensor] > begin else np.empty(0, tensor)
            array = array.reshape(entry["shape"]).copy()  # Batches copy an array that does not own its memory.
            tensors[tensor].append(array)
            if "deflated" in entry:
                dtype, *shape = entry["deflated"]
                array = np.frombuffer(zlib.decompress(array.data), np.uint8).reshape(shape).astype(dtype)
            arrays.append(array)
            return array

        tree = json.loads(tensors["tree"][0].tobytes(), object_hook=restore)
    if "checksum" in numbers and numbers["checksum"] != _checksum(tensors):
        raise ValueError("its checksum does not match its values")
    return tree if numbers.get("format") == FORMAT else current_state(tree)


def _checksum(tensors: _Tensors) -> int:
    total = 0
    for name in sorted(tensors):
        for array in tensors[name]:
            total = zlib.crc32(_bytes_of(array), total)
    return total


def _bytes_of(array: NDArray[Any]) -> Any:
    """Returns a buffer of an array in C order and little-endian byte order. It copies only other layouts."""
    return np.ascontiguousarray(array, _little_endian(array.dtype))


@cache
def _little_endian(dtype: np.dtype[Any]) -> np.dtype[Any]:
    return dtype.newbyteorder("<")
