"""The defaults of a game in which some players name their own generator.

Larger messages and rows that are passed on expose more of these generators, so such a game derives them only with
`model.kind: default`.
"""

from collections.abc import Hashable, Mapping

from ....games import PlayerSpec
from ..experiment import Experiment, left_out
from ..sections.data.players import model_entries


def default_players(experiment: Experiment, specs: Mapping[Hashable, PlayerSpec]) -> dict[Hashable, PlayerSpec]:
    """Returns the players for which the experiment names no generator, if they keep their defaults beside others."""
    if "model.kind" not in left_out(experiment):
        return {}
    entries = model_entries(experiment, specs)
    return {player: spec for player, spec in specs.items() if "kind" not in entries.get(player, {})}


def without_own_kinds(experiment: Experiment) -> Experiment:
    """Returns the experiment without the entries of `model.players` that name a generator."""
    entries = {name: entry for name, entry in experiment.model.players.items() if "kind" not in entry}
    return experiment.model_copy(update={"model": experiment.model.model_copy(update={"players": entries})})
