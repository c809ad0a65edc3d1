"""Chooses the exchanger of a player."""

from dataclasses import replace

from ...games import Gossip, PlayerSpec
from .forwarding.forwarder import Forwarder
from .interface import Exchanger, Participant
from .parameters.federated import Client, Server
from .parameters.peer import Peer
from .plan import ExchangePlan
from .rows.best_response import BestResponse


def exchanger_of(player: Participant, plan: ExchangePlan | None) -> Exchanger:
    """Returns the part that a player takes in a baseline, or in the game if `plan` is None."""
    if plan is None:
        return BestResponse(player)
    if plan.settings.forwards:
        return Forwarder(player, plan)
    if plan.server is None:
        return Peer(player, plan)
    if player.name == plan.server:
        return Server(player, plan)
    return Client(player, plan)


def exchanging_spec(spec: PlayerSpec, plan: ExchangePlan | None) -> PlayerSpec:
    """Returns a player's specification without the settings that do not apply to its exchange method."""
    if plan is None:
        return spec
    settings = plan.settings
    gossip = Gossip()
    if plan.server is None and not settings.is_plain:
        fan_out = spec.gossip.fan_out or getattr(settings.loaded, "fan_out", None)
        gossip = Gossip(fan_out=fan_out, order=spec.gossip.order)
    if settings.forwards:
        gossip = replace(gossip, encoding=spec.gossip.encoding)
    return replace(spec, exchange=settings, gossip=gossip, defence=None, verifier=None, rule=None)
