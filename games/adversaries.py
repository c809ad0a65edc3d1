"""Attacks of Byzantine players, and the defence settings and verifiers of receivers."""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, ClassVar, Protocol

import numpy as np
from numpy.typing import NDArray

from ..topology import require_name
from ..topology._support.values.arrays import Array, Mask
from ..topology._support.values.counts import require_count, require_number
from .exchange.arrays import OpenSpace
from .exchange.context import NUMBER
from .learned_weights import LearnedWeights
from .messages.balanced import ClassWeights
from .space import Batch, Space
from .variables.variable import Variable

# --- attacks: what a Byzantine player sends ---------------------------------------------------------------------------


@dataclass(frozen=True, eq=False, slots=True)
class AttackOutput:
    """The messages that a player publishes at one time, described by their rows, first sequence number and count.

    The rows are over the variables of the player's model. If there are several messages, they all contain the same rows
    and have consecutive sequence numbers.
    """

    batch: Batch
    sequence: int
    messages: int = 1


@dataclass(frozen=True, eq=False, slots=True)
class AttackContext:
    """The information that is available to an attacker when it publishes.

    Arguments:
        rows: a function that generates n rows from the attacker's model.
        samples: the number of rows in an honest message.
        space: the variables of the attacker's model.
        move: the number of moves that the attacker has made.
        sequence: the sequence number that an honest message would have.
        heard: the newest batch from each neighbour that has sent one, without any weights of its classes.
        first: the first batch that the attacker published, or None if it has not published yet.
        rng: a random stream that only the attack uses.
    """

    rows: Callable[[int], Batch]
    samples: int
    space: Space
    move: int
    sequence: int
    heard: Sequence[Batch]
    first: Batch | None
    rng: np.random.Generator

    def honest(self) -> AttackOutput:
        """Returns the message that the attacker would send if it were honest."""
        return AttackOutput(self.rows(self.samples), self.sequence)


type Attack = Callable[[AttackContext], AttackOutput | None]
"""A function that returns what a player sends in place of its model's rows, or None to send nothing.

An attack must keep no state between calls, so that a restored player continues exactly as it would have without the
interruption. Receivers validate its messages like any others.
"""


class AttackError(ValueError):
    """An invalid setting of an attack.

    It differs from `GameError`, which concerns parts that do not fit together. An attack is validated before a game
    exists.
    """


@dataclass(frozen=True)
class Poisoner:
    """A data-poisoning attack. The player trains normally, but sends altered rows.

    A player that exchanges parameters alters its private rows instead, and trains on them.

    Arguments:
        how: the way in which rows are altered. `shift` adds `by` to continuous values and counts, within their bounds.
            `shift` also overwrites a fraction `min(|by|, 1)` of the binary and categorical values. These values become
            1 or the first category if `by` is positive, and 0 or the last category if `by` is negative. `flip` changes
            each label c, a scalar categorical variable with k categories, to (c + by) mod k. `collapse` picks one of
            the generated rows at random for each message, and sends copies of that row.
        by: the size of the shift, or the integer offset of the flip.
    """

    how: str = "shift"
    by: float = 1.0

    def __post_init__(self) -> None:
        require_name("`how` of a poisoner", self.how, ("shift", "flip", "collapse"))
        if not math.isfinite(self.by) or (self.how == "flip" and self.by != int(self.by)):
            raise AttackError(
                f"`by` of a poisoner is {self.by}, expected a finite number, which must be whole for a flip"
            )

    def __call__(self, context: AttackContext) -> AttackOutput:
        """Generates rows from the attacker's model, and returns a message in which they are altered."""
        honest, rng = context.honest(), context.rng
        batch = honest.batch
        if self.how == "collapse":
            return replace(honest, batch=batch.select(np.full(len(batch), rng.integers(len(batch)))))
        changed = dict(batch.arrays)
        for variable in batch.space:
            if self.how == "shift":
                changed[variable.name] = _shifted(variable, batch[variable.name], self.by, rng)
            elif variable.kind == "categorical" and not variable.shape:
                changed[variable.name] = (batch[variable.name] + int(self.by)) % (variable.categories or 1)
        return replace(honest, batch=batch.space.batch(changed))


def _shifted(variable: Variable, values: NDArray[Any], by: float, rng: np.random.Generator) -> Any:
    if variable.kind == "real":
        return np.clip(values + by, variable.low, variable.high)
    if variable.kind == "count":
        return np.maximum(values + round(by), 0)
    first, last = (1, 0) if variable.kind == "binary" else (0, (variable.categories or 1) - 1)
    chosen = rng.random(values.shape) < min(abs(by), 1.0)
    return np.where(chosen, first if by > 0 else last, values)


@dataclass(frozen=True)
class SignFlipper:
    """A model-poisoning attack. The player sends its parameters, or the real values of its rows, with the wrong sign.

    Arguments:
        scale: the factor by which the values are multiplied too.
    """

    scale: float = 1.0

    def __post_init__(self) -> None:
        require_number("`scale` of a sign flipper is", self.scale, above=0, error=AttackError)

    def __call__(self, context: AttackContext) -> AttackOutput:
        """Returns an honest message in which each real array is multiplied by −`scale`, within its bounds."""
        honest = context.honest()
        batch, changed = honest.batch, dict(honest.batch.arrays)
        for variable in batch.space:
            if variable.kind == "real" and variable.name != NUMBER:
                largest = float(np.finfo(variable.dtype).max)
                with np.errstate(over="ignore"):
                    flipped = -self.scale * batch[variable.name].astype(np.float64)
                changed[variable.name] = flipped.clip(-largest, largest).clip(*variable.bounds)
        return replace(honest, batch=batch.space.batch(changed))


@dataclass(frozen=True)
class FreeRider:
    """A free-riding attack. The player trains on the messages of others, but contributes nothing new.

    Arguments:
        how: with `constant`, the player repeats its first batch with new sequence numbers. With `copy`, the player
            chooses a random neighbour for each message, and forwards that neighbour's newest batch. A copying player
            sends nothing until it has received a batch.
    """

    how: str = "constant"

    def __post_init__(self) -> None:
        require_name("`how` of a free rider", self.how, ("constant", "copy"))

    def __call__(self, context: AttackContext) -> AttackOutput | None:
        """Returns a message with the player's first batch or with a received batch, or None to send nothing."""
        if self.how == "constant":
            return context.honest() if context.first is None else AttackOutput(context.first, context.sequence)
        heard = context.heard
        if not isinstance(context.space, OpenSpace):
            names = set(context.space.names)
            heard = [one.restrict(context.space) for one in heard if names.issubset(one.space.names)]
        return AttackOutput(heard[int(context.rng.integers(len(heard)))], context.sequence) if heard else None


@dataclass(frozen=True)
class Flooder:
    """A flooding attack. The player sends too many or too large messages from an honest model.

    Arguments:
        messages: the number of messages to each receiver per move. These messages have the same rows and consecutive
            sequence numbers.
        rows: the factor by which the number of rows in a message is multiplied.
    """

    messages: int = 10
    rows: int = 1

    def __post_init__(self) -> None:
        require_count("`messages` of a flooder is", self.messages, error=AttackError)
        require_count("`rows` of a flooder is", self.rows, error=AttackError)

    def __call__(self, context: AttackContext) -> AttackOutput:
        """Returns `messages` copies of one message, which has `rows` times as many rows as an honest message."""
        return AttackOutput(context.rows(context.samples * self.rows), context.sequence, self.messages)


@dataclass(frozen=True)
class Mute:
    """A player that receives messages and trains, but stops sending.

    Arguments:
        after: the index of the first move in which the player sends nothing. Before this move the player is honest.
            With 0 it never sends.
    """

    after: int = 0

    def __post_init__(self) -> None:
        require_count("`after` of a mute is", self.after, least=0, error=AttackError)

    def __call__(self, context: AttackContext) -> AttackOutput | None:
        """Returns an honest message if the player has made fewer than `after` moves, and otherwise None."""
        return context.honest() if context.move < self.after else None


_LAST = 2**63 - 1


@dataclass(frozen=True)
class Liar:
    """An attack that sends honest rows with false sequence numbers.

    Arguments:
        how: `ahead` gives every message the largest possible sequence number, and `behind` counts down from that
            number. In both cases a receiver never replaces the first message that it received. `invalid` uses negative
            sequence numbers.
    """

    how: str = "ahead"

    def __post_init__(self) -> None:
        require_name("`how` of a liar", self.how, ("ahead", "behind", "invalid"))

    def __call__(self, context: AttackContext) -> AttackOutput:
        """Returns honest rows with a false sequence number."""
        honest = context.honest()
        number = {"ahead": _LAST, "behind": _LAST - honest.sequence, "invalid": -1 - honest.sequence}[self.how]
        return replace(honest, sequence=number)


ATTACKS: Mapping[str, Callable[..., Attack]] = {
    "flooder": Flooder,
    "free-rider": FreeRider,
    "liar": Liar,
    "mute": Mute,
    "poisoner": Poisoner,
    "sign-flipper": SignFlipper,
}
"""The attack classes, by the names that experiment files use. Each class is called with its options."""


# --- defences: how a receiver weighs whole messages -------------------------------------------------------------------


class DefenceError(ValueError):
    """An invalid setting of a defence.

    It differs from `GameError`, which concerns parts that do not fit together. A defence is validated before a game
    exists.
    """


@dataclass(frozen=True)
class Screen:
    """A weighting rule that rejects a message if a two-sample test distinguishes it from the private rows.

    A message is rejected if the p-value of a permutation test of the energy distance is at most `level`, and the energy
    coefficient is above `limit`. With a limit of 0 this is a plain test, which also rejects honest neighbours with
    non-IID data if the sample is large enough.

    Arguments:
        level: the significance level, in [0.001, 1). If a neighbour has the same distribution as the receiver, at most
            this fraction of its messages is rejected on average.
        limit: the largest energy coefficient (normalised energy distance) that is always accepted, in [0, 1). For
            comparison, two normal distributions whose means are one standard deviation apart have the coefficient 0.19.
    """

    level: float = 0.01
    limit: float = 0.0

    def __post_init__(self) -> None:
        require_number("level of a screen is", self.level, least=0.001, below=1, error=DefenceError)
        require_number("limit of a screen is", self.limit, least=0, below=1, error=DefenceError)


@dataclass(frozen=True)
class Trust:
    """A weighting rule that gives less weight to neighbours whose rows differ from the receiver's private rows.

    Each neighbour has a trust τ, which starts at 1. Each new message updates the trust by τ ← (1 − rate) τ + rate ·
    exp(−H / scale), where H is the energy coefficient (normalised energy distance) between the message and the private
    rows. The neighbour's weight is α τ, and the weights are then rescaled to sum to 1.

    Arguments:
        rate: the update rate of the moving average, in (0, 1].
        scale: the energy coefficient at which a neighbour's trust converges to 1/e. It must be above 0.
    """

    rate: float = 0.2
    scale: float = 0.1

    def __post_init__(self) -> None:
        require_number("rate of trust is", self.rate, above=0, most=1, error=DefenceError)
        require_number("scale of trust is", self.scale, above=0, error=DefenceError)


RULES = {"learned": LearnedWeights, "screen": Screen, "trust": Trust}
"""The settings classes of the built-in weighting rules, by name."""


@dataclass(frozen=True)
class Defence:
    """The settings for robust aggregation, with which a receiver limits the influence of harmful messages.

    The steps are screening, trust and clipping, in this order. A step is skipped if its setting is None.

    Arguments:
        screen: the settings of the two-sample test that rejects messages.
        trust: the settings of the trust scores that adapt the weights of neighbours.
        clip: the largest weight of any one neighbour in the training mixture, in (0, 1]; see `clipped`.
        rows: the size limit for comparing a message with the private data. A comparison uses at most this many private
            rows and this many received rows.
    """

    screen: Screen | None = None
    trust: Trust | None = None
    clip: float | None = None
    rows: int = 100

    def __post_init__(self) -> None:
        if self.clip is not None:
            require_number("clip is", self.clip, above=0, most=1, error=DefenceError)
        require_count("rows of a defence are", self.rows, least=2, error=DefenceError)

    @property
    def compares(self) -> bool:
        """Whether the defence needs the receiver's private rows."""
        return self.screen is not None or self.trust is not None


def clipped(own: float, shares: Array, most: float) -> tuple[float, Array]:
    """Clips the weights of the neighbours at `most`, and redistributes the excess.

    The excess goes to the private rows, or evenly to the other neighbours if the private rows have no weight.

    Arguments:
        own: the weight of the private rows.
        shares: the weights of the neighbours, `[k]`, which sum to 1 together with `own`.
        most: the upper bound on the weight of a neighbour. If `own` is 0 and there are too few neighbours to meet the
            bound, all neighbours get the same weight.

    Returns:
        The new weight of the private rows and the new weights of the neighbours, which sum to 1.

    >>> clipped(0.5, np.array([0.4, 0.1]), 0.2)
    (0.7, array([0.2, 0.1]))
    >>> clipped(0.0, np.array([0.8, 0.1, 0.1]), 0.5)
    (0.0, array([0.5 , 0.25, 0.25]))
    """
    cut = np.minimum(shares, most)
    excess = float((shares - cut).sum())
    if own > 0 or excess == 0:
        return own + excess, cut
    if most * len(shares) <= 1:
        return 0.0, np.full(len(shares), 1.0 / len(shares))
    while excess > 1e-15:
        free = cut < most
        room = most - cut[free]
        given = np.minimum(room, excess / free.sum())
        cut[free] += given
        excess -= float(given.sum())
    return 0.0, cut


# --- verifiers: which rows of a message a receiver keeps --------------------------------------------------------------


class Score(Protocol):
    """A quality score for rows. Any function of the rows and a model can be used."""

    def __call__(self, rows: Batch, model: Any) -> Array:
        """Returns a score for each row, `[n]`, where higher is better.

        Arguments:
            rows: the rows of one message.
            model: the receiver's model, which must not be changed.
        """
        ...


@dataclass(frozen=True)
class Verifier:
    """Filters each message, so that the receiver trains only on the rows with the highest scores.

    Arguments:
        score: the quality score for rows.
        keep: the share of the rows that is kept, in (0, 1]. The default is one half, unless `least` is given.
        least: the minimum score that a row needs in order to be kept. If this threshold is set, all rows of a message
            may be discarded.

    Raises:
        ValueError: `keep` is out of range, or both `keep` and `least` are given.

    Source: Feng et al., *Beyond model collapse: scaling up with synthesized data requires verification*, 2025.
    """

    score: Score
    keep: float | None = None
    least: float | None = None

    def __post_init__(self) -> None:
        if self.keep is None:
            return
        if self.least is not None:
            raise ValueError(f"a verifier has keep {self.keep:g} and least {self.least:g}, expected one of them")
        require_number("keep of a verifier is", self.keep, above=0, most=1)

    @property
    def compares(self) -> bool:
        """Whether the score function uses real rows.

        The value is False for a score that uses only the receiver's trained model. A custom score is assumed to use
        real rows, unless its attribute `compares` is False.
        """
        return bool(getattr(self.score, "compares", True))

    def passes(self, rows: Batch, model: Any = None, weights: ClassWeights | None = None) -> Mask:
        """Returns a mask of the rows that are kept, `[n]`.

        With the `weights` of a class-balanced message, `keep` is a share of the weight instead of the rows.

        Raises:
            ValueError: the score did not return one number for each row.
        """
        scores = np.asarray(self.score(rows, model), np.float64)
        if scores.shape != (len(rows),) or np.isnan(scores).any():
            raise ValueError(f"a verifier scored {len(rows)} rows by shape {scores.shape}, expected a number for each")
        if self.least is not None:
            return scores >= self.least
        share = self.keep or 0.5
        if weights is not None:
            return weights.best_rows(rows, scores, share)
        count = int(np.ceil(round(share * len(rows), 9)))  # in floats 0.07 × 100 is above 7
        lowest = np.partition(scores, -count)[-count] if count else np.inf
        kept: Mask = scores > lowest
        kept[np.flatnonzero(scores == lowest)[: count - int(kept.sum())]] = True  # earlier rows win ties
        return kept


@dataclass(frozen=True)
class Near:
    """A score that prefers rows near a point. The point represents a prior belief about the data.

    The score is −‖x − point‖², where x contains all of the row's non-categorical values. If `variable` is given, x
    contains only the values of that variable.

    Arguments:
        point: the preferred value of every coordinate.
        variable: the variable that is scored; None for all that are not categorical.
    """

    point: float = 0.0
    variable: str | None = None
    compares: ClassVar[bool] = False

    def __post_init__(self) -> None:
        require_number("point of a verifier is", self.point)

    def __call__(self, rows: Batch, model: Any = None) -> Array:
        names = [v.name for v in rows.space if v.kind != "categorical"] if self.variable is None else [self.variable]
        score = np.zeros(len(rows))
        for name in names:
            score -= ((rows[name].reshape(len(rows), -1) - self.point) ** 2).sum(axis=1)
        return score


@dataclass(frozen=True)
class ByClassifier:
    """A score that prefers rows whose label is likely under the receiver's own classifier.

    The score is log p(label | the rest of the row).

    Arguments:
        label: the name of the class variable; None for the only scalar categorical variable.
    """

    label: str | None = None
    compares: ClassVar[bool] = False

    def __call__(self, rows: Batch, model: Any) -> Array:
        labels = [self.label] if self.label is not None else rows.space.labels
        if len(labels) != 1 or labels[0] not in rows.space or not callable(getattr(model, "class_probabilities", None)):
            raise ValueError(
                "a verifier by classifier needs messages with one label, and a model that predicts classes; use "
                "another kind of verifier, or set model.options.label"
            )
        shown = rows.restrict(rows.space._without(labels[0]))
        shares = model.class_probabilities(shown)
        return np.asarray(np.log(np.maximum(shares[np.arange(len(rows)), rows[labels[0]]], 1e-300)), np.float64)


@dataclass(frozen=True, eq=False)
class ByJudge:
    """A score that prefers rows whose label is likely under an evaluation classifier.

    For rows without a label, the score is the largest class probability.

    Arguments:
        judge: a classifier with the method `probabilities`, such as `agents.models.neural.Judge`. The classifier was
            trained on real rows, so it has information that no player has.
        variable: the input variable of the classifier.
        label: the name of the class variable, if messages have one.
    """

    judge: Any
    variable: str
    label: str | None = None

    def __call__(self, rows: Batch, model: Any = None) -> Array:
        shares = np.asarray(self.judge.probabilities(rows[self.variable]), np.float64)
        if self.label is None or self.label not in rows.space:
            return np.asarray(shares.max(axis=1), np.float64)
        return np.asarray(shares[np.arange(len(rows)), rows[self.label]], np.float64)


SCORES: dict[str, Any] = {"classifier": ByClassifier, "near": Near}
"""The score classes of verifiers, by name. Each class is called with its options."""
