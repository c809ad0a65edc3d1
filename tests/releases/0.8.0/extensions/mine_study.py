"""A study metric, by which my-study.yaml ranks its points. In this folder:

    nashgossip study my-study.yaml --trust mine_study --jobs 1 --out runs/my-study

Any study takes it as `--measure 'mine_study:worst={quantile: 0.1}'`, or as `measure=worst` in Python.
"""

import numpy as np


def worst(outcome, quantile=0.0):
    """The held-out log-density of the worst player, or of a quantile of the players."""
    return np.quantile(outcome.frame()["held_out"], quantile)
