"""Proposes a graph for a user's data."""

from collections.abc import Hashable, Mapping
from dataclasses import replace
from typing import Any

from ...games.data.sources.parsed import parsing_once
from ...games.theory.graph_design.goal import Objective
from ..experiments.drafting.draft import draft_experiment
from ..experiments.files.overrides import full_key, setting_key, setting_value, with_settings
from ..experiments.files.python_values import Settings, overrides_of
from ..forecasts.designing import Design, design_experiment, follows_graph, wish_of
from ..runs.showing.progress import notes_for_caller
from .arguments import data_and_settings, explaining_options, tell_assumptions


def design(
    data: Any,
    *,
    label: Hashable = None,
    player: Hashable = None,
    graph: Any = None,
    max_neighbours: int | None = None,
    objective: Objective = "time",
    target_pooled: float | None = None,
    settings: Settings = (),
    progress: bool = True,
) -> Design:
    """Proposes the graph, the weights and the message size with which the sites reach their pooled data soonest.

    The edges are chosen for the data and the network together, and no model is trained. The proposal holds for fully
    expressive models, so check it in play: a real model amplifies its own error at a low self-weight. It depends on the
    private rows. docs/reference/forecasts.md has the method.

    Arguments:
        data, label, player, progress: as for `run_data`.
        graph: the edges that may be used, in any form that `run_data` takes. By default any two sites may be joined.
        max_neighbours: the largest number of senders of a site, and of its receivers.
        objective: whether the forecast `time` or the `bytes` until the target are minimised.
        target_pooled: the mean distance to the pooled data that is to be reached. The default is a quarter of the
            distance of sites that train alone.
        settings: any keys of an experiment, such as those of the `network`. If they give `alpha.self_weight`,
            `play.samples`, `play.moves` or `play.time_limit`, these are kept, and the forecast ends with the run.

    Returns:
        An object with the `graph` and the `settings` to play, and their `forecast`.

    Raises:
        ValueError: the data is ambiguous, a setting is invalid, or the game has no forecast.
    """
    with explaining_options(), parsing_once():
        source, of_arguments, changes = data_and_settings(data, label, player, graph, settings)
        overrides = [*of_arguments, *changes]
        draft = draft_experiment(source, overrides)
        tell_assumptions(draft.notes, shown=progress)
        given = with_settings({}, overrides)
        is_restricted = not given.get("topology", {}).keys().isdisjoint({"file", "generator"})
        wish = wish_of(
            given,
            is_restricted=is_restricted,
            objective=objective,
            max_neighbours=max_neighbours,
            target_pooled=target_pooled,
        )
        found = design_experiment(draft.experiment(), wish)

    if not isinstance(settings, Mapping):
        settings = {setting_key(one): setting_value(one) for one in overrides_of(settings)}
    kept = {key: value for key, value in settings.items() if full_key(key).split(".")[0] not in ("topology", "alpha")}
    chosen = {key: value for key, value in found.settings.items() if follows_graph(key) or not _is_given(key, given)}
    forecast = replace(found.forecast, notes=notes_for_caller(draft.notes))
    return replace(found, settings=kept | chosen, forecast=forecast)


def _is_given(key: str, given: Mapping[str, Any]) -> bool:
    section, _, name = key.partition(".")
    return name in given.get(section, {})
