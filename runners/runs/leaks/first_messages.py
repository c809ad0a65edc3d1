"""The archive of each player's first message, which a run on the user's data keeps without `audit.batches`."""

from ....games import Game
from ...engines.published import PublishedBatches
from ...evaluation.quality.examiner import MOST_COMPARED
from ...experiments.experiment import Experiment
from ...experiments.sections.audit.obstacles import first_message_obstacle
from ..requests import Request, requests_in
from ..run import Run

_SAMPLED_SENDERS = 40
"""The quick attack takes up to 20 players, and calibrates with the messages of 20 others."""


def first_messages(game: Game) -> PublishedBatches:
    """Returns an empty archive that keeps the earliest delivered message of each sender.

    A large game keeps only those of the senders that leak most: without a budget, and with the fewest rows.
    """
    if len(game.specs) <= MOST_COMPARED:
        return PublishedBatches.of(game, 1, keep_first=True)
    attackable = [p for p, spec in game.specs.items() if spec.rows > 1 and spec.conduct is None and not spec.commons]
    senders = [player for player in attackable if game.graph.succ[player].keys() - {player}]
    senders.sort(key=lambda player: (game.specs[player].private is not None, game.specs[player].rows))
    return PublishedBatches.of(game, 1, keep_first=True, senders=frozenset(senders[:_SAMPLED_SENDERS]))


def measures_leak(run: Run, experiment: Experiment) -> bool:
    """Returns whether a run keeps its first messages, and attacks those of players without a privacy budget."""
    return Request.LEAK in requests_in(run.about) and first_message_obstacle(experiment) is None
