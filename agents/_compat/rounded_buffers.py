"""Resumes the checkpoints of version 0.6.0 whose messages hold the buffers of a network in 8 bits.

Such a message has codes and scales for all arrays. When it is loaded, those of the buffers are decoded and moved to an
array of their own. An old message is recognised by the lack of that array.
"""

from collections.abc import Callable, Iterable, Mapping
from functools import wraps
from typing import Any

Load = Callable[[Any, Any], None]


def loads_rounded_buffers(players_of: Callable[[Any], Iterable[Any]]) -> Callable[[Load], Load]:
    """Returns a decorator for a method that loads a checkpoint. `players_of` returns the players of its object."""

    def decorate(load: Load) -> Load:
        @wraps(load)
        def loading(self: Any, state: Any) -> None:
            exchanger = next((player.exchanger for player in players_of(self)), None)
            if "<buffers>" in getattr(exchanger, "space", ()):
                state = _converted(state, exchanger.local.learner)  # type: ignore[union-attr]
            load(self, state)

        return loading

    return decorate


def _converted(tree: Any, learner: Any) -> Any:
    if isinstance(tree, Mapping):
        if "<codes>" in tree and "<buffers>" not in tree:
            return {**tree, **_with_buffers(tree["<codes>"], tree["<scales>"], learner)}
        return {key: _converted(value, learner) for key, value in tree.items()}
    if type(tree) in (list, tuple):
        return type(tree)(_converted(value, learner) for value in tree)
    return tree


def _with_buffers(codes: Any, scales: Any, learner: Any) -> dict[str, Any]:
    """Returns the arrays of a current message from the old `codes`, `[1, d]`, and `scales`, `[1, blocks]`."""
    import numpy as np  # The tables of old names are imported with the package, which loads nothing heavy.

    from ...games.exchange.quantisation import Quantiser

    sizes = [np.size(values) for _, values in sorted(learner.model.get_parameters().items())]
    quantiser = Quantiser(sizes)
    buffers = learner.buffers
    return {
        "<codes>": codes[:, ~buffers],
        "<scales>": scales[:, ~buffers[quantiser.starts]],
        "<buffers>": quantiser.decode(codes[0], scales[0])[None, buffers],
    }
