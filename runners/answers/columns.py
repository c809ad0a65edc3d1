"""The catalogue of the metrics of a run and of its players."""

from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, asdict, dataclass, fields, replace
from functools import partial
from operator import attrgetter
from typing import Any, Generic, TypeVar, cast, final

import numpy as np
from numpy.typing import NDArray

from ...agents.metrics.declaration import (
    AGGREGATES,
    AT_MOST_ONE,
    FRACTION,
    FRACTION_DIFFERENCE,
    NON_NEGATIVE,
    Count,
    Declaration,
    Number,
)
from ...agents.metrics.gains import Metric, Rows
from ...agents.metrics.measures import MEASURES, own_metrics
from ...agents.metrics.recorded import COUNTERS, PRIVACY, STALENESS
from ...agents.metrics.results import Scores
from ...games import FleetGame, Game
from ...games.specs.task import numeric_target
from ...topology._support.notes import has_kind
from ..convergence.measurement import Variety
from ..convergence.trace import RECORD_METRICS
from ..engines.observation import LazySequence, total_moves
from ..evaluation.player_outcome import PlayerOutcome
from ..scoring.constant_answer import constant_means
from ..scoring.gain_summary import ROWS, gains_as_json
from ..scoring.honest_scores import honest
from ..scoring.run_results import RunResults
from .scores.personal_summary import scored_personal
from .source_table import sources_note
from .wording import CLASS_SHARE_NOTE

Subject = TypeVar("Subject")

MOST_PLAYERS = 10_000
"""The largest number of players that the files of a run list individually."""

REGRESSION_COLUMNS = ("r2", "rmse", "gain_r2", "gain_r2_se", "gain_rmse", "gain_rmse_se")
"""The metrics of a player with a numeric target. In other games, the user's metrics may have these names."""


@final
@dataclass(frozen=True)
class Column(Declaration, Generic[Subject]):
    """A metric of a finished run or of one of its players.

    The result files, their validation and all tables take their metrics from `PLAYER_COLUMNS` and `RUN_COLUMNS`.

    Arguments:
        read: the function that extracts the value from an outcome.
        written: whether `players.json` stores the metric under this name. Other metrics appear only in tables.
    """

    read: Callable[[Subject], Any]
    _: KW_ONLY
    written: bool = True

    @staticmethod
    def of(declared: Declaration, read: Callable[[Any], Any]) -> "Column[Any]":
        """Returns the column of a metric that is declared elsewhere."""
        return Column(**{one.name: getattr(declared, one.name) for one in fields(Declaration)}, read=read)


def player_columns(players: Sequence[PlayerOutcome]) -> list[Column[PlayerOutcome]]:
    """Returns `PLAYER_COLUMNS`, followed by a column for each of the user's own metrics that these players have."""
    names = own_metrics(player.figures for player in players)
    own = [Column(name, name, partial(_figure, name), terminal=(name, "your own metric")) for name in names]
    columns = list(PLAYER_COLUMNS)
    if any(player.generator_scored for player in players):
        legend = ("personal", "the model that accuracy, AUC, R² and RMSE describe; the others describe the generator")
        columns = [replace(one, terminal=legend) if one.name == "personal_model" else one for one in columns]
    return [*columns, *own]


def outcome_rows(players: Sequence[PlayerOutcome]) -> list[dict[str, Any]]:
    """Returns the rows of `players.json`, one for each player.

    Some columns hold the names of owners, models, classes or variables. They are omitted if empty for every player.
    """
    columns = [column for column in player_columns(players) if column.written]
    rows = [{column.name: column.read(player) for column in columns} for player in players]
    names = ("owner", "personal_model", "own_class_names", "shares_by_class", "predicted_by_class")
    for name in (*names, "generator_scored", "own_variables", "own_labels", "constant_answer"):
        if all(row[name] is None for row in rows):
            for row in rows:
                del row[name]
    return rows


def examined_players(outcome: RunResults) -> Sequence[PlayerOutcome]:
    """Returns the results of the individual players of a run.

    The result is empty for a `FleetGame`, whose players are not evaluated individually.
    """
    return () if isinstance(outcome.players, LazySequence) else outcome.players


def aggregated_players(name: str, players: Sequence[PlayerOutcome]) -> Sequence[PlayerOutcome]:
    """Returns the players over which a metric is aggregated: the honest ones for a score or a gain, and else all."""
    return honest(players) if name in _SCORES else players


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
    if names and not any(map(numeric_target, specs)):
        taken -= set(REGRESSION_COLUMNS)
    for name in names:
        if name in taken:
            raise ValueError(
                f"the player metric {name!r} has the name of a built-in column; rename it, for example to my_{name}"
            )
    return names


def _listed(shares: NDArray[np.float64] | None) -> list[float] | None:
    return None if shares is None else shares.tolist()


def _figure(name: str, player: PlayerOutcome) -> Number:
    return player.figures.get(name)


def _count(name: str, player: PlayerOutcome) -> Count:
    return player.counts.get(name)


def _part(part: str, name: str, player: PlayerOutcome) -> Any:
    """Returns a field of an attribute of `PlayerOutcome`, such as `scores`, or None if that attribute is None."""
    return None if (values := getattr(player, part)) is None else getattr(values, name)


def _field(part: str, name: str, meaning: str, **options: Any) -> Column[PlayerOutcome]:
    """Returns the column of the field `name` of an attribute of `PlayerOutcome`; see `_part`."""
    return Column(name, meaning, partial(_part, part, name), **options)


def _attribute(name: str, meaning: str, **options: Any) -> Column[Any]:
    """Returns the column of the attribute `name` of an `Outcome` or a `PlayerOutcome`."""
    return Column(name, meaning, attrgetter(name), **options)


def _frechet(classes: str, **options: Any) -> Column[PlayerOutcome]:
    meaning = f"Fréchet distance to {classes} classes"
    return Column(
        f"frechet_{classes}",
        meaning,
        lambda p: None if p.quality is None else p.quality.frechet.get(classes),
        limits=NON_NEGATIVE,
        short=meaning,
        written=False,
        **options,
    )


def _predicted_frechet(classes: str) -> Column[PlayerOutcome]:
    meaning = f"predicted Fréchet distance to {classes} classes"
    return Column(
        f"predicted_frechet_{classes}",
        meaning,
        lambda p: (_part("quality", "predicted_frechet", p) or {}).get(classes),
        limits=NON_NEGATIVE,
        short=meaning,
        predicts=f"frechet_{classes}",
        written=False,
    )


def _gain(
    name: str, meaning: str, metric: Metric, rows: Rows | None = None, **options: Any
) -> list[Column[PlayerOutcome]]:
    """Returns two columns: a player's gain over training alone, and the standard error of that gain.

    `rows` selects the evaluation rows: `held_out`, `test` or `pooled`. The columns are written to `players.json` only
    if `rows` is None. The name of the second column ends in `_se`, because studies use `_error` for the standard error
    over seeds. `options` apply to the first column.
    """

    def read(field: str, player: PlayerOutcome) -> Number:
        gain = None if player.gains is None else player.gains.get(metric, rows)
        return None if gain is None else cast("Number", getattr(gain, field))

    return [
        Column(name, meaning, partial(read, "value"), written=rows is None, **options),
        Column(f"{name}_se", f"s.e. of {meaning}", partial(read, "error"), limits=NON_NEGATIVE, written=rows is None),
    ]


def _shown(declared: Declaration, read: Callable[[str, PlayerOutcome], Any]) -> Column[PlayerOutcome]:
    """Returns the column of a measure or a counter. The terminal shows it by name, unless it declares a heading."""
    terminal = declared.terminal or (declared.name.replace("_", " "), declared.title)
    return Column.of(replace(declared, terminal=terminal), partial(read, declared.name))


_ROW_NATS = "nats per row"

PLAYER_COLUMNS: tuple[Column[PlayerOutcome], ...] = (
    Column("player", "player", lambda p: str(p.player), kind=str),
    _attribute("owner", "data owner", kind=str | None),
    _attribute("conduct", "attack", kind=str | None, terminal=("conduct", "the attack of a Byzantine player")),
    Column(
        "personal_model",
        "personal model",
        attrgetter("personal"),
        kind=str | None,
        terminal=("personal", "the model that scores and gains describe; other columns describe the generator"),
    ),
    Column(
        "generator_scored",
        "log-likelihoods are the generator's",
        lambda p: p.generator_scored or None,
        kind=bool | None,
    ),
    _attribute("present", "present at the end", kind=bool),
    _attribute("moves", "moves", kind=int, limits=NON_NEGATIVE),
    _attribute(
        "regret",
        "regret",
        unit="nats",
        limits=NON_NEGATIVE,
        terminal=("regret", "utility that a best response would add (nats)"),
    ),
    _attribute("error", "distance to the $reference", unit="RMS", limits=NON_NEGATIVE, heading="distance"),
    _attribute(
        "floor",
        "distance to the $reference",
        is_theory=True,
        unit="RMS",
        limits=NON_NEGATIVE,
        heading="predicted distance",
    ),
    _attribute(
        "error_ratio",
        "measured ÷ predicted distance",
        limits=NON_NEGATIVE,
        written=False,
        terminal=("ratio", "distance to the $reference, measured/predicted"),
    ),
    *(_shown(measure, _figure) for measure in MEASURES),
    *_gain(
        "gain",
        "gain",
        "log_likelihood",
        unit=_ROW_NATS,
        terminal=("gain in nats", "log-likelihood per own held-out (or else test) row, over training alone"),
    ),
    *_gain("gain_auc", "gain in AUC", "auc", limits=FRACTION_DIFFERENCE),
    *_gain("gain_accuracy", "gain in accuracy", "accuracy", limits=FRACTION_DIFFERENCE, percent=True),
    *_gain("gain_r2", "gain in R²", "r2"),
    *_gain("gain_rmse", "reduction in RMSE", "rmse"),
    *_gain("gain_test", "gain on test rows", "log_likelihood", "test", unit=_ROW_NATS),
    *_gain("gain_pooled", "gain on the held-out rows of all players", "log_likelihood", "pooled", unit=_ROW_NATS),
    Column("gains", "gains by kind of rows and metric", lambda p: gains_as_json(p.gains), kind=dict[str, Any] | None),
    _attribute("constant_answer", "scores of a constant answer", kind=dict[str, Any] | None),
    _attribute("own_variables", "variables in private data", kind=list[str] | None),
    _attribute("own_labels", "labels in private data", kind=bool | None),
    _attribute("own_classes", "classes in private data", kind=list[int]),
    _attribute("own_class_names", "classes in private data", kind=list[str] | None),
    _attribute("generates", "generated classes", kind=list[int]),
    Column(
        "classes",
        "number of classes generated",
        lambda p: None if p.mixture is None else len(p.generates),
        limits=NON_NEGATIVE,
        written=False,
    ),
    Column("mixture", "share of each class", lambda p: _listed(p.mixture), kind=list[float] | None),
    Column(
        "predicted_mixture",
        "predicted share of each class",
        lambda p: _listed(p.predicted_mixture),
        kind=list[float] | None,
    ),
    Column(
        "shares_by_class",
        "share of each class by name",
        lambda p: p.named_shares(p.mixture),
        kind=dict[str, float] | None,
    ),
    Column(
        "predicted_by_class",
        "predicted share of each class by name",
        lambda p: p.named_shares(p.predicted_mixture),
        kind=dict[str, float] | None,
    ),
    _attribute(
        "total_variation",
        "class-share error",
        note=CLASS_SHARE_NOTE,
        limits=FRACTION,
        aggregates=("max", "mean"),
        terminal=("TV", "total variation, the share of rows that would have to change class to match the prediction"),
    ),
    Column(
        "regret_estimate",
        "estimated regret",
        lambda p: p.regret_estimate and asdict(p.regret_estimate),
        unit="nats",
        kind=dict[str, Number] | None,
        terminal=("regret >", "lower bound, from training a copy of the model further (nats)"),
    ),
    _attribute(
        "accuracy",
        "accuracy",
        limits=FRACTION,
        aggregates=("max", "mean", "min"),
        terminal=("accuracy", "on test rows, or else on the held-out rows of all players"),
        percent=True,
    ),
    _attribute(
        "auc",
        "AUC",
        limits=FRACTION,
        aggregates=("max", "mean", "min"),
        terminal=("AUC", "area under the ROC curve, on the same rows as accuracy"),
    ),
    _attribute(
        "r2",
        "R²",
        limits=AT_MOST_ONE,
        aggregates=("max", "mean", "min"),
        terminal=("R²", "explained variance of test rows, or else of the held-out rows of all players"),
    ),
    _attribute(
        "rmse",
        "RMSE",
        limits=NON_NEGATIVE,
        aggregates=("max", "mean", "min"),
        terminal=("RMSE", "root mean squared error in the target's unit, on the same rows as R²"),
    ),
    _field("scores", "log_class", "log-probability of the true class"),
    _field("scores", "log_density", "log-density of test rows"),
    _field("scores", "bits_per_byte", "bits per byte of test texts", limits=NON_NEGATIVE),
    _field(
        "scores",
        "untouched",
        "test loss before training",
        unit="bits per byte",
        limits=NON_NEGATIVE,
        heading="bits per byte before training",
    ),
    Column(
        "quality",
        "how close generated rows are to real ones",
        lambda p: p.quality and vars(p.quality),
        kind=dict[str, Any] | None,
    ),
    _frechet("own"),
    _frechet("other"),
    _frechet("all", terminal=("FD", "Fréchet distance between generated and real rows")),
    *map(_predicted_frechet, ("own", "other", "all")),
    _field("quality", "two_sample", "accuracy of a two-sample classifier", limits=FRACTION, written=False),
    _field("quality", "distinct", "fraction of distinct word bigrams", limits=FRACTION, written=False),
    _field("quality", "similarity", "self-similarity of generated texts", limits=AT_MOST_ONE, written=False),
    _field("variety", "diversity", "variance ratio", unit="generated ÷ real", limits=NON_NEGATIVE, written=False),
    Column(
        "distance_real",
        "distance to real rows",
        partial(_part, "variety", "distance"),
        unit="energy coefficient",
        limits=NON_NEGATIVE,
        written=False,
    ),
    Column(
        "lost_classes", "number of classes lost", partial(_part, "variety", "lost"), limits=NON_NEGATIVE, written=False
    ),
    _field("variety", "copied", "share of passages copied from private texts", limits=FRACTION),
    _field("variety", "unknown", "share of texts of no known class", limits=FRACTION),
    _attribute("training_loss", "pairs of a gradient step and the training loss", kind=list[list[float]] | None),
    _attribute("nash_check", "check of the Nash condition", kind=dict[str, Any] | None),
    _attribute("verified", "fraction of received rows accepted", limits=FRACTION, written=False),
    *(_shown(counter, _count) for counter in COUNTERS if counter.in_results),
    Column("rejected", "rejected messages, by reason", lambda p: dict(p.rejected), kind=dict[str, int]),
    *(Column.of(age, attrgetter(age.name)) for age in STALENESS),
    *(Column.of(one, partial(_part, "privacy", one.name)) for one in PRIVACY),
    _field("privacy", "exhausted", "privacy budget exhausted", kind=bool | None),
)
"""The metrics of a player, in the order of `players.json`."""

_SCORES = {
    *(one.name for one in fields(Scores)),
    *(measure.name for measure in MEASURES),
    *(column.name for column in PLAYER_COLUMNS if column.name.startswith("gain")),
}
"""The names of the metrics that score a model on test rows or on held-out rows."""


def _key(name: str, meaning: str, **options: Any) -> Column[RunResults]:
    """Returns the column `a.b`, which reads the key `b` of the dictionary in the attribute `a` of an `Outcome`."""
    section, _, key = name.partition(".")
    return Column(name, meaning, lambda outcome: (getattr(outcome, section) or {}).get(key), **options)


def _over_players(column: Column[PlayerOutcome], key: str) -> Column[RunResults]:
    """Returns the run column that aggregates a player metric. A player is left out if its value is None."""

    def read(outcome: RunResults) -> Number:
        players = aggregated_players(column.name, examined_players(outcome))
        values = [value for player in players if (value := column.read(player)) is not None]
        return float(AGGREGATES[key].combine(values)) if values else None

    return Column.of(column.aggregated(key), read)


def _metric_means(outcome: RunResults) -> dict[str, Number] | None:
    """Returns the mean over players of each user-defined metric, or None if there are no such metrics.

    If a player has no value for a metric, the player is left out of that metric's mean.
    """
    figures = [player.figures for player in examined_players(outcome)]
    known = {name: [value for one in figures if (value := one.get(name)) is not None] for name in own_metrics(figures)}
    return {name: sum(values) / len(values) if values else None for name, values in known.items()} or None


def _gap_estimate(outcome: RunResults) -> tuple[Number, Number, Number]:
    """Returns the largest estimated regret of any player, its standard error, and the mean of all estimates."""
    estimates = [p.regret_estimate for p in examined_players(outcome) if p.regret_estimate is not None]
    if not estimates:
        return None, None, None
    largest = max(estimates, key=lambda estimate: estimate.gain)
    return largest.gain, largest.error, float(np.mean([estimate.gain for estimate in estimates]))


RUN_COLUMNS: tuple[Column[RunResults], ...] = (
    _attribute("runner", "engine", kind=str),
    Column("players", "number of players", lambda o: len(o.players), kind=int, limits=NON_NEGATIVE, short="players"),
    Column("moves", "moves of all players", lambda o: total_moves(o.last.players), kind=int, limits=NON_NEGATIVE),
    Column.of(RECORD_METRICS["messages"], lambda o: o.last.messages),
    Column.of(RECORD_METRICS["bytes"], lambda o: o.last.bytes),
    Column.of(RECORD_METRICS["seconds"], lambda o: round(o.last.seconds, 3)),
    Column.of(RECORD_METRICS["simulated_time"], lambda o: o.last.simulated_time),
    _attribute("time_per_round", "simulated time per round", limits=NON_NEGATIVE, clock="duration"),
    Column("time_unit", "unit of time", lambda o: o.clock.time_unit, kind=str | None),
    Column("simulated_time_unit", "unit of simulated time", lambda o: o.clock.simulated_time_unit, kind=str | None),
    _attribute("seed", "seed", kind=int),
    _attribute("outcome", "outcome", kind=str),
    _key("nash_gap.max", "largest regret", unit="nats", limits=NON_NEGATIVE),
    _key("nash_gap.mean", "mean regret", unit="nats", limits=NON_NEGATIVE),
    _key(
        "equilibrium_error.max",
        "largest distance to the $reference",
        unit="RMS",
        limits=NON_NEGATIVE,
        short="distance of the worst player",
    ),
    _key(
        "equilibrium_error.rms",
        "distance to the $reference",
        unit="RMS",
        limits=NON_NEGATIVE,
        short="distance to the $reference",
    ),
    Column("predicted.spectral_radius", "spectral radius", lambda o: o.prediction.spectral_radius, limits=NON_NEGATIVE),
    Column(
        "predicted.rate",
        "predicted slope",
        lambda o: o.prediction.rate,
        short="predicted slope",
        clock="rate",
        predicts="measured_rate",
    ),
    Column(
        "predicted.noise_floor_rms",
        "predicted noise floor",
        lambda o: o.prediction.noise_floor_rms,
        limits=NON_NEGATIVE,
        short="predicted noise floor",
        predicts="equilibrium_error_rms",
    ),
    Column("predicted.long_run", "source of the long-run mean", lambda o: o.prediction.long_run, kind=str | None),
    Column("measured.rate", "slope of the log-distance", lambda o: o.rate, short="measured slope", clock="rate"),
    *(_over_players(column, key) for column in PLAYER_COLUMNS for key in column.aggregates),
    Column(
        "personal_models",
        "personal models over which scores and gains are averaged",
        lambda o: scored_personal(examined_players(o)),
        kind=Count,
        limits=NON_NEGATIVE,
        short="personal models scored",
    ),
    Column(
        "generators_scored",
        "generators that give the log-likelihoods and earlier scores of personal models",
        lambda o: sum(player.generator_scored for player in honest(examined_players(o))) or None,
        kind=Count,
        limits=NON_NEGATIVE,
        short="generators scored too",
    ),
    _key("gain.mean", "mean gain over training alone", unit=_ROW_NATS, short="mean gain", short_unit="nats"),
    _key("gain.error", "standard error of the mean gain", limits=NON_NEGATIVE),
    _key("gain.worst", "worst gain over training alone", unit=_ROW_NATS, short="worst gain", short_unit="nats"),
    _key("gain.auc", "mean gain in AUC", limits=FRACTION_DIFFERENCE),
    _key("gain.accuracy", "mean gain in accuracy", limits=FRACTION_DIFFERENCE, percent=True),
    _key("gain.r2", "mean gain in R²"),
    _key("gain.rmse", "mean reduction in RMSE"),
    _key("gain.players", "players compared with training alone", kind=Count, limits=NON_NEGATIVE),
    _key("gain.gained", "players that gained", kind=Count, limits=NON_NEGATIVE),
    _key("gain.lost", "players that lost", kind=Count, limits=NON_NEGATIVE),
    _key("gain.worst_player", "player with the worst gain", kind=str | None),
    _key("gain.rows", "rows on which the gain is measured", kind=str | None),
    _key("gain.metric", "metric by which players gained or lost", kind=str | None),
    _key("gain.cares_about", "whose distribution the players care about", kind=str | None),
    _key("gain.note", "what was not measured", kind=str | None),
    *(_key(f"gain.{rows}", f"gains on {text}", kind=dict[str, Any] | None) for rows, text in ROWS.items()),
    Column(
        "constant_answer",
        "mean scores of a constant answer",
        lambda o: constant_means(examined_players(o)),
        kind=dict[str, Any] | None,
    ),
    Column("nash_gap_estimate.max", "largest estimated regret", lambda o: _gap_estimate(o)[0], unit="nats"),
    Column(
        "nash_gap_estimate.error",
        "standard error of the largest estimated regret",
        lambda o: _gap_estimate(o)[1],
        limits=NON_NEGATIVE,
    ),
    Column("nash_gap_estimate.mean", "mean estimated regret", lambda o: _gap_estimate(o)[2], unit="nats"),
    _key("privacy.budgets", "players with a privacy budget", kind=Count, limits=NON_NEGATIVE),
    _key("privacy.epsilon_max", "largest ε spent", limits=NON_NEGATIVE),
    _key("privacy.delta_max", "largest δ spent", limits=FRACTION),
    _key("privacy.exhausted", "players whose budget is spent", kind=Count, limits=NON_NEGATIVE),
    _key("privacy.exhausted_networks", "neural networks whose budget is spent", kind=Count, limits=NON_NEGATIVE),
    _key(
        "privacy.predicted_cost_rms",
        "shift of the equilibrium by privacy",
        is_theory=True,
        unit="RMS",
        limits=NON_NEGATIVE,
    ),
    _key("privacy.faithful", "players whose generators do not hide their rows", kind=Count, limits=NON_NEGATIVE),
    _key("privacy.measured_cost_rms", "shift of the equilibrium by privacy", unit="RMS", limits=NON_NEGATIVE),
    Column(
        "privacy.not_covered",
        "what ε does not cover",
        lambda o: list(o.privacy_caveats) if o.privacy.get("budgets") else None,
        kind=list[str] | None,
    ),
    Column(
        "privacy.not_covered_in_rows",
        "what ε does not cover in the generated rows",
        lambda o: (
            [one for one in o.privacy_caveats if not has_kind(one, "not about rows")] if o.privacy_caveats else None
        ),
        kind=list[str] | None,
    ),
    Column(
        "copied_rows",
        "players whose private rows were copied, and those that were not checked",
        lambda o: o.copying and o.copying.as_json(),
        kind=dict[str, Any] | None,
    ),
    Column("metrics", "mean of each of the user's player metrics", _metric_means, kind=dict[str, Number] | None),
    Column("class_names", "names of the classes, by number", lambda o: [*o.class_names] or None, kind=list[str] | None),
    Column("changes", "players that joined or left", lambda o: [one.figures() for one in o.changes], kind=list[Any]),
    Column(
        "aside",
        "failed players that were set aside, and why",
        lambda o: {str(p): why for p, why in o.aside.items()},
        kind=dict[str, str],
    ),
    _key("honest_error.players", "honest players", kind=Count, limits=NON_NEGATIVE),
    _key("honest_error.max", "distance of the worst honest player", limits=NON_NEGATIVE),
    _key("honest_error.rms", "distance of honest players", limits=NON_NEGATIVE),
    _key(
        "honest_error.predicted_shift_rms", "shift of honest players", is_theory=True, unit="RMS", limits=NON_NEGATIVE
    ),
    _key("honest_error.predicted_rms", "distance of honest players", is_theory=True, limits=NON_NEGATIVE),
    _key("honest_error.hostile_weight", "weight that honest players give to Byzantine players", limits=FRACTION),
    _key(
        "consensus.distance",
        "consensus distance",
        unit="squared norm",
        limits=NON_NEGATIVE,
        short="consensus distance",
    ),
    _key(
        "consensus.factor",
        "consensus factor",
        unit="of the norm, per round or move",
        limits=NON_NEGATIVE,
        short="consensus factor",
    ),
    _key(
        "consensus.predicted_factor",
        "predicted consensus factor",
        limits=NON_NEGATIVE,
        short="predicted consensus factor",
        predicts="consensus_factor",
    ),
    _key("consensus.is_bound", "whether the predicted consensus factor is an upper bound", kind=bool | None),
    _key("consensus.drift", "drift of the mean parameters", limits=NON_NEGATIVE),
    _key("mmd.first", "first distance to the $reference", unit="MMD", limits=NON_NEGATIVE),
    _key("mmd.predicted", "distance", is_theory=True, unit="MMD", limits=NON_NEGATIVE),
    _key("mmd.model_error", "model error", unit="MMD", limits=NON_NEGATIVE),
    _key("mmd.first_error", "distance of first messages from their own rows", unit="MMD", limits=NON_NEGATIVE),
    _key("mmd.mixed", "progress of the source shares", limits=AT_MOST_ONE),
    _key("mmd.predicted_mixed", "progress of the source shares", is_theory=True, limits=AT_MOST_ONE),
    Column("mmd.sources_note", "why no source shares are given", lambda o: sources_note(o._sources), kind=str | None),
    _key("mmd.moves_needed", "further moves needed", kind=Count, limits=NON_NEGATIVE),
    _key("mmd.rate_until", "fraction of the distance down to which the slope is measured", limits=NON_NEGATIVE),
    _key("mmd.note", "what the distance does not cover", kind=str | None),
    _key("pooled.first", "first distance to the pooled data", unit="RMS", limits=NON_NEGATIVE),
    _key("pooled.mean", "mean distance to the pooled data", unit="RMS", limits=NON_NEGATIVE),
    _key("pooled.worst", "largest distance to the pooled data", unit="RMS", limits=NON_NEGATIVE),
)
"""The metrics of a run, in the order of `summary.json`."""

OPTIONAL_COLUMNS = (
    "metrics",
    "personal_models",
    "constant_answer",
    "class_names",
    "generators_scored",
    "copied_rows",
    "accuracy.min",
    "auc.min",
    "gain.r2",
    "gain.rmse",
    "gain.cares_about",
    "predicted.long_run",
    "privacy.faithful",
    "privacy.not_covered",
    "privacy.not_covered_in_rows",
    "honest_error",
    "honest_error.hostile_weight",
    "consensus",
    "mmd",
    "pooled",
)
"""The keys and sections that are left out of a run's summary when they do not apply to the run."""
