"""A player: private rows, a model, a mailbox and random streams. No clock, no network, no threads of its own."""

import operator
from collections import Counter, deque
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, cast, final

import numpy as np
from numpy.typing import NDArray

from ..games import Batch, BatchError, Defence, PlayerSpec, Space
from ..games.former_edges import weights_with_former
from ..games.player_spec import MAX_ROWS, Stream
from ..topology.old_names import compatible
from .deferred_calls import call_model, flush, run_batched
from .guard import Guard
from .mailbox import Mailbox, Received
from .messages import Message
from .models.protocol import GenerativeModel, ModelError, Request, Source, State
from .plugins import Plugin
from .sender import Move, Speaker
from .streams import PURPOSES, keyed_stream, stream
from .weighting import RuleWeighting, Weighting, Weights

_MOST_LOGGED = 10_000
"""Most moves that the log holds between two observations."""

_LARGEST = 2**31 - 1
"""The log holds int32; sequence numbers after a restart, or of an attack, may be larger."""


@dataclass(frozen=True, slots=True)
class Neighbour:
    """One player listened to: α of the edge, and the variables that travel along it."""

    alpha: float
    space: Space


@dataclass(frozen=True, slots=True)
class FormerNeighbour:
    """A sender of an earlier graph: α and the variables of its edge, and the receiver's α_ii, as they were last."""

    alpha: float
    space: Space
    self_weight: float


@compatible
@final
class Player:
    """One player of the game, the same object in every engine.

    A new player is alone: it learns from its private rows, and has no listeners. `connect` places it in a graph.

    Arguments:
        name: what messages call it.
        model: the black box.
        spec: what the player brings besides: its private rows, its gossip, the length of its messages, its attack.
        seed: seed of the run.
        index: position of the player in the graph's order; `seed` and `index` decide its random streams.
        weighting: replaces the `rule` or the `defence` of the specification.

    Attributes:
        moves: moves made.
        ready: whether the model knows anything. Until then the player says nothing.
        rejected: refused messages by reason.
        max_rows: longest message accepted, in rows.
        graph: number of the graph that the player has its place in, where graphs take over from each other.
        threads: that the model may use for one operation, as far as it does not choose them itself; None for no limit.
        log: what each move learned from, as `measures.take_moves` hands it out.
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
    ) -> None:
        self.name, self.model, self.spec = name, model, spec
        self.data = spec.parts
        self.self_weight = 1.0
        self.graph = 0
        self.neighbours: Mapping[Hashable, Neighbour] = {}
        self._former: Mapping[Hashable, FormerNeighbour] = {}
        self._senders: Mapping[Hashable, Neighbour | FormerNeighbour] = {}  # both together
        self.mailbox = Mailbox((), spec.gossip.keeps, (seed, index, PURPOSES.index("memory")))
        self.moves = 0
        self.ready = not spec.commons and (spec.start == "reference" or (spec.model is None and not self.data))
        self.rejected: Counter[str] = Counter()
        self.max_rows = MAX_ROWS
        self.threads: int | None = None
        self.log: deque[Sequence[int]] = deque(maxlen=_MOST_LOGGED)
        self._own: tuple[float, list[Source]] = (0.0, [])
        self._taught = False  # whether the last `learn` had anything to learn from
        purposes = ["learn", "generate", "pace", "measure", "gossip", "inspect"]
        if spec.conduct is not None:
            purposes.append("conduct")
        self.streams = {purpose: stream(seed, index, purpose) for purpose in purposes}
        self._place = seed, index
        self.speaker = Speaker(name, model.space, spec, self.mailbox, self.streams)
        self.weighting = self._weighting(weighting)
        self.metrics = {key: Plugin("player metric", cast("Any", metric)) for key, metric in spec.metrics.items()}

    def open(self) -> Move:
        """Learns from the private rows alone, then generates for the listeners.

        Raises:
            ModelError: the model failed.
        """
        self.learn(0)
        return self.publish(0)

    def move(self) -> Move:
        """Learns from the private rows and from what the neighbours said last, then generates for the listeners.

        Engines call `learn` and `publish` apart, so that all players of a moment learn before any generates.

        Raises:
            ModelError: the model failed.
        """
        number = self.moves + 1
        self.learn(number)
        return self.publish(number)

    def learn(self, number: int, *, alone: bool = False) -> None:
        """Learns, as the first half of the move with this number. Number 0 is `open`.

        Arguments:
            number: one more than the moves made, or 0.
            alone: whether it learns from the private rows alone, as players that exchange parameters do.

        Raises:
            ModelError: the model failed.
        """
        sources = self.mixture(commit=True) if number and not alone else self._own_sources(1.0)
        self._taught = bool(sources) and (number > 0 or not self.ready)
        if self._taught:
            call_model(Request(self.name, number, self.model, "learn", [*sources], self.streams["learn"], self.threads))

    def publish(self, number: int) -> Move:
        """Generates for the listeners, as the second half of a move. The player has made that many moves from now on.

        Raises:
            ModelError: the model failed.
        """
        self.moves, self.ready = number, self.ready or self._taught
        return self.speaker.publish(number, self.neighbours, self._generate if self.ready else None)

    def mixture(self, *, commit: bool = False) -> list[Source]:
        """What a move learns from: α_ii of the private rows, and α_ij of what each neighbour j said last.

        The weights are scaled to sum to 1, so that a neighbour not heard yet leaves its weight to the others. With
        gossip weights `rows` they go by the number of rows instead. Unused messages of former neighbours count too, as
        `games.former_edges` describes.

        Arguments:
            commit: whether a move follows. Otherwise the call changes nothing.
        """
        heard = self._heard(commit=commit)
        if commit:
            self._log_move(heard)

        own = self.self_weight
        weighted: Mapping[Hashable, tuple[float, Sequence[Received]]]
        weighted = {j: (self._senders[j].alpha, received) for j, received in heard.items()}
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

        sources: list[tuple[Batch, float, bool]]
        if self.spec.stream is None or not commit:
            sources = [*self._own_sources(own)]
        else:
            sources = [*own_sources(new_rows(self.data, self.spec.stream, *self._place, self.moves + 1), own)]
        for alpha_ij, received in weighted.values():
            if len(received) == 1:  # the usual case, which needs no count of rows
                sources.append((received[0].batch, alpha_ij, False))
            else:  # every row of a neighbour counts alike
                rows = sum([len(message.batch) for message in received])
                sources += [(message.batch, alpha_ij * (len(message.batch) / rows), False) for message in received]
        total = sum([weight for _, weight, _ in sources])
        return [Source(batch, weight / total, own) for batch, weight, own in sources] if total > 0 else []

    def receive(self, message: Message) -> str | None:
        """Takes a neighbour's message in, or refuses it; a bad message never stops a player.

        May be called while the player moves in another thread: a move reads the mailbox once, at its start.

        Returns:
            None, or the reason of the refusal, which is also counted in `rejected`: `sender` (not a neighbour),
            `sequence` (not a whole number from 0 to 2⁶³ − 1), `space`, `shape`, `type`, `range`, `finite`, `size`.
        """
        try:
            neighbour = self._senders.get(message.sender)
            if self.spec.gossip.echo and message.sender == self.name:  # forged: its echo never travels
                neighbour = None
        except Exception:  # a sender that cannot be hashed or compared
            neighbour = None
        if neighbour is None:
            self.rejected["sender"] += 1
            return "sender"
        try:
            batch = message.checked(neighbour.space, self.max_rows)
        except BatchError as error:
            self.rejected[error.reason] += 1
            return error.reason
        self.mailbox.put(message.sender, Received(message.sequence, batch, self.moves))
        return None

    def answer(self, listener: Hashable) -> Message | None:
        """A fresh message for a listener that asks.

        None for a stranger, while the model knows nothing, and from a player whose attack is to say nothing.
        """
        return self.speaker.answer(listener, self.moves, self._generate) if self.ready else None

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
        """Gives the player its place in a graph. Messages of remaining neighbours are kept.

        Arguments:
            self_weight: α_ii, the weight of the private rows.
            neighbours: players listened to, in a fixed order that decides the order of sources.
            listeners: players that listen → variables that travel to them.
            graph: its number, where graphs take over from each other.
            former_neighbours: senders of earlier graphs, the most recent first. Each of their messages is used once.
            former_listeners: receivers of earlier graphs, whose requests are still answered.

        Raises:
            SpaceError: a listener is to be sent a variable that the model lacks, or that may not be published.
        """
        self.speaker.connect(listeners, former_listeners)
        self.self_weight, self.neighbours, self.graph = self_weight, dict(neighbours), graph
        self._accept(former_neighbours or {})

    def state(self) -> State:
        """Everything that the next move depends on."""
        metrics = {key: metric.state(self.name, self.moves) for key, metric in self.metrics.items()}
        return {
            **({} if self.weighting is None else {"guard": self.weighting.state()}),
            **({"metrics": metrics} if metrics else {}),
            **self.speaker.state(),
            "model": self.model.state(),
            "mailbox": self.mailbox.state(),
            "streams": {purpose: rng.bit_generator.state for purpose, rng in self.streams.items()},
            "moves": self.moves,
            "ready": self.ready,
            "rejected": dict(self.rejected),
        }

    def load(self, state: State) -> None:
        """Continues exactly as the player whose `state()` this is."""
        self.model.load(state["model"])
        former = self._former
        if len(state["mailbox"]["received"]) == len(self.neighbours):
            self._accept({})  # released versions saved nothing of former neighbours
        self.mailbox.load(state["mailbox"], [n.space for n in self._senders.values()])
        for purpose, rng in self.streams.items():
            rng.bit_generator.state = state["streams"][purpose]
        self.moves = operator.index(state["moves"])
        self.ready = bool(state["ready"])
        self.rejected = Counter({str(reason): operator.index(count) for reason, count in state["rejected"].items()})
        if self.weighting is not None:
            self.weighting.load(state["guard"])
        for key, metric in self.metrics.items():
            metric.load(state["metrics"][key], self.name, self.moves)
        self.speaker.load(state)
        self._accept(former)

    def _accept(self, former: Mapping[Hashable, FormerNeighbour]) -> None:
        """Accepts messages from the neighbours and from these former ones."""
        self._former, self._senders = former, {**self.neighbours, **former}
        self.mailbox.resize(self.neighbours, former)
        if self.weighting is not None:
            self.weighting.resize(self._senders)

    def _weighting(self, given: Any) -> Weighting | None:
        """Returns the weighting that was given, or creates that of the specification."""
        seed, index = self._place
        if given is None and isinstance(settings := self.spec.weighting, Defence):
            given = Guard(settings, self.data, seed=seed, index=index)
        elif given is None and callable(self.spec.defence):
            given = self.spec.defence(self.data, seed=seed, index=index)
        if isinstance(given, Guard):
            rule = Plugin("weighting rule", given, shared=False)
        elif given is None and callable(self.spec.rule):
            rule = Plugin("weighting rule", self.spec.rule)
        else:
            return cast("Weighting | None", given)
        return RuleWeighting(rule, self.name, partial(getattr, self, "moves"), self.data, self.model, self._place)

    def _heard(self, *, commit: bool) -> Mapping[Hashable, Sequence[Received]]:
        """What a move learns from of each neighbour, newest first: the rows that the verifier has let pass."""
        verifier = self.spec.verifier
        if verifier is None:
            return self.mailbox.read(commit=commit)
        flush(self.model)  # the verifier may look at it
        try:
            passed, emptied = self.mailbox.verified(lambda rows: verifier.passes(rows, self.model), commit=commit)
        except Exception as error:
            raise ModelError.of(self.name, self.moves + 1, "verifier", error) from error
        if commit and emptied:
            self.rejected["verifier"] += emptied
        return passed

    def _own_sources(self, weight: float) -> list[Source]:
        """See `own_sources`; remembered, as the weight is mostly that of the last move."""
        if self._own[0] != weight:
            self._own = weight, own_sources(self.data, weight)
        return self._own[1]

    def _log_move(self, heard: Mapping[Hashable, Sequence[Received]]) -> None:
        """Adds a row to the log: number of the move, graph, messages written before, and those that it learns from.

        With a memory without window, the row says of each neighbour how many messages are new, and which. Otherwise
        former neighbours follow the neighbours, up to the last one whose message is used.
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
            for neighbour in self._former:
                received = heard.get(neighbour, ())
                extra += [*[one.sequence for one in received], *[-1] * (window - len(received))]
            while extra and extra[-1] == -1:
                extra.pop()
            row += extra
        self.log.append(row if max(row) <= _LARGEST else [min(number, _LARGEST) for number in row])

    @property
    def logged(self) -> NDArray[np.int32]:
        """The log as an array, `[moves, 3 + heard]`; rows of fewer neighbours end in -1.

        An engine that saves a player between two observations saves and restores it beside the player's state.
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

    def _generate(self, n: int) -> Batch:
        rng = self.streams["generate"]
        rows: Batch = call_model(Request(self.name, self.moves, self.model, "generate", n, rng, self.threads))
        return rows


def move_together(players: Mapping[Hashable, Player], *, first: bool = False) -> dict[Hashable, Move | ModelError]:
    """The next moves of several players that do not hear each other meanwhile; or why a player's model failed.

    All learn before any generates, so that models of one kind can do both at once. Each result is that of the
    player's own `move`.

    Arguments:
        players: by name.
        first: whether they `open`.
    """
    numbers = {name: 0 if first else player.moves + 1 for name, player in players.items()}
    learned = run_batched({name: partial(player.learn, numbers[name]) for name, player in players.items()})
    sound = [name for name, error in learned.items() if error is None]
    sound.sort(key=lambda name: players[name].spec.conduct is not None)  # an attack may look at its rows
    moves = run_batched({name: partial(players[name].publish, numbers[name]) for name in sound})
    return {name: moves[name] if error is None else error for name, error in learned.items()}


def new_rows(parts: Sequence[Batch], drawn: Stream, seed: int, index: int, move: int) -> list[Batch]:
    """The private rows that a move learns from, drawn from all of them with replacement.

    Arguments:
        parts: the private rows.
        drawn: how many, and whether the same ones for all.
        seed: of the run.
        index: position of the player in the graph's order.
        move: its number.
    """
    rng = keyed_stream(seed, 0 if drawn.shared else index + 1, PURPOSES.index("rows"), move)
    chosen = rng.integers(sum(map(len, parts)), size=drawn.rows)
    batches = []
    for part in parts:
        batches.append(part.select(chosen[(chosen >= 0) & (chosen < len(part))]))
        chosen = chosen - len(part)  # positions now count from the start of the next part
    return [batch for batch in batches if batch]


def own_sources(parts: Sequence[Batch], weight: float) -> list[Source]:
    """The private rows as sources. Every row counts alike, whatever variables it lacks.

    Arguments:
        parts: batches over parts of the model's space. Each has a share of `weight` in proportion to its rows.
        weight: α_ii; nothing is learned from the rows if it is 0.

    >>> from nashgossip.games import Space, Variable
    >>> c, x = Variable("c", "categorical", categories=2), Variable("x", "binary")
    >>> labelled = Space((c, x)).batch({"c": [1], "x": [0]})
    >>> unlabelled = Space((x,)).batch({"x": [1, 0, 0]})
    >>> [source.weight for source in own_sources([labelled, unlabelled], 0.4)]
    [0.1, 0.30000000000000004]
    """
    rows = sum(map(len, parts))
    return [Source(part, weight * (len(part) / rows), own=True) for part in parts] if weight > 0 else []
