"""Converts the state of a plug-in to nested plain values for a checkpoint, and back, without pickle.

Checkpoints hold arrays, scalars, lists and dictionaries with string keys. Other containers, such as a dictionary whose
keys are players, are stored as a list of their items together with the name of their type.
"""

from collections import Counter, OrderedDict, deque
from collections.abc import Callable
from typing import Any

import numpy as np

_TAG = "$type"

_SEQUENCES: dict[str, Any] = {kind.__name__: kind for kind in (tuple, set, frozenset)}

_MAPPINGS: dict[str, Any] = {kind.__name__: kind for kind in (dict, Counter, OrderedDict)}

_BIT_GENERATORS = ("PCG64", "PCG64DXSM", "MT19937", "Philox", "SFC64")


def encode(value: Any, convert: Callable[[Any], Any] | None = None) -> Any:
    """Converts a plug-in's state into a tree of plain values and arrays, so that a checkpoint can store it.

    The result shares no mutable object with `value`. `convert` turns an object of another type into new plain values
    and arrays, which `decode` passes to its argument `restore`.

    Raises:
        TypeError: the value contains an object whose type a checkpoint cannot hold.

    >>> decode(encode({(0, 1): deque([1.5], maxlen=2), "seen": {3}}))
    {(0, 1): deque([1.5], maxlen=2), 'seen': {3}}
    """
    kind = type(value)
    if value is None or kind in (bool, int, float, str):
        return value
    if isinstance(value, np.ndarray | np.generic) and value.dtype.kind in "biuf" and value.dtype.itemsize <= 8:
        return np.array(value) if isinstance(value, np.ndarray) else {_TAG: "scalar", "items": np.array([value])}
    if isinstance(value, np.str_):
        return str(value)
    if kind is list:
        return [encode(item, convert) for item in value]
    if kind is dict and all(type(key) is str and not key.startswith("$") for key in value):
        return {key: encode(item, convert) for key, item in value.items()}
    if kind in _MAPPINGS.values():
        return {_TAG: kind.__name__, "items": [[encode(key), encode(item, convert)] for key, item in value.items()]}
    if kind in _SEQUENCES.values() or kind is deque:
        return {
            _TAG: kind.__name__,
            "items": [encode(item, convert) for item in value],
            "limit": getattr(value, "maxlen", None),
        }
    if kind is np.random.Generator and type(value.bit_generator).__name__ in _BIT_GENERATORS:
        return {_TAG: "generator", "items": encode(value.bit_generator.state)}
    if convert is not None:
        return {_TAG: "converted", "items": convert(value)}
    raise TypeError(f"a checkpoint cannot hold a {kind.__name__}")


def decode(tree: Any, restore: Callable[[Any], Any] | None = None) -> Any:
    """Restores a plug-in's state from the nested plain values that `encode` returned."""
    if isinstance(tree, list):
        return [decode(item, restore) for item in tree]
    if not isinstance(tree, dict):
        return np.array(tree) if isinstance(tree, np.ndarray) else tree
    if _TAG not in tree:
        return {key: decode(item, restore) for key, item in tree.items()}
    tag, items = tree[_TAG], decode(tree["items"], restore)
    if tag == "converted" and restore is not None:
        return restore(items)
    if tag == "scalar":
        return items[0]
    if tag == "deque":
        return deque(items, tree["limit"])
    if tag == "generator":
        bits = getattr(np.random, _BIT_GENERATORS[_BIT_GENERATORS.index(items["bit_generator"])])()
        bits.state = items
        return np.random.Generator(bits)
    return _SEQUENCES[tag](items) if tag in _SEQUENCES else _MAPPINGS[tag](dict(items))


def repeats_object(value: Any, seen: set[int]) -> bool:
    """Returns whether `value` contains the same mutable object twice, or an object whose id is already in `seen`.

    A checkpoint cannot preserve a shared object, because `decode` would return two separate copies. The ids of the
    visited objects are added to `seen`.
    """
    if isinstance(value, dict | list | set | deque | np.ndarray | np.random.Generator):
        if id(value) in seen:
            return True
        seen.add(id(value))
    items = value.values() if isinstance(value, dict) else value if isinstance(value, list | tuple | deque) else ()
    return any(repeats_object(item, seen) for item in items)
