"""The baseline for synthetic tables, which follows the default method of synthpop."""

import numpy as np
import pandas as pd
from sklearn.tree import DecisionTreeClassifier, DecisionTreeRegressor

from .public import Table


def cart(table: Table, train: pd.DataFrame, seed: int) -> pd.DataFrame:
    """Sequential CART (Reiter, 2005): each cell is copied from a training row in its leaf, which has at least five."""
    rng = np.random.default_rng(seed)
    real, made, columns = np.zeros((len(train), 1), np.float32), np.zeros((len(train), 1), np.float32), {}
    for name, cells in train.items():
        if name in table.numeric:
            inputs = cells.fillna(cells.min() - 1).to_numpy()[:, None]
            kind, target = DecisionTreeRegressor, np.c_[cells.fillna(cells.mean()), 3 * cells.std() * cells.isna()]
        else:
            kind, target = DecisionTreeClassifier, pd.factorize(cells, use_na_sentinel=False)[0]
            inputs = target[:, None] == np.arange(target.max() + 1)
        tree = kind(min_samples_leaf=5, random_state=seed).fit(real, target)
        leaves, reached = tree.apply(real), tree.apply(made)
        order = np.argsort(leaves, kind="stable")
        donors = order[rng.integers(*(np.searchsorted(leaves[order], reached, side) for side in ("left", "right")))]
        columns[name] = cells.to_numpy()[donors]
        real, made = np.hstack([real, inputs], dtype=np.float32), np.hstack([made, inputs[donors]], dtype=np.float32)
    return pd.DataFrame(columns)
