"""The archive of each player's first message, which a run on the user's data keeps without `audit.batches`."""

from collections.abc import Callable, Hashable

from ....games import Game
from ....games.specs.rows import exchangeable_rows
from ...engines.published import PublishedBatches
from ...experiments.experiment import Experiment
from ...experiments.sections.audit.obstacles import first_message_obstacle
from ..provenance import Request, requests_in
from ..run import Run

_MOST_BYTES = 4_000_000_000
"""The size of the rows in memory at which the archive takes no further sender."""


def first_messages(game: Game, warn: Callable[[str], None]) -> PublishedBatches:
    """Returns an empty archive that keeps the earliest delivered message of each sender.

    If these messages are too large together, it keeps those of the senders that leak most: without a budget, and with
    the fewest rows. It then calls `warn` with a sentence for the user.
    """
    sizes = {player: spec.samples * spec.variables.row_bytes for player, spec in game.specs.items()}
    total = sum(sizes.values())
    if total <= _MOST_BYTES:
        return PublishedBatches.of(game, 1, keep_first=True)

    testable = [player for player in game.players if _can_be_attacked(game, player)]
    testable.sort(key=lambda player: (game.specs[player].private is not None, game.specs[player].rows))
    senders = set()
    room = _MOST_BYTES
    for player in testable:
        if room > 0:
            senders.add(player)
            room -= sizes[player]
    warn(
        f"the first messages take {total / 1e9:,.1f} GB, so the run keeps those of only {len(senders):,} of "
        f"{len(sizes):,} players for an audit; to keep all, set audit.batches=1 and audit.stride=1000000"
    )
    return PublishedBatches.of(game, 1, keep_first=True, senders=senders)


def _can_be_attacked(game: Game, player: Hashable) -> bool:
    spec = game.specs[player]
    has_rows = all(sum(map(len, side)) >= 2 for side in exchangeable_rows(spec))
    return has_rows and game._has_receiver(player) and spec.conduct is None


def measures_leak(run: Run, experiment: Experiment) -> bool:
    """Returns whether a run keeps its first messages, and attacks those of players without a privacy budget."""
    return Request.LEAK in requests_in(run.about) and first_message_obstacle(experiment) is None
