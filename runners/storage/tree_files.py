"""Streams a tree of arrays and plain values to and from a safetensors file.

`CheckpointStore` describes the format. The safetensors package is not used here, because it needs each tensor as one
array in memory, and so would copy all arrays of a tree.
"""

import json
import math
import os
import zlib
from collections import Counter
from collections.abc import Mapping
from typing import IO, Any, NamedTuple, TypeAlias, final

import numpy as np
from numpy.typing import NDArray

from .directory import FORMAT, require_readable
from .formats import current_state
from .paths import RunPath

_TREE, _SUM, _FORMAT = "tree", "checksum", "format"
"""The names of the metadata tensors of a file: the JSON text of the tree, the checksum and the format number."""

_REFERENCE = "$array"
"""The key that marks the placeholder of an array in the tree."""

_DEFLATED = "deflated"
"""The key of a placeholder whose array holds the compressed bytes of a matrix. Its value is their type and shape."""

_NARROWEST_DEFLATED = 50

_CODES = {
    "bool": "BOOL",
    **{f"{kind}{bits}": f"{kind[0].upper()}{bits}" for kind in ("int", "uint") for bits in (8, 16, 32, 64)},
    **{f"float{bits}": f"F{bits}" for bits in (16, 32, 64)},
}
"""A mapping from each NumPy data type to its name in the safetensors format."""

_TYPES = {**{name: name for name in _CODES}, _TREE: "uint8", _SUM: "uint32", _FORMAT: "uint32"}
"""The NumPy data type of each tensor that a checkpoint file may contain."""

_NAMES = {np.dtype(name).newbyteorder("<"): name for name in _CODES}
"""The names of the data types as they are stored. NumPy takes microseconds to compute a name."""

_PLAIN = frozenset((bool, int, float, str, type(None)))

_LONGEST_HEADER = 2**16

_MOST_REFERENCES = 1000
"""The largest number of references to one stored array in a checkpoint.

The limit bounds the memory that a forged file can make a reader allocate.
"""

_BLOCK = 2**22
"""The maximum number of bytes that are read at a time. Remote files copy the data of each read in memory."""

_Tensors: TypeAlias = dict[str, list[NDArray[Any]]]
"""A mapping from each tensor of a checkpoint file to the arrays that are concatenated in it, in order."""

_Stored: TypeAlias = tuple[str, list[int]]
"""An array in a checkpoint file, given as the name of the tensor that holds it and the shape of the array."""


@final
class EncodedTree:
    """A validated tree of arrays and plain values, ready to be written as a checkpoint.

    It refers to the arrays of the tree, and does not copy them.

    Raises:
        TypeError: a leaf has an unsupported type, or a key is not a string.
    """

    def __init__(self, tree: Any) -> None:
        self._tensors: _Tensors = {}
        self._references: list[int] = []  # the number of references to each stored array
        self._positions: dict[int, int] = {}  # of read-only arrays, by id; the tree keeps them alive
        text = json.dumps(self._flatten(tree), check_circular=False).encode()
        self._tensors[_TREE] = [np.frombuffer(text, np.uint8)]
        self._tensors[_SUM] = [np.array([_checksum(self._tensors)], np.uint32)]
        self._tensors[_FORMAT] = [np.array([FORMAT], np.uint32)]

    def write(self, file: IO[bytes]) -> None:
        """Writes the tree to a file, one array at a time."""
        names = sorted(self._tensors, key=lambda name: (-_dtype(name).itemsize, name))  # This aligns all tensors.
        header, end = {}, 0
        for name in names:
            size = sum(array.size for array in self._tensors[name])
            begin, end = end, end + size * _dtype(name).itemsize
            header[name] = {"dtype": _CODES[_TYPES[name]], "shape": [size], "data_offsets": [begin, end]}
        text = json.dumps(header, separators=(",", ":")).encode()
        text += b" " * (-len(text) % 8)
        file.write(len(text).to_bytes(8, "little") + text)
        for name in names:
            for array in self._tensors[name]:
                file.write(_bytes_of(array))

    def _flatten(self, value: Any) -> Any:
        # Most leaves are plain values, and testing for them in place saves most calls.
        if isinstance(value, dict):
            flat = {}
            for key, inner in value.items():
                if not isinstance(key, str) or key == _REFERENCE:
                    raise TypeError(
                        f"keys of a checkpoint are strings other than {_REFERENCE!r}, got {list(value)[:5]}"
                    )
                flat[key] = inner if type(inner) in _PLAIN else self._flatten(inner)
            return flat
        if isinstance(value, (list, tuple)):
            return [inner if type(inner) in _PLAIN else self._flatten(inner) for inner in value]
        if isinstance(value, np.ndarray):
            return self._placeholder(value)
        if isinstance(value, np.generic):
            return value.item()
        if value is None or isinstance(value, (int, float, str)):
            return value
        raise TypeError(
            f"a checkpoint cannot hold {type(value).__name__}; give arrays, numbers, strings, booleans or None"
        )

    def _placeholder(self, array: NDArray[Any]) -> dict[str, Any]:
        position = self._positions.get(id(array))
        if position is not None and self._references[position] < _MOST_REFERENCES:
            self._references[position] += 1
            return {_REFERENCE: position}
        name = _NAMES.get(array.dtype) or array.dtype.name
        if name not in _CODES:
            raise TypeError(f"a checkpoint cannot hold an array of {array.dtype}; give booleans, integers or floats")
        if not array.flags.writeable:  # Each occurrence of a writable array must be loaded as a separate array.
            self._positions[id(array)] = len(self._references)
        self._references.append(0)
        original = {}
        if _holds_rows_of_bytes(array):
            original = {_DEFLATED: [name, *array.shape]}
            name = "uint8"
            array = np.frombuffer(zlib.compress(array.astype(np.uint8).tobytes()), np.uint8)
        self._tensors.setdefault(name, []).append(array)
        return {_REFERENCE: name, "shape": list(array.shape), **original}


def _holds_rows_of_bytes(array: NDArray[Any]) -> bool:
    """Returns whether an array is like a batch of texts, which is mostly padding. Binary rows do not count."""
    if array.ndim != 2 or array.dtype.kind not in "iu" or min(array.shape) < _NARROWEST_DEFLATED:
        return False
    return bool(array.min() >= 0 and 1 < array.max() < 256)


def _inflated(data: NDArray[np.uint8], name: str, rows: int, width: int) -> NDArray[Any]:
    """Restores a matrix from its compressed bytes. The method limits it to about a thousand times their number."""
    return np.frombuffer(zlib.decompress(data.data), np.uint8).reshape(rows, width).astype(_dtype(name))


def read_tree(path: RunPath) -> Any:
    """Reads a tree of arrays and plain values from a safetensors file.

    The arrays are filled directly from the file, and together they are no larger than the file. Only matrices of
    bytes are decompressed afterwards.

    Raises:
        NewerVersionError: a newer version wrote the file.
        Exception: the file is missing or damaged. The type depends on the storage and the damage.
    """
    with path.open("rb") as file:
        spans = _read_header(file)

        def read_tensor(name: str) -> NDArray[Any]:
            array = np.empty(spans[name].size // _dtype(name).itemsize, _dtype(name))
            _fill(file, spans.pop(name), [array])
            return array

        stored_format = int(read_tensor(_FORMAT).item()) if _FORMAT in spans else None
        require_readable(path, stored_format)  # A later format may have tensors that are unknown here.
        if _TREE not in spans or not spans.keys() <= _TYPES.keys():
            raise ValueError("its tensors are not those of a checkpoint")
        checksum = read_tensor(_SUM).item() if _SUM in spans else None
        text = read_tensor(_TREE)
        stored, shared = _stored_arrays(text.tobytes(), spans)
        arrays, blocks = _allocate(stored, shared)
        tensors: _Tensors = {name: [] for name in sorted(spans, key=spans.__getitem__)}
        for (name, _), array in zip(stored, arrays, strict=True):
            tensors[name].append(array)
        for name, parts in tensors.items():
            _fill(file, spans[name], parts)
    if checksum is not None and checksum != _checksum({**tensors, _TREE: [text]}):
        raise ValueError("its checksum does not match its values")
    for array in (*blocks, *(arrays[k] for k in shared)):
        array.flags.writeable = False
    unused = iter(range(len(arrays)))

    def restore(value: dict[str, Any]) -> Any:
        if _REFERENCE not in value:
            return value
        k = value[_REFERENCE]
        if type(k) is not int:
            k = next(unused)
            if _DEFLATED in value:
                arrays[k] = _inflated(arrays[k], *value[_DEFLATED])
                arrays[k].flags.writeable = k not in shared
        return arrays[k]

    tree = json.loads(text.tobytes(), object_hook=restore)
    return tree if stored_format == FORMAT else current_state(tree)


class _Span(NamedTuple):
    """The position and the size of a tensor in its file, in bytes."""

    begin: int
    size: int


def _read_header(file: IO[bytes]) -> dict[str, _Span]:
    """Reads the header of a safetensors file, and returns the position and the size of each tensor.

    It checks that the tensors together fill the rest of the file exactly.
    """
    length = int.from_bytes(file.read(8), "little")
    if not 0 < length <= _LONGEST_HEADER:
        raise ValueError(f"its header has {length} bytes, expected 1 to {_LONGEST_HEADER}")
    header = json.loads(file.read(length))
    header.pop("__metadata__", None)
    spans, end = {}, 0
    for name, tensor in sorted(header.items(), key=lambda item: item[1]["data_offsets"]):
        begin, size = end, tensor["data_offsets"][1] - end
        fits = type(size) is int and size >= 0 and tensor["data_offsets"][0] == begin
        if fits and name in _TYPES:
            fits = (tensor["dtype"], tensor["shape"]) == (_CODES[_TYPES[name]], [size / _dtype(name).itemsize])
        if not fits:
            raise ValueError(f"its header is wrong about the tensor {name!r:.40}")
        spans[name], end = _Span(8 + length + begin, size), begin + size
    file.seek(0, os.SEEK_END)
    if file.tell() != 8 + length + end:
        raise ValueError(f"it has {file.tell()} bytes, expected {8 + length + end}")
    return spans


def _stored_arrays(text: bytes, spans: Mapping[str, _Span]) -> tuple[list[_Stored], set[int]]:
    """Lists the arrays to which the JSON text of a tree refers.

    It returns a list and a set. The list holds the data type and the shape of each stored array. The set holds an
    array's index if the array occurs more than once in the tree.

    Raises:
        ValueError: the arrays do not fill the file's tensors exactly, or an array has too many references.
    """
    left = {name: span.size for name, span in spans.items()}
    stored, shared = list[_Stored](), Counter[int]()

    def note(value: dict[str, Any]) -> None:
        if _REFERENCE not in value:
            return
        name, shape = value[_REFERENCE], value.get("shape")
        if type(name) is int and 0 <= name < len(stored):
            shared[name] += 1
            if shared[name] > _MOST_REFERENCES:
                raise ValueError(f"its tree refers to one array more than {_MOST_REFERENCES:,} times")
            return
        if name not in left or type(shape) is not list or not all(type(n) is int and n >= 0 for n in shape):
            raise ValueError("its tree refers to an array that it does not hold")
        left[name] -= math.prod(shape) * _dtype(name).itemsize
        if left[name] < 0:
            raise ValueError(f"its tree has more values of {name} than it holds")
        stored.append((name, shape))

    json.loads(text, object_hook=note)
    if any(left.values()):
        raise ValueError("it holds values that are not in its tree")
    return stored, set(shared)


def _allocate(stored: list[_Stored], shared: set[int]) -> tuple[list[NDArray[Any]], list[NDArray[Any]]]:
    """Allocates the arrays of a stored tree without initialising them.

    It returns the list of arrays, and the list of memory blocks that hold the shared arrays.

    Shared arrays, which occur several times in the tree, are views of one memory block per data type. The memory of a
    large block is returned to the operating system once none of its arrays is in use. The memory of many small
    allocations would instead stay with the process. A read-only block also prevents its views from being made writable.
    """
    sizes = Counter[str]()
    for k in shared:
        sizes[stored[k][0]] += math.prod(stored[k][1])
    blocks = {name: np.empty(size, _dtype(name)) for name, size in sizes.items()}
    arrays, rest = [], dict(blocks)
    for k, (name, shape) in enumerate(stored):
        if k in shared:
            size = math.prod(shape)
            arrays.append(rest[name][:size].reshape(shape))
            rest[name] = rest[name][size:]
        else:
            arrays.append(np.empty(shape, _dtype(name)))
    return arrays, list(blocks.values())


def _fill(file: Any, span: _Span, arrays: list[NDArray[Any]]) -> None:
    file.seek(span.begin)
    for array in arrays:
        rest = _bytes_of(array)
        while rest:
            if not (count := file.readinto(rest[:_BLOCK])):
                raise ValueError("it was truncated while it was being read")
            rest = rest[count:]


def _checksum(tensors: _Tensors) -> int:
    total = 0
    for name in sorted(tensors):
        for array in tensors[name]:
            total = zlib.crc32(_bytes_of(array), total)
    return total


def _bytes_of(array: NDArray[Any]) -> memoryview:
    """Returns the bytes of an array in C order and little-endian byte order.

    The bytes are copied only if the array has another layout in memory.
    """
    return np.ascontiguousarray(array, array.dtype.newbyteorder("<")).reshape(-1).view(np.uint8).data


def _dtype(tensor: str) -> np.dtype[Any]:
    return np.dtype(_TYPES[tensor]).newbyteorder("<")
