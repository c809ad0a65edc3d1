"""Evaluation of generated texts: their classes, their diversity, and the languages of words."""

from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import product
from typing import Any, final

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ....games import Batch, Space, Variable
from ....games.metadata.texts import decode_texts, text_variable
from ..numerics import normalised
from ..protocol import Array, Indices, Mask, Matrix, Source
from .ngram import NgramModel

# --- classes of texts -------------------------------------------------------------------------------------------------

_FEATURES = 64

_TEXT, _ORDER = "text", 5
"""The variable name and the n-gram order of the character models of a `TextJudge`."""

_FEWEST = 0.2
"""The minimum fraction of in-distribution texts. Below this fraction, no class proportions are reported."""

_MISTAKEN = 0.05
"""The fraction of real texts that the out-of-distribution threshold is chosen to reject."""


@final
class TextJudge:
    """An evaluation classifier for texts: logistic regression on tf-idf features of character 1- to 4-grams.

    It evaluates players as `neural.Judge` does for images. Texts are given as rows of bytes, `[n, length]`
    (`games.data.readers.texts.text_variable`).

    Each text is also scored in bits per byte by one character model (`NgramModel`) per class. A text is out of
    distribution if even its best score is worse than the scores of 95 % of real texts. If more than 80 % of the texts
    are out of distribution, no class proportions are reported.

    `accuracy` is the classification accuracy on the 10 % of the texts that were held out from training.

    >>> from nashgossip.games.data.sets.python_texts import load_python_texts
    >>> texts = load_python_texts(rows=300)
    >>> judge = TextJudge(texts.batch["text"], texts.labels, classes=3, seed=0)
    >>> bool(judge.accuracy > 0.9)
    True
    """

    def __init__(self, texts: ArrayLike, labels: ArrayLike, *, classes: int, seed: int) -> None:
        """Trains an evaluation classifier on labelled real texts.

        Arguments:
            texts: rows of bytes, `[n, length]`.
            labels: the class of each text, `[n]`, from 0 to classes − 1.
            classes: the number of classes.
            seed: the seed of the held-out split and of the feature projection.

        Raises:
            ValueError: there are fewer than 10 texts, or all have the same class.
        """
        from sklearn.decomposition import TruncatedSVD
        from sklearn.feature_extraction.text import TfidfVectorizer
        from sklearn.linear_model import LogisticRegression

        written, targets = decode_texts(texts), np.asarray(labels)
        if len(written) < 10 or len(np.unique(targets)) < 2:
            raise ValueError(
                f"got {len(written)} texts of {len(np.unique(targets))} classes, expected at least 10 texts of at "
                "least 2 classes"
            )
        order = np.random.default_rng(seed).permutation(len(written))
        held, kept = order[: len(order) // 10], order[len(order) // 10 :]
        self._classes = classes
        self._letters = TfidfVectorizer(analyzer="char", ngram_range=(1, 4), max_features=50_000, sublinear_tf=True)
        counts = self._letters.fit_transform([written[k] for k in kept])
        self._projection = TruncatedSVD(min(_FEATURES, counts.shape[1] - 1), random_state=seed).fit(counts)
        self._classifier = LogisticRegression(alpha=1 / 30.0, max_iter=1000).fit(counts, targets[kept])

        rows = np.asarray(texts)
        parts = [rows[kept][targets[kept] == kind] for kind in np.unique(targets[kept])]
        self._space = Space((text_variable(rows.shape[1], _TEXT),))
        self._kinds = [_letter_model(self._space.batch({_TEXT: part}), order=_ORDER) for part in parts]
        self._most_bits = np.quantile(self._bits(rows[held]), 1 - _MISTAKEN)

        predicted = self.classes(rows[held])
        self.accuracy = float((predicted == targets[held]).mean())
        self._confusion = np.eye(classes)
        for kind in np.unique(targets[held]):
            self._confusion[kind] = normalised(np.bincount(predicted[targets[held] == kind], minlength=classes))

    def classes(self, texts: ArrayLike) -> Indices:
        """Returns the most probable class of each text, `[n]`."""
        if not len(np.asarray(texts)):
            return np.empty(0, np.int64)
        return np.asarray(self._classifier.predict(self._letters.transform(decode_texts(texts))), np.int64)

    def known(self, texts: ArrayLike) -> Mask:
        """Returns whether each text is in distribution, meaning that it resembles one of the classes, `[n]`."""
        return np.asarray(self._bits(np.asarray(texts)) <= self._most_bits)

    def shares(self, texts: ArrayLike) -> Array:
        """Returns the fraction of the texts that is assigned to each class, `[classes]`.

        All fractions are 0 if there are no texts, or if too few of the texts are in distribution.

        Out-of-distribution texts count for their most probable class, because dropping them would favour classes that
        are easy to generate.
        """
        predicted = self.classes(texts)
        if not len(predicted) or self.known(texts).mean() < _FEWEST:
            return np.zeros(self._classes)
        return normalised(np.bincount(predicted, minlength=self._classes))

    def share_errors(self, shares: Array, count: int) -> Array:
        """Returns the standard error of each class proportion in `shares`.

        The proportions were measured on `count` texts.

        The errors include both the sampling noise and the misclassification of texts.
        """
        mistaken = shares @ self._confusion - shares
        return np.asarray(np.sqrt(shares * (1 - shares) / count + mistaken**2))

    def features(self, texts: ArrayLike) -> Matrix:
        """Returns the latent semantic analysis features by which texts are compared, `[n, 64]`.

        Source: S. Deerwester et al., *Indexing by latent semantic analysis*, 1990.
        """
        return np.asarray(self._projection.transform(self._letters.transform(decode_texts(texts))), np.float32)

    def _bits(self, texts: NDArray[Any]) -> Array:
        """Returns the code length of each text in bits per byte, `[n]`.

        There is one character model per class. Each text is scored by the model that gives it the highest probability.
        """
        rows = self._space.batch({_TEXT: texts})
        logs = np.max([model.log_density(rows) for model in self._kinds], axis=0)
        return np.asarray(logs / -np.log(2) / np.maximum(1, (texts != 0).sum(axis=1)))


def _letter_model(words: Batch, **options: Any) -> NgramModel:
    model = NgramModel(words.space, **options)
    model.learn([Source(words, 1.0)], np.random.default_rng(0))  # the rows are complete, so `rng` is unused
    return model


# --- variety of texts -------------------------------------------------------------------------------------------------

_MOST = 500
"""The maximum number of texts that are compared with each other."""


def distinct_ngrams(texts: Sequence[str], n: int = 2) -> float:
    """Returns distinct-n, the number of distinct word n-grams divided by the total number of word n-grams.

    The value is 1 if no n-gram repeats, and near 0 if all n-grams repeat. It decreases with the number of texts, so
    compare samples of equal size. The value is NaN if no text has n words.

    Source: J. Li et al., *A diversity-promoting objective function for neural conversation models*, 2016.

    >>> distinct_ngrams(["a b c", "a b d"])
    0.75
    """
    words = [text.split() for text in texts]
    runs = Counter(tuple(some[k : k + n]) for some in words for k in range(len(some) - n + 1))
    return len(runs) / runs.total() if runs else float("nan")


def self_similarity(texts: Sequence[str]) -> float:
    """Returns the mean pairwise cosine similarity of the first 500 texts, each represented by its word tf-idf vector.

    The value is 1 if all texts are alike, and 0 if no two texts share a word.

    It is NaN if fewer than two texts have words.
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
"""The maximum number of words per language that are transliterated into a script that the language does not use."""

_STEPS, _CLOSE = 5000, 1e-10
"""The maximum number of EM steps, and the tolerance.

EM stops when the proportions change by less than the tolerance.
"""


class IdentifierError(ValueError):
    """A language identifier cannot be trained on the given rows.

    The corresponding error for images is `agents.models.neural.JudgeError`.
    """


@final
class LanguageIdentifier:
    """Estimates the proportions of languages among words by maximum likelihood. It is used only for evaluation.

    The identifier has a character model p_l (`NgramModel`) of real words for each language l and script. The
    proportions among the words w_1 … w_n are

        ŝ = argmax Σ_i log Σ_l s_l p_l(w_i)  over s ≥ 0, Σ_l s_l = 1.

    This maximum is found by expectation maximisation. Words that occur in several languages (`de` is Dutch, French,
    Spanish and Portuguese) are apportioned according to the other words. Assigning each word to its most likely
    language would be biased.

    If a player models two scripts, it may generate a language's words in a script that the language does not use. To
    recognise such words, the identifier transliterates the language's real words into that script. The transliteration
    model is trained on all words that have both spellings. If no word has both spellings, the proportion of the
    language in that script is 0.

    `runners.Examiner` uses it to classify words.

    Source: A. P. Dempster, N. M. Laird and D. B. Rubin, *Maximum likelihood from incomplete data via the EM algorithm*,
    1977.

    >>> from nashgossip.games.data import Alphabet
    >>> latin = Alphabet("latin", "abc")
    >>> words = latin.encode(["ab", "ab", "a", "cb", "cb", "c"], 3)
    >>> space = Space((Variable("language", "categorical", categories=2), latin.variable(3)))
    >>> rows = space.batch({"language": [0, 0, 0, 1, 1, 1], "latin": words})
    >>> identifier = LanguageIdentifier(rows, "language")
    >>> sample = Space((latin.variable(3),)).batch({"latin": latin.encode(["ab", "a", "cb", "ab"], 3)})
    >>> identifier.shares(sample).round(2).tolist()
    [0.75, 0.25]
    """

    carrier = None
    """The language can be identified from a word in any script, so no single variable carries it."""

    def __init__(self, batch: Batch, label: str) -> None:
        """Trains a language identifier on labelled real words.

        Arguments:
            batch: the real words, with a label and one variable per script. A word is empty in scripts that its
                language does not use.
            label: the variable that holds the language.


        Raises:
            IdentifierError: the batch has no label or no words, or a language has no words.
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
        rng = np.random.default_rng(0)
        self._classes = classes
        self._models: dict[str, dict[int, NgramModel]] = {v.name: {} for v in scripts}
        for v, c in product(scripts, range(classes)):
            here = np.flatnonzero((labels == c) & written[v.name])
            words = _only(batch, v).select(here) if len(here) else _respelled(batch, v, labels == c, written, rng)
            if words is not None:
                self._models[v.name][c] = _letter_model(words)

    def log_likelihoods(self, batch: Batch) -> Array:
        """Returns the log-probability of each row's word under the model of each language, `[n, languages]`.

        The words are read from the first of the identifier's scripts that the batch contains. The value is −∞ for a
        language that has no model in that script, and for all languages if the batch has no such script.
        """
        script = next((name for name in self._models if name in batch.space), None)
        if script is None:
            return np.full((len(batch), self._classes), -np.inf)
        words = _only(batch, batch.space[script])
        distinct, place = np.unique(words[script], axis=0, return_inverse=True)
        rows = words.space.batch({script: distinct})
        logs = np.full((len(distinct), self._classes), -np.inf)
        for c, model in self._models[script].items():
            logs[:, c] = model.log_density(rows)
        return logs[place.reshape(-1)]

    def shares(self, batch: Batch) -> Array | None:
        """Estimates the proportion of each language among the words, `[languages]`.

        The result is None if no word is in a known script.
        """
        return _estimate(self.log_likelihoods(batch))

    def classes(self, batch: Batch) -> Indices | None:
        """Returns the most probable language of each row, `[n]`.

        The proportions of the languages are estimated from the batch, and serve as prior probabilities. The result is
        None if no word is in a known script.
        """
        logs = self.log_likelihoods(batch)
        if (shares := _estimate(logs)) is None:
            return None
        with np.errstate(divide="ignore"):
            return np.asarray((logs + np.log(shares)).argmax(axis=1))


def _only(batch: Batch, variable: Variable) -> Batch:
    return batch.restrict(Space((variable,)))


def _respelled(
    batch: Batch,
    into: Variable,
    rows: Mask,
    written: Mapping[str, Mask],
    rng: np.random.Generator,
) -> Batch | None:
    """Transliterates the words that the mask `rows` selects into the script `into`.

    The transliteration is learned from the words of the batch that are written in both scripts. The result is None if
    there are no such words.
    """
    for name, here in written.items():
        both = np.flatnonzero(here & written[into.name])
        some = np.flatnonzero(rows & here)[:_RESPELLED]
        if name != into.name and len(both) and len(some):
            scripts = (batch.space[name], into)
            model = _letter_model(batch.restrict(Space(scripts)).select(both))
            return _only(model.complete(_only(batch, scripts[0]).select(some), rng), into)
    return None


def _estimate(log_likelihoods: Array) -> Array | None:
    """Returns the maximum-likelihood language proportions, or None if no word has a finite likelihood."""
    logs = log_likelihoods[np.isfinite(log_likelihoods).any(axis=1)]  # an empty word is of no language
    if not len(logs):
        return None
    p = np.exp(logs - logs.max(axis=1, keepdims=True))
    shares = np.full(p.shape[1], 1.0 / p.shape[1])
    for _ in range(_STEPS):
        moved = shares * (p.T @ (1.0 / (p @ shares))) / len(p)
        if np.abs(moved - shares).max() < _CLOSE:
            break
        shares = moved
    return normalised(moved)
