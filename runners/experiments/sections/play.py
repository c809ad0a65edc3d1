"""The section `play`, which chooses the engine and the measurements."""

from typing import Any, Literal

from pydantic import field_validator

from ....games.exchange.settings import Exchange
from ....games.player_spec import MAX_ROWS
from ....topology._support.plugins import check_reference
from ...engines.capabilities import ClockChoice, runner_uses
from ...engines.local.waiting import Mode
from .section import NoEffect, Section, key


class PlaySection(Section):
    """The engine and its settings."""

    runner: str = key(
        "rounds",
        "The [engine](../explanation/engines.md); `virtual` if a network or a limit of time is given.",
        label="engine",
    )
    moves: int = key(
        200,
        "The length of the run in units of [`time`](runs.md#clocks), which may be "
        "[derived](commands.md#derived-settings). `auto` plays until the [forecast](forecasts.md#automatic-length) "
        "noise floor.",
        ge=1,
    )
    samples: int = key(
        100,
        "Rows per message, which may be [derived](commands.md#derived-settings).",
        label="message size",
        unit="rows",
        ge=1,
        le=MAX_ROWS,
    )
    mode: Mode = key(
        "asynchronous",
        "`asynchronous` or `synchronous` on `virtual`, `ray` and `fleet`; also [`neighbours`](../guides/networks.md) "
        "in "
        "simulated time.",
        label="synchronisation",
    )
    clock: ClockChoice = key(
        "auto",
        "Whether `ray` plays in [`simulated` or `real` time](../explanation/engines.md#real-and-simulated-time). "
        "`auto` is "
        "simulated if another setting needs that.",
        label="clock",
    )
    deadline: float | None = key(
        None,
        "The simulated time after which a round continues without stragglers.",
        label="deadline of a round",
        unit="{time}",
        gt=0,
        allow_inf_nan=False,
    )
    time_limit: float | None = key(
        None,
        "The simulated time at which the run ends, even before `play.moves` or in the middle of a round. Later moves "
        "and messages have no effect.",
        label="time limit",
        unit="{time}",
        gt=0,
        allow_inf_nan=False,
    )
    exchange: str | dict[str, Any] = key(
        "data",
        "Players exchange `data`, or follow [another method](methods.md#built-in-exchanges), such as `fedavg` or "
        "`d-psgd`. Options go in `{kind: fedavg, options: {…}}`.",
        label="content of messages",
    )
    rate: float | None = key(
        20.0,
        "Moves per second of each player's Poisson clock on `ray` in real time; null means no pauses.",
        label="move rate",
        unit="moves per player and s",
        gt=0,
        allow_inf_nan=False,
    )
    every: float | None = key(
        None,
        "The `time` between records (1, or [derived](commands.md#derived-settings)). On asynchronous `ray` in real "
        "time, it is in seconds (0.1, or more above 200 players).",
        label="interval between observations",
        gt=0,
        allow_inf_nan=False,
    )
    patience: float = key(
        600.0,
        "On `ray`, the run fails if a move, or one step of a plain torch module, takes more than this many seconds.",
        label="time limit of a move",
        unit="s",
        gt=0,
    )
    workers: int | None = key(
        None,
        "The number of CPUs if the run starts Ray, or of threads on `fleet` (all) and `rounds` (1).",
        NoEffect(
            lambda s, e: runner_uses(s.runner, "cluster") and e.cluster.address not in (None, "local"),
            "the cluster at cluster.address has its own CPUs",
            "set cluster.address=local",
        ),
        label="number of workers",
        ge=1,
        le=10_000,
    )
    measure: int = key(
        1000,
        "The rows that each player generates per evaluation. For many players with large rows, it is "
        "[derived](commands.md#derived-settings).",
        label="evaluation sample",
        unit="rows per player",
        ge=0,
        le=1_000_000,
    )
    measurements: int = key(
        2, "The number of evenly spaced model evaluations.", label="number of evaluations", ge=2, le=1_000_000
    )
    regret_steps: int = key(
        0,
        "To estimate a player's regret, `learn` is called this many times on a copy of the player.",
        label="training steps of the regret estimate",
        ge=0,
    )
    baseline: Literal["auto", True, False] = key(
        "auto",
        "Whether to measure the [gain over training alone](outcomes.md#gain-over-training-alone): `true`, `false` "
        "or `auto`.",
        NoEffect(
            lambda s, e: s.baseline and (e.data.pool or e.data.distil),
            "with data.pool or data.distil no player has only its own rows to train on",
        ),
        NoEffect(
            lambda s, e: (
                not (e.data.holdout or e.data.test_share or e.data.train_rows or e.data.options.get("flamby_split"))
                and e.data.test is None
                and s.baseline
            ),
            "there are no held-out or test rows",
            "set data.holdout",
        ),
    )
    checked_players: int = key(
        100,
        "The largest number of black-box players that "
        "[check the Nash condition](outcomes.md#the-check-at-each-player). In a larger game, they are a random sample.",
        label="number of checked players",
        ge=1,
    )
    checkpoint_seconds: float = key(
        10.0,
        "The minimum wall-clock time between [checkpoints](runs.md#checkpoints).",
        label="checkpoint interval",
        unit="s",
        gt=0,
    )
    precision: Literal["float32", "float64"] = key(
        "float32", "`float32` or `float64` on `fleet`.", label="floating-point precision"
    )
    metrics: dict[str, str | dict[str, Any]] = key({}, "Your own [player metrics](methods.md#metrics) by name.")

    @field_validator("exchange")
    @classmethod
    def _check_exchange(cls, value: Any) -> Any:
        return "data" if Exchange.of(value) is None else value

    @field_validator("metrics")
    @classmethod
    def _check_metrics(cls, value: dict[str, Any]) -> Any:
        for reference in value.values():
            check_reference("player metric", reference)
        return value
