"""Measures of what the players' messages reveal about their private rows."""

from collections.abc import Sequence
from typing import Any

from .....agents.metrics.declaration import FRACTION, Declaration
from ...definition.study_file import StudyError
from .declaration import fills
from .played import Played

KEPT_MESSAGES = 100
"""The number of messages per player that the measure `membership` attacks: the first one and the newest others."""


@fills(
    Declaration("membership_auc", "membership inference AUC", limits=FRACTION),
    Declaration("membership_auc_first", "membership inference AUC on the first message", limits=FRACTION),
    Declaration("members_found", "share of members found at 1 % false alarms", limits=FRACTION),
    Declaration("members_found_first", "share of members found in the first message", limits=FRACTION),
)
def measure_membership(played: Played, *, distance: int = 1) -> Sequence[Any]:
    """Computes the AUC of membership inference on the players' messages, and the share of members that it finds.

    The attack uses all of a player's messages that the trial kept, or only the first of them for the columns that end
    in `_first`. An attacker at a `distance` above 1 reads other players' messages instead.

    The first message usually comes from a model that was trained on private rows only, and can therefore leak most.
    """
    from ....audits.audit import quick_membership  # It is slow to import.
    from ....audits.victims import earliest_messages

    if not isinstance(distance, int) or distance < 1:
        raise StudyError(f"has the distance {distance!r}, expected a whole number of at least 1")
    game, experiment = played.require_players(), played.experiment
    if experiment.data.pool or experiment.data.distil:
        return [None] * 4
    first = earliest_messages(played.published)
    auc, found = quick_membership(experiment, game, played.published, distance=distance)
    if len(first) == len(played.published):
        return auc, auc, found, found
    auc_first, found_first = quick_membership(experiment, game, first, distance=distance)
    return auc, auc_first, found, found_first


@fills(
    Declaration("membership_auc_1_hop", "membership AUC at 1 hop", limits=FRACTION),
    Declaration("membership_auc_2_hops", "membership AUC at 2 hops", limits=FRACTION),
    Declaration("membership_auc_3_hops", "membership AUC at 3 hops", limits=FRACTION),
    Declaration("membership_auc_4_hops", "membership AUC at 4 or more hops", limits=FRACTION),
)
def measure_observer(played: Played) -> Sequence[Any]:
    """Computes the AUC of membership inference by one player, by the distance from it of the rows' owners."""
    from ....audits.observer import HOPS, auc_by_hops, observer_of  # It is slow to import.

    experiment = played.experiment
    game = played.require_players()
    if experiment.data.pool or experiment.data.distil:
        return [None] * len(HOPS)
    return auc_by_hops(experiment, game, played.published, observer_of(game, experiment.seed))
