"""The membership inference attacks that need only candidate rows and sent rows.

No attack knows which candidates are members, and all get them in random order. The scores of members and non-members
are therefore exchangeable if the sent rows do not depend on the members, which makes the tests in `auc` valid.
"""

from collections.abc import Sequence
from functools import partial
from math import ceil

import numpy as np
from numpy.typing import NDArray

from ....agents.models.sampling import classes_of
from ....games import Batch
from ....games.variables.variable import is_text
from ..auc import FEWEST_ROWS, RowScores
from ..gaps import MaskedRows
from ..groups import by_membership
from ..row_encoder import MOST_ROWS, Matrix, RowEncoder, distances, encoded_width, evenly_spaced_rows, thinned_rows
from .moments import by_class, cluster_means, least_squares, projected_least_squares, second_moments, standardised
from .text_counts import ngram_frequencies, word_frequencies

MOST_SENT = 40_000
"""The largest number of sent rows that an attack uses."""

_NEIGHBOURS = 5
"""The number of nearest rows over which log distances are averaged."""

_DECIMALS = 4
"""The decimals to which two encoded values must agree to count as equal."""

_MOST_VALUES = 100
"""The number of evenly spaced values of an array that `exact-values` compares, which saves time on images."""

_PSEUDO_COUNT = 0.1

_RANK = 20
"""The largest number of principal components of one class in a message."""

_MOST_COMPONENT_ROWS = 200
"""The largest number of rows from which these components are computed."""


def attack_player(
    members: MaskedRows, others: MaskedRows, sent: Batch, label: str | None, rng: np.random.Generator
) -> dict[str, RowScores]:
    """Returns the `membership_scores` of a player's training rows and held-out rows, or of their groups."""
    rows = members.followed_by(others)
    scores = membership_scores(rows, sent, label, rng)
    return {name: by_membership(values, len(members), rows.groups) for name, values in scores.items()}


def membership_scores(rows: MaskedRows, sent: Batch, label: str | None, rng: np.random.Generator) -> dict[str, Matrix]:
    """Returns each attack's standardised scores of the candidate `rows`, `[n]`. Higher means more likely a member.

    Arguments:
        sent: the rows that the attacker has received, over the variables of the candidates.
        label: the class variable, or None. Moments are attacked within each class.
    """
    order = rng.permutation(len(rows))
    rows = rows.select(order)
    encoder = RowEncoder(rows.batch)
    sent = thinned_rows(sent, MOST_SENT)
    completed = rows.imputed(thinned_rows(sent), encoder)
    candidates, generated = encoder.encode(completed), encoder.encode(sent)
    in_classes = partial(by_class, candidates, classes_of(completed, label), generated, classes_of(sent, label))
    few = np.concatenate([np.arange(encoded_width(v)) % ceil(v.size / _MOST_VALUES) == 0 for v in encoder.space])
    scores = {
        "nearest": standardised(nearest(candidates, generated)),
        "exact-values": standardised(exact_values(candidates[:, few], generated[:, few], rows.encoded_mask()[:, few])),
        "least-squares": in_classes(least_squares),
        "projected-least-squares": in_classes(projected_least_squares),
        "cluster-means": in_classes(cluster_means),
        "second-moments": in_classes(second_moments),
    }
    for text in filter(is_text, encoder.space):
        scores |= _text_scores(completed, thinned_rows(sent), text.name, label)
    return {name: values[order.argsort()] for name, values in scores.items()}


def _text_scores(rows: Batch, sent: Batch, name: str, label: str | None) -> dict[str, Matrix]:
    """Attacks the frequencies within each class. Unlike `by_class`, it keeps the bytes that all candidates share."""
    classes, sent_classes = classes_of(rows, label), classes_of(sent, label)
    scores = {}
    for attack_name, attack in {"n-grams": ngram_frequencies, "words": word_frequencies}.items():
        values = np.zeros(len(rows))
        for c in np.intersect1d(classes, sent_classes):
            values[classes == c] = standardised(attack(rows[name][classes == c], sent[name][sent_classes == c]))
        scores[attack_name] = values
    return scores


def nearest(candidates: Matrix, sent: Matrix) -> Matrix:
    """Scores each candidate by how much nearer it is to its five nearest sent rows than to five other candidates.

    A typical row is near to both, and an unusual row is far from both unless the sender has trained on it. The mean of
    the log distances also detects a single copy.

    Source: D. Chen, N. Yu, Y. Zhang and M. Fritz, GAN-Leaks: A Taxonomy of Membership Inference Attacks against
    Generative Models, 2020. The other candidates replace its reference model.
    """
    to_sent = distances(candidates, evenly_spaced_rows(sent, MOST_ROWS), neighbours=_NEIGHBOURS)
    to_candidates = distances(candidates, candidates, apart=True, neighbours=_NEIGHBOURS)
    return np.asarray(np.log(to_candidates + 1e-3).mean(axis=1) - np.log(to_sent + 1e-3).mean(axis=1))


def exact_values(candidates: Matrix, sent: Matrix, present: NDArray[np.bool_]) -> Matrix:
    """Scores each candidate by how often its values are sent, relative to how often they occur among the candidates.

    The score is the sum of the log ratios over the values that are `present`, `[n, d]`. It detects generators that draw
    each column from the training values, such as trees, even if they copy no whole row.
    """
    scores = np.zeros(len(candidates))
    sent_columns = np.sort(sent.T.round(_DECIMALS))
    for column, ordered, known in zip(candidates.T.round(_DECIMALS), sent_columns, present.T, strict=True):
        values, places, counts = np.unique(column[known], return_inverse=True, return_counts=True)
        matches = np.searchsorted(ordered, values, "right") - np.searchsorted(ordered, values, "left")
        expected = matches * counts.sum() / len(sent)
        scores[known] += np.log((expected + _PSEUDO_COUNT) / (counts + _PSEUDO_COUNT))[places]
    return scores


def closest_message(encoder: RowEncoder, rows: Batch, messages: Sequence[Batch], label: str | None) -> Matrix:
    """Scores each row by how much better one message explains it than the others do, `[n]`.

    A message explains a row that lies near the principal subspace of its rows of that class. A forwarded generator
    makes up much of one message but little of all messages together, so attacks on the pooled rows miss its leak.
    """
    score = np.zeros(len(rows))
    classes = classes_of(rows, label)
    for c in np.unique(classes):
        points = encoder.encode(rows.select(classes == c))
        samples = (one.select(np.flatnonzero(classes_of(one, label) == c)[:_MOST_COMPONENT_ROWS]) for one in messages)
        fits = [_closeness(points, encoder.encode(sample)) for sample in samples if len(sample) >= FEWEST_ROWS]
        if fits:
            excess = np.stack(fits)
            excess -= np.median(excess, axis=1, keepdims=True)  # Some messages explain all rows well.
            excess -= np.median(excess, axis=0)  # Some rows are typical of all messages.
            score[classes == c] = (excess / (excess.std(axis=1, keepdims=True) + 1e-6)).max(axis=0)
    return np.asarray(score.round(6))  # Rounding keeps equal rows tied.


def _closeness(points: Matrix, sample: Matrix) -> Matrix:
    """Returns the negative log of each point's squared distance from the principal subspace of a sample."""
    mean = sample.mean(axis=0)
    centred = sample - mean
    rank = min(_RANK, min(sample.shape) // 2)
    _, combinations = np.linalg.eigh(centred @ centred.T)
    axes, _ = np.linalg.qr(centred.T @ combinations[:, len(sample) - rank :])
    offsets = points - mean
    residuals = np.einsum("nd,nd->n", offsets, offsets) - np.square(offsets @ axes).sum(axis=1)
    return np.asarray(-np.log(residuals.clip(1e-3)))
