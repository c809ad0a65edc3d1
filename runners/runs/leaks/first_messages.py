"""The archive of each player's first message, which a run on the user's data keeps without `audit.batches`."""

from collections.abc import Hashable

from ....games import Game
from ....games.player_spec import exchangeable_rows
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
    senders = [player for player in game.players if _can_be_attacked(game, player)]
    senders.sort(key=lambda player: (game.specs[player].private is not None, game.specs[player].rows))
    return PublishedBatches.of(game, 1, keep_first=True, senders=frozenset(senders[:_SAMPLED_SENDERS]))


def _can_be_attacked(game: Game, player: Hashable) -> bool:
    spec = game.specs[player]
    has_rows = all(sum(map(len, side)) >= 2 for side in exchangeable_rows(spec))
    has_receiver = any(other != player and edge["alpha"] > 0 for other, edge in game.graph.succ[player].items())
    return has_rows and has_receiver and spec.conduct is None


def measures_leak(run: Run, experiment: Experiment) -> bool:
    """Returns whether a run keeps its first messages, and attacks those of players without a privacy budget."""
    return Request.LEAK in requests_in(run.about) and first_message_obstacle(experiment) is None
