"""Exchange methods that compose their messages, as a user would write them."""

import numpy as np


class Tracking:
    """Gradient tracking with two vectors in each message. A local update takes the place of the scaled gradient."""

    def __init__(self):
        self.start = None
        self.update = 0.0
        self.tracker = 0.0

    def send(self, parameters, receivers):
        if self.start is None:
            self.start = parameters.copy()
        update = parameters - self.start
        self.tracker = self.tracker + update - self.update
        self.update = update
        return {j: {"x": self.start + self.tracker, "y": self.tracker} for j in receivers}

    def __call__(self, context):
        def mixed(own, name):
            return context.self_weight * own + sum(w * context.arrays[j][name] for j, w in context.weights.items())

        self.start = mixed(self.start + self.tracker, "x")
        self.tracker = mixed(self.tracker, "y")
        return self.start


class Irregular:
    """Sends arrays whose types and shapes depend on the move and on the receiver, and skips some receivers."""

    def __init__(self):
        self.moves = 0
        self.read_bytes = 0

    def send(self, parameters, receivers):
        self.moves += 1
        return {j: self._message(parameters, self.moves + j) for j in receivers if (self.moves + j) % 4}

    def _message(self, parameters, n):
        dtype = ["?", "i1", "u8", "f2", "i8"][n % 5]
        return {"x": parameters, "n": np.int16(-n), f"extra.{n}": np.ones((n % 3, 2), dtype)}

    def __call__(self, context):
        for arrays in context.arrays.values():
            expected = self._message(context.own, -int(arrays["n"]))
            assert {k: (v.dtype, v.shape) for k, v in arrays.items()} == {
                k: (v.dtype, v.shape) for k, v in expected.items()
            }
            self.read_bytes += sum(values.nbytes for values in arrays.values())
        return np.mean([context.own, *(arrays["x"] for arrays in context.arrays.values())], axis=0)
