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
from ...agents.evaluation import RegretEstimate, Scores
from ...agents.measures import MEASURES
from ...games import Batch, FleetGame, Game, Prediction
from ...games.phases import Change, Phases
from ...games.privacy import PrivacySpent
from ...games.theory.mixtures import total_variation
from ...topology.old_names import old_member, takes_old
from ..engines.observation import LazySequence, Observation, PlayerArrays, total_moves
from ..storage.paths import finite
from .costs import attack_name, honest_error, honesty_sentence, privacy_figures
from .diagnosis import Diagnosis, diagnose, judge_variety
from .examiner import Examiner, Measurement, Quality, References, Variety
from .monitor import WINDOW, Monitor, Record, examine_present

if TYPE_CHECKING:
    import networkx as nx

    from .pictures import Picture


CAN_GENERATE = 0.005
"""Share from which on a class counts as one that a player can generate."""


@dataclass(frozen=True, eq=False)
class PlayerOutcome:
    """One player at the end of a run; None where a figure does not apply.

    Arguments:
        player: its name.
        moves: moves made.
        regret: in nats, mean over the last quarter of the run.
        error: root mean square of μ − μ*, over the last quarter of the run and the statistics.
        floor: the predicted noise floor of `error`.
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

    def __repr__(self) -> str:
        figures = {"error": self.error, "regret": self.regret, "accuracy": self.accuracy}
        known = "".join(f", {name}={value:.3g}" for name, value in figures.items() if value is not None)
        return f"<PlayerOutcome {self.title}: {self.moves:,} moves{known}>"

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
        """Classes that make up at least 0.5 % of what it generates."""
        return [] if self.mixture is None else [int(c) for c in np.flatnonzero(self.mixture >= CAN_GENERATE)]


@takes_old(looks="measurements")
@dataclass(frozen=True, eq=False)
class Outcome:
    """What a run leaves.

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
            fared = honesty_sentence({p.player: p.conduct for p in self.players}, self.honest_error)
            if fared is not None:
                return f"{fared[0].upper()}{fared[1:]}."
        verdicts = {comparison.verdict for comparison in self.diagnosis.comparisons}
        theory = "; theory and measurement differ" if "disagrees" in verdicts else ""
        if verdicts == {"agrees"}:
            theory = ", as theory predicts" if self.outcome == "converged" else "; until then theory was right"
        ended = _ENDS.get(self.outcome, self.outcome)
        if self.outcome == "budget reached" and self.diagnosis.stationary:
            unknown = self.prediction.noise_floor_rms is None
            where = ", and nothing says whether they reached the equilibrium" if unknown else " above the noise floor"
            ended = f"the players stopped changing{where}"
        if self.outcome == "converged":
            ended = self._learned() or ended
        return f"{ended[0].upper()}{ended[1:]}{theory}."

    def _learned(self) -> str | None:
        """How many players learned all classes; None where not all of them should, or none had to learn one."""
        players = () if isinstance(self.players, LazySequence) else [p for p in self.players if p.present]
        if not players or any(p.mixture is None or p.predicted_mixture is None for p in players):
            return None
        goals = {frozenset(np.flatnonzero(np.asarray(p.predicted_mixture) >= CAN_GENERATE)) for p in players}
        goal = goals.pop()
        if goals or all(goal <= {*p.own_classes} for p in players):
            return None
        count = sum(goal <= {*p.generates} for p in players)
        who = f"all {len(players)}" if count == len(players) else f"{count} of {len(players)}"
        return f"{who} players learned all {len(goal)} classes"

    def figures(self) -> dict[str, Any]:
        """The figures of `RUN_COLUMNS` by name, without those of `honest_error` if all players are honest.

        `class_names` are there only where classes have names.
        """
        columns = [c for c in RUN_COLUMNS if self.honest_error is not None or not c.name.startswith("honest_error.")]
        found = {column.name: column.read(self) for column in columns}
        if found["class_names"] is None:
            del found["class_names"]
        return found

    def frame(self) -> Any:
        """A pandas frame with a row a player, the columns of `players.json`; those without any value come last."""
        import pandas as pd

        found = pd.DataFrame(player_rows(self.players))
        return found[sorted(found, key=lambda name: bool(found[name].isna().all()))]

    def summary(self) -> dict[str, Any]:
        """The same for JSON, a dictionary for each section; null where a figure does not apply or is not finite."""
        found: dict[str, Any] = {}
        for name, value in self.figures().items():
            section, dot, key = name.rpartition(".")
            (found.setdefault(section, {}) if dot else found)[key] = value
        cleaned: dict[str, Any] = finite(found)
        return cleaned

    def draw_convergence(self) -> "Picture | None":
        """Error and regret over moves per player, beside their predictions; None without closed form."""
        from .pictures import Curves, draw_curves  # matplotlib is slow to import

        return draw_curves(Curves.of(self.trace, self.prediction, self.changes))

    def __str__(self) -> str:
        """What happened in a sentence, and the main figures, a line each."""
        known = _main_figures(self.figures())
        wide = max(map(len, known), default=0)
        return "\n".join([self.headline, *(f"{meaning:{wide}}  {text}" for meaning, text in known.items())])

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

    known = _main_figures(figures)
    html = f"<p><b>{escape(headline)}</b></p>{pd.DataFrame({'': known.values()}, index=list(known)).to_html()}"
    if picture is not None:
        url = base64.b64encode(picture._repr_png_()).decode()
        html += f'<img alt="Error and regret over moves per player" src="data:image/png;base64,{url}">'
    return html


def _main_figures(figures: Mapping[str, Any]) -> dict[str, str]:
    """The main figures of a run that are known, by what they mean."""
    known = {c.meaning: figures[c.name] for c in RUN_COLUMNS if c.name in _MAIN and figures.get(c.name) is not None}
    return {name: f"{value:.4g}" if isinstance(value, float) else f"{value:,}" for name, value in known.items()}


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
    found = (column for spec in specs for column in spec.columns if column.variable == examiner.label)
    words = () if (column := next(found, None)) is None else column.words
    if words == tuple(map(str, range(len(words)))):
        return ()
    return words if len(words) != 1 else (*words, f"not {words[0]}")  # a single category is one of two


def player_rows(players: Sequence[PlayerOutcome]) -> list[dict[str, Any]]:
    """The figures of players as `players.json` holds them; names of owners and classes only if there are any."""
    columns = [column for column in PLAYER_COLUMNS if column.written]
    rows = [{column.name: column.read(player) for column in columns} for player in players]
    for name in _NAMES:
        if all(row[name] is None for row in rows):
            for row in rows:
                del row[name]
    return rows


_NAMES = ("owner", "own_class_names", "shares_by_class", "predicted_by_class")
"""Figures of players that say in words what others say in numbers."""


def _listed(shares: NDArray[np.float64] | None) -> list[float] | None:
    return None if shares is None else shares.tolist()


def _frechet(classes: str) -> Callable[[PlayerOutcome], Number]:
    return lambda p: None if p.quality is None else p.quality.frechet.get(classes)


def _answer(name: str, player: PlayerOutcome) -> Number:
    return player.figures.get(name)


def _gain(player: PlayerOutcome) -> Number:
    return None if player.regret_estimate is None else player.regret_estimate.gain


def _known(outcome: Outcome, read: Callable[[PlayerOutcome], Number]) -> list[float]:
    """A figure of the players that have it; a game of arrays has no players to ask."""
    players = () if isinstance(outcome.players, LazySequence) else outcome.players
    return [value for value in map(read, players) if value is not None]


def _largest_estimate(outcome: Outcome) -> tuple[Number, Number]:
    """The largest estimate of a regret and its standard error."""
    players = () if isinstance(outcome.players, LazySequence) else outcome.players
    estimates = [(p.regret_estimate.gain, p.regret_estimate.error) for p in players if p.regret_estimate is not None]
    return max(estimates, key=lambda estimate: estimate[0], default=(None, None))


def _mean(values: Sequence[float]) -> Number:
    return float(np.mean(values)) if values else None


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
    *(Column(m.name, Number, m.title, partial(_answer, m.name)) for m in MEASURES),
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
    Column("accuracy", Number, "accuracy", lambda p: p.accuracy),
    Column("auc", Number, "AUC", lambda p: p.auc),
    Column("log_class", Number, "log-probability of the true class", lambda p: p.scores and p.scores.log_class),
    Column("log_density", Number, "log-density of test rows", lambda p: p.scores and p.scores.log_density),
    Column("bits_per_byte", Number, "bits per byte of test texts", lambda p: p.scores and p.scores.bits_per_byte),
    Column("untouched", Number, "bits per byte before it learned", lambda p: p.scores and p.scores.untouched),
    Column(
        "quality",
        dict[str, Any] | None,
        "how close generated rows are to real ones",
        lambda p: p.quality and vars(p.quality),
    ),
    Column("frechet_own", Number, "Fréchet distance to real rows of own classes", _frechet("own"), written=False),
    Column("frechet_other", Number, "Fréchet distance to real rows of other classes", _frechet("other"), written=False),
    Column("frechet_all", Number, "Fréchet distance to real rows of all classes", _frechet("all"), written=False),
    Column(
        "two_sample",
        Number,
        "accuracy with which generated rows are told from real ones",
        lambda p: p.quality and p.quality.two_sample,
        written=False,
    ),
    Column(
        "distinct",
        Number,
        "different pairs of words among all in its texts",
        lambda p: p.quality and p.quality.distinct,
        written=False,
    ),
    Column(
        "similarity",
        Number,
        "how alike two of its texts are on average",
        lambda p: p.quality and p.quality.similarity,
        written=False,
    ),
    Column(
        "diversity",
        Number,
        "variance of what it generates ÷ that of real rows",
        lambda p: p.variety and p.variety.diversity,
        written=False,
    ),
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
    Column("copied", Number, "share of passages copied from private texts", lambda p: p.variety and p.variety.copied),
    Column("unknown", Number, "share of texts of none of the kinds", lambda p: p.variety and p.variety.unknown),
    Column("verified", Number, "share of rows heard that its verifier let pass", lambda p: p.verified, written=False),
    Column("rejected", dict[str, int], "messages refused, by reason", lambda p: dict(p.rejected)),
    Column("staleness", Number, "staleness (moves)", lambda p: p.staleness),
    Column("epsilon", Number, "ε spent", lambda p: p.privacy and p.privacy.epsilon),
    Column("delta", Number, "δ spent", lambda p: p.privacy and p.privacy.delta),
    Column("exhausted", bool | None, "budget of privacy is exhausted", lambda p: p.privacy and p.privacy.exhausted),
)
"""The figures of a player, in the order of `players.json`."""


def _section(name: str, kind: Any, **meanings: str) -> Iterator[Column[Outcome]]:
    """The columns of a mapping that the outcome holds, by key."""

    def reader(key: str) -> Callable[[Outcome], Any]:
        return lambda outcome: (getattr(outcome, name) or {}).get(key)

    for key, meaning in meanings.items():
        yield Column(f"{name}.{key}", kind, meaning, reader(key))


def _over_players(name: str, meaning: str, read: Callable[[PlayerOutcome], Number]) -> Iterator[Column[Outcome]]:
    """The largest and the mean value of a figure, over the players that have it."""
    yield Column(f"{name}.max", Number, f"largest {meaning}", lambda o: max(_known(o, read), default=None))
    yield Column(f"{name}.mean", Number, f"mean {meaning}", lambda o: _mean(_known(o, read)))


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
    *_over_players("total_variation", "total variation", lambda p: p.total_variation),
    *_over_players("accuracy", "accuracy", lambda p: p.accuracy),
    *_over_players("auc", "AUC", lambda p: p.auc),
    Column("nash_gap_estimate.max", Number, "largest estimate of a regret (nats)", lambda o: _largest_estimate(o)[0]),
    Column("nash_gap_estimate.error", Number, "standard error of that estimate", lambda o: _largest_estimate(o)[1]),
    Column("nash_gap_estimate.mean", Number, "mean estimate of a regret (nats)", lambda o: _mean(_known(o, _gain))),
    *_section("privacy", Count, budgets="players with a budget of privacy"),
    *_section("privacy", Number, epsilon_max="largest ε spent", delta_max="largest δ spent"),
    *_section("privacy", Count, exhausted="players whose budget is spent"),
    *_section("privacy", Count, exhausted_networks="networks whose budget is spent"),
    *_section("privacy", Number, predicted_cost_rms="predicted shift of the equilibrium by privacy (RMS)"),
    *_section("privacy", Number, measured_cost_rms="shift of the equilibrium by privacy (RMS)"),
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
    errors, regrets = (
        found if found is None or phases is None else found[phases.present[-1]]
        for found in (monitor.errors(), monitor.regrets())
    )
    rms = None if errors is None else float(np.sqrt((errors**2).mean()))
    prediction = monitor.replayed()
    diagnosis = _diagnosis(game, monitor, prediction)
    if isinstance(game, FleetGame):
        players: Sequence[PlayerOutcome] = _array_players(monitor, last)
    else:
        examiner = examiner or Examiner(game)
        players = _players(game, monitor, last, examiner, prediction, np.random.default_rng(seed))
    return Outcome(
        runner=runner,
        seed=seed,
        outcome=diagnosis.outcome,
        nash_gap={"max": monitor.nash_gap(), "mean": None if regrets is None else float(regrets.mean())},
        equilibrium_error={"max": None if errors is None else float(errors.max()), "rms": rms},
        prediction=prediction,
        rate=monitor.rate(),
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
        changes=() if phases is None else changes_of(monitor.trace.together, monitor.last.time, phases),
        graph=None if isinstance(game, FleetGame) else (game if phases is None else phases.games[-1]).graph,
    )


def _diagnosis(game: Game | FleetGame, monitor: Monitor, prediction: Prediction) -> Diagnosis:
    """How the run ended; where players came or went, how its last phase did."""
    if isinstance(game, FleetGame):
        return diagnose(game, monitor.trace, prediction)
    if (phases := monitor.phases) is not None:
        trace, begun = final_phase(monitor.trace, phases)
        return diagnose(phases.games[-1], trace, _of_last_phase(prediction, monitor, phases), before=begun)
    found = diagnose(game, monitor.trace, prediction, senders=monitor.senders(prediction.replay))
    evidence = monitor.evidence
    if evidence is not monitor.trace and found.outcome != "stalled":  # measurements are too few to show a stall
        found = diagnose(game, evidence, monitor.prediction, measured=True)
    seen = ([v.diversity for v in measurement.varieties if v is not None] for measurement in monitor.measurements)
    return judge_variety(found, game, [float(np.mean(known)) for known in seen if known])


def _players(
    game: Game,
    monitor: Monitor,
    last: Observation,
    examiner: Examiner,
    prediction: Prediction,
    rng: np.random.Generator,
) -> list[PlayerOutcome]:
    errors, regrets, floors = monitor.errors(), monitor.regrets(), prediction.floors
    phases = monitor.phases
    measurement = monitor.measurements[-1] if monitor.measurements else None
    names = _class_names(examiner)
    if measurement is None or measurement.time != last.time:
        measurement = examiner.examine(last) if phases is None else examine_present(examiner, last, phases)
    judge = examiner if phases is None else replace(examiner, game=phases.games[-1])
    players = []
    for i, (name, view) in enumerate(zip(game.players, last.players, strict=True)):
        here = phases is None or bool(phases.present[-1][i])
        scores = measurement.scores[i]
        if scores is not None and monitor.measurements and (initial := monitor.measurements[0].scores[i]) is not None:
            scores = replace(scores, untouched=initial.untouched)  # only the first measurement has it
        passed, failed = view.received.get("passed", 0), view.received.get("failed", 0)
        players.append(
            PlayerOutcome(
                player=name,
                moves=view.moves,
                regret=None if regrets is None or not here else float(regrets[i]),
                error=None if errors is None or not here else float(errors[i]),
                floor=None if floors is None or not here else float(floors[i]),
                figures=measurement.figures[i],
                mixture=measurement.shares[i],
                predicted_mixture=judge.predicted_of(name) if here else None,
                own_classes=examiner.own_classes(name),
                rejected=view.rejected,
                staleness=view.staleness,
                regret_estimate=measurement.regrets[i],
                scores=scores,
                quality=judge.quality(name, last.samples.get(name), rng, measurement.shares[i]) if here else None,
                present=here,
                privacy=view.privacy,
                conduct=attack_name(game.specs[name].conduct),
                variety=measurement.varieties[i] if measurement.varieties else None,
                verified=passed / (passed + failed) if passed + failed else None,
                owner=None if game.specs[name].owner == str(name) else game.specs[name].owner,
                class_names=names,
            )
        )
    return players


def _array_players(monitor: Monitor, last: Observation) -> LazySequence[PlayerOutcome]:
    errors, regrets = monitor.errors(), monitor.regrets()

    def make(i: int) -> PlayerOutcome:
        view = last.players[i]
        return PlayerOutcome(
            player=monitor.players[i],
            moves=view.moves,
            regret=None if regrets is None else float(regrets[i]),
            error=None if errors is None else float(errors[i]),
            floor=None,
            figures={},
            mixture=None,
            predicted_mixture=None,
            own_classes=[],
            rejected=view.rejected,
            staleness=view.staleness,
        )

    return LazySequence(len(last.players), make)


def final_phase(trace: Sequence[Record], phases: Phases) -> tuple[Sequence[Record], float]:
    """The records of the last phase as those of a run of its own, and how long play had gone on before it.

    They hold those present alone, and time, moves and messages are counted from the first of them.

    Returns:
        Records in a game of those present, `phases.games[-1]`, and the time of the first of them.
    """
    late = [k for k, record in enumerate(trace) if record.time >= phases.starts[-1]]
    if not late:
        return [], 0.0
    here, first = phases.present[-1], trace[late[0]]
    return LazySequence(len(late), lambda k: _counted_from(trace[late[k]], first, here)), first.time


def _of_last_phase(prediction: Prediction, monitor: Monitor, phases: Phases) -> Prediction:
    """The prediction for those present in the end, from when the last of them came or went."""
    found, here = phases.prediction(len(phases) - 1), phases.present[-1]
    if prediction.replay is None or prediction.floors is None:
        return found
    late = np.flatnonzero([record.time >= phases.starts[-1] for record in monitor.trace.together])
    known = {name: getattr(prediction, name) for name in ("noise_floor_rms", "rate")}
    mode = None if found.mode is None or prediction.mode is None else replace(found.mode, noise=prediction.mode.noise)
    return replace(found, floors=prediction.floors[here], mode=mode, replay=prediction.replay.part(late, here), **known)


def changes_of(trace: Sequence[Record], now: float, phases: Phases) -> tuple[Change, ...]:
    """The changes up to `now`, in moves per player, each with the error that was measured before the next one."""
    ends = [*phases.starts[1:], np.inf]
    come = range(1, phases.at(now) + 1)
    return tuple(phases.change(k, _late_error(trace, phases.starts[k], ends[k], now)) for k in come)


def _late_error(trace: Sequence[Record], start: float, end: float, now: float) -> float | None:
    """Root mean square error over the last quarter of a phase; at its very end the next one is in force."""
    late = start + (min(end, now) - start) * (1 - WINDOW)
    errors = [r.error_rms for r in trace if late <= r.time < end]
    known = [e for e in errors if e is not None]
    return float(np.sqrt(np.mean(np.square(known)))) if known and len(known) == len(errors) else None


def _counted_from(record: Record, first: Record, here: NDArray[np.bool_]) -> Record:
    """The record of the players `here` alone, with time and counts that begin at record `first`."""
    now, begun = (PlayerArrays.of(r.players, here) for r in (record, first))
    return replace(
        record,
        time=record.time - first.time,
        seconds=record.seconds - first.seconds,
        messages=record.messages - first.messages,
        bytes=record.bytes - first.bytes,
        undelivered=record.undelivered - first.undelivered,
        players=PlayerArrays(
            (now.moves - begun.moves)[here],
            None if now.mean is None else now.mean[here],
            {name: (counts - begun.received.get(name, 0))[here] for name, counts in now.received.items()},
            now.staleness[here],
            (now.rejected - begun.rejected)[here],
        ),
        regrets=None if record.regrets is None else record.regrets[here],
        errors=None if record.errors is None else record.errors[here],
        present=None,
    )
