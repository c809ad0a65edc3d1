"""The default generator of texts, which has n-gram models for the clusters of each class."""

import math
from collections.abc import Sequence
from copy import copy
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Space, SpaceError, Variable
from ....games.metadata.texts import decode_texts, encode_texts, readable_texts
from ....games.variables.variable import is_text
from ..protocol import Array, Indices, Source, State, contributing, not_learned
from ..sampling import classes_of
from .clusters import cluster_texts
from .description import TAGS
from .ngram import NgramModel

_LOWEST_ORDER = 3
_HIGHEST_ORDER = 8

_LEFT_OUT = -1
"""The group of an empty text."""

_MOST_COMPARED = 1000
"""The number of texts on which the order is chosen."""

_ENOUGH_OF_CLASS = 100
"""The number of received texts of each class that are counted despite `most_received`."""


class _Component(NamedTuple):
    """The model of one cluster, with its class and its share of all texts.

    Only copies of the model are used, because its counts would take fifty times the memory of its texts.
    """

    label: int
    share: float
    model: NgramModel


class TextNgramModel:
    """Generates texts with a mixture of `NgramModel`s of bytes. Broken characters are removed from them.

    Each class has one model for each cluster of its texts. Clusters separate languages, between which a single model
    would switch within a text.

    The likelihood is smoothed, but samples have only n-grams that were counted, because the noise of smoothing would
    add up from player to player. A text that ends in the last tenth of its row may have been cut or split there, so
    this part is not counted. A text without a label gets its likeliest class.

    Arguments:
        space: one text, and the label if there is one.
        label: the name of the class variable, or None.
        order: the n of the n-grams. By default it is chosen from the first texts of each class: it rises from 3 to at
            most 8 while the likelihood of a held-out fifth of them rises.
        smoothing: the strength with which the likelihood falls back to shorter n-grams.
        most_received: the number of received texts that are counted, or three for each own text if that is more. This
            bounds the size of the model. With None, all are counted.

    Raises:
        SpaceError: the space has other variables.
    """

    model_tags = TAGS

    def __init__(
        self,
        space: Space,
        *,
        label: str | None = None,
        order: int | None = None,
        smoothing: float = 1.0,
        most_received: int | None = None,
    ) -> None:
        text, *others = (variable for variable in space if variable.name != label)
        if others or not is_text(text):
            raise SpaceError(
                f"the generator of texts takes one text and a class label, but got {', '.join(space.names)}"
            )
        self.space = space
        self.label = label
        self._text = text
        self._smoothing = smoothing
        self._most_received = most_received
        self._margin = cut_margin(text)
        self.subsampling_variance = 0.0
        self._components: list[_Component] = []
        classes = space[label].categories or 1 if label else 1
        self._orders = np.full(classes, order or 0)  # 0 stands for an order that is still to be chosen.

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Recounts the n-grams of each class. A class without texts is not generated."""
        with_texts = [source for source in contributing(sources) if self._text.name in source.batch.space]
        labelled = [source for source in with_texts if self.label in source.batch.space]
        if 0 < len(labelled) < len(with_texts):  # These models classify the other texts.
            self._fit(labelled, rng)
        self._fit([source._replace(batch=self.complete(source.batch, rng)) for source in with_texts], rng)

    def class_shares(self) -> Array:
        """Returns the share of each class, `[classes]`."""
        labels, shares, _ = zip(*self._learned(), strict=True)
        return np.bincount(labels, shares, len(self._orders)).astype(np.float64)

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n texts with their classes."""
        classes = rng.choice(len(self._orders), n, p=self.class_shares())
        return self._batch(self._texts(classes, rng), classes)

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Samples a text for each class, which is empty if the class was not seen, or adds the likeliest class."""
        if self._text.name not in batch.space:
            return self._batch(self._texts(classes_of(batch, self.label), rng), classes_of(batch, self.label))
        if self.label is None or self.label in batch.space:
            return batch.restrict(self.space)
        return self._batch(batch[self._text.name], self._joint_logs(batch).argmax(axis=1))

    def log_density(self, batch: Batch) -> Array:
        """Returns the log-probability of the text and the class of each row, as far as it has them, in nats, `[n]`."""
        return np.asarray(np.logaddexp.reduce(self._joint_logs(batch), axis=1))

    def byte_log_density(self, batch: Batch) -> Array:
        """Returns the log-probability of each byte without knowing the class, like a model without a label."""
        _, shares, models = zip(*self._learned(), strict=True)
        logs = np.stack([copy(model).byte_log_density(batch) for model in models])
        of_prefixes = np.logaddexp.reduce(np.log(shares)[:, None, None] + np.nancumsum(logs, axis=2))
        return np.where(np.isnan(logs[0]), np.nan, np.diff(of_prefixes, prepend=0.0))

    def state(self) -> State:
        """Returns the order of each class, and the share and the distinct training texts of each cluster."""
        models = [{"class": one.label, "share": one.share, **one.model.state()} for one in self._components]
        return {"orders": self._orders.copy(), "models": models}

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        self._orders = state["orders"].copy()
        self._components = []
        for own in state["models"]:
            model = self._new_model(self._orders[own["class"]])
            model.load(own)
            self._components.append(_Component(own["class"], own["share"], model))

    def _learned(self) -> list[_Component]:
        if not self._components:
            raise not_learned("n-gram model")
        return self._components

    def _fit(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        name = self._text.name
        classes = [np.where(one.batch[name][:, 0] > 0, classes_of(one.batch, self.label), _LEFT_OUT) for one in sources]
        components = []
        by_class = _grouped(sources, classes)
        if self._most_received is not None:
            most = max(self._most_received, 3 * sum(len(source.batch) for source in sources if source.own))
            by_class, self.subsampling_variance = _thinned(by_class, most, rng)
        for k, of_class in by_class.items():
            if not self._orders[k]:
                self._orders[k] = self._best_order(of_class[0].batch, rng)
            clusters = cluster_texts(np.concatenate([part.batch[name] for part in of_class]), rng)
            ends = np.cumsum([len(part.batch) for part in of_class])
            for parts in _grouped(of_class, np.split(clusters, ends[:-1])).values():
                share = float(sum(part.weight for part in parts))
                model = self._new_model(self._orders[k])
                # Weights that sum to less than 1 would strengthen the smoothing.
                model.learn([part._replace(weight=part.weight / share) for part in parts], rng)
                components.append(_Component(k, share, model))
        if components:
            total = sum(one.share for one in components)
            self._components = [one._replace(share=one.share / total) for one in components]

    def _joint_logs(self, batch: Batch) -> Array:
        """Returns the log-probability of each row together with each class, `[n, classes]`."""
        logs = np.full((len(batch), len(self._orders)), -np.inf)
        for k, share, model in self._components:
            chosen = classes_of(batch, self.label) == k if self.label in batch.space else slice(None)
            joint = np.log(share)
            if self._text.name in batch.space:
                joint += np.nansum(copy(model).byte_log_density(batch.select(chosen)), axis=1)
            logs[chosen, k] = np.logaddexp(logs[chosen, k], joint)
        return logs

    def _new_model(self, order: int) -> NgramModel:
        space = Space((self._text,))
        return NgramModel(space, order=int(order), smoothing=self._smoothing, margin=self._margin, smooth_samples=False)

    def _batch(self, texts: NDArray[np.int32], classes: Indices) -> Batch:
        arrays = {self._text.name: texts}
        return self.space.batch({**arrays, self.label: classes} if self.label else arrays)

    def _texts(self, classes: Indices, rng: np.random.Generator) -> NDArray[np.int32]:
        rows = np.zeros((len(classes), self._text.size), np.int32)
        positions = rng.random(len(classes)) * self.class_shares()[classes]
        for k, share, model in self._components:  # Each cluster takes its part of the range of its class.
            chosen = (classes == k) & (positions >= 0) & (positions < share)
            positions[classes == k] -= share
            rows[chosen] = copy(model).generate(int(chosen.sum()), rng)[self._text.name]
        return encode_texts(readable_texts(rows), self._text.size)

    def _best_order(self, batch: Batch, rng: np.random.Generator) -> int:
        _, distinct = np.unique(decode_texts(batch[self._text.name]), return_index=True)
        chosen = rng.permutation(distinct)[:_MOST_COMPARED]
        held_out, training = map(batch.select, np.split(chosen, [len(chosen) // 5]))
        best = -np.inf
        for order in range(_LOWEST_ORDER, _HIGHEST_ORDER + 1):
            model = self._new_model(order)
            model.learn([Source(training, 1.0, own=True)], rng)
            likelihood = np.nansum(model.byte_log_density(held_out))
            if likelihood <= best:
                return order - 1
            best = likelihood
        return _HIGHEST_ORDER


def cut_margin(text: Variable) -> int:
    """Returns the number of bytes at the end of a row in which a text may have been cut."""
    return text.size // 10


def _grouped(sources: Sequence[Source], groups: Sequence[NDArray[np.integer]]) -> dict[int, list[Source]]:
    """Divides the sources by the group of each of their rows. Each row keeps its weight."""
    parts: dict[int, list[Source]] = {}
    for source, of_rows in zip(sources, groups, strict=True):
        for group in np.setdiff1d(of_rows, _LEFT_OUT).tolist():
            chosen = of_rows == group
            part = Source(source.batch.select(chosen), source.weight * chosen.mean(), source.own)
            parts.setdefault(group, []).append(part)
    return parts


def _thinned(
    by_class: dict[int, list[Source]], most: int, rng: np.random.Generator
) -> tuple[dict[int, list[Source]], float]:
    """Keeps about `most` received rows, equally many of each class. Each source keeps its weight.

    It also returns the variance that this adds to a mean, as a multiple of the variance of one row.
    """
    kept: dict[int, list[Source]] = {k: [] for k in by_class}
    noise = 0.0
    for k, sources in by_class.items():
        quota = max(most / len(by_class), _ENOUGH_OF_CLASS)
        received = sum(source.weight for source in sources if not source.own)
        for batch, weight, own in sources:
            n = len(batch) if own else min(len(batch), math.ceil(quota * weight / received))
            kept[k].append(Source(batch.select(rng.permutation(len(batch))[:n]), weight, own))
            noise += weight**2 * (1 / n - 1 / len(batch))
    return kept, noise
