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
_MOST_ACCURACIES = 4


def scored_personal(players: Sequence[PlayerOutcome]) -> int | None:
    """Returns the number of honest players with a scored personal model, or None if no player has such a model."""
    return len(_scored(honest(players))) if any(player.personal is not None for player in players) else None


def personal_sentence(players: Sequence[PlayerOutcome], *, generators: bool = True) -> str:
    """Returns a sentence on the scored personal models, or an empty string if no player has a personal model.

    `generators` is whether the players have trained generators too.
    """
    if scored_personal(players) is None:
        return ""
    scored = _scored(honest(players))
    if not scored and any(map(_has_only_generator_scores, players)):
        return "The personal models failed, so all scores describe the generators."
    if not scored and _scored(players):
        return "Only attackers have a scored personal model, so there is no mean score."
    if not scored:
        return "No personal model was scored; that needs test rows or a baseline, and training that succeeds."
    models = "model" if len(scored) == 1 else "models"
    if any(player.generator_scored for player in scored):
        return (
            f"Final predictions are those of the personal {models} of {_owners(scored, players)}; "
            "log-likelihoods and all other scores describe the generators."
        )
    others = "; other metrics describe the generators" if generators else ""
    return f"Scores and gains describe the personal {models} of {_owners(scored, players)}{others}."


def accuracy_sentence(players: Sequence[PlayerOutcome]) -> str | None:
    """Returns a sentence on the test accuracy of honest players without labelled rows, or None if there is none."""
    phrases = []
    for p in honest(players):
        if p.own_labels is False and p.scores is not None and p.scores.accuracy is not None:
            gain = None if p.gains is None else p.gains.get("accuracy", "test")
            alone = "" if gain is None else f" ({100 * gain.alone:.1f} % alone)"
            phrases.append(f"{100 * p.scores.accuracy:.1f} % for player {p.title}{alone}")
    return f"Without labelled rows, test accuracy is {first_names(phrases, _MOST_ACCURACIES)}." if phrases else None


def missing_sentence(without_score: Sequence[str], without_alone: Sequence[str]) -> str:
    """Names the players without any score, and those without one for training alone. It is empty if there are none.

    >>> missing_sentence(["a"], ["b", "c"])
    'Player a has no score. Players b, c have no score for training alone.'
    """
    sentences = []
    for names, what in ((without_score, "no score"), (without_alone, "no score for training alone")):
        if names:
            verb = "has" if len(names) == 1 else "have"
            sentences.append(f"P{names_of(names)[1:]} {verb} {what}.")
    return " ".join(sentences)


def missing_scores(players: Sequence[PlayerOutcome]) -> str:
    """Returns the `missing_sentence` of a run. A score is missing if its training failed, or if others have it."""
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
    return missing_sentence(without_score, without_alone)


def _is_noted(player: PlayerOutcome, *kinds: Kind) -> bool:
    """Returns whether the note on a player's gains is of one of the kinds."""
    return player.gains is not None and has_kind(player.gains.note, *kinds)


def _is_compared(player: PlayerOutcome) -> bool:
    metrics = set() if player.gains is None else {gain.metric for gain in player.gains.measured}
    if player.generator_scored:
        metrics.difference_update(DENSITIES)
    return bool(metrics)


def _owners(scored: Sequence[PlayerOutcome], players: Sequence[PlayerOutcome]) -> str:
    """Returns a phrase that names the scored players, such as `all 3 honest players`."""
    count = len(honest(players))
    noun = "player" if count == len(players) else "honest player"
    if len(scored) < count:
        names = first_names([player.title for player in scored], _MOST_NAMED)
        return f"{len(scored):,} of {count:,} {noun}s ({names})"
    if count == 1:
        return f"the {noun}"
    return f"all {count:,} {noun}s"


def _scored(players: Sequence[PlayerOutcome]) -> list[PlayerOutcome]:
    with_model = [p for p in players if p.personal is not None and not _has_only_generator_scores(p)]
    return [p for p in with_model if p.scores is not None or (p.gains and p.gains.measured)]


def _has_only_generator_scores(player: PlayerOutcome) -> bool:
    return player.generator_scored and _is_noted(player, "failed", "generator instead")
