"""Stores a tree of dictionaries, lists, arrays, numbers, strings, booleans and None in a safetensors file.

The tensor `tree` holds the JSON text of everything except the arrays. The arrays are concatenated, in the order of the
tree, into one tensor per data type (`float64`, `int64`, …), because safetensors limits the header to 100 MB. The
tensor `checksum` detects damage to these tensors, and the tensor `format` holds `directory.FORMAT`.

In the JSON text, `{"$array": TYPE, "shape": SHAPE}` stands for the next elements of the tensor `TYPE`. A read-only
array, such as the rows of a message with several receivers, is stored once. Its later occurrences are
`{"$array": K}`, which refers to the K-th stored array. A matrix of bytes, such as a batch of texts, is stored as its
zlib stream, and its placeholder also has the entry `"deflated": [TYPE, ROWS, COLUMNS]`.

Long lists are transposed; see `columns`. Three further placeholders each stand for a list:

- `{"$array": TYPE, "shape": SHAPE, "stack": [K, …]}` is a `Stack` of the stored arrays with these numbers. Those that
  occur for the first time are the next elements of the tensor, `[arrays, *SHAPE]`.
- `{"$array": null, "columns": COLUMNS}` holds `Columns`.
- `{"$array": null, "groups": GROUPS, "order": ORDER}` holds `Groups`.
"""

import json
import math
import tempfile
import zlib
from collections import Counter, defaultdict
from collections.abc import Sequence
from functools import cache
from io import BufferedReader
from operator import attrgetter, index
from pathlib import Path
from typing import Any, final

import numpy as np
from numpy.typing import NDArray
from safetensors import safe_open

from .atomic import whole_file
from .columns import RESERVED_KEY, Columns, Groups, Stack, from_columns, from_groups, in_columns
from .directory import FORMAT, require_readable
from .formats import current_state
from .paths import RunPath

_NARROWEST_DEFLATED = 50

_TYPES = {"BOOL": np.dtype(bool)} | {
    f"{kind.upper()}{8 * size}": np.dtype(f"<{kind}{size}")
    for kind, sizes in {"i": (1, 2, 4, 8), "u": (1, 2, 4, 8), "f": (2, 4, 8)}.items()
    for size in sizes
}
"""The data types by their names in the header of a file."""

_CODES = {dtype: code for code, dtype in _TYPES.items()}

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
        code = _CODES[_little_endian(dtype)]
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
    writer = _Writer()
    try:
        text = json.dumps(in_columns(tree), default=writer.placeholder, separators=(",", ":"))
    except RecursionError:
        raise ValueError("a checkpoint cannot hold a container that holds itself") from None
    return writer.tensors | {"tree": [np.frombuffer(text.encode(), np.uint8)]}


@final
class _Writer:
    """Collects the arrays of a tree in the order of its JSON text."""

    def __init__(self) -> None:
        self.tensors: _Tensors = defaultdict(list)
        self._count = 0
        self._numbers: dict[int, int] = {}  # Of read-only arrays, by id. The tree keeps them alive.

    def placeholder(self, value: Any) -> Any:
        """Returns what the JSON text holds in place of a value."""
        if isinstance(value, np.generic):
            return value.item()
        if isinstance(value, Columns):
            return {RESERVED_KEY: None, "columns": value.columns}
        if isinstance(value, Groups):
            return {RESERVED_KEY: None, "groups": value.groups, "order": value.order}
        if isinstance(value, Stack):
            return self._of_stack(value.arrays)
        return self._of_array(value)

    def _of_stack(self, arrays: Sequence[NDArray[Any]]) -> Any:
        if _may_be_deflated(arrays[0]):
            return arrays
        name = _tensor_for(arrays[0])
        numbers = [self._stored(name, array, array) for array in arrays]
        return {RESERVED_KEY: name, "shape": arrays[0].shape, "stack": numbers}

    def _of_array(self, array: Any) -> dict[str, Any]:
        name = _tensor_for(array)
        if id(array) in self._numbers:
            return {RESERVED_KEY: self._numbers[id(array)]}
        if not _holds_rows_of_bytes(array):
            self._stored(name, array, array)
            return {RESERVED_KEY: name, "shape": array.shape}
        stream = np.frombuffer(zlib.compress(array.astype(np.uint8).tobytes()), np.uint8)
        self._stored("uint8", array, stream)
        return {RESERVED_KEY: "uint8", "shape": stream.shape, "deflated": [name, *array.shape]}

    def _stored(self, name: str, array: NDArray[Any], content: NDArray[Any]) -> int:
        """Returns the number of an array. Its `content` is added to a tensor, unless it is a shared and known array."""
        number = self._count
        if not array.flags.writeable:
            number = self._numbers.setdefault(id(array), number)
        if number == self._count:
            self._count += 1
            self.tensors[name].append(content)
        return number


def _tensor_for(array: Any) -> str:
    """Returns the name of the tensor that holds an array, or raises `TypeError` if none can."""
    if not isinstance(array, np.ndarray) or array.dtype.kind not in "biuf" or array.itemsize > 8:
        kind = getattr(array, "dtype", type(array).__name__)
        raise TypeError(f"a checkpoint cannot hold {kind}; give arrays, numbers, strings, booleans or None")
    name: str = _name_of(array.dtype)
    return name


def _may_be_deflated(array: NDArray[Any]) -> bool:
    return array.ndim == 2 and array.dtype.kind in "iu" and min(array.shape) >= _NARROWEST_DEFLATED


def _holds_rows_of_bytes(array: NDArray[Any]) -> bool:
    """Returns whether an array is like a batch of texts, which is mostly padding. Binary rows do not count."""
    return _may_be_deflated(array) and bool(array.min() >= 0 and 1 < array.max() < 256)


def _read_local(name: str, origin: RunPath) -> Any:
    with Path(name).open("rb") as file:
        with safe_open(name, "numpy") as checked:  # It validates the header, on which the reader relies.
            numbers = {key: checked.get_tensor(key).item() for key in {"format", "checksum"} & set(checked.keys())}
            require_readable(origin, numbers.get("format"))
            text = checked.get_tensor("tree")
        reader = _Reader(file)
        reader.tensors["tree"].append(text)
        tree = json.loads(text.tobytes(), object_hook=reader.restored)
    if "checksum" in numbers and numbers["checksum"] != _checksum(reader.tensors):
        raise ValueError("its checksum does not match its values")
    return tree if numbers.get("format") == FORMAT else current_state(tree)


@final
class _Reader:
    """Reads the arrays of a file in the order of its JSON text. A memory map would keep the whole file resident."""

    def __init__(self, file: BufferedReader) -> None:
        self.tensors: _Tensors = defaultdict(list)
        self._file = file
        self._header = json.loads(file.read(int.from_bytes(file.read(8), "little")))
        self._start = file.tell()
        self._used = Counter[str]()  # The bytes that have been read of each tensor.
        self._arrays: list[NDArray[Any]] = []

    def restored(self, entry: dict[str, Any]) -> Any:
        """Returns the value for which an object of the JSON text stands."""
        if RESERVED_KEY not in entry:
            return entry
        tensor = entry[RESERVED_KEY]
        if tensor is None and "columns" in entry:
            return from_columns(entry["columns"])
        if tensor is None:
            return from_groups(entry["groups"], entry["order"])
        if isinstance(tensor, int):
            return self._shared(tensor)
        if "stack" in entry:
            return self._stack(tensor, entry["shape"], entry["stack"])
        (array,) = self._read(tensor, entry["shape"], 1)
        if "deflated" in entry:
            dtype, *shape = entry["deflated"]
            array = np.frombuffer(zlib.decompress(array.data), np.uint8).reshape(shape).astype(dtype)
        self._arrays.append(array)
        return array

    def _stack(self, tensor: str, shape: list[int], numbers: list[int]) -> list[NDArray[Any]]:
        if type(numbers) is not list:
            raise ValueError("the numbers of a stack are not a list")
        known = len(self._arrays)
        uses = Counter(numbers)
        self._arrays += self._read(tensor, shape, sum(number >= known for number in uses))
        return [self._shared(k) if k < known or uses[k] > 1 else self._arrays[k] for k in numbers]

    def _shared(self, number: int) -> NDArray[Any]:
        self._arrays[number].flags.writeable = False
        return self._arrays[number]

    def _read(self, tensor: str, shape: list[int], count: int) -> list[NDArray[Any]]:
        """Returns the next arrays of a tensor. Each owns its memory, because a batch would copy a view."""
        if not count:
            return []
        dtype = _TYPES[self._header[tensor]["dtype"]]
        begin, end = self._header[tensor]["data_offsets"]
        position = begin + self._used[tensor]
        size = count * math.prod(map(index, shape)) * dtype.itemsize
        if not 0 <= size <= end - position:
            raise ValueError(f"its tree needs more values than the tensor {tensor} has")
        arrays = [np.empty(shape, dtype) for _ in range(count)]
        self._file.seek(self._start + position)
        if sum(map(self._file.readinto, arrays)) != size:
            raise ValueError("it ends early")
        self._used[tensor] += size
        self.tensors[tensor] += arrays
        return arrays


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
