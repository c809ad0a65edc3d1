"""The convergence plot of a run, of several runs, of a study or of a forecast."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from ..answers.pictures import Panels, Picture
from ..engines.clocks import Axis
from ..evaluation.outcome import Outcome
from ..reports.plots import convergence
from ..runs.run import Run
from ..storage.stored import Stored

if TYPE_CHECKING:
    from ..forecasts.result import Forecast


def draw_convergence(
    run: "Outcome | Stored | Forecast | Mapping[Any, Outcome | Stored]",
    axis: Axis | None = None,
    *,
    ax: Panels | None = None,
) -> Picture | None:
    """Draws the measured and the predicted distance to the equilibrium, and returns the matplotlib figure.

    `run` is an `Outcome`, a `Run`, a `Study`, a directory or the result of `forecast`. For `axis` and `ax` see
    `Outcome.draw_convergence`. The result is None if no distance was measured, or if there is no record yet.

    If the settings of a study have different equilibria, as graphs and weights do, it shows the distance to the pooled
    data instead. A figure `convergence` in the study file replaces both distances.

    A dictionary `{name: run}` of outcomes, runs or their directories is drawn in one figure, with a colour for each
    run and its prediction. If the runs have no clock in common, the default axis is `moves`.

    Raises:
        ValueError: a run does not have the axis, or the distances of the runs have different units.
    """
    if isinstance(run, Mapping):
        return convergence.draw_together(run, axis, ax=ax)
    if isinstance(run, Outcome | Run):
        return convergence.draw_convergence(run, axis, ax=ax)

    from ..forecasts.plot import draw_forecast  # A run does not need the many modules of forecasts and studies.
    from ..forecasts.result import Forecast
    from ..studies.figures import draw_distance
    from .source import run_or_study

    if isinstance(run, Forecast):
        return draw_forecast(run, axis, ax=ax)
    run = run_or_study(run, most=2)  # The plot needs no rows of single players.
    if isinstance(run, Run):
        return convergence.draw_convergence(run, axis, ax=ax)
    return draw_distance(run, axis, ax=ax)
