"""Two models as one player: one generates, the other tells classes."""

from collections.abc import Sequence
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, Space, SpaceError
from .protocol import GenerativeModel, HasClasses, Source, State


@final
class GeneratorWithClassifier:
    """A player whose `generator` makes what others hear, and whose `classifier` tells the classes of rows.

    Both learn from the same sources. So a good generator need not be a good classifier, nor the other way round.

    Arguments:
        generator: any model.
        classifier: a model with `class_probabilities`. It never generates. It may have latents that the
            generator has not.

    Raises:
        SpaceError: the classifier tells no classes, or one of the two lacks a variable that the other needs.

    >>> from nashgossip.agents import ConditionalGaussianModel, Source
    >>> from nashgossip.games import Variable
    >>> space = Space((Variable("c", "categorical", categories=2), Variable("x", "real")))
    >>> gaussians = [ConditionalGaussianModel(space, smoothing=s) for s in (0.0, 1.0)]
    >>> model = GeneratorWithClassifier(*gaussians)
    >>> rows = space.batch({"c": [0, 0, 1, 1], "x": [-3, -2, 2, 3]})
    >>> model.learn([Source(rows, 1.0, own=True)], np.random.default_rng(0))
    >>> model.class_probabilities(rows).argmax(axis=1)
    array([0, 0, 1, 1])
    """

    def __init__(self, generator: GenerativeModel, classifier: Any) -> None:
        self._generator, self._classifier, known = generator, classifier, classifier.space
        if not isinstance(classifier, HasClasses):
            raise SpaceError(f"{type(classifier).__name__} tells no classes, expected a model that does")
        lacking = [name for name in generator.space.names if name not in known]
        if lacking:
            raise SpaceError(
                f"the generator is over {', '.join(lacking)}, but the classifier is not; give both the same variables"
            )
        unheard = [name for name in known.labels if name not in generator.space]
        if unheard:
            raise SpaceError(
                f"the classifier tells {', '.join(unheard)}, but the generator has no such variable, so that players "
                "would not hear it from each other; take a generator that has it"
            )

    @property
    def space(self) -> Space:
        """The variables of the generator."""
        return self._generator.space

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Lets both learn."""
        self._generator.learn(sources, rng)
        self._classifier.learn(sources, rng)

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """n rows of the generator."""
        return self._generator.generate(n, rng)

    def class_probabilities(self, batch: Batch) -> NDArray[np.float64]:
        """p(c | the rest) by the classifier: `[n, classes]`."""
        found: NDArray[np.float64] = self._classifier.class_probabilities(batch)
        return found

    def state(self) -> State:
        """Those of both."""
        return {"generator": self._generator.state(), "classifier": self._classifier.state()}

    def load(self, state: State) -> None:
        """Restores `state()`."""
        self._generator.load(state["generator"])
        self._classifier.load(state["classifier"])
