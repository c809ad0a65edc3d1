"""The command `nashgossip slurm`."""

from pathlib import Path
from typing import Annotated, Any

import typer

from ..data_options import data_keys
from ..options import overrides, run_keys, study_settings
from ..terminal import terminal


def slurm(
    context: typer.Context,
    command: Annotated[
        list[str],
        typer.Argument(
            metavar="COMMAND…",
            help="The command to run in the job (run, resume, study or reproduce), with its arguments.",
        ),
    ],
    nodes: Annotated[int, typer.Option(min=1, help="Number of nodes.")] = 1,
    cpus: Annotated[int, typer.Option(min=1, help="CPUs on each node.")] = 1,
    gpus: Annotated[int, typer.Option(min=0, help="GPUs on each node.")] = 0,
    memory: Annotated[str | None, typer.Option(help="Memory on each node, such as 16G.")] = None,
    time: Annotated[
        str,
        typer.Option(help="Time limit of the job. Before it is reached, the job saves its state and requeues itself."),
    ] = "1:00:00",
    sbatch: Annotated[
        list[str] | None,
        typer.Option(metavar="OPTION", help="Pass an option to sbatch, as in --sbatch=--partition=gpu. Repeatable."),
    ] = None,
    script: Annotated[Path | None, typer.Option(help="Script file to write. By default, NAME.sbatch.")] = None,
    load: Annotated[
        bool, typer.Option(help="Load the data now, to check them and to download data sets and pretrained models.")
    ] = True,
) -> None:
    """Write a Slurm batch script for a run or a study.

    Give the job options before the command: nashgossip slurm --nodes 2 --cpus 16 run demo
    """
    from ....topology import require_name
    from ...slurm.script import Request
    from ..slurm import write_job

    with terminal() as term, term.request():
        require_name("command", command[0], ("run", "resume", "study", "reproduce"))
        request = Request(nodes, cpus, gpus, memory, time, sbatch or ())
        group: Any = context.find_root().command
        options = group.get_command(context, command[0]).make_context(command[0], command[1:], context).params
        if command[0] in ("study", "reproduce"):
            settings = study_settings(options)
        else:
            keys = run_keys(*map(options.get, ("runner", "seed", "moves", "address"))) if "moves" in options else {}
            keys |= data_keys(*map(options.get, ("label", "player", "drop", "group")))
            settings = overrides(options["settings"], keys)
        write_job(term, command, options, settings, request, script, load=load)
