"""Leads from the settings of a player to the parts that implement them.

    setting                   builder           part
    awaits, release           labelling_of      the labels of private rows that have none
    release, privacy          release_of        what the model sees of the private rows
    family, model, commons    model_of          the generative model
    sender                    passing_on_of     the messages, if they are not generated
    release                   withholding_of    the removal of copies from the messages
    exchange                  exchanger_of      what a move does with the model and the messages
    gossip, personal          mailbox_of        the store of received messages
    rule, defence             weighting_of      the choice of the weights in each move
    metrics                   metrics_of        the user's metrics
    personal                  trainers_of       further training after each move

The players and engines reach optional features only through this module. A builder imports a feature when a setting
asks for it, so a process loads only what its players use.
"""

from collections.abc import Callable, Hashable
from functools import partial
from typing import TYPE_CHECKING, Any, Protocol, cast

from ..games import Game, GameError, PlayerSpec
from ..games.adversaries import Flooder
from ..games.checks.personal_scope import has_personal
from ..games.model_traits import ModelFactory, ReleaseKind, tags_of
from ..games.personal import is_continual
from ..games.player_spec import MAX_ROWS
from .exchange.interface import Exchanger, Participant
from .exchange.plan import ExchangePlan
from .exchange.rows.best_response import BestResponse
from .mailbox import Mailbox
from .models.exponential_family import ExponentialFamilyModel
from .models.protocol import GenerativeModel, State, accountant_of
from .models.seeding import is_built_in, seed_of, seeded_result
from .plugins import Plugin
from .releases.stage import Measurement, Release
from .streams import PURPOSES, stream
from .weighting.rules import Weighting

if TYPE_CHECKING:
    from .releases.labelling import Labelling
    from .sending.passing_on import PassingOn
    from .sending.withholding import Withholding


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


def labelling_of(spec: PlayerSpec) -> Labelling | None:
    """Returns the stage that labels the arrays of a player without labels before it protects them, or None.

    The inferred label of a row depends on all other rows, which no privacy budget covers. A generator that does not
    start anew would remember the stand-ins of the unlabelled rows too.
    """
    if spec.label not in spec.awaits or spec.release_kind != "protected" or spec.traits is None:
        return None
    if not spec.parts or spec.stream is not None or spec.exchange is not None:
        return None
    from .releases.arrays.labels import inferred_labels
    from .releases.choice import modality_of
    from .releases.labelling import Labelling

    if modality_of(spec) != "arrays" or not tags_of(spec.traits.model_class).anew:
        return None
    return Labelling(spec.variables, spec.label, spec.parts, inferred_labels)


def release_of(spec: PlayerSpec, key: tuple[int, int]) -> Release:
    """Returns the release of a player. It leaves the rows as they are for a model that spends a budget itself."""
    if spec.model is None or spec.commons:
        return Release()
    if spec.is_measured:
        from .releases.choice import mechanism_of
        from .releases.secret import kept_release

        assert spec.private is not None
        new_stream = partial(stream, *key, "release")
        return Release(Measurement(mechanism_of(spec), spec.private, spec.parts, new_stream, kept_release(spec)))
    if spec.release_kind == "protected":
        from .releases.choice import protection_of

        return Release(protection_of(spec))
    return Release()


def model_of(spec: PlayerSpec, key: tuple[int, ...] = (0,), release: ReleaseKind | None = None) -> GenerativeModel:
    """Creates a new model from the specification of a player.

    Arguments:
        key: the seed of the initial weights of a user's model.
        release: the rows that the model will learn from, if these are not the player's release.
    """
    if spec.commons:
        from .models.estimators import Commons

        return Commons(spec.variables, spec.family)
    if isinstance(spec.model, ModelFactory):
        make: Callable[[], GenerativeModel] = spec.model
        if tags_of(spec.model.source).options_by_release:
            make = partial(spec.model, release or spec.release_kind)
        # With a budget of its own, a constructor may take the seed of its noise from the global generators.
        spends_budget = spec.private is not None and not spec.is_measured
        is_seeded = not (is_built_in(spec.model.source) or spends_budget)
        model = seeded_result(seed_of(*key), make) if is_seeded else make()
        if accountant_of(model) is None:
            return model
        from .releases.secret import with_own_release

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


def passing_on_of(player: Participant) -> PassingOn | None:
    """Returns the sender of a player that passes rows on, and None for one that generates its messages."""
    spec = player.spec
    if not spec.passes_on:
        return None
    from .models.trees.table import Table
    from .releases.choice import modality_of
    from .releases.generated import generated_rows
    from .sending.passing_on import PassingOn

    own_share = player.release
    if not own_share.replaces_rows:
        new_model = partial(model_of, spec, player.key)
        new_stream = partial(stream, *player.key, "release")
        own_share = Release(partial(generated_rows, player.name, new_model, new_stream, spec.samples))
    model = player.model_as_is
    has_rules = any(variable.rules for variable in model.space)
    mend = Table(model.space).rows_within_rules if has_rules else None
    keeps_means = spec.is_measured and modality_of(spec) == "arrays"
    return PassingOn(player.name, model, spec, player.release, own_share, mend=mend, keeps_means=keeps_means)


def withholding_of(player: Participant) -> Withholding | None:
    """Returns the part that keeps copies of private rows out of the messages, or None if there may be copies.

    Under a budget, no message may depend on a further access to the private rows. An exponential family keeps its
    exact distribution, which theory predicts.
    """
    spec = player.spec
    model = player.model_as_is
    if isinstance(model, ExponentialFamilyModel) or not player.data or player.accountant is not None:
        return None
    if spec.release_kind in ("public", "budget"):
        return None
    from .sending.withholding import Withholding

    label = getattr(model, "label", None)
    return Withholding(model.space, player.data, label if isinstance(label, str) else spec.label, player.mailbox.count)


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


def rows_needed_by_releases(game: Game) -> dict[Hashable, int]:
    """Returns `Mechanism.rows_needed` for each player whose release spends its privacy budget."""
    measured = {player: spec for player, spec in game.specs.items() if spec.is_measured}
    if not measured:
        return {}
    from .releases.choice import mechanism_of

    return {player: mechanism_of(spec).rows_needed for player, spec in measured.items()}


def require_releases(game: Game) -> None:
    """Builds the mechanisms of all budgets, which raise `PrivacyError` or report the settings that they ignore."""
    if any(spec.is_measured for spec in game.specs.values()):
        from .releases.choice import require_mechanisms

        require_mechanisms(game.specs)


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
    require_releases(game)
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
