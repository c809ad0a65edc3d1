"""The results of one player at the end of a run."""

from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from ...agents.metrics.gains import Gain, Gains, Metric, Rows
from ...agents.metrics.results import RegretEstimate, Scores
from ...games.game import site_titles
from ...games.privacy import PrivacySpent
from ...games.theory.mixtures import total_variation
from ..convergence.measurement import Variety

if TYPE_CHECKING:
    from ...agents.releases.omissions import Omissions

CAN_GENERATE = 0.005
"""The smallest share of a player's generated rows at which a class counts as generated."""


@dataclass(frozen=True)
class Quality:
    """How close generated rows are to real rows, measured in the features of the evaluation classifier.

    Arguments:
        frechet: the squared Fréchet distance (FID in these features) to the real rows of the player's own classes
            (`own`), of the other classes (`other`), and of all classes (`all`).
        two_sample: the accuracy of a classifier two-sample test between generated rows and real rows. The real rows are
            drawn with the class shares that theory predicts for the player. It is 0.5 if the classifier cannot
            distinguish them.
        p_value: the p-value of that accuracy under the hypothesis that generated and real rows have the same
            distribution.
        distinct: for texts, the share of distinct word bigrams among all bigrams. It is 1 if none is repeated.
        similarity: for texts, the mean similarity of two generated texts, from 0 to 1.
        share_errors: for texts, the standard errors of the class shares, `[k]`, including classification errors.
        predicted_frechet: the values of `frechet` for a perfect generator at the equilibrium. They are measured on real
            rows with the predicted class shares. These are as many as the generated rows, because the bias of the
            distance depends on the sample size.
    """

    frechet: Mapping[str, float]
    two_sample: float | None
    p_value: float | None
    distinct: float | None = None
    similarity: float | None = None
    share_errors: list[float] | None = None
    predicted_frechet: Mapping[str, float] | None = None


@dataclass(frozen=True, eq=False)
class PlayerOutcome:
    """The results of one player at the end of a run. A metric that does not apply is None.

    Arguments:
        player: the player's node in the graph; see also `title`.
        moves: the number of moves that it made.
        regret: its mean regret over the last quarter of the run, in nats.
        error: the root mean square difference between its mean parameters and their equilibrium values, over the last
            quarter of the run.
        floor: the predicted noise floor of `error` for the moves that were made; see `Prediction.replay`.
        figures: its player metrics by name; see `agents.metrics.measures`.
        mixture: the class shares of its generated rows, `[k]`.
        predicted_mixture: the class shares that the influence matrix predicts, `[k]`.
        own_classes: the classes in its private data.
        rejected: the number of rejected messages, by reason.
        staleness: the mean age of the messages that it holds, in its own moves since they arrived.
        regret_estimate: the estimated regret of a black-box model at the end.
        scores: its scores on the test set.
        quality: how close its generated rows are to real rows.
        present: whether it took part at the end. For a player that left, metrics stop at its departure.
        privacy: how much of its privacy budget it spent, or None if it has no budget.
        conduct: the name of its attack in experiment files, such as `poisoner`, or None for an honest player.
        variety: the diversity of its generated rows relative to real rows.
        verified: the share of received rows that its verifier accepted, or None if it has no verifier.
        owner: the data owner whose rows the player holds, as named in the user's table. It is None if the owner is
            unknown or has the same name as the player.
        class_names: the names of the classes in the user's table, by class number; empty if they have no names.
        classes_present: the classes that occur in its generated rows more often than classification errors explain; see
            `Examiner.classes_present`. It is None if no evaluation classifier assigns the classes.
        gains: its gains over training alone, for each metric and each set of evaluation rows. It is None for an absent
            player.
        staleness_since_sent: the mean age of the messages that it holds, counted from when they were sent. It is None
            if the engine does not know the sending times.
        counts: its counters by name; see `agents.metrics.recorded`.
        personal: the name of its personal model, or None. If any player has one, `scores` and `gains` describe personal
            models only, and the other metrics describe the generator.
        own_variables: the variables of its private rows, without the label. It classifies test rows from these. It is
            None unless the players' private rows have different variables.
        own_labels: whether any of its private rows has a label. It is None whenever `own_variables` is.
        constant_answer: the scores of always answering the commonest class or the mean, by kind of rows and metric.
        generator_scored: whether it has the personal model `ensemble`, so that its log-densities and their gains
            describe its generator, as do its scores before the personal model is trained.
        training_loss: pairs of a gradient step and the mean loss since the previous pair, if its generator is a plain
            torch module.
        nash_check: the comparison of its generated rows with its training mixture, if it has a black-box model and is
            among the checked players; see docs/reference/outcomes.md#the-check-at-each-player.
    """

    player: Hashable
    moves: int
    regret: float | None
    error: float | None
    floor: float | None
    figures: Mapping[str, float | None]
    mixture: NDArray[np.float64] | None
    predicted_mixture: NDArray[np.float64] | None
    own_classes: list[int]
    rejected: Mapping[str, int]
    staleness: float
    regret_estimate: RegretEstimate | None = None
    scores: Scores | None = None
    quality: Quality | None = None
    present: bool = True
    privacy: PrivacySpent | None = None
    conduct: str | None = None
    variety: Variety | None = None
    verified: float | None = None
    owner: str | None = None
    class_names: tuple[str, ...] = ()
    classes_present: list[int] | None = None
    gains: Gains | None = None
    staleness_since_sent: float | None = None
    counts: Mapping[str, int] = field(default_factory=dict)
    personal: str | None = None
    own_variables: list[str] | None = None
    own_labels: bool | None = None
    constant_answer: dict[Rows, dict[str, float]] | None = None
    generator_scored: bool = False
    training_loss: list[list[float]] | None = None
    nash_check: dict[str, Any] | None = None
    _title: str = ""
    _omissions: Omissions | None = None

    def __repr__(self) -> str:
        figures = {"error": self.error, "regret": self.regret, "accuracy": self.accuracy, "r2": self.r2}
        listed = "".join(f", {name}={value:.3g}" for name, value in figures.items() if value is not None)
        return f"<PlayerOutcome {self.title}: {self.moves:,} moves{listed}>"

    @property
    def title(self) -> str:
        """The name of the player in frames and reports: that of its site, or else that of its node."""
        return self._title or self.owner or str(self.player)

    @property
    def own_class_names(self) -> list[str] | None:
        """The names of the classes in the player's private data, or None if the classes have no names."""
        return [self.class_names[c] for c in self.own_classes] if self.class_names else None

    def named_shares(self, shares: NDArray[np.float64] | None) -> dict[str, float] | None:
        """Returns class shares, `[k]`, by class name, or None if there are no shares or no names."""
        if shares is None or not self.class_names:
            return None
        return dict(zip(self.class_names, shares.tolist(), strict=True))

    @property
    def held_out(self) -> float | None:
        """The mean log-density of the player's holdout set, in nats per row."""
        return self.figures.get("held_out")

    @property
    def error_ratio(self) -> float | None:
        """The player's measured error divided by its predicted noise floor. It is 1 if theory and run agree."""
        return self.error / self.floor if self.error is not None and self.floor else None

    @property
    def gain(self) -> Gain | None:
        """The gain in log-likelihood over training alone, on the player's held-out rows or else on its test set."""
        return None if self.gains is None else self.gains.get()

    @property
    def accuracy(self) -> float | None:
        """The classification accuracy on the test set.

        If the player has no test set, the accuracy is measured on the pooled held-out rows of all players.
        """
        return self._on_pooled_rows("accuracy") if self.scores is None else self.scores.accuracy

    @property
    def auc(self) -> float | None:
        """The area under the ROC curve on the same rows as `accuracy`, for binary classification."""
        return self._on_pooled_rows("auc") if self.scores is None else self.scores.auc

    @property
    def r2(self) -> float | None:
        """The coefficient of determination R² of a numeric target, on the same rows as `accuracy`."""
        return self._on_pooled_rows("r2") if self.scores is None else self.scores.r2

    @property
    def rmse(self) -> float | None:
        """The root mean squared error of a numeric target in the user's unit, on the same rows as `accuracy`."""
        return self._on_pooled_rows("rmse") if self.scores is None else self.scores.rmse

    def _on_pooled_rows(self, metric: Metric) -> float | None:
        gain = None if self.gains is None else self.gains.get(metric, "pooled")
        return None if gain is None else gain.played

    @property
    def total_variation(self) -> float | None:
        """The total variation distance between the measured and the predicted class shares."""
        if self.mixture is None or self.predicted_mixture is None:
            return None
        return total_variation(self.mixture, self.predicted_mixture)

    @property
    def generates(self) -> list[int]:
        """The classes that the player generates.

        A class counts if it makes up at least 0.5 % of the generated rows, and errors of the evaluation classifier do
        not explain its share.
        """
        frequent = [] if self.mixture is None else [int(c) for c in np.flatnonzero(self.mixture >= CAN_GENERATE)]
        return [c for c in frequent if self.classes_present is None or c in self.classes_present]


def titles_in(rows: Iterable[Mapping[str, Any]]) -> dict[str, str]:
    """Returns the `PlayerOutcome.title` of each row of `players.json`, by the name of the player."""
    return site_titles({row["player"]: row.get("owner") for row in rows})
