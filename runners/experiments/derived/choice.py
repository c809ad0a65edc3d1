"""Derives the settings that an experiment leaves out. docs/reference/commands.md summarises the rules."""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from ....agents import GeneratorWithClassifier
from ....games import PlayerSpec
from ....games.checks.personal_scope import personal_variables
from ....games.data.reading_rules import DataRule
from ....games.exchange.settings import merges_parameters
from ....games.model_traits import ModelFactory
from ....games.personal import ENSEMBLE, SAME, Personal
from ....topology.formats.assembly import plain_name
from ..experiment import Experiment, defaulted_keys, left_out, with_all_given
from ..sections.model.lookup import tags_in
from ..sections.model.personal import personal_of
from .evaluation import evaluation_rows
from .messages import LONG_RUN_ROWS, can_balance, message_encoding, message_rows
from .mixed_kinds import default_players, without_own_kinds
from .model_options import model_options, personal_options
from .moves import moves_needed, paying_reach
from .notice import disclosure_notes, suggestion_notes
from .predictor import Predictor, derived_predictor, ensemble_options
from .reach import Reach

_ENGINES = ("rounds", "virtual", "ray")
"""The engines that play black-box models with a known timing."""


@dataclass(frozen=True)
class DerivedSettings:
    """The values that were chosen for the keys that an experiment leaves out.

    Arguments:
        play, gossip: keys of these sections, with their values.
        options: options of all players' models.
        player_options: options of single players' models, by player name.
        personal_options: options of all personal models.
        predictor: the personal model, or None.
        left_out: the `defaulted_keys`, including those that keep their general default.
        suggested: the settings, as `key=value`, that are not applied because some players name their generator.
    """

    play: Mapping[str, Any] = field(default_factory=dict)
    gossip: Mapping[str, Any] = field(default_factory=dict)
    options: Mapping[str, Any] = field(default_factory=dict)
    player_options: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    personal_options: Mapping[str, Any] = field(default_factory=dict)
    predictor: Predictor | None = None
    left_out: frozenset[str] = field(default=frozenset(), compare=False)
    suggested: tuple[str, ...] = ()

    def notes(self) -> list[str]:
        """Returns the lines that report the settings in the syntax of `--set`, and their cost in privacy."""
        settings = self.assignments()
        notes = [f"derived settings: {', '.join(settings)}"] if settings else []
        return [*notes, *disclosure_notes(settings), *suggestion_notes(self.suggested)]

    def assignments(self) -> list[str]:
        """Returns each setting as `key=value`."""
        sections = {"play": self.play, "gossip": self.gossip, "model.options": self.options}
        sections |= {f"model.players.{name}.options": own for name, own in self.player_options.items()}
        sections |= {f"model.players.{name}": {"personal": None} for name in self._without_predictor()}
        sections["model.personal"] = self._personal_keys()
        sections["model.personal.options"] = self.personal_options
        return [
            f"{section}.{key}={_written(value)}" for section, keys in sections.items() for key, value in keys.items()
        ]

    def applied_to(self, experiment: Experiment) -> Experiment:
        """Returns the experiment with these settings. Nothing more is derived for the result."""
        model = experiment.model
        players = dict(model.players)
        spellings = {plain_name(name): name for name in players}
        for player, options in self.player_options.items():
            name = spellings.get(plain_name(player), player)
            entry = players.get(name, {})
            players[name] = {**entry, "options": {**entry.get("options", {}), **options}}
        for player in self._without_predictor():
            name = spellings.get(plain_name(player), player)
            players[name] = {**players.get(name, {}), "personal": None}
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

    def applied_to_player(self, experiment: Experiment, player: Hashable, spec: PlayerSpec) -> PlayerSpec:
        """Returns a player's specification with these settings, without reading its rows again."""
        if "samples" in self.play:
            spec = replace(spec, samples=self.play["samples"], gossip=replace(spec.gossip, **self.gossip))
        options = self.player_options.get(str(player), self.options)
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

    def _personal_keys(self) -> dict[str, Any]:
        if self.predictor is None:
            return {}
        keys: dict[str, Any] = {"kind": self.predictor.kind}
        if self.predictor.curve:
            keys["curve"] = True
        return keys

    def _without_predictor(self) -> list[str]:
        return [] if self.predictor is None else [str(player) for player in self.predictor.unlabelled]


def derive_settings(experiment: Experiment, graph: Any, specs: Mapping[Hashable, PlayerSpec]) -> DerivedSettings:
    """Chooses the settings that an experiment leaves out.

    The keys of `play` and `gossip` are derived only if all models have the tag `few_exchanges`, the engine is built
    in, and players do not merge parameters. `data.distil` and DP-SGD keep the general defaults too.

    Arguments:
        graph: the graph with its weights α.
        specs: the players, built with the general defaults. They may have summaries in place of their rows.
    """
    return replace(_chosen_settings(experiment, graph, specs), left_out=defaulted_keys(experiment))


def _chosen_settings(experiment: Experiment, graph: Any, specs: Mapping[Hashable, PlayerSpec]) -> DerivedSettings:
    if DataRule.DERIVED_SETTINGS not in experiment.data.rules:
        return DerivedSettings()
    has_known_engine = experiment.play.runner in _ENGINES
    if experiment.model.family is not None and experiment.privacy.uses_recipe and has_known_engine:
        return DerivedSettings(predictor=derived_predictor(experiment, specs))
    if not all(map(_has_one_black_box, specs.values())):
        return DerivedSettings()
    options, player_options = model_options(experiment, specs)
    play: dict[str, Any] = {}
    gossip: dict[str, Any] = {}
    open_keys = left_out(experiment)
    if open_keys & {"play.moves", "play.samples"} and _needs_few_exchanges(experiment):
        reach = Reach.of(graph)
        if options.get("covariance") == "shared":
            reach = paying_reach(experiment, reach, graph, specs)
        players = list(specs.values())
        play = _length_and_size(experiment, reach, players)
        if "samples" in play:
            gossip = _message_format(experiment, players, play["samples"])
            if "play.measure" in open_keys and (measured := evaluation_rows(experiment, players)):
                play["measure"] = measured
    predictor = derived_predictor(experiment, specs) if has_known_engine else None
    of_personal = personal_options(experiment, options)
    personal_kind = experiment.model.personal.kind if predictor is None else predictor.kind
    if personal_kind == ENSEMBLE or (predictor is not None and personal_kind != SAME):
        of_personal = ensemble_options(experiment, specs, options)
    suggested = _suggested_settings(experiment, graph, specs).assignments()
    return DerivedSettings(play, gossip, options, player_options, of_personal, predictor, suggested=tuple(suggested))


def _suggested_settings(experiment: Experiment, graph: Any, specs: Mapping[Hashable, PlayerSpec]) -> DerivedSettings:
    """Returns the further settings that the players with the default generator would get if no player named one."""
    defaults = default_players(experiment, specs)
    if not defaults or len(defaults) == len(specs):
        return DerivedSettings()
    uniform = without_own_kinds(experiment)
    options, _ = model_options(uniform, defaults)
    options.pop("prior", None)  # The predictor has it, from the classes of all players.
    play: dict[str, Any] = {}
    open_keys = left_out(experiment)
    if "play.samples" in open_keys and _needs_few_exchanges(uniform) and not _needs_few_exchanges(experiment):
        play = _length_and_size(uniform, Reach.of(graph), list(specs.values()))
    return DerivedSettings(play, options=options)


def _length_and_size(experiment: Experiment, reach: Reach, players: list[PlayerSpec]) -> dict[str, Any]:
    """Returns `moves` and `samples`, as far as they are left out and can be derived."""
    open_keys = left_out(experiment)
    play: dict[str, Any] = {}
    if "play.moves" in open_keys and (moves := moves_needed(experiment, reach, players)):
        play["moves"] = moves
    if "play.samples" in open_keys and (rows := message_rows(experiment, reach, players)):
        if "play.moves" in open_keys and "moves" not in play:
            rows = min(rows, LONG_RUN_ROWS)
        play["samples"] = rows
    return play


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
    built_for_default_length = experiment.data.distil or any(tags.privacy == "steps" for tags in all_tags)
    return all(tags.few_exchanges for tags in all_tags) and not built_for_default_length


def _message_format(experiment: Experiment, players: list[PlayerSpec], rows: int) -> dict[str, Any]:
    """Returns the keys of `gossip` that go with a derived message size."""
    open_keys = left_out(experiment)
    gossip: dict[str, Any] = {}
    if "gossip.balanced" in open_keys and can_balance(players, rows):
        gossip["balanced"] = True
    if "gossip.encoding" in open_keys:
        gossip["encoding"] = message_encoding(experiment, players)
    return gossip
