"""Evaluates generated rows against real rows: their `Variety` and `Quality`."""

from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any, final

import numpy as np
from numpy.typing import NDArray

from ...agents.models.texts.text_judge import distinct_ngrams, self_similarity
from ...games import Batch, Game
from ...games.families.base import Array
from ...games.game import specs_of
from ...games.metadata.texts import decode_texts
from ...games.phases import Phases
from ...games.specs.classes import class_shares_among
from ...games.variables.variable import is_text
from ..convergence.class_shares import ClassShares, Labeller
from ..convergence.measurement import Measurement, Variety, measurement_of
from ..engines.observation import Observation
from ..evaluation.player_outcome import PlayerOutcome, Quality
from .class_presence import ClassPresence
from .grouped_gains import DesignEffects, with_design_effects
from .variety import COMPARED_ROWS, PrivateTexts, RealRows

if TYPE_CHECKING:
    from ...games.data.sets.words import Alphabet


@dataclass(frozen=True, eq=False)
class References:
    """Real reference rows, and the evaluation classifier that labels generated rows.

    Arguments:
        judge: the evaluation classifier, which computes classes and features, such as `agents.models.neural.Judge` for
            images or `TextJudge` for texts.
        variable: the variable that it classifies.
        features: the features of the real rows, `[n, d]`.
        labels: the classes of the real rows, `[n]`.
        names: the names of the classes; empty if they are only numbered.
    """

    judge: Any
    variable: str
    features: NDArray[np.float32]
    labels: NDArray[np.int64]
    names: tuple[str, ...] = ()

    @property
    def carrier(self) -> str | None:
        """The variable that the evaluation classifier takes as input."""
        return self.variable

    def shares(self, batch: Batch) -> Array | None:
        """Returns the share of each of the k classes among the rows of a batch, `[k]`.

        The result is None if the batch lacks the classifier's input variable, or if no row is of a known class.
        """
        shares = np.asarray(self.judge.shares(batch[self.variable])) if self.variable in batch.space else None
        return shares if shares is not None and shares.any() else None

    def classes(self, batch: Batch) -> NDArray[Any] | None:
        """Returns the class of each row, `[n]`, or None if the batch lacks the classifier's input variable."""
        return np.asarray(self.judge.classes(batch[self.variable])) if self.variable in batch.space else None

    def view(self, batch: Batch) -> NDArray[Any] | None:
        """Returns the d features that the classifier computes for each of the n rows of a batch, `[n, d]`.

        The result is None if the batch lacks the classifier's input variable.
        """
        return np.asarray(self.judge.features(batch[self.variable])) if self.variable in batch.space else None

    @cached_property
    def _presence(self) -> ClassPresence:
        return ClassPresence(self.features, self.labels)


MOST_COMPARED = 200
"""The largest number of players for which diversity is computed, and whose rows a run directory gets in full."""


@final
@dataclass(frozen=True, eq=False)
class Examiner:
    """Evaluates the rows that players generate.

    Generated rows are classified by `references`. If there are no references, the label in each generated row is used.

    Players may have different variables. If a player lacks the label or the evaluation classifier's input variable, no
    class metrics are computed for that player.

    Arguments:
        references: the classifier of generated rows: `References`, or a `LanguageIdentifier` for words.
        label: the variable that holds the class. By default it is the players' only categorical variable, provided that
            this variable is the same for all players, and that no player predicts a numeric target.
        alphabets: the alphabet of each variable that holds words. The alphabet is used to display the words as text.
    """

    game: Game
    references: Labeller | None = None
    label: str | None = None
    alphabets: Mapping[str, "Alphabet"] = field(default_factory=dict)
    _design_effects: DesignEffects | None = field(default=None, kw_only=True, repr=False)
    """The factors for evaluation rows that come in groups, which experiments with `data.group` set."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "label", self.class_shares.label)

    @cached_property
    def class_shares(self) -> ClassShares:
        """The predicted class shares of the players, and the classification of their generated rows."""
        names = self.references.names if isinstance(self.references, References) else ()
        return ClassShares(self.game, self.label, self.references, names)

    @cached_property
    def real(self) -> RealRows | None:
        """The real rows with which the diversity of generated rows is compared, or None for more than 200 players.

        They are normally sampled from the private rows of all players. If there is an evaluation classifier, they are
        sampled from the whole data set instead, and are represented by the classifier's features.
        """
        if len(self.game.players) > MOST_COMPARED:
            return None
        references, specs = self.references, specs_of(self.game)
        if isinstance(references, References):
            chosen = np.random.default_rng(0).permutation(len(references.labels))[:COMPARED_ROWS]
            owned = [spec.class_shares for spec in specs if spec.class_shares is not None]
            classes = np.mean(owned, axis=0) if owned else np.bincount(references.labels) / len(references.labels)
            return RealRows(references.features[chosen], references.view, classes)
        if self.label is None:
            return RealRows.of(self.game, None)
        parts = [part for spec in specs for part in spec.parts if self.label in part.space]
        return RealRows.of(self.game, class_shares_among(parts, self.label) if parts else None)

    def classes_present(self, batch: Batch | None) -> list[int] | None:
        """Returns the classes that occur among generated rows more often than classification errors can explain.

        See `ClassPresence` for the test. The result is None if the test does not apply. This is the case if the rows
        are classified by their own label, or by a `Labeller` without features, such as `LanguageIdentifier`. It is also
        the case if the rows lack the classifier's input variable.
        """
        references = self.references
        if not batch or not isinstance(references, References) or not len(references.labels):
            return None
        features = references.view(batch)
        return None if features is None else references._presence.present(features)

    def examine(self, observed: Observation) -> Measurement:
        """Computes the measurement from an observation that includes generated rows and player metrics."""
        measurement = measurement_of(observed, self.class_shares)
        samples = map(observed.samples.get, measurement.players)
        return replace(
            measurement,
            varieties=tuple(map(self._variety, samples, measurement.shares, strict=False)),
            gains=with_design_effects(measurement.gains, self._design_effects or {}),
        )

    def _with_quality(
        self,
        players: Iterable[PlayerOutcome],
        generated: Mapping[Hashable, Batch | None],
        phases: Phases | None,
        rng: np.random.Generator,
    ) -> Iterator[PlayerOutcome]:
        """Yields the players with what the evaluation classifier finds in the rows that they generated at the end."""
        final = self if phases is None else replace(self, game=phases.games[-1])
        for player in players:
            rows = generated.get(player.player)
            quality = final.quality(player.player, rows, rng, player.mixture) if player.present else None
            yield replace(player, quality=quality, classes_present=self.classes_present(rows))

    @cached_property
    def private_texts(self) -> PrivateTexts | None:
        """The six-word passages in the players' private texts, or None if no player has texts.

        They are used to detect generated text that copies a private text.
        """
        return PrivateTexts.of(self.game)

    def _variety(self, batch: Batch | None, shares: Array | None) -> Variety | None:
        """Returns the `Variety` of a batch of generated rows.

        For texts it includes the share of copied passages, the share of distinct bigrams, and the share of texts that
        are assigned to no class.
        """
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
        shares: Array | None = None,
    ) -> Quality | None:
        """Measures how close a player's generated rows are to real rows.

        The result is None if the examiner has no `References`, if there are no generated rows, or if torchmetrics is
        not installed. A Fréchet distance is omitted unless both samples have more rows than features. Standard errors
        of class shares are computed if `shares` is given.
        """
        real = self.references
        if not isinstance(real, References) or not batch or real.variable not in batch.space:
            return None
        if find_spec("torchmetrics") is None:  # the evaluation classifier of texts works without this package
            return None
        from ...agents.models.neural.judge import frechet_distance, two_sample_test

        generated = real.judge.features(batch[real.variable])
        own = np.isin(real.labels, self.class_shares.own_classes(player))
        parts = {"own": own, "other": ~own, "all": np.ones_like(own)}
        enough = real.features.shape[1] + 1  # fewer rows have no covariance of full rank
        shown = {name: rows for name, rows in parts.items() if min(rows.sum(), len(generated)) >= enough}

        def distances(sample: NDArray[np.float32]) -> dict[str, float]:
            return {name: frechet_distance(real.features[rows], sample) for name, rows in shown.items()}

        quality = Quality(distances(generated), None, None)
        if len(generated) >= enough and (predicted := self.class_shares.predicted_of(player)) is not None:
            # Draw the same number of real rows, with the predicted class shares and without replacement.
            counts = rng.multinomial(len(generated), predicted)
            draws = [(np.flatnonzero(real.labels == c), count) for c, count in enumerate(counts)]
            if all(count <= len(rows) for rows, count in draws):
                chosen = np.concatenate([rng.choice(rows, count, replace=False) for rows, count in draws])
                test = two_sample_test(real.features[chosen], generated, rng)
                quality = replace(quality, two_sample=test.accuracy, p_value=test.p_value)
            if all(len(rows) for rows, count in draws if count):
                # Without replacement, these rows would be closer to the references than independent rows are.
                (resampling,) = rng.spawn(1)
                chosen = np.concatenate([resampling.choice(rows, count) for rows, count in draws])
                quality = replace(quality, predicted_frechet=distances(real.features[chosen]))
        if not is_text(batch.space[real.variable]):
            return quality
        texts = decode_texts(batch[real.variable])
        errors = None if shares is None else real.judge.share_errors(shares, len(batch)).tolist()
        return replace(quality, distinct=distinct_ngrams(texts), similarity=self_similarity(texts), share_errors=errors)
