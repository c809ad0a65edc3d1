"""Checks the conditions that the keys of an experiment declare: their conflicts, and when they have no effect.

A conflict that depends on the data, the graph or a single player is checked by the builder, with `require_unused`.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from ...games import Exchange, FleetGame, Game, Gossip
from ...games.data.sets.registry import DATA_SETS
from ...games.data.spec import OWN_FILES
from ...games.fleet.graphs import ARRAY_GRAPHS
from ...games.game import unused_sampling
from ...topology import require_name
from ...topology._support.ignored import warn_ignored
from ...topology._support.values.mappings import without
from ..engines.published import PUBLISHING_ENGINES
from ..network.durations import Duration
from ..network.public_networks import GENERATED, PUBLIC_NETWORKS
from .capabilities import usage_in
from .experiment import Experiment, ExperimentError, left_out
from .sections.model.stages import review_stages
from .sections.network.events import review_times
from .sections.network.timeline import Timeline
from .sections.section import Conflict, Key, NoEffect, NoEffectInGame, Section, given, keys_of

type Review = dict[str, str | None]
"""The result of checking which settings of an experiment have an effect.

It maps the dotted key of each checked non-default setting to the reason why it has no effect, or else to None.
"""


_TIMETABLES = ("network.events", "network.events_file", "network.partitions", "changes.files")


def require_game(experiment: Experiment) -> None:
    """Raises `ExperimentError` if the settings that define the game of an experiment conflict."""
    if ":" not in experiment.data.source:  # first, or a misspelt source would be reported as a conflict
        require_name("data source", experiment.data.source, ["synthetic", "mixed", *OWN_FILES, *DATA_SETS])
    _refuse(experiment, "game")
    has_arrays = experiment.topology.generator in ARRAY_GRAPHS
    if experiment.model.start == "common" and not has_arrays:
        raise ExperimentError("model.start is 'common', which needs a graph of arrays; leave it out")
    if has_arrays or experiment.data.where == "players":  # The engine then decides how the game is built.
        require_play(experiment)


def require_effect(*reviews: Review) -> None:
    """Raises `ExperimentError` for the settings that have no effect in any of the reviewed experiments.

    Only what starts a new run or study calls this. A stored run may have such settings, and so may a single trial.
    The settings of a disabled tracker are accepted, because no result depends on them.
    """
    if reasons := [reason for key, reason in ignored_in(*reviews).items() if not key.startswith("observe.")]:
        raise ExperimentError("\n".join(reasons))


def require_effect_in_run(experiment: Experiment, review: Review) -> None:
    """Calls `require_effect`, and warns of what it accepts. A run of a given length may end before its first event."""
    require_effect(review if "play.moves" in left_out(experiment) else without(review, *_TIMETABLES))
    for message in ignored_in(review).values():
        warn_ignored(message)


def require_budgets(experiment: Experiment) -> None:
    """Raises `ExperimentError` for settings that would break a privacy budget. Call it if any player has a budget."""
    _refuse(experiment, "budget")


def require_play(experiment: Experiment, game: Game | FleetGame | None = None) -> None:
    """Raises `ExperimentError` for settings that the engine or the exchange of an experiment does not support.

    The features that depend on the data are checked only if the `game` is given.
    """
    try:
        usage_in(experiment, game).require_support()
    except ValueError as error:
        raise ExperimentError(str(error)) from None
    _refuse(experiment, "play")


def review_settings(experiment: Experiment) -> Review:
    """Finds the settings that have no effect, as far as this can be decided without building the game.

    >>> from nashgossip.runners import load_experiment
    >>> review_settings(load_experiment("ring", ["audit.stride=2"]))
    {'audit.stride': 'audit.stride has no effect: no batches are kept; set audit.batches=20, or leave it out'}
    """
    parts = usage_in(experiment).review()
    return parts | _review(experiment, NoEffect) | ignored_in(parts)


def stand_in_warning(experiment: Experiment) -> str | None:
    """Returns a warning if a generated network is played in place of a public network that was not found."""
    sites = experiment.network.sites
    name = (sites.file or "").removeprefix(GENERATED)
    if sites.if_missing != "generate" or name == sites.file or name not in PUBLIC_NETWORKS:
        return None
    public = PUBLIC_NETWORKS[name]
    return (
        f"the network {name} was not found, so the results are for a generated network of {public.sites} sites; for "
        f"the measured one, put {public.file} into $NASHGOSSIP_DATA/{public.folder}, or set network.sites.file={name} "
        "and network.sites.if_missing=download"
    )


def first_message_obstacle(experiment: Experiment) -> str | None:
    """Returns the reason why the first messages of an experiment are not worth keeping or cannot be kept, or None."""
    if experiment.play.runner not in PUBLISHING_ENGINES:
        return f"the runner {experiment.play.runner} keeps no messages"
    if experiment.data.pool or experiment.data.distil:
        return "players train on the rows of others (data.pool or data.distil)"
    exchange = Exchange.of(experiment.play.exchange)
    if exchange is not None and exchange.forwards != "rows":
        return "messages hold parameters, and not rows"
    if experiment.model.start == "reference":
        return "first messages do not depend on private rows (model.start)"
    return None


def review_for_game(experiment: Experiment, game: Game | FleetGame, timeline: Timeline) -> Review:
    """Finds the settings of an experiment that have no effect on the given game and timeline."""
    if not isinstance(game, Game):
        return {}
    # A study accepts the settings of a personal model if the exchange of another trial uses them.
    personal = experiment.model.personal
    names = [*given(personal).keys() - {"kind", "options"}, *(f"options.{name}" for name in personal.options)]
    review: Review = dict.fromkeys(f"model.personal.{name}" for name in names)
    review |= usage_in(experiment, game).review() | _review(experiment, NoEffectInGame, game)
    if experiment.gossip.sampling == "stratified" and game.exchange is None:
        review["gossip.sampling"] = unused_sampling(game)
    return review | review_stages(experiment, game) | review_times(experiment, timeline)


def ignored_in(*reviews: Review) -> dict[str, str]:
    """Returns the reason of each key that has no effect in some of the reviews, and an effect in none."""
    effective = {key for review in reviews for key, reason in review.items() if reason is None}
    return {key: reason for review in reviews for key, reason in review.items() if reason and key not in effective}


def _refuse(experiment: Experiment, stage: str) -> None:
    for prefix, name, section, declared in _settings(experiment, keys_of(Experiment), ""):
        for one in declared.conditions:
            if isinstance(one, Conflict) and one.stage == stage and one.when(section, experiment):
                value = getattr(section, name)
                raise ExperimentError(
                    one.error.format(key=prefix + name, name=name, value=value, s=section, e=experiment)
                )


def _review(experiment: Experiment, kind: type[NoEffect | NoEffectInGame], *game: Game) -> Review:
    review: Review = {}
    for prefix, name, section, declared in _settings(experiment, keys_of(Experiment), ""):
        key = prefix + name
        for one in declared.conditions:
            if isinstance(one, kind) and not review.get(key):
                remedy = f"{one.remedy}, or leave it out" if one.remedy else "leave it out"
                warning = f"{one.reason}; {remedy}".format(s=section, e=experiment, at=prefix)
                review[key] = f"{key} has no effect: {warning}" if one.when(section, experiment, *game) else None
    return review


def _settings(section: Any, keys: Mapping[str, Key], prefix: str) -> Iterator[tuple[str, str, Any, Key]]:
    """Yields each declared key that differs from its default, in a section and in those nested in it.

    Each item has the dotted prefix of the key's section, the key's name, the section, and the key's declaration.
    """
    for name, value in given(section).items():
        if name not in keys:
            continue
        yield prefix, name, section, keys[name]
        parts = {name: value}
        if name in ("players", "edges") and value:
            parts = {f"{name}.{k}": v for k, v in (value.items() if isinstance(value, dict) else enumerate(value))}
        for place, part in parts.items():
            if isinstance(part, Section):
                yield from _settings(part, keys_of(type(part)), f"{prefix}{place}.")
            elif isinstance(part, Duration | Gossip):
                yield from _settings(part, keys[name].parts, f"{prefix}{place}.")
