"""Measures of generated texts: their kinds, their variety, and the languages of words."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, final

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ...games import Batch, Space, Variable
from ...games.data.texts import decode_texts, text_variable
from .ngram import NgramModel
from .protocol import Array, Source

# --- kinds of texts ---------------------------------------------------------------------------------------------------

_FEATURES = 64

_TEXT, _ORDER = "text", 5
"""Variable and order of the letter models of a `TextJudge`."""

_FEWEST = 0.2
"""Share of texts of a known kind below which shares mean nothing."""

_MISTAKEN = 0.05
"""Share of real texts that count as of none of the kinds."""


@final
class TextJudge:
    """Tells the kinds of texts by their letters: logistic regression on tf-idf of up to four letters in a row.

    It measures players, as `neural.Judge` does for images. Texts come as rows of bytes, `[n, length]`
    (`games.data.texts.text_variable`).

    A text can be of none of the kinds. It is, if a letter model of each kind (`NgramModel`) needs more bits for a byte
    of it than for 95 % of real texts. Where more than four in five are so, nothing is said of shares.

    `accuracy` is the share of right answers on the tenth of the texts that it was not trained on.

    >>> from nashgossip.games.data.texts import load_python_texts
    >>> texts = load_python_texts(rows=300)
    >>> judge = TextJudge.train(texts.batch["text"], texts.labels, classes=3, seed=0)
    >>> bool(judge.accuracy > 0.9)
    True
    """

    def __init__(
        self, letters: Any, classifier: Any, projection: Any, classes: int, kinds: Sequence[NgramModel] = ()
    ) -> None:
        self._letters, self._classifier, self._projection, self._classes = letters, classifier, projection, classes
        self._kinds, self._most_bits = kinds, np.inf
        self._confusion = np.eye(classes)
        self.accuracy = 0.0

    @classmethod
    def train(cls, texts: ArrayLike, labels: ArrayLike, *, classes: int, seed: int) -> "TextJudge":
        """A judge of texts like these.

        Arguments:
            texts: rows of bytes, `[n, length]`.
            labels: `[n]`, the kind of each, 0 … classes − 1.
            classes: how many kinds.
            seed: of the tenth held out and of the projection that makes features.

        Raises:
            ValueError: fewer than 10 texts, or all of one kind.
        """
        from sklearn.decomposition import TruncatedSVD
        from sklearn.feature_extraction.text import TfidfVectorizer
        from sklearn.linear_model import LogisticRegression

        written, targets = decode_texts(texts), np.asarray(labels)
        if len(written) < 10 or len(np.unique(targets)) < 2:
            raise ValueError(f"{len(written)} texts of {len(np.unique(targets))} kinds came, expected 10 of 2 or more")
        order = np.random.default_rng(seed).permutation(len(written))
        held, kept = order[: len(order) // 10], order[len(order) // 10 :]
        letters = TfidfVectorizer(analyzer="char", ngram_range=(1, 4), max_features=50_000, sublinear_tf=True)
        counts = letters.fit_transform([written[k] for k in kept])
        projection = TruncatedSVD(min(_FEATURES, counts.shape[1] - 1), random_state=seed).fit(counts)
        classifier = LogisticRegression(C=30.0, max_iter=1000).fit(counts, targets[kept])
        rows = np.asarray(texts)
        parts = [rows[kept][targets[kept] == kind] for kind in np.unique(targets[kept])]
        space = Space((text_variable(rows.shape[1], _TEXT),))
        kinds = [_letter_model(space.batch({_TEXT: part}), order=_ORDER) for part in parts]
        judge = cls(letters, classifier, projection, classes, kinds)
        judge._most_bits = float(np.quantile(judge._bits(rows[held]), 1 - _MISTAKEN))
        predicted = judge.classes(rows[held])
        judge.accuracy = float((predicted == targets[held]).mean())
        for kind in np.unique(targets[held]):
            answers = predicted[targets[held] == kind]
            judge._confusion[kind] = np.bincount(answers, minlength=classes) / len(answers)
        return judge

    def classes(self, texts: ArrayLike) -> NDArray[np.int64]:
        """The likeliest kind of each text: `[n]`."""
        if not len(np.asarray(texts)):
            return np.empty(0, np.int64)
        return np.asarray(self._classifier.predict(self._letters.transform(decode_texts(texts))), np.int64)

    def known(self, texts: ArrayLike) -> NDArray[np.bool_]:
        """Whether each text is of one of the kinds: `[n]`."""
        return np.asarray(self._bits(np.asarray(texts)) <= self._most_bits)

    def shares(self, texts: ArrayLike) -> Array:
        """The share of each kind, `[classes]`; all 0 for no texts, and where hardly any is of one of the kinds.

        Texts of none of the kinds count for the likeliest: to leave them out would favour kinds that are easy to write.
        """
        predicted = self.classes(texts)
        if not len(predicted) or self.known(texts).mean() < _FEWEST:
            return np.zeros(self._classes)
        return np.asarray(np.bincount(predicted, minlength=self._classes) / len(predicted))

    def share_errors(self, shares: Array, count: int) -> Array:
        """Standard errors of `shares` among `count` texts, from sampling and from the judge's mistakes."""
        mistaken = shares @ self._confusion - shares
        return np.asarray(np.sqrt(shares * (1 - shares) / count + mistaken**2))

    def features(self, texts: ArrayLike) -> NDArray[np.float32]:
        """The main directions in which texts differ (latent semantic analysis), in which they are compared: `[n, 64]`.

        Source: S. Deerwester et al., *Indexing by latent semantic analysis*, 1990.
        """
        return np.asarray(self._projection.transform(self._letters.transform(decode_texts(texts))), np.float32)

    def _bits(self, texts: NDArray[Any]) -> Array:
        """Bits per byte that the best letter model needs for each text: `[n]`."""
        if not self._kinds or not len(texts):
            return np.zeros(len(texts))
        rows = self._kinds[0].space.batch({_TEXT: texts})
        logs = np.max([model.log_density(rows) for model in self._kinds], axis=0)
        return np.asarray(-logs / np.log(2) / np.maximum(1, (texts != 0).sum(axis=1)))


def _letter_model(words: Batch, **options: Any) -> NgramModel:
    model = NgramModel(words.space, **options)
    model.learn([Source(words, 1.0)], np.random.default_rng(0))  # whole rows: nothing is drawn
    return model


# --- variety of texts -------------------------------------------------------------------------------------------------

_MOST = 500
"""Texts that are compared with each other."""


def distinct_ngrams(texts: Sequence[str], n: int = 2) -> float:
    """Different runs of n words over all runs of n words in texts: 1 where none comes twice, near 0 where all repeat.

    It falls with the number of texts: compare samples of equal size. NaN where no text has n words.

    Source: J. Li et al., *A diversity-promoting objective function for neural conversation models*, 2016.

    >>> distinct_ngrams(["a b c", "a b d"])
    0.75
    """
    words = [text.split() for text in texts]
    runs = Counter(tuple(some[k : k + n]) for some in words for k in range(len(some) - n + 1))
    return len(runs) / runs.total() if runs else float("nan")


def self_similarity(texts: Sequence[str]) -> float:
    """Mean cosine of the tf-idf of words between two of the first 500 texts.

    It is 1 where all texts are alike, and 0 where no two share a word.

    NaN for fewer than two texts with words.
    """
    from sklearn.feature_extraction.text import TfidfVectorizer

    some = [text for text in texts[:_MOST] if text.split()]
    if len(some) < 2:
        return float("nan")
    rows = TfidfVectorizer(token_pattern=r"\S+").fit_transform(some)
    total = np.asarray(rows.sum(axis=0))
    return float(((total**2).sum() - len(some)) / (len(some) * (len(some) - 1)))


# --- languages of words -----------------------------------------------------------------------------------------------

_RESPELLED = 5000
"""So many words of a language are respelled in a script that it lacks: enough to know its letters by."""

_STEPS, _CLOSE = 5000, 1e-10
"""Most steps of expectation maximisation, and the change of shares at which it ends."""


class IdentifierError(ValueError):
    """Rows that a language identifier cannot be trained on, or cannot tell the languages of.

    Not `agents.models.neural.JudgeError`, which is about images.
    """


@dataclass(frozen=True, eq=False)
class LanguageShares:
    """Shares of languages among words, and how well they are known.

    Arguments:
        shares: `[k]`, summing to 1.
        covariance: of the estimates, `[k, k]`, from the observed information; 0 for languages whose estimate is 0.
    """

    shares: Array
    covariance: Array

    @property
    def errors(self) -> Array:
        """Standard errors of the shares: `[k]`."""
        return np.asarray(np.sqrt(np.maximum(np.diag(self.covariance), 0.0)))


@final
class LanguageIdentifier:
    """Estimates the shares of languages among words by maximum likelihood. It measures players; no player has it.

    It has a letter model p_l of real words for each language l and script (`NgramModel`). The shares among words
    w_1 … w_n are

        ŝ = argmax Σ_i log Σ_l s_l p_l(w_i)  over s ≥ 0, Σ_l s_l = 1,

    by expectation maximisation. Words that several languages share (`de` is Dutch, French, Spanish and Portuguese) are
    divided as the other words suggest. To count each word for its likeliest language would be biased.

    A player that reads two scripts may spell words of a language in a script that the language is not written in. To
    recognise these, a model of all words that have both spellings completes the language's words. Where no word has
    both, the share of the language in that script is 0.

    Made by `LanguageIdentifier.train`. `runners.Examiner` takes it to tell the classes of words.

    Source: A. P. Dempster, N. M. Laird and D. B. Rubin, *Maximum likelihood from incomplete data via the EM algorithm*,
    1977; for the errors T. A. Louis, *Finding the observed information matrix when using the EM algorithm*, 1982.

    >>> from nashgossip.games.data import Alphabet
    >>> latin = Alphabet("latin", "abc")
    >>> words = latin.encode(["ab", "ab", "a", "cb", "cb", "c"], 3)
    >>> space = Space((Variable("language", "categorical", categories=2), latin.variable(3)))
    >>> ear = LanguageIdentifier.train(space.batch({"language": [0, 0, 0, 1, 1, 1], "latin": words}), "language")
    >>> heard = Space((latin.variable(3),)).batch({"latin": latin.encode(["ab", "a", "cb", "ab"], 3)})
    >>> ear.shares(heard).round(2).tolist()
    [0.75, 0.25]
    """

    def __init__(self, models: Mapping[str, list[NgramModel | None]], classes: int) -> None:
        self._models = dict(models)
        self._classes = classes

    @classmethod
    def train(cls, batch: Batch, label: str, *, seed: int = 0) -> "LanguageIdentifier":
        """An identifier of languages like these.

        Arguments:
            batch: real words: a label, and one variable for each script, empty where a language is not written in it.
            label: the variable that holds the language.
            seed: of completions in other scripts.

        Raises:
            IdentifierError: no label or no words, or a language without words.
        """
        scripts = [v for v in batch.space if v.kind == "categorical" and len(v.shape) == 1]
        if label not in batch.space or batch.space[label].shape or not scripts:
            raise IdentifierError(
                f"an identifier needs a label and words, and got {', '.join(batch.space.names)} with label {label!r}"
            )
        classes, labels = batch.space[label].categories or 0, batch[label]
        written = {v.name: batch[v.name][:, 0] != (v.categories or 0) - 1 for v in scripts}
        for c in range(classes):
            if not any(written[v.name][labels == c].any() for v in scripts):
                raise IdentifierError(f"language {c} has no words, expected some of every language")
        rng = np.random.default_rng(np.random.SeedSequence(seed))
        models: dict[str, list[NgramModel | None]] = {}
        for v in scripts:
            models[v.name] = []
            for c in range(classes):
                here = np.flatnonzero((labels == c) & written[v.name])
                words = _only(batch, v).select(here) if len(here) else _respelled(batch, v, labels == c, written, rng)
                models[v.name].append(None if words is None else _letter_model(words))
        return cls(models, classes)

    @property
    def carrier(self) -> str | None:
        """None: a word is of its language in whatever script it travels."""
        return None

    def log_likelihoods(self, batch: Batch) -> Array:
        """log p_l(word) of each row in each language, by the first script of the batch: `[n, k]`; −∞ if there is none.

        Raises:
            IdentifierError: the batch has no script that the identifier knows.
        """
        script = next((name for name in self._models if name in batch.space), None)
        if script is None:
            raise IdentifierError(
                f"a batch over {', '.join(batch.space.names)} came, expected one with {' or '.join(self._models)}"
            )
        words = _only(batch, batch.space[script])
        distinct, place = np.unique(words[script], axis=0, return_inverse=True)
        rows = words.space.batch({script: distinct})
        logs = np.full((len(distinct), self._classes), -np.inf)
        for c, model in enumerate(self._models[script]):
            if model is not None:
                logs[:, c] = model.log_density(rows)
        return logs[place.reshape(-1)]

    def estimate(self, batch: Batch) -> LanguageShares:
        """The shares of the languages among the words, with their errors.

        Raises:
            IdentifierError: no words, or another script.
        """
        return _estimate(self.log_likelihoods(batch))

    def shares(self, batch: Batch) -> Array | None:
        """`[k]`, as those of `estimate`; None where the batch holds no words of a script that it knows."""
        logs = self._usable_logs(batch)
        return None if logs is None else _estimate(logs).shares

    def classes(self, batch: Batch) -> NDArray[np.int64] | None:
        """The likeliest language of each row, given the shares of all: `[n]`; None where `shares` is."""
        logs = self._usable_logs(batch)
        if logs is None:
            return None
        with np.errstate(divide="ignore"):
            return np.asarray((logs + np.log(_estimate(logs).shares)).argmax(axis=1))

    def _usable_logs(self, batch: Batch) -> Array | None:
        """`log_likelihoods`; None where there is no word to tell the language of."""
        logs = self.log_likelihoods(batch) if any(name in batch.space for name in self._models) else None
        return logs if logs is not None and np.isfinite(logs).any() else None


def _only(batch: Batch, variable: Variable) -> Batch:
    return batch.restrict(Space((variable,)))


def _respelled(
    batch: Batch,
    into: Variable,
    rows: NDArray[np.bool_],
    written: Mapping[str, NDArray[np.bool_]],
    rng: np.random.Generator,
) -> Batch | None:
    """Words of a language in a script that it lacks, completed by a model of the rows that have both spellings."""
    for name, here in written.items():
        both = np.flatnonzero(here & written[into.name])
        some = np.flatnonzero(rows & here)[:_RESPELLED]
        if name != into.name and len(both) and len(some):
            scripts = (batch.space[name], into)
            model = _letter_model(batch.restrict(Space(scripts)).select(both))
            return _only(model.complete(_only(batch, scripts[0]).select(some), rng), into)
    return None


def _estimate(log_likelihoods: Array) -> LanguageShares:
    """The shares under which words are most likely, and the inverse of their observed information."""
    logs = log_likelihoods[np.isfinite(log_likelihoods).any(axis=1)]  # an empty word is of no language
    if not len(logs):
        raise IdentifierError("no words came, expected at least one that is not empty")
    p = np.exp(logs - logs.max(axis=1, keepdims=True))
    shares = np.full(p.shape[1], 1.0 / p.shape[1])
    for _ in range(_STEPS):
        moved = shares * (p.T @ (1.0 / (p @ shares))) / len(p)
        if np.abs(moved - shares).max() < _CLOSE:
            break
        shares = moved
    shares = moved / moved.sum()
    # errors lie on the plane where shares sum to 1, and a share that is 0 has none
    free = np.flatnonzero(shares > 1e-6)
    ratios = p[:, free] / (p @ shares)[:, None]
    inverse = np.linalg.pinv(ratios.T @ ratios)
    sums = inverse.sum(axis=1)
    covariance = np.zeros((len(shares), len(shares)))
    covariance[np.ix_(free, free)] = inverse - np.outer(sums, sums) / sums.sum()
    return LanguageShares(shares, covariance)
