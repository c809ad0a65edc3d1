"""One party to an exchange of parameters: a peer, a client of a server, or the server.

A move merges the new messages, trains locally and sends the result. The model is then set back to the merged
parameters, so that metrics refer to the model that the method has produced, and not to the last local update.
"""

from collections.abc import Callable, Collection, Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Any, Protocol, final

import numpy as np

from ...games import Batch, Gossip, PlayerSpec
from ...games.adversaries import Occasion, Poisoner
from ...games.exchange.context import ExchangeContext, Vector
from ...games.exchange.methods import PushSum
from ...topology._support.ignored import warn_caller
from ..deferred_calls import call_model
from ..mailbox import Mailbox
from ..messages import Message
from ..models.protocol import GenerativeModel, ModelError, Request, Source, State
from ..models.sampling import own_sources
from ..plugins import Plugin, describe_exception
from ..sender import Generate, Move, Speaker
from ..streams import PURPOSES, keyed_stream
from .fine_tuning import mixed_with_own_rows
from .learners import Learner, ModelLearner, NetworkLearner
from .payload import number_in, packed, parameters_in, payload_space
from .plan import ExchangePlan, SharedNetwork

_HUGE = 1e30
"""If a value is this large before a merge, an overflow is not the method's fault."""


class Edge(Protocol):
    """An incoming edge."""

    @property
    def alpha(self) -> float:
        """The weight of the edge."""
        ...


def exchanging_spec(spec: PlayerSpec, plan: ExchangePlan) -> PlayerSpec:
    """Returns a player's specification without the settings that apply only to messages of rows."""
    settings, gossip = plan.settings, Gossip()
    if plan.server is None and not settings.is_plain:
        fan_out = spec.gossip.fan_out or getattr(settings.loaded, "fan_out", None)
        gossip = Gossip(fan_out=fan_out, order=spec.gossip.order)
    return replace(spec, exchange=settings, gossip=gossip, defence=None, verifier=None, rule=None)


@final
class Party:
    """Exchanges the parameters of one player. `Player` hands its moves over to this object.

    Arguments:
        name, model, spec: the player's name, generative model and specification; see `exchanging_spec`.
        plan: the exchange of the game.
        place: the seed of the run, and the player's position in the graph's order.
        mailbox, streams: the player's mailbox and random streams.

    Attributes:
        space: the variables of a message.
        speaker: the sender of the messages.
        serves: whether this party is the server.
        network: the personal network that the player trains, or None if it trains its generative model.
        audited: whether each move also generates rows from the parameters that were sent last; see `Move.revealed`.
        offline: the players that the engine knows to be offline. Push-sum sends them nothing, as it would lose weight.
    """

    def __init__(
        self,
        name: Hashable,
        model: GenerativeModel,
        spec: PlayerSpec,
        plan: ExchangePlan,
        place: tuple[int, int],
        mailbox: Mailbox,
        streams: Mapping[str, np.random.Generator],
    ) -> None:
        self._name, self._spec, self._plan, self._place = name, spec, plan, place
        self._mailbox, self._streams = mailbox, streams
        self.serves = plan.server is not None and name == plan.server
        self._is_client = plan.server is not None and not self.serves
        self._method = Plugin("exchange method", plan.settings.loaded)

        parts, attack = spec.parts, spec.conduct
        if isinstance(attack, Poisoner):  # It alters rows, so the player trains on altered rows.
            parts, attack = tuple(_poisoned(part, attack, streams["conduct"]) for part in parts), None
        self._sources = own_sources(parts, 1.0)
        self.network = None if plan.network is None else _network(spec, plan.network, place[0])
        if self.network is not None:
            _set_scaling(self.network, plan, self._sources)
        self._learner: Learner = (ModelLearner if self.network is None else NetworkLearner)(
            name, self.network or model, plan.settings, self._sources
        )
        self._addresses = plan.server is None and hasattr(self._method.owner, "send")
        self.space = payload_space(self._learner.size, self._learner.dtype, numbered=self._addresses)
        self.speaker = Speaker(name, self.space, replace(spec, samples=1, conduct=attack), mailbox, streams)

        self.audited = False
        self.offline: Collection[Hashable] = ()
        self._own: Vector | None = None  # the result of the last local training, or the server's global model
        self._sent_to: tuple[Hashable, ...] = ()
        self._training: tuple[Vector, Callable[[], Vector]] | None = None
        self._revealed: tuple[tuple[Hashable, Message], ...] = ()
        self._served: tuple[int, frozenset[Hashable], Batch] | None = None

    @property
    def examples(self) -> int:
        """The number of examples that the personal network trains on in a move, or 0 if there is none."""
        return self._learner.examples

    @property
    def idle(self) -> bool:
        """Whether the next move needs no work. That holds for a server, and for a client without a new global model."""
        return self.serves or (self._is_client and self._own is not None and not self._mailbox.has_unread)

    def fault(self, batch: Batch) -> str | None:
        """Returns the reason for which the content of a message is rejected, or None if it is valid."""
        if len(batch) != 1:
            return "size"
        self._served = None
        fault = self._learner.fault(parameters_in(batch))
        return None if self._addresses and fault == "range" else fault  # `send` may return any array.

    def learn(
        self, number: int, self_weight: float, edges: Mapping[Hashable, Edge], threads: int | None, *, fit: bool
    ) -> str | None:
        """Performs the first half of a move: merges the new messages, and begins the local training.

        Arguments:
            number: the number of the move.
            self_weight, edges: α_ii, and the current and former incoming edges.
            threads: the maximum number of threads for the model, or None.
            fit: whether a generative model is first trained on the private rows, as before the first move of the game.

        Returns:
            None, or the reason for which the merged parameters were invalid. The player has then kept its own.

        Raises:
            ModelError: the model or the method failed.
        """
        learner, fault, rng = self._learner, None, self._streams["learn"]
        self._reveal(number)
        if self.idle:
            return None
        if self._own is None:
            if fit and self.network is None and self._sources:
                call_model(Request(self._name, number, learner.model, "learn", [*self._sources], rng, threads))
            start = learner.get()
        elif self._is_client:
            start = parameters_in(self._mailbox.take_unread()[self._plan.server].batch)
        else:
            start, fault = self._merged(self._own, number, self_weight, edges)
        learner.set(start)
        gain = getattr(self._method.owner, "gain", 1.0)
        with self._naming_attacks():
            self._training = start, learner.train(start, number, gain, rng, threads)
        return fault

    def publish(self, number: int) -> Move:
        """Performs the second half of a move: finishes the local training, and creates the messages.

        Raises:
            ModelError: the model or the method failed, or training diverged and no attack can have caused it.
        """
        requests = (self._plan.server,) if self._is_client else ()
        training, self._training, self._sent_to = self._training, None, ()
        if training is None:
            return Move(number, {}, requests, revealed=self._revealed)
        start, finish = training
        with self._naming_attacks():
            trained = finish()
        if not np.isfinite(trained).all():
            self._report_divergence(number)
            trained = start
        self._learner.set(self._fine_tuned(start, trained))
        trained.flags.writeable = False
        self._own = trained
        move = self.speaker.send(number, self._audiences(number, trained, self._receivers(number)), requests)
        self._sent_to = tuple(move.messages)
        return replace(move, revealed=self._revealed)

    def answer(self, asker: Hashable, number: int, edges: Mapping[Hashable, Edge]) -> Message | None:
        """Returns the server's global model for a client, or None unless the client is sampled for the next round.

        The uploads that have arrived since the last answer are aggregated first.
        """
        if not self.serves:
            return None
        if self._served is None or self._served[0] != number:
            self._own = self._learner.get() if self._own is None else self._own
            if self._mailbox.has_unread:
                self._own = self._merged(self._own, number, 0.0, edges)[0]
            self._served = number, self._sample(number), packed(self.space, self._own)
        _, sampled, content = self._served
        return self.speaker.answer(asker, number, lambda _: (content, None)) if asker in sampled else None

    def state(self, number: int) -> State:
        """Returns what the next move depends on, apart from the mailbox, the sender and the generative model."""
        return {
            "own": None if self._own is None else self._own.copy(),
            "network": None if self.network is None else self.network.state(),
            "method": self._method.state(self._name, number),
            "sent_to": [name in self._sent_to for name in self.speaker.listeners],
        }

    def load(self, state: State, number: int) -> None:
        """Restores a result of `state()`."""
        self._own = None if state["own"] is None else np.array(state["own"], self._learner.dtype)
        if self.network is not None:
            self.network.load(state["network"])
        self._method.load(state["method"], self._name, number)
        self._sent_to = tuple(n for n, sent in zip(self.speaker.listeners, state["sent_to"], strict=False) if sent)
        self._training = self._served = None

    def _merged(
        self, own: Vector, number: int, self_weight: float, edges: Mapping[Hashable, Edge]
    ) -> tuple[Vector, str | None]:
        """Calls the method on the new messages. Returns its result, or `own` and a reason if the result is invalid."""
        new = {sender: message.batch for sender, message in self._mailbox.take_unread().items()}
        weights = {sender: edges[sender].alpha for sender in new}
        if (len(new) < len(edges) or not new) and not self.serves:
            self_weight = max(self_weight, 1 - sum(weights.values()))
        received = {sender: parameters_in(batch) for sender, batch in new.items()}
        numbers = {sender: number_in(batch) for sender, batch in new.items() if self._addresses}
        rng = keyed_stream(*self._place, PURPOSES.index("weights"), number)
        own.flags.writeable = False
        context = ExchangeContext(self._name, number, own, self_weight, received, weights, numbers, rng)
        with np.errstate(over="ignore", invalid="ignore"):  # An attacker's values may overflow, which `fault` detects.
            result = np.asarray(self._method.call(self._name, number, context))
            if result.shape != own.shape or result.dtype.kind not in "fiu":
                cause = f"it returned {result.dtype} of the shape {list(result.shape)}, expected {own.size} numbers"
                raise self._method.error(self._name, number, cause)
            merged = result.astype(own.dtype)
        fault = self._learner.fault(merged)
        if fault == "finite" and all(np.abs(values).max() < _HUGE for values in (own, *received.values())):
            raise self._method.error(self._name, number, "it returned NaN or an infinity, expected finite parameters")
        return (own, fault) if fault else (merged, None)

    @property
    def _exposed(self) -> bool:
        """Whether the player may have merged an attacker's parameters."""
        return self._plan.attacked and self._own is not None

    @contextmanager
    def _naming_attacks(self) -> Iterator[None]:
        """Adds to the error of a model that an attack may have caused it."""
        try:
            yield
        except ModelError as error:
            if not self._exposed:
                raise
            advice = "the game has Byzantine players, whose attack may have ruined the merged parameters"
            raise ModelError(error.player, error.move, f"{error.cause}; {advice}") from error

    def _report_divergence(self, number: int) -> None:
        """Raises `ModelError`, or only warns if an attack may be the cause, whose damage the run is to measure."""
        if not self._exposed and self._spec.conduct is None:
            cause = "its parameters hold NaN or an infinity after local training; lower the learning rate"
            raise ModelError(str(self._name), number, cause)
        warn_caller(
            "local training gave NaN or an infinity in a game with Byzantine players, and such updates are discarded; "
            "the cause is the attack, or a learning rate that is too high",
            UserWarning,
        )

    def _receivers(self, number: int) -> tuple[Hashable, ...]:
        receivers = self.speaker.receivers(number)
        if isinstance(self._method.owner, PushSum):
            return tuple(one for one in receivers if one not in self.offline)
        return receivers

    def _fine_tuned(self, merged: Vector, trained: Vector) -> Vector:
        """Returns the parameters that the player uses until its next move."""
        share, spec = self._plan.settings.fine_tune, self._spec
        if share != "auto":
            return merged + share * (trained - merged) if share else merged
        assert spec.family is not None  # `require_exchange` has checked it.
        return mixed_with_own_rows(spec.family, merged, spec.parts[0], spec.smoothing) if spec.parts else merged

    def _audiences(
        self, number: int, trained: Vector, receivers: tuple[Hashable, ...]
    ) -> list[tuple[tuple[Hashable, ...], Generate]]:
        """Returns groups of receivers, each with the function that returns the content of their message."""
        if not self._addresses:
            return [(receivers, partial(self._content, trained, 0.0))] if receivers else []
        try:
            contents = self._method.owner.send(trained, receivers)
            for one in receivers:
                packed(self.space, *contents[one])
        except Exception as error:
            cause = f"its method send failed: {describe_exception(error)}"
            raise self._method.error(self._name, number, cause) from error
        return [((one,), partial(self._content, *contents[one])) for one in receivers]

    def _content(self, parameters: Vector, number: float, rows: int) -> tuple[Batch, None]:
        return packed(self.space, parameters, number, rows), None

    def _sample(self, number: int) -> frozenset[Hashable]:
        """Returns the clients of the round after move `number`, which are sampled without replacement."""
        players, rng = self._plan.players, keyed_stream(*self._place, PURPOSES.index("gossip"), number)
        count = max(1, round(getattr(self._method.owner, "fraction", 1.0) * len(players)))
        return frozenset(players[k] for k in rng.permutation(len(players))[:count])

    def _reveal(self, number: int) -> None:
        """Generates rows from the parameters that the last move sent, for everybody who could have seen these."""
        self._revealed = ()
        if not (self.audited and self._sent_to and self._own is not None and self.network is None):
            return
        learner, shown = self._learner, self._learner.get()
        learner.set(self._own)
        rows = Request(self._name, number, learner.model, "generate", self._spec.samples, self._streams["generate"])
        message = Message.of(rows.answer(), sender=self._name, sequence=number)
        learner.set(shown)
        observers = self._plan.players if self._is_client else self._sent_to  # The global model reaches everybody.
        self._revealed = tuple((one, message) for one in observers if one != self._name)


def _network(spec: PlayerSpec, common: SharedNetwork, seed: int) -> Any:
    """Builds a player's personal network, with the initial weights that all players have."""
    seed = int(keyed_stream(seed, 0, PURPOSES.index("personal")).integers(2**31))
    network, own = common.build(seed), SharedNetwork.of(spec) or common
    if own.personal.kind is common.personal.kind and own.personal.options == common.personal.options:
        return network
    built = own.build(seed)
    built.start_like(network)
    return built


def _set_scaling(network: Any, plan: ExchangePlan, sources: Sequence[Source]) -> None:
    if plan.moments is not None:
        network.fix_scaling(plan.moments)
    elif labelled := network.inputs.labelled(sources):
        network.inputs.fit_scaling(labelled)


def _poisoned(rows: Batch, attack: Poisoner, rng: np.random.Generator) -> Batch:
    heard: Sequence[Batch] = ()
    return attack(Occasion(lambda _: rows, len(rows), rows.space, 0, 0, heard, None, rng)).batch
