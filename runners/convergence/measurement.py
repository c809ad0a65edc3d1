"""The metrics of all players at one measurement, as the driver collects them from an observation."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, Protocol

import numpy as np
from numpy.typing import NDArray

from ...agents.metrics.gains import Gains
from ...agents.metrics.results import RegretEstimate, Scores, bits_together
from ...games import Game
from ...games.phases import Phases
from ...games.theory.mixtures import total_variation
from ...topology._support.reprs import short_repr
from ...topology._support.values.mappings import by_position
from ..engines.observation import Observation
from .class_shares import ClassShares


@dataclass(frozen=True, slots=True)
class Variety:
    """The diversity of generated rows, relative to the pooled private rows of all players.

    Arguments:
        diversity: the variance of generated rows divided by that of real rows, summed over features that are scaled by
            their real standard deviation. It is 1 if both vary equally, and 0 if all generated rows are the same.
        distance: the energy coefficient between generated and real rows, from 0 (same distribution) to 1.
        lost: the number of classes whose share of the generated rows is below a tenth of their share of the real rows,
            or None if there are no classes. Errors of an evaluation classifier can hide a lost class.
        distinct: for texts, the share of distinct word bigrams among all bigrams. It is 1 if none is repeated.
        copied: for texts, the share of generated six-word passages that also occur in a private text.
        unknown: for texts, the share that the evaluation classifier assigns to none of the classes.
    """

    diversity: float
    distance: float
    lost: int | None
    distinct: float | None = None
    copied: float | None = None
    unknown: float | None = None


@dataclass(frozen=True, eq=False)
class Measurement:
    """The metrics of all players at one measurement, in the order of the graph. A metric that does not apply is None.

    Arguments:
        time: the time in moves per player.
        seconds: the wall-clock seconds since the players first published messages.
        players: the names of the players.
        shares: the class shares of each player's generated rows, `[k]`.
        total_variations: the total variation distances between these shares and the predicted ones.
        regrets: for each player, an estimate of a lower bound on its regret.
        figures: each player's metrics by name; see `agents.metrics.measures`.
        scores: each player's scores on the test set.
        distance_to_expected: for each player, the total variation distance between its class shares and the shares that
            are expected from the messages it has received so far. These distances are filled in after the run has
            ended.
        varieties: the diversity of each player's generated rows. It is not computed for more than 200 players.
        gains: each player's gains over training alone, keyed by the player's name as a string. Gains are measured only
            at the end of a run.
    """

    time: float
    seconds: float
    players: tuple[Hashable, ...]
    shares: tuple[NDArray[np.float64] | None, ...]
    total_variations: tuple[float | None, ...]
    regrets: tuple[RegretEstimate | None, ...]
    figures: tuple[Mapping[str, float | None], ...]
    scores: tuple[Scores | None, ...]
    distance_to_expected: tuple[float | None, ...] = ()
    varieties: tuple[Variety | None, ...] = ()
    gains: Mapping[str, Gains] = field(default_factory=dict)

    __repr__ = short_repr

    def figure(self, name: str) -> tuple[float | None, ...]:
        """Returns each player's value of the metric `name`, or None for a player without it.

        See `agents.metrics.measures`.
        """
        return tuple(figures.get(name) for figures in self.figures)

    def _score(self, name: str) -> tuple[float | None, ...]:
        """Returns each player's value of a field of `Scores`."""
        return tuple(None if scores is None else getattr(scores, name) for scores in self.scores)

    @property
    def held_out(self) -> tuple[float | None, ...]:
        """The mean log-density of each player's private holdout set, in nats per row."""
        return self.figure("held_out")

    @property
    def bits_per_byte(self) -> float | None:
        """The bits per byte on the test texts, averaged over the players, or None without test texts."""
        bits = [s.bits_per_byte for s in self.scores if s is not None and s.bits_per_byte is not None]
        return sum(bits) / len(bits) if bits else None

    @property
    def bits_together(self) -> float | None:
        """The bits per byte on the test texts of an ensemble that averages the predictions of all players.

        The value is None for a run that was loaded from disk.
        """
        return bits_together([s.by_byte for s in self.scores if s is not None and s.by_byte is not None])

    @property
    def accuracies(self) -> tuple[float | None, ...]:
        """The classification accuracy of each player on the test set."""
        return self._score("accuracy")


class Evaluator(Protocol):
    """What a run needs of an `Examiner`. It is a dataclass, whose `game` is replaced if players join or leave."""

    __dataclass_fields__: ClassVar[dict[str, Any]]

    @property
    def game(self) -> Game:
        """The game whose players are evaluated."""

    @property
    def class_shares(self) -> ClassShares:
        """The predicted class shares, and the classification of generated rows."""

    def examine(self, observed: Observation) -> Measurement:
        """Computes the measurement of an observation."""


def measurement_of(observed: Observation, class_shares: ClassShares) -> Measurement:
    """Collects the results that the players report in an observation, and adds the class shares of their rows."""
    players = tuple(class_shares.game.players)
    counted = {p: found.shares for p, found in observed._findings.items() if found.shares is not None}
    shares = tuple(counted[p] if p in counted else class_shares.of(observed.samples.get(p)) for p in players)
    distances = [
        None if measured is None or predicted is None else total_variation(measured, predicted)
        for measured, predicted in zip(shares, map(class_shares.predicted_of, players), strict=True)
    ]
    return Measurement(
        observed.time,
        observed.seconds,
        players,
        shares,
        tuple(distances),
        tuple(observed.regret_estimates.get(p) for p in players),
        figures=tuple(observed.figures.get(p, {}) for p in players),
        scores=tuple(observed.scores.get(p) for p in players),
        varieties=(None,) * len(players),
        gains={str(player): result.gains for player, result in observed.baselines.items()},
    )


def examine_present(examiner: Evaluator, observed: Observation, phases: Phases | None) -> Measurement:
    """Computes a measurement of the players that are present at an observation. Absent players get empty entries.

    Class shares are compared with the prediction for the current phase, which lasts until a player joins or leaves.
    """
    if phases is None:
        return examiner.examine(observed)
    measurement = replace(examiner, game=phases.games[phases.at(observed.time)]).examine(observed)
    place = by_position(measurement.players)

    def fill(values: Sequence[Any], absent: Any = None) -> tuple[Any, ...]:
        return tuple(values[place[p]] if p in place else absent for p in phases.players)

    return replace(
        measurement,
        players=tuple(phases.players),
        shares=fill(measurement.shares),
        total_variations=fill(measurement.total_variations),
        regrets=fill(measurement.regrets),
        figures=fill(measurement.figures, {}),
        scores=fill(measurement.scores),
        varieties=fill(measurement.varieties),
    )
