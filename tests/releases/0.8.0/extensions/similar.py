"""An entry to the benchmark, which adds a weighting rule to the untuned game. In this folder:

    nashgossip bench --method similar.py

The rule does not support `modalities` and `privacy`. Errors there count as failures only if `--task` names them. If
the command warns that training alone differs from the record, run `nashgossip bench` and pass its `results.json` to
`--against`.
"""

import numpy as np


def similar(context):
    """Gives more weight to neighbours whose mean is close to the private one."""
    private = context.data[0]
    mean = private.matrix().mean(axis=0)
    means = {j: sent[0].batch.matrix(private.space.names).mean(axis=0) for j, sent in context.messages.items()}
    return 1.0, {j: np.exp(-np.mean((other - mean) ** 2)) for j, other in means.items()}


METHOD = {"alpha.rule": similar, "gossip.sampling": "stratified"}
