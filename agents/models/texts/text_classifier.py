"""A logistic regression on the hashed n-grams of a text."""

from collections.abc import Sequence
from typing import Any, final

import numpy as np

from ....games import Batch, Space
from ....games.variables.variable import is_text
from ..encoding import Inputs
from ..protocol import Array, Source, State
from ..sampling import row_weights

_BUCKETS = 32_749
_LONGEST = 5
"""The number of features, which is prime, and the length of the longest n-gram in bytes."""

_INVERSE_PENALTY = 10.0


@final
class TextClassifier:
    """Classifies texts by the n-grams of one to five bytes that occur in them.

    Arguments:
        space: the label and one text.
        label: the name of the class variable.
        prior: with `equal`, all classes have the same weight.
    """

    def __init__(self, space: Space, label: str, *, prior: str = "fitted") -> None:
        self.space = space
        self.inputs = Inputs(space, label)
        self._text = next(filter(is_text, space)).name
        self._class_weight = "balanced" if prior == "equal" else None
        self._slopes = np.zeros((self.inputs.classes, _BUCKETS), np.float16)
        self._intercepts = np.zeros(self.inputs.classes)

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Fits the regression to the rows with a text and a label."""
        from scipy.sparse import vstack
        from sklearn.linear_model import LogisticRegression

        labelled = self.inputs.require_labelled(sources)
        labels = np.concatenate([source.batch[self.inputs.label] for source in labelled])
        seen = np.unique(labels)
        self._intercepts[:] = -np.inf
        self._intercepts[seen] = 0
        if len(seen) == 1:
            return
        weights = row_weights(labelled)
        model = LogisticRegression(alpha=1 / _INVERSE_PENALTY, class_weight=self._class_weight, tol=1e-3, max_iter=300)
        model.fit(vstack([self._features(source.batch) for source in labelled]), labels, weights / weights.mean())
        fitted = seen[-len(model.coef_) :]  # Of two classes, only the second has parameters.
        self._slopes[fitted] = model.coef_
        self._intercepts[fitted] = model.intercept_

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns the probability of each class, `[n, classes]`."""
        from scipy.special import softmax

        scores = self._features(batch) @ self._slopes.T.astype(np.float32) + self._intercepts
        return np.asarray(softmax(scores, axis=1))

    def state(self) -> State:
        """Returns the parameters."""
        return {"slopes": self._slopes.copy(), "intercepts": self._intercepts.copy()}

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        self._slopes = np.array(state["slopes"])
        self._intercepts = np.array(state["intercepts"])

    def _features(self, batch: Batch) -> Any:
        """Returns a sparse matrix, `[n, buckets]`, whose rows mark the n-grams of a text and have the length 1."""
        from scipy.sparse import csr_array
        from sklearn.preprocessing import normalize

        texts = batch[self._text]
        rows, columns = np.nonzero(texts)
        values = texts[rows, columns]
        codes = np.zeros(len(values), np.int32)
        found: Any = csr_array((len(texts), _BUCKETS), dtype=bool)
        for back in range(_LONGEST):
            codes = (257 * codes + np.roll(values, back) * (columns >= back)) % _BUCKETS
            found += csr_array((np.ones(len(codes), bool), (rows, codes)), found.shape)
        return normalize(found.astype(np.float32))
