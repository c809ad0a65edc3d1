"""The player, which holds a model, private rows and a mailbox, and moves by the rules of its exchange method.

A player has no clock, network or thread. The engine decides when it moves and delivers its messages. The builders
in `parts` give it its mailbox, its exchange method and its optional parts.
"""

import operator
from collections import Counter, deque
from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ..games import Batch, BatchError, PlayerSpec, Space
from ..games.checks.balancing import ignores_weights
from ..games.former_edges import IncomingWeights, previous_weights
from ..games.messages.encoding import is_lossy
from ..games.messages.stratified import Stratified
from ..games.player_spec import MAX_ROWS
from . import parts
from .activity import WaitingFor
from .deferred_calls import run_batched
from .edges import Edges, FormerNeighbour, Neighbour
from .exchange.embedder import Embedder
from .exchange.interface import Exchanger
from .exchange.plan import ExchangePlan, exchanging_spec
from .exchange.rows.mixture import new_rows, training_mixture
from .exchange.rows.move_log import MOST_LOGGED, log_as_array
from .exchange.rows.stages import train
from .forecast import Forecast, Work
from .mailbox import Mailbox
from .messages import Message
from .models.protocol import Accountant, GenerativeModel, ModelError, Source, State, accountant_of, own_sources
from .player_loops import PlayerLoop, begin_move
from .sender import Move
from .streams import PlayerStreams, stream
from .weighting.rules import Weighting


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
        model_as_is: the model without its postponed fit, for code that needs only its class, its space or its identity.
        labelling: the stage that infers the labels of the private rows before their release, or None.
        release: the stage that gives the model the private rows, or stand-ins for them.
        passing_on: the stage that draws messages from the training mixture, or None if they are all generated.
        withholding: the stage that keeps copies of private rows out of the messages, or None.
        moves: the number of moves made.
        ready: whether the model can generate rows. Until then the player sends no messages.
        awaited: the variables of `PlayerSpec.awaits` on which the model has not trained yet. The player sends no
            messages while there are any.
        rejected: the number of rejected messages by reason.
        max_rows: the maximum number of rows that an accepted message may have.
        graph: the index of the current graph, if the graph changes during the run.
        previous_weights: the weights at the last move, if the graph has changed them since, and otherwise None. The
            next move uses them; see `games.former_edges`.
        threads: the number of threads for one model operation, unless the model sets its own; None for no limit.
        log: the messages that each move trained on. `views.take_moves` reads and clears it.
        continual: the training of a personal network that learns in every move beside the generator, or None.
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
        spec = exchanging_spec(spec, plan)
        self.name = name
        self.model_as_is = model
        self.spec = spec
        self.data = spec.parts
        self.key = seed, index  # All random streams of the player derive from it.
        self.streams = _streams_of(model, spec, seed, index)
        self._private: tuple[float, list[Source]] = (0.0, [])

        # `connect` sets these.
        self.graph = 0
        self.self_weight = 1.0
        self.neighbours: Mapping[Hashable, Neighbour] = {}
        self.former: Mapping[Hashable, FormerNeighbour] = {}
        self.senders: Mapping[Hashable, Neighbour | FormerNeighbour] = {}  # The current and the former neighbours.
        self.previous_weights: IncomingWeights | None = None

        # The engine sets these.
        self.max_rows = MAX_ROWS
        self.threads: int | None = None
        self.sites: Mapping[Hashable, str] = {}  # See `Blueprint._sites`.
        self.embedder: Embedder | None = None  # It describes a black-box model for the records.
        self.audited = False  # Whether what the player discloses is archived; see `Move.revealed`.
        self.offline: Collection[Hashable] = ()  # The players that are known to be offline.

        self.moves = 0
        self.ready = _starts_ready(spec)
        self._taught = False  # Whether the last `learn` trained the model.
        self.awaited = spec.awaits
        self.rejected: Counter[str] = Counter()
        self.log: deque[Sequence[int]] = deque(maxlen=MOST_LOGGED)

        self.mailbox: Mailbox = parts.mailbox_of(self, plan)
        self.labelling = parts.labelling_of(spec)
        self.release = parts.release_of(spec, self.key)
        if not self.release.replaces_rows:  # Each move reads the private rows.
            for rows in spec.parts:
                if rows._pixels:
                    rows._scale_pixels()
        self.passing_on = parts.passing_on_of(self)
        self.withholding = parts.withholding_of(self)
        self.exchanger: Exchanger = parts.exchanger_of(self, plan)
        self.speaker = self.exchanger.speaker
        self.weighting: Weighting | None = parts.weighting_of(self, weighting)
        self.metrics = parts.metrics_of(self)
        trainers = parts.trainers_of(self)
        self._trainers = tuple(trainers.items())  # Each has the key of its entry in the player's state.
        self.continual = trainers.get("personal")

    @property
    def model(self) -> GenerativeModel:
        """The generator. If the player passes rows on and has postponed its fit, reading this carries the fit out."""
        if self.passing_on is not None:
            self.passing_on.fit(self.moves)
        return self.model_as_is

    @property
    def accountant(self) -> Accountant | None:
        """The accountant of the release or of the model, whichever spends the player's privacy budget, or None."""
        measurement = self.release.measurement
        return accountant_of(self.model_as_is) if measurement is None else measurement.accountant

    @property
    def training_rows(self) -> Sequence[Batch]:
        """The private rows, with the labels that the player has inferred."""
        return self.data if self.labelling is None else self.labelling.rows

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
        self._taught = self.exchanger.learn(self, number, alone)

    def publish(self, number: int) -> Move:
        """Performs the second half of a move: generates the player's messages, and sets its move count to `number`.

        Parts that train a network of their own then take their steps.

        Raises:
            ModelError: the model failed.
        """
        self.moves = number
        if number:  # The log of moves, from which a run is replayed, does not show in which graph a player opened.
            self.previous_weights = None
        self.ready = self.ready or self._taught
        move = self.exchanger.publish(self, number)
        for _, trainer in self._trainers:
            trainer.learn(self)
        return move

    def next_work(self) -> Work:
        """Returns what the next move will compute, from which an engine derives its simulated duration."""
        return self._with_trainers(self.exchanger.next_work(self))

    def forecast(self) -> Forecast:
        """Returns what is certain about the next moves, so that a simulated clock need not wait for them."""
        forecast = self.exchanger.forecast(self)
        return replace(forecast, work=self._with_trainers(forecast.work))

    @property
    def trains_network(self) -> bool:
        """Whether the player's moves train a personal network."""
        return bool(self._trainers) or self.exchanger.network is not None

    @property
    def sends_rows(self) -> bool:
        """Whether the player's messages hold synthetic rows, as they do in the game."""
        return self.exchanger.sends_rows

    @property
    def serves(self) -> bool:
        """Whether this is the server of a federated method, and no player of the game."""
        return self.exchanger.serves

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
        return training_mixture(self, self.exchanger, commit=commit)

    def private_sources(self, weight: float) -> list[Source]:
        """Returns the private rows as training sources. They are cached, because their total weight rarely changes."""
        if self.labelling is not None:
            return own_sources(self.labelling.rows, weight)
        if self._private[0] != weight:
            self._private = weight, own_sources(self.data, weight)
        return self._private[1]

    def receive(self, message: Message, in_transit: int = 0) -> str | None:
        """Validates a message and stores it in the mailbox. An invalid message is rejected and never stops the player.

        This method may be called while the player moves in another thread, because a move reads the mailbox once, at
        its start.

        Arguments:
            in_transit: the number of moves that this player has made since the message was sent.

        Returns:
            None if the message is valid. Otherwise the reason for the rejection, which is also counted in `rejected`.
            The reasons are `sender` (not a neighbour), `sequence` (not an integer from 0 to 2⁶³ − 1), `space`, `shape`,
            `type`, `range`, `finite`, `size`, `weights` (invalid weights of classes, or weights that this player's
            settings would ignore) and `content` (arrays that the exchange method does not accept).
        """
        sender = message.sender
        try:
            neighbour = self.senders.get(sender)
            if sender == self.name and self.spec.gossip.echo:  # forged, as an echo is never sent
                neighbour = None
        except Exception:  # a sender that cannot be hashed or compared
            neighbour = None
        if neighbour is None:
            self.rejected["sender"] += 1
            return "sender"
        try:
            kept = message.accepted(neighbour.space, self.max_rows, self.moves, in_transit)
            if kept.weights is not None and (obstacle := ignores_weights(self.spec)):
                raise BatchError("weights", f"got weights of classes, which {obstacle} would ignore")
            self.exchanger.admit(kept.batch)
        except BatchError as error:
            self.rejected[error.reason] += 1
            return error.reason
        self.mailbox.put(sender, kept)
        return None

    def answer(self, listener: Hashable) -> Message | None:
        """Generates a new message in reply to a pull request.

        The result is None if the requester is not a current or former receiver of this player, if the model is not
        ready, or if the player's attack sends nothing.
        """
        return self.exchanger.answer(self, listener)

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
            graph: the index of the graph, if the graph changes during the run. With a new index, the next move still
                has the weights of the last one; see `games.former_edges`. Otherwise the weights apply at once.
            former_neighbours: senders of earlier graphs, the most recent first. Each of their messages is used once.
            former_listeners: receivers of earlier graphs. Their requests are still answered.

        Raises:
            SpaceError: a listener would be sent a variable that the model lacks, or that may not be published.
        """
        edges = Edges(neighbours, listeners, former_neighbours or {}, former_listeners or {})
        if self.exchanger.space is not None:
            edges = edges.carrying(self.exchanger.space)
        self.speaker.connect(edges.listeners, edges.former_listeners)
        before = self._incoming_weights()
        self.self_weight = self_weight
        self.neighbours = dict(edges.neighbours)
        self._accept(edges.former_neighbours)
        if graph != self.graph:
            now = self._incoming_weights()
            self.previous_weights = previous_weights(self.previous_weights, before, now, self.senders)
        self.graph = graph

    def state(self) -> State:
        """Returns everything that the next move depends on, for a checkpoint."""
        return self._state(unused_streams=True)

    def _state(self, *, unused_streams: bool) -> State:
        """Returns the state. Without its unused random streams, it fits only a player with the same seed and index."""
        optional: dict[str, Any] = {key: part.state() for key, part in self._saved_parts().items()}
        if self.metrics:
            optional["metrics"] = {key: metric.state(self.name, self.moves) for key, metric in self.metrics.items()}
        if self.embedder is not None:
            optional["embedding"] = self.embedder.state()
        if self.awaited:
            optional["awaited"] = list(self.awaited)
        if self.previous_weights is not None:
            self_weight, alpha = self.previous_weights
            optional["previous_weights"] = [self_weight, *map(alpha.get, self.senders)]
        return {
            **optional,
            **self.exchanger.state(self),
            **self._state_of_stages(),
            "mailbox": self.mailbox.state(),
            "streams": self.streams.state(unused=unused_streams),
            "moves": self.moves,
            "ready": self.ready,
            "rejected": dict(self.rejected),
        }

    def load(self, state: State) -> None:
        """Restores a result of `state()`. The player then continues exactly as the saved player would have.

        A fork may list parts under `new_parts`, by their keys in the state. These keep their initial state,
        and a new `model` learns from the restored mixture.
        """
        new_parts = state.get("new_parts", ())
        self.load_stages(state)
        self.mailbox.load(state["mailbox"], [n.space for n in self.senders.values()])
        self.streams.load(state["streams"])
        self.moves = operator.index(state["moves"])
        self.ready = bool(state["ready"])
        self.awaited = tuple(map(str, state.get("awaited", ())))
        self.rejected = Counter({str(reason): operator.index(count) for reason, count in state["rejected"].items()})
        for key, part in self._saved_parts().items():
            if key not in new_parts:
                part.load(state[key])
        for key, metric in self.metrics.items():
            if f"metrics.{key}" not in new_parts:
                metric.load(state["metrics"][key], self.name, self.moves)
        if self.embedder is not None:
            self.embedder.load(state.get("embedding", {}))
        self.previous_weights = None
        if "previous_weights" in state:
            self_weight, *weights = state["previous_weights"]
            alpha = {j: float(weight) for j, weight in zip(self.senders, weights, strict=True) if weight is not None}
            self.previous_weights = IncomingWeights(float(self_weight), alpha)
        self.exchanger.load(self, state)
        self._accept(self.former)
        if "model" in new_parts and self.ready:
            train(self, self.moves, self.mixture() or self.private_sources(1.0))

    def load_stages(self, state: State) -> None:
        """Restores only the stages and the model from a result of `state()`. This needs no graph."""
        if self.labelling is not None:
            self.labelling.load(state.get("labelling", {}))
        if self.release.measurement is not None:
            self.release.measurement.load(state["release"])
        if "model" in state.get("new_parts", ()):
            return
        if state["model"] is not None:
            self.model_as_is.load(state["model"])
        if self.passing_on is not None:
            self.passing_on.load(state.get("pool"), self._private_rows, fitted=state["model"] is not None)

    def _state_of_stages(self) -> dict[str, Any]:
        """Returns the entries that `load_stages` reads. A model whose fit is postponed has the state None."""
        sender = self.passing_on
        state: dict[str, Any] = {"model": None if sender is not None and sender.is_pending else self.model.state()}
        if sender is not None:
            state["pool"] = sender.state()
        if self.labelling is not None:
            state["labelling"] = self.labelling.state()
        if self.release.measurement is not None:
            state["release"] = self.release.measurement.state()
        return state

    def _private_rows(self, streamed_in: int | None) -> Sequence[Batch]:
        if streamed_in is None or self.spec.stream is None:
            return self.training_rows
        return new_rows(self.data, self.spec.stream, *self.key, streamed_in)

    @property
    def logged(self) -> NDArray[np.int32]:
        """The log of the messages that each move trained on, as an integer array with one row per move.

        A row starts with the move number, the graph index and the sequence number of the player's next message. The
        remaining columns identify the received messages by their sequence numbers, and are padded with -1.

        The log is cleared each time the run records its progress. If an engine saves a player between two such times,
        the engine must save and restore this log along with the player's state.
        """
        return log_as_array(self.log)

    @logged.setter
    def logged(self, rows: NDArray[np.int32]) -> None:
        self.log = deque(map(tuple, np.asarray(rows).tolist()), MOST_LOGGED)

    def stream_at_move(self, purpose: str) -> np.random.Generator:
        """Returns a new random generator that depends only on the seed, the player, the purpose and the move."""
        return stream(*self.key, purpose, self.moves)

    def _with_trainers(self, work: Work) -> Work:
        for _, trainer in self._trainers:
            work = work._replace(further_examples=work.further_examples + trainer.timed_examples)
        return work

    def _saved_parts(self) -> dict[str, parts.Part]:
        """Returns the optional parts that the player has, by their keys in its state."""
        by_key: dict[str, parts.Part | None] = {"guard": self.weighting, **dict(self._trainers)}
        return {key: part for key, part in by_key.items() if part is not None}

    def _incoming_weights(self) -> IncomingWeights:
        return IncomingWeights(self.self_weight, {sender: edge.alpha for sender, edge in self.neighbours.items()})

    def _accept(self, former: Mapping[Hashable, FormerNeighbour]) -> None:
        """Makes the player accept messages from its current neighbours and from the former neighbours in `former`."""
        self.former = former
        self.senders = {**self.neighbours, **former}
        self.mailbox.resize(self.neighbours, former)
        if self.weighting is not None:
            self.weighting.resize(self.senders)


def restored_model(spec: PlayerSpec, state: State, *, seed: int, index: int) -> GenerativeModel:
    """Returns the generator in a result of `Player.state`, and fits it if that was postponed."""
    if state["model"] is not None:
        model = parts.model_of(spec, (seed, index))
        model.load(state["model"])
        return model
    player = Player(index, parts.model_of(spec, (seed, index)), spec, seed=seed, index=index)
    player.load_stages(state)
    return player.model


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
    loop = begin_move(max(numbers.values(), default=0), len(players))
    learned = run_batched({name: partial(_learn, player, numbers[name], loop) for name, player in players.items()})
    sound = [name for name, error in learned.items() if error is None]
    sound.sort(key=lambda name: players[name].spec.conduct is not None)  # an attack may read its rows
    moves = run_batched({name: partial(_publish, players[name], numbers[name], loop) for name in sound})
    return {name: moves[name] if error is None else error for name, error in learned.items()}


def _learn(player: Player, number: int, loop: PlayerLoop) -> None:
    with WaitingFor(lambda: [player.name]):
        player.learn(number)
    loop.finish_with(player.model_as_is, "training")


def _publish(player: Player, number: int, loop: PlayerLoop) -> Move:
    with WaitingFor(lambda: [player.name]):
        move = player.publish(number)
    loop.finish_with(player.model_as_is, "generating")
    return move


def _starts_ready(spec: PlayerSpec) -> bool:
    """Returns whether a model can generate rows before it is trained."""
    if spec.commons:
        return False
    is_family_without_rows = spec.model is None and not spec.parts
    return spec.start == "reference" or is_family_without_rows


def _streams_of(model: GenerativeModel, spec: PlayerSpec, seed: int, index: int) -> PlayerStreams:
    purposes = ["learn", "generate", "pace", "measure", "gossip", "inspect"]
    if spec.conduct is not None:
        purposes.append("conduct")
    if is_lossy(model.space, spec.gossip.encoding):
        purposes.append("rounding")
    streams = PlayerStreams(seed, index, purposes)
    if spec.gossip.sampling == "stratified" and getattr(model, "stratifies", False):
        streams["generate"] = Stratified(streams["generate"])
    return streams
