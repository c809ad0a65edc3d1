"""The implementation of `nashgossip topology`, which describes or optimises a graph."""

import json
import math
import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from rich.table import Table

from ...games import FleetGame, Game, optimise_graph, predict
from ...games.game import title_of
from ...games.phases import Change
from ...games.theory import Design
from ...games.theory.message_size import require_target_error
from ...topology import is_graph_file, self_weights, trusted, validate, write_graph
from ...topology.formats.assembly import keeps_order
from ..evaluation.graph_summary import array_figures, graph_figures
from ..evaluation.label_flow import label_flow
from ..evaluation.reference.long_run import LONG_RUN_NOTES
from ..evaluation.reference.prediction import predict_as_played
from ..experiments.conditions import require_game
from ..experiments.experiment import Experiment, ExperimentError, inputs_of
from ..experiments.files.loading import load_experiment
from ..experiments.files.overwriting import check_outputs
from ..experiments.prepare import Prepared, prepare, reading
from ..experiments.sections.changes.recurring import shown_graph
from ..experiments.sections.topology.file_roles import topology_roles
from ..experiments.sections.topology.graph import bare_graph, graph_notes, graph_with_alpha, topology_graph
from .message_advice import advice_parts, advise_message_size, require_players
from .output.cells import MOST_LISTED, bare_table, one_line
from .output.prediction import prediction_parts
from .output.variables import variable_parts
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
    with term.request():
        if target_error is not None:
            require_target_error(target_error)
            _require_experiment(source, "--target-error")
        if is_graph_file(source):  # read as `run` reads it
            file = {"file": source} | ({} if directed is None else {"directed": directed})
            experiment = load_experiment("ring", [f"topology={json.dumps(file)}", *settings, _NO_TRACKERS])
            require_game(experiment)
            graph = bare_graph(experiment.topology, roles=replace(topology_roles(experiment), may_be_data=True))
            _say_notes(term, graph, experiment)
            graph = graph_with_alpha(graph, experiment.alpha, {}, experiment.topology.rules)
            validate(graph, anchored=False)
            figures = {**graph_figures(graph, influenced=full), "changes": []}
            membership: list[Change] = []
        else:
            experiment = load_experiment(source, [*settings, _NO_TRACKERS])
            if experiment.topology.file is not None:
                with inputs_of(experiment).naming_places():
                    _say_notes(term, topology_graph(experiment), experiment)
            with reading(experiment) as reader:
                ready = prepare(experiment, reader, examined=False)
                for note in ready.derived.notes():
                    term.say(note)
                figures, graph, membership = _predicted(ready, target_error, influenced=full)
                flow = label_flow(ready.game) if isinstance(ready.game, Game) else None
    advice = ["", *advice_parts(figures["message_size"])] if "message_size" in figures else []
    parts = [*prediction_parts(figures, graph, membership), "", *_averaging_lines(figures), *advice]
    if "long_run" in figures:
        parts += ["", LONG_RUN_NOTES[figures["long_run"]["method"]], shown_graph(figures["players"])]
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


def _require_experiment(source: str, option: str) -> None:
    if is_graph_file(source):
        raise ExperimentError(
            f"{source} is a graph file, but {option} needs the players' data; name an experiment, and add "
            f"--set {shlex.quote(_file_setting(source))}"
        )


def _say_notes(term: Terminal, graph: Any, experiment: Experiment) -> None:
    """Prints notes on how the graph file of an experiment was interpreted."""
    for note in graph_notes(graph, experiment, own=True):
        term.say(note)


def _predicted(
    ready: Prepared, target_error: float | None, *, influenced: bool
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
    phases = engine.phases(game)
    last = game if phases is None else phases.games[-1]
    validate(last.graph, anchored=last.anchored)
    played = (engine if phases is None else engine.without_graphs()).played_schedule(last)
    prediction = predict_as_played(engine, game, moves=ready.experiment.play.moves)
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
        figures["message_size"] = advise_message_size(ready, prediction, target_error)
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


# --- design before play ----------------------------------------------------------------------------------------------


def optimise_topology(
    term: Terminal, source: str, settings: Sequence[str], out: Path | None, options: Mapping[str, Any]
) -> None:
    """Optimises the graph of an experiment, writes it to a file, and prints the predicted errors.

    Arguments:
        options: keyword arguments of `optimise_graph`.
    """
    with term.request():
        _require_experiment(source, "--optimise")
        experiment = load_experiment(source, [*settings, _NO_TRACKERS])
        file = _output_file(experiment, out)
        game = _game_to_optimise(experiment)
        design = optimise_graph(game, **options)
        write_graph(design.graph, file)
    summary = {
        "objective": options.get("objective", "own"),
        "max_neighbours": options.get("max_neighbours"),
        "players": len(game.players),
        "edges": sum(i != j and edge["alpha"] > 0 for j, i, edge in design.graph.edges(data=True)),
        "mean_error": {name: float(errors.mean()) for name, errors in _errors(design).items()},
        "errors": {name: _by_name(game, errors) for name, errors in _errors(design).items()},
        "self_weights": _by_name(game, self_weights(design.graph)),
        "file": str(file),
        "command": _run_command(source, settings, file),
    }
    term.answer(summary, _design_parts(design, summary))
    rate = predict(Game(design.graph, game.specs)).asymptotic_rate
    if rate is not None and (moves := math.ceil(math.log(0.01) / rate)) > experiment.play.moves:
        term.say(
            f"warning: the distance to the equilibrium can take {moves} rounds to fall to 1 %, and play.moves is "
            f"{experiment.play.moves}; add --moves {moves}",
            "yellow",
        )


def _output_file(experiment: Experiment, out: Path | None) -> Path:
    """Returns the path for the optimised graph file, and checks the path before the optimisation starts."""
    file = out or Path(f"{experiment.name}-optimised.graphml")
    if out is None and file.exists():
        raise ExperimentError(f"{file} exists, and runs may depend on it; name another file, or this one, with --out")
    if not file.name.lower().endswith((".graphml", ".graphml.gz")) or file.is_dir() or not file.parent.is_dir():
        raise ExperimentError(
            f"cannot write {file}, expected a file ending in .graphml in an existing folder; change --out"
        )
    check_outputs([file], inputs=inputs_of(experiment).paths)
    return file


def _game_to_optimise(experiment: Experiment) -> Game:
    """Builds the game whose graph is to be optimised.

    The optimised graph will be saved as a graph file. This function raises `ExperimentError` if the experiment could
    not be run with that file.
    """
    if experiment.changes.kind != "none":
        raise ExperimentError(
            f"changes.kind is {experiment.changes.kind!r}, but --optimise needs a fixed graph; add --set 'changes={{}}'"
        )
    if experiment.play.exchange != "data":
        raise ExperimentError(
            f"play.exchange is {experiment.play.exchange!r}, but --optimise is for generated data; set "
            "play.exchange=data"
        )
    if experiment.privacy.secret and experiment.privacy.has_budget:
        raise ExperimentError(
            "privacy.secret allows one release, but --optimise would put one into the graph, and the run would make "
            "another; optimise the graph on public data"
        )
    with reading(experiment) as reader:
        game = prepare(experiment, reader, examined=False).game
    if isinstance(game, FleetGame):
        raise ExperimentError(
            f"generator {experiment.topology.generator!r} makes arrays without private rows, which --optimise needs; "
            "use a "
            "generator such as complete"
        )
    if not keeps_order(game.players):
        raise ExperimentError(
            "the players are numbered out of order, but a graph file is read in ascending order, which would give them "
            "other rows; list them in ascending order, or give them names"
        )
    return game


def _run_command(source: str, settings: Sequence[str], file: Path) -> str:
    """Returns the command that runs the experiment on the optimised graph.

    The command resets the section `alpha`, because that section would override the weights α in the graph file.
    """
    kept = [one for one in settings if one.partition("=")[0].split(".")[0].strip() not in ("topology", "alpha")]
    changes = [*kept, _file_setting(str(file)), "alpha={}"]
    flags = [*(("--set", change) for change in changes), *(("--trust", module) for module in trusted())]
    return shlex.join(["nashgossip", "run", source, *(word for flag in flags for word in flag)])


def _file_setting(file: str) -> str:
    return f"topology={{file: {json.dumps(file, ensure_ascii=False)}}}"


def _errors(design: Design) -> dict[str, Any]:
    return {"alone": design.errors_alone, "before": design.errors_before, "optimised": design.errors}


def _by_name(game: Game, values: Any) -> dict[str, float]:
    return dict(zip(map(str, game.players), map(float, values), strict=True))


def _design_parts(design: Design, summary: Mapping[str, Any]) -> Iterator[Table | str]:
    graph, errors = design.graph, _errors(design)
    target = "each player's own" if summary["objective"] == "own" else "the pooled"
    yield f"Predicted squared error against {target} distribution, in rounds with message noise"
    table = bare_table("player", *errors, "self-weight", "neighbours")
    for k, player in enumerate(list(graph)[:MOST_LISTED]):
        neighbours = sum(j != player and edge["alpha"] > 0 for j, edge in graph.pred[player].items())
        cells = [f"{value:.4g}" for value in (*(own[k] for own in errors.values()), graph[player][player]["alpha"])]
        table.add_row(one_line(title_of(graph, player)), *cells, str(neighbours))
    table.add_row("mean", *(f"{own.mean():.4g}" for own in errors.values()), style="bold")
    yield table
    if len(graph) > MOST_LISTED:
        yield f"The mean includes {len(graph) - MOST_LISTED} more players; --json lists them all."
    edges = "" if summary["max_neighbours"] is None else ", and the edges were selected greedily"
    yield f"The weights are a local optimum{edges}."
    yield ""
    yield f"Wrote {summary['file']} (edges: {summary['edges']:,}). Play it with:"
    yield summary["command"]
