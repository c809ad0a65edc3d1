"""Attacks of hostile players, and the defences and verifiers of listeners."""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, ClassVar, Protocol, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ..topology import require_name
from .space import Batch, Space, Variable, require_count

# --- attacks: what a hostile player says ------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False, slots=True)
class Speech:
    """What a player says: rows over its model's space, their number, and how many messages say it.

    More messages than one have the numbers that follow.
    """

    batch: Batch
    sequence: int
    messages: int = 1


@dataclass(frozen=True, eq=False, slots=True)
class Occasion:
    """What an attacker has before it publishes.

    Arguments:
        rows: makes n rows by its model.
        samples: rows that a message should have.
        space: of its model.
        move: its number of moves.
        sequence: the number that the message should have.
        heard: the newest batch of each neighbour that was heard.
        first: the first batch that it ever published; None before.
        rng: a random stream for the attack alone.
    """

    rows: Callable[[int], Batch]
    samples: int
    space: Space
    move: int
    sequence: int
    heard: Sequence[Batch]
    first: Batch | None
    rng: np.random.Generator

    def honest(self) -> Speech:
        """What an honest player would say."""
        return Speech(self.rows(self.samples), self.sequence)


Attack: TypeAlias = Callable[[Occasion], Speech | None]
"""What a player says in place of what its model generates; None for nothing. Any such function is an attack.

An attack keeps nothing from one occasion to the next, so that a player that is restored goes on exactly. Listeners
check what it says as they check everything.
"""


class AttackError(ValueError):
    """An invalid setting of an attack.

    Not `GameError`, which is about parts that do not fit together: an attack is checked before there is a game.
    """


@dataclass(frozen=True)
class Poisoner:
    """Learns as others do, but sends rows that are not its model's.

    Arguments:
        how: `shift` adds `by` to real values and counts, inside their bounds; of bits and categories the share
            min(|by|, 1) is set to 1 and to the first category, or to 0 and to the last one where `by` is below 0.
            `flip` moves each label c, a scalar categorical variable, to (c + by) mod k. `collapse` sends copies of one
            row of its model, another one in each message.
        by: see there. Of a flip a whole number.
    """

    how: str = "shift"
    by: float = 1.0

    def __post_init__(self) -> None:
        require_name("`how` of a poisoner", self.how, ("shift", "flip", "collapse"))
        if not math.isfinite(self.by) or (self.how == "flip" and self.by != int(self.by)):
            raise AttackError(f"`by` of a poisoner is {self.by}, expected a finite number, and a whole one of a flip")

    def __call__(self, occasion: Occasion) -> Speech:
        """What its model generates, changed."""
        honest, rng = occasion.honest(), occasion.rng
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
class FreeRider:
    """Takes without giving.

    Arguments:
        how: `constant` sends the first batch that it ever made, again and again under new numbers. `copy` sends on
            what it heard last from a neighbour, drawn anew for each message, and nothing before it has heard any.
    """

    how: str = "constant"

    def __post_init__(self) -> None:
        require_name("`how` of a free rider", self.how, ("constant", "copy"))

    def __call__(self, occasion: Occasion) -> Speech | None:
        """Its first batch, or one that it has heard."""
        if self.how == "constant":
            return occasion.honest() if occasion.first is None else Speech(occasion.first, occasion.sequence)
        whole = [batch for batch in occasion.heard if all(name in batch.space for name in occasion.space.names)]
        if not whole:
            return None
        return Speech(whole[int(occasion.rng.integers(len(whole)))].restrict(occasion.space), occasion.sequence)


@dataclass(frozen=True)
class Flooder:
    """Sends more than it should, from an honest model.

    Arguments:
        messages: to each listener at each move, all of the same rows under numbers of their own.
        rows: times that a message is longer than the game says.
    """

    messages: int = 10
    rows: int = 1

    def __post_init__(self) -> None:
        require_count("`messages` of a flooder is", self.messages, error=AttackError)
        require_count("`rows` of a flooder is", self.rows, error=AttackError)

    def __call__(self, occasion: Occasion) -> Speech:
        """Many messages, or long ones."""
        return Speech(occasion.rows(occasion.samples * self.rows), occasion.sequence, self.messages)


@dataclass(frozen=True)
class Mute:
    """Listens and learns, and says nothing.

    Arguments:
        after: moves that it makes as an honest player before it falls silent; with 0 it is never heard.
    """

    after: int = 0

    def __post_init__(self) -> None:
        require_count("`after` of a mute is", self.after, least=0, error=AttackError)

    def __call__(self, occasion: Occasion) -> Speech | None:
        """Nothing, once it is silent."""
        return occasion.honest() if occasion.move < self.after else None


_LAST = 2**63 - 1


@dataclass(frozen=True)
class Liar:
    """Sends honest rows under false numbers.

    Arguments:
        how: `ahead` calls every message the newest there can ever be, `behind` counts down, so that in both cases the
            first one heard is never replaced; `invalid` uses negative numbers.
    """

    how: str = "ahead"

    def __post_init__(self) -> None:
        require_name("`how` of a liar", self.how, ("ahead", "behind", "invalid"))

    def __call__(self, occasion: Occasion) -> Speech:
        """What its model generates, under another number."""
        honest = occasion.honest()
        number = {"ahead": _LAST, "behind": _LAST - honest.sequence, "invalid": -1 - honest.sequence}[self.how]
        return replace(honest, sequence=number)


ATTACKS: Mapping[str, Callable[..., Attack]] = {
    "flooder": Flooder,
    "free-rider": FreeRider,
    "liar": Liar,
    "mute": Mute,
    "poisoner": Poisoner,
}
"""What makes an attack from its options, by the names that experiment files use."""


# --- defences: how a listener weighs whole messages -------------------------------------------------------------------


class DefenceError(ValueError):
    """An invalid setting of a defence.

    Not `GameError`, which is about parts that do not fit together: a defence is checked before there is a game.
    """


@dataclass(frozen=True)
class Screen:
    """Leaves out a message whose rows are told apart from the listener's own by a two-sample test.

    A message is left out if its p-value (of a permutation test of the energy distance) is at most `level`, and its
    energy coefficient above `limit`. With a limit of 0 it is a plain test, which also leaves out honest neighbours that
    have other data, if the sample is large enough to see it.

    Arguments:
        level: share of messages left out of a neighbour with the listener's own distribution, at most; in [0.001, 1).
        limit: energy coefficient up to which neighbours may differ, in [0, 1).
    """

    level: float = 0.01
    limit: float = 0.0

    def __post_init__(self) -> None:
        if not 0.001 <= self.level < 1:
            raise DefenceError(f"level of a screen is {self.level}, expected at least 0.001 and below 1")
        if not 0 <= self.limit < 1:
            raise DefenceError(f"limit of a screen is {self.limit}, expected at least 0 and below 1")


@dataclass(frozen=True)
class Trust:
    """Listens to a neighbour in proportion to a trust τ that follows how alike its rows are to the listener's own.

    With each new message τ ← (1 − rate) τ + rate · exp(−H / scale), from τ = 1, H its energy coefficient; the
    neighbour's weight is α τ, and the row is rescaled to sum to 1.

    Arguments:
        rate: in (0, 1].
        scale: energy coefficient at which trust falls to 1/e, above 0.
    """

    rate: float = 0.2
    scale: float = 0.1

    def __post_init__(self) -> None:
        if not 0 < self.rate <= 1:
            raise DefenceError(f"rate of trust is {self.rate}, expected above 0 and at most 1")
        if not 0 < self.scale < float("inf"):
            raise DefenceError(f"scale of trust is {self.scale}, expected above 0 and finite")


RULES = {"screen": Screen, "trust": Trust}
"""The settings of the built-in weighting rules, by name."""


@dataclass(frozen=True)
class Defence:
    """What a listener does with what it hears, in this order; None leaves a step out.

    Arguments:
        screen: leaves messages out.
        trust: adapts the weights of neighbours.
        clip: the largest share that any one neighbour may have of what is learned from, in (0, 1]; see `clipped`.
        rows: at most so many rows of either side are compared.
    """

    screen: Screen | None = None
    trust: Trust | None = None
    clip: float | None = None
    rows: int = 100

    def __post_init__(self) -> None:
        if self.clip is not None and not 0 < self.clip <= 1:
            raise DefenceError(f"clip is {self.clip}, expected a share above 0 and at most 1")
        require_count("rows of a defence are", self.rows, least=2, error=DefenceError)

    @property
    def compares(self) -> bool:
        """Whether it needs rows of the listener's own."""
        return self.screen is not None or self.trust is not None


def clipped(own: float, shares: NDArray[np.float64], most: float) -> tuple[float, NDArray[np.float64]]:
    """No share above `most`: what is cut off goes to the own rows, and where they have no weight, evenly to the others.

    Arguments:
        own: the weight of the own rows.
        shares: of the neighbours, `[k]`; `own` and they sum to 1.
        most: the bound. Where there are no own rows, and too few neighbours for it, all have the same share.

    Returns:
        The new weight of the own rows, and the new shares; they sum to 1.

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


# --- verifiers: which rows of a message a listener keeps --------------------------------------------------------------


class Score(Protocol):
    """Tells how good rows are. Any function of rows and model is one."""

    def __call__(self, rows: Batch, model: Any) -> NDArray[np.float64]:
        """A number for each row, `[n]`; the larger, the better.

        Arguments:
            rows: of one message.
            model: the listener's own, which must not change.
        """
        ...


@dataclass(frozen=True)
class Verifier:
    """Keeps of each message the rows that score best, and the others teach the listener nothing.

    Arguments:
        score: tells how good rows are.
        keep: share of the rows that is kept, above 0 and at most 1; half of them unless `least` is given.
        least: the score that a row needs. Then a whole message may fail.

    Raises:
        ValueError: a share out of range, or a share and a score.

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
        if not 0 < self.keep <= 1:
            raise ValueError(f"a verifier is to keep {self.keep} of the rows, expected above 0 and at most 1")

    @property
    def compares(self) -> bool:
        """Whether the score goes by real rows, other than through the listener's model. A custom score does, unless
        its attribute `compares` is False."""
        return bool(getattr(self.score, "compares", True))

    def passes(self, rows: Batch, model: Any = None) -> NDArray[np.bool_]:
        """Which rows are kept, `[n]`.

        Raises:
            ValueError: the score is no number for each row.
        """
        scores = np.asarray(self.score(rows, model), np.float64)
        if scores.shape != (len(rows),) or np.isnan(scores).any():
            raise ValueError(f"a verifier scored {len(rows)} rows by shape {scores.shape}, expected a number for each")
        if self.least is not None:
            return scores >= self.least
        kept = np.zeros(len(rows), bool)
        count = int(np.ceil(round((self.keep or 0.5) * len(rows), 9)))  # in floats 0.07 × 100 is above 7
        kept[np.argsort(-scores, kind="stable")[:count]] = True
        return kept


@dataclass(frozen=True)
class Near:
    """Prefers rows near a point, as a belief of what data look like would.

    The score is −‖x − point‖², over all real values and counts of a row, or over those of one variable.

    Arguments:
        point: the value that everything should have.
        variable: the variable that is looked at; None for all numbers.
    """

    point: float = 0.0
    variable: str | None = None
    compares: ClassVar[bool] = False

    def __post_init__(self) -> None:
        if not isinstance(self.point, int | float) or not np.isfinite(self.point):
            raise ValueError(f"point of a verifier is {self.point!r}, expected a finite number")

    def __call__(self, rows: Batch, model: Any = None) -> NDArray[np.float64]:
        names = [v.name for v in rows.space if v.kind != "categorical"] if self.variable is None else [self.variable]
        score = np.zeros(len(rows))
        for name in names:
            score -= ((rows[name].reshape(len(rows), -1) - self.point) ** 2).sum(axis=1)
        return score


@dataclass(frozen=True)
class ByClassifier:
    """Prefers rows whose label the listener's own classifier finds likely: log p(label | the rest of the row).

    Arguments:
        label: the variable that holds the class; None for the only scalar categorical one.
    """

    label: str | None = None
    compares: ClassVar[bool] = False

    def __call__(self, rows: Batch, model: Any) -> NDArray[np.float64]:
        labels = [self.label] if self.label is not None else rows.space.labels
        if len(labels) != 1 or labels[0] not in rows.space or not callable(getattr(model, "class_probabilities", None)):
            raise ValueError(
                "a verifier by classifier needs messages with one label, and a model that tells classes; take another "
                "kind of verifier, or set model.options.label"
            )
        shown = rows.restrict(Space(tuple(v for v in rows.space if v.name != labels[0])))
        shares = model.class_probabilities(shown)
        return np.asarray(np.log(np.maximum(shares[np.arange(len(rows)), rows[labels[0]]], 1e-300)), np.float64)


@dataclass(frozen=True, eq=False)
class ByJudge:
    """Prefers rows whose label a judge finds likely, or without a label rows of whose class it is sure.

    Arguments:
        judge: has `probabilities`, as `agents.models.neural.Judge`. It has seen real rows, so that it knows more than
            any player.
        variable: what it looks at.
        label: the variable that holds the class, where messages have one.
    """

    judge: Any
    variable: str
    label: str | None = None

    def __call__(self, rows: Batch, model: Any = None) -> NDArray[np.float64]:
        shares = np.asarray(self.judge.probabilities(rows[self.variable]), np.float64)
        if self.label is None or self.label not in rows.space:
            return np.asarray(shares.max(axis=1), np.float64)
        return np.asarray(shares[np.arange(len(rows)), rows[self.label]], np.float64)


SCORES: dict[str, Any] = {"classifier": ByClassifier, "near": Near}
"""Scores by name. Each is called with its options."""
