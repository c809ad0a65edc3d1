"""The metrics that are recorded for each player."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Final, final

from ...games import Batch
from ..models.protocol import ModelError, Request
from ..player import Player
from ..plugins import is_number
from .context import MetricContext, PlayerMetric
from .declaration import Declaration


@final
@dataclass(frozen=True)
class Measure(Declaration):
    """A built-in player metric that is computed at each measurement.

    Arguments:
        read: the function that computes the metric.
    """

    read: PlayerMetric


def held_out_density(context: MetricContext) -> float | None:
    """Returns the mean log-density of the held-out rows under the player's model, in nats per row.

    A row with missing values is scored on its observed variables. The result is None if there are no held-out rows, or
    if the model has no log-density, as is the case for an exponential family on the boundary of its parameter space.

    Raises:
        ModelError: the model failed.
    """
    parts = context.holdout
    if not parts:
        return None
    from .scoring.scores import mean_log_density, pooled_mean

    try:
        means = [mean_log_density(context.model, part) for part in parts]
    except Exception as error:
        raise ModelError.of(context.player, context.move, "log_density", error) from error
    return pooled_mean(means, [len(part) for part in parts])


HELD_OUT: Final = Measure(
    "held_out",
    "held-out log-density",
    held_out_density,
    unit="nats per row",
    terminal=("held-out", "log-density of its own held-out rows (nats per row)"),
)

MEASURES: Final = (HELD_OUT,)
"""The built-in metrics, in the order of their columns."""


def figures(player: Player, *, built_in: bool = True) -> dict[str, float | None]:
    """Returns the values of the player's custom metrics by name, and of the `built_in` ones if requested.

    All values are None until the player's model has been trained.

    Raises:
        ModelError: the model failed.
        PluginError: a metric raised an exception or returned an invalid value.
    """
    measures = MEASURES if built_in else ()
    if not player.ready:
        return dict.fromkeys([*(one.name for one in measures), *player.metrics])
    values = {one.name: one.read(_context(player)) for one in measures}
    for name, metric in player.metrics.items():
        with player.spec.codebook.applied():
            value = metric.call(player.name, player.moves, _context(player))
        if value is not None and not is_number(value):
            shown = value if isinstance(value, float) else f"a {type(value).__name__}"  # it may hold private rows
            cause = f"it returned {shown}, expected a number other than NaN, or None"
            raise metric.error(player.name, player.moves, cause)
        values[name] = None if value is None else float(value)
    return values


def own_metrics(values: Iterable[Mapping[str, object]]) -> list[str]:
    """Returns the names of the custom metrics in `values`, which are the names that are not built in.

    Each element of `values` maps metric names to values, like a result of `figures`. The names are returned in the
    order of their first occurrence.
    """
    built_in = {one.name for one in MEASURES}
    return list(dict.fromkeys(name for one in values for name in one if name not in built_in))


def measure(player: Player, n: int) -> Batch | None:
    """Generates n rows for evaluation without affecting play; None until the model has been trained.

    Raises:
        ModelError: the model failed.
    """
    if not player.ready:
        return None
    rows: Batch = Request(player.name, player.moves, player.model, "generate", n, player.streams["measure"]).answer()
    return rows


def _context(player: Player) -> MetricContext:
    stream = partial(player.stream_at_move, "metrics")
    return MetricContext(player.name, player.moves, player.model, player.data, player.spec.holdout_parts, stream)
