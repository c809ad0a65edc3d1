"""Compares graphs and other settings on a user's data, by playing them or by a forecast."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...games import Game
from ...games.checks.privacy_caveats import privacy_caveats
from ...games.data.sources.parsed import parsing_once
from ...topology._support.signatures import parameters_of
from ...topology._support.values.mappings import only
from ..experiments.data_view import data_lines
from ..experiments.derived.notice import showing_notes
from ..experiments.experiment import Experiment
from ..experiments.files.loading import experiment_of
from ..experiments.files.python_values import Settings, overrides_of
from ..experiments.prepare import prepare, prepare_for_forecast
from ..forecasts.forecasting import forecast_study
from ..forecasts.result import Forecast
from ..runs.showing.introduction import write_assumptions
from ..runs.showing.progress import notes_for_caller
from ..storage.paths import RunPath
from ..studies.checks.problems import reporting_all_problems
from ..studies.definition.drafting import StudyDraft, draft_study
from ..studies.definition.graph_choices import GRAPHS, graph_choices
from ..studies.definition.loading import parse_study
from ..studies.definition.study_file import StudyFile
from ..studies.planning.trials import plan_trials
from ..studies.results import Study
from ..studies.run import study
from .arguments import data_and_settings, explaining_options, tell_assumptions
from .options import recipe_settings, with_options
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
    progress: bool = True,
    **options: Any,
) -> Study:
    """Compares settings on your data, with three paired seeds each, as `nashgossip study PATH` does.

    Arguments:
        data, label, player: as for `run_data`.
        graph: one graph as for `run_data`, or the graphs to compare, as a dictionary by name or as a list. The column
            `topology` of the results names them.
        epsilon: the budget ε of each player. Each trial spends it again, so the results are not private.
        settings: any keys of an experiment or a study, such as `{"play.moves": 20, "seeds": 5}`.
        vary: the values of further keys, such as `{"alpha.self_weight": [0.1, 0.5]}`. All combinations are played.
        out: the directory of the study. Its unchanged trials are reused. The default is a new directory in `runs`.
        progress: as for `run_data`.
        options: further arguments of `study`, such as `target_pooled`, `measure`, `jobs` and `address`.

    Returns:
        The finished study. `study.answer` names the best setting, `study.frame("answer")` has the means that it
        quotes, and `study.frame("curves")` has the distances over time. Pass it to `draw_convergence` for their plot.

    Raises:
        ValueError: the data is ambiguous, or a setting is invalid; see also `study`.
    """
    _require_study_arguments("study_data", options)
    with explaining_options(), parsing_once():
        draft = _drafted(data, label, player, graph, epsilon, settings, vary)
        require_outside_data(draft.experiment, out)
        tell_assumptions(draft.notes, shown=progress)
        on_data, caveats = checked_data_notes(draft, _data_command(data))
        tell_assumptions(on_data, shown=progress)
        tell_assumptions(caveats)
    found = study(draft.content, out=out, progress=progress, **options)
    write_assumptions(found.path, [*draft.notes, *on_data])
    return found


def forecast(
    data: Any,
    *,
    label: Hashable = None,
    player: Hashable = None,
    graph: Any = None,
    epsilon: float | None = None,
    settings: Settings = (),
    vary: Mapping[str, Any] | None = None,
    target_pooled: float | None = None,
    target_error: float | None = None,
    progress: bool = True,
    **options: Any,
) -> Forecast:
    """Forecasts the study of `study_data` without training a model, as `nashgossip study PATH --forecast` does.

    The scheduler simulates the clocks, delays, losses and changing graphs of each trial. Its moves are then applied to
    the mean features of the private rows. The result holds for fully expressive models. It reads the private rows, so
    ε does not cover it, but it leaves no copy of them. docs/reference/forecasts.md describes the method and the
    columns.

    Arguments:
        data, label, player, graph, epsilon, settings, vary: as for `study_data`.
        target_pooled: the mean distance to the pooled data for which the time, the moves and the bytes are given. By
            default it lies three quarters of the way to the nearest distance that any setting reaches.
        target_error: a distance to each setting's own equilibrium, in place of that target.
        progress: whether to show what is assumed about the data. The result has these lines as `notes`.
        options: further arguments of `study_data`, so that both functions accept the same call. `seed` chooses the
            seeds of the trials, and `address` the cluster for `data.where: players`. The others concern only play.

    Returns:
        An object whose `answer` ranks the settings in words. `frame()` has one row for each setting, the fastest first,
        and `frame("curves")` has the expected distances over time. Pass it to `draw_convergence` for their plot.

    Raises:
        ValueError: the data is ambiguous, a setting is invalid, or no setting can be forecast.
    """
    _require_study_arguments("forecast", options)
    with explaining_options(), parsing_once(), showing_notes(progress):
        draft = _drafted(data, label, player, graph, epsilon, settings, vary)
        notes = notes_for_caller([*draft.notes, *forecast_data_notes(draft, _data_command(data))])
        tell_assumptions(notes, shown=progress)
        found = forecast_study(
            draft.content, target_error=target_error, target_pooled=target_pooled, **only(options, ("seed", "address"))
        )
    return replace(found, notes=notes)


def _require_study_arguments(function: str, options: Mapping[str, Any]) -> None:
    if unknown := options.keys() - parameters_of(study).keys():
        raise TypeError(
            f"{function}() got an unexpected keyword argument {min(unknown)!r}; keys of an experiment or a study go "
            'into settings, as in settings={"seeds": 5}'
        )


def _drafted(
    data: Any,
    label: Hashable,
    player: Hashable,
    graph: Any,
    epsilon: float | None,
    settings: Settings,
    vary: Mapping[str, Any] | None,
) -> StudyDraft:
    """Returns the draft of a study for the arguments of `study_data`."""
    varied = dict(vary or {})
    compared = varied.pop(GRAPHS, ())
    if compared and graph is not None:
        raise ValueError("both graph and vary['topology'] are given; list all graphs in one of them")
    is_section = isinstance(graph, Mapping) and not graph.keys().isdisjoint({"file", "generator"})
    if isinstance(graph, Mapping | list | tuple) and not is_section:
        compared = graph
        graph = None
    source, given, changes = data_and_settings(data, label, player, graph, settings)
    changes += overrides_of({f"vary.{key}": values for key, values in varied.items()})
    given += recipe_settings(epsilon)
    return draft_study(source, with_options(given, changes), graph_choices(compared))


def checked_data_notes(draft: StudyDraft, more: str) -> tuple[list[str], Sequence[str]]:
    """Checks a study, and returns the notes on the data of its first trial, and its privacy caveats.

    A fault in the data thus stops a study before play, as it stops a run. The command `more` shows all notes.
    """
    file = parse_study(draft.content)
    with reporting_all_problems(draft.content, file):
        ready = prepare(_first_experiment(file), examined=False)
    caveats = privacy_caveats(ready.game) if isinstance(ready.game, Game) else ()
    return data_lines(ready.game, ready.notes, more), caveats


def forecast_data_notes(draft: StudyDraft, more: str) -> list[str]:
    """Returns the notes on the data of a forecast's first trial; see `checked_data_notes`.

    There are none if that trial cannot be prepared in this process. The forecast reports the errors of each setting.
    """
    try:
        ready = prepare_for_forecast(_first_experiment(parse_study(draft.content)), None)
    except ValueError:
        return []
    return data_lines(ready.game, ready.notes, more)


def _first_experiment(file: StudyFile) -> Experiment:
    whole = file.whole()
    base = whole.base()
    return experiment_of(base, settings=plan_trials(whole, base)[0].settings)


def _data_command(data: Any) -> str:
    return f"nashgossip data {data}" if isinstance(data, str | Path) else "nashgossip data RUN, after `run_data`"
