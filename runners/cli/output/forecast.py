"""The terminal table of a forecast."""

from typing import Any

from ...answers.wording import number
from ...forecasts.result import Forecast
from .cells import bare_table, one_line

_HEADS = ("time", "moves", "bytes", "floor", "needed", "pooled", "worst", "rows")

_LEGEND = (
    "time, moves, bytes: until the target; floor: the noise floor; needed: the play.moves that reach the floor",
    "pooled, worst: the distance of the equilibrium from the pooled data, on average and for the farthest player",
    "rows: the size of a message; ±: the standard error over the seeds",
)


def forecast_parts(forecast: Forecast) -> list[Any]:
    """Returns the answer of a forecast, and a table of its settings."""
    table = bare_table(*(key.rpartition(".")[2] for key in forecast.varied), *_HEADS)
    for one in forecast.fastest_first():
        row = one.figures
        table.add_row(
            *(one_line(str(one.values[key])) for key in forecast.varied),
            one.text("time_to_target"),
            number(row["moves_to_target"]),
            one.bytes_text(),
            number(row["noise_floor"], ".2g"),
            number(row["moves_needed"], "d"),
            one.text("pooled_mean", ".2g"),
            number(row["pooled_worst"], ".2g"),
            number(row["message_rows"], ",d"),
        )
    return [forecast.answer, "", table, *_LEGEND]
