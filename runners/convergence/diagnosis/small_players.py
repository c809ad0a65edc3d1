"""Reports the players whose private rows were too few for their models."""

from collections.abc import Sequence

from ....agents.exchange.rows.stages import LATER_FITS, SKIPPED_FITS
from ....agents.metrics.views import PlayerView
from ....agents.models.protocol import ModelError
from ....games import FleetGame, Game
from .findings import Finding, SignatureData

MORE_ROWS = "use fewer players or more rows, or raise the option `minimum` of a split that has it"


def require_learner(game: Game | FleetGame, views: Sequence[PlayerView]) -> None:
    """Raises `ModelError` if no player can send a first message, because all that have rows have too few.

    A privacy budget that is too tight is no error. The game is then played without messages, and its answer says so.
    """
    if not isinstance(game, Game):
        return
    waiting = []
    for k, player in enumerate(game.graph):
        spec = game.specs[player]
        if spec.model is None or spec.start == "reference":
            return
        if spec.rows and not spec.commons:
            if not _is_waiting(views[k]) or spec.is_measured:
                return
            waiting.append(player)
    if waiting:
        cause = (
            "no player has enough different rows to train its model, and the default generators need five people of "
            f"a class to hide them, or ten for texts; {MORE_ROWS}. "
            "If the rows are public, set model.release=public"
        )
        raise ModelError(str(waiting[0]), 0, cause)


def small_player_signatures(game: Game | FleetGame, views: Sequence[PlayerView]) -> list[SignatureData]:
    """Returns a warning that names the players with too few rows, if there are any."""
    if not isinstance(game, Game) or all(spec.model is None for spec in game.specs.values()):
        return []
    small = {player: view for player, view in zip(game.players, views, strict=True) if view.received.get(SKIPPED_FITS)}
    if not small:
        return []
    waiting = [player for player, view in small.items() if _is_waiting(view)]
    never = Finding("never enough rows", players=waiting) if waiting else None
    return [SignatureData("too few rows", Finding("too few rows", players=tuple(small), waiting=never), tuple(small))]


def _is_waiting(view: PlayerView) -> bool:
    return bool(view.received.get(SKIPPED_FITS)) and not view.received.get(LATER_FITS)
