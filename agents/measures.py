"""What is measured of a player: figures, counts, samples, regret and scores. None of it changes how it plays on.

A new figure is one entry in `MEASURES`.
"""

from collections.abc import Callable, Collection, Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Final, cast

import numpy as np
from numpy.typing import NDArray

from ..games import Batch, BoundaryError, Space
from ..games.player_spec import Tabulated
from ..games.privacy import PrivacySpent
from ..games.space import is_text
from ..topology.old_names import old_member, takes_old
from .blueprint import model_of
from .models.exponential_family import PartialFamily
from .models.protocol import (
    GenerativeModel,
    HasByteDensity,
    HasClasses,
    HasLogDensity,
    ModelError,
    Request,
    Source,
    State,
    accountant_of,
)
from .player import Player

# --- figures ----------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Measure:
    """A figure that each player is asked for at measurements.

    Each entry of `MEASURES` has a column in the table `measurements` and in `players.json`, a panel and a column in
    reports, and a name in trackers, and studies can ask for it.

    Arguments:
        name: of its column.
        meaning: what it is, in a few words.
        read: how a player answers; None where it does not apply. It changes nothing about how the player plays on.
        unit: of its value; empty for a plain number.
    """

    name: str
    meaning: str
    read: Callable[[Player], float | None]
    unit: str = ""

    @property
    def title(self) -> str:
        """Its meaning with the unit."""
        return f"{self.meaning} ({self.unit})" if self.unit else self.meaning


def held_out(player: Player) -> float | None:
    """Mean log-density of the private holdout under the player's model, in nats a row.

    A row with gaps is scored on the variables that it holds. The result is None without holdout, for a model that has
    no log-density (on the boundary there is none either), and while the model knows nothing.

    Raises:
        ModelError: the model failed.
    """
    parts = player.spec.holdout_parts
    if not player.ready or not parts:
        return None
    with _failures(player, "log_density"):
        means = [_mean_log_density(player.model, part) for part in parts]
    total = sum(map(len, parts))
    shares = [mean * (len(part) / total) for mean, part in zip(means, parts, strict=True) if mean is not None]
    return sum(shares) if len(shares) == len(parts) else None


MEASURES: Final = (Measure("held_out", "held-out log-density", held_out, "nats a row"),)
"""The figures, in the order of their columns."""


def figures(player: Player) -> dict[str, float | None]:
    """The answers of one player to all of `MEASURES`, by name.

    Raises:
        ModelError: the model failed.
    """
    return {measure.name: measure.read(player) for measure in MEASURES}


# --- counts, at every observation -------------------------------------------------------------------------------------


@takes_old(letters="received")
@dataclass(frozen=True, eq=False)
class PlayerView:
    """The counts and mean parameters of one player at an observation.

    Arguments:
        moves: moves made.
        mean: mean parameters, `[size]`, or None; of no account while the player is absent from the graph in force.
        received: what became of messages that fitted: `accepted`, `duplicate`, `outdated`, `replaced`.
        rejected: refused messages by reason.
        staleness: mean age of the messages held, in the player's moves.
        bytes: of the messages that it has sent and that have arrived, where the engine counts them by player.
        shares: of a player with a defence, each neighbour's share of what its last move learned from.
        privacy: what it has spent of its budget of privacy; None for a player without.
        heard: a log of its moves since the last observation with what they learned from, see `take_moves`;
            None where the engine does not tell.
        name: the player, in the report of an actor; elsewhere the position of a view says whose it is.
        sent: the number of the messages of `bytes`, in the report of an actor.
    """

    moves: int
    mean: NDArray[np.float64] | None
    received: Mapping[str, int]
    rejected: Mapping[str, int]
    staleness: float
    bytes: int | None = None
    shares: Mapping[Hashable, float] | None = None
    privacy: PrivacySpent | None = None
    heard: NDArray[np.int32] | None = None
    name: Hashable = None
    sent: int = 0
    letters = old_member("received")


def mean_parameters(player: Player) -> NDArray[np.float64] | None:
    """Mean parameters of the player's model, `[size]`; None where no prediction is compared with them.

    That is so for a model that has none, and for families whose rows may lack variables, except joint tables.

    Raises:
        ModelError: the model failed.
    """
    partial_family = isinstance(getattr(player.model, "family", None), PartialFamily)
    if partial_family and not isinstance(player.model, Tabulated):
        return None
    try:  # not `_failures`, which takes longer than the rest
        mean: NDArray[np.float64] | None = getattr(player.model, "mean_parameters", None)
    except Exception as error:
        raise ModelError.of(player.name, player.moves, "mean_parameters", error) from error
    return mean


def view_player(player: Player, mean: Callable[[Player], NDArray[np.float64] | None] = mean_parameters) -> PlayerView:
    """Observes a player in this process.

    Arguments:
        player: the player; its log of moves is taken.
        mean: reads the mean parameters, where a model may be at work.
    """
    return PlayerView(
        player.moves,
        mean(player),
        player.mailbox.counts.copy(),
        dict(player.rejected),
        player.mailbox.staleness(player.moves),
        shares=shares(player),
        privacy=privacy_spent(player),
        heard=take_moves(player),
    )


def shares(player: Player) -> Mapping[Hashable, float] | None:
    """Each neighbour's share of what the last move learned from; None for a player without a defence.

    The rest was the share of the private rows.
    """
    return None if player.defence is None else dict(player.defence.shares)


def privacy_spent(player: Player) -> PrivacySpent | None:
    """What the player has spent of its budget of privacy; None for one without a budget."""
    accountant = accountant_of(player.model)
    return None if accountant is None else accountant.spent()


def spending(player: Player) -> State:
    """Plain values that change with every look at private rows; empty for a player without a budget of privacy."""
    accountant = accountant_of(player.model)
    return {} if accountant is None else accountant.state()


def take_moves(player: Player) -> NDArray[np.int32]:
    """What the player learned from since it was last asked, `[moves, 3 + heard]`; see `games.theory.replay.MoveLog`."""
    count, rows = len(player.log), player.logged
    for _ in range(count):  # a move may add another one at this moment
        player.log.popleft()
    return rows[:count]


# --- samples ----------------------------------------------------------------------------------------------------------


def measure(player: Player, n: int) -> Batch | None:
    """n rows that the player's model generates, from a stream of their own; None while it knows nothing.

    Raises:
        ModelError: the model failed.
    """
    if not player.ready:
        return None
    rows: Batch = Request(player.name, player.moves, player.model, "generate", n, player.streams["measure"]).answer()
    return rows


# --- regret -----------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class RegretEstimate:
    """What a clone gained by learning on, in nats: on average a lower bound of the regret.

    A black box is not known to have found its best response. What a clone gains in a few more steps on the same mixture
    it could have gained itself, so that its regret is at least that, up to the noise of the rows it is measured on and
    to how well the model knows its own log-density.

    Arguments:
        gain: Σ_k α_k (mean log-density of the clone − that of the player) over rows of source k that the further steps
            have not used; negative where learning on made it worse.
        error: standard error of `gain` over the rows.
    """

    gain: float
    error: float

    @property
    def interval(self) -> tuple[float, float]:
        """The central 95 % confidence interval of the gain."""
        return self.gain - 1.96 * self.error, self.gain + 1.96 * self.error


def estimate_regret(player: Player, steps: int) -> RegretEstimate | None:
    """What the player would gain by `steps` more calls of `learn` on what it learns from now: see `RegretEstimate`.

    None while its model knows nothing, and for models without log-density. From a stream of its own.

    Raises:
        ModelError: the model failed.
    """
    sources = player.mixture()
    if not player.ready or not sources:
        return None
    clone, rng = partial(model_of, player.spec), player.streams["inspect"]
    with _failures(player, "learn or log_density of a clone"):
        try:
            return gain_of_clone(player.model, clone, sources, player.spec.holdout_parts, steps, rng)
        except BoundaryError:
            return None


def gain_of_clone(
    model: GenerativeModel,
    clone: Callable[[], GenerativeModel],
    sources: Sequence[Source],
    holdout: Batch | Sequence[Batch] | None,
    steps: int,
    rng: np.random.Generator,
) -> RegretEstimate | None:
    """Lets a clone of the model learn on, and compares both on rows that the clone has not learned from.

    A source is cut into two halves, one to learn from and one to compare on; private rows with a holdout are all
    learned from and compared on the holdout, of which those that lack variables are compared on the ones they have.
    Held-out rows that have gaps of their own stand for all private rows together.

    The clone of a player with privacy learns without it. Its gain is then what the player could have had, the price of
    its privacy included; the player's own budget is not touched, and the clone publishes nothing.

    Arguments:
        model: the player's, which is not changed.
        clone: makes a model of the same kind.
        sources: the mixture that the player learns from, weights summing to 1.
        holdout: private rows kept for measuring; several batches if they have gaps.
        steps: calls of `learn`.
        rng: random stream.

    Returns:
        The estimate; None for a model without log-density, where a source has too few rows to be cut, or where no gain
        is finite.
    """
    if not isinstance(model, HasLogDensity):
        return None
    taught, compared = [], []
    sources = _joined(sources)
    parts = [holdout] if isinstance(holdout, Batch) else list(holdout or ())
    for source in sources:
        if source.own and (held_rows := _held_out_for(source, parts)):
            taught.append(source)
            compared.append(held_rows)
            continue
        order = rng.permutation(len(source.batch))
        half = len(order) // 2
        if half < 2:
            return None
        taught.append(Source(source.batch.select(order[:half]), source.weight, source.own))
        compared.append([source.batch.select(order[half:])])
    better = clone()
    better.load(model.state())
    if accountant_of(better) is not None:
        better.accountant = None  # type: ignore[attr-defined]  # the clone learns on without a budget
    for _ in range(steps):
        better.learn(taught, rng)
    gain = variance = 0.0
    held: list[NDArray[np.float64]] = []  # parts of one player compared on the same rows are not independent
    gains: dict[int, NDArray[np.float64]] = {}  # by batch: all private sources share the held-out rows with gaps
    for source, batches, whole in zip(taught, compared, sources, strict=True):
        for rows in batches:
            if id(rows) not in gains:
                gains[id(rows)] = cast("HasLogDensity", better).log_density(rows) - model.log_density(rows)
        difference = source.weight * np.concatenate([gains[id(rows)] for rows in batches])
        gain += float(difference.mean())
        if source is whole:
            held.append(difference)
        else:
            variance += float(difference.var(ddof=1)) / len(difference)
    if held:
        variance += float(np.sum(held, axis=0).var(ddof=1)) / len(held[0])
    return RegretEstimate(gain, float(np.sqrt(variance))) if np.isfinite(gain) else None


def _held_out_for(source: Source, parts: list[Batch]) -> list[Batch]:
    """The held-out rows on which a private source is compared; empty if there are fewer than two."""
    if sum(map(len, parts)) < 2:
        return []
    if len(parts) > 1:
        return parts
    space = source.batch.space
    return [parts[0].restrict(space)] if all(name in parts[0].space for name in space.names) else []


_FEWEST = 4
"""Rows of a source that can be cut into two halves."""


def _joined(sources: Sequence[Source]) -> Sequence[Source]:
    """Joins sources whose rows have equal weight, if any is too small: a memory may hold few rows of a message."""
    if all(source.own or len(source.batch) >= _FEWEST for source in sources):
        return sources
    groups: dict[tuple[Space, bool, float], list[Source]] = {}
    for source in sources:
        key = source.batch.space, source.own, round(source.weight / max(len(source.batch), 1), 12)
        groups.setdefault(key, []).append(source)
    return [
        Source(Batch.concatenate([s.batch for s in group]), sum(s.weight for s in group), own)
        for (_, own, _), group in groups.items()
    ]


# --- scores on test rows ----------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Scores:
    """Figures of one player on test rows; None where one does not apply.

    Arguments:
        accuracy: share of rows whose class it tells.
        auc: area under the curve of its p(c = 1), the probability that it ranks a row of class 1 above one of class 0;
            None unless there are two classes, both among the rows.
        log_class: mean log-probability that it gives to the true class, in nats a row; −∞ where one is 0.
        log_density: mean log-density of what it is shown and the class if it models it, in nats a row, over at most
            1,000 rows spread evenly, or 300 texts.
        bits_per_byte: what it would need to store these texts.
        untouched: the same of its model before it learned anything, at the first measurement; None for one that then
            knows nothing.
        by_part: `accuracy` on each batch of the test rows, where they come in several.
        by_byte: of models of texts, how they predict each byte of them, see `HasByteDensity`.
    """

    accuracy: float | None = None
    auc: float | None = None
    log_class: float | None = None
    log_density: float | None = None
    bits_per_byte: float | None = None
    untouched: float | None = None
    by_part: tuple[float, ...] = field(default=(), repr=False, compare=False)
    by_byte: NDArray[np.float32] | None = field(default=None, repr=False, compare=False)


def score(player: Player, test: Batch | Sequence[Batch], label: str) -> Scores | None:
    """How the player does on labelled test rows; None while its model knows nothing.

    The model is shown the variables that the player's own rows hold; without rows, all that it has.

    Raises:
        ModelError: the model failed.
    """
    if not player.ready:
        return None
    held = {name for rows in player.data for name in rows.space.names}
    with _failures(player, "class_probabilities or log_density"):
        scores = score_model(player.model, test, label, held or None)
        if player.moves or scores.by_byte is None:
            return scores
        try:
            return replace(scores, untouched=score_model(model_of(player.spec), test, label).bits_per_byte)
        except ValueError:  # it has learned nothing yet
            return scores


_MOST_DENSITIES = 1000

_MOST_TEXTS = 300
"""Test texts that each player of texts is scored on."""


def score_model(
    model: GenerativeModel, test: Batch | Sequence[Batch], label: str, held: Collection[str] | None = None
) -> Scores:
    """Scores of a model on test rows.

    Arguments:
        model: the player's.
        test: rows; the model is shown those of its own variables that they hold, but not the label. Rows that lack
            variables come in batches of their own.
        label: the variable that holds the class; empty for texts without one.
        held: the variables that the player's rows hold, if it is not to see more; None for all of the model's.
    """
    visible = model.space.names if held is None else held
    parts = [test] if isinstance(test, Batch) else test
    texts = [v for v in model.space if is_text(v)]
    if len(texts) == len(model.space.names) == 1 and isinstance(model, HasByteDensity):
        return _score_on_texts(model, Batch.concatenate([part.restrict(Space((texts[0],))) for part in parts]))
    has_label, total = label in model.space, max(1, sum(map(len, parts)))
    truth, predictions, densities = [], [], []
    for part in parts:
        shown = tuple(v for v in part.space if v.name != label and v.name in model.space and v.name in visible)
        if not shown:
            continue
        rows = part.restrict(Space(shown))
        dense = part.restrict(Space((part.space[label], *shown))) if has_label else rows
        most = min(len(dense), max(1, round(_MOST_DENSITIES * len(dense) / total)))
        chosen = np.unique(np.linspace(0, len(dense) - 1, most).astype(np.int64))
        densities.append(_mean_log_density(model, dense.select(chosen)))
        truth.append(part[label])
        if has_label and isinstance(model, HasClasses):
            predictions.append(model.class_probabilities(rows))
    if not truth:
        return Scores()
    classes = np.concatenate(truth)
    means = [log * (len(part) / len(classes)) for log, part in zip(densities, truth, strict=True) if log is not None]
    mean = sum(means) if len(means) == len(truth) else None
    if not predictions:
        return Scores(log_density=mean)
    probabilities: NDArray[np.float64] = np.concatenate(predictions)
    with np.errstate(divide="ignore"):
        log_class = float(np.log(probabilities[np.arange(len(classes)), classes]).mean())
    right = probabilities.argmax(axis=1) == classes
    ends = np.cumsum([len(part) for part in truth])[:-1]
    by_part = tuple(float(part.mean()) for part in np.split(right, ends)) if len(truth) > 1 else ()
    auc = None
    if probabilities.shape[1] == 2 and len(np.unique(classes)) == 2:
        from sklearn.metrics import roc_auc_score  # not at import: players start without scikit-learn

        auc = float(roc_auc_score(classes, probabilities[:, 1]))
    return Scores(float(right.mean()), auc, log_class, mean, by_part=by_part)


def _score_on_texts(model: HasByteDensity, rows: Batch) -> Scores:
    """Scores of a model of texts on some of them, spread evenly."""
    if not len(rows):
        return Scores()
    chosen = np.unique(np.linspace(0, len(rows) - 1, _MOST_TEXTS).astype(np.int64))
    logs = model.byte_log_density(rows.select(chosen))
    return Scores(
        log_density=float(np.nansum(logs, axis=1).mean()),
        bits_per_byte=bits_per_byte(logs),
        by_byte=logs.astype(np.float32),
    )


def bits_per_byte(logs: NDArray[Any]) -> float:
    """−log₂ p of all texts ÷ their bytes: what the model would need to store them. Comparable whatever the tokenizer.

    Arguments:
        logs: what `byte_log_density` gave, `[n, length + 1]`.

    >>> bits_per_byte(np.log([[0.5, 0.25, np.nan, 0.5]]))
    2.0
    """
    return float(-np.nansum(logs) / np.log(2) / max(1, np.isfinite(logs[:, :-1]).sum()))


def bits_together(logs: Sequence[NDArray[Any]]) -> float | None:
    """Bits per byte of models that predict together: p(next | before) is the mean of theirs.

    Models with different tokenizers are averaged over the pieces between places where a token of each ends.

    Arguments:
        logs: of each model, what `byte_log_density` gave for the same texts; None is returned for none.

    >>> sure, unsure = np.log([[0.75, np.nan]]), np.log([[0.25, np.nan]])
    >>> round(bits_together([sure, unsure]), 9)
    1.0
    """
    if not logs or len({log.shape for log in logs}) > 1:
        return None
    all_logs = np.stack(logs).astype(np.float64)
    finite: NDArray[Any] = np.asarray(np.isfinite(all_logs).all(axis=0))
    ends = ((all_logs != 0) & finite).all(axis=0).reshape(-1)
    piece = np.cumsum(ends) - ends
    sums = np.stack([np.bincount(piece, np.where(finite, log, 0.0).reshape(-1)) for log in all_logs])
    largest = sums.max(axis=0)
    mean = largest + np.log(np.exp(sums - largest).mean(axis=0))
    return float(-mean.sum() / np.log(2) / max(1, finite[:, :-1].sum()))


def _mean_log_density(model: GenerativeModel, rows: Batch) -> float | None:
    """In nats a row; None for a model that has none, or has none there."""
    if not isinstance(model, HasLogDensity):
        return None
    try:
        return float(cast("HasLogDensity", model).log_density(rows).mean())
    except BoundaryError:
        return None


@contextmanager
def _failures(player: Player, method: str) -> Iterator[None]:
    """Names player and move in what the model raises."""
    try:
        yield
    except Exception as error:
        raise ModelError.of(player.name, player.moves, method, error) from error
