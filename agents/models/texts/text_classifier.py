"""A linear classifier on the hashed n-grams of a text."""

from collections.abc import Sequence
from typing import Any, final

import numpy as np

from ....games import Batch, Space
from ....games.variables.variable import is_text
from ..encoding import Inputs
from ..numerics import normalised
from ..protocol import Array, Indices, Mask, Source, State
from ..sampling import row_weights

_BUCKETS = 32_749
_LONGEST = 5
"""The number of features, which is prime, and the length of the longest n-gram in bytes."""

_INVERSE_PENALTY = 10.0

_CLASS_SHARE = 0.1
"""The weight of a class's own frequencies beside the background, in naive Bayes."""

_OWN_WEIGHT = 3.0
"""The factor by which own texts count more in naive Bayes, because they are exact."""

_PSEUDO_COUNT = 0.02
"""The value that the background adds to each feature, which is about a third of one occurrence in a sentence."""

_DOUBT = 50.0
"""The sum of the features of about three sentences. Fewer texts hardly shift the scores of a class."""

_PRIOR_WEIGHT = 0.3
"""The exponent of the class shares. It is below 1 because the smoothing weakens the evidence of the n-grams too."""

_TEMPERATURE = 1.6
"""The divisor of the summed scores, whose two parts repeat each other's evidence."""

_TINY = 1e-20


@final
class TextClassifier:
    """Classifies texts by the n-grams of one to five bytes that occur in them.

    It adds the scores of naive Bayes on all texts to those of a logistic regression on the player's own. A regression
    on all texts would learn that they are synthetic in some classes, and would hardly predict these for real texts.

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
        """Fits the classifier to the rows with a text and a label."""
        from scipy.sparse import vstack

        labelled = self.inputs.require_labelled(sources)
        features = vstack([self._features(source.batch) for source in labelled], format="csr")
        labels = np.concatenate([source.batch[self.inputs.label] for source in labelled])
        is_own = np.repeat([source.own for source in labelled], [len(source.batch) for source in labelled])
        self._fit(features, labels, row_weights(labelled), is_own)

    def _fit(self, features: Any, labels: Indices, weights: Array, is_own: Mask) -> None:
        seen, classes = np.unique(labels, return_inverse=True)
        masses = np.bincount(classes, weights)
        slopes = _naive_bayes(features, classes, np.where(is_own, _OWN_WEIGHT, 1.0) * weights, is_own)
        intercepts = np.zeros(len(seen)) if self._class_weight else _PRIOR_WEIGHT * np.log(masses)
        own_classes = np.unique(classes[is_own])
        if len(own_classes) > 1:
            own_slopes, own_intercepts = self._regression(features[is_own], classes[is_own], weights[is_own])
            slopes[own_classes] += own_slopes - own_slopes.mean(axis=0)
            intercepts[own_classes] += own_intercepts - own_intercepts.mean()
        self._slopes[seen] = slopes / _TEMPERATURE
        self._intercepts[:] = -np.inf
        self._intercepts[seen] = intercepts / _TEMPERATURE

    def _regression(self, features: Any, classes: Indices, weights: Array) -> tuple[Array, Array]:
        """Returns the slopes and the intercepts of a logistic regression, for each class that occurs."""
        from sklearn.linear_model import LogisticRegression

        model = LogisticRegression(alpha=1 / _INVERSE_PENALTY, class_weight=self._class_weight, tol=1e-3, max_iter=300)
        model.fit(features, classes, weights / weights.mean())
        if len(model.coef_) == 1:  # Of two classes, only the second has parameters.
            return np.vstack([np.zeros(_BUCKETS), model.coef_]), np.r_[0.0, model.intercept_]
        return model.coef_, model.intercept_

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


def _naive_bayes(features: Any, classes: Indices, weights: Array, is_own: Mask) -> Array:
    """Returns the slopes of a multinomial naive Bayes classifier, `[classes, buckets]`.

    Each class is smoothed strongly towards a background, of which the own texts make up half. It supplies the rare
    n-grams that stand-ins lack. The own texts of all other classes then score 0 on average for a class, which removes
    the remaining preference of real texts for the classes that have real texts.
    """
    memberships = classes[:, None] == np.arange(classes.max() + 1)
    totals = (features.T @ (memberships * weights[:, None])).T + _TINY
    own = features[is_own]
    background = normalised(totals.sum(axis=0)) + normalised(own.sum(axis=0) + _PSEUDO_COUNT)
    ratios = totals / totals.sum(axis=1, keepdims=True) / normalised(background)
    slopes = np.log1p(_CLASS_SHARE * (ratios - 1)) / _CLASS_SHARE
    of_others = (own.T @ ~memberships[is_own]).T
    offsets = (of_others * slopes).sum(axis=1) / (of_others.sum(axis=1) + _DOUBT)
    return np.asarray(slopes - offsets[:, None])
