"""The result of a run, and of each of its players."""

import base64
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from html import escape
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from ...agents import State
from ...agents.regret import RegretEstimate
from ...agents.scores import Scores
from ...games import Batch, Prediction
from ...games.phases import Change
from ...games.privacy import PrivacySpent
from ...games.theory.mixtures import total_variation
from ...topology import require_name
from ...topology.old_names import compatible, forward_moved_names
from ..plain_values import finite
from .columns import OPTIONAL_COLUMNS, RUN_COLUMNS, examined_players, outcome_rows
from .copying import Copying
from .costs import honesty_sentence
from .diagnosis import Diagnosis
from .examiner import Examiner, Measurement, Quality, References, Variety
from .monitor import Record
from .shares import Share, weights_frame

if TYPE_CHECKING:
    import networkx as nx

    from .pictures import Picture


CAN_GENERATE = 0.005
"""Share from which on a class counts as one that a player can generate."""


@compatible
@dataclass(frozen=True, eq=False)
class PlayerOutcome:
    """One player at the end of a run; None where a figure does not apply.

    Arguments:
        player: its name.
        moves: moves made.
        regret: in nats, mean over the last quarter of the run.
        error: root mean square of μ − μ*, over the last quarter of the run and the statistics.
        floor: the predicted noise floor of `error`, for the moves that were made; see `Monitor.replayed`.
        figures: its figures by name, see `agents.measures`.
        mixture: class shares measured on what it generates, `[k]`.
        predicted_mixture: class shares that the influence matrix predicts, `[k]`.
        own_classes: classes in its private data.
        rejected: messages refused, by reason.
        staleness: mean age of the messages it holds, in its moves.
        regret_estimate: of a black box, at the end.
        scores: how it does on test rows.
        quality: how close what it generates is to real rows.
        present: whether it took part in the end; of one that did not only what it did before is told.
        privacy: what it spent of its budget of privacy; None for a player without.
        conduct: what experiment files call its conduct, such as `poisoner`; None for an honest player.
        variety: what is left of the variety of real rows in what it generates.
        verified: share of the rows heard that its verifier let pass; None for a player without.
        owner: what the table calls the owner of its rows; None where that is its own name, or not known.
        class_names: what the table calls the classes, in the order of their numbers; nothing where they have no names.
        classes_present: see `Examiner.classes_present`; None where no evaluation classifier assigns the classes.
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

    def __repr__(self) -> str:
        figures = {"error": self.error, "regret": self.regret, "accuracy": self.accuracy}
        listed = "".join(f", {name}={value:.3g}" for name, value in figures.items() if value is not None)
        return f"<PlayerOutcome {self.title}: {self.moves:,} moves{listed}>"

    @property
    def title(self) -> str:
        """Its name, followed by its `owner` if it has one."""
        return str(self.player) if self.owner is None else f"{self.player} {self.owner}"

    @property
    def own_class_names(self) -> list[str] | None:
        """`own_classes` in the table's own words; None where they have no names."""
        return [self.class_names[c] for c in self.own_classes] if self.class_names else None

    def named_shares(self, shares: NDArray[np.float64] | None) -> dict[str, float] | None:
        """Shares of classes, `[k]`, by the names of these; None where there are no shares or names."""
        if shares is None or not self.class_names:
            return None
        return dict(zip(self.class_names, shares.tolist(), strict=True))

    @property
    def held_out(self) -> float | None:
        """Mean log-density of its holdout, in nats a row."""
        return self.figures.get("held_out")

    @property
    def error_ratio(self) -> float | None:
        """`error` ÷ `floor`: 1 where the error is what theory predicts."""
        return self.error / self.floor if self.error is not None and self.floor else None

    @property
    def accuracy(self) -> float | None:
        """Share of test rows whose class it tells."""
        return None if self.scores is None else self.scores.accuracy

    @property
    def auc(self) -> float | None:
        """Area under the curve of what it tells of two classes."""
        return None if self.scores is None else self.scores.auc

    @property
    def total_variation(self) -> float | None:
        """Distance of the measured mixture from the predicted one."""
        if self.mixture is None or self.predicted_mixture is None:
            return None
        return total_variation(self.mixture, self.predicted_mixture)

    @property
    def generates(self) -> list[int]:
        """Classes that make up at least 0.5 % of what it generates, except those that classifier errors explain."""
        frequent = [] if self.mixture is None else [int(c) for c in np.flatnonzero(self.mixture >= CAN_GENERATE)]
        return [c for c in frequent if self.classes_present is None or c in self.classes_present]


@compatible
@dataclass(frozen=True, eq=False)
class Outcome:
    """The result of a run.

    Arguments:
        runner: the engine.
        seed: of all random streams.
        outcome: how it ended, one of `diagnosis.OUTCOMES`.
        nash_gap: mean over the last quarter of the largest and of the mean regret, in nats.
        equilibrium_error: root mean square over the last quarter: of the worst player, and of all.
        prediction: what theory said.
        rate: measured slope of the log-error per move.
        players: in the order of the graph.
        trace: records, thinned to at most 2,048; see `Trace`.
        last: the last record.
        before: rows generated before the first move, if measured; none of a run that was resumed.
        after: rows generated after the last, if measured.
        states: the players' states, if asked for.
        diagnosis: the reasons for the outcome, and the ways of failing that were recognised.
        measurements: what the measurements showed; nothing for a game of arrays.
        examiner: what they were examined by.
        changes: of the players present, in turn.
        aside: players that failed and that the run went on without → why.
        honest_error: of the honest players alone, see `costs.honest_error`; None where all are.
        privacy: what was spent, and the cost of it, see `costs.privacy_figures`.
        graph: the one in force at the end, with α; None for a game of arrays.
        privacy_caveats: a sentence for each thing that the ε of the players does not cover.
        copying: which players' private rows were found among generated rows; None unless the data is a table.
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

    def __repr__(self) -> str:
        return f"<Outcome of {len(self.players):,} players on {self.runner}, seed {self.seed}: {self.headline}>"

    @property
    def class_names(self) -> tuple[str, ...]:
        """What the user's table calls the classes, in the order of their numbers; empty where they have no names."""
        return class_names_of(self.examiner)

    @property
    def headline(self) -> str:
        """What happened, in one sentence."""
        if self.honest_error is not None:
            sentence = honesty_sentence({p.player: p.conduct for p in self.players}, self.honest_error)
            if sentence is not None:
                return f"{sentence[0].upper()}{sentence[1:]}."
        if self.outcome == "budget reached" and self.diagnosis.objections:
            return f"Convergence is not confirmed: {self.diagnosis.objections[0]}."
        if self.diagnosis.changing_weights:
            still = self.diagnosis.stationary and self.outcome in ("converged", "budget reached")
            ended = "the models stopped changing" if still else _ENDS[self.outcome]
            return f"{ended[0].upper()}{ended[1:]}. The weights changed during play, so no fixed equilibrium applies."
        verdicts = {comparison.verdict for comparison in self.diagnosis.comparisons}
        theory = "; theory and measurement differ" if "disagrees" in verdicts else ""
        if verdicts == {"agrees"} and not self.diagnosis.objections:
            theory = ", as theory predicts" if self.outcome == "converged" else "; until then theory was right"
        ended = _ENDS.get(self.outcome, self.outcome)
        if self.outcome == "budget reached" and self.diagnosis.stationary:
            unknown = self.prediction.noise_floor_rms is None
            where = ", and nothing says whether they reached the equilibrium" if unknown else " above the noise floor"
            ended = f"the players stopped changing{where}"
        if self.outcome == "converged":
            shares = "the class shares of the players settled near those of the equilibrium"
            ended = self._learned() or (shares if self.diagnosis.by_class_shares else ended)
        return f"{ended[0].upper()}{ended[1:]}{theory}."

    def _learned(self) -> str | None:
        """How many players learned all classes; None where not all of them should, or none had to learn one."""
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
        """The metrics of `RUN_COLUMNS` by name. Those of `OPTIONAL_COLUMNS` are there only where they apply."""
        columns = [c for c in RUN_COLUMNS if self.honest_error is not None or not c.name.startswith("honest_error.")]
        figures = {column.name: column.read(self) for column in columns}
        return {name: value for name, value in figures.items() if value is not None or name not in OPTIONAL_COLUMNS}

    def frame(self, name: str = "outcome") -> Any:
        """Returns a table as a pandas frame.

        Arguments:
            name: `outcome` has a row for each player with the columns of `players.json`, the empty ones last.
                `weights` has the columns `time`, `player`, `source` and `weight` for the players with a weighting rule.
                Of a long run it holds the newest 200,000 weights; a run directory holds all of them.

        Raises:
            UnknownNameError: no table has this name.
        """
        import pandas as pd

        if require_name("frame", name, ("outcome", "weights")) == "weights":
            return weights_frame(self._shares)
        frame = pd.DataFrame(outcome_rows(self.players))
        return frame[sorted(frame, key=lambda name: bool(frame[name].isna().all()))]

    def summary(self) -> dict[str, Any]:
        """The same for JSON, a dictionary for each section; null where a figure does not apply or is not finite."""
        sections: dict[str, Any] = {}
        for name, value in self.figures().items():
            section, dot, key = name.rpartition(".")
            (sections.setdefault(section, {}) if dot else sections)[key] = value
        cleaned: dict[str, Any] = finite(sections)
        return cleaned

    def draw_convergence(self) -> "Picture | None":
        """Error and regret over moves per player, beside their predictions; None without closed form."""
        from .pictures import Curves, draw_curves  # matplotlib is slow to import

        return draw_curves(Curves.of(self.trace, self.prediction, self.changes))

    def __str__(self) -> str:
        """What happened in a sentence, and the main figures, a line each."""
        texts = _main_figures(self.figures())
        width = max(map(len, texts), default=0)
        lines = [f"{meaning:{width}}  {text}" for meaning, text in texts.items()]
        copies = () if self.copying is None else self.copying.warnings
        return "\n".join([self.headline, *lines, *self.privacy_caveats, *(f"Warning: {copy}." for copy in copies)])

    def _repr_html_(self) -> str:
        """What happened, the main figures, and the curves where there is a closed form."""
        return short_html(self.headline, self.figures(), self.draw_convergence())


_ENDS = {
    "converged": "the players reached the equilibrium",
    "budget reached": "the run ended before the players had settled",
    "stalled": "some players stopped",
    "diverging": "the models run away instead of settling",
    "oscillating": "the players swing to and fro",
    "collapsing": "the models lose their variety",
}
"""Outcome → what the players did."""

_MAIN = (
    "players",
    "moves",
    "messages",
    "seconds",
    "equilibrium_error.rms",
    "predicted.noise_floor_rms",
    "nash_gap.max",
    "total_variation.mean",
    "accuracy.mean",
)
"""Figures of a run that a notebook shows."""


def short_html(headline: str, figures: Mapping[str, Any], picture: "Picture | None" = None) -> str:
    """A run in a notebook: a sentence, the main figures as a table, and a picture.

    Arguments:
        headline: the sentence.
        figures: of `RUN_COLUMNS`, by name.
        picture: PNG of it is put into the text.
    """
    import pandas as pd  # slow to import, and only a notebook needs it

    texts = _main_figures(figures)
    html = f"<p><b>{escape(headline)}</b></p>{pd.DataFrame({'': texts.values()}, index=list(texts)).to_html()}"
    if picture is not None:
        url = base64.b64encode(picture._repr_png_()).decode()
        html += f'<img alt="Error and regret over moves per player" src="data:image/png;base64,{url}">'
    return html


def _main_figures(figures: Mapping[str, Any]) -> dict[str, str]:
    """The main figures of a run that are known, by what they mean."""
    values = {c.meaning: figures[c.name] for c in RUN_COLUMNS if c.name in _MAIN and figures.get(c.name) is not None}
    return {name: f"{value:.4g}" if isinstance(value, float) else f"{value:,}" for name, value in values.items()}


def class_names_of(examiner: Examiner | None) -> tuple[str, ...]:
    """The words of a user's table for the classes, by number; empty where they are these numbers, or there are none."""
    if examiner is not None and isinstance(examiner.references, References) and examiner.references.names:
        return examiner.references.names
    if examiner is None or examiner.label is None:
        return ()
    specs = examiner.game.specs.values()
    labels = (column for spec in specs for column in spec.columns if column.variable == examiner.label)
    words = () if (column := next(labels, None)) is None else column.words
    if words == tuple(map(str, range(len(words)))):
        return ()
    return words if len(words) != 1 else (*words, f"not {words[0]}")  # a single category is one of two


forward_moved_names(__name__)
