"""An exchange method that composes its messages: top-k compression with error feedback. In this folder:

    nashgossip run ring --runner rounds --trust top_k --set play.exchange=top_k:TopK

It sends the k values that differ most from what the neighbours know, so an error that is left out counts again in the
next move. In Python, pass `PlayerSpec(exchange=TopK())`.
"""

import numpy as np


class TopK:
    def __init__(self, k=1, step=0.3):
        self.k, self.step, self.public, self.copies = k, step, None, {}

    def send(self, parameters, receivers):
        if self.public is None:
            self.public = np.zeros_like(parameters)
        index = np.argsort(np.abs(parameters - self.public))[-self.k :].astype(np.uint32)
        self.public[index] = parameters[index]
        return {j: {"index": index, "values": parameters[index]} for j in receivers}

    def accepts_message(self, arrays, d):
        index, values = arrays["index"], arrays["values"]
        return index.dtype == np.uint32 and index.shape == values.shape and index.max() < d

    def __call__(self, context):
        for j, arrays in context.arrays.items():
            self.copies.setdefault(j, np.zeros_like(context.own))[arrays["index"]] = arrays["values"]
        pull = sum(weight * (self.copies[j] - self.public) for j, weight in context.weights.items())
        return context.own + self.step * pull
