"""Plays a game on a user's data."""

import contextlib
from collections.abc import Hashable
from pathlib import Path
from typing import Any

from ...games.data.sources.parsed import parsing_once
from ...topology._support.user_code.identity import accepting_side_effects
from ..experiments.drafting.draft import Draft, draft_experiment
from ..experiments.files.python_values import Settings
from ..running import finished, open_run, plan_run, play_experiment
from ..runs.progress import optional_display
from ..runs.run import Run
from ..runs.session import Session
from ..storage.paths import RunPath, run_path
from .arguments import data_and_settings, explaining_options, tell_assumptions
from .options import recipe_settings, with_options


def run_data(
    data: Any,
    *,
    label: Hashable = None,
    player: Hashable = None,
    graph: Any = None,
    epsilon: float | None = None,
    settings: Settings = (),
    out: RunPath | str | None = None,
    progress: bool = True,
) -> Run:
    """Plays the game on your data with the default models, as `nashgossip run PATH` does.

    The run is compared with training alone and with the predicted equilibrium. It measures what its messages reveal,
    and writes `report.html` into its directory. A large game uses all cores through Ray, with the same results.

    Arguments:
        data: a frame of pandas, polars or Arrow, an array, a pair `(x, label)`, a dictionary of arrays, a `Dataset` of
            torch or Hugging Face, or the path of a file or folder. The index of a frame is ignored. The run stores an
            object in its folder `inputs`; see docs/reference/methods.md#python-objects. `{site: data}` gives each site
            its own frame, arrays, or dictionary of both; see docs/guides/modalities.md. The keys of a dictionary are
            sites, unless one of them names the label, the sites or the groups.
        label: the name of the column or array to predict, which holds classes or amounts. The default is the one
            named `label`, `class`, `target` or `y`. If there is none, the game is played without a label.
        player: the name of the column or array with each row's site. If the data names no sites, its rows are divided
            among simulated ones.
        graph: a networkx graph whose nodes are the sites, an edge list as a frame, a graph file, or the name of a
            generator such as `ring`. The default is a complete graph, or a small world for more than 20 sites.
        epsilon: the budget ε of differential privacy for each player. Every call spends it again.
        settings: any keys of an experiment, such as `{"play.moves": 20, "seed": 1}`. They replace what is assumed.
            `{"data.test": frame}` gives test rows, in place of a random fifth of the data.
        out: the run directory, which must be new. The default is a new directory in `runs`.
        progress: whether to show what is assumed, and in a terminal or a notebook the progress. With False, only
            warnings are printed. The logger `nashgossip` then gets the notes at the level INFO, and the report has
            those on the data.

    Returns:
        The finished run. `print(run)` shows its answer, `run.frame("scores")` has the scores of each player, and
        `run.frame()` has the distance to the equilibrium over time. Pass it to `draw_convergence` for the plot, to
        `generate` for synthetic rows, and to `predict` for predictions.

    Raises:
        ValueError: the data is ambiguous, or a setting is invalid. The message gives a remedy.
        ModelError: a model failed.
        OSError: a part of the run cannot be written. The run can be resumed later.
    """
    with contextlib.ExitStack() as stack:
        with explaining_options(), parsing_once():
            source, given, changes = data_and_settings(data, label, player, graph, settings)
            draft = draft_experiment(source, with_options([*recipe_settings(epsilon), *given], changes))
            require_outside_data(draft, out)
            tell_assumptions(draft.notes, shown=progress)
            stack.enter_context(accepting_side_effects())
            planned = plan_run(stack, draft, out)
            run = open_run(stack, planned, out)
        with optional_display(wanted=progress, logs_notes=True) as display:
            play_experiment(Session(planned.ready, run, display), planned.without_budget)
    return finished(run)


def require_outside_data(draft: Draft, out: RunPath | str | None) -> None:
    """Raises `ExperimentError` if the working directory or the results would be among the data."""
    for output in (Path(), run_path(out or "runs")):
        if isinstance(output, Path):
            draft.require_outside(output)
