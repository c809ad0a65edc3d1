"""Reads the summaries of `data.where: players` in the process of the test."""

from nashgossip.runners.experiments.building import game_and_data
from nashgossip.runners.experiments.experiment import with_all_given
from nashgossip.runners.experiments.remote_rows import summaries, summary_here


def answer_here(experiment_yaml, players, draws=True):
    """Implements `SpecReader` without Ray."""
    if players is None:
        return summaries(experiment_yaml, draws)
    return [summary_here(experiment_yaml, player, draws) for player in players]


def build_lean_game(experiment, read=answer_here):
    """Builds a game from summaries. Nothing is derived, so that its players equal those that `spec_sources` loads."""
    return game_and_data(with_all_given(experiment), read).game
