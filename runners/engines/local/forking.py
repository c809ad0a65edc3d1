"""Converts the saved state of a simulation to one that continues on another graph or network, or with other rules.

The players keep their models and their random streams. Moves in progress keep their end, unless the rule for waiting
changes: they then begin again. Messages in transit keep their arrival, unless their edge is gone. Across each new
edge, the receiver requests a message at once, so that its next move has the weights of the new graph.
"""

from collections.abc import Collection, Hashable, Iterator, Mapping
from operator import itemgetter
from typing import Any, NamedTuple

from ....agents import Message, State, blueprints
from ....games import Game, Space
from ....topology._support.values.mappings import without
from ..pause import Timing
from .event_queue import BEGIN, CHANGE, DELIVER, MOVE, REQUEST, SERVE, TRANSMIT
from .simulation import placements_of, world_of
from .transfers import Transfer
from .waiting import GlobalBarrier
from .world import World

type _Senders = Mapping[Hashable, Mapping[Hashable, Space]]
"""The senders of each player in the order of its mailbox, with the variables of their messages."""


class Stage(NamedTuple):
    """The game and the timing before or after a fork."""

    game: Game
    timing: Timing


def forked_state(state: Mapping[str, Any], seed: int, before: Stage, after: Stage) -> dict[str, Any]:
    """Returns the state from which the stage `after` continues a `Simulation.state()` of the stage `before`.

    If the graph of `after` changes during play, its first graph must be the one that applies at the fork.
    """
    old_senders = senders_in(before, seed, state["graph_at"])
    senders = senders_in(after, seed, 0.0)
    old = world_of(before.game, seed, before.timing)
    old.load(state, Message.from_state)
    new = world_of(after.game, seed, after.timing)
    _Handover(old, new, old._unit / new._unit if before.timing.timed else 1.0, senders).carry_out()
    for player, own in senders.items():
        new.request(player, [sender for sender in own if sender != player and sender not in old_senders[player]])

    players = [
        _with_senders(saved, old_senders[name], senders[name])
        for name, saved in zip(senders, state["players"], strict=True)
    ]
    kept = {key: state[key] for key in ("seconds", "heard", "sendings") if key in state}
    return new.state() | kept | {"players": players, "observed_at": new.time, "is_new_branch": True}


def senders_in(stage: Stage, seed: int, graph_at: float) -> _Senders:
    """Returns the current and the former senders of each player and any server, in the graph of the time `graph_at`."""
    graphs = stage.timing.graphs
    if graphs is None:
        return {one.name: _spaces(one.neighbours) for one in blueprints(stage.game, seed)}
    placements = placements_of(stage.game, graphs, seed).at(graphs.number_at(graph_at))
    senders: dict[Hashable, Mapping[Hashable, Space]] = {player: {} for player in stage.game.players}
    for name, placement in placements.items():
        senders[name] = _spaces({**placement.edges.neighbours, **placement.edges.former_neighbours})
    return senders


def _spaces(edges: Mapping[Hashable, Any]) -> dict[Hashable, Space]:
    return {sender: edge.space for sender, edge in edges.items()}


def _with_senders(saved: State, before: Collection[Hashable], after: Collection[Hashable]) -> State:
    """Returns the state of a player whose mailbox has other senders, and whose next move has the new weights."""
    mailbox = dict(saved["mailbox"])
    for key in mailbox.keys() - {"counts"}:
        by_sender = dict(zip(before, mailbox[key], strict=True))
        mailbox[key] = [by_sender.get(sender, -1 if key == "read_up_to" else []) for sender in after]
    state = {**without(saved, "previous_weights"), "mailbox": mailbox}
    state["streams"] = {"rounding": None, **saved["streams"]}  # Only some encodings have this stream.
    return state if list(before) == list(after) else with_new_parts(state, ["guard"])


def with_new_parts(saved: State, parts: Collection[str]) -> State:
    """Returns the state of a player in which some parts start anew; see `Player.load`."""
    return {**saved, "new_parts": sorted({*saved.get("new_parts", ()), *parts})}


class _Handover:
    """Moves the clock, the pending events and the presence of the players from one `World` to a new one.

    Arguments:
        scale: the old mean compute time, divided by the new one.
    """

    def __init__(self, old: World, new: World, scale: float, senders: _Senders) -> None:
        self._old = old
        self._new = new
        self._scale = scale
        self._senders = senders
        self._now = old.time * scale
        if old._waiting is None or new._waiting is None:
            self._keeps_rule = old._waiting is new._waiting
        else:
            has_same_times = scale == 1 and old._waiting._deadline == new._waiting._deadline
            self._keeps_rule = type(old._waiting) is type(new._waiting) and has_same_times

    def carry_out(self) -> None:
        """Fills the new world."""
        old = self._old
        new = self._new
        new._queue.reset(self._now)
        new.progress = old.progress
        new._lead = old.progress - self._now
        new.counts.update(old.counts)
        new._opened = old._opened
        new._epoch = old._epoch
        new._turn = old._turn
        for player in new._order:
            new._pace(player).bit_generator.state = old._pace(player).bit_generator.state
            new._wire(player).bit_generator.state = old._wire(player).bit_generator.state
        for key, duration in new._instances.items():
            if key in old._instances:
                duration.plugin.load(old._instances[key].plugin.state("any", 0), "any", 0)
        self._carry_rule()
        self._carry_transport()
        self._carry_events()
        self._carry_failures()

    def _carry_rule(self) -> None:
        """Continues the rule for waiting, or begins the new one with a round that ends at the fork."""
        old = self._old._waiting
        new = self._new._waiting
        held = [] if old is None else [one for transfers in old._held.values() for one in transfers]
        if new is not None and old is not None and self._keeps_rule:
            new.load(old.state() | {"held": []}, list(self._new._order), Message.from_state)
            new._wake(*self._new._order)  # They may have waited for neighbours that they no longer have.
        elif new is not None:
            new.completed = int(self._new.progress) if new.has_rounds else 0
            new.round_of = dict.fromkeys(new.round_of, new.completed)
            if isinstance(new, GlobalBarrier):
                new.round = new.awaited = new.completed
            new.open()
        for transfer in filter(self._has_edge, held):
            if new is not None and self._keeps_rule:
                new.hold(transfer)
            else:
                self._carry_transfer(self._now, DELIVER, transfer)
        for asker, asked in (self._old._postponed or {}).items():
            self._new.request(asker, [one for one in asked if one in self._senders[asker]])

    def _carry_transport(self) -> None:
        """Continues the transmissions on uplinks and downlinks, or begins them again if their bandwidths change."""
        old = self._old
        new = self._new
        bandwidths = [(world._network.uplink, world._network.downlink) for world in (old, new)]
        self._keeps_links = bandwidths[0] == bandwidths[1] and self._keeps_rule and self._scale == 1
        saved = old._transport.state()
        saved["last_arrival"] = [[a, b, at * self._scale] for a, b, at in saved["last_arrival"]]
        if not self._keeps_links:
            saved["shared"] = {"links": [], "connections": []}
        new._transport.load(saved | {"cut": []}, Message.from_state)
        for transfer in self._transmitting():
            if self._keeps_links and not self._has_edge(transfer):
                new._transport.cut.add((transfer.sender, transfer.receiver))
            elif not self._keeps_links:
                self._settle(transfer.receiver, transfer)
                if self._has_edge(transfer):
                    new._transport.send([self._in_this_round(transfer)])

    def _transmitting(self) -> Iterator[Transfer]:
        if (shared := self._old._transport._shared) is not None:
            for connection in shared._connections.values():
                yield from connection.transfers

    def _carry_events(self) -> None:
        """Keeps the arrivals, and the moves in progress unless the rule for waiting changes."""
        old = self._old
        new = self._new
        for at, what, event in old._queue:
            if what in (REQUEST, DELIVER, SERVE) and old._instant:
                event = Transfer(event[0], event[1], event[2] if what == DELIVER else None)
            if what == SERVE:
                new.request(event.sender, [event.receiver])
            elif what in (REQUEST, DELIVER):
                self._carry_transfer(at * self._scale, what, event)
            elif self._keeps_links if what == TRANSMIT else self._keeps_rule and what in (MOVE, BEGIN):
                new._queue.at(at * self._scale, what).append(event)

    def _carry_transfer(self, at: float, what: int, transfer: Transfer) -> None:
        new = self._new
        waiter = transfer.sender if what == REQUEST else transfer.receiver
        peer = transfer.receiver if what == REQUEST else transfer.sender
        if peer not in self._senders[waiter] or (transfer.lost and not self._keeps_rule):
            new.counts["missed"] += not transfer.lost
            self._settle(waiter, transfer)
        elif new._instant:
            fields = (transfer.message, 0) if what == DELIVER else ()
            new._queue.at(at, what).append((transfer.sender, transfer.receiver, *fields))
        else:
            new._queue.at(at, what).append(self._in_this_round(transfer))
            if new._waiting is not None and not self._keeps_rule:
                new._waiting.expect(waiter, transfer.round)

    def _has_edge(self, message: Transfer) -> bool:
        return message.sender in self._senders[message.receiver]

    def _in_this_round(self, transfer: Transfer) -> Transfer:
        if not self._keeps_rule and self._new._waiting is not None:
            transfer.round = self._new._waiting.completed
        return transfer

    def _settle(self, waiter: Hashable, transfer: Transfer) -> None:
        """Stops a rule that continues from waiting for a transfer."""
        if self._keeps_rule and self._new._waiting is not None:
            self._new._waiting.settle(waiter, transfer.round)

    def _carry_failures(self) -> None:
        """Decides who is offline under the new network, and starts the players that have no move in progress."""
        old = self._old
        new = self._new
        changes = {event: at * self._scale for at, what, event in old._queue if what == CHANGE}
        self._carry_churn(changes)
        for at, player, what in sorted(new._network.events, key=itemgetter(0)):
            if player not in new._order:
                continue
            if at / new._unit > self._now:
                new._queue.at(at / new._unit, CHANGE).append(("event", player, what))
            elif what in ("down", "leave"):
                new._away.setdefault(player, set()).add("event" if what == "down" else "gone")
            else:
                new._away.get(player, set()).discard("event" if what == "up" else "absent")
        for player in new._order:
            is_playing = self._keeps_rule and player not in old._away and ("come", player) not in changes
            if reasons := new._away.get(player):
                if is_playing:
                    new._go(player, min(reasons))
                continue
            new._away.pop(player, None)
            if not is_playing:
                new._queue.at(self._now, CHANGE).append(("come", player))

    def _carry_churn(self, changes: Mapping[Any, float]) -> None:
        """Continues each random process of failures whose settings are unchanged. The others begin with an uptime."""
        old = self._old
        new = self._new
        if (churn := new._network.churn) is not None:
            for player in without(new._order, new._server):
                if churn != old._network.churn:
                    new._flip_later(churn.up, "churn", player)
                    continue
                new._queue.at(changes["churn", player], CHANGE).append(("churn", player))
                if "churn" in old._away.get(player, ()):
                    new._away.setdefault(player, set()).add("churn")
        if (churn := new._network.link_churn) is not None:
            for edge in new._edges:
                if churn != old._network.link_churn or ("link", *edge) not in changes:
                    new._flip_later(churn.up, "link", *edge)
                    continue
                new._queue.at(changes["link", *edge], CHANGE).append(("link", *edge))
                if edge in old._transport.cut:
                    new._transport.cut.add(edge)
