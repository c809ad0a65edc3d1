"""Differential privacy for a generator that has none, by training it on the rows of a private release."""

from collections.abc import Callable, Sequence
from typing import Any, final

import numpy as np

from ....games import Batch, PlayerSpec, Space
from ....games.model_traits import ModelTags
from ....topology._support.values.mappings import without
from ..describing.description import Description
from ..mixture.private.rows import stand_in_count, total_weight
from ..protocol import GenerativeModel, Source, State, accountant_of, own_sources

_DELEGATED = (
    *("complete", "class_shares", "generate_classes", "label"),
    *("_requested_device", "_recorded_loss_curve", "_computation", "_fit_noise"),
)
"""The optional members of the generator that this model has too."""


@final
class TrainedOnRelease:
    """Trains a generator on rows that are drawn from a differentially private release, in place of the private rows.

    Only the releaser reads the private rows, and it does so once. All that the generator does is post-processing, so
    the guarantee does not depend on its code. The generator cannot learn more about the private rows than the release
    holds. The model has no scores, so no copy of it needs to train without the budget, and none can.

    Arguments:
        make_generator: creates the generator, without a budget.
        make_releaser: creates the model that makes the release, over the same variables and with the budget.

    Source: Dwork & Roth, *The Algorithmic Foundations of Differential Privacy*, 2014, proposition 2.1.
    """

    model_tags = ModelTags(label=True, privacy="release", few_exchanges=True)
    _model_description = Description(
        gaussian_release=True, without_scores="a generator that trains on a release is scored only through a predictor"
    )

    def __init__(self, make_generator: Callable[[], GenerativeModel], make_releaser: Callable[[], Any]) -> None:
        self._generator = self._wrapped = make_generator()
        self._delegated_releaser = make_releaser()
        self.space: Space = self._generator.space
        self.accountant = accountant_of(self._delegated_releaser)
        self.rows_needed: int = self._delegated_releaser.rows_needed

    def __getattr__(self, name: str) -> Any:
        if name not in _DELEGATED:
            raise AttributeError(name)
        return getattr(self._generator, name)

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Trains the generator on the received rows, and on new rows of the release with the private rows' weight."""
        own = [source for source in sources if source.own and source.weight > 0]
        if own:
            releaser, batches = self._delegated_releaser, [source.batch for source in own]
            releaser.learn(own_sources(batches, 1.0), rng)
            stand_ins = releaser._generate_message(stand_in_count(sum(map(len, batches))), rng)
            own = [Source(stand_ins, total_weight(own), own=True)]
        self._generator.learn([*own, *(source for source in sources if not source.own)], rng)

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n rows from the generator."""
        return self._generator.generate(n, rng)

    def state(self) -> State:
        """Returns the state of the generator, with that of the releaser under the key `privacy`.

        Without that key, the state fits the generator alone, from which a stored run generates rows.
        """
        releaser = self._delegated_releaser.state()
        privacy = {**releaser["privacy"], "releaser": without(releaser, "privacy")}
        return {**self._generator.state(), "privacy": privacy}

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        self._delegated_releaser.load(
            {**state["privacy"]["releaser"], "privacy": without(state["privacy"], "releaser")}
        )
        self._generator.load(without(state, "privacy"))


def trains_on_release(spec: PlayerSpec) -> bool:
    """Returns whether a player's generator is a `TrainedOnRelease`."""
    return spec.traits is not None and spec.traits.model_class is TrainedOnRelease
