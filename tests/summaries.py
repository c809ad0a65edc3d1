"""Reads the summaries of `data.where: players` in the process of the test."""

from nashgossip.runners.experiments.remote_rows import summaries, summary_here


def answer_here(experiment_yaml, players, draws=True):
    """Implements `SpecReader` without Ray."""
    if players is None:
        return summaries(experiment_yaml, draws)
    return [summary_here(experiment_yaml, player, draws) for player in players]
