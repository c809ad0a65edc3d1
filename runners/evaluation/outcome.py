"""The result of a run: its figures, those of each player, and the one list of what they are."""

import base64
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from functools import partial
from html import escape
from typing import TYPE_CHECKING, Any, Generic, TypeAlias, TypeVar

import numpy as np
from numpy.typing import NDArray

from ...agents import State
from ...agents.measures import MEASURES, RegretEstimate, Scores
from ...games import Batch, FleetGame, Game, Prediction
from ...games.game import privacy_caveats
from ...games.phases import Change, Phases
from ...games.privacy import PrivacySpent
from ...games.theory.mixtures import total_variation
from ...topology.old_fields import old_field
from ...topology.old_names import old_member, takes_old
from ..engines.observation import LazySequence, Observation, total_moves
from ..storage.paths import finite
from .comparison import Array, is_certain
from .copying import Copying, copying_of
from .costs import attack_name, honest_error, honesty_sentence, privacy_figures
from .diagnosis import Diagnosis
from .examiner import Examiner, Measurement, Quality, References, Variety
from .monitor import WINDOW, Monitor, Record, examine_present
from .verdict import diagnose_run
from .verdict import final_phase as final_phase

if TYPE_CHECKING:
    import networkx as nx

    from .pictures import Picture


CAN_GENERATE = 0.005
"""Share from which on a class counts as one that a player can generate."""


@old_field("held_out", "figures", "runners.released.player_figures")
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


@takes_old(looks="measurements")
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
    looks = old_member("measurements")

    def __repr__(self) -> str:
        return f"<Outcome of {len(self.players):,} players on {self.runner}, seed {self.seed}: {self.headline}>"

    @property
    def class_names(self) -> tuple[str, ...]:
        """What the user's table calls the classes, in the order of their numbers; empty where they have no names."""
        return _class_names(self.examiner)

    @property
    def headline(self) -> str:
        """What happened, in one sentence."""
        if self.honest_error is not None:
            sentence = honesty_sentence({p.player: p.conduct for p in self.players}, self.honest_error)
            if sentence is not None:
                return f"{sentence[0].upper()}{sentence[1:]}."
        if self.outcome == "budget reached" and self.diagnosis.objections:
            return f"Convergence is not confirmed: {self.diagnosis.objections[0]}."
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
        players = [p for p in _examined(self) if p.present]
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

    def frame(self) -> Any:
        """A pandas frame with a row a player, the columns of `players.json`; those without any value come last."""
        import pandas as pd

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


Number: TypeAlias = float | None
Count: TypeAlias = int | None
"""As `Number`, the kind of a figure that is None where it does not apply."""


def _class_names(examiner: Examiner | None) -> tuple[str, ...]:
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


def outcome_rows(players: Sequence[PlayerOutcome]) -> list[dict[str, Any]]:
    """The figures of players as `players.json` holds them; names of owners and classes only if there are any."""
    columns = [column for column in PLAYER_COLUMNS if column.written]
    rows = [{column.name: column.read(player) for column in columns} for player in players]
    for name in ("owner", "own_class_names", "shares_by_class", "predicted_by_class"):
        if all(row[name] is None for row in rows):
            for row in rows:
                del row[name]
    return rows


def _listed(shares: NDArray[np.float64] | None) -> list[float] | None:
    return None if shares is None else shares.tolist()


def _frechet(classes: str) -> Callable[[PlayerOutcome], Number]:
    return lambda p: None if p.quality is None else p.quality.frechet.get(classes)


def _measure(name: str) -> Callable[[PlayerOutcome], Number]:
    return lambda p: p.figures.get(name)


def _examined(outcome: Outcome) -> Sequence[PlayerOutcome]:
    """The players of a run; none of a game of arrays, whose players are not examined."""
    return () if isinstance(outcome.players, LazySequence) else outcome.players


Subject = TypeVar("Subject")


@dataclass(frozen=True)
class Column(Generic[Subject]):
    """One figure of a run or of a player.

    The files of a run, the checks of these files, and all tables take their figures from the two lists below.

    Arguments:
        name: its key in `summary.json` or `players.json`; `a.b` is the key b of the section a.
        kind: the type of its value there.
        meaning: what it is, in a few words, with its unit.
        read: reads it off.
        written: whether `players.json` holds it under this name. Tables alone have the others.
    """

    name: str
    kind: Any
    meaning: str
    read: Callable[[Subject], Any]
    written: bool = True

    @property
    def single(self) -> bool:
        """Whether its value is one number or text, which fits into a cell of a table."""
        return self.kind in (str, str | None, int, Count, float, Number)


def _fields(part: str, *, written: bool = True, **meanings: str) -> list[Column[PlayerOutcome]]:
    """A column for each named field of a part of `PlayerOutcome`, such as `scores`; None without that part."""

    def reader(name: str) -> Callable[[PlayerOutcome], Number]:
        return lambda player: None if (values := getattr(player, part)) is None else getattr(values, name)

    return [Column(name, Number, meaning, reader(name), written) for name, meaning in meanings.items()]


PLAYER_COLUMNS: tuple[Column[PlayerOutcome], ...] = (
    Column("player", str, "player", lambda p: str(p.player)),
    Column("owner", str | None, "whose rows it has", lambda p: p.owner),
    Column("conduct", str | None, "conduct", lambda p: p.conduct),
    Column("present", bool, "takes part in the end", lambda p: p.present),
    Column("moves", int, "moves", lambda p: p.moves),
    Column("regret", Number, "regret (nats)", lambda p: p.regret),
    Column("error", Number, "distance", lambda p: p.error),
    Column("floor", Number, "predicted distance", lambda p: p.floor),
    Column("error_ratio", Number, "measured ÷ predicted distance", lambda p: p.error_ratio, written=False),
    *(Column(m.name, Number, m.title, _measure(m.name)) for m in MEASURES),
    Column("own_classes", list[int], "classes in its private data", lambda p: p.own_classes),
    Column("own_class_names", list[str] | None, "classes in its private data", lambda p: p.own_class_names),
    Column("generates", list[int], "classes that it generates", lambda p: p.generates),
    Column(
        "classes",
        Number,
        "number of classes that it generates",
        lambda p: None if p.mixture is None else len(p.generates),
        written=False,
    ),
    Column("mixture", list[float] | None, "share of each class", lambda p: _listed(p.mixture)),
    Column(
        "predicted_mixture", list[float] | None, "predicted share of each class", lambda p: _listed(p.predicted_mixture)
    ),
    Column(
        "shares_by_class", dict[str, float] | None, "share of each class by name", lambda p: p.named_shares(p.mixture)
    ),
    Column(
        "predicted_by_class",
        dict[str, float] | None,
        "predicted share of each class by name",
        lambda p: p.named_shares(p.predicted_mixture),
    ),
    Column("total_variation", Number, "total variation", lambda p: p.total_variation),
    Column(
        "regret_estimate",
        dict[str, Number] | None,
        "what a clone gained by learning on (nats), a lower bound of the regret, ± standard error",
        lambda p: p.regret_estimate and asdict(p.regret_estimate),
    ),
    *_fields("scores", accuracy="accuracy", auc="AUC"),
    *_fields("scores", log_class="log-probability of the true class", log_density="log-density of test rows"),
    *_fields("scores", bits_per_byte="bits per byte of test texts", untouched="bits per byte before it learned"),
    Column(
        "quality",
        dict[str, Any] | None,
        "how close generated rows are to real ones",
        lambda p: p.quality and vars(p.quality),
    ),
    Column("frechet_own", Number, "Fréchet distance to real rows of own classes", _frechet("own"), written=False),
    Column("frechet_other", Number, "Fréchet distance to real rows of other classes", _frechet("other"), written=False),
    Column("frechet_all", Number, "Fréchet distance to real rows of all classes", _frechet("all"), written=False),
    *_fields("quality", two_sample="accuracy with which generated rows are told from real ones", written=False),
    *_fields("quality", distinct="different pairs of words among all in its texts", written=False),
    *_fields("quality", similarity="how alike two of its texts are on average", written=False),
    *_fields("variety", diversity="variance of what it generates ÷ that of real rows", written=False),
    Column(
        "distance_real",
        Number,
        "distance of what it generates from real rows",
        lambda p: p.variety and p.variety.distance,
        written=False,
    ),
    Column(
        "lost_classes", Number, "real classes that it has lost", lambda p: p.variety and p.variety.lost, written=False
    ),
    *_fields("variety", copied="share of passages copied from private texts"),
    *_fields("variety", unknown="share of texts of none of the kinds"),
    Column("verified", Number, "share of rows heard that its verifier let pass", lambda p: p.verified, written=False),
    Column("rejected", dict[str, int], "messages refused, by reason", lambda p: dict(p.rejected)),
    Column("staleness", Number, "staleness (moves)", lambda p: p.staleness),
    *_fields("privacy", epsilon="ε spent", delta="δ spent"),
    Column("exhausted", bool | None, "budget of privacy is exhausted", lambda p: p.privacy and p.privacy.exhausted),
)
"""The figures of a player, in the order of `players.json`."""


def _section(name: str, kind: Any, **meanings: str) -> Iterator[Column[Outcome]]:
    """The columns of a mapping that the outcome holds, by key."""

    def reader(key: str) -> Callable[[Outcome], Any]:
        return lambda outcome: (getattr(outcome, name) or {}).get(key)

    for key, meaning in meanings.items():
        yield Column(f"{name}.{key}", kind, meaning, reader(key))


def _over_players(name: str, meaning: str) -> Iterator[Column[Outcome]]:
    """The largest and the mean value of an attribute of players, over those that have it."""

    def read(combine: Callable[[list[float]], Any], outcome: Outcome) -> Number:
        values = [value for player in _examined(outcome) if (value := getattr(player, name)) is not None]
        return float(combine(values)) if values else None

    yield Column(f"{name}.max", Number, f"largest {meaning}", partial(read, max))
    yield Column(f"{name}.mean", Number, f"mean {meaning}", partial(read, np.mean))


def _gap_estimate(outcome: Outcome) -> tuple[Number, Number, Number]:
    """The largest estimate of a regret, its standard error, and the mean estimate."""
    estimates = [p.regret_estimate for p in _examined(outcome) if p.regret_estimate is not None]
    if not estimates:
        return None, None, None
    largest = max(estimates, key=lambda estimate: estimate.gain)
    return largest.gain, largest.error, float(np.mean([estimate.gain for estimate in estimates]))


RUN_COLUMNS: tuple[Column[Outcome], ...] = (
    Column("runner", str, "engine", lambda o: o.runner),
    Column("players", int, "players", lambda o: len(o.players)),
    Column("moves", int, "moves of all players", lambda o: total_moves(o.last.players)),
    Column("messages", int, "messages delivered", lambda o: o.last.messages),
    Column("bytes", int, "bytes delivered", lambda o: o.last.bytes),
    Column("seconds", float, "seconds", lambda o: round(o.last.seconds, 3)),
    Column("seed", int, "seed", lambda o: o.seed),
    Column("outcome", str, "outcome", lambda o: o.outcome),
    *_section("nash_gap", Number, max="largest regret (nats)", mean="mean regret (nats)"),
    *_section("equilibrium_error", Number, max="distance of the worst player", rms="distance to the equilibrium"),
    Column("predicted.spectral_radius", Number, "spectral radius", lambda o: o.prediction.spectral_radius),
    Column("predicted.rate", Number, "predicted slope", lambda o: o.prediction.rate),
    Column("predicted.noise_floor_rms", Number, "predicted distance", lambda o: o.prediction.noise_floor_rms),
    Column("measured.rate", Number, "measured slope", lambda o: o.rate),
    *_over_players("total_variation", "total variation"),
    *_over_players("accuracy", "accuracy"),
    *_over_players("auc", "AUC"),
    Column("nash_gap_estimate.max", Number, "largest estimate of a regret (nats)", lambda o: _gap_estimate(o)[0]),
    Column("nash_gap_estimate.error", Number, "standard error of that estimate", lambda o: _gap_estimate(o)[1]),
    Column("nash_gap_estimate.mean", Number, "mean estimate of a regret (nats)", lambda o: _gap_estimate(o)[2]),
    *_section("privacy", Count, budgets="players with a budget of privacy"),
    *_section("privacy", Number, epsilon_max="largest ε spent", delta_max="largest δ spent"),
    *_section("privacy", Count, exhausted="players whose budget is spent"),
    *_section("privacy", Count, exhausted_networks="networks whose budget is spent"),
    *_section("privacy", Number, predicted_cost_rms="predicted shift of the equilibrium by privacy (RMS)"),
    *_section("privacy", Number, measured_cost_rms="shift of the equilibrium by privacy (RMS)"),
    Column(
        "privacy.not_covered",
        list[str] | None,
        "what ε does not cover",
        lambda o: list(o.privacy_caveats) if o.privacy.get("budgets") else None,
    ),
    Column(
        "copied_rows",
        dict[str, Any] | None,
        "players whose private rows were copied, and those that were not checked",
        lambda o: o.copying and o.copying.as_json(),
    ),
    Column("class_names", list[str] | None, "names of the classes, by number", lambda o: [*o.class_names] or None),
    Column("changes", list[Any], "who came and went", lambda o: [change.figures() for change in o.changes]),
    Column(
        "aside", dict[str, str], "players set aside, and why", lambda o: {str(p): why for p, why in o.aside.items()}
    ),
    *_section("honest_error", Count, players="honest players"),
    *_section(
        "honest_error",
        Number,
        max="distance of the worst honest player",
        rms="distance of honest players",
        predicted_shift_rms="predicted shift of honest players (RMS)",
        predicted_rms="predicted distance of honest players",
    ),
)
"""The figures of a run, in the order of `summary.json`."""

OPTIONAL_COLUMNS = ("class_names", "copied_rows", "privacy.not_covered", "honest_error")
"""Keys and sections that a summary has only where they apply."""


def conclude(
    runner: str,
    seed: int,
    game: Game | FleetGame,
    monitor: Monitor,
    first: Observation,
    last: Observation,
    examiner: Examiner | None = None,
) -> Outcome:
    """The outcome of a run from its monitor, its first and last observations and its examiner."""
    phases = monitor.phases
    if monitor.last is None:
        raise ValueError("the monitor has seen no observation, expected at least one")
    errors, regrets, prediction = monitor.errors(), monitor.regrets(), monitor.replayed()
    measured_rows = max((len(rows) for rows in last.samples.values() if rows is not None), default=0)
    diagnosis = diagnose_run(game, monitor, prediction, examiner, measured_rows)
    copying = copying_of(game, last.samples, first.samples if first.time == 0 else {})
    if copying is not None:
        diagnosis = replace(diagnosis, signatures=(*copying.signatures, *diagnosis.signatures))
    # Summary and diagnosis tell the same two slopes, fitted to the same records. In prompt rounds the formula is exact.
    speed = next((comparison for comparison in diagnosis.comparisons if comparison.figure == "rate"), None)
    if speed is not None and not is_certain(prediction.schedule):
        prediction = replace(prediction, rate=speed.predicted)
    players = _players(monitor, last, regrets, errors, prediction.floors if isinstance(game, Game) else None)
    if isinstance(game, Game):
        examiner = examiner or Examiner(game)
        players = list(_with_measurements(players, game, monitor, last, examiner, seed))
    if phases is not None:
        errors, regrets = (None if values is None else values[phases.present[-1]] for values in (errors, regrets))
    rms = None if errors is None else float(np.sqrt((errors**2).mean()))
    return Outcome(
        runner=runner,
        seed=seed,
        outcome=diagnosis.outcome,
        nash_gap={"max": monitor.nash_gap(), "mean": None if regrets is None else float(regrets.mean())},
        equilibrium_error={"max": None if errors is None else float(errors.max()), "rms": rms},
        prediction=prediction,
        rate=None if speed is None else speed.measured,
        players=players,
        trace=monitor.trace,
        last=monitor.last,
        before=first.samples if first.time == 0 else {},
        after=last.samples,
        states=last.states,
        diagnosis=diagnosis,
        measurements=monitor.compared_measurements(),
        examiner=examiner,
        aside=last.aside,
        privacy=privacy_figures(game, last.players, changing=monitor.changing),
        honest_error=None if isinstance(game, FleetGame) else honest_error(game, monitor, prediction),
        changes=() if phases is None else tuple(_changes(monitor.trace.together, monitor.last.time, phases)),
        graph=None if isinstance(game, FleetGame) else (game if phases is None else phases.games[-1]).graph,
        privacy_caveats=privacy_caveats(game) if isinstance(game, Game) else (),
        copying=copying,
    )


def _players(
    monitor: Monitor, last: Observation, regrets: Array | None, errors: Array | None, floors: Array | None
) -> Sequence[PlayerOutcome]:
    """The outcomes of players as far as records tell them, each made on demand; the arrays are `[N]`."""

    def make(i: int) -> PlayerOutcome:
        view, present = last.players[i], monitor.phases is None or bool(monitor.phases.present[-1][i])
        passed, failed = view.received.get("passed", 0), view.received.get("failed", 0)
        return PlayerOutcome(
            player=monitor.players[i],
            moves=view.moves,
            regret=None if regrets is None or not present else float(regrets[i]),
            error=None if errors is None or not present else float(errors[i]),
            floor=None if floors is None or not present else float(floors[i]),
            figures={},
            mixture=None,
            predicted_mixture=None,
            own_classes=[],
            rejected=view.rejected,
            staleness=view.staleness,
            present=present,
            privacy=view.privacy,
            verified=passed / (passed + failed) if passed + failed else None,
        )

    return LazySequence(len(last.players), make)


def _with_measurements(
    players: Sequence[PlayerOutcome], game: Game, monitor: Monitor, last: Observation, examiner: Examiner, seed: int
) -> Iterator[PlayerOutcome]:
    """Completes the outcomes of players from their specs and the last measurement."""
    phases, class_names, rng = monitor.phases, _class_names(examiner), np.random.default_rng(seed)
    measurement = monitor.measurements[-1] if monitor.measurements else None
    if measurement is None or measurement.time != last.time:
        measurement = examine_present(examiner, last, phases)
    judge = examiner if phases is None else replace(examiner, game=phases.games[-1])
    for i, (name, player) in enumerate(zip(game.players, players, strict=True)):
        spec, scores = game.specs[name], measurement.scores[i]
        if scores is not None and monitor.measurements and (initial := monitor.measurements[0].scores[i]) is not None:
            scores = replace(scores, untouched=initial.untouched)  # only the first measurement has it
        yield replace(
            player,
            figures=measurement.figures[i],
            mixture=measurement.shares[i],
            predicted_mixture=judge.predicted_of(name) if player.present else None,
            own_classes=examiner.own_classes(name),
            regret_estimate=measurement.regrets[i],
            scores=scores,
            quality=judge.quality(name, last.samples.get(name), rng, measurement.shares[i]) if player.present else None,
            conduct=attack_name(spec.conduct),
            variety=measurement.varieties[i] if measurement.varieties else None,
            owner=None if spec.owner == str(name) else spec.owner,
            class_names=class_names,
            classes_present=examiner.classes_present(last.samples.get(name)),
        )


def _changes(trace: Sequence[Record], now: float, phases: Phases) -> Iterator[Change]:
    """The changes up to time `now`, each with the root mean square error over the last quarter of its phase."""
    ends = [*phases.starts[1:], np.inf]
    for k in range(1, phases.at(now) + 1):
        late = phases.starts[k] + (min(ends[k], now) - phases.starts[k]) * (1 - WINDOW)
        errors = [r.error_rms for r in trace if late <= r.time < ends[k]]  # at its very end the next phase is in force
        rms = float(np.sqrt(np.mean(np.array(errors) ** 2))) if errors and None not in errors else None
        yield phases.change(k, rms)
