"""Sampling, conditional sampling, imputation and log-densities for a fitted `Chain`."""

import numpy as np
from scipy.special import logsumexp

from ....games.data.preprocessing.schemas.declared_rules import DeclaredRules, with_unknown
from ....games.metadata.grid import PRESENT, UNKNOWN, Cells
from ....topology._support.values.blocks import blocks_of
from ..protocol import Array
from .chain import Chain, Drawn

_ATTEMPTS = 50
"""The maximum number of times that a row is resampled if it violates a rule. After that, the row is repaired."""

_FEWEST_ORDERED, _JUDGED_ROWS = 0.25, 50
"""If less than this share of at least so many rows keeps the order rules, rows are repaired instead of resampled."""

_CHUNK_CELLS = 400_000
"""The number of cells that are drawn at once."""

_PARTICLES, _MOST_PARTICLES, _EFFECTIVE = 16, 2048, 8.0
"""The settings of importance sampling for imputation.

`_PARTICLES` and `_MOST_PARTICLES` are the initial and the maximum number of samples per row. More samples are drawn
until the effective sample size reaches `_EFFECTIVE`.
"""

_CLUSTER_PARTICLES = 3
"""The number of likely clusters from which the density of a complete row is estimated."""

_RAREST = 2e-5
"""The acceptance rate below which rejection sampling gives up, because the condition is too rare."""


class ConditionError(ValueError):
    """Rows with the requested values cannot be sampled, because the model makes them impossible or too rare.

    Unlike `SpaceError`, this error does not mean that a column is unknown or a value has the wrong type.
    """


def sample(chain: Chain, rules: DeclaredRules, n: int, rng: np.random.Generator) -> Cells:
    """Samples n rows from the model. Rows that violate a learned or declared rule are sampled again."""
    cells = unknown(n, len(chain.codings))
    pending = np.arange(n)
    tried = ordered = 0
    for _ in range(_ATTEMPTS):
        drawn = chain.draw(unknown(len(pending), len(chain.codings)), rng)
        tried += len(pending)
        ordered += int(chain.order_rules.hold(drawn.cells).sum())
        if tried >= _JUDGED_ROWS and ordered < _FEWEST_ORDERED * tried:
            drawn = drawn._replace(cells=chain.order_rules.repaired(drawn.cells))
        drawn = _checked(chain, rules, drawn)
        cells.values[pending], cells.states[pending] = drawn.cells
        if not len(pending := pending[~drawn.possible]):
            return cells
    cells.values[pending] = chain.order_rules.repaired(cells.select(pending)).values
    return cells


def sample_given(chain: Chain, rules: DeclaredRules, condition: Cells, n: int, rng: np.random.Generator) -> Cells:
    """Samples n rows that agree with the known cells of the single row `condition`, by rejection sampling.

    Raises:
        ConditionError: the condition is impossible or too rare.
    """
    if (broken := rules.broken(condition)).any():
        raise ConditionError(f"such rows break the declared rule {rules.clauses[int(broken.argmax())].text!r}")
    for j, coding in enumerate(chain.codings):
        x, state = condition.values[:, j], condition.states[:, j]
        outside = not coding.summary[0] <= x[0] <= coding.summary[2]
        if state[0] != UNKNOWN and not coding.known:
            raise ConditionError("the model has seen no value of that column")
        if coding.marginal is not None and coding.is_amount(x, state)[0] and outside:
            raise ConditionError("the number lies outside the range that the model has seen")
    size = max(2000, _CHUNK_CELLS // len(chain.codings))
    parts, found, tried, highest = [condition.select(slice(0))], 0, 0, -np.inf
    while found < n:
        drawn = _checked(chain, rules, chain.draw(condition, rng, copies=size))
        weights = np.where(drawn.possible, drawn.log_weights, -np.inf)
        highest, tried = max(highest, weights.max()), tried + size
        if np.isfinite(highest):
            parts.append(drawn.cells.select(np.log1p(-rng.random(size)) <= weights - highest))
            found += len(parts[-1].values)
        if found + 2 < _RAREST * tried:
            raise ConditionError(f"the model has {'too rarely' if found else 'never'} seen such rows")
    return Cells(*(np.concatenate(arrays)[:n] for arrays in zip(*parts, strict=True)))


def complete(
    chain: Chain, rules: DeclaredRules, cells: Cells, rng: np.random.Generator, *, quick: bool = False
) -> Cells:
    """Draws the `UNKNOWN` cells of each row given the others, by sampling importance resampling.

    Arguments:
        chain: the model.
        rules: the declared rules. Samples that keep them are preferred.
        cells: the rows.
        rng: the random generator.
        quick: whether to use only a few samples per row, however uneven their weights are.
    """
    result = Cells(cells.values.copy(), cells.states.copy())
    incomplete = cells.states == UNKNOWN if quick else cells.states != PRESENT
    pending = np.flatnonzero(incomplete.any(axis=1))
    sums, squares = np.full((2, len(result.values)), -np.inf)
    found = np.zeros(len(result.values), bool)
    count = _PARTICLES // 2 if quick else _PARTICLES
    while len(pending) and count <= _MOST_PARTICLES:
        for rows in _chunks(chain, pending, count):
            drawn = _checked(chain, rules, chain.draw(cells.select(rows), rng, copies=count))
            possible = drawn.possible.reshape(-1, count)
            weights = drawn.log_weights.reshape(-1, count) - np.where(possible, 0.0, 30.0)
            total = logsumexp(weights, axis=1)
            chosen = (weights + rng.gumbel(size=weights.shape)).argmax(axis=1) + count * np.arange(len(rows))
            sums[rows] = np.logaddexp(sums[rows], total)
            squares[rows] = np.logaddexp(squares[rows], logsumexp(2 * weights, axis=1))
            replaced = rng.random(len(rows)) < np.exp(total - sums[rows])
            result.values[rows[replaced]], result.states[rows[replaced]] = drawn.cells.select(chosen[replaced])
            found[rows] |= possible.any(axis=1)
        even = 2 * sums[pending] - squares[pending] >= np.log(_EFFECTIVE)
        settled = even & (found[pending] | (count >= _MOST_PARTICLES // 8))
        pending, count = pending[:0] if quick else pending[~settled], count * 4
    return result


def log_density(chain: Chain, cells: Cells) -> Array:
    """Returns the log-density of each row. Unknown cells are summed out by a Monte Carlo estimate with a fixed seed."""
    rng, result = np.random.default_rng(0), np.zeros(len(cells.values))
    partial = (cells.states == UNKNOWN).any(axis=1)
    per_complete_row = 1 if chain.clusters is None else _CLUSTER_PARTICLES
    for selected, count in ((~partial, per_complete_row), (partial, 4 * _PARTICLES)):
        for rows in _chunks(chain, np.flatnonzero(selected), count):
            weights = chain.draw(cells.select(rows), rng, density=True, copies=count).log_weights.reshape(-1, count)
            result[rows] = logsumexp(weights, axis=1) - np.log(count)
    return result


def _checked(chain: Chain, rules: DeclaredRules, drawn: Drawn) -> Drawn:
    """Marks the rows that break an order rule or a declared one as impossible. Columns never seen do not count."""
    possible = drawn.possible & chain.order_rules.hold(drawn.cells)
    if rules:
        unseen = [j for j, coding in enumerate(chain.codings) if not coding.known]
        possible &= ~rules.broken(with_unknown(drawn.cells, unseen)).any(axis=0)
    return drawn._replace(possible=possible)


def unknown(n: int, columns: int) -> Cells:
    """Returns n rows of which nothing is known."""
    return Cells(np.zeros((n, columns), order="F"), np.full((n, columns), UNKNOWN, order="F"))


def _chunks(chain: Chain, rows: np.ndarray, copies: int) -> list[np.ndarray]:
    return blocks_of(rows, max(1, _CHUNK_CELLS // (copies * len(chain.codings))))
