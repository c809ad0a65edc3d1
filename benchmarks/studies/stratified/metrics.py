"""A player metric for the effect of stratified sampling on a model's messages."""

import numpy as np

from nashgossip.agents import MetricContext
from nashgossip.games import Batch
from nashgossip.games.messages.stratified import Stratified


def variance_ratio(context: MetricContext, rows: int = 200, messages: int = 40) -> float:
    """Returns the variance of a message's column means with independent rows, divided by that with stratified rows.

    The columns are the standardised values and category indicators of the data's variables, without those that are
    constant in 99 % of the rows. The variances are summed over the columns before they are divided.
    """
    streams = context.rng, Stratified(context.rng)
    drawn = Batch.concatenate([context.model.generate(rows, rng) for rng in streams for _ in range(messages)])
    blocks = []
    for variable in context.data[0].space:
        values = drawn[variable.name][..., None]
        values = values if variable.categories is None else values == np.arange(variable.categories)
        blocks.append(values.reshape(len(drawn), -1))
    x = np.hstack(blocks, dtype=np.float64)
    x = x[:, (x != np.median(x, axis=0)).mean(axis=0) > 0.01]
    independent, stratified = (x / x.std(axis=0)).reshape(2, messages, rows, -1).mean(axis=2).var(axis=1).sum(axis=1)
    return float(independent / stratified)
