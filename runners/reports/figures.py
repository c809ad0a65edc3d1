"""Writes figures to files."""

from collections.abc import Sequence

from ..answers.pictures import Picture
from ..evaluation.outcome import Outcome
from ..runs.run import Run
from ..storage.atomic import write_whole
from ..storage.paths import RunPath
from .plots.convergence import draw_convergence
from .plots.curves import draw_consensus, draw_measurements
from .plots.samples import draw_samples


def draw_run(outcome: Outcome, directory: RunPath, branch: Run | None = None) -> list[RunPath]:
    """Writes every figure for which the run has data, as PNG files.

    `branch` is the stored run if it has forks, which the outcome does not know.

    Returns:
        The files that were written: `convergence.png` if the equilibrium is known, `consensus.png` if the players
        exchanged parameters, `measurements.png` if they were evaluated more than twice, and `samples.png` if they
        generate images or features.
    """
    run = branch or outcome
    figures = {
        "convergence": draw_convergence(run),
        "consensus": draw_consensus(run),
        "measurements": draw_measurements(run),
        "samples": draw_samples(outcome),
    }
    return [file for name, figure in figures.items() for file in save_figure(figure, directory, name, ["png"])]


def redraw_convergence(directory: RunPath) -> None:
    """Writes `convergence.png` from the stored run, which has the results of the steps after play too."""
    save_figure(draw_convergence(directory), directory, "convergence", ["png"])


def save_figure(
    figure: Picture | None, folder: RunPath, name: str, kinds: Sequence[str], dpi: int = 150
) -> list[RunPath]:
    """Writes a figure as `NAME.KIND` for each file format in `kinds`, and returns the paths.

    Nothing is written if `figure` is None.
    """
    if figure is None:
        return []
    files = {kind: folder / f"{name}.{kind}" for kind in kinds}
    for kind, file in files.items():
        write_whole(file, figure.encoded(kind, dpi))
    return list(files.values())
