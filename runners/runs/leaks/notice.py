"""The notice that the numbers of private rows make a large leak likely, for runs that do not measure it."""

from collections.abc import Hashable

from ....games import Game
from ....games.exchange.settings import merges_parameters
from ....games.game import title_of
from ....games.variables.variable import is_text
from ...experiments.experiment import Experiment

FEWEST_ROWS_PER_VALUE = 2
"""With fewer private rows than this for each value of a row, their covariance tends to identify them."""


def leak_notes(experiment: Experiment, game: Game) -> list[str]:
    """Returns a list with one line if senders without any protection have few private rows for the size of a row."""
    data = experiment.data
    has_private_rows = data.source != "synthetic" and not (data.pool or data.distil)
    if not has_private_rows or merges_parameters(game.exchange):
        return []
    exposed = [player for player in game.players if _is_exposed(game, player)]
    if not exposed:
        return []
    smallest = min(exposed, key=lambda player: game.specs[player].rows)
    spec = game.specs[smallest]
    size = f"{spec.rows:,} training rows of {_sent_values(game, smallest):,} values"
    if held_out := sum(map(len, spec.holdout_parts)):
        size += f", and holds out {held_out:,} more"
    return [
        f"a large leak is likely for {len(exposed):,} of {len(game.players):,} players (player "
        f"{title_of(game.graph, smallest)} has only {size}); measure it with audit.batches=20 and `nashgossip audit`, "
        "or set epsilon to bound it"
    ]


def _is_exposed(game: Game, player: Hashable) -> bool:
    spec = game.specs[player]
    if spec.private is not None or spec.commons or spec._faithful is False:
        return False
    has_few_rows = 0 < spec.rows < FEWEST_ROWS_PER_VALUE * _sent_values(game, player)
    return has_few_rows and game._has_receiver(player)


def _sent_values(game: Game, player: Hashable) -> int:
    """Counts the values of a sent row. Texts are left out, because their length says nothing about their leak."""
    sent = [variable for variable in game.space(player) if variable.publish and variable.gap_of is None]
    return sum(variable.size for variable in sent if not is_text(variable))
