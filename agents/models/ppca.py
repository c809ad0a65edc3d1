"""Probabilistic PCA, a generative model of images and other long vectors. The model needs few training rows."""

import copy
from collections.abc import Sequence
from typing import Any

import numpy as np
from scipy.special import ndtri

from ...games import Batch, Space
from ...games.checks.model_space import require_real
from ...games.model_traits import ModelTags
from ...games.variables.row_matrix import split_matrix, to_matrix
from ...topology._support.values.counts import require_count
from .numerics import normalised
from .protocol import Array, Source, State, TooFewRowsError, class_and_values, contributing, not_learned, require_whole
from .sampling import classes_of, row_weights


class PPCAModel:
    """A probabilistic PCA for each class: p(c) N(x; m_c, W_c W_cᵀ + σ_c² I).

    Each call of `learn` refits the model by weighted maximum likelihood. A binary value is modelled by thresholding a
    Gaussian value. The threshold is chosen to preserve the frequency of ones in the class. The model generates rows but
    does not classify them, so use it as the `generator` of a classifier. Unlike `ConditionalGaussianModel`, it stores
    no covariance matrix, and it does not need training rows of every class.

    A class of n rows gets at most (n − 1) / 2 components, and a class of one row is left out, since the model would
    otherwise reproduce its training rows. This is not a privacy guarantee: the components are linear combinations of
    those rows.

    Arguments:
        space: binary variables and unbounded real-valued variables. All of them should have a similar scale. The space
            may also have one scalar categorical variable, which is the class.
        components: the number of principal components of each class.

    Raises:
        SpaceError: the space has other variables.
        ValueError: `components` is not a positive integer.

    Source: Tipping & Bishop, *Probabilistic Principal Component Analysis*, 1999.

    >>> from nashgossip.games import Variable
    >>> space = Space((Variable("c", "categorical", categories=3), Variable("x", "real", (4,))))
    >>> model, rng = PPCAModel(space, components=2), np.random.default_rng(0)
    >>> model.learn([Source(space.batch({"c": [0, 2] * 10, "x": rng.normal(size=(20, 4))}), 1.0)], rng)
    >>> np.unique(model.generate(100, rng)["c"]).tolist()
    [0, 2]
    """

    model_tags = ModelTags(label=True)
    stratifies = True

    def __init__(self, space: Space, *, components: int = 10) -> None:
        require_count("components is", components)
        label, values = class_and_values(space, "a PPCA model")
        if others := tuple(v for v in values if v.kind != "binary"):
            require_real(Space(others), "apart from bits and the class, a PPCA model")
        self.space, self._values, self._components = space, values, components
        self.label = None if label is None else label.name
        self._binary = np.repeat([v.kind == "binary" for v in values], [v.size for v in values])
        self._classes: list[dict[str, Any]] = []

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Fits the model to the weighted rows.

        Raises:
            SpaceError: a source lacks a variable.
            TooFewRowsError: no class has two rows.
        """
        sources = contributing(sources)
        if not sources:
            return
        for source in sources:
            require_whole(self.space, source.batch.space)
        x = np.concatenate([to_matrix(self._values, source.batch) for source in sources])
        weights = row_weights(sources)
        y = np.concatenate([classes_of(source.batch, self.label) for source in sources])
        labels = np.flatnonzero(np.bincount(y) > 1)
        if not len(labels):
            raise TooFewRowsError(
                "no class has more than one row, expected at least two: a PPCA model of one row would publish it; "
                "give the player more rows"
            )
        self._classes = [
            {"label": int(label), **_fit(x[y == label], weights[y == label], self._components)} for label in labels
        ]

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Draws n rows."""
        if not self._classes:
            raise not_learned("PPCAModel")
        if n == 0:
            return self.space.empty()
        shares = normalised(np.array([one["weight"] for one in self._classes]))
        chosen, x = rng.choice(len(shares), n, p=shares), np.empty((n, len(self._binary)))
        for k, one in enumerate(self._classes):
            x[chosen == k] = self._draw(one["mean"], one["factors"], one["noise"], int((chosen == k).sum()), rng)
        labels = {} if self.label is None else {self.label: np.array([c["label"] for c in self._classes])[chosen]}
        values = {name: part.astype(self.space[name].dtype) for name, part in split_matrix(self._values, x).items()}
        return self.space.batch(labels | values)

    def state(self) -> State:
        """Returns the weight, mean, components and residual variance of each class."""
        return {"classes": copy.deepcopy(self._classes)}

    def load(self, state: State) -> None:
        """Restores the parameters of each class from a result of `state()`."""
        self._classes = copy.deepcopy(list(state["classes"]))

    def _draw(self, mean: Array, factors: Array, noise: float, n: int, rng: np.random.Generator) -> Array:
        """Draws the values of n rows of one class, `[n, d]`."""
        deviations = rng.standard_normal((n, len(factors))) @ factors
        deviations += np.sqrt(noise) * rng.standard_normal(deviations.shape)
        x, bits = mean + deviations, self._binary
        spread = np.sqrt((factors[:, bits] ** 2).sum(axis=0) + noise).clip(min=1e-12)
        x[:, bits] = deviations[:, bits] / spread > -ndtri(mean[bits].clip(0, 1))
        return x


def _fit(x: Array, weights: Array, components: int) -> dict[str, Any]:
    """Fits a probabilistic PCA to weighted rows `[n, d]`, and returns its parameters in a dictionary.

    The entry `weight` is the total weight of the rows, and `mean` is their weighted mean. The entry `factors` is the
    loading matrix Wᵀ, `[k, d]`, and `noise` is the residual variance σ².
    """
    (n, d), shares = x.shape, normalised(weights)
    k, mean = min(components, (n - 1) // 2, d - 1), shares @ x
    centred = np.sqrt(shares)[:, None] * (x - mean)
    # Both Gram matrices have the same positive eigenvalues, so the smaller one is decomposed.
    variances, vectors = np.linalg.eigh(centred @ centred.T if n < d else centred.T @ centred)
    variances, leading = variances[::-1].clip(min=0), vectors[:, ::-1][:, :k].T
    axes = leading @ centred / np.sqrt(variances[:k, None]).clip(min=1e-12) if n < d else leading
    noise = float(variances[k:].sum() / (d - k))
    factors = np.sqrt((variances[:k, None] - noise).clip(min=0)) * axes
    return {"weight": float(weights.sum()), "mean": mean, "factors": np.ascontiguousarray(factors), "noise": noise}
