"""Compares graphs and other settings on a user's data."""

from collections.abc import Hashable, Mapping
from typing import Any

from ...games.data.readers.parsed_files import parsing_once
from ..experiments.files.python_values import Settings, setting_texts
from ..storage.paths import RunPath
from ..studies.definition.drafting import draft_study
from ..studies.definition.graph_choices import GRAPHS, graph_choices
from ..studies.results import Study
from ..studies.run import study
from .arguments import explaining_options, path_and_settings, tell_assumptions
from .recipe import SEEDED_NOISE, recipe_settings
from .run import require_outside_data


def study_data(
    data: Any,
    *,
    label: Hashable = None,
    player: Hashable = None,
    graph: Any = None,
    epsilon: float | None = None,
    settings: Settings = (),
    vary: Mapping[str, Any] | None = None,
    out: RunPath | str | None = None,
    **options: Any,
) -> Study:
    """Compares settings on your data, with three paired seeds each, as `nashgossip study PATH` does.

    Arguments:
        data, label, player: as for `run_data`.
        graph: one graph as for `run_data`, or the graphs to compare, as a dictionary by name or as a list. The column
            `topology` of the results names them.
        epsilon: the budget ε of each player. The noise is seeded, so the results show its cost, but are not private.
        settings: any keys of an experiment or a study, such as `{"play.moves": 20, "seeds": 5}`.
        vary: the values of further keys, such as `{"alpha.self_weight": [0.1, 0.5]}`. All combinations are played.
        out: the directory of the study. Its unchanged trials are reused. The default is a new directory in `runs`.
        options: further arguments of `study`, such as `measure`, `jobs` and `address`.

    Returns:
        The finished study. `study.answer` names the best setting, `study.frame("points")` has the means over the
        seeds, and `study.frame("curves")` has the distances over time. Pass it to `draw_convergence` for their plot.

    Raises:
        ValueError: the data is ambiguous, or a setting is invalid; see also `study`.
    """
    varied = dict(vary or {})
    compared = varied.pop(GRAPHS, ())
    if isinstance(graph, Mapping | list | tuple):
        if compared:
            raise ValueError("both graph and vary['topology'] list graphs; give only one of them")
        compared = graph
        graph = None
    with explaining_options(), parsing_once():
        path, given = path_and_settings(data, label, player, graph)
        given += setting_texts(settings)
        given += setting_texts({f"vary.{key}": values for key, values in varied.items()})
        draft = draft_study(path, [*recipe_settings(epsilon, secret=False), *given], graph_choices(compared))
        require_outside_data(draft.experiment, out)
    tell_assumptions(draft.notes if epsilon is None else [*draft.notes, SEEDED_NOISE])
    return study(draft.content, out=out, **options)
