"""`TreeModel`, the default model for tables."""

import copy
from collections.abc import Sequence
from dataclasses import asdict
from typing import Any, get_args

import numpy as np

from ....games import Batch, Space, SpaceError
from ....games.data.preprocessing.schemas.allowed import mended
from ....games.metadata.grid import PRESENT, UNKNOWN, Cells
from ..protocol import (
    Array,
    Indices,
    Mask,
    Source,
    State,
    contributing,
    not_learned,
    require_at_least,
    require_choice,
    require_class,
)
from ..states import restored
from . import inference
from .chain import Chain
from .class_prior import Prior, prior_ratios
from .clustered.clustering import USUAL_LEAF
from .description import TAGS
from .fitting import Rules
from .table import Table
from .training_rows import WeightedRows, joined

_DISTINCT = 0.95
"""If this share of the own rows is distinct, equal received rows are taken for copies of one row."""


class TreeModel:
    """A model of tables. It draws each column from a decision tree, conditional on the columns drawn before.

    It supports categorical, binary, count and real-valued columns, weighted rows, and missing values. Generated numbers
    stay within the range of the training rows, and frequent values are reproduced exactly. If the model detects a rule
    in the training rows, such as that one date never precedes another, the generated rows follow it too. They always
    keep the rules that the table's schema declares. The label is drawn last, from a logistic regression. Trees are
    pruned by likelihood, so the model grows with the number of rows. Each call of `learn` replaces the last fit.

    Numeric columns have 6 to 32 bins, and a tree splits on at most 8 earlier columns. It uses only columns that are
    individually related to its target, so without clusters it finds a pure interaction only by chance. Dependence is
    not tested between features more than 200 positions apart. A column that the own
    rows lack is learned from received rows. Rows of other model kinds make missing values rarer.

    A rule says that one column determines another, is a monotone function of it, or never exceeds it. Detecting a
    monotone function takes about 20 distinct values. For other functions, each input must occur twice on average. Each
    player detects rules in its own rows, so it can miss one. Declared rules hold even if training rows break them.

    With `clusters`, up to four random partitions divide each class into small clusters. A row first draws a cluster,
    which gives its label and adjusts the probabilities of its categories. Up to 80 of its numbers come from the
    cluster's Gaussian, are shifted by the effects of its categories, and are mapped to the quantiles of their columns.
    Clusters grow with the number of numeric columns, so the classes of a wide table with few rows stay undivided. A
    small class gets a noisy mean and nearly the pooled covariance, because its exact moments would identify its rows.
    Clusters are used if at least half of the features are numeric and most rows have their label, and also for fewer
    than 2,000 rows without a class. Log-densities are then estimates.

    docs/reference/models.md lists further limits.

    Arguments:
        space: the variables. To model the missing values and decimals of a table too, pass `model_gaps=True` when you
            load the table.
        label: the name of the class variable, or None if there is no class. The variable must be scalar and
            categorical.
        leaf: the minimum size of a leaf of a tree, as an equivalent number of own rows. A cluster has at least 0.7
            times as many rows, and more in a wide table.
        prior: the class prior of `class_probabilities` once labelled rows have been received. `fitted` is the class
            shares of all training rows, `received` is those of the received rows, and `equal` treats all known classes
            alike. Generated rows and densities do not depend on it.
        effect_scale: the expected size of the effects of numeric columns on the label's log-odds. Larger values
            regularise the logistic regression less.
        clusters: whether small clusters with local Gaussians draw the numeric columns and the label, in tables that
            are mostly numeric. They keep far more detail than binned trees.
        rules: which rules are kept beside the declared ones. With `exact`, no own row may break a detected rule. With
            `approximate`, the own rows need only come close to a monotone function. With `declared`, none is detected.

    Raises:
        SpaceError: `label` is not a scalar categorical variable of the space.
        ValueError: `leaf` is below 2, `effect_scale` is not a positive number, or `prior` or `rules` is unknown.

    Source: Reiter, *Using CART to generate partially synthetic public use microdata*, 2005, for sequential trees;
    Agarwal et al., *Hierarchical shrinkage*, 2022, for the histograms.

    >>> from nashgossip.agents import Source
    >>> from nashgossip.games import Dataset
    >>> data = Dataset.of({"city": ["Oslo", "Rome"] * 30, "country": ["NO", "IT"] * 30}, model_gaps=True)
    >>> model, rng = TreeModel(data.batch.space), np.random.default_rng(0)
    >>> model.learn([Source(data.batch, 1.0, own=True)], rng)
    >>> sorted(set(map(tuple, data.table(model.generate(100, rng)).values)))
    [('Oslo', 'NO'), ('Rome', 'IT')]
    """

    model_tags = TAGS
    stratifies = True

    def __init__(
        self,
        space: Space,
        *,
        label: str | None = None,
        leaf: int = USUAL_LEAF,
        prior: Prior = "fitted",
        effect_scale: float = 1.0,
        clusters: bool = False,
        rules: Rules = "exact",
    ) -> None:
        require_class(space, label)
        require_at_least(2, leaf=leaf)
        require_choice("prior", prior, get_args(Prior))
        require_choice("rules", rules, get_args(Rules))
        if not 0 < effect_scale < np.inf:
            raise ValueError(f"effect_scale is {effect_scale!r}, expected a positive number")
        self.space = space
        self.label = label
        self._table = Table(space, label)
        self._grid = self._table.grid
        self._rules = self._table.rules
        self._fitting: dict[str, Any] = {
            "leaf": leaf,
            "effect_scale": effect_scale,
            "clustered": clusters,
            "rules": rules,
        }
        self._prior = prior
        self._prior_ratios: Array | None = None
        self._class_weights: Array | None = None
        self._chain: Chain | None = None

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Fits the model to the weighted rows. A source may lack variables, which are then imputed."""
        sources = contributing(sources)
        if not sources:
            return
        own = WeightedRows.of(self._grid, [source for source in sources if source.own])
        received = WeightedRows.of(self._grid, [source for source in sources if not source.own])
        # A row that arrives along several paths would look like a frequent one. Some tables do repeat their rows.
        if own and received and len(own.distinct()) >= _DISTINCT * len(own):
            received = received.distinct()
        rows = WeightedRows(joined(own.cells, received.cells), np.r_[own.weights, received.weights])
        self._chain = self._table.fit(rows, len(own), rng, previous=self._chain, **self._fitting)
        if (label := self._table.label) >= 0:
            classes = self._grid.fields[label].categories
            own_weights = own.class_weights(label, classes)
            received_weights = received.class_weights(label, classes)
            self._prior_ratios = prior_ratios(self._prior, own_weights, received_weights)
            self._class_weights = own_weights + received_weights

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Draws n rows."""
        return self._batch(inference.sample(self._fitted, self._rules, n, rng), rng)

    def generate_given(self, condition: Batch, n: int, rng: np.random.Generator) -> Batch:
        """Draws n rows that agree with a condition, which is one row over some of the variables.

        Raises:
            ValueError: under the fitted model, rows that satisfy the condition are impossible or too rare to sample.
        """
        given = self._grid.cells([condition])
        drawn = inference.sample_given(self._fitted, self._rules, given, n, rng)
        return self._batch(drawn, rng, free=given.states[0] == UNKNOWN)

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Returns complete rows. Missing variables are drawn conditional on the variables that the batch has.

        Given values never change, so a row breaks a declared rule if they already contradict the rules.
        """
        given = self._grid.cells([batch])
        whole = self._grid.batch(inference.complete(self._fitted, self._rules, given, rng))
        whole = self.space.batch({**whole.arrays, **batch.arrays})
        if not self._rules:
            return whole
        stated = [field.gap is not None and field.gap.name in batch.space for field in self._grid.fields]
        rank = (given.states == UNKNOWN) * np.where(stated, -1, 1) * _ranks(self._fitted)
        whole = self._grid.batch(mended(self._rules, self._grid.cells([whole]), rank, rng))
        return self.space.batch({**whole.arrays, **batch.arrays})

    def log_density(self, batch: Batch) -> Array:
        """Returns the log-density of each row in nats, `[n]`. A missing value is an outcome like any other.

        Some probability is reserved for unseen values, so the result is always finite. If a row lacks a variable, and
        the model does not treat that absence as a missing value, the log-density is estimated by sampling the variable.
        """
        cells = self._grid.cells([batch])
        fields = self._grid.fields
        # Columns count in steps, but a density is with respect to the unit of the variable.
        steps = [f.units.step / f.units.deviation if f.variable.kind == "real" and f.stepped else 1.0 for f in fields]
        return np.asarray(inference.log_density(self._fitted, cells) - (cells.states == PRESENT) @ np.log(steps))

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns the probability of each class given the other variables of each row, `[n, classes]`.

        Raises:
            SpaceError: the model has no label.
        """
        if self.label is None:
            raise SpaceError("this model has no class variable; name one as its `label`")
        return self._fitted.class_probabilities(self._grid.cells([batch]), self._prior_ratios)

    def prior_of_class_probabilities(self) -> Array | None:
        """Returns the prior of `class_probabilities` up to a factor, `[classes]`, or None if it is unknown."""
        if self._class_weights is None or not self._class_weights.any():
            return None
        return self._class_weights if self._prior_ratios is None else self._class_weights * self._prior_ratios

    def state(self) -> State:
        """Returns the fitted trees and histograms."""
        state: dict[str, Any] = {"chain": None if self._chain is None else asdict(self._chain)}
        if self._prior_ratios is not None:
            state["prior_ratios"] = self._prior_ratios.copy()
        if self._class_weights is not None:
            state["class_weights"] = self._class_weights.copy()
        return state

    def load(self, state: State) -> None:
        """Restores the model from a result of `state()`."""
        state = copy.deepcopy(state)
        self._chain = None if state["chain"] is None else restored(Chain, state["chain"])
        self._prior_ratios = state.get("prior_ratios")
        self._class_weights = state.get("class_weights")

    @property
    def _fitted(self) -> Chain:
        if self._chain is None:
            raise not_learned("TreeModel")
        return self._chain

    def _batch(self, cells: Cells, rng: np.random.Generator, *, free: Mask | bool = True) -> Batch:
        """Converts sampled cells to a batch that keeps the declared rules. Only the `free` columns may change.

        If a column had no known cell in the training rows, its cells are marked `UNKNOWN`, because they are guesses.
        """
        columns = zip(self._fitted.codings, self._grid.fields, strict=True)
        cells.states[:, [not coding.known and field.gap is not None for coding, field in columns]] = UNKNOWN
        if self._rules:
            cells = self._table.within_rules(cells, rng, _ranks(self._fitted) * free)
        return self._grid.batch(cells)


def _ranks(chain: Chain) -> Indices:
    """Returns the order, from 1, in which columns keep their values when a row is mended."""
    order = sorted((link.column for link in chain.links), key=lambda j: not chain.codings[j].known)
    return np.asarray(np.argsort(order) + 1, np.int64)
