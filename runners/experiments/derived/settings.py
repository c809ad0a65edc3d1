"""The record of the values that were derived for an experiment, which applies them to it and to its players."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from ....games import PlayerSpec
from ....games.checks.personal_scope import personal_variables
from ....games.model_traits import ModelFactory
from ....games.personal import Personal
from ....topology._support.phrases import Detail
from ....topology._support.values.mappings import without
from ..experiment import Experiment, with_all_given
from ..sections.data.players import model_entries
from ..sections.model.entries import generator_of, with_own_messages
from ..sections.model.personal import personal_of
from ..sections.section import Section
from .predictor import Predictor

type Sections = Mapping[tuple[str, ...], Mapping[str, Any]]
"""Keys with their values, by the path of their section, as in `{("model", "options"): {"prior": "own"}}`."""


@dataclass(frozen=True)
class DerivedSettings:
    """The values that were chosen for the keys that an experiment leaves out.

    Arguments:
        sections: the values, in the order in which they are reported.
        predictor: the personal model behind a derived `model.personal.kind`, or None.
        left_out: the `defaulted_keys`, including those that keep their general default.
    """

    sections: Sections = field(default_factory=dict)
    predictor: Predictor | None = None
    left_out: frozenset[str] = field(default=frozenset(), compare=False)

    @property
    def play(self) -> Mapping[str, Any]:
        """The derived keys of the section `play`."""
        return self.within("play")

    def within(self, *section: str) -> Mapping[str, Any]:
        """Returns the derived keys of the section with this path."""
        return self.sections.get(section, {})

    def with_values(self, *section: str, **values: Any) -> DerivedSettings:
        """Returns these settings with further keys of a section."""
        return replace(self, sections={**self.sections, section: {**self.within(*section), **values}})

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
        return [
            f"{'.'.join(section)}.{key}={_written(value)}"
            for section, values in self.sections.items()
            for key, value in values.items()
        ]

    def applied_to(self, experiment: Experiment) -> Experiment:
        """Returns the experiment with these settings. Nothing more is derived for the result."""
        for section, values in self.sections.items():
            if values:
                experiment = _updated(experiment, section, values)
        return with_all_given(experiment)

    def applied_to_players(
        self, experiment: Experiment, specs: Mapping[Hashable, PlayerSpec]
    ) -> Mapping[Hashable, PlayerSpec]:
        """Returns the players of an experiment with these settings, without reading their rows again."""
        if not self.assignments():
            return specs
        complete = self.applied_to(experiment)
        given_entries = model_entries(experiment, specs)
        entries = model_entries(complete, specs)
        players = {}
        for player, spec in specs.items():
            entry = entries.get(player, {})
            gossip = replace(spec.gossip, **self.within("gossip"))
            step = replace(spec.step, **self.within("model", "step"))
            model = spec.model
            _, given = generator_of(experiment.model, given_entries.get(player, {}))
            options = without(generator_of(complete.model, entry)[1], *given)
            if options and isinstance(model, ModelFactory):
                make = partial(model.make, **options)
                model = ModelFactory(make, model.traits, device=model.device, source=model.source)
            personal = self._personal(complete, player, spec)
            spec = replace(spec, samples=complete.play.samples, gossip=gossip, sender=complete.model.sender)
            spec = replace(spec, step=step, model=model, personal=personal)
            players[player] = with_own_messages(spec, entry)
        return players

    def _personal(self, complete: Experiment, player: Hashable, spec: PlayerSpec) -> Any:
        section = complete.model.personal
        if self.predictor is not None and player in self.predictor.players:
            predicting = replace(spec, personal=Personal(self.predictor.kind, label=self.predictor.label))
            return personal_of(complete, section, 0, *personal_variables(predicting))
        personal = spec.personal
        if not isinstance(personal, Personal) or personal.kind != section.kind:
            return personal
        options = {**personal.options, **self.within("model", "personal", "options")}
        return replace(personal, options=options, curve=self.within("model", "personal").get("curve", personal.curve))


def _updated(section: Any, path: Sequence[str], values: Mapping[str, Any]) -> Any:
    """Returns a copy of a section, a dataclass or a mapping, in which the part at a path has these values."""
    if path:
        name, *rest = path
        inner = section.get(name, {}) if isinstance(section, dict) else getattr(section, name)
        values = {name: _updated(inner, rest, values)}
    if isinstance(section, dict):
        return {**section, **values}
    return section.model_copy(update=values) if isinstance(section, Section) else replace(section, **values)


def _written(value: Any) -> str:
    if value is None:
        return "null"
    return value if isinstance(value, str) else str(value).lower()
