"""The random streams that are used before play."""

from enum import IntEnum, unique

import numpy as np


@unique
class Purpose(IntEnum):
    """The purposes for which random numbers are drawn before play. Each purpose has its own random stream.

    The number of a purpose is the first spawn key of its stream, so changing the number changes the results.
    """

    SYNTHETIC = 1001
    SPLIT = 1002
    NOISE = 1003
    WEIGHTS = 1004
    TEACHING = 1005
    REFERENCES = 1006
    MISSING = 1007
    TESTS = 1008
    TRAIN_ROWS = 1009
    CANARIES = 1021
    PRIVACY = 1031
    PERSONAL = 1051


def spawned_rng(seed: int, purpose: Purpose, *key: int) -> np.random.Generator:
    """Returns a random generator for a purpose, derived from the seed of a run. `key` selects a substream."""
    return np.random.default_rng(np.random.SeedSequence(seed, spawn_key=(purpose, *key)))
