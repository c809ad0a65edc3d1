"""Resumes the checkpoints of version 0.5.0 in which players exchange the parameters of a personal network.

Its vectors held a shared tensor once for each of its names, constant buffers, and the scaling of a table's columns.
These entries are removed when a checkpoint is loaded. An old vector is recognised by its length.
"""

from collections.abc import Callable, Iterable, Mapping
from functools import wraps
from typing import Any

Load = Callable[[Any, Any], None]

_HOLDERS = ("<parameters>", "own", "method")
"""The keys under which a checkpoint stores vectors: in a message, as a player's own, and in the state of a method."""

_MODELS = ("model", "network")


def loads_longer_vectors(players_of: Callable[[Any], Iterable[Any]]) -> Callable[[Load], Load]:
    """Returns a decorator for a method that loads a checkpoint. `players_of` returns the players of its object."""

    def decorate(load: Load) -> Load:
        @wraps(load)
        def loading(self: Any, state: Any) -> None:
            network = next((player.exchanger.network for player in players_of(self)), None)
            if network is not None:
                kept = _kept_entries(network)
                if not kept.all():
                    state = _shortened(state, kept, holds_vectors=False)
            load(self, state)

        return loading

    return decorate


def _kept_entries(classifier: Any) -> Any:
    """Returns a mask of the entries of an old vector that a current one has too."""
    import numpy as np  # The tables of old names are imported with the package, which loads nothing heavy.

    network = classifier.network
    current = classifier.get_parameters()
    frozen = {name for name, parameter in network.named_parameters() if not parameter.requires_grad}
    sizes = {f"<inputs>.{name}": values.size for name, values in classifier.inputs.state().items()}
    for name, values in network.state_dict().items():
        if name in current or (name not in frozen and values.is_floating_point()):
            sizes[name] = values.numel()
    return np.concatenate([np.full(size, name in current) for name, size in sorted(sizes.items())])


def _shortened(tree: Any, kept: Any, *, holds_vectors: bool) -> Any:
    if isinstance(tree, Mapping):
        result = dict(tree)
        for key, value in tree.items():
            if holds_vectors or key not in _MODELS:
                result[key] = _shortened(value, kept, holds_vectors=holds_vectors or key in _HOLDERS)
        return result
    if type(tree) in (list, tuple):
        return type(tree)(_shortened(value, kept, holds_vectors=holds_vectors) for value in tree)
    if holds_vectors and getattr(tree, "shape", ())[-1:] == kept.shape:
        return tree[..., kept]
    return tree
