"""Derives the settings that an experiment leaves out. docs/reference/commands.md summarises the rules."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ....agents import GeneratorWithClassifier
from ....agents.exchange.unused_settings import travels_one_hop
from ....agents.models.describing.description import GameSummary, learns_in_one_move, tags_of_player
from ....games import PlayerSpec
from ....games.exchange.settings import merges_parameters
from ....games.model_traits import ModelFactory, tags_of
from ....games.personal import ENSEMBLE, SAME
from ....games.specs.recommendation import Options, Recommendation
from ....topology._support.values.mappings import without
from ..experiment import Experiment, defaulted_keys, has_auto_moves, left_out, with_keys
from ..sections.data.players import model_entries, names_in
from ..sections.data.summaries import target_of
from ..sections.model.entries import given_options, has_own_kinds, kind_tags, tags_in, with_own_messages
from ..sections.model.kinds import BLACK_BOXES, find_kind
from ..sections.play import PlaySection
from .messages import (
    LONG_RUN_ROWS,
    can_balance,
    can_send_balanced,
    evaluation_rows,
    message_encoding,
    message_rows,
    most_rows,
)
from .moves import Reach, moves_needed, paying_reach, plans_steps, record_interval
from .predictor import Predictor, default_players, derived_predictor, ensemble_options, network_options
from .settings import DerivedSettings

_ENGINES = ("rounds", "virtual", "ray")
"""The engines that play black-box models with a known timing."""

_GENERAL = PlaySection()

_SPREADING_STEP = 0.1
"""The step size of a family whose exchanged parameters must cross several edges. A step of 1 would discard them."""

_Specs = Mapping[Hashable, PlayerSpec]
_ByPlayer = dict[Hashable, dict[str, Any]]


def derive_settings(experiment: Experiment, graph: Any, specs: _Specs) -> DerivedSettings:
    """Chooses the settings that an experiment leaves out.

    The keys of `play` and `gossip` are derived only if all models have the tag `few_exchanges`, the engine is built
    in, and players do not merge parameters. `data.distil` and DP-SGD under a budget keep the general defaults too.
    Beside default generators, the players that name their own do not take these settings from the others.

    Giving a key at its derived value changes no other key. An experiment that gives all derivable keys, as that of a
    stored run does, is played as it is.

    Arguments:
        graph: the graph with its weights α.
        specs: the players, built with the general defaults. They may have summaries in place of their rows.
    """
    derived = DerivedSettings(left_out=defaulted_keys(experiment))
    open_keys = left_out(experiment)
    if experiment.model.family is not None:
        if "model.step.size" in open_keys and travels_one_hop(graph, specs.values()):
            return derived.with_values("model", "step", size=_SPREADING_STEP)
        if experiment.privacy.uses_recipe and experiment.play.runner in _ENGINES:
            return _with_players(derived, experiment, specs, {}, derived_predictor(experiment, specs, Recommendation()))
        return derived
    if not open_keys - {"model.step.size"} or not all(map(_has_one_black_box, specs.values())):
        return derived

    players = list(specs.values())
    defaults = default_players(experiment, specs)
    uniform = experiment
    own: _ByPlayer = {}
    if 0 < len(defaults) < len(specs):
        # These are the settings of a game of default generators, with exceptions for the players that name their own.
        entries = {name: entry for name, entry in experiment.model.players.items() if "kind" not in entry}
        uniform = with_keys(experiment, "model", players=entries)
        own = without(model_entries(experiment, specs), *defaults)
    recommended = recommendation(uniform, list(defaults.values()) or players, players)
    play, gossip, exceptions = _messages(uniform, graph, specs, recommended, own)

    predictor = None
    if experiment.play.runner in _ENGINES:
        predictor = derived_predictor(experiment, specs, recommended)
        every = record_interval(experiment, players, play.get("moves", experiment.play.moves))
        play |= _left_out_of(experiment, "play", every=every)
    derived = derived.with_values("play", **play).with_values("gossip", **gossip)
    derived = _with_options(derived, experiment, specs, recommended.options)
    if recommended.passes_on and _may_pass_on(experiment):
        derived = derived.with_values("model", sender="pass-on")
    if derived.within("model").get("sender", experiment.model.sender) == "pass-on":
        for player, entry in own.items():
            if "sender" not in entry:
                exceptions[player] = exceptions.get(player, {}) | {"sender": "generate"}
    derived = _with_players(derived, experiment, specs, exceptions, predictor)

    personal_kind = experiment.model.personal.kind if predictor is None else predictor.kind
    if personal_kind == ENSEMBLE or (predictor is not None and personal_kind != SAME):
        return derived.with_values("model", "personal", "options", **ensemble_options(experiment, specs, recommended))
    return derived.with_values("model", "personal", "options", **network_options(experiment, recommended))


def _may_pass_on(experiment: Experiment) -> bool:
    """A shared pool sends real rows, and passing rows on would undo stratified sampling."""
    if "model.sender" not in left_out(experiment) or experiment.play.exchange != "data":
        return False
    return not experiment.commons and experiment.gossip.sampling == "independent"


def _with_options(derived: DerivedSettings, experiment: Experiment, specs: _Specs, common: Options) -> DerivedSettings:
    """Adds the `common` options of the generators, and those that follow from each player's given options."""
    model = experiment.model
    own: _ByPlayer = {}
    rows = sum(spec.rows for spec in specs.values() if spec.private is None)
    for player, spec in specs.items():
        assert isinstance(spec.model, ModelFactory)
        imply = tags_of(spec.model.source).implied_options
        if imply and (implied := imply(spec, getattr(spec.model.make, "keywords", {}), rows)):
            own[player] = implied
    if own and not model.players:  # All players have the same.
        return derived.with_values("model", "options", **next(iter(own.values())) | common)
    if common and any(entry.get("kind") == model.kind for entry in model.players.values()):
        own |= dict.fromkeys(default_players(experiment, specs), common)  # That entry would inherit `model.options`.
    else:
        derived = derived.with_values("model", "options", **common)
    return _with_entries(derived, experiment, specs, own, "options")


def _with_players(
    derived: DerivedSettings, experiment: Experiment, specs: _Specs, entries: _ByPlayer, predictor: Predictor | None
) -> DerivedSettings:
    """Adds keys of `model.players`, and the predictor."""
    if predictor is None:
        return _with_entries(derived, experiment, specs, entries)
    entries = entries | {player: {**entries.get(player, {}), "personal": None} for player in predictor.unlabelled}
    derived = _with_entries(replace(derived, predictor=predictor), experiment, specs, entries)
    return derived.with_values("model", "personal", kind=predictor.kind)


def _with_entries(
    derived: DerivedSettings, experiment: Experiment, specs: _Specs, entries: _ByPlayer, *part: str
) -> DerivedSettings:
    """Adds keys to a `part` of each player's entry in `model.players`, under the name that the experiment uses."""
    names = names_in(experiment, specs)
    written = names.by_player({name: name for name in experiment.model.players}, "model.players")
    for player, values in entries.items():
        name = written.get(player) or str(names.name_of(player))
        derived = derived.with_values("model", "players", name, *part, **values)
    return derived


def _messages(
    experiment: Experiment, graph: Any, specs: _Specs, recommended: Recommendation, own: _ByPlayer
) -> tuple[dict[str, Any], dict[str, Any], _ByPlayer]:
    """Returns the number, the size and the format of messages, as keys of `play`, `gossip` and `model.players`.

    Arguments:
        own: the entries of `model.players` that name a generator, and that have been taken out of the experiment.
    """
    if not _needs_few_exchanges(experiment):
        return {}, {}, {}
    reach = Reach.of(graph)
    if recommended.nearby_suffices:
        reach = paying_reach(experiment, reach, graph, specs)
    players = list(specs.values())
    may_be_short = all(_learns_in_one_move(experiment, specs[player], entry) for player, entry in own.items())
    moves = moves_needed(experiment, reach, players) if may_be_short else None
    rows = message_rows(experiment, reach, players, recommended.message_factor)
    if rows is None:
        return _left_out_of(experiment, "play", moves=moves), {}, {}
    if moves is None and experiment.play.moves >= _GENERAL.moves and not has_auto_moves(experiment):
        rows = min(rows, LONG_RUN_ROWS)
    measure = evaluation_rows(experiment, players, recommended.message_factor)
    play = _left_out_of(experiment, "play", moves=moves, samples=rows, measure=measure)
    samples = play.get("samples", experiment.play.samples)

    entries = {**model_entries(experiment, specs), **own}
    resized = {
        player: with_own_messages(replace(spec, samples=samples), entries.get(player, {}))
        for player, spec in specs.items()
    }
    balanced = can_balance(players, [spec for player, spec in resized.items() if player not in own])
    gossip = _left_out_of(experiment, "gossip", balanced=balanced)
    if "gossip.encoding" in left_out(experiment):  # This choice reads all rows.
        gossip["encoding"] = message_encoding(experiment, players)

    exceptions = {}
    for player, spec in resized.items():
        follows_others = player not in own or kind_tags(own[player]["kind"]).few_exchanges
        keys: dict[str, Any] = {}
        limit = most_rows(spec) if follows_others else _GENERAL.samples
        if "samples" in play and samples > limit:  # A given size applies to all players.
            keys["samples"] = limit
        is_balanced = "balanced" in gossip or experiment.gossip.balanced
        if player in own and is_balanced and not (follows_others and can_send_balanced(spec)):
            keys["balanced"] = False
        if keys := without(keys, *entries.get(player, {})):
            exceptions[player] = keys
    return play, gossip, exceptions


def _left_out_of(experiment: Experiment, section: str, **values: Any) -> dict[str, Any]:
    """Returns the values of those keys of a section that the experiment leaves out. None and False are no values."""
    open_keys = left_out(experiment)
    return {key: value for key, value in values.items() if value and f"{section}.{key}" in open_keys}


def _learns_in_one_move(experiment: Experiment, spec: PlayerSpec, entry: Mapping[str, Any]) -> bool:
    """Returns whether a generator is known to need no further moves once all rows have reached it."""
    tags = kind_tags(entry["kind"])
    if plans_steps(experiment, tags) or "step" in entry.get("options", {}):
        return False
    assert spec.traits is not None
    return learns_in_one_move(spec.traits.model_class, tags)  # The tags may be those of a factory.


def _has_one_black_box(spec: PlayerSpec) -> bool:
    try:
        traits = spec.traits
    except Exception:  # The model cannot be built. `Game` raises this error with the name of the player.
        return False
    return traits is not None and not issubclass(traits.model_class, GeneratorWithClassifier)


def _needs_few_exchanges(experiment: Experiment) -> bool:
    if merges_parameters(experiment.play.exchange) or experiment.play.runner not in _ENGINES:
        return False
    all_tags = tags_in(experiment)
    built_for_default_length = experiment.data.distil or any(plans_steps(experiment, tags) for tags in all_tags)
    return all(tags.few_exchanges for tags in all_tags) and not built_for_default_length


def recommendation(
    experiment: Experiment, players: Sequence[PlayerSpec], everyone: Sequence[PlayerSpec]
) -> Recommendation:
    """Returns what the common generator of the `players` recommends, with the options that can be set for them all."""
    model = experiment.model
    if has_own_kinds(model) or (recommend := tags_of_player(players[0]).recommend) is None:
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
    )
    recommended = recommend(summary)
    kind = find_kind(model.kind, model.options)
    accepted = kind.options if kind.declared else ()  # Another constructor may set the options itself.
    options = {name: one for name, one in recommended.options.items() if name in accepted and name not in summary.given}
    return replace(recommended, options=options)
