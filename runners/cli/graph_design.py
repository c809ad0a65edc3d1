"""The implementation of `nashgossip topology --optimise`."""

import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ...topology import trusted, write_graph
from ...topology.graph import used_edges
from ..experiments.drafting.file_kinds import names_data
from ..experiments.experiment import Experiment, ExperimentError, inputs_of
from ..experiments.files.overrides import is_among, override_text, setting_key, with_settings
from ..experiments.files.overwriting import replacing_own
from ..forecasts.designing import design_experiment, follows_graph, wish_of
from .terminal import Terminal
from .topology import experiment_in, file_setting, require_experiment


def optimise_topology(
    term: Terminal, source: str, settings: Sequence[str], out: Path | None, options: Mapping[str, Any]
) -> None:
    """Designs the graph of an experiment, writes it to a file, and prints its forecast and the command that plays it.

    Arguments:
        options: fields of `Wish`.
    """
    with term.request():
        require_experiment(source, settings, "--optimise")
        experiment = experiment_in(term, source, settings)
        file = _output_file(experiment, out)
        given = with_settings({"variants": experiment.variants}, settings)
        names_graph = not given.get("topology", {}).keys().isdisjoint({"file", "generator"})
        wish = wish_of(given, is_restricted=names_graph or not names_data(source), **options)
        with replacing_own("graph", [file], inputs=inputs_of(experiment).paths):
            design = design_experiment(experiment, wish)
            write_graph(design.graph, file)
    named = set(map(setting_key, settings)) - {*experiment.variants}
    chosen = {key: value for key, value in design.settings.items() if follows_graph(key) or not is_among(key, named)}
    command = _run_command(source, settings, file, chosen)
    edges = len(used_edges(design.graph))
    summary: dict[str, Any] = {
        "objective": wish.objective,
        "max_neighbours": wish.max_neighbours,
        "players": len(design.graph),
    }
    summary |= {"edges": edges, "settings": chosen, "forecast": design.forecast.summary()}
    lines = [*repr(design).splitlines(), "", f"Wrote {file} (edges: {edges:,}). Play it with:", command]
    term.answer(summary | {"file": str(file), "command": command}, lines)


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


def _run_command(source: str, settings: Sequence[str], file: Path, chosen: Mapping[str, Any]) -> str:
    """Returns the command that runs the experiment on the optimised graph, with the `chosen` settings.

    The command resets the section `alpha`, because that section would override the weights α in the graph file.
    """
    kept = [one for one in settings if one.partition("=")[0].split(".")[0].strip() not in ("topology", "alpha")]
    changes = [*kept, file_setting(str(file)), "alpha={}", *(override_text(*one) for one in chosen.items())]
    flags = [*(("--set", change) for change in changes), *(("--trust", module) for module in trusted())]
    return shlex.join(["nashgossip", "run", source, *(word for flag in flags for word in flag)])
