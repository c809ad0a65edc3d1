"""Starts or plays a game on a user's data."""

import contextlib
from collections.abc import Hashable
from pathlib import Path
from typing import Any

from ...agents.garbage import allocating_in_bulk
from ...games import FleetGame, Game
from ...games.data.sources.parsed import parsing_once
from ...topology._support.user_code.identity import accepting_side_effects
from ..experiments.drafting.draft import Draft, draft_experiment
from ..experiments.experiment import Experiment
from ..experiments.files.loading import load_experiment
from ..experiments.files.python_values import Settings, overrides_of
from ..live.game import LiveGame, continued
from ..running import plan_run
from ..runs.run import Run
from ..storage.paths import RunPath, run_path
from ..storage.stored import holds_run
from ..studies.definition.graph_choices import graph_settings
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
    return start(
        data, label=label, player=player, graph=graph, epsilon=epsilon, settings=settings, out=out, progress=progress
    ).finish()


def start(
    data: Any,
    *,
    label: Hashable = None,
    player: Hashable = None,
    graph: Any = None,
    epsilon: float | None = None,
    settings: Settings = (),
    out: RunPath | str | None = None,
    progress: bool = True,
) -> LiveGame:
    """Returns a game that you can advance, inspect and fork. `start(…).finish()` is the same as `run_data(…)`.

    Arguments:
        data: data as for `run_data`, an `Experiment`, or a stored run or its directory. A stored run is not changed.
            The game continues from its newest checkpoint, which for a finished run is its end. `graph` and `settings`
            are then those of a fork, so `start(run, settings={"play.moves": 20})` extends a run.
        label, player, graph, epsilon, settings, progress: as for `run_data`.
        out: the run directory, which must be new. The game is then saved as it is played. Without it, nothing is
            written until `finish`, which creates a directory in `runs`.

    Raises:
        ValueError: the data is ambiguous, a setting is invalid, or the run cannot be continued. The message gives a
            remedy.
    """
    if isinstance(data, Game | FleetGame):
        raise TypeError("start takes data, an experiment or a run; to step through a Game object, use Playthrough")
    is_stored = isinstance(data, Run) or (isinstance(data, str | RunPath) and holds_run(run_path(data)))
    if (is_stored or isinstance(data, Experiment)) and (label, player, epsilon) != (None, None, None):
        raise TypeError("label, player and epsilon describe data, but a run or an experiment has its own; omit them")
    if is_stored:
        return continued(Run.existing(data), settings, progress=progress).fork(graph=graph, settings=settings, out=out)

    with contextlib.ExitStack() as stack, explaining_options(), parsing_once(), allocating_in_bulk():
        source: Experiment | Draft
        if isinstance(data, Experiment):
            of_graph = {} if graph is None else graph_settings(graph)
            source = load_experiment(data, [*of_graph.items(), *overrides_of(settings)])
        else:
            layout, given, changes = data_and_settings(data, label, player, graph, settings)
            source = draft_experiment(layout, with_options([*recipe_settings(epsilon), *given], changes))
            require_outside_data(source, out)
            tell_assumptions(source.notes, shown=progress)
        with accepting_side_effects() as identified:
            planned = plan_run(stack, source, out)
        return LiveGame(planned, identified, stack.pop_all(), out=out, progress=progress)


def require_outside_data(draft: Draft, out: RunPath | str | None) -> None:
    """Raises `ExperimentError` if the working directory or the results would be among the data."""
    for output in (Path(), run_path(out or "runs")):
        if isinstance(output, Path):
            draft.require_outside(output)
