"""The flooding of locally fitted generators."""

import math
from collections import defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence
from hashlib import blake2b
from typing import Any, final

import numpy as np

from ...topology._support.ignored import warn_caller
from ...topology._support.values.blocks import consecutive_slices
from ...topology._support.values.counts import require_count
from ...topology._support.values.mappings import without
from ..messages.encoding import message_bytes
from ..messages.row_columns import require_array
from ..space import Batch
from .context import Arrays, Vector
from .forwarding import (
    MIXED_CLASSES,
    Collected,
    Conventions,
    ForwardingContext,
    ForwardingMethod,
    Part,
    balanced_places,
    identifier,
)

type _Parts = dict[int, Part]
"""Parts by their keys, which are uniformly distributed numbers of 32 bits."""

_HEADER = {"keys": np.uint32, "labels": np.int32, "masses": np.float32, "sizes": np.uint32}
_HEADER_BYTES = 16
_KEY_BYTES = 4

_PATIENCE = 2
"""A part is sent again after this many moves without a confirmation. That is a round trip in synchronous play."""

_NEVER = 2**62


@final
class Flooding(ForwardingMethod):
    """Forwards the parts of all generators, from which each player generates the rows of its personal model.

    A part crosses an edge once, and again only if the receiver does not confirm it. A message also lists the parts that
    its sender holds, if it has room, and these are not sent back. If the memory is full, all players prefer the same
    parts: equally many of each class, chosen at random in proportion to their masses.

    A mixture with a shared covariance travels whole, or in parts that each repeat this covariance. If space is short,
    whole classes can then be lost; `covariance: separate` gives small parts of one class each. A one-way edge carries
    no confirmations, so its parts are sent again and again.

    Arguments:
        message_bytes: the largest size of a message. By default, it is the size of the rows of a message of the game.
        buffer: the memory for the parts of other players, as the number of encoded rows that would fill it. By default,
            it holds one full message of each sender, as in the game.
        draws: the number of rows that are generated whenever the personal model trains, by default `buffer`.
    """

    forwards = "generators"

    def __init__(self, message_bytes: int | None = None, buffer: int | None = None, draws: int | None = None) -> None:
        for name, value in {"message_bytes": message_bytes, "buffer": buffer, "draws": draws}.items():
            if value is not None:
                require_count(f"{name} of flooding is", value)
        self._message_bytes = message_bytes
        self._buffer = buffer
        self._draws = draws or buffer
        self._own: _Parts = {}
        self._held: _Parts = {}
        self._due: dict[int, dict[int, int]] = {}  # For each neighbour, the move from which a part may be sent again.
        self._owed: dict[int, list[int]] = {}  # For each neighbour, the keys that the player has yet to confirm.

    def __call__(self, context: ForwardingContext) -> None:
        """Stores the new parts, and notes who has which."""
        if context.generator is not None and not self._own:
            parts = context.generator.parts(self._limit(context.conventions) - _HEADER_BYTES)
            self._own = {_key(context.player, k): part for k, part in enumerate(parts)}
        self._held = self._with_new(context)
        for sender, arrays in context.arrays.items():
            peer = identifier(sender)
            self._owed[peer] = arrays["keys"].tolist()
            due = self._due.get(peer, {}) | dict.fromkeys([*self._owed[peer], *arrays["known"].tolist()], _NEVER)
            self._due[peer] = {key: move for key, move in due.items() if key in self._held or key in self._own}

    def send(self, context: ForwardingContext, receivers: Sequence[Hashable]) -> Mapping[Hashable, Arrays]:
        """Sends each receiver the parts that it may lack, and confirms those that it has sent."""
        parts = self._own | self._held
        limit = self._limit(context.conventions)
        messages = {}
        for receiver in receivers:
            due = self._due.setdefault(identifier(receiver), {})
            owed = self._owed.pop(identifier(receiver), [])
            waiting = {key: part for key, part in parts.items() if due.get(key, 0) <= context.move}
            order = _balanced(waiting, context.rng.random(len(waiting)))
            order.sort(key=lambda key: due.get(key, 0))  # Repetitions come last.
            sent = _fitting(parts, order, limit - _KEY_BYTES * len(owed))
            due |= dict.fromkeys(sent, context.move + _PATIENCE)
            if sent or owed:
                room = (limit - sum(map(_size, sent.values()))) // _KEY_BYTES
                known = [key for key in dict.fromkeys([*owed, *parts]) if key not in sent]
                messages[receiver] = {**_packed(sent), "known": np.array(known[:room], np.uint32)}
        return messages

    def accepts_message(self, arrays: Arrays, conventions: Conventions) -> bool:
        """Accepts parts that can generate rows."""
        require_array(arrays["known"], np.uint32, (arrays["known"].size,))
        require_array(arrays["data"], np.uint8, (int(arrays["sizes"].sum()),))
        for name, dtype in _HEADER.items():
            require_array(arrays[name], dtype, (arrays["keys"].size,))
        for part in _unpacked(arrays).values():
            conventions.read_part(part.data)
        return bool((arrays["masses"] > 0).all())

    def collected(self, context: ForwardingContext) -> list[Collected]:
        """Generates new rows from each part."""
        draws = self._draws or context.inbox_rows
        return _generated(self._with_new(context), draws, context.conventions, context.rng)

    def rows_in(self, arrays: Arrays, conventions: Conventions, rng: np.random.Generator) -> Batch | None:
        """Generates as many rows from the parts of a message as a message of the game has."""
        generated = _generated(_unpacked(arrays), conventions.samples, conventions, rng)
        return Batch.concatenate([one.rows for one in generated]) if generated else None

    def state(self) -> Any:
        """Returns the parts and the bookkeeping."""
        due = {peer: np.array([*moves.items()], np.int64) for peer, moves in self._due.items()}
        return {"own": _packed(self._own), "held": _packed(self._held), "due": due, "owed": self._owed}

    def load(self, state: Any) -> None:
        """Restores a result of `state()`."""
        self._own = _unpacked(state["own"])
        self._held = _unpacked(state["held"])
        self._due = {peer: dict(moves.tolist()) for peer, moves in state["due"].items()}
        self._owed = state["owed"]

    def _limit(self, conventions: Conventions) -> int:
        return self._message_bytes or message_bytes(conventions.space, conventions.samples, conventions.encoding)

    def _memory(self, context: ForwardingContext) -> int:
        conventions = context.conventions
        if self._buffer is None:
            return self._limit(conventions) * context.inbox_rows // conventions.samples
        return message_bytes(conventions.space, self._buffer, conventions.encoding)

    def _with_new(self, context: ForwardingContext) -> _Parts:
        """Returns the parts of other players that the memory holds after the arrival of the new messages."""
        if not context.arrays:
            return self._held
        parts = self._held
        for arrays in context.arrays.values():
            parts = without(_unpacked(arrays), *self._own) | parts
        turns = np.array([-math.log1p(-key / 2**32) / part.mass for key, part in parts.items()])
        kept = _fitting(parts, _balanced(parts, turns), self._memory(context))
        if context.conventions.label is not None:
            _warn_of_lost_classes(parts, kept)
        return kept


def _warn_of_lost_classes(parts: _Parts, kept: _Parts) -> None:
    covered = {part.label for part in kept.values()} - {MIXED_CLASSES}
    if any(part.label not in covered for key, part in parts.items() if key not in kept):
        warn_caller(
            "the flooded generators do not fit into a player's memory, so it may lose whole classes; raise the option "
            "buffer of the exchange, or give mixtures the option covariance=separate, which makes their parts small",
            UserWarning,
        )


def _generated(parts: _Parts, n: int, conventions: Conventions, rng: np.random.Generator) -> list[Collected]:
    """Generates about n rows. Classes get equal shares, which their parts divide by their masses."""
    totals = defaultdict[int, float](float)
    for part in parts.values():
        totals[part.label] += part.mass
    generated = []
    for part in parts.values():
        count = math.ceil(n / len(totals) * (part.mass / totals[part.label]))
        generated.append(Collected(conventions.read_part(part.data)(count, rng), part.mass))
    return generated


def _key(player: Hashable, number: int) -> int:
    return int.from_bytes(blake2b(f"{player}/{number}".encode(), digest_size=_KEY_BYTES).digest())


def _size(part: Part) -> int:
    return _HEADER_BYTES + len(part.data)


def _balanced(parts: _Parts, turns: Vector) -> list[int]:
    keys = list(parts)
    labels = np.array([part.label for part in parts.values()])
    return [keys[k] for k in balanced_places(labels, turns).argsort()]


def _fitting(parts: _Parts, order: Iterable[int], room: int) -> _Parts:
    """Takes the parts in the given order, and skips those for which no room is left."""
    taken = {}
    for key in order:
        if _size(parts[key]) <= room:
            taken[key] = parts[key]
            room -= _size(parts[key])
    return taken


def _packed(parts: _Parts) -> Arrays:
    headers = [(key, part.label, part.mass, len(part.data)) for key, part in parts.items()]
    arrays = {name: np.array([one[k] for one in headers], dtype) for k, (name, dtype) in enumerate(_HEADER.items())}
    return {**arrays, "data": np.frombuffer(b"".join(part.data for part in parts.values()), np.uint8)}


def _unpacked(arrays: Arrays) -> _Parts:
    keys, labels, masses, sizes = (arrays[name].tolist() for name in _HEADER)
    data = [arrays["data"][place].tobytes() for place in consecutive_slices(sizes)]
    return dict(zip(keys, map(Part, labels, masses, data, strict=True), strict=True))
