"""The compact format of messages: their size, and how rows are packed into bytes and unpacked again.

A payload has three parts. Variables are in the order of their names, and numbers are little-endian.

    header   bytes of a real value (1 byte), rows (4), CRC-32 of the variables' definitions (4),
             and for each count variable the bytes of one of its values (1)
    numbers  the values of each variable that is not binary, row by row; real values of one byte are preceded
             by the two ends of their grid (16)
    bits     the values of all binary variables, eight to a byte; the last byte is padded with zeros

Packing loses nothing. For the encodings with real values of 32, 16 or 8 bits, `games.messages.rounding` rounds the rows
beforehand.
"""

import struct
from collections.abc import Mapping
from operator import attrgetter
from typing import Any, Literal
from zlib import crc32

import numpy as np
from numpy.typing import NDArray

from ...topology._support.names import require_name
from ...topology._support.values.arrays import Array
from ..space import Batch, Space
from ..variables.variable import BatchError, Variable
from .byte_grid import ByteGrid

Encoding = Literal["plain", "compact", "compact-32", "compact-16", "compact-8"]
"""The encoding of a message.

A message is sent either as the arrays of its batch, or packed with real values of 64, 32, 16 or 8 bits.
"""

_REAL_BYTES = {"plain": 8, "compact": 8, "compact-32": 4, "compact-16": 2, "compact-8": 1}

_HEADER = struct.Struct("<BII")

_GRID = struct.Struct("<dd")


def require_encoding(encoding: str) -> None:
    """Raises a `ValueError` if the encoding is unknown."""
    require_name("gossip encoding", encoding, _REAL_BYTES)


def is_lossy(space: Space, encoding: Encoding) -> bool:
    """Returns whether the message encoding rounds the values of any variable of `space` that players may send."""
    return _REAL_BYTES[encoding] < 8 and any(v.kind == "real" and v.publish for v in space)


def message_bytes(space: Space, rows: int, encoding: Encoding, *, largest_count: int = 255) -> int:
    """Returns the size of a message in bytes. The size includes the header, which every encoding but `plain` has.

    Arguments:
        space: the variables that are sent.
        rows: the number of rows.
        encoding: the message encoding; see `Gossip.encoding`.
        largest_count: the largest value of the count variables. This value determines the integer type in which counts
            are sent. The default gives one byte per count, so the result is a lower bound for larger counts. Without
            counts the result is always exact.

    >>> digits = Space((Variable("label", "categorical", categories=10), Variable("x", "binary", (8, 8))))
    >>> message_bytes(digits, 50, "plain"), message_bytes(digits, 50, "compact")
    (3400, 459)
    """
    if encoding == "plain":
        return rows * space.row_bytes
    counts = {v.name: _integer_bytes(largest_count) for v in space if v.kind == "count"}
    return _size(space, rows, _REAL_BYTES[encoding], counts)


def packed_bytes(batch: Batch, encoding: Encoding) -> int:
    """Returns the size of `pack_rows(batch, encoding)` in bytes, without packing the rows.

    Only the values of count variables are read.
    """
    return _size(batch.space, len(batch), _REAL_BYTES[encoding], _count_bytes(batch))


def pack_rows(batch: Batch, encoding: Encoding) -> NDArray[np.uint8]:
    """Packs rows into a read-only array of bytes.

    Raises:
        ValueError: the encoding cannot represent a continuous value, because the rows were not rounded.

    >>> space = Space((Variable("x", "binary", (3,)), Variable("n", "count")))
    >>> batch = space.batch({"x": [[1, 0, 1], [0, 0, 1]], "n": [7, 300]})
    >>> payload = pack_rows(batch, "compact")
    >>> len(payload), unpack_rows(payload, space, max_rows=2) == batch
    (15, True)
    """
    real, counts = _REAL_BYTES[encoding], _count_bytes(batch)
    variables = _ordered(batch.space)
    parts = [_HEADER.pack(real, len(batch), _fingerprint(variables))]
    parts.append(bytes(counts[v.name] for v in variables if v.kind == "count"))
    for variable in variables:
        if variable.kind == "real" and real == 1:
            grid = ByteGrid.of(variable, batch[variable.name])
            parts += [_GRID.pack(grid.low, grid.high), grid.codes(batch[variable.name]).tobytes()]
        elif variable.kind != "binary":
            values, dtype = batch[variable.name], _dtype(variable, real, counts)
            shorten = variable.kind == "real" and real < 8
            parts.append((_shortened(variable, values, dtype) if shorten else values.astype(dtype)).tobytes())
    if bits := [batch[v.name].reshape(-1) for v in variables if v.kind == "binary"]:
        parts.append(np.packbits(np.concatenate(bits)).tobytes())
    return np.frombuffer(b"".join(parts), np.uint8)


def unpack_rows(payload: object, space: Space, max_rows: int) -> Batch:
    """Validates an untrusted payload and returns its rows. The size is checked before any memory is allocated.

    Arguments:
        payload: the bytes that `pack_rows` returned in another process, with any encoding.
        space: the variables that the rows must have.
        max_rows: the maximum number of rows.

    Raises:
        BatchError: the payload is invalid. The reason is `type` (no array of bytes, or an unknown type of numbers),
            `space` (other variables), `size`, `range` (which includes padding that is not zero) or `finite`.
    """
    if type(payload) is not np.ndarray or payload.dtype != np.uint8 or payload.ndim != 1:
        raise BatchError("type", "a compact message is not a vector of bytes")
    variables = _ordered(space)
    counted = [v.name for v in variables if v.kind == "count"]
    start = _HEADER.size + len(counted)
    if len(payload) < start:
        raise BatchError("size", f"received {len(payload)} bytes, expected a header of {start}")
    header = payload[:start].tobytes()
    real, rows, fingerprint = _HEADER.unpack_from(header)
    counts = dict(zip(counted, header[_HEADER.size :], strict=True))
    if fingerprint != _fingerprint(variables):
        raise BatchError("space", f"received variables other than {', '.join(space.names)}")
    if not {real, *counts.values()} <= {1, 2, 4, 8}:
        raise BatchError("type", "received numbers of unknown size, expected 1, 2, 4 or 8 bytes")
    if not 0 < rows <= max_rows:
        raise BatchError("size", f"received {rows} rows, expected 1 to {max_rows}")
    if len(payload) != (size := _size(space, rows, real, counts)):
        raise BatchError("size", f"received {len(payload)} bytes, expected {size} for {rows} rows")

    data, arrays = payload.tobytes(), {}
    for variable in variables:
        if variable.kind == "real" and real == 1:
            grid = ByteGrid(variable, *_GRID.unpack_from(data, start))
            codes = np.frombuffer(data, np.uint8, rows * variable.size, start + _GRID.size)
            start += _GRID.size + codes.nbytes
            arrays[variable.name] = grid.values(codes.reshape(rows, *variable.shape))
        elif variable.kind != "binary":
            values = np.frombuffer(data, _dtype(variable, real, counts), rows * variable.size, start)
            start += values.nbytes
            values = _widened(variable, values) if variable.kind == "real" else values
            arrays[variable.name] = values.reshape(rows, *variable.shape)
    bits = np.unpackbits(np.frombuffer(data[start:], np.uint8))
    for variable in variables:
        if variable.kind == "binary":
            flags: Any = bits[: rows * variable.size]
            bits = bits[rows * variable.size :]
            arrays[variable.name] = flags.reshape(rows, *variable.shape)
    if bits.any():
        raise BatchError("range", "the bits after the last value are not zero")
    return space.batch(arrays)


def has_byte_values(payload: NDArray[np.uint8]) -> bool:
    """Returns whether a valid payload has the encoding `compact-8`."""
    return bool(payload[0] == 1)


def _size(space: Space, rows: int, real: int, counts: Mapping[str, int]) -> int:
    """Returns the size of a packed message in bytes.

    `real` is the number of bytes per continuous value, and `counts` gives the number of bytes per value of each count
    variable.
    """
    bits = sum(8 * v.size * _value_bytes(v, real, counts) if v.kind != "binary" else v.size for v in space)
    grids = _GRID.size * sum(v.kind == "real" for v in space) if real == 1 else 0
    return _HEADER.size + len(counts) + grids + (rows * bits + 7) // 8


def _value_bytes(variable: Variable, real: int, counts: Mapping[str, int]) -> int:
    if variable.kind == "real":
        return real
    return counts[variable.name] if variable.kind == "count" else _integer_bytes(variable.bounds[1])


def _dtype(variable: Variable, real: int, counts: Mapping[str, int]) -> np.dtype[Any]:
    return np.dtype(f"<{'f' if variable.kind == 'real' else 'u'}{_value_bytes(variable, real, counts)}")


def _integer_bytes(largest: float) -> int:
    return np.min_scalar_type(int(largest)).itemsize


def _count_bytes(batch: Batch) -> dict[str, int]:
    return {v.name: _integer_bytes(int(batch[v.name].max(initial=0))) for v in batch.space if v.kind == "count"}


def _ordered(space: Space) -> list[Variable]:
    """Sorts the variables by name, because two players may list the same ones in different orders."""
    return sorted(space, key=attrgetter("name"))


def _fingerprint(variables: list[Variable]) -> int:
    return crc32(ascii([(str(v.name), v.kind, v.shape, int(v.categories or 0)) for v in variables]).encode())


# A bound such as 0.1 is not representable as a short float. It is encoded as the next float outside the bounds.


def _sent_bounds(variable: Variable, dtype: np.dtype[Any]) -> tuple[Any, Any]:
    """Returns the 32-bit or 16-bit floats that encode the lower and the upper bound of a real variable."""
    with np.errstate(over="ignore", under="ignore"):
        low, high = np.array(variable.bounds, np.float64).astype(dtype)
        return (
            np.nextafter(low, dtype.type(-np.inf)) if float(low) > variable.bounds[0] else low,
            np.nextafter(high, dtype.type(np.inf)) if float(high) < variable.bounds[1] else high,
        )


def _shortened(variable: Variable, values: Array, dtype: np.dtype[Any]) -> NDArray[Any]:
    with np.errstate(over="ignore", under="ignore"):
        short = values.astype(dtype)
    exact = short == values
    if not exact.all():
        for bound, sent in zip(variable.bounds, _sent_bounds(variable, dtype), strict=True):
            short[values == bound] = sent
            exact |= (values == bound) & np.isfinite(sent)
    if not exact.all():
        raise ValueError(f"variable {variable.name!r} holds {values[~exact][0]}, expected values rounded to {dtype}")
    return short


def _widened(variable: Variable, short: NDArray[Any]) -> Array:
    if not np.isfinite(short).all():  # before the conversion, which warns of signalling NaNs
        raise BatchError("finite", f"variable {variable.name!r} holds NaN or an infinity")
    values = short.astype(np.float64)
    if variable.low is not None or variable.high is not None:
        for bound, sent in zip(variable.bounds, _sent_bounds(variable, short.dtype), strict=True):
            if float(sent) != bound:
                values[short == sent] = bound
    return values
