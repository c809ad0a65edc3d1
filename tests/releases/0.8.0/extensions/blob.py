"""A model that learns the mean of a Gaussian, and supports stratified messages. clouds.py has its command.

An experiment instantiates a model with the data's space and with `model.options`.
"""

import numpy as np


class Blob:
    stratifies = True  # Optional. The first axis of each random array indexes the rows.

    def __init__(self, space, width=1.0):
        self.space, self.width, self.mean = space, width, np.zeros(space["x"].shape)

    def learn(self, sources, rng):
        self.mean = sum(source.weight * source.batch["x"].mean(axis=0) for source in sources)

    def generate(self, n, rng):
        return self.space.batch({"x": rng.normal(self.mean, self.width, (n, *self.mean.shape))})

    def state(self):
        return {"mean": self.mean.copy()}

    def load(self, state):
        self.mean = np.array(state["mean"])
