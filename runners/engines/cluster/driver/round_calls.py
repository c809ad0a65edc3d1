"""The calls with which the driver makes the actors play synchronous rounds."""

import time
from collections.abc import Callable, Mapping
from typing import Any, final

from .....agents.actors.plan import Report
from .....agents.actors.round_loop import RoundProgress
from .....agents.actors.routing import choose_relays
from ..errors import StallError, named
from .layout import Layout

_BATCH_S = 2.0
"""The intended duration in seconds of a batch of rounds, for up to `_BATCH_PROCESSES` processes."""

_BATCH_PROCESSES = 100

_REPLY_AFTER = 2.0
"""The time after which an unfinished actor replies with its progress, as a multiple of a batch's intended duration."""


@final
class RoundCalls:
    """Links the actors to each other, and waits while they play. The driver never handles their packets.

    Arguments:
        call: the function that calls a method on all actors; see `FailurePolicy.call`.
    """

    def __init__(self, layout: Layout, call: Callable[..., dict[int, Any]]) -> None:
        self._layout = layout
        self._call = call
        self._patience = layout.deployment.patience
        self._listening = layout.listening if layout.synchronous else []
        self._epoch = 0  # increases whenever the actors are linked
        self._linked_graph: int | None = None
        self._peers: dict[int, set[int]] = {}

    def play(self, graph_index: int, done: int, until: int, *, report: bool) -> dict[int, Report]:
        """Plays rounds `done` + 1 to `until` on one graph. Returns the actors' reports if `report` is set.

        Raises:
            StallError: a model hangs, or the packets of an actor do not arrive.
            Rollback, ModelError, PlayerLostError: see `FailurePolicy.call`.
        """
        if graph_index != self._linked_graph:
            self._link(graph_index, done)
        seconds = _REPLY_AFTER * batch_seconds(len(self._peers))
        steps = 0
        advanced_at = time.monotonic()
        while True:
            # Actors that have finished are called too, because one may die before its last packet has arrived.
            progress: dict[int, RoundProgress] = self._call(
                "play_until",
                self._epoch,
                until,
                seconds,
                report,
                patience=self._patience + seconds,
                move_limit=self._patience,
            )
            if all(one.finished for one in progress.values()):
                return {index: one.report for index, one in progress.items() if one.report is not None}
            if (total := sum(one.step for one in progress.values())) > steps:
                steps = total
                advanced_at = time.monotonic()
            elif time.monotonic() - advanced_at > self._patience:
                self._require_packets(progress)

    def forget_links(self) -> None:
        """Records that the actors must be linked again, as after a rollback."""
        self._linked_graph = None
        self._peers = {}

    def _link(self, graph_index: int, done: int) -> None:
        peers = self._peers_in(graph_index)
        if peers != self._peers:
            self._epoch += 1
            relays = choose_relays(peers)
            self._call("link", each=lambda index: (self._epoch, done, sorted(peers[index]), relays))
            self._peers = peers
        self._linked_graph = graph_index

    def _peers_in(self, graph_index: int) -> dict[int, set[int]]:
        """Returns, for each running actor, the running actors that it may send to or receive from."""
        peers: dict[int, set[int]] = {index: set() for index in self._layout.living(graph_index)}
        for sender in peers:
            for receiver in peers.keys() & self._listening[graph_index][sender]:
                peers[sender].add(receiver)
                peers[receiver].add(sender)
        return peers

    def _require_packets(self, progress: Mapping[int, RoundProgress]) -> None:
        """Raises StallError if an actor lacks a packet whose sender is not itself waiting at an earlier step."""
        for receiver, own in progress.items():
            if senders := [sender for sender in own.missing if progress[sender].step >= own.step]:
                raise StallError(
                    f"the messages of {named(self._layout.players_of(*senders))} did not reach "
                    f"{named(self._layout.players_of(receiver))} for {self._patience:g} s; let all nodes reach each "
                    "other on the ports that Ray uses, see docs/explanation/limits.md#securing-a-cluster"
                )


def batch_seconds(processes: int) -> float:
    """Returns the intended duration of the rounds of one call. A stop request waits for their end.

    It grows with the processes, so that calling all of them remains a small part of it.
    """
    return _BATCH_S * max(1.0, processes / _BATCH_PROCESSES)
