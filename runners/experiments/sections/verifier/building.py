"""Builds the verifiers of the players of an experiment."""

from collections.abc import Hashable, Sequence
from typing import Any

from .....games.adversaries import SCORES, ByJudge, Verifier
from ...experiment import Experiment, ExperimentError
from ..data.loading import rows_to_deal
from ..data.players import names_in
from ..model.black_boxes import judge_of
from ..plugins import plugin_at
from ..section import require_unused
from .keys import OneVerifierSection


def verifiers_of(experiment: Experiment, players: Sequence[Hashable]) -> dict[Hashable, Verifier | None]:
    """Returns the verifier of each player, or None for a player without one."""
    own = names_in(experiment, players).by_player(experiment.verifier.players, "verifier.players")
    verifiers = {player: _verifier(experiment, players, own[player], f"verifier.players.{player}") for player in own}
    # No player uses the default verifier, and building it might train an evaluation classifier.
    if len(verifiers) == len(players):
        return verifiers
    return dict.fromkeys(players, _verifier(experiment, players, experiment.verifier, "verifier")) | verifiers


def _verifier(
    experiment: Experiment, players: Sequence[Hashable], section: OneVerifierSection, key: str
) -> Verifier | None:
    if section.kind is None:
        require_unused(f"no {key}.kind", section, ("options", "keep", "least"))
        return None
    if section.kind == "judge":
        require_unused("a judge", section, ("options",))
        if experiment.data.where == "players":
            raise ExperimentError(
                f"{key}.kind is judge, which is trained on all real rows, but with data.where=players the driver has "
                "no rows; use another kind, or set data.where=driver"
            )
        dataset = rows_to_deal(experiment, players)  # without the test rows
        score: Any = ByJudge(*judge_of(dataset), dataset.label)
    else:
        score = plugin_at(f"{key}.options", "verifier", section.kind, SCORES, section.options)
    return Verifier(score, section.keep, section.least)
