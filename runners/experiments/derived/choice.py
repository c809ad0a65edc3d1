"""Derives the settings that an experiment leaves out. docs/reference/commands.md summarises the rules."""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from ....agents import GeneratorWithClassifier
from ....agents.models.describing.description import Recommendation, describe_player
from ....games import PlayerSpec
from ....games.checks.personal_scope import personal_variables
from ....games.exchange.settings import merges_parameters
from ....games.model_traits import ModelFactory
from ....games.personal import ENSEMBLE, SAME, Personal
from ....topology._support.phrases import Detail
from ....topology._support.values.mappings import without
from ..experiment import Experiment, defaulted_keys, has_auto_moves, left_out, with_all_given
from ..sections.data.players import model_entries, names_in
from ..sections.model.entries import kind_tags, tags_in, with_own_messages
from ..sections.model.personal import personal_of
from ..sections.play import PlaySection
from .evaluation import evaluation_rows
from .messages import LONG_RUN_ROWS, can_balance, can_send_balanced, message_encoding, message_rows, most_rows
from .moves import moves_needed, paying_reach, plans_steps
from .predictor import Predictor, derived_predictor, ensemble_options, network_options
from .reach import Reach
from .recommendations import default_players, implied_options, recommendation
from .records import record_interval

_ENGINES = ("rounds", "virtual", "ray")
"""The engines that play black-box models with a known timing."""

_GENERAL = PlaySection()


@dataclass(frozen=True)
class DerivedSettings:
    """The values that were chosen for the keys that an experiment leaves out.

    Arguments:
        play, gossip: keys of these sections, with their values.
        options: options of the models of the common kind.
        player_options: options of single players' models, by player name.
        personal_options: options of all personal models.
        predictor: the personal model, or None.
        left_out: the `defaulted_keys`, including those that keep their general default.
        player_messages: `samples` and `balanced` of the players that keep the general defaults, by player name.
        personal_curve: whether `model.personal.curve` is set.
    """

    play: Mapping[str, Any] = field(default_factory=dict)
    gossip: Mapping[str, Any] = field(default_factory=dict)
    options: Mapping[str, Any] = field(default_factory=dict)
    player_options: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    personal_options: Mapping[str, Any] = field(default_factory=dict)
    predictor: Predictor | None = None
    left_out: frozenset[str] = field(default=frozenset(), compare=False)
    player_messages: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    personal_curve: bool = False
    _entry_names: Mapping[str, str] = field(default_factory=dict, kw_only=True, compare=False, repr=False)
    """The name in `model.players` of each player with settings of its own, by the name of its node."""

    def notes(self) -> list[str]:
        """Returns the lines that report the settings in the syntax of `--set`."""
        settings = self.assignments()
        notes = [f"derived settings: {', '.join(settings)}; a key that you give is not derived"] if settings else []
        if len(settings) > 3:  # These do not fit on a line.
            rest = f"{len(settings) - 2} more in the run's experiment.yaml"
            notes = [Detail(notes[0], f"derived settings: {', '.join(settings[:2])}, and {rest}")]
        return notes

    def assignments(self) -> list[str]:
        """Returns each setting as `key=value`."""
        sections = {"play": self.play, "gossip": self.gossip, "model.options": self.options}
        sections |= {
            f"model.players.{self._entry_name(name)}.options": own for name, own in self.player_options.items()
        }
        sections |= {f"model.players.{self._entry_name(name)}": keys for name, keys in self._entry_keys().items()}
        sections["model.personal"] = self._personal_keys()
        sections["model.personal.options"] = self.personal_options
        return [
            f"{section}.{key}={_written(value)}" for section, keys in sections.items() for key, value in keys.items()
        ]

    def applied_to(self, experiment: Experiment) -> Experiment:
        """Returns the experiment with these settings. Nothing more is derived for the result."""
        model = experiment.model
        players = dict(model.players)
        for player, options in self.player_options.items():
            name = self._entry_name(player)
            entry = players.get(name, {})
            players[name] = {**entry, "options": {**entry.get("options", {}), **options}}
        for player, keys in self._entry_keys().items():
            name = self._entry_name(player)
            players[name] = {**players.get(name, {}), **keys}
        options = {**model.personal.options, **self.personal_options}
        personal = model.personal.model_copy(update={**self._personal_keys(), "options": options})
        sections = {
            "play": experiment.play.model_copy(update=self.play),
            "gossip": replace(experiment.gossip, **self.gossip),
            "model": model.model_copy(
                update={"options": {**model.options, **self.options}, "players": players, "personal": personal}
            ),
        }
        return with_all_given(experiment.model_copy(update=sections))

    def applied_to_player(
        self, experiment: Experiment, player: Hashable, spec: PlayerSpec, entry: Mapping[str, Any]
    ) -> PlayerSpec:
        """Returns a player with these settings, given its entry of `model.players`, without reading its rows again."""
        if "samples" in self.play or self.gossip or self.player_messages:
            samples = self.play.get("samples", experiment.play.samples)
            spec = replace(spec, samples=samples, gossip=replace(spec.gossip, **self.gossip))
            spec = with_own_messages(spec, {**entry, **self.player_messages.get(str(player), {})})
        options = self.player_options.get(str(player), {} if "kind" in entry else self.options)
        if options and isinstance(old := spec.model, ModelFactory):
            factory = ModelFactory(partial(old.make, **options), old.traits, device=old.device, source=old.source)
            spec = replace(spec, model=factory)
        section = experiment.model.personal.model_copy(update=self._personal_keys())
        if self.predictor is not None and player in self.predictor.players:
            space, label = personal_variables(
                replace(spec, personal=Personal(self.predictor.kind, label=self.predictor.label))
            )
            spec = replace(spec, personal=personal_of(experiment, section, 0, space, label))
        personal = spec.personal
        if self.personal_options and isinstance(personal, Personal) and personal.kind == section.kind:
            spec = replace(spec, personal=replace(personal, options={**personal.options, **self.personal_options}))
        return spec

    def _entry_name(self, player: str) -> str:
        return self._entry_names.get(player, player)

    def _personal_keys(self) -> dict[str, Any]:
        keys: dict[str, Any] = {} if self.predictor is None else {"kind": self.predictor.kind}
        if self.personal_curve:
            keys["curve"] = True
        return keys

    def _entry_keys(self) -> dict[str, dict[str, Any]]:
        """Returns the keys of `model.players` other than options, by player name."""
        entries = {name: dict(keys) for name, keys in self.player_messages.items()}
        if self.predictor is not None:
            for player in self.predictor.unlabelled:
                entries.setdefault(str(player), {})["personal"] = None
        return entries


def derive_settings(experiment: Experiment, graph: Any, specs: Mapping[Hashable, PlayerSpec]) -> DerivedSettings:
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
    if not left_out(experiment):
        return DerivedSettings(left_out=defaulted_keys(experiment))
    chosen = _chosen_settings(experiment, graph, specs)
    names = names_in(experiment, specs)
    written = names.by_player({name: name for name in experiment.model.players}, "model.players")
    own = {*chosen.player_options, *chosen._entry_keys()}
    entry_names = {str(one): written.get(one) or str(names.name_of(one)) for one in specs if str(one) in own}
    return replace(chosen, left_out=defaulted_keys(experiment), _entry_names=entry_names)


def _chosen_settings(experiment: Experiment, graph: Any, specs: Mapping[Hashable, PlayerSpec]) -> DerivedSettings:
    has_known_engine = experiment.play.runner in _ENGINES
    if experiment.model.family is not None and experiment.privacy.uses_recipe and has_known_engine:
        return DerivedSettings(predictor=derived_predictor(experiment, specs, Recommendation()))
    if not all(map(_has_one_black_box, specs.values())):
        return DerivedSettings()
    players = list(specs.values())
    defaults = default_players(experiment, specs)
    uniform = experiment
    own: Mapping[Hashable, Mapping[str, Any]] = {}
    if 0 < len(defaults) < len(specs):
        # These are the settings of a game of default generators, with exceptions for the players that name their own.
        entries = {name: entry for name, entry in experiment.model.players.items() if "kind" not in entry}
        uniform = experiment.model_copy(update={"model": experiment.model.model_copy(update={"players": entries})})
        own = without(model_entries(experiment, specs), *defaults)
    recommended = recommendation(uniform, list(defaults.values()) or players, players)
    chosen = _with_messages(uniform, graph, specs, recommended, own)

    predictor = derived_predictor(experiment, specs, recommended) if has_known_engine else None
    of_personal = network_options(experiment, recommended)
    personal_kind = experiment.model.personal.kind if predictor is None else predictor.kind
    if personal_kind == ENSEMBLE or (predictor is not None and personal_kind != SAME):
        of_personal = ensemble_options(experiment, specs, recommended)
    chosen = replace(chosen, personal_options=of_personal, predictor=predictor)
    moves = chosen.play.get("moves", experiment.play.moves)
    if has_known_engine and (every := record_interval(experiment, players, moves)):
        chosen = replace(chosen, play={**chosen.play, "every": every})

    player_options = implied_options(specs)
    if player_options and not experiment.model.players:  # All players have the same.
        return replace(chosen, options=next(iter(player_options.values())) | recommended.options)
    named_kinds = [entry.get("kind") for entry in experiment.model.players.values()]
    if chosen.options and experiment.model.kind in named_kinds:  # That player would inherit `model.options`.
        of_defaults = {str(player): chosen.options for player in defaults}
        return replace(chosen, options={}, player_options={**player_options, **of_defaults})
    return replace(chosen, player_options=player_options)


def _with_messages(
    experiment: Experiment,
    graph: Any,
    specs: Mapping[Hashable, PlayerSpec],
    recommended: Recommendation,
    own: Mapping[Hashable, Mapping[str, Any]],
) -> DerivedSettings:
    """Returns the recommended options, with the number, the size and the format of messages.

    Arguments:
        own: the entries of `model.players` that name a generator, and that have been taken out of the experiment.
    """
    if not _needs_few_exchanges(experiment):
        return DerivedSettings(options=recommended.options)
    reach = Reach.of(graph)
    if recommended.nearby_suffices:
        reach = paying_reach(experiment, reach, graph, specs)
    players = list(specs.values())
    may_be_short = all(_learns_in_one_move(experiment, specs[player], entry) for player, entry in own.items())
    moves = moves_needed(experiment, reach, players) if may_be_short else None
    rows = message_rows(experiment, reach, players, recommended.message_factor)
    if rows is None:
        return DerivedSettings(play=_left_out_of(experiment, "play", moves=moves), options=recommended.options)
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
            exceptions[str(player)] = keys
    return DerivedSettings(play=play, gossip=gossip, options=recommended.options, player_messages=exceptions)


def _left_out_of(experiment: Experiment, section: str, **values: Any) -> dict[str, Any]:
    """Returns the values of those keys of a section that the experiment leaves out. None and False are no values."""
    open_keys = left_out(experiment)
    return {key: value for key, value in values.items() if value and f"{section}.{key}" in open_keys}


def _learns_in_one_move(experiment: Experiment, spec: PlayerSpec, entry: Mapping[str, Any]) -> bool:
    """Returns whether a generator is known to need no further moves once all rows have reached it."""
    tags = kind_tags(entry["kind"])
    if plans_steps(experiment, tags) or "step" in entry.get("options", {}):
        return False
    return replace(describe_player(spec), tags=tags).learns_in_one_move  # The tags may be those of a factory.


def _written(value: Any) -> str:
    if value is None:
        return "null"
    return value if isinstance(value, str) else str(value).lower()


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
