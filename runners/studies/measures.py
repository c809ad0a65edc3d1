"""What is measured of a trial, and the columns that it fills.

Every trial has the single figures of `RUN_COLUMNS` (in `evaluation/outcome.py`) and a curve. Any other column is named
in the `@_measure(...)` above the function that computes it, at the end of this file.
"""

import difflib
import inspect
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, TypeAlias

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.distance import pdist

from ...games import ExponentialFamily, FleetGame, Game
from ...games.theory.collapse import location_statistics, predict_collapse
from ...games.theory.costs import equilibrium_with, predict_privacy, wanted_distances
from ...games.theory.equilibrium import ClosedForm, NoClosedFormError
from ...games.theory.joint_tables import closed_form_of
from ...topology import UnanchoredError, fates, homogenisation, influence, require_name, self_weights
from ...topology.old_names import forward_moved_names
from ..evaluation.columns import PLAYER_COLUMNS, RUN_COLUMNS, Number
from ..evaluation.outcome import Outcome, PlayerOutcome
from ..experiments.experiment import Experiment
from ..plain_values import flat
from .curves import CURVE_COLUMNS, mean_or_none
from .study import FigureSection, StudyError, StudyFile

Figures: TypeAlias = dict[str, Any]
"""Column → value; None where it is not known."""

SUMMARY_COLUMNS = {c.name: c.name.replace(".", "_") for c in RUN_COLUMNS if c.single and c.name != "seconds"}
"""Figure of a run → its column. Seconds are those of the whole trial."""

PLAYER_NUMBERS: dict[str, Callable[[PlayerOutcome], float | None]] = {
    **{column.name: column.read for column in PLAYER_COLUMNS if column.kind == Number},
    "regret_estimate": lambda player: None if player.regret_estimate is None else player.regret_estimate.gain,
}
"""What the measure `players` reads of each player."""


@dataclass(frozen=True, eq=False)
class Played:
    """One trial that has been played. Its properties raise `NoClosedFormError` where the players have no such thing.

    Arguments:
        late: mean parameters of all players at records of the last quarter, `[K, N, d]`; None where they have none.
    """

    plan: Experiment
    game: Game | FleetGame
    outcome: Outcome
    late: NDArray[np.float64] | None

    def require_players(self) -> Game:
        """The game, which has to have single players."""
        if isinstance(self.game, FleetGame):
            raise StudyError("is of single players, whom a graph of arrays has not; leave it out")
        return self.game

    @property
    def closed_form(self) -> ClosedForm:
        """What theory says of the players, if they are of one exponential family."""
        closed_form = closed_form_of(self.require_players())
        if not isinstance(closed_form, ClosedForm):
            raise NoClosedFormError("the players are not of one exponential family")
        return closed_form

    @property
    def family(self) -> ExponentialFamily:
        """That of the first player."""
        game = self.require_players()
        if (family := game.specs[game.players[0]].family) is None:
            raise NoClosedFormError("the players are of no exponential family")
        return family

    @property
    def end(self) -> NDArray[np.float64]:
        """Mean parameters at the last record, `[N, d]`."""
        if self.late is None:
            raise NoClosedFormError("the players are of no exponential family")
        return np.asarray(self.late[-1])


@dataclass(frozen=True)
class TrialMeasure:
    """Columns that a study can ask for. `read(played, **options)` returns their values, in order or by name."""

    columns: tuple[str, ...]
    read: Callable[..., Sequence[Any] | Figures]


TRIAL_MEASURES: dict[str, TrialMeasure] = {}
"""The measures that a study may ask for, by name."""


def measured(played: Played, measures: Mapping[str, Mapping[str, Any]]) -> Figures:
    """The figures of the run, which every trial has, and those of the measures (name → options)."""
    row = _run_columns(played.outcome.figures())
    for name, options in measures.items():
        measure = TRIAL_MEASURES[name]
        try:
            values = measure.read(played, **options)
        except NoClosedFormError:  # the trial counts all the same, with None where theory has no prediction
            values = dict.fromkeys(measure.columns)
        except StudyError as error:
            raise StudyError(f"measure {name} {error}") from None
        row.update(values if isinstance(values, dict) else zip(measure.columns, values, strict=True))
    return row


def summary_columns(summary: Mapping[str, Any]) -> Figures:
    """The single figures of a `summary.json`, by the columns that they have in studies."""
    return _run_columns(dict.fromkeys(SUMMARY_COLUMNS) | flat(summary))


def _run_columns(figures: Mapping[str, Any]) -> Figures:
    """Figures of `RUN_COLUMNS` under their names in studies, and `rate_ratio`: measured ÷ predicted slope."""
    row = {column: figures[name] for name, column in SUMMARY_COLUMNS.items() if name in figures}
    rate, predicted = row["measured_rate"], row["predicted_rate"]
    return row | {"rate_ratio": rate / predicted if rate is not None and predicted else None}


def require_measures(measures: Mapping[str, Mapping[str, Any]]) -> None:
    """Checks names and options of measures.

    Raises:
        UnknownNameError: there is no such measure.
        StudyError: it does not take such options.
    """
    for name, options in measures.items():
        signature = inspect.signature(TRIAL_MEASURES[require_name("measure", name, TRIAL_MEASURES)].read)
        try:
            signature.bind(None, **options)
        except TypeError as error:
            taken = [p.name for p in signature.parameters.values() if p.kind is p.KEYWORD_ONLY]
            raise StudyError(f"measure {name}: {error}; it takes {', '.join(taken) or 'no options'}") from None
        if "gap" in signature.parameters and sum(v is not None for v in options.values()) != 1:
            raise StudyError(
                f"measure {name} has {dict(options)}, expected one target: gap (nats), error (root mean square), or "
                "floors (multiples of the predicted noise floor)"
            )


def table_columns(study: StudyFile) -> list[str]:
    """The columns that `table.parquet` can have: of trials, the varied keys, the summary, and what is measured.

    Those of single players (`players: {single: true}`) are left out: the players are not known before the game is
    built.
    """
    of_trial = ["trial", "point", "replicate", *study.vary, "seed", "outcome", "error", "seconds"]
    of_measures = [column for name in study.measure for column in TRIAL_MEASURES[name].columns]
    return list(dict.fromkeys([*of_trial, *summary_columns({}), *of_measures]))


def require_figures(study: StudyFile) -> None:
    """Checks the columns of all figures, and of a claim.

    Raises:
        StudyError: a figure has no `x`, or asks for a column that will not exist; the nearest one is suggested.
    """
    columns = table_columns(study)
    # Columns of single players, such as `accuracy_3`, can be checked only by how they begin.
    prefixes = tuple(f"{name}_" for name in PLAYER_NUMBERS) if study.measure.get("players", {}).get("single") else ()
    for name, section in study.figures.items():
        asked = selecting_columns(section)
        if section.kind == "curves":
            axes = (section.x or "time", *section.y)
            require_columns(CURVE_COLUMNS, axes, "curves.parquet", f"figure {name!r}")
        elif section.x:
            asked += [section.x, *section.y]
        else:
            raise StudyError(f"figure {name!r} has no x, expected a column of table.parquet such as {columns[3]!r}")
        single = [column for column in asked if column.startswith(prefixes)]
        require_columns([*columns, *single], asked, "table.parquet", f"figure {name!r}")
    for expected in () if study.claim is None else study.claim.expected:
        for key, value in {**expected.where, **(expected.other or {})}.items():
            if isinstance(values := study.vary.get(key), list) and value not in values:
                raise StudyError(f"the claim expects something of {key}={value}, which the study does not play")
        require_columns(columns, [expected.of, *expected.where, *(expected.other or {})], "table.parquet", "the claim")


def selecting_columns(section: FigureSection) -> list[str]:
    """The columns by which a figure selects and groups trials."""
    return [*section.where, *section.best, *section.best.values(), *([section.by] if section.by else [])]


def require_columns(columns: Sequence[str], names: Sequence[str], where: str, who: str = "a figure") -> None:
    """Raises `StudyError` for a name that is not among the columns, and suggests the nearest one."""
    for name in names:
        if name not in columns:
            near = difflib.get_close_matches(name, columns, n=1)
            hint = f"did you mean {near[0]!r}?" if near else f"it has {', '.join(columns)}"
            raise StudyError(f"{who} asks for column {name!r}, which {where} has not; {hint}")


def _measure(*columns: str) -> Callable[[Callable[..., Any]], Callable[..., Any]]:
    """Registers a function that returns the values of these columns, under its own name."""

    def register(read: Callable[..., Any]) -> Callable[..., Any]:
        TRIAL_MEASURES[read.__name__.removeprefix("_")] = TrialMeasure(columns, read)
        return read

    return register


@_measure("edges", "effective_sources", "influence_top", "influence_concentration")
def _graph(played: Played) -> Sequence[Any]:
    """Figures of the influence matrix.

    `effective_sources`: mean over players. `influence_top`: the largest mean share of one player's data in all models.
    `influence_concentration`: N Σ_j b̄_j², with b̄_j that share: 1 where all count alike, N where one counts alone.
    """
    graph = played.require_players().graph
    edges = sum(i != j for i, j in graph.edges)
    try:
        shares = influence(graph)
    except UnanchoredError:
        return edges, None, None, None
    logs = np.log(shares, out=np.zeros_like(shares), where=shares > 0)
    sources, mean = np.exp(-(shares * logs).sum(axis=1)), shares.mean(axis=0)
    return edges, float(sources.mean()), float(mean.max()), float(len(mean) * (mean**2).sum())


@_measure("distance_own", "distance_predicted", "distance_measured", "likeness")
def _likeness(played: Played) -> Sequence[Any]:
    """Mean distance of two players' mean parameters: of their own data, predicted at equilibrium, and measured.

    `likeness` is 1 − measured ÷ own: 0 if they are as far apart as their data, 1 if all are one. Measured is the mean
    over records of the last quarter; sampled rows add their noise to it.
    """
    closed_form = played.closed_form
    own = _mean_distance(closed_form.anchors)
    now = None if played.late is None else float(np.mean([_mean_distance(means) for means in played.late]))
    likeness = None if now is None or own == 0 else 1 - now / own
    return own, homogenisation(played.require_players().graph, closed_form.anchors), now, likeness


@_measure("bits_untouched", "bits_at_first", "bits_per_byte", "bits_together", "held_out")
def _reading(played: Played) -> Sequence[Any]:
    """How well models of texts predict real ones: before they learned, once they have learned real ones, at the end.

    `held_out` is the mean log-density of the players' own holdouts, by which settings can be chosen.
    """
    first, last = played.outcome.measurements[0], played.outcome.measurements[-1]
    untouched = mean_or_none(s.untouched for s in first.scores if s is not None)
    return untouched, first.bits_per_byte, last.bits_per_byte, last.bits_together, mean_or_none(last.held_out)


_GROUPS = 10
"""Groups of test rows that have a column."""


@_measure(*(f"accuracy_group_{k}" for k in range(_GROUPS)))
def _groups(played: Played) -> Sequence[Any]:
    """Accuracy on the test rows of each group (`data.test_groups`), mean over the players that tell classes."""
    accuracies = [p.scores.by_part for p in played.outcome.players if p.scores is not None and p.scores.by_part]
    means = np.mean(accuracies, axis=0)[:_GROUPS].tolist() if accuracies else []
    return [*means, *[None] * (_GROUPS - len(means))]


@_measure("target", "reached", "moves_to_target", "messages_to_target", "bytes_to_target")
def _reach(
    played: Played, *, gap: float | None = None, error: float | None = None, floors: float | None = None
) -> Sequence[Any]:
    """When the target was reached and not left again for the next tenth of the run: time, messages and bytes."""
    trace = [record.without_players() for record in played.outcome.trace]
    limit, hold, streak = _target(played, gap, error, floors), len(trace) // 10, 0
    for k, record in enumerate(trace):
        value = record.error_rms if gap is None else record.nash_gap
        streak = streak + 1 if limit is not None and value is not None and value <= limit else 0
        if streak > hold:
            first = trace[k - hold]
            return limit, True, first.time, first.messages, first.bytes
    return limit, False, None, None, None


_MOST_ROUNDS = 100_000
"""Of averaging, before it counts as never reaching its target."""


@_measure("averaging_rounds", "averaging_bytes")
def _averaging(
    played: Played, *, gap: float | None = None, error: float | None = None, floors: float | None = None
) -> Sequence[Any]:
    """The baseline in which players send parameters instead of rows, in rounds and without noise, to the same target.

    Everyone sends its mean parameters, d float64, to each listener, and sets its own to the mean weighted by α:
    μ ← D μ̂ + W μ. That is the game with messages of infinitely many rows, and what decentralised averaging with private
    anchors does (Lian et al., *Can decentralized algorithms outperform centralized algorithms?*, 2017, has the mixing).
    """
    closed_form = played.closed_form
    limit = _target(played, gap, error, floors)
    size = 8 * closed_form.anchors.shape[1] * sum(i != j for i, j in played.require_players().graph.edges)
    means, rounds = closed_form.start.copy(), 0
    while limit is not None and rounds < _MOST_ROUNDS:
        if gap is not None:
            now = float(closed_form.regrets(means).max())
        else:
            now = float(np.sqrt((closed_form.errors(means) ** 2).mean()))
        if now <= limit:
            return rounds, rounds * size
        means = closed_form.best_response(means)
        rounds += 1
    return None, None


def _target(played: Played, gap: float | None, error: float | None, floors: float | None) -> float | None:
    """The Nash gap or the error to reach, by the one option that is given; None for `floors` without a prediction."""
    if floors is None:
        return error if gap is None else gap
    floor = played.outcome.prediction.noise_floor_rms
    return None if floor is None else floors * floor


@_measure(
    "variance_start",
    "variance_predicted",
    "variance_measured",
    "variance_left",
    "variance_left_predicted",
    "noise_predicted",
    "noise_measured",
    "collapse_factor",
    "half_life",
    "drift_predicted",
    "drift_measured",
)
def _collapse(played: Played) -> Sequence[Any]:
    """Variance of the models, its share of that at the start, noise of their means, and squared drift of the consensus.

    All are of the end, means over players and location statistics. Noise is the mean square of μ − E μ, drift that of
    πᵀμ from its start, which only games without anchors have.
    """
    game, family, end = played.require_players(), played.family, played.end
    anchors, k = _private_means(game), location_statistics(family)
    initial = [game.specs[p].initial_mean() for p in game.players]
    start = np.stack([mu if first is None else first for mu, first in zip(anchors, initial, strict=True)])
    before, after = (float(family.variance(means)[..., :k].mean()) for means in (start, end))
    left = after / before if before else None
    try:
        predicted = predict_collapse(game, played.plan.play.moves)
    except NoClosedFormError:
        return before, None, after, left, *[None] * 7
    noise = float(predicted.error[-1].mean()), float(((end[:, :k] - predicted.level) ** 2).mean())
    expected = float(predicted.variance[-1].mean())
    values = [before, expected, after, left, expected / before if before else None, *noise]
    if self_weights(game.graph).any():
        return *values, None, None, None, None
    drift = ((predicted.weights @ end[:, :k] - predicted.weights @ anchors[:, :k]) ** 2).mean()
    return *values, predicted.factor, predicted.half_life, float(predicted.drift[-1].mean()), float(drift)


@_measure("noise_in_messages_predicted", "noise_in_messages")
def _noise(played: Played) -> Sequence[Any]:
    """Mean square of μ − E μ at the end, in units of the variance of the mean of one message; a mean over players."""
    game = played.require_players()
    predicted = predict_collapse(game, played.plan.play.moves)
    specs = [game.specs[p] for p in game.players]
    family, end, k = played.family, played.end, predicted.level.shape[1]
    unit = np.array([family.variance(spec.private_mean())[:k].mean() / spec.samples for spec in specs])
    measured = ((end[:, :k] - predicted.level) ** 2).mean(axis=1)
    return float((predicted.error[-1] / unit).mean()), float((measured / unit).mean())


_DRIFTED, _GONE = 0.05, 0.01
"""In units of the variance of real rows: the squared error above which a player drifted, and the variance below which
it has none left."""


@_measure("drifting_predicted", "drifting", "uniform_predicted", "uniform")
def _fates(played: Played) -> Sequence[Any]:
    """How many players the graph lets drift, and lose all variety, see `topology.fates`; and how many did.

    Messages must be long, lest the noise of a few rows looks like drift, and the run much longer than that.
    """
    game = played.require_players()
    expected = fates(game.graph, "rounds" if played.plan.play.runner == "rounds" else "poisson")
    level = predict_collapse(game, played.plan.play.moves).level
    family, end, k = played.family, played.end, level.shape[1]
    real = family.variance(_private_means(game))[:, :k].mean()
    drifted = ((end[:, :k] - level) ** 2).mean(axis=1) > _DRIFTED * real
    gone = family.variance(end)[:, :k].mean(axis=1) < _GONE * real
    return len(expected.drifting), int(drifted.sum()), len(expected.uniform), int(gone.sum())


@_measure("events_left")
def _events(played: Played) -> Sequence[Any]:
    """Share of the words, bits and counts of the private data that players can still generate, a mean over players."""
    game, end = played.require_players(), played.end
    occurring = _private_means(game) > 0
    return (float(((end > 0) & occurring).sum() / occurring.sum()),)


@_measure("nearer_least_predicted", "nearer_least")
def _curation(played: Played) -> Sequence[Any]:
    """The least gain of a player from all verifiers: how much nearer it is to the point that its own one wants.

    From where it would be without any verifier; negative where they lead it away.
    """
    game = played.require_players()
    alone = wanted_distances(game, equilibrium_with(game, ()))
    predicted = alone - wanted_distances(game, played.closed_form.equilibrium)
    worst = int(np.nanargmin(predicted))
    if played.late is None:
        return float(predicted[worst]), None
    return float(predicted[worst]), float((alone - wanted_distances(game, played.late.mean(axis=0)))[worst])


@_measure("distance_own_data", "distance_all_data")
def _tasks(played: Played) -> Sequence[Any]:
    """Root mean square distance of a player's means from those of its own data, and from those of all players' data."""
    closed_form = played.closed_form
    if played.late is None:
        return None, None
    apart = ((played.late[:, :, None] - closed_form.anchors) ** 2).mean(axis=(0, -1))
    return float(np.sqrt(np.diag(apart).mean())), float(np.sqrt(apart.mean()))


@_measure("level_predicted", "level_measured")
def _level(played: Played) -> Sequence[Any]:
    """The mean of the players' values at the equilibrium, and over the last quarter of the run: where they are led."""
    closed_form = played.closed_form
    k = location_statistics(closed_form.family)
    now = None if played.late is None else float(played.late[..., :k].mean())
    return float(closed_form.equilibrium[:, :k].mean()), now


@_measure("staleness", "staleness_max", "undelivered_share")
def _letters(played: Played) -> Sequence[Any]:
    """How old the messages are that players hold, in their moves, and which share of all was never delivered."""
    last = played.outcome.last
    ages = [view.staleness for view in last.players]
    sent = last.messages + last.undelivered
    return float(np.mean(ages)), float(np.max(ages)), last.undelivered / sent if sent else None


@_measure("cost_predicted", "cost_measured", "cost_nats")
def _privacy(played: Played) -> Sequence[Any]:
    """Root mean square of μ* − μ* without privacy, predicted and of these releases; 0 without budgets.

    `cost_nats` is the mean over players of the utility lost, KL(p without privacy ‖ p), at the equilibria.
    """
    closed_form, cost = played.closed_form, predict_privacy(played.require_players())
    now, shift = closed_form.equilibrium, cost.shift
    nats = None if shift is None else float(closed_form.family.kl(now - shift, now).mean())
    return cost.predicted_rms, cost.measured_rms, nats


@_measure("play_seconds", "moves_per_second")
def _speed(played: Played) -> Sequence[Any]:
    """Wall-clock speed of the engine, which is another in every run: moves of players a second, and seconds."""
    seconds, moves = played.outcome.last.seconds, played.outcome.summary()["moves"]
    return seconds, moves / seconds if seconds > 0 else None


@_measure(*(f"mean_{name}" for name in PLAYER_NUMBERS))
def _players(played: Played, *, single: bool = False) -> Figures:
    """Means over players of what `players.json` tells of each, as far as it is known; with `single` also of each."""
    played.require_players()
    row: Figures = {}
    for name, read in PLAYER_NUMBERS.items():
        each = {str(p.player): read(p) for p in played.outcome.players if p.present}
        row[f"mean_{name}"] = mean = mean_or_none(each.values())
        if single and mean is not None:
            row |= {f"{name}_{player}": value for player, value in each.items()}
    return row


def _private_means(game: Game) -> NDArray[np.float64]:
    """Mean parameters of each player's own data, `[N, d]`."""
    return np.stack([game.specs[p].private_mean() for p in game.players])


def _mean_distance(points: NDArray[np.float64]) -> float:
    return float(pdist(points).mean()) if len(points) > 1 else 0.0


forward_moved_names(__name__)
