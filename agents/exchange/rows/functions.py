"""Applies a user's functions to the rows that a player sends and to those that it receives."""

from collections.abc import Callable, Hashable
from dataclasses import replace
from functools import partial
from inspect import ismethod
from types import SimpleNamespace
from typing import Any, Literal, final
from zlib import crc32

from ....games import Batch, Rows
from ....games.messages.message_context import MessageContext
from ....games.named.rows import Codebook, is_frame
from ....games.player_spec import MAX_ROWS
from ....games.space import with_groups
from ....topology._support.ignored import warn_caller
from ....topology._support.plugins import load_plugin
from ...deferred_calls import flush
from ...mailbox import Received
from ...models.seeding import draw_seed, seeded_globals
from ...plugins import Plugin
from ...sender import Generate, Generated
from ...streams import stream
from ..interface import Participant
from .private_rows import PRIVATE_ROWS, PrivateRows, marked

_WITHOUT_PRIVATE_ROWS = ("space", "label", "generate", "complete", "log_density", "class_probabilities", "class_shares")
"""The members of a model that a function gets under a privacy budget. Its attributes might hold private rows."""


class MessageFunctionWarning(UserWarning):
    """A function on messages has returned rows that its author may not have intended."""


@final
class MessageFunction:
    """A player's own copy of `Gossip.send` or `Gossip.receive`.

    A call with `commit=False` serves a measurement. It uses a further copy, so that the play does not depend on it.

    Attributes:
        private: the player's private rows, and which of them the function has returned.
    """

    def __init__(self, key: Literal["send", "receive"], reference: Any) -> None:
        self._key = key
        self.private = PrivateRows()
        self.plugin = Plugin(f"function gossip.{key}", load_plugin(f"gossip.{key}", reference))

    def sent(
        self, player: Participant, generated: Generated, generate: Generate, *, number: int, commit: bool
    ) -> Generated:
        """Returns what the function makes of generated rows. `number` distinguishes the calls of one move."""
        rows, weights = generated
        rng = stream(*player.key, self._key, player.moves, number, commit)
        named = player.spec.codebook.rows
        context = MessageContext(named(rows), _name(player, player.name), player.moves, rng, None, _weights=weights)
        context._generate = lambda count: named(generate(count)[0])
        result = self._result(player, context, commit)
        if player.embedder is not None and rows != result[0]:
            player.embedder.rows_were_changed = True
        return result

    def kept(self, player: Participant, sender: Hashable, message: Received, *, commit: bool) -> Received:
        """Returns what the function keeps of a message."""
        rng = stream(*player.key, self._key, crc32(str(sender).encode()), message.sequence)
        name, sender = _name(player, player.name), _name(player, sender)
        given = player.spec.codebook.rows(message.batch)
        context = MessageContext(given, name, player.moves + 1, rng, None, sender, _weights=message.weights)
        rows, weights = self._result(player, context, commit)
        if rows is message.batch:
            return message
        # A memory with a budget has kept the rows whose random keys are below some limit.
        keys = None if message.keys is None else rng.uniform(0, message.keys.max(), len(rows))
        return replace(message, batch=rows, keys=keys, weights=weights, packed=None)

    def _result(self, player: Participant, context: MessageContext, commit: bool) -> Generated:
        """Gives the context what the player may show of itself, calls the function, and validates its result."""
        flush(player.model_as_is)
        named, weights = context.rows, context._weights
        given = named.batch
        if player.spec.private is None:
            context._private = [named._codebook.rows(part) for part in marked(player.data)]
        context.model = _NamedModel(partial(_shown_model, player), named._codebook)
        plugin = self.plugin if commit else Plugin(f"function gossip.{self._key}", self.plugin.function)
        with seeded_globals(draw_seed(context.rng)):
            result = plugin.call(context.player, context.move, context)
        if result is named:
            return given, weights
        try:
            rows = self._validated(named.converted(result), named)
        except (ValueError, LookupError, TypeError) as error:
            raise plugin.error(context.player, context.move, f"its result is invalid: {error}") from error
        if commit and not player.moves and given and not rows:
            text = f"gossip.{self._key} has left no rows of a first message at player {context.player}"
            warn_caller(text, MessageFunctionWarning)
        if commit and (added := self.private.find(player.data, given, rows)):
            player.mailbox.count(PRIVATE_ROWS[self._key], added)
        rows = with_groups(rows, None)  # Private rows would pass on their groups.
        return (rows, None) if weights is None else weights.of_changed(given, rows)

    def _validated(self, rows: Rows, given: Rows) -> Batch:
        """Returns the result of a call as a batch, or raises `ValueError` if it is no valid message."""
        if set(rows.columns) != set(given.columns):
            different = sorted(set(rows.columns) ^ set(given.columns))
            raise ValueError(f"got {rows!r}, expected the columns of {given!r}; they differ in {different}")
        if self._key == "send" and len(rows) > MAX_ROWS:
            raise ValueError(f"got {len(rows):,} rows, but receivers reject a message of more than {MAX_ROWS:,}")
        return rows.restrict(given.space).batch


@final
class _NamedModel:
    """A model whose methods take `Rows` or frames in place of batches, and return `Rows`. It is read on demand."""

    def __init__(self, model: Callable[[], Any], codebook: Codebook) -> None:
        self._model = model
        self._codebook = codebook

    def __getattr__(self, name: str) -> Any:
        member = getattr(object.__getattribute__(self, "_model")(), name)  # A copy has no attributes at first.
        return partial(self._call, member) if ismethod(member) else member

    def _call(self, method: Callable[..., Any], /, *arguments: Any, **options: Any) -> Any:
        result = method(*map(self._batch, arguments), **{key: self._batch(one) for key, one in options.items()})
        return self._codebook.rows(result) if isinstance(result, Batch) else result

    def _batch(self, value: Any) -> Any:
        if is_frame(value):
            value = self._codebook.rows(self._model().space.empty()).from_frame(value)
        return value.batch if isinstance(value, Rows) else value


def _shown_model(player: Participant) -> Any:
    model = player.model
    if player.spec.private is None:
        return model
    return SimpleNamespace(**{key: getattr(model, key) for key in _WITHOUT_PRIVATE_ROWS if hasattr(model, key)})


def _name(player: Participant, node: Hashable) -> Hashable:
    """Returns the name by which the user knows a node of the graph."""
    return player.sites.get(node, node)
