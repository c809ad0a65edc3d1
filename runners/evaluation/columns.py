"""The catalogue of the metrics of a run and of its players."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict, dataclass, fields
from functools import partial
from typing import TYPE_CHECKING, Any, Generic, TypeAlias, TypeVar, cast

import numpy as np
from numpy.typing import NDArray

from ...agents.metrics.gains import Metric, Rows
from ...agents.metrics.measures import MEASURES, own_metrics
from ...agents.metrics.scores import Scores
from ...games import FleetGame, Game
from ..engines.observation import LazySequence, total_moves
from .quality.examiner import Variety
from .quality.gain_summary import ROWS, gains_as_json

if TYPE_CHECKING:
    from .outcome import Outcome, PlayerOutcome


Number: TypeAlias = float | None
Count: TypeAlias = int | None
"""The type of an integer metric. The value is None where the metric does not apply."""


Subject = TypeVar("Subject")


@dataclass(frozen=True)
class Column(Generic[Subject]):
    """One metric of a run or of a player.

    The result files, their validation and all tables take their metrics from `PLAYER_COLUMNS` and `RUN_COLUMNS`.

    Arguments:
        name: the key of the metric in `summary.json` or `players.json`. A dotted name `a.b` means key `b` in section
            `a`.
        kind: the type of the value in that file.
        meaning: a short description, with the unit.
        read: the function that extracts the value from an outcome.
        written: whether `players.json` stores the metric under this name. Other metrics appear only in tables.
    """

    name: str
    kind: Any
    meaning: str
    read: Callable[[Subject], Any]
    written: bool = True

    @property
    def single(self) -> bool:
        """Whether the value is a single number or string, which fits into a table cell."""
        return self.kind in (str, str | None, int, Count, float, Number)


def player_columns(players: Sequence["PlayerOutcome"]) -> list["Column[PlayerOutcome]"]:
    """Returns `PLAYER_COLUMNS`, followed by a column for each of the user's own metrics that these players have."""
    names = own_metrics(player.figures for player in players)
    return [*PLAYER_COLUMNS, *(Column(name, Number, name, _measure(name)) for name in names)]


def outcome_rows(players: Sequence["PlayerOutcome"]) -> list[dict[str, Any]]:
    """Returns the rows of `players.json`, one for each player.

    Some columns hold the names of owners or classes. Such a column is omitted if it is empty for every player.
    """
    columns = [column for column in player_columns(players) if column.written]
    rows = [{column.name: column.read(player) for column in columns} for player in players]
    for name in ("owner", "own_class_names", "shares_by_class", "predicted_by_class"):
        if all(row[name] is None for row in rows):
            for row in rows:
                del row[name]
    return rows


def examined_players(outcome: "Outcome") -> Sequence["PlayerOutcome"]:
    """Returns the results of the individual players of a run.

    The result is empty for a `FleetGame`, whose players are not evaluated individually.
    """
    return () if isinstance(outcome.players, LazySequence) else outcome.players


def metric_names(game: Game | FleetGame) -> list[str]:
    """Returns the names of the user's player metrics in a game.

    Raises:
        ValueError: a user-defined metric has the same name as a built-in column.
    """
    specs = game.specs.values() if isinstance(game, Game) else ()
    names = list(dict.fromkeys(name for spec in specs for name in spec.metrics))
    taken = {"time", "seconds", "trial", "shares", "regret_error", "error_rms", "nash_gap", "messages", "bytes"}
    taken |= {"amplitude", "bits_together"}
    taken |= {column.name for column in PLAYER_COLUMNS} | {one.name for one in (*fields(Scores), *fields(Variety))}
    for name in names:
        if name in taken:
            raise ValueError(
                f"the player metric {name!r} has the name of a built-in column; rename it, for example to my_{name}"
            )
    return names


def _listed(shares: NDArray[np.float64] | None) -> list[float] | None:
    return None if shares is None else shares.tolist()


def _frechet(classes: str) -> Callable[["PlayerOutcome"], Number]:
    return lambda p: None if p.quality is None else p.quality.frechet.get(classes)


def _measure(name: str) -> Callable[["PlayerOutcome"], Number]:
    return lambda p: p.figures.get(name)


def _fields(part: str, *, written: bool = True, **meanings: str) -> list[Column["PlayerOutcome"]]:
    """Returns a column for each named field of one attribute of `PlayerOutcome`, such as `scores`.

    If that attribute is None for a player, the player's value in each of these columns is None.
    """

    def reader(name: str) -> Callable[["PlayerOutcome"], Number]:
        return lambda player: None if (values := getattr(player, part)) is None else getattr(values, name)

    return [Column(name, Number, meaning, reader(name), written) for name, meaning in meanings.items()]


def _gain(name: str, meaning: str, metric: Metric, rows: Rows | None = None) -> list[Column["PlayerOutcome"]]:
    """Returns two columns: a player's gain over training alone, and the standard error of that gain.

    `rows` selects the evaluation rows: `held_out`, `test` or `pooled`. The columns are written to `players.json` only
    if `rows` is None. The name of the second column ends in `_se`, because studies use `_error` for the standard error
    over seeds.
    """

    def read(field: str, player: "PlayerOutcome") -> Number:
        gain = None if player.gains is None else player.gains.get(metric, rows)
        return None if gain is None else cast("Number", getattr(gain, field))

    return [
        Column(name, Number, meaning, partial(read, "value"), written=rows is None),
        Column(
            f"{name}_se", Number, f"s.e. of {meaning.partition(' (')[0]}", partial(read, "error"), written=rows is None
        ),
    ]


PLAYER_COLUMNS: tuple[Column["PlayerOutcome"], ...] = (
    Column("player", str, "player", lambda p: str(p.player)),
    Column("owner", str | None, "data owner", lambda p: p.owner),
    Column("conduct", str | None, "attack", lambda p: p.conduct),
    Column("present", bool, "present at the end", lambda p: p.present),
    Column("moves", int, "moves", lambda p: p.moves),
    Column("regret", Number, "regret (nats)", lambda p: p.regret),
    Column("error", Number, "distance", lambda p: p.error),
    Column("floor", Number, "predicted distance", lambda p: p.floor),
    Column("error_ratio", Number, "measured ÷ predicted distance", lambda p: p.error_ratio, written=False),
    *(Column(m.name, Number, m.title, _measure(m.name)) for m in MEASURES),
    *_gain("gain", "gain (nats per row)", "log_likelihood"),
    *_gain("gain_auc", "gain in AUC", "auc"),
    *_gain("gain_accuracy", "gain in accuracy", "accuracy"),
    *_gain("gain_test", "gain on test rows (nats per row)", "log_likelihood", "test"),
    *_gain("gain_pooled", "gain on the held-out rows of all players (nats per row)", "log_likelihood", "pooled"),
    Column("gains", dict[str, Any] | None, "gains by kind of rows and metric", lambda p: gains_as_json(p.gains)),
    Column("own_classes", list[int], "classes in private data", lambda p: p.own_classes),
    Column("own_class_names", list[str] | None, "classes in private data", lambda p: p.own_class_names),
    Column("generates", list[int], "generated classes", lambda p: p.generates),
    Column(
        "classes",
        Number,
        "number of generated classes",
        lambda p: None if p.mixture is None else len(p.generates),
        written=False,
    ),
    Column("mixture", list[float] | None, "share of each class", lambda p: _listed(p.mixture)),
    Column(
        "predicted_mixture", list[float] | None, "predicted share of each class", lambda p: _listed(p.predicted_mixture)
    ),
    Column(
        "shares_by_class", dict[str, float] | None, "share of each class by name", lambda p: p.named_shares(p.mixture)
    ),
    Column(
        "predicted_by_class",
        dict[str, float] | None,
        "predicted share of each class by name",
        lambda p: p.named_shares(p.predicted_mixture),
    ),
    Column("total_variation", Number, "total variation", lambda p: p.total_variation),
    Column(
        "regret_estimate",
        dict[str, Number] | None,
        "utility gained by training a copy further (nats), a lower bound on the regret, ± standard error",
        lambda p: p.regret_estimate and asdict(p.regret_estimate),
    ),
    Column("accuracy", Number, "accuracy", lambda p: p.accuracy),
    Column("auc", Number, "AUC", lambda p: p.auc),
    *_fields("scores", log_class="log-probability of the true class", log_density="log-density of test rows"),
    *_fields("scores", bits_per_byte="bits per byte of test texts", untouched="bits per byte before training"),
    Column(
        "quality",
        dict[str, Any] | None,
        "how close generated rows are to real ones",
        lambda p: p.quality and vars(p.quality),
    ),
    Column("frechet_own", Number, "Fréchet distance to real rows of own classes", _frechet("own"), written=False),
    Column("frechet_other", Number, "Fréchet distance to real rows of other classes", _frechet("other"), written=False),
    Column("frechet_all", Number, "Fréchet distance to real rows of all classes", _frechet("all"), written=False),
    *_fields("quality", two_sample="accuracy of a classifier of real against generated rows", written=False),
    *_fields("quality", distinct="share of distinct word bigrams", written=False),
    *_fields("quality", similarity="mean similarity of two generated texts", written=False),
    *_fields("variety", diversity="variance of generated ÷ real rows", written=False),
    Column(
        "distance_real",
        Number,
        "energy coefficient of generated and real rows",
        lambda p: p.variety and p.variety.distance,
        written=False,
    ),
    Column("lost_classes", Number, "number of lost classes", lambda p: p.variety and p.variety.lost, written=False),
    *_fields("variety", copied="share of passages copied from private texts"),
    *_fields("variety", unknown="share of texts of no known class"),
    Column("verified", Number, "share of received rows accepted by the verifier", lambda p: p.verified, written=False),
    Column("rejected", dict[str, int], "rejected messages, by reason", lambda p: dict(p.rejected)),
    Column("staleness", Number, "staleness (moves)", lambda p: p.staleness),
    Column("staleness_since_sent", Number, "staleness since sending", lambda p: p.staleness_since_sent),
    *_fields("privacy", epsilon="ε spent", delta="δ spent"),
    Column("exhausted", bool | None, "privacy budget exhausted", lambda p: p.privacy and p.privacy.exhausted),
)
"""The metrics of a player, in the order of `players.json`."""


def _section(name: str, kind: Any, **meanings: str) -> Iterator[Column["Outcome"]]:
    """Yields a `Column` for each key in `meanings`, which maps the keys to their descriptions.

    The `Outcome` of a run stores a dictionary in its attribute `name`. Each column reads one key of that dictionary.
    """

    def reader(key: str) -> Callable[["Outcome"], Any]:
        return lambda outcome: (getattr(outcome, name) or {}).get(key)

    for key, meaning in meanings.items():
        yield Column(f"{name}.{key}", kind, meaning, reader(key))


def _over_players(name: str, meaning: str) -> Iterator[Column["Outcome"]]:
    """Yields two run columns: the maximum and the mean of the player attribute `name` over all players.

    A player is left out if its attribute is None.
    """

    def read(combine: Callable[[list[float]], Any], outcome: "Outcome") -> Number:
        values = [value for player in examined_players(outcome) if (value := getattr(player, name)) is not None]
        return float(combine(values)) if values else None

    yield Column(f"{name}.max", Number, f"largest {meaning}", partial(read, max))
    yield Column(f"{name}.mean", Number, f"mean {meaning}", partial(read, np.mean))


def _metric_means(outcome: "Outcome") -> dict[str, Number] | None:
    """Returns the mean over players of each user-defined metric, or None if there are no such metrics.

    If a player has no value for a metric, the player is left out of that metric's mean.
    """
    figures = [player.figures for player in examined_players(outcome)]
    known = {name: [value for one in figures if (value := one.get(name)) is not None] for name in own_metrics(figures)}
    return {name: sum(values) / len(values) if values else None for name, values in known.items()} or None


def _gap_estimate(outcome: "Outcome") -> tuple[Number, Number, Number]:
    """Returns the largest estimated regret of any player, its standard error, and the mean of all estimates."""
    estimates = [p.regret_estimate for p in examined_players(outcome) if p.regret_estimate is not None]
    if not estimates:
        return None, None, None
    largest = max(estimates, key=lambda estimate: estimate.gain)
    return largest.gain, largest.error, float(np.mean([estimate.gain for estimate in estimates]))


RUN_COLUMNS: tuple[Column["Outcome"], ...] = (
    Column("runner", str, "engine", lambda o: o.runner),
    Column("players", int, "players", lambda o: len(o.players)),
    Column("moves", int, "moves of all players", lambda o: total_moves(o.last.players)),
    Column("messages", int, "messages delivered", lambda o: o.last.messages),
    Column("bytes", int, "bytes delivered", lambda o: o.last.bytes),
    Column("seconds", float, "seconds", lambda o: round(o.last.seconds, 3)),
    Column("simulated_time", Number, "simulated time", lambda o: o.last.simulated_time),
    Column("time_per_round", Number, "simulated time per round", lambda o: o.time_per_round),
    Column("time_unit", str | None, "unit of time", lambda o: o.clock.time_unit),
    Column("simulated_time_unit", str | None, "unit of simulated time", lambda o: o.clock.simulated_time_unit),
    Column("seed", int, "seed", lambda o: o.seed),
    Column("outcome", str, "outcome", lambda o: o.outcome),
    *_section("nash_gap", Number, max="largest regret (nats)", mean="mean regret (nats)"),
    *_section("equilibrium_error", Number, max="distance of the worst player", rms="distance to the equilibrium"),
    Column("predicted.spectral_radius", Number, "spectral radius", lambda o: o.prediction.spectral_radius),
    Column("predicted.rate", Number, "predicted slope", lambda o: o.prediction.rate),
    Column("predicted.noise_floor_rms", Number, "predicted distance", lambda o: o.prediction.noise_floor_rms),
    Column("predicted.long_run", str | None, "source of the long-run mean", lambda o: o.prediction.long_run),
    Column("measured.rate", Number, "measured slope", lambda o: o.rate),
    *_over_players("total_variation", "total variation"),
    *_over_players("accuracy", "accuracy"),
    *_over_players("auc", "AUC"),
    *_section(
        "gain",
        Number,
        mean="mean gain over training alone (nats per row)",
        error="standard error of the mean gain",
        worst="worst gain over training alone (nats per row)",
        auc="mean gain in AUC",
        accuracy="mean gain in accuracy",
    ),
    *_section("gain", Count, players="players compared with training alone", gained="players that gained"),
    *_section("gain", Count, lost="players that lost"),
    *_section("gain", str | None, worst_player="player with the worst gain", rows="rows on which the gain is measured"),
    *_section("gain", str | None, metric="metric by which players gained or lost", note="what was not measured"),
    *_section("gain", dict[str, Any] | None, **{rows: f"gains on {text}" for rows, text in ROWS.items()}),
    Column("nash_gap_estimate.max", Number, "largest estimated regret (nats)", lambda o: _gap_estimate(o)[0]),
    Column(
        "nash_gap_estimate.error",
        Number,
        "standard error of the largest estimated regret",
        lambda o: _gap_estimate(o)[1],
    ),
    Column("nash_gap_estimate.mean", Number, "mean estimated regret (nats)", lambda o: _gap_estimate(o)[2]),
    *_section("privacy", Count, budgets="players with a privacy budget"),
    *_section("privacy", Number, epsilon_max="largest ε spent", delta_max="largest δ spent"),
    *_section("privacy", Count, exhausted="players whose budget is spent"),
    *_section("privacy", Count, exhausted_networks="neural networks whose budget is spent"),
    *_section("privacy", Number, predicted_cost_rms="predicted shift of the equilibrium by privacy (RMS)"),
    *_section("privacy", Number, measured_cost_rms="shift of the equilibrium by privacy (RMS)"),
    Column(
        "privacy.not_covered",
        list[str] | None,
        "what ε does not cover",
        lambda o: list(o.privacy_caveats) if o.privacy.get("budgets") else None,
    ),
    Column(
        "copied_rows",
        dict[str, Any] | None,
        "players whose private rows were copied, and those that were not checked",
        lambda o: o.copying and o.copying.as_json(),
    ),
    Column("metrics", dict[str, Number] | None, "mean of each of the user's player metrics", _metric_means),
    Column("class_names", list[str] | None, "names of the classes, by number", lambda o: [*o.class_names] or None),
    Column("changes", list[Any], "players that joined or left", lambda o: [change.figures() for change in o.changes]),
    Column(
        "aside",
        dict[str, str],
        "failed players that were set aside, and why",
        lambda o: {str(p): why for p, why in o.aside.items()},
    ),
    *_section("honest_error", Count, players="honest players"),
    *_section(
        "honest_error",
        Number,
        max="distance of the worst honest player",
        rms="distance of honest players",
        predicted_shift_rms="predicted shift of honest players (RMS)",
        predicted_rms="predicted distance of honest players",
        hostile_weight="weight that honest players give to Byzantine players",
    ),
)
"""The metrics of a run, in the order of `summary.json`."""

OPTIONAL_COLUMNS = (
    "metrics",
    "class_names",
    "copied_rows",
    "predicted.long_run",
    "privacy.not_covered",
    "honest_error",
    "honest_error.hostile_weight",
)
"""The keys and sections that are left out of a run's summary when they do not apply to the run."""
