"""A data source, which clouds.yaml gives to the model of blob.py. In this folder:

    nashgossip run clouds.yaml --trust clouds --trust blob --set gossip.sampling=stratified

The function receives `data.options` as keyword arguments.
"""

import numpy as np

from nashgossip.games import Dataset, Space, Variable


def clouds(rows=600, apart=4.0):
    rng = np.random.default_rng(0)
    label = rng.integers(2, size=rows)
    space = Space((Variable("label", "categorical", categories=2), Variable("x", "real", (2,))))
    x = rng.normal(apart * label[:, None], 1.0, (rows, 2))
    return Dataset("clouds", space.batch({"label": label, "x": x}), "label")
