"""Leads from the settings of a player to the parts that implement them.

    setting                   builder           part
    family, model, commons    model_of          the generative model
    exchange                  exchanger_of      what a move does with the model and the messages
    gossip, personal          mailbox_of        the store of received messages
    rule, defence             weighting_of      the choice of the weights in each move
    metrics                   metrics_of        the user's metrics
    personal                  trainers_of       further training after each move

The players and engines reach optional features only through this module. A builder imports a feature when a setting
asks for it, so a process loads only what its players use.
"""

from typing import Any, Protocol, cast

from ..games import Game, GameError, PlayerSpec
from ..games.adversaries import Flooder
from ..games.checks.personal_scope import has_personal
from ..games.personal import is_continual
from ..games.player_spec import MAX_ROWS
from .exchange.interface import Exchanger, Participant
from .exchange.plan import ExchangePlan
from .exchange.rows.best_response import BestResponse
from .mailbox import Mailbox
from .models.exponential_family import ExponentialFamilyModel
from .models.protocol import GenerativeModel, State
from .models.seeding import is_built_in, seed_of, seeded_result
from .plugins import Plugin
from .releases import with_own_release
from .streams import PURPOSES
from .weighting.rules import Weighting


class Part(Protocol):
    """An optional part of a player, which is saved with it."""

    def state(self) -> State:
        """Returns everything that the next move depends on."""

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""


class Trainer(Part, Protocol):
    """A part that trains a network of its own after each move. It only reads the player.

    Attributes:
        timed_examples: the number of examples by which its training lengthens a move in simulated time.
    """

    timed_examples: int

    def learn(self, player: Participant) -> None:
        """Trains on the rows that the player holds after a move."""


def model_of(spec: PlayerSpec, key: tuple[int, ...] = (0,)) -> GenerativeModel:
    """Creates a new model from the specification of a player. `key` seeds the initial weights of a user's model."""
    if spec.commons:
        from .models.estimators import Commons

        return Commons(spec.variables, spec.family)
    if spec.model is not None:
        is_ours = is_built_in(getattr(spec.model, "source", spec.model))
        # With a budget, a constructor may take the seed of its noise from the global generators.
        model = spec.model() if is_ours or spec.private else seeded_result(seed_of(*key), spec.model)
        return with_own_release(model, spec)
    assert spec.family is not None  # PlayerSpec has one of the two
    return ExponentialFamilyModel(
        spec.family,
        smoothing=spec.smoothing,
        step=spec.step,
        mean=spec.initial_mean(),
        own=None if spec.private is None else spec.private_mean(),
        privacy=spec.private,
    )


def exchanger_of(player: Participant, plan: ExchangePlan | None) -> Exchanger:
    """Returns the role that a player takes in a baseline, or in the game if `plan` is None."""
    if plan is None:
        return BestResponse(player)
    if plan.settings.forwards:
        from .exchange.forwarding.forwarder import Forwarder

        return Forwarder(player, plan)
    from .exchange.parameters.federated import Client, Server
    from .exchange.parameters.peer import Peer

    if plan.server is None:
        return Peer(player, plan)
    if player.name == plan.server:
        return Server(player, plan)
    return Client(player, plan)


def mailbox_of(player: Participant, plan: ExchangePlan | None) -> Mailbox:
    """Returns an empty mailbox. In the game, it retains used messages for a personal model that learns from scratch."""
    retains = player.spec.personal is not None and plan is None
    return Mailbox((), player.spec.gossip.keeps, (*player.key, PURPOSES.index("memory")), retains=retains)


def weighting_of(player: Participant, given: Weighting | None) -> Weighting | None:
    """Returns `given` as a weighting, or else that of the player's `rule` or `defence`, or None for fixed weights."""
    if given is None and player.spec.weighting is None:
        return None
    from .weighting import building

    return building.weighting_of(player, given)


def metrics_of(player: Participant) -> dict[str, Plugin]:
    """Returns the player's own copy of each of the user's metrics, by name."""
    return {key: Plugin("player metric", cast("Any", metric)) for key, metric in player.spec.metrics.items()}


def trainers_of(player: Participant) -> dict[str, Trainer]:
    """Returns the parts that train after each move, by the keys under which they are saved."""
    is_trained_by_exchange = player.exchanger.network is not None
    if not is_continual(player.spec.personal) or is_trained_by_exchange:
        return {}
    from .personal.continual import ContinualTraining

    return {"personal": ContinualTraining(player)}


def require_parts(game: Game) -> None:
    """Checks before play that the messages, the personal models and the exchange of a game can work.

    Raises:
        GameError: the messages of a player have more rows than receivers accept.
        GameError, ExchangeError, PrivacyError: see `require_personal` and `require_exchange`.
    """
    for player, spec in game.specs.items():
        rows = spec.samples * (spec.conduct.rows if isinstance(spec.conduct, Flooder) else 1)
        if rows > MAX_ROWS:
            raise GameError(
                f"the messages of player {player} have {rows:,} rows, expected at most {MAX_ROWS:,}; lower its "
                "`samples`, or the `rows` of its attack"
            )
    if has_personal(game):
        from .personal.building import require_personal

        require_personal(game)
    if game.exchange is not None:
        from .exchange.requirements import require_exchange

        require_exchange(game)


def unused_settings(game: Game) -> dict[str, str]:
    """Returns the reason for each setting that the exchange of a game leaves without effect, by its key."""
    from .exchange.unused_settings import unused_in_exchange

    return unused_in_exchange(game)
