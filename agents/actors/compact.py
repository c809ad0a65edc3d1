"""Fast serialisation of values that consist of many small objects, such as the players of one actor."""

import io
import pickle
from typing import Any, ClassVar, final

import numpy as np
from numpy.typing import NDArray
from ray import cloudpickle

from ...games.space import Batch, Space, _batch
from ..garbage import allocating_in_bulk
from .transport import LARGE


@final
class Compact:
    """Holds a pickled value. A process that receives it through Ray gets the value itself.

    Ray's own serialisation takes several times the time and memory, because it keeps every array in a separate buffer
    and looks up the type of every object in a `ChainMap`. Here only large arrays are separate, and are not copied.

    Batches are not validated again on arrival, so the messages of players never travel in this form.
    """

    @allocating_in_bulk()
    def __init__(self, value: Any) -> None:
        base: Any = cloudpickle.CloudPickler

        class Pickler(base):  # type: ignore[misc]  # Ray adds to the table of its base class when it starts.
            dispatch_table: ClassVar = {**base.dispatch_table, Batch: _reduce_batch}

        file = io.BytesIO()
        self._large = list[NDArray[np.uint8]]()
        Pickler(file, protocol=5, buffer_callback=self._stays_in_pickle).dump(value)
        self._pickle = np.frombuffer(file.getbuffer(), np.uint8)

    @property
    def nbytes(self) -> int:
        """The serialised size in bytes."""
        return self._pickle.nbytes + sum(array.nbytes for array in self._large)

    def __reduce__(self) -> tuple[Any, ...]:
        return _load, (self._pickle, self._large)

    def _stays_in_pickle(self, buffer: pickle.PickleBuffer) -> bool:
        if (raw := buffer.raw()).nbytes > LARGE / 2:
            self._large.append(np.frombuffer(raw, np.uint8))
            return False
        return True


@allocating_in_bulk()
def _load(pickled: NDArray[np.uint8], large: list[NDArray[np.uint8]]) -> Any:
    return pickle.loads(pickled.data, buffers=large)


def _reduce_batch(batch: Batch) -> tuple[Any, ...]:
    if batch.nbytes > LARGE / 2:
        return batch.__reduce__()
    values = (batch[v.name].astype(v.dtype, copy=False).tobytes() for v in batch.space)
    return _batch_of_bytes, (batch.space, len(batch), *values)


def _batch_of_bytes(space: Space, rows: int, *values: bytes) -> Batch:
    pairs = zip(space, values, strict=True)
    return _batch(space, {v.name: np.ndarray((rows, *v.shape), v.dtype, data) for v, data in pairs}, rows)
