"""The built-in defences, screening and trust, which weight senders by comparing their rows with the private rows."""

import math
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import final

import numpy as np

from ... import games
from ...games import Batch, Space
from ...games.adversaries import clipped
from ...games.families.base import Array
from ..mailbox import Received
from ..models.encoding import one_hot_columns, one_hot_width
from ..models.protocol import State
from ..streams import stream
from .rules import WeightContext

_ONE_THREAD = 2**18
"""The number of multiplications up to which OpenBLAS computes a matrix product in the calling thread."""

_LONG = 256
"""The number of values in a row from which on distances are computed from inner products."""


@dataclass(frozen=True, slots=True)
class EnergyTest:
    """The result of `energy_test`.

    Arguments:
        coefficient: the normalised energy distance `H = (2 E|X−Y| − E|X−X'| − E|Y−Y'|) / (2 E|X−Y|)`. It lies in [0,
            1], and is 0 for equal distributions.
        p_value: the fraction of permutations that give at least the observed energy distance. Each permutation shuffles
            the pooled rows. The value is None if the permutation test was skipped.
    """

    coefficient: float
    p_value: float | None


@final
class Guard:
    """The weighting rule that `games.Defence` configures: it screens messages, adapts trust and clips weights.

    If a neighbour loses weight, that weight goes to the other sources, so that the player's weights still sum to 1.
    Random numbers depend on the seed, the player and the number of the message, so a message always gets the same test
    result.

    Arguments:
        settings: selects which of screening, trust and clipping are applied, and holds their parameters.
        data: the receiver's private rows.
        seed, index: the seed of the run, and the position of the player in the graph's order.
    """

    def __init__(self, settings: games.Defence, data: Sequence[Batch], *, seed: int, index: int) -> None:
        self._settings, self._data = settings, data
        self._stream = partial(stream, seed, index, "screen")
        self._records: dict[Hashable, _Record] = {}

        self._references: dict[Space, tuple[Space, Array, Array]] = {}

    def __call__(self, context: WeightContext) -> tuple[float, Mapping[Hashable, float]]:
        """Returns the weight of the private rows and the weight of each sender for one move.

        The weights sum to 1, unless all of them are 0. The call also updates the trust in each sender that has sent a
        new message.
        """
        adapt = self._settings.trust
        trusted: dict[Hashable, float] = {}
        for sender, received in context.messages.items():
            record, kept = self._records[sender], False
            if self._settings.compares:
                record.tests = {one.sequence: record.tests.get(one.sequence) or self._compare(one) for one in received}
            for message in reversed(received):  # oldest first, as trust is a moving average
                test, new = record.tests.get(message.sequence), message.sequence > record.judged
                record.judged = max(record.judged, message.sequence)
                if adapt and test and new:
                    similarity = np.exp(-test.coefficient / adapt.scale)
                    record.trust = float((1 - adapt.rate) * record.trust + adapt.rate * similarity)
                if self._is_screened_out(test):
                    context.reject(sender, message, counted=new)
                else:
                    kept = True
            trusted[sender] = context.alpha[sender] * record.trust if kept else 0.0
        return self._normalized(context.own if self._data else 0.0, trusted)

    def resize(self, neighbours: Iterable[Hashable]) -> None:
        """Replaces the set of neighbours. The neighbours that remain keep their trust values."""
        self._records = {sender: self._records.get(sender, _Record()) for sender in neighbours}

    def state(self) -> State:
        """Returns the state for a checkpoint. Neighbours are identified by their position, not by name."""
        records = self._records.values()
        return {
            "trust": [record.trust for record in records],
            "judged": [record.judged for record in records],
            "found": [[[k, test.coefficient, test.p_value] for k, test in record.tests.items()] for record in records],
        }

    def load(self, state: State) -> None:
        """Restores the trust values and test results from a result of `state()`."""

        saved = state["trust"], state["judged"], state.get("found") or [[]] * len(self._records)
        for record, trust, judged, tests in zip(self._records.values(), *saved, strict=True):
            record.trust, record.judged = float(trust), int(judged)
            record.tests = {int(k): EnergyTest(float(h), None if p is None else float(p)) for k, h, p in tests}

    def _normalized(self, own: float, weights: Mapping[Hashable, float]) -> tuple[float, dict[Hashable, float]]:
        """Rescales the weights to sum to 1, and clips them if the settings have a bound.

        Returns the weight of the private rows, and the weight of each sender by name.
        """
        total = own + sum(weights.values())
        if total == 0:
            return 0.0, {}
        shares = np.array([weight / total for weight in weights.values()])
        own /= total
        heard = shares > 0
        if self._settings.clip is not None and heard.any():
            own, shares[heard] = clipped(own, shares[heard], self._settings.clip)
        return float(own), dict(zip(weights, shares.tolist(), strict=True))

    def _is_screened_out(self, test: EnergyTest | None) -> bool:
        screen = self._settings.screen
        if screen is None or test is None or test.p_value is None:
            return False
        return test.p_value <= screen.level and test.coefficient > screen.limit

    def _compare(self, message: Received) -> EnergyTest:
        rng = self._stream(message.sequence)
        space, own, scale = self._reference(message.batch.space)
        rows = features(message.batch, space) / scale
        if message.weights is not None:  # Rejection sampling restores the sender's class shares, and repeats no row.
            weights = message.weights.of_rows(message.batch)
            rows = rows[rng.random(len(rows)) < weights / weights.max()]
        chosen = rng.permutation(len(rows))[: self._settings.rows]  # an attacker cannot know which rows are tested
        screen = self._settings.screen
        if screen is None:
            return energy_test(own, rows[chosen])
        permutations = math.ceil(1.0 / screen.level) - 1
        return energy_test(own, rows[chosen], permutations=permutations, rng=rng, above=screen.limit)

    def _reference(self, heard: Space) -> tuple[Space, Array, Array]:
        """Returns a sample of the private rows, against which received messages are tested.

        `heard` holds the variables of the messages. The result is a tuple (space, vectors, scale). The space holds the
        variables that the sample and the messages have in common. The vectors are the sampled rows, with each column
        divided by its scale. The scale of a column is its standard deviation, or 1 for a binary, one-hot or constant
        column.
        """
        if heard not in self._references:
            overlapping = [part for part in self._data if any(v.name in heard for v in part.space)]
            part = max(overlapping, key=lambda part: (sum(v.name in heard for v in part.space), len(part)))
            space = part.space._only(heard)
            rows = features(part, space)
            chosen = self._stream().permutation(len(rows))[: self._settings.rows]
            scale = rows.std(axis=0)
            widths = list(map(one_hot_width, space))
            indicators = np.repeat([v.kind in ("binary", "categorical") for v in space], widths)
            scale[(scale == 0) | indicators] = 1.0
            self._references[heard] = space, rows[chosen] / scale, scale
        return self._references[heard]


def energy_test(
    x: Array, y: Array, *, permutations: int = 0, rng: np.random.Generator | None = None, above: float = 0.0
) -> EnergyTest:
    """Compares two samples by the energy distance.

    The permutation test is valid for any distribution. With B permutations, p = (1 + #{D_b ≥ D}) / (B + 1).

    Arguments:
        x: the first sample, `[n, d]`.
        y: the second sample, `[m, d]`.
        permutations: the number of permutations B. With 0 the test is skipped.
        rng: the random generator for the permutations.
        above: the test is skipped if the coefficient is at most this value. Skipping the test saves most of the
            computation.

    Raises:
        ValueError: a sample is empty or has the wrong shape, or permutations are requested without `rng`.

    Source: Székely & Rizzo, *Energy statistics: a class of statistics based on distances*, 2013.

    >>> rng = np.random.default_rng(0)
    >>> x, y = rng.normal(size=(100, 2)), rng.normal(size=(100, 2))
    >>> energy_test(x, y, permutations=99, rng=rng).p_value > 0.05, energy_test(x, y + 3).coefficient > 0.5
    (True, True)
    """
    if x.ndim != 2 or y.ndim != 2 or x.shape[1] != y.shape[1] or not len(x) or not len(y):
        raise ValueError(f"got samples with shapes {x.shape} and {y.shape}, expected non-empty [n, d] and [m, d]")
    if permutations and rng is None:
        raise ValueError("permutations need a random stream; give `rng`")
    n, m = len(x), len(y)
    distances = _distances(np.concatenate([x, y]))
    between = float(distances[:n, n:].mean())
    energy = 2 * between - float(distances[:n, :n].mean()) - float(distances[n:, n:].mean())
    coefficient = max(energy / (2 * between), 0.0) if between > 0 else 0.0
    if not permutations or rng is None or coefficient <= above:
        return EnergyTest(coefficient, None)
    mine = np.zeros((permutations, n + m))
    np.put_along_axis(mine, np.argsort(rng.random(mine.shape), axis=1)[:, :n], 1.0, axis=1)
    # Small products keep BLAS in one thread. More threads gain nothing here, and are slow on a busy machine.
    size = max(1, _ONE_THREAD // distances.size)
    reach = np.concatenate([mine[k : k + size] @ distances for k in range(0, permutations, size)])
    inside, total = np.einsum("bi,bi->b", reach, mine), reach.sum(axis=1)
    outside = total - inside  # the sum over pairs with one row in each permuted sample
    rest = distances.sum() - inside - 2 * outside
    permuted = 2 * outside / (n * m) - inside / n**2 - rest / m**2
    return EnergyTest(coefficient, float((1 + (permuted >= energy - 1e-9 * abs(energy)).sum()) / (permutations + 1)))


def _distances(rows: Array) -> Array:
    """Returns the Euclidean distances between all rows, `[n, n]`. For long rows, a matrix product is far faster."""
    if rows.shape[1] < _LONG:
        from scipy.spatial.distance import cdist  # imported late, as only screening and trust need it

        return np.asarray(cdist(rows, rows))
    centred = rows - np.median(rows[:: 1 + len(rows) // 16], axis=0)  # An offset would cost precision.
    products = centred @ centred.T
    squares = products.diagonal()
    return np.asarray(np.sqrt((squares[:, None] + squares - 2 * products).clip(min=0)))


def features(batch: Batch, space: Space) -> Array:
    """Returns the rows as vectors, `[n, d]`, with categories one-hot encoded and other values unchanged.

    >>> from nashgossip.games import Variable
    >>> space = Space((Variable("c", "categorical", categories=3), Variable("x", "real", (2,))))
    >>> features(space.batch({"c": [1], "x": [[0.5, 2.0]]}), space)
    array([[0. , 1. , 0. , 0.5, 2. ]])
    """
    return np.hstack([one_hot_columns(variable, batch) for variable in space])


@dataclass(slots=True)
class _Record:
    """The trust in one neighbour, and the test results of its messages."""

    trust: float = 1.0
    judged: int = -1  # the highest sequence number that a move has processed
    tests: dict[int, EnergyTest] = field(default_factory=dict)  # by sequence number, as long as the message is held
