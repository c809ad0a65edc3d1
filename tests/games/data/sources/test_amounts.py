"""Amounts are distinguished from the codes of classes by their values."""

import numpy as np
import pytest

from nashgossip.games.data.sources.amounts import are_amounts

AMOUNTS = {
    "decimals": lambda rng, n: rng.normal(35, 2, n).round(1),
    "prices": lambda rng, n: rng.lognormal(12, 0.5, n).round(-3),
    "ages": lambda rng, n: rng.normal(50, 15, n).clip(18, 90).round(),
    "evenly spread ages": lambda rng, n: rng.integers(18, 91, n),
    "lengths of stay": lambda rng, n: rng.geometric(0.15, n),
    "counts": lambda rng, n: rng.poisson(12, n),
    "mostly zero": lambda rng, n: rng.geometric(0.02, n) * (rng.random(n) < 0.3),
    "evenly spread costs": lambda rng, n: rng.integers(0, 1000, n),
    "years": lambda rng, n: 2020 - rng.geometric(0.08, n),
    "differences": lambda rng, n: rng.normal(0, 8, n).round(),
}
CLASSES = {
    "grades": lambda rng, n: 3 + rng.binomial(6, 0.5, n),
    "half stars": lambda rng, n: rng.integers(1, 11, n) / 2,
    "letters": lambda rng, n: rng.integers(1, 27, n),
    "character codes": lambda rng, n: rng.integers(65, 91, n),
    "a hundred": lambda rng, n: rng.integers(100, size=n),
    "tens": lambda rng, n: 10 * rng.integers(1, 27, n),
    "unequal classes": lambda rng, n: rng.choice(30, n, p=rng.dirichlet(np.ones(30))),
    "sparse codes": lambda rng, n: rng.choice(rng.choice(9000, 100, replace=False), 3 * n),
    "classes by frequency": lambda rng, n: np.arange(30).repeat(n // np.arange(1, 31)),
    "sparse codes by frequency": lambda rng, n: np.sort(rng.choice(9000, 30)).repeat(n // np.arange(1, 31)),
    "row numbers": lambda rng, n: rng.permutation(n),
}


@pytest.mark.parametrize("rows", [300, 3000])
@pytest.mark.parametrize("name", [*AMOUNTS, *CLASSES])
def test_typical_labels_are_recognised(name, rows):
    rng = np.random.default_rng(1)
    for _ in range(10):
        assert are_amounts((AMOUNTS | CLASSES)[name](rng, rows).astype(float)) == (name in AMOUNTS)
