"""The implementation of `nashgossip topology`, which describes a graph and forecasts its game."""

import json
import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

from ...games import FleetGame, Game
from ...games.embedding.choice import needs_embedding
from ...games.phases import Change
from ...games.theory.message_size import require_target_error
from ...topology import is_graph_file, validate
from ..answers.findings import sentence_of
from ..answers.label_flow import label_flow
from ..convergence.forecast.expected_run import ExpectedRun, Target
from ..convergence.forecast.simulating import NoForecastError
from ..convergence.graph_summary import array_figures, graph_figures
from ..convergence.reference.long_run import LONG_RUN_NOTES
from ..convergence.reference.prediction import predict_as_played, reference_of
from ..experiments.conditions import require_effect, require_effect_in_run, require_game, review_settings
from ..experiments.data_view import data_lines
from ..experiments.drafting.draft import draft_experiment
from ..experiments.drafting.file_kinds import names_data
from ..experiments.experiment import Experiment, ExperimentError, inputs_of
from ..experiments.files.loading import load_experiment
from ..experiments.prepare import Prepared, prepare, reading
from ..experiments.sections.changes.building import shown_graph
from ..experiments.sections.topology.graph import (
    graph_notes,
    topology_graph,
    weighted_graph,
)
from ..experiments.sections.topology.keys import TUNED
from ..forecasts.forecasting import forecast_run, setting_forecast
from ..forecasts.result import Forecast, with_common_target
from ..storage.paths import run_path
from .message_advice import advice_parts, advise_message_size, require_players
from .output.forecast import forecast_parts
from .output.prediction import prediction_parts, variable_parts
from .terminal import Terminal

_NO_TRACKERS = "observe={}"


def describe_topology(
    term: Terminal,
    source: str,
    settings: Sequence[str],
    *,
    directed: bool | None,
    full: bool,
    target_error: float | None = None,
) -> None:
    """Prints the properties of a graph and the predictions for it. The graph comes from a graph file or an experiment.

    Arguments:
        full: whether to include the influence matrix and the effective sources of all players.
        target_error: the desired noise floor (RMS distance to the equilibrium). If it is given, the output includes the
            message size that achieves it.
    """
    flow = None
    forecast = None
    with term.request():
        if target_error is not None:
            require_target_error(target_error)
            require_experiment(source, settings, "--target-error")
        if _names_graph(source, settings):  # read as `run` reads it
            file = {"file": source} | ({} if directed is None else {"directed": directed})
            experiment = load_experiment("ring", [f"topology={json.dumps(file)}", *settings, _NO_TRACKERS])
            require_game(experiment)
            if experiment.alpha.scheme == TUNED:
                raise ExperimentError("alpha.scheme=tuned needs data; name an experiment, and set its topology.file")
            graph = topology_graph(experiment)
            _say_notes(term, graph, experiment)
            graph = weighted_graph(experiment, graph, {})
            validate(graph, anchored=False)
            figures = {**graph_figures(graph, influenced=full), "changes": []}
            membership: list[Change] = []
        else:
            experiment = experiment_in(term, source, settings)
            if experiment.topology.file is not None:
                with inputs_of(experiment).naming_places():
                    _say_notes(term, topology_graph(experiment), experiment)
            if not run_path(source).is_dir():  # A stored run may have settings without effect.
                require_effect(review_settings(experiment))
            with reading(experiment) as reader:
                ready = prepare(experiment, reader, examined=False)
                if not run_path(source).is_dir():
                    require_effect_in_run(experiment, ready.review)
                on_data = data_lines(ready.game, ready.notes, f"nashgossip data {shlex.quote(source)}")
                for note in (*on_data, *ready.derived.notes()):
                    term.say(note)
                forecast = _forecast(term, ready, target_error)
                figures, graph, membership = _predicted(ready, forecast, target_error, influenced=full)
                flow = label_flow(ready.game) if isinstance(ready.game, Game) else None
    advice = ["", *advice_parts(figures["message_size"])] if "message_size" in figures else []
    parts = [*prediction_parts(figures, graph, membership), "", *_averaging_lines(figures), *advice]
    if forecast is not None:
        figures["forecast"] = {"answer": forecast.result.answer, **forecast.result.rows()[0]}
        parts += ["", *forecast_parts(forecast.result)]
    if "long_run" in figures:
        parts += ["", sentence_of(LONG_RUN_NOTES[figures["long_run"]["method"]]), shown_graph(figures["players"])]
    if experiment.play.exchange != "data":
        figures["note"] = (
            "the sources, convergence rates and noise floors describe the game, in which players exchange generated "
            "rows, and not the method in play.exchange"
        )
        parts += ["", f"note: {figures['note']}"]
    if flow is not None:
        figures["variables"] = flow.figures()
        parts += variable_parts(flow)
    term.answer(figures, parts)
    for warning in () if flow is None else flow.warnings():
        term.say(f"warning: {warning}", "yellow")


def experiment_in(term: Terminal, source: str, settings: Sequence[str]) -> Experiment:
    """Loads an experiment, or drafts that of data as `nashgossip run` does."""
    if not names_data(source):
        return load_experiment(source, [*settings, _NO_TRACKERS])
    draft = draft_experiment(Path(source).expanduser(), settings)
    for note in draft.notes:
        term.say(note)
    return draft.experiment()


def require_experiment(source: str, settings: Sequence[str], option: str) -> None:
    """Raises `ExperimentError` if an option that needs the players' data is given a graph file."""
    if _names_graph(source, settings):
        raise ExperimentError(
            f"{source} is a graph file, but {option} needs the players' data; name an experiment, and add "
            f"--set {shlex.quote(file_setting(source))}; if the file holds data, add --label or --player"
        )


def file_setting(file: str) -> str:
    """Returns the setting that replaces the graph of an experiment by a file."""
    return f"topology={{file: {json.dumps(file, ensure_ascii=False)}}}"


def _names_graph(source: str, settings: Sequence[str]) -> bool:
    """Returns whether the source is a graph file. A table is data if a setting gives one of its columns a role."""
    has_roles = any(setting.startswith(("data.label=", "data.player=")) for setting in settings)
    return is_graph_file(source) and not has_roles


class _Forecast(NamedTuple):
    """The forecast of black-box players, whose `linear` game takes their place in the formulas."""

    result: Forecast
    run: ExpectedRun
    linear: Game


def _forecast(term: Terminal, ready: Prepared, target_error: float | None) -> _Forecast | None:
    """Forecasts a game of black-box players. The result is None for other games, and if there is no forecast."""
    if not isinstance(ready.game, Game) or not needs_embedding(ready.game):
        return None
    target = Target.of(target_error, None)
    try:
        run, linear = forecast_run(ready, target)
    except NoForecastError as error:
        term.say(f"there is no forecast, because {error}")
        return None
    return _Forecast(Forecast((), with_common_target([setting_forecast(ready, run, target, {})])), run, linear)


def _say_notes(term: Terminal, graph: Any, experiment: Experiment) -> None:
    """Prints notes on how the graph file of an experiment was interpreted."""
    for note in graph_notes(graph, experiment, own=True):
        term.say(note)


def _predicted(
    ready: Prepared, forecast: _Forecast | None, target_error: float | None, *, influenced: bool
) -> tuple[dict[str, Any], Any, list[Change]]:
    """Computes the predictions for an experiment without playing it.

    Returns:
        A tuple of three values. The first is the predictions, as values for JSON. The second is the final graph, or
        None for a large graph that is stored as arrays. The third is a list with the set of players at the start,
        followed by each join or leave.
    """
    game, engine, runner = ready.game, ready.engine, ready.engine.traits.name
    if target_error is not None:
        require_players(ready)
    if isinstance(game, FleetGame):
        return array_figures(game, engine.array_schedule(), runner=runner), None, []
    linear = None if forecast is None else forecast.linear
    game = linear or game
    phases = engine.phases(game)
    last = game if phases is None else phases.games[-1]
    validate(last.graph, anchored=last.anchored)
    played = (engine if phases is None else engine.without_graphs()).played_schedule(last)
    if forecast is None:
        prediction = predict_as_played(engine, game, moves=ready.experiment.play.moves)
    else:
        prediction = replace(
            reference_of(engine, game).prediction, rate=forecast.run.first_rate, noise_floor_rms=forecast.run.floor
        )
    changes = [] if phases is None else list(phases.planned())
    figures = graph_figures(
        last.graph, last, runner=runner, played=played, prediction=prediction, influenced=influenced
    )
    if prediction.long_run is not None and (graphs := engine.traits.graphs) and graphs.recurrence is not None:
        figures["long_run"] = {"graphs": graphs.recurrence.description, "method": prediction.long_run}
        # Keep only the prediction for the actual schedule, because the others assume a fixed graph.
        schedule = f"{graphs.recurrence.description}, {prediction.long_run}"
        figures["predicted"] = {"as_played": {**figures["predicted"]["as_played"], "schedule": schedule}}
    if target_error is not None:
        figures["message_size"] = advise_message_size(ready, prediction, target_error, linear)
    return {**figures, "changes": [change.figures() for change in changes[1:]]}, last.graph, changes


def _averaging_lines(figures: Mapping[str, Any]) -> Iterator[str]:
    gap, neighbours = figures["spectral_gap"], figures["effective_neighbours"]
    unknown = "not computed, as the iteration converges too slowly"
    if gap is None:
        yield f"spectral gap: {unknown}"
    else:
        yield f"spectral gap: {gap:.3g} (1 - |second eigenvalue| of the mixing matrix)"
    if neighbours is None:
        yield f"effective neighbours: {'not defined without real data' if figures.get('collapse') else unknown}"
    else:
        yield f"effective neighbours: {neighbours:.3g} (averaging divides the variance of noise by this)"
