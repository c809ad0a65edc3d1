"""A personal network that learns in every move of its player."""

from functools import partial
from typing import cast, final

import numpy as np

from ...games.specs.task import has_timed_training
from ...topology._support.phrases import error_text
from ..activity import note_activity
from ..deferred_calls import flush
from ..exchange.interface import Participant, training_of
from ..models.neural.classification.averaged_network import AveragedNetwork
from ..models.neural.classification.predictor import TorchPredictor
from ..models.protocol import Source, State, own_sources
from ..models.seeding import draw_seed
from ..streams import stream
from .building import personal_model_of
from .image_check import nearest_classes
from .rows import needs_private_rows, prepared, with_own_rows
from .sources import weighted_sources


@final
class ContinualTraining:
    """Trains a player's personal network for a few steps after each move, on the rows that the player then holds.

    It stores no rows, and only reads the player. A failure ends the training, but not the game, whose messages would
    otherwise depend on the exact private rows. The state is four times the size of the network, and is saved in
    checkpoints. Standardised inputs use the means and scales of the latest move.

    Attributes:
        examples: the number of examples that one move trains on.
        timed_examples: those of them that lengthen a move in simulated time.
    """

    def __init__(self, player: Participant) -> None:
        self._spec = player.spec
        self._stream = partial(stream, *player.key, "personal")
        self._network = AveragedNetwork(self._untrained())
        self._has_seen_two_classes = False
        self._kept_private_images = False
        self._failure: str | None = None
        self.examples = self._network.learner.examples
        self.timed_examples = self.examples if has_timed_training(player.spec) else 0

    def learn(self, player: Participant) -> None:
        """Takes the steps of the move that the player has just made, if it holds any labelled rows.

        Raises:
            ModelError: a deferred call of a generator failed.
        """
        flush(player.model_as_is)  # It is unconditional, because the batching of generators affects their rounding.
        if self._failure is not None:
            return
        rng = self._stream(player.moves)
        try:
            with training_of(player, self._network.learner):
                if sources := self._sources(player, rng):
                    self._restart_at_second_class(sources)
                    self._network.learn(sources, rng)
        except Exception as error:
            self._failure = f"its training stopped in move {player.moves} ({error_text(error)})"

    def classifier(self) -> TorchPredictor:
        """Returns a copy of the current classifier.

        Raises:
            ValueError: its training failed, or has not begun.
        """
        if self._failure is not None:
            raise ValueError(self._failure)
        if not self._network.steps:
            raise ValueError("it has no labelled rows to learn from")
        classifier = self._classifier_of(self._network)
        classifier.inputs.kept_private_images = self._kept_private_images
        return classifier

    def trained_alone(self, player: Participant) -> TorchPredictor:
        """Returns the classifier that the player would have after as many moves without any message."""
        network = AveragedNetwork(self._untrained())
        sources = prepared(player, network.learner, own_sources(player.data, 1.0))
        with training_of(player, network.learner):
            for move in range(player.moves + 1):
                network.learn(sources, self._stream(move))
                note_activity()
        return self._classifier_of(network)

    def state(self) -> State:
        """Returns everything that further training depends on."""
        return {
            **self._network.state(),
            "two_classes": self._has_seen_two_classes,
            "kept_private_images": self._kept_private_images,
            "failure": self._failure,
        }

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        self._network.load(state)
        self._has_seen_two_classes = bool(state["two_classes"])
        self._kept_private_images = bool(state.get("kept_private_images"))
        self._failure = state["failure"]

    def _sources(self, player: Participant, rng: np.random.Generator) -> list[Source]:
        learner = self._network.learner
        exact = weighted_sources(player, learner)
        sources = with_own_rows(player, learner, exact, rng)
        labelled = learner.inputs.labelled(sources)
        if not labelled:
            return []
        chosen = prepared(player, learner, labelled)
        # The network may have learned the private images in earlier moves, so it cannot be the one that is checked.
        classify = partial(nearest_classes, learner.inputs, chosen)
        self._kept_private_images = sources is not exact and needs_private_rows(player, learner, exact, classify)
        if self._kept_private_images:
            return prepared(player, learner, learner.inputs.labelled(exact))
        return chosen

    def _restart_at_second_class(self, sources: list[Source]) -> None:
        """Discards the training on a single class, which teaches a network to ignore its input and slows it later."""
        if self._has_seen_two_classes:
            return
        label = self._network.learner.inputs.label
        classes = np.concatenate([source.batch[label] for source in sources])
        self._has_seen_two_classes = bool(classes.min() < classes.max())
        if self._has_seen_two_classes and self._network.steps:
            self._network = AveragedNetwork(self._untrained())

    def _untrained(self) -> TorchPredictor:
        """Returns a network with the initial weights that a final training would start from."""
        seed = draw_seed(self._stream())
        return cast("TorchPredictor", personal_model_of(self._spec, seed))

    def _classifier_of(self, network: AveragedNetwork) -> TorchPredictor:
        classifier = self._untrained()
        network.copy_to(classifier)
        return classifier
