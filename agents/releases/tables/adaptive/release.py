"""Synthetic rows from a private model of how the columns of a table depend on its target.

The private rows are read in four steps, each through the Gaussian mechanism:

1. the centre and the scale of each numeric column;
2. a histogram of each column, in bins that follow them;
3. the mean statistics of each group of rows, where a group is a class or a range of a numeric target;
4. the correlations of the columns within the groups, if there are enough rows.
"""

from collections.abc import Sequence

import numpy as np

from .....games.metadata.grid import Cells, Field
from .....games.releases.queries import Queries
from ....models.numerics import normalised, totals_by
from ....models.protocol import Array, Indices
from ....models.sampling import allocated_indices
from ...estimation.frame import Frame
from ...estimation.moments import rows_per_class, warn_of_small_classes
from ...estimation.sums import share_for
from .conditionals import noisy_conditionals, normal_scores
from .copula import Margin, noisy_correlations
from .histograms import Histogram, noisy_histogram, table_codes

_TARGET_NOISE, _TARGET_SHARES = 0.006, (0.02, 0.12)
"""The wanted noise of the target's shares, and the limits of its histogram's share of the budget."""

_HISTOGRAMS, _CORRELATIONS = 0.25, 0.35
"""The parts of the remaining budget for the other histograms, and then for the correlations."""

_ROWS_FOR_CORRELATIONS = 4.0
"""The correlations of d columns are released from this many times σd rows on."""

_ROWS_PER_RANGE, _MOST_RANGES = 8.0, 5
"""A numeric target is divided into ranges of this many times σ√d rows, but into at least two."""

_DRAWN_ROWS = 2000, 20_000
"""The least and the largest number of synthetic rows."""


def adaptive_rows(
    fields: Sequence[Field],
    frames: dict[int, Frame],
    cells: Cells,
    rows: int,
    target: int,
    queries: Queries,
    rng: np.random.Generator,
) -> Cells:
    """Spends the remaining budget, and returns rows that depend on the private `cells` only through `queries`.

    Arguments:
        frames: the centre and the scale of each numeric column, from `column_frames`.
        rows: the public number of private rows.
        target: the position of the label or of the numeric target.
    """
    histograms = _histograms(fields, frames, cells, rows, target, queries)
    codes = table_codes([one.edges for one in histograms], cells)
    group_of, of_target, levels = _groups(histograms[target], rows / (queries.sigma * np.sqrt(len(fields))))
    groups = np.where(codes[:, target] >= 0, group_of[codes[:, target]], -1)
    weights = totals_by(group_of[group_of >= 0], histograms[target].shares[group_of >= 0])
    if not histograms[target].known:
        groups[:] = 0
    elif fields[target].categories:
        _warn_of_rare_classes(rows * weights, rows_per_class(len(fields), queries.sigma))

    others = [j for j in range(len(fields)) if j != target]
    has_correlations = rows > _ROWS_FOR_CORRELATIONS * queries.sigma * len(fields)
    share = queries.left * (1 - has_correlations * _CORRELATIONS)
    conditionals = noisy_conditionals(
        [histograms[j] for j in others], codes[:, others], groups, rows * weights, levels, share, queries
    )
    conditionals.insert(target, of_target)
    margins = [Margin.of(one, conditional, weights) for one, conditional in zip(histograms, conditionals, strict=True)]
    correlations = np.eye(len(fields))
    if has_correlations:
        correlations = noisy_correlations(margins, codes, groups, rows * weights, queries)
    return _draw(margins, correlations, weights, int(np.clip(2 * rows, *_DRAWN_ROWS)), rng)


def _histograms(
    fields: Sequence[Field], frames: dict[int, Frame], cells: Cells, rows: int, target: int, queries: Queries
) -> list[Histogram]:
    least, most = _TARGET_SHARES
    of_target = max(share_for(queries, rows, _TARGET_NOISE, most), least * queries.left)
    of_others = _HISTOGRAMS * (queries.left - of_target) / max(len(fields) - 1, 1)
    return [
        noisy_histogram(
            field,
            frames.get(j),
            cells.values[:, j],
            cells.states[:, j],
            rows,
            max(of_target, of_others) if j == target else of_others,
            queries,
        )
        for j, field in enumerate(fields)
    ]


def _groups(target: Histogram, signal: float) -> tuple[Indices, Array, Array | None]:
    """Divides the codes of the target into groups. `signal` is the number of rows in units of σ√d.

    Returns the group of each code or −1, the probabilities of the codes in each group, `[groups, codes]`, and the
    normal score of each group if they are ranges of a number.
    """
    shares = target.shares
    keys = np.arange(len(shares))
    if not target.known:
        return np.zeros(len(shares), np.int64), shares[None], None
    if not target.field.categories:
        present = shares[: target.bins] / max(shares[: target.bins].sum(), 1e-12)
        ranges = int(np.clip(signal / _ROWS_PER_RANGE, 2, _MOST_RANGES))
        keys[: target.bins] = np.floor((present.cumsum() - present / 2) * ranges).clip(0, ranges - 1)
        keys[target.bins :] += ranges
    members = keys == np.unique(keys[shares > 0])[:, None]
    weights = members @ shares
    group_of = np.where(members.any(axis=0), members.argmax(axis=0), -1)
    is_ordered = not target.field.categories and not shares[target.bins :].any()
    return group_of, members * shares / weights[:, None], normal_scores(weights) if is_ordered else None


def _warn_of_rare_classes(counts: Array, needed: int) -> None:
    """Warns if small classes have a tenth of the rows, or if only one class is large, as with rare events."""
    if counts.sum() < needed:  # The game warns of such a player.
        return
    is_small = counts < needed
    if counts[is_small].sum() > counts.sum() / 10 or (is_small.any() and np.count_nonzero(~is_small) < 2):
        warn_of_small_classes(needed)


def _draw(margins: Sequence[Margin], correlations: Array, weights: Array, n: int, rng: np.random.Generator) -> Cells:
    groups = allocated_indices(normalised(weights), n, rng)
    latent = rng.standard_normal((n, len(margins))) @ np.linalg.cholesky(correlations).T
    values, states = np.zeros((n, len(margins))), np.zeros((n, len(margins)), np.int64)
    for j, margin in enumerate(margins):
        codes = [margin.draw(group, latent[groups == group, j], rng) for group in np.unique(groups).tolist()]
        values[:, j], states[:, j] = margin.histogram.cells(np.concatenate(codes), rng)
    return Cells(values, states).select(rng.permutation(n))
