"""The implementation of `nashgossip topology --optimise`."""

import math
import shlex
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from rich.table import Table

from ...games import FleetGame, Game, optimise_graph, predict
from ...games.game import title_of
from ...games.theory import Design
from ...games.theory.graph_design.design import require_optimisable
from ...topology import self_weights, trusted, write_graph
from ...topology.formats.assembly import keeps_order
from ...topology.graph import used_edges
from ..convergence.forecast.simulating import NoForecastError
from ..experiments.drafting.file_kinds import names_data
from ..experiments.experiment import Experiment, ExperimentError, inputs_of
from ..experiments.files.overrides import with_settings
from ..experiments.files.overwriting import replacing_own
from ..experiments.forecasting import linear_game_of, omissions
from ..experiments.prepare import Prepared, prepare, reading, remote_deployment
from .output.cells import MOST_LISTED, bare_table, one_line
from .terminal import Terminal
from .topology import experiment_in, file_setting, require_experiment


def optimise_topology(
    term: Terminal, source: str, settings: Sequence[str], out: Path | None, options: Mapping[str, Any]
) -> None:
    """Optimises the graph of an experiment, writes it to a file, and prints the predicted errors.

    Arguments:
        options: keyword arguments of `optimise_graph`.
    """
    with term.request():
        require_experiment(source, settings, "--optimise")
        experiment = experiment_in(term, source, _with_all_pairs(source, settings))
        file = _output_file(experiment, out)
        ready, game = _game_to_optimise(experiment)
        is_black_box = game is not ready.game
        has_derived_moves = "moves" in ready.derived.play  # They suffice for classes to arrive, but not to converge.
        options = {"objective": "pooled" if is_black_box else "own", **options}
        with replacing_own("graph", [file], inputs=inputs_of(experiment).paths):
            design = optimise_graph(game, **options)
            write_graph(design.graph, file)
    summary = {
        "objective": options["objective"],
        "max_neighbours": options.get("max_neighbours"),
        "players": len(game.players),
        "edges": len(used_edges(design.graph)),
        "mean_error": {name: float(errors.mean()) for name, errors in _errors(design).items()},
        "errors": {name: _by_name(game, errors) for name, errors in _errors(design).items()},
        "self_weights": _by_name(game, self_weights(design.graph)),
        "file": str(file),
        "command": _run_command(source, [*settings, "play.moves=auto"] if has_derived_moves else settings, file),
    }
    term.answer(summary, _design_parts(design, summary))
    if is_black_box:
        term.say("The errors are squared MMDs of fully expressive models. Low self-weights amplify those of real ones.")
    for note in omissions(ready.game):
        term.say(f"warning: {note}", "yellow")
    if has_derived_moves:
        return
    rate = predict(Game(design.graph, game.specs)).asymptotic_rate
    if rate is not None and (moves := math.ceil(math.log(0.01) / rate)) > experiment.play.moves:
        term.say(
            f"warning: the distance to the equilibrium can take {moves} rounds to fall to 1 %, and play.moves is "
            f"{experiment.play.moves}; add --moves {moves}",
            "yellow",
        )


def _with_all_pairs(source: str, settings: Sequence[str]) -> Sequence[str]:
    """Makes every pair of sites a candidate edge, if the source is data and no setting names a graph."""
    if not names_data(source):
        return settings
    given = with_settings({}, settings).get("topology", {})
    if not isinstance(given, Mapping) or given.keys() & {"generator", "file"}:
        return settings
    return ["topology.generator=complete", *settings]


def _output_file(experiment: Experiment, out: Path | None) -> Path:
    """Returns the path for the optimised graph file, and checks the path before the optimisation starts."""
    file = out or Path(f"{experiment.name}-optimised.graphml")
    if out is None and file.exists():
        raise ExperimentError(f"{file} exists, and runs may depend on it; name another file, or this one, with --out")
    if not file.name.lower().endswith((".graphml", ".graphml.gz")) or file.is_dir() or not file.parent.is_dir():
        raise ExperimentError(
            f"cannot write {file}, expected a file ending in .graphml in an existing folder; change --out"
        )
    return file


def _game_to_optimise(experiment: Experiment) -> tuple[Prepared, Game]:
    """Returns the prepared experiment, and the linear game whose graph is to be optimised.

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
    if experiment.privacy.has_secret_noise:
        raise ExperimentError(
            "a budget allows one release, but --optimise would put one into the graph, and the run would make "
            "another; optimise the graph on public data, with privacy.secret=false"
        )
    with reading(experiment) as reader:
        ready = prepare(experiment, reader, examined=False)
        game = ready.game
        if isinstance(game, FleetGame):
            raise ExperimentError(
                f"generator {experiment.topology.generator!r} makes arrays without private rows, which --optimise "
                "needs; use a generator such as complete"
            )
        require_optimisable(game)
        try:
            linear = linear_game_of(ready.experiment, game, remote_deployment(experiment))
        except NoForecastError as error:
            raise ExperimentError(f"no graph can be optimised, because {error}") from None
    if not keeps_order(game.players):
        raise ExperimentError(
            "the players are numbered out of order, but a graph file is read in ascending order, which would give them "
            "other rows; list them in ascending order, or give them names"
        )
    return ready, linear


def _run_command(source: str, settings: Sequence[str], file: Path) -> str:
    """Returns the command that runs the experiment on the optimised graph.

    The command resets the section `alpha`, because that section would override the weights α in the graph file.
    """
    kept = [one for one in settings if one.partition("=")[0].split(".")[0].strip() not in ("topology", "alpha")]
    changes = [*kept, file_setting(str(file)), "alpha={}"]
    flags = [*(("--set", change) for change in changes), *(("--trust", module) for module in trusted())]
    return shlex.join(["nashgossip", "run", source, *(word for flag in flags for word in flag)])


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
    yield "before: with the weights of the given graph, whose edges are the candidates"
    edges = "" if summary["max_neighbours"] is None else ", and the edges were selected greedily"
    yield f"The weights are a local optimum{edges}."
    yield ""
    yield f"Wrote {summary['file']} (edges: {summary['edges']:,}). Play it with:"
    yield summary["command"]
