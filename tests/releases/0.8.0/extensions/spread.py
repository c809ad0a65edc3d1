"""A player metric, which appears in the records, the summary and the report. In this folder:

    nashgossip run ring --trust spread --set 'play.metrics={shift: spread:shift}' --set play.measurements=6

In Python, pass `PlayerSpec(metrics={"shift": shift})`.
"""

import numpy as np


def shift(context, rows=1000):
    """The distance between the means of generated and private rows."""
    generated = context.model.generate(rows, context.rng)["x"]
    return np.linalg.norm(generated.mean(axis=0) - context.data[0]["x"].mean(axis=0))
