"""The parts of a low-rank mixture, each of which holds some of its components.

A part is a sequence of arrays, each preceded by its length, and compressed without loss. It lacks the fingerprints of
the training rows, which would prove their membership, and all that only the density needs.
"""

import io
import zlib
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Space, Variable
from ....games.exchange.forwarding import MIXED_CLASSES, Part, Sampler
from .columns import CODES, Columns, Scale
from .component import Component
from .mixture import ANY_CLASS, Mixture, no_variables
from .residual import MOST_FACTORS, SharedResidual
from .tails import Tails

_KNOTS = 48
"""The length of the quantile map of a component."""

_MOST_BYTES = 2**28
"""The largest size of a part after decompression."""

_LARGEST = 1e12
"""The bound on the standardised values of a part, within which single precision does not overflow."""


def has_parts(model: Any) -> bool:
    """Returns whether a `LowRankMixtureModel` encodes no category as bits. Its parts could not decode them."""
    return all(name == model.label for name in model.space.labels)


def mixture_parts(model: Any, mass: float, max_bytes: int) -> list[Part]:
    """Returns one part for each component. Components with a shared covariance stay together as far as they fit."""
    mixture: Mixture = model._fitted
    weighted = [replace(c, weight=mass * share) for c, share in zip(mixture.components, mixture.shares, strict=True)]

    def split(components: Sequence[Component]) -> list[Part]:
        part = _part(mixture, components)
        if len(part.data) <= max_bytes or len(components) == 1:
            return [part]
        half = len(components) // 2
        return split(components[:half]) + split(components[half:])

    if mixture.shared is None:
        return [_part(mixture, [component]) for component in weighted]
    return split(weighted)


@lru_cache(maxsize=256)  # The players of a process read the same parts many times.
def read_mixture(space: Space, data: bytes) -> Sampler:
    """Returns the sampler of an untrusted part. It raises an exception unless the part always generates valid rows."""
    reader = _Reader(data)
    variables = tuple(v for v in space if v.kind != "categorical")
    columns = Columns(variables, tuple(_read_scale(reader, variable) for variable in variables))
    shared = _read_shared(reader, columns.size)
    classes = space[space.labels[0]].categories if space.labels else 0
    labels = reader.array("<i4", ANY_CLASS, (classes or 0) - 1).tolist()
    if not labels:
        raise ValueError("got a mixture without components")
    components = tuple(_read_component(reader, label, columns) for label in labels)
    return partial(_sample, space, Mixture(columns, components, {}, shared))


def _sample(space: Space, mixture: Mixture, n: int, rng: np.random.Generator) -> Batch:
    values, labels = mixture.draw(no_variables(n), np.full(n, ANY_CLASS), rng)
    for name in space.labels:
        values[name] = np.where(labels == ANY_CLASS, rng.integers(space[name].categories or 1, size=n), labels)
    return space.batch(values)


# --- writing ---------------------------------------------------------------------------------------------------------


def _part(mixture: Mixture, components: Sequence[Component]) -> Part:
    chunks = []
    for dtype, values in _fields(mixture, components):
        data = np.asarray(values, dtype).tobytes()
        chunks += [len(data).to_bytes(4, "little"), data]
    labels = {component.label for component in components}
    label = labels.pop() if len(labels) == 1 else MIXED_CLASSES
    return Part(label, sum(component.weight for component in components), zlib.compress(b"".join(chunks)))


def _fields(mixture: Mixture, components: Sequence[Component]) -> Iterator[tuple[str, Any]]:
    """Yields the type and the values of each array, in the order in which they are read."""
    for scale in mixture.columns.scales:
        tails = scale.tails or Tails(np.empty(0, np.int64), np.empty(0), np.empty(0))
        for values in (scale.centre, scale.spread, scale.levels, scale.grid, tails.median, tails.width):
            yield "<f8", values
        for positions in (scale.whole, scale.non_negative, tails.positions):
            yield "<u4", positions
    shared = mixture.shared
    yield "<f2", () if shared is None else shared.factors
    yield "<f4", () if shared is None else shared.independent
    yield "<i4", [component.label for component in components]
    for component in components:
        yield "<f4", component.weight
        yield "<f4", np.zeros_like(component.mean) if shared is None else component.mean
        yield "<f4", (component.low, component.step)
        yield "<f2", component.gains
        yield "<f2", component.coupling
        yield "i1", component.directions
        yield "u1", np.diff(component.codes, prepend=np.uint8(0))  # Small increments compress well.


# --- reading ---------------------------------------------------------------------------------------------------------


class _Reader:
    def __init__(self, data: bytes) -> None:
        self._file = io.BytesIO(zlib.decompressobj().decompress(data, _MOST_BYTES))

    def array(self, dtype: str, low: float = -_LARGEST, high: float = _LARGEST) -> NDArray[Any]:
        """Returns the next array, after checking its range."""
        size = int.from_bytes(self._file.read(4), "little")
        values = np.frombuffer(self._file.read(size), dtype)
        if len(values) and not low <= float(values.min()) <= float(values.max()) <= high:
            raise ValueError(f"got values outside the range from {low} to {high}")
        return values


def _read_scale(reader: _Reader, variable: Variable) -> Scale:
    centre, spread, levels, grid, median, width = (reader.array("<f8", -1e101, 1e101) for _ in range(6))
    whole, non_negative, heavy = (reader.array("<u4", 0, variable.size - 1).astype(np.int64) for _ in range(3))
    low, high = variable.bounds
    if (levels < low).any() or (levels > high).any() or (np.diff(grid) <= 0).any():
        raise ValueError(f"got levels that {variable.name!r} cannot have")
    tails = Tails(heavy, median, width) if len(heavy) else None
    return Scale(centre, spread, levels, grid, whole, non_negative, tails)


def _read_shared(reader: _Reader, d: int) -> SharedResidual | None:
    factors = reader.array("<f2").reshape(-1, d)
    if len(factors) > max(d, MOST_FACTORS):
        raise ValueError(f"got {len(factors)} factors for {d} values")
    independent = reader.array("<f4", low=1e-30)
    return SharedResidual(factors, independent.reshape(d), rows=0) if len(independent) else None


def _read_component(reader: _Reader, label: int, columns: Columns) -> Component:
    d = columns.size
    weight = reader.array("<f4", low=1e-30).item()
    mean = reader.array("<f4").reshape(d)
    low, step = reader.array("<f4").reshape(2, d)
    gains = reader.array("<f2", 0, 1).astype(np.float32)
    coupling = reader.array("<f2", 0, 1).astype(np.float32).reshape(d)
    directions = reader.array("i1").reshape(len(gains), d)
    codes = reader.array("u1").reshape(d, _KNOTS).cumsum(axis=1, dtype=np.uint8)
    for variable, scale, at in columns:
        if codes[at].max() >= (len(scale.levels) or CODES):
            raise ValueError(f"got a code for which {variable.name!r} has no level")
        with np.errstate(over="raise", invalid="raise"):  # All generated values lie between these two rows.
            scale.restored(np.stack([low[at] - step[at], low[at] + CODES * step[at]])).reshape(2, variable.size)
    unused = np.zeros(d, np.float32)
    return Component(label, weight, 0.0, mean, unused, directions, unused, gains, coupling, codes, low, step)
