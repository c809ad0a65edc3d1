"""The serialisation of the plan from which an actor builds its players."""

import io
from pickle import PickleBuffer
from typing import Any, ClassVar

import numpy as np
import ray

from ....agents.actors.plan import HostPlan
from ....agents.actors.transport import LARGE


def shipped(plan: HostPlan) -> tuple[Any, Any]:
    """Returns the argument for `fetch_plan`, and a reference that the caller must keep for restarts, or None.

    Ray discards large arguments, and could then not restart the actor, so a large plan goes to the object store.
    """
    parts = _pickled(plan)
    if sum(part.nbytes for part in parts) <= LARGE / 2:
        return parts, None
    reference = ray.put(parts)
    return _as_bytes(reference), reference


def _pickled(plan: HostPlan) -> list[Any]:
    """Returns the pickle of a plan, followed by its large arrays, which the actor reads without a copy.

    Ray's own serialisation takes several times as long for many small players. It keeps every array in a separate
    buffer, and looks up the type of every object in a `ChainMap`.
    """
    base: Any = ray.cloudpickle.CloudPickler
    file, large = io.BytesIO(), list[Any]()

    class Pickler(base):  # type: ignore[misc]
        dispatch_table: ClassVar = dict(base.dispatch_table)

    def stays_in_pickle(buffer: PickleBuffer) -> bool:
        if (raw := buffer.raw()).nbytes > LARGE / 2:
            large.append(np.frombuffer(raw, np.uint8))
            return False
        return True

    Pickler(file, protocol=5, buffer_callback=stays_in_pickle).dump(plan)
    return [np.frombuffer(file.getbuffer(), np.uint8), *large]


def _as_bytes(reference: Any) -> Any:
    """Returns a reference to an object as bytes, which are valid while the caller keeps the reference.

    If a restartable actor gets a reference as an argument, Ray prints an error about objects that go out of scope,
    although the pool keeps them. The reference of a Ray Client has no such form, and is returned as it is.
    """
    from ray._private import worker

    if type(reference) is not ray.ObjectRef:
        return reference
    modules: Any = ray.cloudpickle, worker.global_worker
    pickled = modules[0].dumps(reference)
    modules[1].core_worker.remove_object_ref_reference(reference)  # Pickling would keep the object for ever.
    return pickled
