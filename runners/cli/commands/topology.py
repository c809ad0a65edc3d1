"""The command `nashgossip topology`."""

from pathlib import Path
from typing import Annotated, Any

import typer

from ..data_options import Label, Player, data_keys
from ..options import Address, AsJson, Settings, Trusted, built_in, overrides
from ..terminal import terminal


def _design_option(metavar: str, text: str, *names: str) -> Any:
    return typer.Option(*names, metavar=metavar, help=text, rich_help_panel="With --optimise")


def topology(
    source: Annotated[
        str,
        typer.Argument(
            help="A built-in experiment, a YAML file, a graph file, or your data with --label or --player.",
            autocompletion=built_in("experiments"),
        ),
    ],
    settings: Settings = None,
    label: Label = None,
    player: Player = None,
    address: Address = None,
    directed: Annotated[
        bool | None,
        typer.Option(help="Read the edges of a graph file as directed or as undirected. By default, the file decides."),
    ] = None,
    as_json: AsJson = False,
    modules: Trusted = None,
    target_error: Annotated[
        float | None,
        typer.Option(
            metavar="RMS",
            help="Show how many rows per message are needed to stay within this distance of the equilibrium.",
        ),
    ] = None,
    optimise: Annotated[
        bool,
        typer.Option(
            "--optimise",
            "--optimize",
            help="Design the graph on which the players reach their pooled data soonest, and write it to a file.",
        ),
    ] = False,
    objective: Annotated[
        str | None, _design_option("time|bytes", "What is minimised until the target. By default, the time.")
    ] = None,
    max_neighbours: Annotated[
        int | None, _design_option("K", "Maximum number of incoming edges per player, and of outgoing ones.")
    ] = None,
    target_pooled: Annotated[
        float | None,
        _design_option("DISTANCE", "Distance to the pooled data. By default, a quarter of that of training alone."),
    ] = None,
    out: Annotated[
        Path | None, _design_option("FILE", "File to write. By default, NAME-optimised.graphml.", "--out", "-o")
    ] = None,
) -> None:
    """Show a graph's spectral gap and predicted convergence, or optimise it.

    If players join or leave, the output lists each change and then describes the final graph.
    """
    from ..graph_design import optimise_topology
    from ..topology import describe_topology

    changes = overrides(settings, {"cluster.address": address} | data_keys(label, player, None, None))
    design = {"objective": objective, "max_neighbours": max_neighbours, "target_pooled": target_pooled}
    options = {name: value for name, value in design.items() if value is not None}
    with terminal(as_json=as_json) as term:
        if optimise and target_error is not None:
            term.fail(
                "--target-error cannot be combined with --optimise; optimise first, then use it on the new graph", 2
            )
        elif optimise:
            optimise_topology(term, source, changes, out, options)
        elif options or out is not None:
            term.fail(f"--{next(iter(options), 'out').replace('_', '-')} is an option of --optimise; add that", 2)
        else:
            describe_topology(term, source, changes, directed=directed, full=as_json, target_error=target_error)
