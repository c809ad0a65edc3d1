"""Asks the generators of an experiment for the options that they recommend."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace

from ....agents.models.describing.description import GameSummary, Options, Recommendation, describe, describe_player
from ....games import PlayerSpec
from ....games.model_traits import ModelFactory
from ..experiment import Experiment, left_out
from ..sections.data.players import model_entries
from ..sections.data.summaries import target_of
from ..sections.model.entries import given_options, has_own_kinds
from ..sections.model.kinds import BLACK_BOXES, find_kind


def recommendation(
    experiment: Experiment, players: Sequence[PlayerSpec], everyone: Sequence[PlayerSpec]
) -> Recommendation:
    """Returns what the common generator of the `players` recommends, with the options that can be set for them all."""
    model = experiment.model
    if has_own_kinds(model):
        return Recommendation()
    privacy = experiment.privacy
    summary = GameSummary(
        players=players,
        everyone=everyone,
        targets={target_of(experiment, spec) for spec in (everyone if privacy.uses_recipe else players)},
        given=given_options(model),
        is_built_in=model.kind in BLACK_BOXES,
        has_budget=privacy.has_budget,
        uses_recipe=privacy.uses_recipe,
        may_resample=_may_pass_rows_on(experiment),
    )
    recommended = describe_player(players[0]).recommend(summary)
    kind = find_kind(model.kind, model.options)
    accepted = kind.options if kind.declared else ()  # Another constructor may set the options itself.
    options = {name: one for name, one in recommended.options.items() if name in accepted and name not in summary.given}
    return replace(recommended, options=options)


def default_players(experiment: Experiment, specs: Mapping[Hashable, PlayerSpec]) -> dict[Hashable, PlayerSpec]:
    """Returns the players for which the experiment names no generator."""
    if "model.kind" not in left_out(experiment):
        return {}
    entries = model_entries(experiment, specs)
    return {player: spec for player, spec in specs.items() if "kind" not in entries.get(player, {})}


def implied_options(specs: Mapping[Hashable, PlayerSpec]) -> dict[str, Options]:
    """Returns the options that follow from each player's own generator and its given options, by player name."""
    found = {}
    rows = sum(spec.rows for spec in specs.values() if spec.private is None)
    for player, spec in specs.items():
        assert isinstance(spec.model, ModelFactory)  # Only black-box models have derived settings.
        given = getattr(spec.model.make, "keywords", {})
        if options := describe(spec.model.source).implied_options(spec, given, rows):
            found[str(player)] = options
    return found


def _may_pass_rows_on(experiment: Experiment) -> bool:
    """Returns whether resampling is safe. A shared pool sends real rows, and it would undo stratified sampling."""
    is_game = experiment.play.exchange == "data"
    return is_game and not experiment.commons and experiment.gossip.sampling == "independent"
