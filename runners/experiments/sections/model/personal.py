"""Builds the specifications of the personal models that the keys `model.personal` and `model.players` describe."""

import inspect
from collections.abc import Hashable, Sequence
from dataclasses import replace

from pydantic import ValidationError

from .....agents.models.seeding import draw_seed
from .....games import Dataset, PlayerSpec, Space
from .....games.checks.personal_scope import personal_variables
from .....games.data.streams import Purpose, spawned_rng
from .....games.personal import ENSEMBLE, NETWORKS, SAME, Personal
from .....topology import named, require_name
from .....topology._support.values.mappings import without
from ....storage.model_cache import cached_model, is_cached_name
from ...experiment import Experiment, ExperimentError
from ..adversaries import attacks_of
from ..data.players import names_in
from .black_boxes import black_box
from .keys import PersonalSection
from .kinds import BLACK_BOXES, neural


def personal_sections(experiment: Experiment, players: Sequence[Hashable]) -> dict[Hashable, PersonalSection]:
    """Returns the settings of each player that has a personal model.

    The sample of `model.personal.sample` is drawn from the honest players without an entry of their own. It depends
    only on the seed and on these players, and a larger sample contains a smaller one.
    """
    common = experiment.model.personal
    names = names_in(experiment, players)
    overrides = names.by_player(experiment.model.players, "model.players")
    own = {player: entry["personal"] for player, entry in overrides.items() if "personal" in entry}
    if common.kind is None and not own:
        return {}
    commons = names.nodes(experiment.commons, "commons")
    chosen = [player for player in players if player not in own and player not in commons]
    if common.sample is not None:
        attackers = attacks_of(experiment.conduct, names)
        order = (players[k] for k in spawned_rng(experiment.seed, Purpose.PERSONAL).permutation(len(players)))
        eligible = set(chosen).difference(attackers)
        chosen = [player for player in order if player in eligible][: common.sample]
    sections = dict.fromkeys(chosen, common)
    sections |= {
        player: _merged(common, entry, names.name_of(player)) for player, entry in own.items() if entry is not None
    }
    return {player: section for player, section in sections.items() if section.kind is not None}


def with_personal(
    experiment: Experiment, section: PersonalSection, position: int, spec: PlayerSpec, dataset: Dataset | None
) -> PlayerSpec:
    """Returns a player's specification with its personal model. `dataset` is None for synthetic data."""
    variables = section.options.get("variables")
    if variables is None and dataset is not None:  # This excludes the generator's latent variables.
        variables = [name for name in spec.variables.names if name in dataset.batch.space]
    if not isinstance(variables, list | None):
        raise ExperimentError(f"`variables` of the personal model is {variables!r}, expected a list of names")
    label = None if dataset is None else dataset.predicted
    names = None if variables is None else tuple(variables)
    space, label = personal_variables(replace(spec, personal=Personal("cnn", label=label, variables=names)))
    return replace(spec, personal=personal_of(experiment, section, position, space, label))


def personal_of(
    experiment: Experiment, section: PersonalSection, position: int, space: Space, label: str | None
) -> Personal:
    """Returns the personal model of the player at a position in the graph's order, over the given variables."""
    name, options = str(section.kind), without(section.options, "variables")
    kind = _find_personal(name)
    if name == SAME:
        options = dict(section.options)  # `Personal` refuses all of them
    elif name in NETWORKS:
        neural("Judge")  # reports a missing torch with its remedy
    elif name in BLACK_BOXES or (inspect.isclass(kind) and hasattr(kind, "generate") and hasattr(kind, "learn")):
        seed = draw_seed(spawned_rng(experiment.seed, Purpose.PERSONAL, position))
        dataset = Dataset(experiment.data.source, space.empty(), label if label in space.labels else None)
        kind = black_box(name, options, dataset, seed, key="model.personal.options")
        options = {}
    return Personal(
        kind,
        options,
        training=section.training,
        source_weights=section.source_weights,
        class_weights=section.class_weights,
        own_rows=section.own_rows,
        curve=section.curve,
        label=label,
        variables=None if name == SAME else space.names,
    )


def _find_personal(name: str) -> object:
    """Returns the user's class, function or object. A built-in kind remains a name."""
    if is_cached_name(name):
        return cached_model(name)
    return named("model kind", name, {known: known for known in (SAME, ENSEMBLE, *NETWORKS, *BLACK_BOXES)})


def _merged(common: PersonalSection, own: object, player: Hashable) -> PersonalSection:
    """Returns the common settings with those of one player. Options are inherited only within the same kind."""
    place = f"model.players.{player}.personal"
    if not isinstance(own, dict) or not isinstance(own.get("options", {}), dict):
        raise ExperimentError(f"{place} is {own!r}, expected keys such as {{kind: cnn, options: {{}}}}, or null")
    for key in own:
        require_name(f"key of {place},", key, [name for name in PersonalSection.model_fields if name != "sample"])
    if own.get("kind", common.kind) is None and "kind" not in own:
        raise ExperimentError(f"{place} has no kind; give it one, or set model.personal.kind")
    inherited = common.options if own.get("kind", common.kind) == common.kind else {}
    try:
        return PersonalSection(**{**dict(common), **own, "options": {**inherited, **own.get("options", {})}})
    except ValidationError as error:
        first = error.errors()[0]
        raise ExperimentError(f"{place}.{first['loc'][0]} is {first['input']!r}: {first['msg']}") from None
