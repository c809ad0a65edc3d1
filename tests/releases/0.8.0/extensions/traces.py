"""Latencies from traces, as a function of sender, receiver and simulated time. In this folder:

    nashgossip run ring --runner virtual --trust traces --set network.latency.kind=traces:Traces

In Python, pass `Virtual(network=Network(link=Link(latency=Traces())))`. A compute time has the same form. A run lasts
`play.moves` times the mean time per move, so set `network.compute.mean` if your compute times do not average 1.
"""

import numpy as np


class Traces:
    def __init__(self, players=10, steps=50, mean=0.8):
        # Replace this with measurements, such as np.load(file).
        self.latency = np.random.default_rng(0).exponential(mean, (players, players, steps))

    def __call__(self, sender, receiver, time):
        trace = self.latency[sender, receiver]
        return trace[int(time) % len(trace)]
