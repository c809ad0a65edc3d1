"""Runs the comparison of the Nash check on given batches instead of a model."""

from nashgossip.agents.metrics.nash import check
from nashgossip.agents.metrics.procedures import run_alone
from nashgossip.agents.models.protocol import Request


class Repeating:
    def __init__(self, rows):
        self.space = rows.space
        self.rows = rows

    def generate(self, n, rng):
        return self.rows


def compare(sources, generated, label, rng, further=()):
    requests = (Request(0, 0, Repeating(rows), "generate", len(rows), rng.spawn(1)[0]) for rows in further)
    return run_alone(check.compare(sources, generated, label, rng, requests))
