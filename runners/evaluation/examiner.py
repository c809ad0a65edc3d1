"""What players generate, held against real rows: class shares, variety, distances, and the columns of tables."""

from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from importlib.util import find_spec
from typing import Any, Protocol, final

import numpy as np
from numpy.typing import NDArray

from ...agents.guard import energy_test, features
from ...agents.models.text_judge import distinct_ngrams, self_similarity
from ...agents.regret import RegretEstimate
from ...agents.scores import Scores, bits_together
from ...games import Batch, FleetGame, Game, GameError, Space
from ...games.data.columns import Column
from ...games.data.texts import decode_texts
from ...games.data.words import Alphabet
from ...games.game import lacks_fixed_equilibrium
from ...games.player_spec import class_histogram, class_shares_among, label_of
from ...games.space import is_text
from ...games.theory.mixtures import predicted_mixtures, private_mixtures, total_variation
from ...topology import UnanchoredError
from ...topology.old_names import compatible
from ..engines.observation import Observation
from .class_presence import ClassPresence


@dataclass(frozen=True, slots=True)
class Variety:
    """How generated rows compare with the private rows of all players together.

    Arguments:
        diversity: their variance ÷ that of real rows, summed over features in units of the real spread: 1 where they
            are as varied, 0 where all are the same.
        distance: energy coefficient to real rows, from 0 (alike) to 1.
        lost: real classes that make less than a tenth of their real share; None where there are no classes. Errors of
            an evaluation classifier can hide a lost class.
        distinct: of texts, different pairs of words over all pairs of words: 1 where none comes twice.
        copied: of texts, share of passages of six words that a private text holds too.
        unknown: of texts, share that the judge takes for none of the kinds.
    """

    diversity: float
    distance: float
    lost: int | None
    distinct: float | None = None
    copied: float | None = None
    unknown: float | None = None


@compatible
@dataclass(frozen=True, eq=False)
class Measurement:
    """All players at one measurement, in the order of the graph; None where a figure does not apply.

    Arguments:
        time: moves per player.
        seconds: since the first publication.
        players: their names.
        shares: class shares of what each generates, `[k]`.
        total_variations: of the shares to the predicted ones.
        regrets: estimates of lower bounds.
        figures: each player's figures by name, see `agents.measures`.
        scores: how each does on test rows.
        distance_to_expected: total variations of the shares to those expected from the messages heard until then;
            known once the run has ended.
        varieties: what is left of the variety of real rows; nothing of more than 200 players.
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

    def figure(self, name: str) -> tuple[float | None, ...]:
        """One figure of all players, by its name in `agents.measures`."""
        return tuple(figures.get(name) for figures in self.figures)

    @property
    def held_out(self) -> tuple[float | None, ...]:
        """Mean log-density of each private holdout, in nats a row."""
        return self.figure("held_out")

    @property
    def bits_per_byte(self) -> float | None:
        """Mean over players of the bits per byte of test texts; None without any."""
        bits = [s.bits_per_byte for s in self.scores if s is not None and s.bits_per_byte is not None]
        return sum(bits) / len(bits) if bits else None

    @property
    def bits_together(self) -> float | None:
        """The same of all players together, who average their predictions; None of a run that was read back."""
        return bits_together([s.by_byte for s in self.scores if s is not None and s.by_byte is not None])

    @property
    def accuracies(self) -> tuple[float | None, ...]:
        """Share of test rows whose class each player tells."""
        return tuple(None if s is None else s.accuracy for s in self.scores)


@dataclass(frozen=True)
class Quality:
    """How close generated rows are to real ones, as the judge sees them.

    Arguments:
        frechet: squared Fréchet distance in the judge's features to the real rows of the classes that the player owns
            (`own`), of those that it does not (`other`), and to all (`all`).
        two_sample: accuracy with which a classifier tells generated rows from real ones of the predicted class shares:
            0.5 if it cannot.
        p_value: of that accuracy, were the two alike.
        distinct: of texts, different pairs of words over all pairs of words: 1 where none comes twice.
        similarity: of texts, how alike two of them are on average, from 0 to 1.
        share_errors: of texts, standard errors of the class shares, `[k]`, the judge's mistakes included.
    """

    frechet: Mapping[str, float]
    two_sample: float | None
    p_value: float | None
    distinct: float | None = None
    similarity: float | None = None
    share_errors: list[float] | None = None


class Labeller(Protocol):
    """Classifies generated rows."""

    @property
    def carrier(self) -> str | None:
        """The variable by which it tells them; None if whatever travels along an edge tells as much."""
        ...

    def shares(self, batch: Batch) -> NDArray[np.float64] | None:
        """The share of each class, `[k]`; None where the rows hold nothing that tells it."""
        ...

    def classes(self, batch: Batch) -> NDArray[Any] | None:
        """The class of each row, `[n]`; None where the rows hold nothing that tells it."""
        ...


@dataclass(frozen=True, eq=False)
class References:
    """Real rows for evaluation, and the judge that labels generated ones.

    Arguments:
        judge: tells classes and features, as `agents.models.neural.Judge` for images and `TextJudge` for texts.
        variable: the one it looks at.
        features: of real rows, `[n, d]`.
        labels: their classes, `[n]`.
        names: of the classes; empty where they are numbers.
    """

    judge: Any
    variable: str
    features: NDArray[np.float32]
    labels: NDArray[np.int64]
    names: tuple[str, ...] = ()

    @property
    def carrier(self) -> str | None:
        """The variable that the judge looks at."""
        return self.variable

    def shares(self, batch: Batch) -> NDArray[np.float64] | None:
        """Class shares of what the judge looks at, `[k]`; None without it, and where it is of no class."""
        shares = np.asarray(self.judge.shares(batch[self.variable])) if self.variable in batch.space else None
        return shares if shares is not None and shares.any() else None

    def classes(self, batch: Batch) -> NDArray[Any] | None:
        """The class of each row, `[n]`; None without what the judge looks at."""
        return np.asarray(self.judge.classes(batch[self.variable])) if self.variable in batch.space else None

    def view(self, batch: Batch) -> NDArray[Any] | None:
        """The judge's features of each row, `[n, d]`; None without what the judge looks at."""
        return np.asarray(self.judge.features(batch[self.variable])) if self.variable in batch.space else None

    @cached_property
    def _presence(self) -> ClassPresence:
        return ClassPresence(self.features, self.labels)


_MOST_COMPARED = 200
"""Players whose variety is compared with that of real rows."""


@compatible
@final
@dataclass(frozen=True, eq=False)
class Examiner:
    """Examines what players generate. Without references it goes by the label that players generate themselves.

    Players may have different variables: of those without the label, or the image that a judge looks at, nothing is
    known.

    Arguments:
        references: what tells the classes: real rows and a judge, or `LanguageIdentifier`, for words.
        label: the variable that holds the class; by default the only categorical one of each player, if they all agree.
        alphabets: variable → the letters of its words, to show them as text.
    """

    game: Game
    references: Labeller | None = None
    label: str | None = None
    alphabets: Mapping[str, Alphabet] = field(default_factory=dict)

    def __post_init__(self) -> None:
        spaces = [self.game.space(player) for player in self.game.players]
        if self.label is None:
            labels = set(map(label_of, spaces)) - {None}
            object.__setattr__(self, "label", labels.pop() if len(labels) == 1 else None)
        elif not any(self.label in space for space in spaces):
            object.__setattr__(self, "label", None)

    @cached_property
    def predicted(self) -> NDArray[np.float64] | None:
        """Predicted class shares of every player's equilibrium, `[N, k]`; None without classes or real data.

        NaN for players without a prediction: see `games.theory.predicted_mixtures`.
        """
        if lacks_fixed_equilibrium(self.game):
            return None
        if self.label is None and self.references is None:  # nothing tells the class of what travels
            return None
        if self.label is None and any(self.game.specs[p].class_shares is None for p in self.game.players):
            return None
        carrier = None if self.references is None else self.references.carrier
        try:
            return predicted_mixtures(self.game, self.label, carrier=carrier)
        except (UnanchoredError, GameError):  # no real data somewhere, or rows of unknown class
            return None

    @cached_property
    def private(self) -> NDArray[np.float64] | None:
        """Class shares of every player's private rows, `[N, k]`; None where `predicted` lacks a player."""
        if self.predicted is None or np.isnan(self.predicted).any():
            return None
        carrier = None if self.references is None else self.references.carrier
        try:
            return private_mixtures(self.game, self.label, carrier=carrier)
        except GameError:  # joint tables: rows may lack the class
            return None

    @cached_property
    def real(self) -> "RealRows | None":
        """Private rows of all players, with which their variety is compared; None of more than 200 players.

        With a judge these are real rows of the whole data set, compared by its features.
        """
        if len(self.game.players) > _MOST_COMPARED:
            return None
        references, specs = self.references, [self.game.specs[p] for p in self.game.players]
        if isinstance(references, References):
            chosen = np.random.default_rng(0).permutation(len(references.labels))[:_ROWS]
            owned = [spec.class_shares for spec in specs if spec.class_shares is not None]
            classes = np.mean(owned, axis=0) if owned else np.bincount(references.labels) / len(references.labels)
            return RealRows(references.features[chosen], references.view, classes)
        if self.label is None:
            return RealRows.of(self.game, None)
        parts = [part for spec in specs for part in spec.parts if self.label in part.space]
        return RealRows.of(self.game, class_shares_among(parts, self.label) if parts else None)

    def predicted_of(self, player: Hashable) -> NDArray[np.float64] | None:
        """Predicted class shares of one player, `[k]`; None where nothing is predicted."""
        shares = None if self.predicted is None else self.predicted[list(self.game.players).index(player)]
        return None if shares is None or np.isnan(shares).any() else shares

    def own_classes(self, player: Hashable) -> list[int]:
        """The classes in a player's private rows."""
        spec = self.game.specs[player]
        if spec.class_shares is not None:
            return [int(c) for c in np.flatnonzero(spec.class_shares)]
        if spec.summary is not None and spec.summary.class_shares is not None and spec.summary.label == self.label:
            return [int(c) for c in np.flatnonzero(spec.summary.class_shares)]
        labels = [rows[self.label] for rows in spec.parts if self.label is not None and self.label in rows.space]
        return [int(c) for c in np.unique(np.concatenate(labels))] if labels else []

    def shares(self, batch: Batch | None) -> NDArray[np.float64] | None:
        """Class shares of generated rows, `[k]`: by the judge, else by their label."""
        if not batch:
            return None
        if self.references is not None:
            return self.references.shares(batch)
        return class_histogram(batch, self.label) if self.label is not None and self.label in batch.space else None

    def classes(self, batch: Batch) -> NDArray[Any] | None:
        """The class of each generated row, `[n]`: by the judge, else its label; None where nothing tells it."""
        if self.references is not None:
            return self.references.classes(batch)
        return batch[self.label] if self.label is not None and self.label in batch.space else None

    def classes_present(self, batch: Batch | None) -> list[int] | None:
        """The classes among generated rows that errors of the evaluation classifier do not explain.

        See `ClassPresence` for the test. None where it does not apply: rows are classified by their own label or by a
        `Labeller` without features, such as `LanguageIdentifier`, or they lack the variable that is classified.
        """
        references = self.references
        if not batch or not isinstance(references, References) or not len(references.labels):
            return None
        features = references.view(batch)
        return None if features is None else references._presence.present(features)

    def examine(self, observed: Observation) -> Measurement:
        """The measurement of a close observation."""
        players = tuple(self.game.players)
        samples = [observed.samples.get(p) for p in players]
        shares = tuple(map(self.shares, samples))
        distances = [
            None if measured is None or predicted is None else total_variation(measured, predicted)
            for measured, predicted in zip(shares, map(self.predicted_of, players), strict=True)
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
            varieties=tuple(map(self._variety, samples, shares)),
        )

    @cached_property
    def private_texts(self) -> "PrivateTexts | None":
        """Passages of private texts; None if no player has texts."""
        return PrivateTexts.of(self.game)

    def _variety(self, batch: Batch | None, shares: NDArray[np.float64] | None) -> Variety | None:
        """What is left of the variety of real rows, and of texts how many are copied, repeated, or of no known kind."""
        variety = None if self.real is None else self.real.compare(batch, shares)
        text = None if batch is None else next((v.name for v in batch.space if is_text(v)), None)
        if variety is None or batch is None or text is None:
            return variety
        texts, references = decode_texts(batch[text]), self.references
        judge = references.judge if isinstance(references, References) and references.variable == text else None
        return replace(
            variety,
            distinct=distinct_ngrams(texts),
            copied=None if self.private_texts is None else self.private_texts.copied(texts),
            unknown=None if judge is None else float(1 - judge.known(batch[text]).mean()),
        )

    def quality(
        self,
        player: Hashable,
        batch: Batch | None,
        rng: np.random.Generator,
        shares: NDArray[np.float64] | None = None,
    ) -> Quality | None:
        """How close a player's generated rows are to real ones; None without references or rows, or without torch.

        Distances that fewer rows than features would have to give are left out. Errors of class shares are told where
        the `shares` are given.
        """
        real = self.references
        if not isinstance(real, References) or not batch or real.variable not in batch.space:
            return None
        if find_spec("torchmetrics") is None:  # texts have a judge without it
            return None
        from ...agents.models.neural.judge import frechet_distance, two_sample_test

        generated = real.judge.features(batch[real.variable])
        own = np.isin(real.labels, self.own_classes(player))
        parts = {"own": own, "other": ~own, "all": np.ones_like(own)}
        enough = real.features.shape[1] + 1  # fewer rows have no covariance of full rank
        shown = {name: rows for name, rows in parts.items() if min(rows.sum(), len(generated)) >= enough}
        frechet = {name: frechet_distance(real.features[rows], generated) for name, rows in shown.items()}
        test = None
        if len(generated) >= enough and (predicted := self.predicted_of(player)) is not None:
            # As many real rows, with the predicted class shares, drawn without repetition.
            counts = rng.multinomial(len(generated), predicted)
            draws = [(np.flatnonzero(real.labels == c), count) for c, count in enumerate(counts)]
            if all(count <= len(rows) for rows, count in draws):
                chosen = np.concatenate([rng.choice(rows, count, replace=False) for rows, count in draws])
                test = two_sample_test(real.features[chosen], generated, rng)
        quality = Quality(frechet, None, None) if test is None else Quality(frechet, test.accuracy, test.p_value)
        if not is_text(batch.space[real.variable]):
            return quality
        texts = decode_texts(batch[real.variable])
        errors = None if shares is None else real.judge.share_errors(shares, len(batch)).tolist()
        return replace(quality, distinct=distinct_ngrams(texts), similarity=self_similarity(texts), share_errors=errors)


# --- variety: generated rows beside all private ones ------------------------------------------------------------------

_ROWS = 300
"""Real rows, and generated ones, that are compared."""

_MOST_FEATURES = 5000
"""Numbers of a row up to which rows are compared as they are."""

_LOST = 0.1
"""Share of its real frequency below which a class counts as lost."""


@final
class RealRows:
    """Private rows of all players, which only the laboratory sees together.

    Arguments:
        rows: the rows, as vectors `[n, d]`.
        view: makes such vectors of a generated batch, None where it lacks a variable.
        classes: real share of each class, `[k]`; None where nothing tells it.
    """

    def __init__(
        self, rows: NDArray[Any], view: Callable[[Batch], NDArray[Any] | None], classes: NDArray[np.float64] | None
    ) -> None:
        self._scale = rows.std(axis=0)
        self._scale[self._scale == 0] = 1.0
        self._rows, self._view, self._classes = rows / self._scale, view, classes

    @staticmethod
    def of(game: Game, classes: NDArray[np.float64] | None) -> "RealRows | None":
        """Those of the variables that all private rows have; None without any, or if rows are too long to compare."""
        parts = [part for player in game.players for part in game.specs[player].parts]
        space = parts[0].space if parts else None
        for part in parts[1:]:
            space = None if space is None else space.intersection(part.space)
        if space is None or sum(v.size * (v.categories or 1) for v in space) > _MOST_FEATURES:
            return None
        rng = np.random.default_rng(0)
        sizes = np.array([len(part) for part in parts])
        drawn = [  # every row counts alike
            part.restrict(space).select(rng.integers(len(part), size=count))
            for part, count in zip(parts, rng.multinomial(_ROWS, sizes / sizes.sum()), strict=True)
        ]
        return RealRows(features(Batch.concatenate(drawn), space), partial(_features_over, space), classes)

    def compare(self, batch: Batch | None, shares: NDArray[np.float64] | None) -> Variety | None:
        """What is left of the variety; None without at least two rows over the variables that are compared.

        Arguments:
            batch: what a player generated.
            shares: its class shares, `[k]`.
        """
        generated = None if batch is None or len(batch) < 2 else self._view(batch.select(slice(_ROWS)))
        if generated is None:
            return None
        generated = generated / self._scale
        real, varied = self._rows.var(axis=0).sum(), generated.var(axis=0).sum()
        lost = None
        if shares is not None and self._classes is not None and len(shares) == len(self._classes):
            lost = int(((self._classes > 0) & (shares < _LOST * self._classes)).sum())
        return Variety(float(varied / real) if real else 1.0, energy_test(self._rows, generated).coefficient, lost)


def _features_over(space: Space, batch: Batch) -> NDArray[Any] | None:
    return features(batch, space) if all(name in batch.space for name in space.names) else None


_PASSAGE = 6
"""Words of a passage."""


@final
class PrivateTexts:
    """The passages in the private texts of all players, which only the laboratory sees together.

    >>> from nashgossip.games.data.texts import encode_texts
    >>> PrivateTexts([encode_texts(["one two three four five six"], 40)]).copied(["zero one two three four five six"])
    0.5
    """

    def __init__(self, texts: Sequence[NDArray[Any]]) -> None:
        self._passages = {passage for rows in texts for passage in _passages(decode_texts(rows))}

    @staticmethod
    def of(game: Game) -> "PrivateTexts | None":
        """Those of a game; None if no player has texts."""
        parts = [part for player in game.players for part in game.specs[player].parts]
        texts = [part[v.name] for part in parts for v in part.space if is_text(v)]
        return PrivateTexts(texts) if texts else None

    def copied(self, texts: Sequence[str]) -> float | None:
        """The share of passages that are among them; None of texts that are shorter than a passage."""
        matches = [passage in self._passages for passage in _passages(texts)]
        return sum(matches) / len(matches) if matches else None


def _passages(texts: Sequence[str]) -> Iterator[tuple[str, ...]]:
    for text in texts:
        words = text.split()
        yield from (tuple(words[k : k + _PASSAGE]) for k in range(len(words) - _PASSAGE + 1))


# --- resemblance: the columns of tables -------------------------------------------------------------------------------

_BINS = 10
"""Parts into which numbers are cut where they are compared with categories, as SDMetrics has it."""

_MOST_COLUMNS = 60
"""Columns that are compared: pairs grow with their square."""

_MOST_ROWS = 10_000


@dataclass(frozen=True, eq=False)
class Resemblance:
    """Scores from 0 to 1, where synthetic and real rows are alike.

    A column of numbers has 1 − D, D the statistic of Kolmogorov and Smirnov, and one of categories 1 − the total
    variation. A pair of numbers has 1 − |r − r'| / 2, r being Pearson's correlation, and any other pair 1 − the total
    variation of the joint categories, numbers cut into ten parts. They are `KSComplement`, `TVComplement`,
    `CorrelationSimilarity` and `ContingencySimilarity` of SDMetrics. Rows that lack one of the values are left out.

    Arguments:
        names: of the columns, the first 60.
        scores: of each column and, off the diagonal, of each pair: `[k, k]`; NaN where there is nothing to compare.

    Source: Patki, Wedge & Veeramachaneni, *The Synthetic Data Vault*, 2016; its library SDMetrics.
    """

    names: tuple[str, ...]
    scores: NDArray[np.float64]

    @property
    def columns(self) -> float:
        """The mean over columns."""
        return float(np.nanmean(np.diag(self.scores)))

    @property
    def pairs(self) -> float | None:
        """The mean over pairs of columns; None for a single column, or where no pair has a score."""
        scores = self.scores[np.triu_indices(len(self.names), 1)]
        return float(np.nanmean(scores)) if np.isfinite(scores).any() else None

    def frame(self) -> Any:
        """A pandas frame with a row a column: its `score`, and the worst of its pairs."""
        import pandas as pd

        pairs = np.where(np.eye(len(self.names), dtype=bool) | np.isnan(self.scores), np.inf, self.scores)
        worst = pairs.argmin(axis=1)
        rows = [
            (name, score, row[k], self.names[k]) if np.isfinite(row[k]) else (name, score, None, None)
            for name, score, row, k in zip(self.names, np.diag(self.scores), pairs, worst, strict=True)
        ]
        return pd.DataFrame(rows, columns=["column", "score", "worst_pair", "with"])

    def as_json(self) -> dict[str, Any]:
        """Plain values, for a JSON file."""
        return {"columns": list(self.names), "scores": self.scores.tolist()}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> "Resemblance":
        """The inverse of `as_json`."""
        return cls(tuple(stored["columns"]), np.array(stored["scores"], np.float64))


def table_columns(game: Game | FleetGame) -> tuple[Column, ...]:
    """The columns of the tables that the players' rows come from, each once; nothing of other data."""
    columns: dict[str, Column] = {}
    for spec in () if isinstance(game, FleetGame) else game.specs.values():
        for column in spec.columns:
            columns.setdefault(column.name, column)
    return tuple(columns.values())


def resemblance_of(game: Game, generated: Mapping[Hashable, Batch | None]) -> Resemblance | None:
    """How the rows that all players generated at the end of a run resemble all their real rows, held-out ones included.

    Each player counts as much as it has real rows. None of other data than tables, and where one of the two is missing.
    """
    columns = [column for column in table_columns(game) if column.variable is not None]
    if not columns:
        return None
    real, synthetic = list[Batch](), list[Batch]()
    most = max((spec.rows for spec in game.specs.values()), default=0)
    for player, spec in game.specs.items():
        rows = generated.get(player)
        if rows and spec.parts:
            real += [*spec.parts, *spec.holdout_parts]
            synthetic.append(rows.select(slice(0, max(1, len(rows) * spec.rows // most))))
    shown = [column for column in columns if any(column.variable in rows.space for rows in synthetic)][:_MOST_COLUMNS]
    return resemblance(shown, _cells(shown, real), _cells(shown, synthetic)) if shown else None


def _cells(columns: Sequence[Column], batches: Sequence[Batch]) -> NDArray[np.float64]:
    """The rows as numbers, rounded as in the table: `[n, columns]`, NaN for what a batch does not hold."""
    cells = np.full((sum(map(len, batches)), len(columns)), np.nan)
    start = 0
    for batch in batches:
        for k, column in enumerate(columns):
            if column.variable is not None and column.variable in batch.space:
                values = batch[column.variable]
                cells[start : start + len(batch), k] = (
                    values if column.kind == "categorical" else column.numbers(values)
                )
        start += len(batch)
    kept = np.linspace(0, len(cells) - 1, min(len(cells), _MOST_ROWS)).round().astype(int)
    return np.asarray(cells[kept])


def resemblance(columns: Sequence[Column], real: NDArray[np.float64], synthetic: NDArray[np.float64]) -> Resemblance:
    """The scores of synthetic rows, `[m, k]`, beside real ones, `[n, k]`; NaN for cells without a value.

    >>> columns = [Column("illness", "illness", "categorical", words=("cold", "flu"))]
    >>> resemblance(columns, np.array([[0.0], [1.0]]), np.array([[0.0], [0.0], [0.0], [1.0]])).columns
    0.75
    """
    numbers = [column.kind in ("count", "real") for column in columns]
    codes = [_coded(real[:, k], synthetic[:, k], cut=numeric) for k, numeric in enumerate(numbers)]
    scores = np.full((len(columns), len(columns)), np.nan)
    for i, of_numbers in enumerate(numbers):
        for j in range(i, len(columns)):
            here, there = (~np.isnan(rows[:, [i, j]]).any(axis=1) for rows in (real, synthetic))
            if not here.any() or not there.any():
                continue
            if i == j and of_numbers:
                score = 1 - _kolmogorov_smirnov(real[here, i], synthetic[there, i])
            elif of_numbers and numbers[j]:
                score = 1 - abs(_correlation(real[here], i, j) - _correlation(synthetic[there], i, j)) / 2
            else:
                width = max(int(code.max()) for code in codes[j]) + 1
                joint = [a * width + b for a, b in zip(codes[i], codes[j], strict=True)]
                score = 1 - _variation(joint[0][here], joint[1][there])
            scores[i, j] = scores[j, i] = score
    return Resemblance(tuple(column.name for column in columns), scores)


def _coded(real: NDArray[np.float64], synthetic: NDArray[np.float64], *, cut: bool) -> list[NDArray[np.int64]]:
    """Both as whole numbers from 0, equal where the values are, or the parts of the real range that they are in."""
    filled, both = real[~np.isnan(real)], np.concatenate([real, synthetic])
    if cut and len(filled):
        both = np.digitize(both, np.histogram_bin_edges(filled, _BINS)[1:-1]).astype(np.float64)
    _, place = np.unique(both, return_inverse=True)
    return np.split(place, [len(real)])


def _kolmogorov_smirnov(real: NDArray[np.float64], synthetic: NDArray[np.float64]) -> float:
    """The largest difference of the two distribution functions."""
    at = np.concatenate([real, synthetic])
    shares = [np.searchsorted(np.sort(rows), at, "right") / len(rows) for rows in (real, synthetic)]
    return float(np.abs(shares[0] - shares[1]).max())


def _correlation(rows: NDArray[np.float64], i: int, j: int) -> float:
    """Pearson's correlation; NaN where a column has one value alone."""
    x, y = rows[:, i] - rows[:, i].mean(), rows[:, j] - rows[:, j].mean()
    scale = np.sqrt((x @ x) * (y @ y))
    return float(x @ y / scale) if scale > 0 else np.nan


def _variation(real: NDArray[np.int64], synthetic: NDArray[np.int64]) -> float:
    """The total variation between the shares of different values."""
    kinds, place = np.unique(np.concatenate([real, synthetic]), return_inverse=True)
    parts = np.split(place, [len(real)])
    shares = [np.bincount(part, minlength=len(kinds)) / len(part) for part in parts]
    return total_variation(*shares)
