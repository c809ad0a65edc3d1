"""The catalogue of the metrics of a run and of its players."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import KW_ONLY, asdict, dataclass, fields, replace
from functools import partial
from typing import Any, final

import numpy as np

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
from ..scoring.player_scores import population_columns
from ..scoring.run_results import RunResults
from .findings import sources_note
from .networks import networks_section
from .scores.coverage import scored_personal
from .stages import stages_section
from .wording import CLASS_SHARE_NOTE

MOST_PLAYERS = 10_000
"""The largest number of players that the files of a run list individually."""

REGRESSION_COLUMNS = ("r2", "rmse", "gain_r2", "gain_r2_se", "gain_rmse", "gain_rmse_se")
"""The metrics of a player with a numeric target. In other games, the user's metrics may have these names."""


@final
@dataclass(frozen=True)
class Column[Subject](Declaration):
    """A metric of a finished run or of one of its players.

    The result files, their validation and all tables take their metrics from `PLAYER_COLUMNS` and `RUN_COLUMNS`.

    Arguments:
        source: where an outcome has the value: a dotted path of attributes and keys, or a function of the outcome.
            The default is the path that the name spells.
        written: whether `players.json` stores the metric under this name. Other metrics appear only in tables.
    """

    source: str | Callable[[Subject], Any] = ""
    _: KW_ONLY
    written: bool = True

    @staticmethod
    def of(declared: Declaration, source: str | Callable[[Any], Any] = "") -> Column[Any]:
        """Returns the column of a metric that is declared elsewhere."""
        return Column(**{one.name: getattr(declared, one.name) for one in fields(Declaration)}, source=source)

    def read(self, outcome: Subject) -> Any:
        """Returns the value, or None if any part of its path is None. An array becomes a list."""
        if callable(self.source):
            return self.source(outcome)
        value: Any = outcome
        for step in (self.source or self.name).split("."):
            value = value.get(step) if isinstance(value, Mapping) else getattr(value, step)
            if value is None:
                break
        return value.tolist() if isinstance(value, np.ndarray) else value


def player_columns(players: Sequence[PlayerOutcome]) -> list[Column[PlayerOutcome]]:
    """Returns `PLAYER_COLUMNS`, followed by a column for each of the user's own metrics that these players have."""
    names = own_metrics(player.figures for player in players)
    own = [Column(name, name, partial(_figure, name), terminal=(name, "your own metric")) for name in names]
    return [*PLAYER_COLUMNS, *own]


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
    taken = {"trial", "point", "replicate", "shares", "regret_error", "gain_note", "bits_together"}
    taken |= {"predicted_error_rms", *RECORD_METRICS}
    taken |= {column.name.replace(".", "_") for column in RUN_COLUMNS if column.single}
    columns: list[Any] = [*PLAYER_COLUMNS, *COUNTERS, *population_columns(), *fields(Scores), *fields(Variety)]
    taken |= {one.name for one in columns}
    if names and not any(map(numeric_target, specs)):
        taken -= set(REGRESSION_COLUMNS)
    for name in names:
        if name in taken:
            raise ValueError(
                f"the player metric {name!r} has the name of a built-in column; rename it, for example to my_{name}"
            )
    return names


def _figure(name: str, player: PlayerOutcome) -> Number:
    return player.figures.get(name)


def _frechet(classes: str, **options: Any) -> Column[PlayerOutcome]:
    """Returns the column of a Fréchet distance, or of its prediction if `options` has `predicts`."""
    field = "frechet"
    meaning = f"Fréchet distance to {classes} classes"
    if "predicts" in options:
        field = "predicted_frechet"
        meaning = f"predicted {meaning}"
    source = f"quality.{field}.{classes}"
    return Column(f"{field}_{classes}", meaning, source, limits=NON_NEGATIVE, short=meaning, written=False, **options)


def _shown(declared: Declaration, part: str) -> Column[PlayerOutcome]:
    """Returns the column of a measure or a counter. The terminal shows it by name, unless it declares a heading."""
    terminal = declared.terminal or (declared.name.replace("_", " "), declared.title)
    return Column.of(replace(declared, terminal=terminal), f"{part}.{declared.name}")


def _gain(
    name: str, meaning: str, metric: Metric, rows: Rows | None = None, **options: Any
) -> list[Column[PlayerOutcome]]:
    """Returns two columns: a player's gain over training alone, and the standard error of that gain.

    `rows` selects the evaluation rows: `held_out`, `test` or `pooled`. The columns are written to `players.json` only
    if `rows` is None. The name of the second column ends in `_se`, because studies use `_error` for the standard error
    over seeds. `options` apply to the first column.
    """

    def read(field: str, player: PlayerOutcome) -> Any:
        gain = None if player.gains is None else player.gains.get(metric, rows)
        return None if gain is None else getattr(gain, field)

    return [
        Column(name, meaning, partial(read, "value"), written=rows is None, **options),
        Column(f"{name}_se", f"s.e. of {meaning}", partial(read, "error"), limits=NON_NEGATIVE, written=rows is None),
    ]


_Text = str | None
_Section = dict[str, Any] | None

_ROW_NATS = "nats per row"

_RANGE = ("max", "mean", "min")

PLAYER_COLUMNS: tuple[Column[PlayerOutcome], ...] = (
    Column("player", "player", lambda p: str(p.player), kind=str),
    Column("owner", "data owner", kind=_Text),
    Column("conduct", "attack", kind=_Text, terminal=("conduct", "the attack of a Byzantine player")),
    Column(
        "personal_model",
        "personal model",
        "personal",
        kind=_Text,
        terminal=("personal", "the player's own predictor; the status says which scores describe it"),
    ),
    Column(
        "generator_scored",
        "log-likelihoods are the generator's",
        lambda p: p.generator_scored or None,
        kind=bool | None,
    ),
    Column("present", "present at the end", kind=bool),
    Column("moves", "moves", kind=int, limits=NON_NEGATIVE),
    Column(
        "regret",
        "regret",
        unit="nats",
        limits=NON_NEGATIVE,
        terminal=("regret", "utility that a best response would add (nats)"),
    ),
    Column("error", "distance to the $reference", unit="RMS", limits=NON_NEGATIVE, heading="distance"),
    Column(
        "floor",
        "distance to the $reference",
        is_theory=True,
        unit="RMS",
        limits=NON_NEGATIVE,
        heading="predicted distance",
    ),
    Column(
        "error_ratio",
        "measured ÷ predicted distance",
        limits=NON_NEGATIVE,
        written=False,
        terminal=("ratio", "distance to the $reference, measured/predicted"),
    ),
    *(_shown(measure, "figures") for measure in MEASURES),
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
    Column("gains", "gains by kind of rows and metric", lambda p: gains_as_json(p.gains), kind=_Section),
    Column("constant_answer", "scores of a constant answer", kind=_Section),
    Column("own_variables", "variables in private data", kind=list[str] | None),
    Column("own_labels", "labels in private data", kind=bool | None),
    Column("own_classes", "classes in private data", kind=list[int]),
    Column("own_class_names", "classes in private data", kind=list[str] | None),
    Column("generates", "generated classes", kind=list[int]),
    Column(
        "classes",
        "number of classes generated",
        lambda p: None if p.mixture is None else len(p.generates),
        limits=NON_NEGATIVE,
        written=False,
    ),
    Column("mixture", "share of each class", kind=list[float] | None),
    Column("predicted_mixture", "predicted share of each class", kind=list[float] | None),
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
    Column(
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
    Column(
        "accuracy",
        "accuracy",
        limits=FRACTION,
        aggregates=_RANGE,
        terminal=("accuracy", "on test rows, or else on the held-out rows of all players"),
        percent=True,
    ),
    Column(
        "auc",
        "AUC",
        limits=FRACTION,
        aggregates=_RANGE,
        terminal=("AUC", "area under the ROC curve, on the same rows as accuracy"),
    ),
    Column(
        "r2",
        "R²",
        limits=AT_MOST_ONE,
        aggregates=_RANGE,
        terminal=("R²", "explained variance of test rows, or else of the held-out rows of all players"),
    ),
    Column(
        "rmse",
        "RMSE",
        limits=NON_NEGATIVE,
        aggregates=_RANGE,
        terminal=("RMSE", "root mean squared error in the target's unit, on the same rows as R²"),
    ),
    Column("log_class", "log-probability of the true class", "scores.log_class"),
    Column("log_density", "log-density of test rows", "scores.log_density"),
    Column("bits_per_byte", "bits per byte of test texts", "scores.bits_per_byte", limits=NON_NEGATIVE),
    Column(
        "untouched",
        "test loss before training",
        "scores.untouched",
        unit="bits per byte",
        limits=NON_NEGATIVE,
        heading="bits per byte before training",
    ),
    Column(
        "quality",
        "how close generated rows are to real ones",
        lambda p: p.quality and vars(p.quality),
        kind=_Section,
    ),
    _frechet("own"),
    _frechet("other"),
    _frechet("all", terminal=("FD", "Fréchet distance between generated and real rows")),
    *(_frechet(classes, predicts=f"frechet_{classes}") for classes in ("own", "other", "all")),
    Column("two_sample", "accuracy of a two-sample classifier", "quality.two_sample", limits=FRACTION, written=False),
    Column("distinct", "fraction of distinct word bigrams", "quality.distinct", limits=FRACTION, written=False),
    Column("similarity", "self-similarity of generated texts", "quality.similarity", limits=AT_MOST_ONE, written=False),
    Column(
        "diversity", "variance ratio", "variety.diversity", unit="generated ÷ real", limits=NON_NEGATIVE, written=False
    ),
    Column(
        "distance_real",
        "distance to real rows",
        "variety.distance",
        unit="energy coefficient",
        limits=NON_NEGATIVE,
        written=False,
    ),
    Column("lost_classes", "number of classes lost", "variety.lost", limits=NON_NEGATIVE, written=False),
    Column("copied", "share of passages copied from private texts", "variety.copied", limits=FRACTION),
    Column("unknown", "share of texts of no known class", "variety.unknown", limits=FRACTION),
    Column("training_loss", "pairs of a gradient step and the training loss", kind=list[list[float]] | None),
    Column("nash_check", "check of the Nash condition", kind=_Section),
    Column("verified", "fraction of received rows accepted", limits=FRACTION, written=False),
    *(_shown(counter, "counts") for counter in COUNTERS if counter.in_results),
    Column("rejected", "rejected messages, by reason", lambda p: dict(p.rejected), kind=dict[str, int]),
    *map(Column.of, STALENESS),
    *(Column.of(one, f"privacy.{one.name}") for one in PRIVACY),
    Column("exhausted", "privacy budget exhausted", "privacy.exhausted", kind=bool | None),
)
"""The metrics of a player, in the order of `players.json`."""

_SCORES = {
    *(one.name for one in fields(Scores)),
    *(measure.name for measure in MEASURES),
    *(column.name for column in PLAYER_COLUMNS if column.name.startswith("gain")),
}
"""The names of the metrics that score a model on test rows or on held-out rows."""


def _over_players(column: Column[PlayerOutcome], key: str) -> Column[RunResults]:
    """Returns the run column that aggregates a player metric. A player is left out if its value is None."""

    def read(outcome: RunResults) -> Number:
        players = aggregated_players(column.name, examined_players(outcome))
        values = [value for player in players if (value := column.read(player)) is not None]
        return float(AGGREGATES[key].combine(values)) if values else None

    return Column.of(column.aggregated(key), read)


def _metric_means(outcome: RunResults) -> dict[str, Number] | None:
    """Returns the mean over honest players of each user-defined metric, or None if there are no such metrics.

    If a player has no value for a metric, the player is left out of that metric's mean.
    """
    figures = [player.figures for player in honest(examined_players(outcome))]
    known = {name: [value for one in figures if (value := one.get(name)) is not None] for name in own_metrics(figures)}
    return {name: sum(values) / len(values) if values else None for name, values in known.items()} or None


def _gap_estimate(key: str, outcome: RunResults) -> Number:
    """Returns the `max` or the `mean` of the players' estimated regrets, or the standard `error` of the largest."""
    estimates = [p.regret_estimate for p in examined_players(outcome) if p.regret_estimate is not None]
    if not estimates:
        return None
    largest = max(estimates, key=lambda estimate: estimate.gain)
    mean = float(np.mean([estimate.gain for estimate in estimates]))
    return {"max": largest.gain, "error": largest.error, "mean": mean}[key]


RUN_COLUMNS: tuple[Column[RunResults], ...] = (
    Column("runner", "engine", kind=str),
    Column("players", "number of players", lambda o: len(o.players), kind=int, limits=NON_NEGATIVE, short="players"),
    Column("moves", "moves of all players", lambda o: total_moves(o.last.players), kind=int, limits=NON_NEGATIVE),
    Column.of(RECORD_METRICS["messages"], "last.messages"),
    Column.of(RECORD_METRICS["bytes"], "last.bytes"),
    Column.of(RECORD_METRICS["seconds"], lambda o: round(o.last.seconds, 3)),
    Column.of(RECORD_METRICS["simulated_time"], "last.simulated_time"),
    Column("time_per_round", "simulated time per round", limits=NON_NEGATIVE, clock="duration"),
    Column("time_unit", "unit of time", "clock.time_unit", kind=_Text),
    Column("simulated_time_unit", "unit of simulated time", "clock.simulated_time_unit", kind=_Text),
    Column("seed", "seed", kind=int),
    Column("outcome", "outcome", kind=str),
    Column("nash_gap.max", "largest regret", unit="nats", limits=NON_NEGATIVE),
    Column("nash_gap.mean", "mean regret", unit="nats", limits=NON_NEGATIVE),
    Column(
        "equilibrium_error.max",
        "largest distance to the $reference",
        unit="RMS",
        limits=NON_NEGATIVE,
        short="distance of the worst player",
    ),
    Column(
        "equilibrium_error.rms",
        "distance to the $reference",
        unit="RMS",
        limits=NON_NEGATIVE,
        short="distance to the $reference",
    ),
    Column("predicted.spectral_radius", "spectral radius", "prediction.spectral_radius", limits=NON_NEGATIVE),
    Column(
        "predicted.rate",
        "predicted slope",
        "prediction.rate",
        short="predicted slope",
        clock="rate",
        predicts="measured_rate",
    ),
    Column(
        "predicted.noise_floor_rms",
        "predicted noise floor",
        "prediction.noise_floor_rms",
        limits=NON_NEGATIVE,
        short="predicted noise floor",
        predicts="equilibrium_error_rms",
    ),
    Column("predicted.long_run", "source of the long-run mean", "prediction.long_run", kind=_Text),
    Column("measured.rate", "slope of the log-distance", "rate", short="measured slope", clock="rate"),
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
    Column("gain.mean", "mean gain over training alone", unit=_ROW_NATS, short="mean gain", short_unit="nats"),
    Column("gain.error", "standard error of the mean gain", limits=NON_NEGATIVE),
    Column("gain.worst", "worst gain over training alone", unit=_ROW_NATS, short="worst gain", short_unit="nats"),
    Column("gain.auc", "mean gain in AUC", limits=FRACTION_DIFFERENCE),
    Column("gain.accuracy", "mean gain in accuracy", limits=FRACTION_DIFFERENCE, percent=True),
    Column("gain.r2", "mean gain in R²"),
    Column("gain.rmse", "mean reduction in RMSE"),
    Column("gain.players", "players compared with training alone", kind=Count, limits=NON_NEGATIVE),
    Column("gain.gained", "players that gained", kind=Count, limits=NON_NEGATIVE),
    Column("gain.lost", "players that lost", kind=Count, limits=NON_NEGATIVE),
    Column("gain.worst_player", "player with the worst gain", kind=_Text),
    Column("gain.rows", "rows on which the gain is measured", kind=_Text),
    Column("gain.metric", "metric by which players gained or lost", kind=_Text),
    Column("gain.cares_about", "whose distribution the players care about", kind=_Text),
    Column("gain.note", "what was not measured", kind=_Text),
    *(Column(f"gain.{rows}", f"gains on {text}", kind=_Section) for rows, text in ROWS.items()),
    Column(
        "constant_answer",
        "mean scores of a constant answer",
        lambda o: constant_means(examined_players(o)),
        kind=_Section,
    ),
    Column("nash_gap_estimate.max", "largest estimated regret", partial(_gap_estimate, "max"), unit="nats"),
    Column(
        "nash_gap_estimate.error",
        "standard error of the largest estimated regret",
        partial(_gap_estimate, "error"),
        limits=NON_NEGATIVE,
    ),
    Column("nash_gap_estimate.mean", "mean estimated regret", partial(_gap_estimate, "mean"), unit="nats"),
    Column("privacy.budgets", "players with a privacy budget", kind=Count, limits=NON_NEGATIVE),
    Column("privacy.epsilon_max", "largest ε spent", limits=NON_NEGATIVE),
    Column("privacy.delta_max", "largest δ spent", limits=FRACTION),
    Column("privacy.exhausted", "players whose budget is spent", kind=Count, limits=NON_NEGATIVE),
    Column("privacy.exhausted_networks", "neural networks whose budget is spent", kind=Count, limits=NON_NEGATIVE),
    Column(
        "privacy.predicted_cost_rms",
        "shift of the equilibrium by privacy",
        is_theory=True,
        unit="RMS",
        limits=NON_NEGATIVE,
    ),
    Column("privacy.faithful", "players whose rows are declared public", kind=Count, limits=NON_NEGATIVE),
    Column("privacy.measured_cost_rms", "shift of the equilibrium by privacy", unit="RMS", limits=NON_NEGATIVE),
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
        kind=_Section,
    ),
    Column(
        "networks",
        "devices and stacking of the players' networks",
        lambda o: networks_section(o._computations),
        kind=_Section,
    ),
    Column("stages", "what the generators learned from, and what was sent", stages_section, kind=_Section),
    Column("metrics", "mean of each of the user's player metrics", _metric_means, kind=dict[str, Number] | None),
    Column("class_names", "names of the classes, by number", lambda o: [*o.class_names] or None, kind=list[str] | None),
    Column("changes", "players that joined or left", lambda o: [one.figures() for one in o.changes], kind=list[Any]),
    Column(
        "aside",
        "failed players that were set aside, and why",
        lambda o: {str(p): why for p, why in o.aside.items()},
        kind=dict[str, str],
    ),
    Column("honest_error.players", "honest players", kind=Count, limits=NON_NEGATIVE),
    Column("honest_error.max", "distance of the worst honest player", limits=NON_NEGATIVE),
    Column("honest_error.rms", "distance of honest players", limits=NON_NEGATIVE),
    Column(
        "honest_error.predicted_shift_rms", "shift of honest players", is_theory=True, unit="RMS", limits=NON_NEGATIVE
    ),
    Column("honest_error.predicted_rms", "distance of honest players", is_theory=True, limits=NON_NEGATIVE),
    Column("honest_error.hostile_weight", "weight that honest players give to Byzantine players", limits=FRACTION),
    Column(
        "consensus.distance", "consensus distance", unit="squared norm", limits=NON_NEGATIVE, short="consensus distance"
    ),
    Column(
        "consensus.factor",
        "consensus factor",
        unit="of the norm, per round or move",
        limits=NON_NEGATIVE,
        short="consensus factor",
    ),
    Column(
        "consensus.predicted_factor",
        "predicted consensus factor",
        limits=NON_NEGATIVE,
        short="predicted consensus factor",
        predicts="consensus_factor",
    ),
    Column("consensus.is_bound", "whether the predicted consensus factor is an upper bound", kind=bool | None),
    Column("consensus.drift", "drift of the mean parameters", limits=NON_NEGATIVE),
    Column("mmd.first", "first distance to the $reference", unit="MMD", limits=NON_NEGATIVE),
    Column("mmd.predicted", "distance", is_theory=True, unit="MMD", limits=NON_NEGATIVE),
    Column("mmd.model_error", "model error", unit="MMD", limits=NON_NEGATIVE),
    Column("mmd.first_error", "distance of first messages from their own rows", unit="MMD", limits=NON_NEGATIVE),
    Column("mmd.mixed", "progress of the source shares", limits=AT_MOST_ONE),
    Column("mmd.predicted_mixed", "progress of the source shares", is_theory=True, limits=AT_MOST_ONE),
    Column("mmd.sources_note", "why no source shares are given", lambda o: sources_note(o._sources), kind=_Text),
    Column("mmd.moves_needed", "further moves needed", kind=Count, limits=NON_NEGATIVE),
    Column("mmd.rate_until", "fraction of the distance down to which the slope is measured", limits=NON_NEGATIVE),
    Column("mmd.note", "what the distance does not cover", kind=_Text),
    Column("pooled.first", "first distance to the pooled data", unit="RMS", limits=NON_NEGATIVE),
    Column("pooled.mean", "mean distance to the pooled data", unit="RMS", limits=NON_NEGATIVE),
    Column("pooled.worst", "largest distance to the pooled data", unit="RMS", limits=NON_NEGATIVE),
)
"""The metrics of a run, in the order of `summary.json`."""

OPTIONAL_COLUMNS = (
    "metrics",
    "personal_models",
    "constant_answer",
    "class_names",
    "generators_scored",
    "copied_rows",
    "networks",
    "stages",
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
