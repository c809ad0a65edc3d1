"""The section `play`, which chooses the engine and the measurements."""

from typing import Any, Literal

from pydantic import (
    Field,
    field_validator,
)

from ....games.player_spec import MAX_ROWS
from ....topology._support.plugins import check_reference
from ...engines.local.averaging import Exchange
from ...engines.local.waiting import Mode
from .section import Section


class PlaySection(Section):
    """The engine and its settings.

    `every` is the interval between records, in rounds or, in asynchronous play, in seconds. `exchange` is what players
    send each other: `data`, or the baselines `parameters` and `fedavg`. `metrics` maps names to custom player metrics,
    each given as `my_module:Name`. `baseline` determines whether each model is also trained alone, to measure its gain.
    `mode` determines which other players a player waits for, and `deadline` limits the wait; see `runners.Virtual`.
    """

    runner: str = "rounds"
    moves: int = Field(200, ge=1)
    samples: int = Field(100, ge=1, le=MAX_ROWS)
    mode: Mode = "asynchronous"
    deadline: float | None = Field(None, gt=0, allow_inf_nan=False)
    exchange: Exchange = "data"
    rate: float | None = Field(20.0, gt=0, allow_inf_nan=False)
    every: float | None = Field(None, gt=0, allow_inf_nan=False)
    patience: float = Field(600.0, gt=0)
    workers: int | None = Field(None, ge=1, le=10_000)
    measure: int = Field(1000, ge=0, le=1_000_000)
    measurements: int = Field(2, ge=2, le=1_000_000)
    regret_steps: int = Field(0, ge=0)
    baseline: Literal["auto", True, False] = "auto"
    checkpoint_seconds: float = Field(10.0, gt=0)
    precision: Literal["float32", "float64"] = "float32"
    metrics: dict[str, str | dict[str, Any]] = {}

    @field_validator("metrics")
    @classmethod
    def _check_metrics(cls, value: dict[str, Any]) -> Any:
        for reference in value.values():
            check_reference("player metric", reference)
        return value
