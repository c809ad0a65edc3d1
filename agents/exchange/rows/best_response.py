"""The move of the game: respond to the private and the received rows, and then send rows of that response."""

from collections.abc import Hashable, Sequence
from dataclasses import replace
from functools import partial
from typing import final

from ....games import Batch, Space
from ....games.messages.encoding import Encoding, message_bytes
from ....games.messages.stratified import Stratified
from ...balancing import weight_bytes
from ...deferred_calls import flush
from ...forecast import Forecast
from ...mailbox import Mailbox, Received
from ...messages import Message
from ...models.protocol import ModelError, Source, State, contributing
from ...sender import Generate, Generated, Move, Speaker
from ...sending.counts import WITHHELD
from ...streams import stream
from ..interface import Exchanger, Participant, ReceivedRows
from .functions import MessageFunction
from .mixture import training_mixture
from .private_rows import PRIVATE_ROWS
from .stages import message_rows, train, unsent_rows

_MANY_COPIES = 0.1
"""The copies, as a share of one message, from which the messages of a player are no longer forecast."""


@final
class BestResponse(Exchanger):
    """Plays the game, in which player i maximises α_ii E_π_i[log p_i(x)] + Σ_j α_ij E_p_j[log p_i(x)].

    Its private rows are a sample of π_i, and the messages of neighbour j are samples of that neighbour's model p_j.

    Source: Schlesinger & Flach, *Game-theoretic distributed learning of generative models for heterogeneous data
    collections*, 2025.
    """

    sends_rows = True

    def __init__(self, player: Participant) -> None:
        self.speaker = Speaker(player.name, player.model_as_is.space, player.spec, player.mailbox, player.streams)
        gossip = player.spec.gossip
        self._functions: dict[str, MessageFunction] = {}
        if gossip.send is not None and player.spec.conduct is None:  # An attack decides itself what is sent.
            self._functions["send"] = MessageFunction("send", gossip.send)
        if gossip.receive is not None:
            self._functions["receive"] = MessageFunction("receive", gossip.receive)
        self._send = self._functions.get("send")
        self._receive = self._functions.get("receive")

    def learn(self, player: Participant, number: int, alone: bool) -> bool:
        """Trains the model on the mixture of private and received rows. Move 0 has only the private rows."""
        if number == 0 and player.ready:  # The model starts from its reference.
            return False
        private_only = number == 0 or alone
        sources = player.private_sources(1.0) if private_only else training_mixture(player, self, commit=True)
        if not sources:
            return False
        if player.labelling is not None and player.labelling.label in player.awaited:  # Nothing has been sent yet.
            sources = player.labelling.applied(sources, player.mailbox.count)
        is_streamed = not private_only and player.spec.stream is not None
        if not train(player, number, sources, streamed_in=number if is_streamed else None):
            return False
        if player.awaited:
            player.awaited = _unseen(player.awaited, player.release.applied(sources))
        return True

    def publish(self, player: Participant, number: int) -> Move:
        """Generates rows for the receivers that the gossip policy chooses."""
        if player.embedder is None or not player.ready:
            return self.speaker.publish(number, player.neighbours, self._generator(player))
        sent: list[Generated] = []
        player.embedder.rows_were_changed = False
        move = self.speaker.publish(number, player.neighbours, self._generator(player, sent))
        unsent = partial(self._generate_unsent, player, number)
        pool = None if player.passing_on is None else player.passing_on.pool
        player.embedder.update(number, sent if player.spec.conduct is None else (), unsent, pool)
        return move

    def answer(self, player: Participant, asker: Hashable) -> Message | None:
        """Generates rows for a player that has asked for them."""
        generate = self._generator(player)
        if generate is None:
            return None
        return self.speaker.answer(asker, player.moves, generate)

    def admit(self, content: Batch) -> None:
        """Accepts all valid rows. Verifiers and defences judge them when a move reads them."""

    def received_rows(self, player: Participant, mailbox: Mailbox, commit: bool) -> ReceivedRows:
        """Returns what the player's verifier and its function `receive` keep of the stored messages."""
        if player.spec.verifier is None and self._receive is None:
            return mailbox.read(commit=commit)
        kept, emptied = mailbox.kept(partial(self._kept, player, commit), commit=commit)
        if commit and emptied and player.spec.verifier is not None:
            player.rejected["verifier"] += emptied
        return kept

    def _kept(self, player: Participant, commit: bool, sender: Hashable, message: Received) -> Received:
        if (verifier := player.spec.verifier) is not None:
            flush(player.model_as_is)  # The verifier may use the model.
            try:
                with player.spec.codebook.applied():
                    message = message.select(verifier.passes(message.batch, player.model, message.weights))
            except (Exception, SystemExit) as error:
                raise ModelError.of(player.name, player.moves + 1, "verifier", error) from error
        if self._receive is None or not message.batch:
            return message
        return self._receive.kept(player, sender, message, commit=commit)

    def forecast(self, player: Participant) -> Forecast:
        """Returns the receivers and sizes of all later messages, as soon as the model can generate rows."""
        work = self.next_work(player)
        # A message that has only copies is not sent. That may happen to a player that has generated many.
        may_be_silent = player.mailbox.counts.get(WITHHELD, 0) >= _MANY_COPIES * player.spec.samples
        if self._generator(player) is None or may_be_silent:
            return Forecast(work)
        spec = player.spec
        weights = weight_bytes(player.model_as_is) if spec.balanced else 0
        size_of = partial(_message_size, spec.samples, spec.gossip.encoding, weights)
        return replace(self.speaker.forecast(player.neighbours, work, size_of), answers=True)

    def state(self, player: Participant) -> State:
        """Returns the state of the sender and the functions. The rest is in the model and the mailbox."""
        state = self.speaker.state()
        for key, function in self._functions.items():
            state[key] = function.plugin.state(player.name, player.moves)
            state[PRIVATE_ROWS[key]] = sorted(function.private.found)
        return state

    def load(self, player: Participant, state: State) -> None:
        """Restores the sender and the functions."""
        self.speaker.load(state)
        for key, function in self._functions.items():
            if key not in state.get("new_parts", ()):
                function.plugin.load(state[key], player.name, player.moves)
            function.private.found = set(state.get(PRIVATE_ROWS[key], ()))

    def _generator(self, player: Participant, sent: list[Generated] | None = None) -> Generate | None:
        """Returns the function that generates the rows of a message, or None while the player may send nothing.

        The function also appends its results to `sent`.
        """
        if not player.ready or player.awaited:
            return None
        return partial(self._generate, player, sent)

    def _generate(self, player: Participant, sent: list[Generated] | None, n: int) -> Generated:
        rng = player.streams["generate"]
        is_honest = player.spec.conduct is None
        rounding = self.speaker.rounding if is_honest else None  # The output of an attack is rounded instead.
        if self._send is None:
            rows, weights = message_rows(player, rng, rounding, n)
        else:
            generate = partial(message_rows, player, rng, None)
            rows, weights = generate(n)
            if rows:  # All of them may have been withheld.
                sequence = self.speaker.sequence
                rows, weights = self._send.sent(player, (rows, weights), generate, number=sequence, commit=True)
            if rows and rounding is not None:
                rows = rounding(rows)
        if sent is not None and rows:
            sent.append((rows, weights))
        return rows, weights

    def _generate_unsent(self, player: Participant, move: int, draw: int) -> Generated:
        """Generates rows like those of a message. They are the model's own if the function `send` returns none."""
        rng = stream(*player.key, "measure", move, draw)  # With a stream of their own, these rows change no message.
        if player.spec.stratified:
            rng = Stratified(rng)
        generate = partial(unsent_rows, player, rng, balanced=player.spec.balanced and not player.awaited)
        generated = generate(player.spec.samples)
        if self._send is None:
            return generated
        changed = self._send.sent(player, generated, generate, number=draw, commit=False)
        return changed if changed[0] else generated


def _message_size(rows: int, encoding: Encoding, weights: int, space: Space) -> int | None:
    if encoding != "plain" and any(variable.kind == "count" for variable in space):
        return None  # The largest count determines the bytes of a value.
    return message_bytes(space, rows, encoding) + weights


def _unseen(variables: Sequence[str], sources: Sequence[Source]) -> tuple[str, ...]:
    """Returns those of the variables on which the sources do not train a model."""
    seen = {name for source in contributing(sources) for name in source.batch.space.names}
    return tuple(name for name in variables if name not in seen)
