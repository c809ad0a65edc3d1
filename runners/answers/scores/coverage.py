"""The sentences on which players and which models the scores of a run describe."""

from collections.abc import Sequence

from ....agents.metrics.gains import DENSITIES
from ....topology._support.notes import Kind, has_kind
from ....topology.graph import first_names, names_of
from ...evaluation.player_outcome import PlayerOutcome
from ...scoring.honest_scores import honest

GENERATORS_TOO = (
    "The final accuracy, AUC, R² and RMSE describe personal models, which send nothing. Log-likelihoods, the scores "
    "before these models are trained, and all other metrics describe the generators."
)

_MOST_NAMED = 5


def scored_personal(players: Sequence[PlayerOutcome]) -> int | None:
    """Returns the number of honest players with a scored personal model, or None if no player has such a model."""
    return len(_scored(honest(players))) if any(player.personal is not None for player in players) else None


def personal_sentence(players: Sequence[PlayerOutcome], *, generators: bool = True) -> str:
    """Returns a sentence on the scored personal models, or an empty string if no player has a personal model.

    `generators` is whether the players have trained generators too.
    """
    if not any(player.personal for player in players):
        return ""
    scored = _scored(honest(players))
    if not scored and any(map(_has_only_generator_scores, players)):
        return "The personal models failed, so no predictions were scored."
    if not scored and _scored(players):
        return "Only attackers have a scored personal model, so there is no mean score."
    if not scored:
        return "No personal model was scored; that needs test rows or a baseline, and training that succeeds."
    models = "the personal models"
    if len(scored) < len(players):
        names = first_names([player.title for player in scored], _MOST_NAMED)
        models += f" of {len(scored):,} of {len(players):,} players ({names})"
    if any(player.generator_scored for player in scored):
        return f"Final predictions are those of {models}; log-likelihoods and all other scores describe the generators."
    return f"Scores and gains describe {models}{'; other metrics describe the generators' if generators else ''}."


def missing_scores(players: Sequence[PlayerOutcome]) -> str:
    """Names the players that lack a score or a baseline, because its training failed or although others have it."""
    has_personal = any(player.personal is not None for player in players)
    expected = [
        p for p in honest(players) if p.present and not _is_noted(p, "commons") and (p.personal or not has_personal)
    ]
    any_scored = any(_is_compared(player) or player.scores is not None for player in expected)
    any_compared = any(map(_is_compared, expected))
    without_score = []
    without_alone = []
    for player in expected:
        if _is_compared(player):
            continue
        has_score = player.scores is not None and not _is_noted(player, "failed")
        if _is_noted(player, "failed alone") or (any_compared and has_score):
            without_alone.append(player.title)
        elif _is_noted(player, "failed") or (any_scored and player.scores is None):
            without_score.append(player.title)
    lacking = {"no score": without_score, "no score for training alone": without_alone}
    return " ".join(
        f"P{names_of(names)[1:]} {'has' if len(names) == 1 else 'have'} {what}."
        for what, names in lacking.items()
        if names
    )


def _is_noted(player: PlayerOutcome, *kinds: Kind) -> bool:
    """Returns whether the note on a player's gains is of one of the kinds."""
    return player.gains is not None and has_kind(player.gains.note, *kinds)


def _is_compared(player: PlayerOutcome) -> bool:
    ignored = DENSITIES if player.generator_scored else ()
    return player.gains is not None and any(gain.metric not in ignored for gain in player.gains.measured)


def _scored(players: Sequence[PlayerOutcome]) -> list[PlayerOutcome]:
    with_model = [p for p in players if p.personal is not None and not _has_only_generator_scores(p)]
    return [p for p in with_model if p.scores is not None or (p.gains and p.gains.measured)]


def _has_only_generator_scores(player: PlayerOutcome) -> bool:
    return player.generator_scored and _is_noted(player, "failed")
