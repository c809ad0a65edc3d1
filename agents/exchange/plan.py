"""What all players of a game must agree on in order to exchange parameters."""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from ...games import Game, Gossip, PlayerSpec, Space
from ...games.checks.personal_scope import personal_variables
from ...games.exchange.moments import Extent, LabelledRows, Moments, pooled_extents, pooled_moments
from ...games.exchange.settings import SERVER, Exchange, ExchangeError
from ...games.personal import Personal, standardises_arrays


class SharedNetwork(NamedTuple):
    """The specification of a personal network, with its variables and its class variable."""

    personal: Personal
    space: Space
    label: str | None

    @staticmethod
    def of(spec: PlayerSpec) -> SharedNetwork | None:
        """Returns the personal model of a player, or None if it has none or one of the kind `same`.

        The parameters of a personal model of the kind `same` are not exchanged. Those of the generator are.
        """
        if spec.personal is None or spec.personal.like_generator:
            return None
        return SharedNetwork(spec.personal, *personal_variables(spec))


@dataclass(frozen=True, eq=False)
class ExchangePlan:
    """The exchange of parameters in one game.

    Arguments:
        settings: the method and the local training.
        network: the first personal model of the game, or None if the players train their generative models. It provides
            the initial weights, and players without a personal model train it too.
        players: all players, in the order of the graph, if there is a server.
        server: the name of the server, or None.
        attacked: whether any player is Byzantine.
        rows: the number of rows on which each player trains, by which a server weights it; see `with_statistics`.
        moments: the moments of the labelled rows of all players, by which a network standardises a table. If they are
            None, each player starts from its own scaling, which is then merged like a parameter.
        extents: the extents of the rows of all players, by which their generators scale them; see `SharesScale`.
    """

    settings: Exchange
    network: SharedNetwork | None
    players: tuple[Hashable, ...] = ()
    server: str | None = None
    attacked: bool = False
    rows: Mapping[Hashable, int] = field(default_factory=dict)
    moments: Mapping[str, Moments] | None = None
    extents: Mapping[str, Extent] | None = None

    @staticmethod
    def of(specs: Mapping[Hashable, PlayerSpec]) -> ExchangePlan | None:
        """Returns the plan of the players with these specifications, or None if they exchange rows."""
        settings = next(iter(specs.values())).exchange
        if settings is None:
            return None
        if settings.forwards:
            return ExchangePlan(settings, None)
        network = next(filter(None, map(SharedNetwork.of, specs.values())), None)
        attacked = any(spec.conduct is not None for spec in specs.values())
        if not settings.has_server:
            return ExchangePlan(settings, network, attacked=attacked)
        server = SERVER
        while server in specs:
            server += "'"
        return ExchangePlan(settings, network, tuple(specs), server, attacked)

    def with_statistics(self, specs: Mapping[Hashable, PlayerSpec]) -> ExchangePlan:
        """Returns the plan with the `rows` and the scale of all players. A network trains only on labelled rows."""
        plan = replace(self, rows={player: spec.rows for player, spec in specs.items()})
        if self.network is None:
            return plan if self.settings.forwards else replace(plan, extents=_extents(specs))
        summaries = {}
        for player, spec in specs.items():
            summary = _labelled_rows(spec, SharedNetwork.of(spec) or self.network)
            if summary is None:
                raise ExchangeError(
                    f"the summary of player {player} does not describe its labelled rows, by which a network is "
                    "weighted and scaled; set the player's `exchange` and `label` before calling without_rows"
                )
            summaries[player] = summary
        rows = {player: summary.rows for player, summary in summaries.items()}
        return replace(self, rows=rows, moments=pooled_moments(list(summaries.values())))


def plan_of(game: Game) -> ExchangePlan | None:
    """Returns the plan of a game's exchange of parameters, or None if its players exchange rows."""
    return None if game.exchange is None else ExchangePlan.of({player: game.specs[player] for player in game.graph})


def server_of(game: Game) -> str | None:
    """Returns the name of the server that an engine adds to the players of a game, or None."""
    plan = plan_of(game)
    return None if plan is None else plan.server


def _extents(specs: Mapping[Hashable, PlayerSpec]) -> dict[str, Extent] | None:
    """Returns the extents of the rows of all players, or None if their generators need no common scale."""
    if not any(spec.traits and hasattr(spec.traits.model_class, "use_common_scale") for spec in specs.values()):
        return None
    if any(spec.summary is not None for spec in specs.values()):
        raise ExchangeError(
            "modules that average their parameters need one scale, which is measured on the rows of all players; set "
            "data.where=driver"
        )
    return pooled_extents([part for spec in specs.values() for part in spec.parts])


def _labelled_rows(spec: PlayerSpec, network: SharedNetwork) -> LabelledRows | None:
    """Summarises the rows on which a player trains a network. Returns None if it has only a summary that lacks this."""
    if spec.summary is None:
        standardise = standardises_arrays(network.personal)
        return LabelledRows.of(spec.parts, list(network.space), str(network.label), standardise=standardise)
    labelled = spec.summary.labelled
    if labelled is not None and labelled.label == network.label:
        return labelled
    if not any(str(network.label) in space for space in spec.summary.variables):
        return LabelledRows(str(network.label), 0, {})
    return None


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
