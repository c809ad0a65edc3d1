"""The model whose parameters a player exchanges, and its training between two messages."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, final

import numpy as np

from ....games import Batch, PlayerSpec
from ....games.exchange.context import Vector
from ....topology._support.ignored import warn_caller
from ...deferred_calls import call_model
from ...models.protocol import ModelError, Request, Source, own_sources
from ...models.seeding import draw_seed
from ...streams import PURPOSES, keyed_stream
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
        network: the personal network, or None if the generator is trained.
        learner: the view of the model as one vector of parameters.
    """

    def __init__(self, player: Participant, plan: ExchangePlan) -> None:
        self._name = player.name
        self._spec = player.spec
        self._streams = player.streams
        self._plan = plan
        self._sources = own_sources(training_rows(player), 1.0)
        self._training: tuple[Vector, Callable[[], Vector]] | None = None
        self._exposed = False  # Whether the training may have started from an attacker's parameters.
        self.network: Any = None
        self.learner: Learner
        if plan.network is None:
            self.learner = ModelLearner(player.name, player.model, plan.settings, self._sources)
        else:
            self.network = _network(player.spec, plan.network, seed=player.key[0])
            _set_scaling(self.network, plan, self._sources)
            self.learner = NetworkLearner(player.name, self.network, plan.settings, self._sources)

    def begin_first_training(self, player: Participant, number: int, gain: float) -> None:
        """Begins to train from the initial parameters. As in the game, a generator is first fitted to its own rows."""
        if self.network is None and self._sources and not player.ready:
            rng = self._streams["learn"]
            call_model(Request(self._name, number, self.learner.model, "learn", [*self._sources], rng, player.threads))
        self._exposed = False
        self._begin(number, self.learner.get(), gain, player.threads)

    def begin_training(self, player: Participant, number: int, merged: Vector, gain: float) -> None:
        """Begins to train from merged parameters, with the learning rate multiplied by `gain`."""
        self._exposed = self._plan.attacked
        self._begin(number, merged, gain, player.threads)

    def finish_training(self, number: int) -> Vector | None:
        """Returns the trained parameters, or None if no training has begun.

        Raises:
            ModelError: the model failed, or training diverged and no attack can have caused it.
        """
        if self._training is None:
            return None
        start, finish = self._training
        self._training = None
        with self._naming_attacks():
            trained = finish()
        if not np.isfinite(trained).all():
            self._report_divergence(number)
            trained = start
        self.learner.set(self._fine_tuned(start, trained))
        trained.flags.writeable = False
        return trained

    def cancel_training(self) -> None:
        """Forgets a training that has begun."""
        self._training = None

    def generate_with(self, parameters: Vector, number: int) -> Batch:
        """Returns the rows of one message, as the generator would generate them with other parameters."""
        current = self.learner.get()
        self.learner.set(parameters)
        rng = self._streams["generate"]
        rows: Batch = Request(self._name, number, self.learner.model, "generate", self._spec.samples, rng).answer()
        self.learner.set(current)
        return rows

    def _begin(self, number: int, start: Vector, gain: float, threads: int | None) -> None:
        self.learner.set(start)
        with self._naming_attacks():
            self._training = start, self.learner.train(start, number, gain, self._streams["learn"], threads)

    def _fine_tuned(self, merged: Vector, trained: Vector) -> Vector:
        """Returns the parameters that the player uses until its next move."""
        share = self._plan.settings.fine_tune
        spec = self._spec
        if share == 0:
            return merged
        if share != "auto":
            return merged + share * (trained - merged)
        if not spec.parts:
            return merged
        assert spec.family is not None  # `require_exchange` has checked it.
        return mixed_with_own_rows(spec.family, merged, spec.parts[0], spec.smoothing)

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


def _network(spec: PlayerSpec, common: SharedNetwork, seed: int) -> Any:
    """Builds a player's personal network, with the initial weights that all players have."""
    seed = draw_seed(keyed_stream(seed, 0, PURPOSES.index("personal")))
    from ...personal.building import build_personal  # It imports SciPy, which other players do not need.

    network = build_personal(*common, seed=seed)
    own = SharedNetwork.of(spec) or common
    if own.personal.kind is common.personal.kind and own.personal.options == common.personal.options:
        return network
    built: Any = build_personal(*own, seed=seed)
    built.start_like(network)
    return built


def _set_scaling(network: Any, plan: ExchangePlan, sources: Sequence[Source]) -> None:
    if plan.moments is not None:
        network.fix_scaling(plan.moments)
    elif labelled := network.inputs.labelled(sources):
        network.inputs.fit_scaling(labelled)
