"""The player, which trains a model on its private rows and on the messages that it receives.

A player has no clock, network or thread. The engine decides when it moves and delivers its messages.
"""

import operator
from collections import Counter, deque
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, TypeAlias, cast, final

import numpy as np
from numpy.typing import NDArray

from ..games import Batch, BatchError, PlayerSpec, Space
from ..games.balancing import ignores_weights
from ..games.former_edges import weights_with_former
from ..games.messages.balanced import ClassWeights
from ..games.messages.encoding import is_lossy
from ..games.messages.stratified import Stratified
from ..games.player_spec import MAX_ROWS, Stream
from .balancing import generate_balanced
from .deferred_calls import call_model, flush, run_batched
from .exchange.party import Party, exchanging_spec
from .exchange.plan import ExchangePlan
from .mailbox import Mailbox, Received
from .messages import Message
from .models.protocol import GenerativeModel, ModelError, Request, Source, State
from .models.sampling import own_sources as own_sources
from .plugins import Plugin
from .sender import Move, Speaker
from .streams import PURPOSES, PlayerStreams, keyed_stream
from .weighting.building import Owner, weighting_of
from .weighting.rules import Weighting, Weights

_Weighted: TypeAlias = Mapping[Hashable, tuple[float, Sequence[Received]]]
"""The weight and the stored messages of each sender."""

_new_tuple = tuple.__new__
"""Creates a named tuple from all its fields, in half the time of its constructor. It is used once per message."""

_MOST_LOGGED = 10_000
"""The maximum number of moves that a player's log holds between two observations."""

_LARGEST = 2**31 - 1
"""The largest value that a player's log of moves can store, because the log has the type int32.

Larger sequence numbers, which occur after a restart or in an attack, are clipped to this value.
"""


@dataclass(frozen=True, slots=True)
class Neighbour:
    """An incoming edge, with its weight α and the variables that are sent along it."""

    alpha: float
    space: Space


@dataclass(frozen=True, slots=True)
class FormerNeighbour:
    """An incoming edge that a player had in an earlier graph, and no longer has.

    It records the last weight α of the edge, the variables that were sent along it, and the receiver's self-weight α_ii
    at that time.
    """

    alpha: float
    space: Space
    self_weight: float


@final
class Player:
    """One player of the game. The same class is used by every engine that has player objects.

    A new player is isolated: it trains on its private rows and sends to no other player. `connect` places it in a
    graph.

    Arguments:
        name: the name that identifies the player in messages.
        model: the generative model, which is treated as a black box.
        spec: the player's other settings, such as its private rows, gossip policy, message size and attack.
        seed: the seed of the run.
        index: the position of the player in the graph's order. `seed` and `index` determine its random streams.
        weighting: an object that chooses the weights of each move. If given, it replaces the `rule` or the `defence` of
            the specification.
        plan: the exchange of parameters that all players of the game follow. By default it follows from `spec`.

    Attributes:
        party: the part that moves for the player if it exchanges parameters. It is None in the game, whose messages can
            then hold only generated rows.
        moves: the number of moves made.
        ready: whether the model can generate rows. Until then the player sends no messages.
        awaited: the variables of `PlayerSpec.awaits` on which the model has not trained yet. The player sends no
            messages while there are any.
        rejected: the number of rejected messages by reason.
        max_rows: the maximum number of rows that an accepted message may have.
        graph: the index of the current graph, if the graph changes during the run.
        threads: the number of threads for one model operation, unless the model sets its own; None for no limit.
        log: the messages that each move trained on. `views.take_moves` reads and clears it.
    """

    def __init__(
        self,
        name: Hashable,
        model: GenerativeModel,
        spec: PlayerSpec,
        *,
        seed: int,
        index: int,
        weighting: Weighting | None = None,
        plan: ExchangePlan | None = None,
    ) -> None:
        if plan is None and spec.exchange is not None:
            plan = ExchangePlan.of({name: spec})
        if plan is not None:
            spec = exchanging_spec(spec, plan)
        self.name, self.model, self.spec = name, model, spec
        self.data = spec.parts
        self.self_weight = 1.0
        self.graph = 0
        self.neighbours: Mapping[Hashable, Neighbour] = {}
        self._former: Mapping[Hashable, FormerNeighbour] = {}
        self._senders: Mapping[Hashable, Neighbour | FormerNeighbour] = {}  # current and former neighbours
        retains = spec.personal is not None and plan is None  # A personal model learns from scratch.
        self.mailbox = Mailbox((), spec.gossip.keeps, (seed, index, PURPOSES.index("memory")), retains=retains)
        self.moves = 0
        self.ready = not spec.commons and (spec.start == "reference" or (spec.model is None and not self.data))
        self.awaited = spec.awaits
        self.rejected: Counter[str] = Counter()
        self.max_rows = MAX_ROWS
        self.threads: int | None = None
        self.log: deque[Sequence[int]] = deque(maxlen=_MOST_LOGGED)
        self._own: tuple[float, list[Source]] = (0.0, [])
        self._taught = False  # whether the last `learn` trained the model
        purposes = ["learn", "generate", "pace", "measure", "gossip", "inspect"]
        if spec.conduct is not None:
            purposes.append("conduct")
        if is_lossy(model.space, spec.gossip.encoding):
            purposes.append("rounding")
        self.streams = PlayerStreams(seed, index, purposes)
        if spec.gossip.sampling == "stratified" and getattr(model, "stratifies", False):
            self.streams["generate"] = Stratified(self.streams["generate"])
        self._place = seed, index
        self.party = None if plan is None else Party(name, model, spec, plan, self._place, self.mailbox, self.streams)
        self.speaker: Speaker = (
            self.party.speaker if self.party else Speaker(name, model.space, spec, self.mailbox, self.streams)
        )
        moves = partial(getattr, self, "moves")
        owner = Owner(name, spec, self.data, model, self._place, moves, self.speaker.use_sampler)
        self.weighting = weighting_of(owner, weighting)
        self.metrics = {key: Plugin("player metric", cast("Any", metric)) for key, metric in spec.metrics.items()}

    def open(self) -> Move:
        """Trains on the private rows alone, then generates the first messages.

        Raises:
            ModelError: the model failed.
        """
        self.learn(0)
        return self.publish(0)

    def move(self) -> Move:
        """Trains on the private rows and the stored messages, then generates messages for the receivers.

        Engines call `learn` and `publish` separately, so that simultaneously moving players all train before any of
        them generates.

        Raises:
            ModelError: the model failed.
        """
        number = self.moves + 1
        self.learn(number)
        return self.publish(number)

    def learn(self, number: int, *, alone: bool = False) -> None:
        """Performs the first half of a move: trains the model.

        Arguments:
            number: the number of the move. It is `moves` + 1, or 0 for the initial training in `open`.
            alone: whether to train on the private rows alone.

        Raises:
            ModelError: the model failed.
        """
        if self.party is not None:
            self._taught = self.party.network is None and (number > 0 or bool(self.data))
            if fault := self.party.learn(number, self.self_weight, self._senders, self.threads, fit=not self.ready):
                self.rejected[fault] += 1
            return
        sources = self.mixture(commit=True) if number and not alone else self._own_sources(1.0)
        self._taught = bool(sources) and (number > 0 or not self.ready)
        if self._taught:
            call_model(Request(self.name, number, self.model, "learn", [*sources], self.streams["learn"], self.threads))
            if self.awaited:
                seen = {name for s in sources if s.weight > 0 and len(s.batch) for name in s.batch.space.names}
                self.awaited = tuple(name for name in self.awaited if name not in seen)

    def publish(self, number: int) -> Move:
        """Performs the second half of a move: generates the player's messages, and sets its move count to `number`.

        Raises:
            ModelError: the model failed.
        """
        self.moves, self.ready = number, self.ready or self._taught
        if self.party is not None:
            return self.party.publish(number)
        return self.speaker.publish(number, self.neighbours, self._generate if self._sends else None)

    def mixture(self, *, commit: bool = False) -> list[Source]:
        """Returns the training mixture, which consists of the private rows and the stored messages, with their weights.

        The private rows have the weight α_ii, and the messages of neighbour j have the weight α_ij.

        The weights are rescaled to sum to 1, so the weight of a neighbour without a message goes to the other sources.
        If the gossip setting `weights` is `rows`, each source is instead weighted by its number of rows. If the player
        has a weighting rule, the rule chooses the weights. Unused messages of former neighbours are included, as
        `games.former_edges` describes. A class-balanced message gives one source for each class, and these sources
        divide the weight of the message.

        Arguments:
            commit: whether a move will train on the result. If False, the call changes no state.
        """
        return self._sources(*self._weights(self.mailbox, commit=commit), commit=commit)

    def receive(self, message: Message, in_transit: int = 0) -> str | None:
        """Validates a message and stores it in the mailbox. An invalid message is rejected and never stops the player.

        This method may be called while the player moves in another thread, because a move reads the mailbox once, at
        its start.

        Arguments:
            in_transit: the number of moves that this player has made since the message was sent.

        Returns:
            None if the message is valid. Otherwise the reason for the rejection, which is also counted in `rejected`.
            The reasons are `sender` (not a neighbour), `sequence` (not an integer from 0 to 2⁶³ − 1), `space`, `shape`,
            `type`, `range`, `finite`, `size` and `weights` (invalid weights of classes, or weights that this player's
            settings would ignore).
        """
        try:
            neighbour = self._senders.get(message.sender)
            if self.spec.gossip.echo and message.sender == self.name:  # forged, as an echo is never sent
                neighbour = None
        except Exception:  # a sender that cannot be hashed or compared
            neighbour = None
        if neighbour is None:
            self.rejected["sender"] += 1
            return "sender"
        try:
            batch = message.checked(neighbour.space, self.max_rows)
            if message.weights is not None and (obstacle := ignores_weights(self.spec)):
                raise BatchError("weights", f"got weights of classes, which {obstacle} would ignore")
            if self.party is not None and (fault := self.party.fault(batch)):
                raise BatchError(fault, "got parameters that the model cannot have")
        except BatchError as error:
            self.rejected[error.reason] += 1
            return error.reason
        fields = message.sequence, batch, self.moves, None, False, in_transit, message.weights, message.packed
        self.mailbox.put(message.sender, _new_tuple(Received, fields))
        return None

    def answer(self, listener: Hashable) -> Message | None:
        """Generates a new message in reply to a pull request.

        The result is None if the requester is not a current or former receiver of this player, if the model is not
        ready, or if the player's attack sends nothing.
        """
        if self.party is not None:
            return self.party.answer(listener, self.moves, self._senders)
        return self.speaker.answer(listener, self.moves, self._generate) if self._sends else None

    def connect(
        self,
        self_weight: float,
        neighbours: Mapping[Hashable, Neighbour],
        listeners: Mapping[Hashable, Space],
        graph: int = 0,
        *,
        former_neighbours: Mapping[Hashable, FormerNeighbour] | None = None,
        former_listeners: Mapping[Hashable, Space] | None = None,
    ) -> None:
        """Places the player in a graph. If a sender is still a neighbour, its messages are kept.

        Arguments:
            self_weight: α_ii, the weight of the private rows.
            neighbours: the players from which this player receives messages. Their order determines the order of the
                training sources.
            listeners: maps each receiver of this player's messages to the variables that are sent.
            graph: the index of the graph, if the graph changes during the run.
            former_neighbours: senders of earlier graphs, the most recent first. Each of their messages is used once.
            former_listeners: receivers of earlier graphs. Their requests are still answered.

        Raises:
            SpaceError: a listener would be sent a variable that the model lacks, or that may not be published.
        """
        if self.party is not None:  # Every edge carries the parameters.
            space = self.party.space
            neighbours = {name: replace(edge, space=space) for name, edge in neighbours.items()}
            former_neighbours = {name: replace(edge, space=space) for name, edge in (former_neighbours or {}).items()}
            listeners, former_listeners = dict.fromkeys(listeners, space), None
        self.speaker.connect(listeners, former_listeners)
        self.self_weight, self.neighbours, self.graph = self_weight, dict(neighbours), graph
        self._accept(former_neighbours or {})

    def state(self) -> State:
        """Returns everything that the next move depends on, for a checkpoint."""
        return self._state(unused_streams=True)

    def _state(self, *, unused_streams: bool) -> State:
        """Returns the state. Without its unused random streams, it fits only a player with the same seed and index."""
        metrics = {key: metric.state(self.name, self.moves) for key, metric in self.metrics.items()}
        return {
            **({} if self.weighting is None else {"guard": self.weighting.state()}),
            **({"metrics": metrics} if metrics else {}),
            **({} if self.party is None else {"exchange": self.party.state(self.moves)}),
            **({"awaited": list(self.awaited)} if self.awaited else {}),
            **self.speaker.state(),
            "model": self.model.state(),
            "mailbox": self.mailbox.state(),
            "streams": self.streams.state(unused=unused_streams),
            "moves": self.moves,
            "ready": self.ready,
            "rejected": dict(self.rejected),
        }

    def load(self, state: State) -> None:
        """Restores a result of `state()`. The player then continues exactly as the saved player would have."""
        self.model.load(state["model"])
        former = self._former
        if len(state["mailbox"]["received"]) == len(self.neighbours):
            self._accept({})  # released versions saved nothing of former neighbours
        self.mailbox.load(state["mailbox"], [n.space for n in self._senders.values()])
        self.streams.load(state["streams"])
        self.moves = operator.index(state["moves"])
        self.ready = bool(state["ready"])
        self.awaited = tuple(map(str, state.get("awaited", ())))
        self.rejected = Counter({str(reason): operator.index(count) for reason, count in state["rejected"].items()})
        if self.weighting is not None:
            self.weighting.load(state["guard"])
        for key, metric in self.metrics.items():
            metric.load(state["metrics"][key], self.name, self.moves)
        if self.party is not None:
            self.party.load(state["exchange"], self.moves)
        self.speaker.load(state)
        self._accept(former)

    @property
    def _sends(self) -> bool:
        return self.ready and not self.awaited

    def _accept(self, former: Mapping[Hashable, FormerNeighbour]) -> None:
        """Makes the player accept messages from its current neighbours and from the former neighbours in `former`."""
        self._former, self._senders = former, {**self.neighbours, **former}
        self.mailbox.resize(self.neighbours, former)
        if self.weighting is not None:
            self.weighting.resize(self._senders)

    def _weights(self, mailbox: Mailbox, *, commit: bool) -> tuple[float, _Weighted]:
        """Returns the weights of the private rows and of each sender in a move that reads `mailbox`; see `mixture`."""
        heard = self._heard(mailbox, commit=commit)
        if commit:
            self._log_move(heard)

        own = self.self_weight
        weighted: _Weighted = {j: (self._senders[j].alpha, received) for j, received in heard.items()}
        if self._former and self.spec.gossip.weights != "rows" and not self._former.keys().isdisjoint(heard):
            former_own = min(self._former[j].self_weight for j in heard if j in self._former)
            own, factor = map(float, weights_with_former(own, former_own, sum(a for a, _ in weighted.values())))
            weighted = {j: (alpha * factor, received) for j, (alpha, received) in weighted.items()}
        if self.weighting is not None:
            chosen = self.weighting.weigh(Weights(own, weighted), commit=commit)
            own, weighted = chosen.own, chosen.heard
            if commit and chosen.refused:
                self.rejected["screened"] += chosen.refused
        elif self.spec.gossip.weights == "rows":
            own = float(self.spec.rows if self.spec.stream is None else self.spec.stream.rows) * (own > 0)
            weighted = {j: (float(sum(len(one.batch) for one in received)), received) for j, received in heard.items()}
        return own, weighted

    def _sources(self, own: float, weighted: _Weighted, *, commit: bool) -> list[Source]:
        """Returns the private rows and the given messages as training sources, with weights that sum to 1."""
        sources: list[tuple[Batch, float, bool]]
        if self.spec.stream is None or not commit:
            sources = [*self._own_sources(own)]
        else:
            sources = [*own_sources(new_rows(self.data, self.spec.stream, *self._place, self.moves + 1), own)]
        private = len(sources) if self.spec.privacy is not None else 0
        for alpha_ij, received in weighted.values():
            if len(received) == 1 and received[0].weights is None:  # the usual case, which needs no count of rows
                sources.append((received[0].batch, alpha_ij, False))
                continue
            rows = sum([len(message.batch) for message in received])
            for message in received:  # the messages of a neighbour are weighted by their numbers of rows
                weight = alpha_ij * (len(message.batch) / rows)
                sources += [(part, weight * share, False) for part, share in message.parts()]
        # The last bits of a sum over the private sources would show how missing values divide the private rows.
        total = sum([weight for _, weight, _ in sources[private:]], own if private else 0.0)
        return [_new_tuple(Source, (batch, weight / total, own)) for batch, weight, own in sources] if total > 0 else []

    def _heard(self, mailbox: Mailbox, *, commit: bool) -> Mapping[Hashable, Sequence[Received]]:
        """Returns the stored messages of each neighbour, newest first, without the rows that the verifier drops."""
        if self.party is not None:  # Its messages hold no rows.
            return {}
        verifier = self.spec.verifier
        if verifier is None:
            return mailbox.read(commit=commit)
        flush(self.model)  # the verifier may use the model
        try:
            passed, emptied = mailbox.verified(lambda rows: verifier.passes(rows, self.model), commit=commit)
        except Exception as error:
            raise ModelError.of(self.name, self.moves + 1, "verifier", error) from error
        if commit and emptied:
            self.rejected["verifier"] += emptied
        return passed

    def _own_sources(self, weight: float) -> list[Source]:
        """Returns the private rows as training sources. They are cached, because the weight rarely changes."""
        if self._own[0] != weight:
            self._own = weight, own_sources(self.data, weight)
        return self._own[1]

    def _log_move(self, heard: Mapping[Hashable, Sequence[Received]]) -> None:
        """Appends a row to the player's log. The row records which messages the coming move trains on.

        The row starts with the move number, the graph index and the player's next sequence number. The rest of the row
        depends on whether the mailbox keeps a fixed number of messages per sender (a window).

        Without a window, each neighbour contributes the number of its new messages, followed by their sequence numbers.
        With a window, each neighbour contributes the sequence numbers of its stored messages, padded with -1. The
        former neighbours then follow in the same form, up to the last former neighbour whose message is used.
        """
        row, window = [self.moves + 1, self.graph, self.speaker.sequence], self.mailbox.memory.window
        for neighbour in self.neighbours:
            if window is None:
                news = self.mailbox.news.get(neighbour, ())
                row += [len(news), *news]
            elif len(received := heard.get(neighbour, ())) == window == 1:
                row.append(received[0].sequence)
            else:
                row += [*[one.sequence for one in received], *[-1] * (window - len(received))]
        if self._former and window is not None:
            extra: list[int] = []
            left = sum(sender in self._former for sender in heard)
            for neighbour in self._former:
                if not left:
                    break
                received = heard.get(neighbour, ())
                left -= neighbour in heard
                extra += [*[one.sequence for one in received], *[-1] * (window - len(received))]
            while extra and extra[-1] == -1:
                extra.pop()
            row += extra
        self.log.append(row if max(row) <= _LARGEST else [min(number, _LARGEST) for number in row])

    @property
    def logged(self) -> NDArray[np.int32]:
        """The log of the messages that each move trained on, as an integer array with one row per move.

        A row starts with the move number, the graph index and the sequence number of the player's next message. The
        remaining columns identify the received messages by their sequence numbers, and are padded with -1.

        The log is cleared each time the run records its progress. If an engine saves a player between two such times,
        the engine must save and restore this log along with the player's state.
        """
        rows = tuple(self.log)
        if len(rows) == 1:
            return np.array(rows, np.int32)
        width = max(map(len, rows), default=3)
        return np.array([[*row, *[-1] * (width - len(row))] for row in rows], np.int32).reshape(-1, width)

    @logged.setter
    def logged(self, rows: NDArray[np.int32]) -> None:
        self.log = deque(map(tuple, np.asarray(rows).tolist()), _MOST_LOGGED)

    def stream_at_move(self, purpose: str) -> np.random.Generator:
        """Returns a new random generator that depends only on the seed, the player, the purpose and the move."""
        return keyed_stream(*self._place, PURPOSES.index(purpose), self.moves)

    def _generate(self, n: int) -> tuple[Batch, ClassWeights | None]:
        rng = self.streams["generate"]
        rounding = self.speaker.rounding if self.spec.conduct is None else None  # an attack's output is rounded instead
        request = Request(self.name, self.moves, self.model, "generate", n, rng, self.threads, rounding)
        return generate_balanced(request) if self.spec.balanced else (call_model(request), None)


def move_together(players: Mapping[Hashable, Player], *, first: bool = False) -> dict[Hashable, Move | ModelError]:
    """Makes one move for each of several players. The players receive no messages in the meantime.

    All players train before any of them generates, so that calls to models of the same kind can be batched. The results
    are the same as those of separate calls to `move`.

    Arguments:
        players: the players by name.
        first: whether the players make their initial move (`Player.open`), which trains on the private rows alone.

    Returns:
        The `Move` of each player, or the error if its model failed.
    """
    numbers = {name: 0 if first else player.moves + 1 for name, player in players.items()}
    learned = run_batched({name: partial(player.learn, numbers[name]) for name, player in players.items()})
    sound = [name for name, error in learned.items() if error is None]
    sound.sort(key=lambda name: players[name].spec.conduct is not None)  # an attack may read its rows
    moves = run_batched({name: partial(players[name].publish, numbers[name]) for name in sound})
    return {name: moves[name] if error is None else error for name, error in learned.items()}


def new_rows(parts: Sequence[Batch], drawn: Stream, seed: int, index: int, move: int) -> list[Batch]:
    """Samples, with replacement, the private rows on which a player trains in one move.

    Arguments:
        parts: all private rows.
        drawn: the sampling settings, which give the number of rows and whether all players use the same random numbers.
        seed: the seed of the run.
        index: the position of the player in the graph's order.
        move: the number of the move.
    """
    rng = keyed_stream(seed, 0 if drawn.shared else index + 1, PURPOSES.index("rows"), move)
    chosen = rng.integers(sum(map(len, parts)), size=drawn.rows)
    batches = []
    for part in parts:
        batches.append(part.select(chosen[(chosen >= 0) & (chosen < len(part))]))
        chosen = chosen - len(part)  # positions now count from the start of the next part
    return [batch for batch in batches if batch]
