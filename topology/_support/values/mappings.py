"""Small dictionaries that are derived from options and names."""

from collections.abc import Container, Iterable, Mapping


def only[K, V](mapping: Mapping[K, V], keys: Container[K]) -> dict[K, V]:
    """Returns the entries that have one of the keys, in the order of the mapping."""
    return {key: value for key, value in mapping.items() if key in keys}


def without[K, V](mapping: Mapping[K, V], *keys: K) -> dict[K, V]:
    """Returns the entries that have none of the keys."""
    unwanted = set(keys)
    return {key: value for key, value in mapping.items() if key not in unwanted}


def by_position[K](names: Iterable[K]) -> dict[K, int]:
    """Returns the position of each name."""
    return {name: k for k, name in enumerate(names)}


def by_key[K, V](pairs: Iterable[tuple[K, V]]) -> dict[K, list[V]]:
    """Groups values by their keys. Keys and values keep their order.

    >>> by_key([("a", 1), ("b", 2), ("a", 3)])
    {'a': [1, 3], 'b': [2]}
    """
    groups: dict[K, list[V]] = {}
    for key, value in pairs:
        groups.setdefault(key, []).append(value)
    return groups
