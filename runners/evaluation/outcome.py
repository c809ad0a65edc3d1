"""The result of a run, and of each of its players."""

import base64
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from html import escape
from typing import TYPE_CHECKING, Any, get_args

import numpy as np
from numpy.typing import NDArray

from ...agents import State
from ...agents.metrics.gains import Gain, Gains, Metric
from ...agents.metrics.regret import RegretEstimate
from ...agents.metrics.scores import Scores
from ...games import Batch, Prediction
from ...games.phases import Change
from ...games.privacy import PrivacySpent
from ...games.theory.mixtures import total_variation
from ...topology import require_name
from ..engines.clocks import ROUNDS, Axis, Clock, Timeline
from ..plain_values import finite, flat
from .columns import OPTIONAL_COLUMNS, RUN_COLUMNS, examined_players, outcome_rows
from .diagnosis.outcomes import NOT_TESTED, Diagnosis
from .quality.accuracy_summary import accuracy_sentence
from .quality.copying import Copying
from .quality.examiner import Examiner, Measurement, Quality, References, Variety
from .quality.gain_summary import ROWS, CaresAbout, gain_headline, measured_rows, summarise_gains
from .quality.personal_summary import personal_sentence
from .quality.table_quality import TableQuality, table_quality
from .reference.costs import honesty_sentence
from .shares import Share, weights_frame
from .trace import Record, aggregates_of

if TYPE_CHECKING:
    import networkx as nx

    from .pictures import Panels, Picture


CAN_GENERATE = 0.005
"""The smallest share of a player's generated rows at which a class counts as generated."""


@dataclass(frozen=True, eq=False)
class PlayerOutcome:
    """The results of one player at the end of a run. A metric that does not apply is None.

    Arguments:
        player: the name of the player.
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

    def __repr__(self) -> str:
        figures = {"error": self.error, "regret": self.regret, "accuracy": self.accuracy}
        listed = "".join(f", {name}={value:.3g}" for name, value in figures.items() if value is not None)
        return f"<PlayerOutcome {self.title}: {self.moves:,} moves{listed}>"

    @property
    def title(self) -> str:
        """The name of the player, followed by the name of its data's owner if `owner` is set."""
        return str(self.player) if self.owner is None else f"{self.player} {self.owner}"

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


@dataclass(frozen=True, eq=False)
class Outcome:
    """The result of a run.

    Arguments:
        runner: the name of the engine.
        seed: the seed of all random streams.
        outcome: how the run ended, one of `diagnosis.OUTCOMES`.
        nash_gap: the largest and the mean regret in nats, each averaged over the last quarter of the run.
        equilibrium_error: the root mean square distance to the equilibrium over the last quarter of the run. The key
            `max` holds the value of the worst player, and `rms` the value over all players.
        prediction: the prediction of theory.
        rate: the measured slope of the log-error per unit of `time`.
        players: the results of the players, in the order of the graph.
        trace: the records, thinned to at most 2,048; see `Trace`.
        last: the last record.
        before: the rows generated before the first move, if they were measured. A resumed run has none.
        after: the rows generated after the last move, if they were measured.
        states: the states of the players, if they were requested.
        diagnosis: the reasons for the outcome, and the failure modes that were detected.
        measurements: the measurements of the run. A `FleetGame` has none.
        examiner: the `Examiner` that evaluated the measurements.
        changes: the changes in the set of present players, in order of time.
        aside: the players that failed and were set aside while the run continued, each with the reason for the failure.
        honest_error: the error of the honest players alone, or None if all are honest; see `costs.honest_error`.
        privacy: the privacy budget that was spent, and its cost; see `costs.privacy_figures`.
        graph: the graph at the end of the run, with its weights α, or None for a `FleetGame`.
        privacy_caveats: sentences that each name something that the players' privacy guarantee ε does not cover.
        copying: which players' private rows were found among generated rows, or None unless the data is a table.
        clock: the units of `time` and of `simulated_time` in the records.
        personal_states: the states of the trained personal models, from which `load_personal` restores them.
        cares_about: whose distribution the headline reports the gain on; see `play`.
    """

    runner: str
    seed: int
    outcome: str
    nash_gap: Mapping[str, float | None]
    equilibrium_error: Mapping[str, float | None]
    prediction: Prediction
    rate: float | None
    players: Sequence[PlayerOutcome]
    trace: Sequence[Record]
    last: Record
    before: Mapping[Hashable, Batch | None]
    after: Mapping[Hashable, Batch | None]
    states: Mapping[Hashable, State]
    diagnosis: Diagnosis
    measurements: Sequence[Measurement] = ()
    examiner: Examiner | None = None
    changes: Sequence[Change] = ()
    aside: Mapping[Hashable, str] = field(default_factory=dict)
    honest_error: Mapping[str, float | int | None] | None = None
    privacy: Mapping[str, float | int | None] = field(default_factory=dict)
    graph: "nx.DiGraph[Any] | None" = None
    privacy_caveats: tuple[str, ...] = ()
    copying: Copying | None = None
    _shares: Iterable[Share] = field(default=(), repr=False)
    clock: Clock = field(default_factory=Clock)
    personal_states: Mapping[Hashable, State] = field(default_factory=dict, repr=False)
    cares_about: CaresAbout | None = None

    def __repr__(self) -> str:
        return f"<Outcome of {len(self.players):,} players on {self.runner}, seed {self.seed}: {self._ending()}>"

    @property
    def class_names(self) -> tuple[str, ...]:
        """The names of the classes in the user's table, by class number, or an empty tuple if they have none."""
        return class_names_of(self.examiner)

    @property
    def time_per_round(self) -> float | None:
        """The mean simulated duration of a round in the run's second half, or None unless rounds are timed."""
        last = self.last
        earlier = [record for record in aggregates_of(self.trace) if record.time <= last.time / 2]
        if self.clock.time_unit != ROUNDS or not earlier or last.time == 0:
            return None
        if last.simulated_time is None or earlier[-1].simulated_time is None:
            return None
        return (last.simulated_time - earlier[-1].simulated_time) / (last.time - earlier[-1].time)

    @cached_property
    def table_quality(self) -> TableQuality | None:
        """The quality report of the table rows generated at the end of the run, or None if the data is not a table.

        The report is computed on first access.
        """
        return None if self.examiner is None else table_quality(self.examiner.game, self.after)

    @cached_property
    def gain(self) -> Mapping[str, Any]:
        """The gains of the honest players over training alone, as in the section `gain` of the summary."""
        return summarise_gains(examined_players(self), self.cares_about)

    @property
    def headline(self) -> str:
        """A short summary of how the run ended, and of which players gained or lost over training alone."""
        personal = personal_sentence(examined_players(self), generators=not self.diagnosis.by_quality)
        unlabelled = accuracy_sentence(examined_players(self))
        return " ".join(filter(None, (self._ending(), personal, unlabelled, gain_headline(self.gain))))

    def _ending(self) -> str:
        """Returns a sentence on how the run ended."""
        if self.diagnosis.by_quality:
            return f"{self.diagnosis.reasons[0][0].upper()}{self.diagnosis.reasons[0][1:]}."
        if self.honest_error is not None:
            sentence = honesty_sentence({p.player: p.conduct for p in self.players}, self.honest_error)
            if sentence is not None:
                learned = "; that equilibrium has the learned weights" if self.diagnosis.final_weights else ""
                return f"{sentence[0].upper()}{sentence[1:]}{learned}."
        if self.outcome == "budget reached" and self.diagnosis.objections:
            return f"Convergence is not confirmed: {self.diagnosis.objections[0]}."
        if self.diagnosis.changing_weights:
            still = self.diagnosis.stationary and self.outcome in ("converged", "budget reached")
            if self.outcome == "budget reached" and self.diagnosis.reasons[:1] == (NOT_TESTED,):
                return "The run ended, and convergence was not tested. The weights changed during play."
            ended = "the models stopped changing" if still else _ENDS[self.outcome]
            return f"{ended[0].upper()}{ended[1:]}. The weights changed during play, so no fixed equilibrium applies."
        verdicts = {comparison.verdict for comparison in self.diagnosis.comparisons}
        theory = "; theory and measurement differ" if "disagrees" in verdicts else ""
        if verdicts == {"agrees"} and not self.diagnosis.objections:
            theory = (
                ", as theory predicts"
                if self.outcome == "converged"
                else "; up to that point the run agrees with theory"
            )
        ended = _ENDS.get(self.outcome, self.outcome)
        if self.outcome == "budget reached" and self.diagnosis.stationary:
            unknown = self.prediction.noise_floor_rms is None
            where = ", but it is unknown whether they reached the equilibrium" if unknown else " above the noise floor"
            if np.isclose(self.prediction.spectral_radius, 1.0, rtol=1e-9):  # there is no unique equilibrium
                where = " without real data, at values that depend on chance"
            ended = f"the players stopped changing{where}"
        elif self.outcome == "budget reached" and self.diagnosis.reasons[:1] == (NOT_TESTED,):
            ended = "the run ended, and convergence was not tested"
        if self.outcome == "converged":
            shares = "the class shares of the players settled near those of the equilibrium"
            ended = self._learned() or (shares if self.diagnosis.by_class_shares else ended)
            ended += " of the weights that they learned" if self.diagnosis.final_weights else ""
            if self.prediction.long_run is not None:
                ended = "the players settled around their long-run mean on the changing graphs"
        return f"{ended[0].upper()}{ended[1:]}{theory}."

    def _learned(self) -> str | None:
        """Returns a phrase on how many players learned all classes.

        The result is None if the players are not all predicted to generate the same classes, or if every player already
        had all of these classes in its private rows.
        """
        players = [p for p in examined_players(self) if p.present]
        if not players or any(p.mixture is None or p.predicted_mixture is None for p in players):
            return None
        goals = {frozenset(np.flatnonzero(np.asarray(p.predicted_mixture) >= CAN_GENERATE)) for p in players}
        goal = goals.pop()
        if goals or all(goal <= {*p.own_classes} for p in players):
            return None
        count = sum(goal <= {*p.generates} for p in players)
        if count < len(players) and any(p.classes_present is not None for p in players):
            return None  # the test can miss a class, so it does not show that a player failed to learn one
        who = f"all {len(players)}" if count == len(players) else f"{count} of {len(players)}"
        return f"{who} players learned all {len(goal)} classes"

    def figures(self) -> dict[str, Any]:
        """Returns the metrics of the run by name, as listed in `RUN_COLUMNS`.

        A metric in `OPTIONAL_COLUMNS` is left out if it does not apply.
        """
        columns = [c for c in RUN_COLUMNS if self.honest_error is not None or not c.name.startswith("honest_error.")]
        figures = {column.name: column.read(self) for column in columns}
        return {name: value for name, value in figures.items() if value is not None or name not in OPTIONAL_COLUMNS}

    def frame(self, name: str = "outcome") -> Any:
        """Returns a table as a pandas frame.

        Arguments:
            name: the table to return, `outcome` or `weights`. The table `outcome` has one row per player and the
                columns of `players.json`, with empty columns last. The table `weights` holds the aggregation weights of
                the players that have a weighting rule. Its columns are `time`, `player`, `source` and `weight`. For a
                long run this table holds only the newest 200,000 weights, whereas a run directory stores all of them.

        Raises:
            UnknownNameError: no table has this name.
        """
        import pandas as pd

        if require_name("frame", name, ("outcome", "weights")) == "weights":
            return weights_frame(self._shares)
        frame = pd.DataFrame(outcome_rows(self.players))
        return frame[sorted(frame, key=lambda name: bool(frame[name].isna().all()))]

    def summary(self) -> dict[str, Any]:
        """Returns the metrics for JSON, with a dictionary per section. Missing and non-finite values are None."""
        sections: dict[str, Any] = {}
        for name, value in self.figures().items():
            section, dot, key = name.rpartition(".")
            (sections.setdefault(section, {}) if dot else sections)[key] = value
        cleaned: dict[str, Any] = finite(sections)
        return cleaned

    def timeline(self, axis: str | None = None) -> Timeline:
        """Returns the position of each record on the horizontal axis of a plot. For `axis` see `draw_convergence`."""
        records = list(aggregates_of(self.trace))
        records += [] if records and records[-1].time == self.last.time else [self.last]  # thinning may skip the last
        return Timeline.of({name: [getattr(r, name) for r in records] for name in get_args(Axis)}, self.clock, axis)

    def draw_convergence(self, axis: Axis | None = None, *, ax: "Panels | None" = None) -> "Picture | None":
        """Plots error and regret with their predictions, or returns None if the equilibrium has no closed form.

        Arguments:
            axis: the quantity on the horizontal axis: `simulated_time`, `moves`, `bytes`, wall-clock `seconds`, or
                `time`. The default is simulated time if the engine has a simulated clock, and otherwise `time`.
            ax: the axes to draw on, instead of returning a new figure: one for the error, or two for error and regret.

        Raises:
            ValueError: the run does not have this axis.
        """
        from .pictures import Curves, draw_curves  # matplotlib is slow to import

        return draw_curves(Curves.of(self.trace, self.prediction, self.changes), self.timeline(axis), ax=ax)

    def __str__(self) -> str:
        """Returns the headline and the main metrics, one per line, followed by privacy caveats and warnings."""
        texts = _main_figures(self.figures())
        width = max(map(len, texts), default=0)
        lines = [f"{meaning:{width}}  {text}" for meaning, text in texts.items()]
        copies = () if self.copying is None else self.copying.warnings
        return "\n".join([self.headline, *lines, *self.privacy_caveats, *(f"Warning: {copy}." for copy in copies)])

    def _repr_html_(self) -> str:
        """Returns the headline, the main metrics and, if there is a closed form, the convergence plot."""
        return short_html(self.headline, self.figures(), self.draw_convergence())


_ENDS = {
    "converged": "the players reached the equilibrium",
    "budget reached": "the run ended before the players had settled",
    "stalled": "some players stopped",
    "diverging": "the models diverge",
    "oscillating": "the models oscillate",
    "collapsing": "the models lose diversity (model collapse)",
}
"""The phrase that the headline uses for each outcome."""

_MAIN = (
    "players",
    "moves",
    "messages",
    "seconds",
    "simulated_time",
    "time_per_round",
    "equilibrium_error.rms",
    "predicted.noise_floor_rms",
    "nash_gap.max",
    "total_variation.mean",
    "accuracy.mean",
)
"""The metrics of a run that `str` and notebooks show, before the gains."""


def short_html(headline: str, figures: Mapping[str, Any], picture: "Picture | None" = None) -> str:
    """Returns the HTML that a notebook shows for a run: a headline, a table of the main metrics, and a plot.

    Arguments:
        headline: the short summary.
        figures: the metrics of `RUN_COLUMNS`, by name.
        picture: a plot, which is embedded as PNG.
    """
    import pandas as pd  # slow to import, and only a notebook needs it

    texts = _main_figures(figures)
    html = f"<p><b>{escape(headline)}</b></p>{pd.DataFrame({'': texts.values()}, index=list(texts)).to_html()}"
    if picture is not None:
        url = base64.b64encode(picture._repr_png_()).decode()
        html += f'<img alt="Error and regret over the course of the run" src="data:image/png;base64,{url}">'
    return html


def class_names_of(examiner: Examiner | None) -> tuple[str, ...]:
    """Returns the class names, ordered by class number.

    The result is an empty tuple if the classes have no names, or if their names are just their numbers.
    """
    if examiner is not None and isinstance(examiner.references, References) and examiner.references.names:
        return examiner.references.names
    if examiner is None or examiner.label is None:
        return ()
    specs = examiner.game.specs.values()
    labels = (column for spec in specs for column in spec.columns if column.variable == examiner.label)
    words = () if (column := next(labels, None)) is None else column.words
    if words == tuple(map(str, range(len(words)))):
        return ()
    return words if len(words) != 1 else (*words, f"not {words[0]}")  # a single category implies a binary label


def _main_figures(figures: Mapping[str, Any]) -> dict[str, str]:
    """Returns the main metrics that have a value, formatted and keyed by their descriptions."""
    values = {c.heading: figures[c.name] for c in RUN_COLUMNS if c.name in _MAIN and figures.get(c.name) is not None}
    values |= _gain_figures(flat(figures))
    texts = {name: f"{value:.4g}" if isinstance(value, float) else f"{value:,}" for name, value in values.items()}
    timed = {name: Clock.stored_in(figures).duration(v) for name, v in values.items() if name.startswith("simulated")}
    return texts | timed


def _gain_figures(figures: Mapping[str, Any]) -> dict[str, float]:
    """Returns the mean and the worst gain in log-likelihood on each kind of rows, keyed by their descriptions."""
    players = {str(rows): figures.get(f"gain.{rows}.log_likelihood.players") for rows in ROWS}
    return {
        f"{key} gain on {ROWS[rows]} (nats per row)": value
        for rows in measured_rows({**players, "cares_about": figures.get("gain.cares_about")})
        for key in ("mean", "worst")
        if (value := figures.get(f"gain.{rows}.log_likelihood.{key}")) is not None
    }
