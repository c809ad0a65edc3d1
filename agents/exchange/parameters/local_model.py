"""The model whose parameters a player exchanges, and its training between two messages."""

from collections.abc import Callable
from typing import Any, final

import numpy as np

from ....games import Batch, PlayerSpec
from ....games.exchange.context import Vector
from ....topology._support.ignored import warn_caller
from ...models.protocol import ModelError, Request, own_sources
from ...models.seeding import draw_seed
from ...streams import stream
from ..interface import Participant
from ..plan import ExchangePlan, SharedNetwork
from ..poisoning import training_rows
from .fine_tuning import mixed_with_own_rows
from .learners import Learner, ModelLearner, NetworkLearner


@final
class LocalModel:
    """A player's personal network or, if the game has none, its generator.

    Training begins in the first half of a move and ends in the second, so that several models can train in one batch.
    The model is then set back to the merged parameters. Metrics therefore refer to the model that the method has
    produced, and not to the last local update.

    Attributes:
        training: the parameters at which the running training began, and the function that ends it, or None.
        network: the personal network, or None if the generator is trained.
        learner: the view of the model as one vector of parameters.
    """

    def __init__(self, player: Participant, plan: ExchangePlan) -> None:
        self._plan = plan
        self._exposed = False  # Whether the training may have started from an attacker's parameters.
        self.training: tuple[Vector, Callable[[], Vector]] | None = None
        self.network: Any = None
        self.learner: Learner
        sources = own_sources(training_rows(player), 1.0)
        if plan.extents is not None and hasattr(player.model, "use_common_scale"):
            player.model.use_common_scale(plan.extents)
        if plan.network is None:
            self.learner = ModelLearner(player.model, plan.settings, player.release.applied(sources))
            return
        self.network = _network(player.spec, plan.network, seed=player.key[0])
        labelled = self.network.inputs.labelled(sources)
        if plan.moments is not None:
            self.network.fix_scaling(plan.moments)
        elif labelled:
            self.network.inputs.fit_scaling(labelled)
        self.learner = NetworkLearner(self.network, plan.settings, labelled)

    def begin_training(self, player: Participant, number: int, start: Vector | None, gain: float) -> None:
        """Begins to train from merged parameters, with the learning rate multiplied by `gain`.

        Without a `start`, it trains from the initial parameters. As in the game, a generator is then first fitted to
        its own rows.
        """
        learner = self.learner
        self._exposed = start is not None and self._plan.attacked
        if start is None:
            if self.network is None and learner.sources and not player.ready:
                learner.call_learn(player, number)
            start = learner.get()
        learner.set(start)
        self.training = start, learner.train(player, start, number, gain)

    def finish_training(self, player: Participant, number: int) -> Vector | None:
        """Returns the trained parameters, or None if no training has begun.

        Raises:
            ModelError: the model failed, or training diverged and no attack can have caused it.
        """
        if self.training is None:
            return None
        start, finish = self.training
        self.training = None
        trained = finish()
        if not np.isfinite(trained).all():
            if not self._exposed and player.spec.conduct is None:
                cause = "its parameters hold NaN or an infinity after local training; lower the learning rate"
                raise ModelError(str(player.name), number, cause)
            # The run is to measure the damage of the attack.
            warn_caller(
                "local training gave NaN or an infinity in a game with Byzantine players, and such updates are "
                "discarded; the cause is the attack, or a learning rate that is too high",
                UserWarning,
            )
            trained = start
        self.learner.set(self._fine_tuned(player.spec, start, trained))
        trained.flags.writeable = False
        return trained

    def generate_with(self, player: Participant, parameters: Vector, number: int) -> Batch:
        """Returns the rows of one message, as the generator would generate them with other parameters."""
        current = self.learner.get()
        self.learner.set(parameters)
        rng = player.streams["generate"]
        rows: Batch = Request(player.name, number, player.model, "generate", player.spec.samples, rng).answer()
        self.learner.set(current)
        return rows

    def _fine_tuned(self, spec: PlayerSpec, merged: Vector, trained: Vector) -> Vector:
        """Returns the parameters that the player uses until its next move."""
        share = self._plan.settings.fine_tune
        if share == 0:
            return merged
        if share != "auto":
            return merged + share * (trained - merged)
        if not spec.parts:
            return merged
        assert spec.family is not None  # `require_exchange` has checked it.
        return mixed_with_own_rows(spec.family, merged, spec.parts[0], spec.smoothing)


def _network(spec: PlayerSpec, common: SharedNetwork, seed: int) -> Any:
    """Builds a player's personal network, with the initial weights that all players have."""
    seed = draw_seed(stream(seed, 0, "personal"))
    from ...personal.building import build_personal  # It imports SciPy, which other players do not need.

    network = build_personal(*common, seed=seed)
    own = SharedNetwork.of(spec) or common
    if own.personal.kind is common.personal.kind and own.personal.options == common.personal.options:
        return network
    built: Any = build_personal(*own, seed=seed)
    built.start_like(network)
    return built
