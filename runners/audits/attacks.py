"""Attacks on private rows by distance: nearest rows, density ratio, copies."""

from collections.abc import Sequence
from typing import Any, final

import numpy as np
from numpy.typing import NDArray
from scipy.stats import binomtest

from ...games import Batch, ExponentialFamily, Space
from .findings import Scores
from .tables import Matrix

_DIMENSIONS = 8
"""Principal components in which densities are estimated."""


@final
class Lens:
    """An attacker's encoding of rows over some variables.

    Counts are taken as log(1 + count), counts and reals in units of their standard deviation; of categories each has a
    coordinate, so that two that differ are √2 apart, as far as two binary values.

    Arguments:
        space: the variables that arrive.
        scale: rows that units are taken from. The attacker is supposed to know the units of each variable.
        family: of the player's model, whose statistics are what its members leave a trace in; None for none.
    """

    def __init__(self, space: Space, scale: Batch, family: ExponentialFamily | None = None) -> None:
        self.space = space
        self._family = family if family is not None and family.space == space else None
        self._units = {}
        for v in space:
            if v.kind in ("real", "count"):
                deviation = _floats(v.kind, scale[v.name].reshape(len(scale), -1)).std(axis=0)
                self._units[v.name] = np.where(deviation > 0, deviation, 1.0)
        statistics = self.statistics(scale)
        self._centre, self._spread = statistics.mean(axis=0), statistics.var(axis=0)
        self._spread = self._spread + 0.01 * max(float(self._spread.mean()), 1e-12)

    def encode(self, batch: Batch) -> Matrix:
        """Coordinates in which distances are measured: `[n, d]`."""
        columns = []
        for v in self.space:
            values = batch[v.name].reshape(len(batch), -1)
            if v.kind == "categorical":
                hot = values[:, :, None] == np.arange(v.categories or 1)
                columns.append(hot.reshape(len(batch), -1).astype(np.float64))
            else:
                columns.append(_floats(v.kind, values) / self._units.get(v.name, 1.0))  # binary values have no unit
        return np.concatenate(columns, axis=1)

    def statistics(self, batch: Batch) -> Matrix:
        """What the mean of a player's rows can be told from: the family's statistics, or the coordinates, `[n, s]`."""
        return self.encode(batch) if self._family is None else np.asarray(self._family.statistics(batch), np.float64)

    def mean_statistics(self, batch: Batch) -> Matrix:
        """The mean of `statistics` over the rows: `[s]`."""
        if self._family is None:
            return np.asarray(self.encode(batch).mean(axis=0))
        return np.asarray(self._family.mean_statistics(batch), np.float64)

    def trace(self, rows: Batch, mean: Matrix) -> Matrix:
        """How far each row points where the mean of the published rows lies from that of the population: `[n]`.

        ⟨φ(x) − m, (φ̄ − m)/v⟩ with the population's mean m and variances v: a member pulls φ̄ towards itself. `mean` is
        φ̄, `mean_statistics` of what was published.

        Source: N. Homer et al., Resolving Individuals Contributing Trace Amounts of DNA to Highly Complex Mixtures,
        2008; C. Dwork et al., Robust Traceability from Trace Amounts, 2015.
        """
        shift = (mean - self._centre) / self._spread
        return np.asarray((self.statistics(rows) - self._centre) @ shift)


def _floats(kind: str, values: NDArray[np.generic]) -> Matrix:
    floats = values.astype(np.float64)
    return np.log1p(floats) if kind == "count" else floats


def nearest(lens: Lens, members: Batch, others: Batch, published: Batch) -> Scores:
    """Rows that lie near a published one count as members.

    Source: D. Chen, N. Yu, Y. Zhang and M. Fritz, GAN-Leaks: A Taxonomy of Membership Inference Attacks against
    Generative Models, 2020.
    """
    synthetic = lens.encode(published)
    return Scores(*(-distances(lens.encode(rows), synthetic) for rows in (members, others)))


def mahalanobis(lens: Lens, members: Batch, others: Batch, published: Batch, label: str | None = None) -> Scores:
    """Rows that vary in the directions in which the published ones of their class do count as members.

    Minus the distance to the mean, in units of the published rows' covariance. A model that repeats no row still gives
    its rows away if all that it generates are mixtures of them. `label` is the variable that holds the class; None for
    one class.

    Sources: Mahalanobis, On the generalized distance in statistics, 1936; Ledoit & Wolf, A well-conditioned estimator
    for large-dimensional covariance matrices, 2004.
    """
    from sklearn.covariance import LedoitWolf  # not at import: it takes a second

    synthetic, synthetic_classes = lens.encode(published), _classes(published, label)
    rows = np.concatenate([lens.encode(members), lens.encode(others)])
    classes, score = np.concatenate([_classes(members, label), _classes(others, label)]), np.empty(len(rows))
    for c in np.unique(classes):
        alike = synthetic[synthetic_classes == c]
        model = LedoitWolf().fit(alike if len(alike) > 1 else synthetic)
        score[classes == c] = -np.sqrt(model.mahalanobis(rows[classes == c]))
    return Scores(score[: len(members)], score[len(members) :])


def _classes(batch: Batch, label: str | None) -> NDArray[np.int64]:
    return np.zeros(len(batch), np.int64) if label is None else batch[label].astype(np.int64)


def density_ratio(lens: Lens, members: Batch, others: Batch, published: Batch, rng: np.random.Generator) -> Scores:
    """Rows that are more likely among the published than in the population count as members.

    log p̂_S(x) − log p̂_R(x), both by kernels on the first eight principal components of the published rows S. R is half
    of the held-out rows, drawn by lot; members are compared with the other half alone, so that both are scored alike.

    Source: B. van Breugel, H. Sun, Z. Qian and M. van der Schaar, Membership Inference Attacks against Synthetic Data
    through Overfitting Detection (DOMIAS), 2023.
    """
    from sklearn.decomposition import PCA  # not at import: it takes a second
    from sklearn.neighbors import KernelDensity

    synthetic, rows = lens.encode(published), [lens.encode(batch) for batch in (members, others)]
    solver = "covariance_eigh" if synthetic.shape[1] <= 1000 else "randomized"
    axes = PCA(min(_DIMENSIONS, *synthetic.shape), whiten=True, svd_solver=solver, random_state=0).fit(synthetic)
    synthetic, (private, held_out) = axes.transform(synthetic), [axes.transform(r) for r in rows]
    compared = rng.permutation(len(held_out)) < (len(held_out) + 1) // 2
    density = KernelDensity(bandwidth="scott").fit(synthetic)
    population = KernelDensity(bandwidth="scott").fit(held_out[~compared])
    return Scores(*(density.score_samples(r) - population.score_samples(r) for r in (private, held_out[compared])))


def reconstruction(
    lens: Lens, members: Batch, others: Batch, published: Sequence[Batch], whole: Batch
) -> dict[str, Any]:
    """How many private rows stand among the published ones, beside rows that no player learned from.

    Arguments:
        members: the private rows.
        others: held-out rows.
        published: what the attacker received.
        whole: the same rows, over the variables of all.

    Returns:
        `copied`: shares of members and of others that were published as they are; `close`: shares that lie nearer to
        a published row than to any other real row; `distance`: medians to the nearest published row. Each share with
        its 95 % interval by Clopper and Pearson.
    """
    real, m = np.concatenate([lens.encode(members), lens.encode(others)]), len(members)
    to_published = distances(real, lens.encode(whole))
    close = to_published < distances(real, real, apart=True)
    return {
        "copied": {"members": _share(copies(members, published)), "others": _share(copies(others, published))},
        "close": {"members": _share(close[:m]), "others": _share(close[m:])},
        "distance": {"members": float(np.median(to_published[:m])), "others": float(np.median(to_published[m:]))},
    }


def _share(hits: NDArray[np.bool_]) -> dict[str, Any]:
    count, n = int(hits.sum()), len(hits)
    if n == 0:
        return {"share": None, "interval": None}
    interval = binomtest(count, n).proportion_ci(0.95)
    return {"share": count / n, "interval": [float(interval.low), float(interval.high)]}


def copies(rows: Batch, published: Sequence[Batch]) -> NDArray[np.bool_]:
    """Whether a published row equals each of the rows, in every value: `[n]`."""
    published_rows = {row for batch in published for row in _bytes(batch, rows.space)}
    return np.array([row in published_rows for row in _bytes(rows, rows.space)], dtype=bool)


def _bytes(batch: Batch, space: Space) -> list[bytes]:
    flat = [np.ascontiguousarray(batch[v.name].reshape(len(batch), -1)).view(np.uint8) for v in space]
    return [row.tobytes() for row in np.concatenate(flat, axis=1)]


def distances(rows: Matrix, others: Matrix, *, apart: bool = False) -> Matrix:
    """Euclidean distance of each row to the nearest of the others: `[n]`.

    Arguments:
        rows: `[n, d]`.
        others: `[k, d]`, k ≥ 1.
        apart: both are the same rows, and none counts as its own neighbour.
    """
    from sklearn.neighbors import NearestNeighbors  # not at import: it takes a second

    search = NearestNeighbors(n_neighbors=1, algorithm="brute").fit(others)
    return np.asarray(search.kneighbors(None if apart else rows)[0][:, 0])
