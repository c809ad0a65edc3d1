"""`TreeModel`, the default model for tables."""

import copy
from collections.abc import Sequence
from dataclasses import asdict, replace
from functools import partial
from typing import Any, get_args

import numpy as np

from ....games import Batch, Privacy, Space, SpaceError
from ....games.data.preprocessing.schemas.allowed import mended
from ....games.data.preprocessing.schemas.declared_rules import DeclaredRules
from ....games.metadata.grid import PRESENT, UNKNOWN, Cells, Grid
from ....games.model_traits import ModelTags
from ....games.personal import Personal
from ....games.variables.variable import FEWEST_ROWS
from ....topology._support.values.mappings import without
from ..accounting import PrivacyPlan, ReleaseAccountant
from ..describing.description import Cost, Description, GameSummary, Options, Recommendation, prior_under_skew
from ..protocol import (
    Array,
    Indices,
    Mask,
    Source,
    State,
    TooFewRowsError,
    contributing,
    has_numeric_target,
    limited_threads,
    not_learned,
    require_at_least,
    require_choice,
    require_class,
)
from ..sampling import MessageNoise
from ..seeding import draw_seed
from ..states import restored
from . import inference
from .chain import Chain
from .class_prior import Prior, prior_ratios
from .clustered.clustering import MOSTLY, USUAL_LEAF
from .fitting import fit_chain
from .release import fewest_rows, private_rows
from .resampling import PostponedFit, Resampler
from .stand_ins import digest_of, draw_stand_ins
from .training_rows import PackedRows, WeightedRows, counted_row, effective_row, joined

_DISTINCT = 0.95
"""If this share of the private rows is distinct, equal received rows are taken for copies of one row."""

_FITTED_ROWS, _FITTED_PER_PRIVATE = 4000, 8
"""With `resample`, the model of all rows takes this many received rows, or this many per private row if more."""

_RELEASED_ROWS = 1000
"""The same with an adaptive release, which has little detail."""


_EFFECT_SCALE = 2.5
"""Each hop redraws the labels from a logistic regression, so its regularisation adds up for distant classes."""


_MESSAGE_FACTOR = 2
"""The factor on the size of messages, because a predictor learns from the rows of the last messages alone."""


def _recommend(game: GameSummary) -> Recommendation:
    """Recommends clusters, passing received rows on, a personal predictor, and a prior under label skew."""
    passes_on: Options = {"resample": True} if game.may_resample else {}
    if game.uses_recipe and game.is_built_in:
        return Recommendation(options=_target(game) | passes_on)
    if game.has_budget:
        return Recommendation()
    # A personal copy of the trees would inherit the options, but its prior should stay the player's own.
    has_copy = any(isinstance(spec.personal, Personal) and spec.personal.like_generator for spec in game.players)
    options: Options = {}
    if not has_copy and "label" not in game.given:
        if (prior := prior_under_skew(game.everyone)) is not None:
            options |= {"prior": prior, "effect_scale": _EFFECT_SCALE}
        # Another scale asks for the regression, which clusters replace.
        if game.is_built_in and game.given.get("effect_scale", _EFFECT_SCALE) == _EFFECT_SCALE:
            options["clusters"] = True
        if game.is_built_in:
            options |= passes_on
    if not game.is_built_in:
        return Recommendation(options=options)
    return Recommendation(options=options, message_factor=_MESSAGE_FACTOR, wants_predictor=True)


def _target(game: GameSummary) -> Options:
    """Returns the option that names the numeric target of all players, if they have one."""
    target, *others = game.targets
    return {} if others or target is None else {"target": target}


class TreeModel:
    """A model of tables. It draws each column from a decision tree, conditional on the columns drawn before.

    It supports categorical, binary, count and real-valued columns, weighted rows, and missing values. Generated numbers
    stay within the range of the training rows, and frequent values are reproduced exactly. If the model detects a rule
    in the training rows, such as that one date never precedes another, the generated rows follow it too. They always
    keep the rules that the table's schema declares. The label is drawn last, from a logistic regression. Trees are
    pruned by likelihood, so the model grows with the number of rows. Each call of `learn` replaces the last fit.

    Numeric columns have 6 to 32 bins, and a tree splits on at most 8 earlier columns. It uses only columns that are
    individually related to its target, so without clusters it finds a pure interaction only by chance. Dependence is
    not tested between features more than 200 positions apart, or 20 with a privacy budget. A column that the private
    rows lack is learned from received rows. Rows of other model kinds make missing values rarer.

    A rule says that one column determines another, is a monotone function of it, or never exceeds it. Detecting a
    monotone function takes about 20 distinct values. For other functions, each input must occur twice on average. Each
    player detects rules in its own rows, so it can miss one. Declared rules hold even if training rows break them, and
    cost no privacy budget.

    With `clusters`, up to four random partitions divide each class into small clusters. A row first draws a cluster,
    which gives its label and adjusts the probabilities of its categories. Up to 80 of its numbers come from the
    cluster's Gaussian, are shifted by the effects of its categories, and are mapped to the quantiles of their columns.
    Clusters grow with the number of numeric columns, so the classes of a wide table with few rows stay undivided. A
    small class gets a noisy mean and nearly the pooled covariance, because its exact moments would identify its rows.
    Clusters are used if at least half of the features are numeric and most rows have their label, and also for fewer
    than 2,000 rows without a class. Log-densities are then estimates.

    Unless the model is `faithful`, synthetic stand-ins replace the private rows before any such fit. They are drawn
    once, from a smoother model that has no category or exact number of fewer than five rows. The fewer rows a class has
    for its columns, the fewer stand-ins it gets. This weakens membership inference, but guarantees no ε.

    Every refit loses detail, so with `resample`, messages hold the stand-ins themselves. A `faithful` model fits its
    private rows once instead. If a run stops before it has fitted all rows, that fit uses generated rows for them.

    With a privacy budget, column histograms use 30 % of the budget, pairwise dependence scores 10 %, and contingency
    tables along their maximum spanning tree 60 %. The bins come from the declared schema, and the number of rows is
    public. A histogram's counts get noise with the standard deviation σ√(columns / 0.3) for the noise multiplier σ, and
    a run warns if that exceeds a quarter of the rows. An adaptive budget, which a column without bounds also gets,
    estimates the bins. With a label or a target, it then releases a histogram of each column, and one mean for each
    class or for each of two to five ranges of the target. From 4σ rows per column on, a Gaussian copula adds the
    correlations within these groups. With `resample`, messages hold rows of this release itself.

    docs/reference/models.md lists further limits.

    Arguments:
        space: the variables. To model the missing values and decimals of a table too, pass `model_gaps=True` when you
            load the table.
        label: the name of the class variable, or None if there is no class. The variable must be scalar and
            categorical.
        leaf: the minimum size of a leaf of a tree, as an equivalent number of private rows. Values below 10 apply to
            private rows only with `faithful`. A cluster has at least 0.7 times as many rows, and more in a wide table.
        prior: the class prior of `class_probabilities` once labelled rows have been received. `fitted` is the class
            shares of all training rows, `received` is those of the received rows, and `equal` treats all known classes
            alike. Generated rows and densities do not depend on it.
        effect_scale: the expected size of the effects of numeric columns on the label's log-odds. Larger values
            regularise the logistic regression less.
        clusters: whether small clusters with local Gaussians draw the numeric columns and the label, in tables that
            are mostly numeric. They keep far more detail than binned trees.
        resample: whether a player's messages mix synthetic rows for its private ones with received rows, by their
            weights. The model of all rows, which every public method uses, is then fitted only when it is needed.
            Rows that lack variables are never passed on. Do not use it if a neighbour sends real rows.
        target: the name of a numeric target, which an adaptive privacy budget describes in more detail.
        faithful: whether to model the private rows without protection, which suits only public data.
        privacy: a differential privacy budget. The private rows are then read once, through noisy marginals. If it is
            adaptive, these describe how the columns depend on the label or the `target`, and need no declared bounds.
        plan: the privacy plan, which gives the public number of private rows. If None, the private rows are counted.

    Raises:
        SpaceError: `label` is not a scalar categorical variable of the space, or `target` is no numeric one.
        ValueError: `leaf` is below 2, `effect_scale` is not a positive number, or `prior` is unknown.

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

    _faithful = False
    model_tags = ModelTags(label=True, gaps=True, privacy="release", refits=True, few_exchanges=True)
    _model_description = Description(
        cost=Cost(start=0.25, value=6e-7, libraries=("sklearn",)),
        recommend=_recommend,
        passes_rows_on=True,
        keeps_rules=True,
        gaussian_release=True,
    )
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
        resample: bool = False,
        target: str | None = None,
        faithful: bool = False,
        privacy: Privacy | None = None,
        plan: PrivacyPlan | None = None,
    ) -> None:
        require_class(space, label)
        if target is not None and not has_numeric_target(space, target):
            raise SpaceError(f"the target {target!r} is not a scalar numeric variable among {', '.join(space.names)}")
        require_at_least(2, leaf=leaf)
        require_choice("prior", prior, get_args(Prior))
        if not 0 < effect_scale < np.inf:
            raise ValueError(f"effect_scale is {effect_scale!r}, expected a positive number")
        self._effect_scale = effect_scale
        self._prior = prior
        self._faithful = faithful
        self._clustered = clusters
        self._resamples = resample
        self._target = target or label
        self._prior_ratios: Array | None = None
        self._class_weights: Array | None = None
        self.space, self._grid, self._leaf, self._plan = space, Grid(space), leaf, plan
        self._rules = DeclaredRules(self._grid.fields)
        self._label_name = label
        self._label = -1 if label is None else self._grid.places[label].start
        self.accountant = ReleaseAccountant(privacy) if privacy is not None and privacy.finite else None
        self.rows_needed = 0 if self.accountant is None else fewest_rows(len(self._grid.fields), self.accountant.budget)
        self._chain: Chain | None = None
        self._pending: PostponedFit | None = None  # the postponed fit that replaces `_chain`
        self._resampler: Resampler | None = None
        self._private_fit: tuple[WeightedRows, Chain] | None = None
        self._stand_ins: tuple[int, WeightedRows] | None = None  # with the digest of the rows that they replace
        self._seed: int | None = None
        self._released: Cells | None = None  # rows drawn from noisy marginals, which replace the private ones

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Fits the model to the weighted rows. A source may lack variables, which are then imputed.

        Raises:
            TooFewRowsError: there are no received rows, and fewer than five private ones that need protection.
        """
        sources = contributing(sources)
        if not sources:
            return
        own, unit = self._private_rows([source for source in sources if source.own])
        received = WeightedRows.of(self._grid, [source for source in sources if not source.own])
        if not own and not received:
            raise TooFewRowsError(f"expected at least {FEWEST_ROWS} private rows, as fewer cannot be protected")
        if self._resamples and own and own.know_all_columns(MOSTLY) and received.know_all_columns(1.0):
            resample = self._pass_on if self._is_adaptive or self._uses_stand_ins else self._resample
            resample(own, received, unit, draw_seed(rng))
        else:
            previous = self._chain if self._resampler is None else self._resampler.private
            self._chain = self._fit(own, received, unit, previous, rng)
            self._resampler = self._pending = None
        if self._label >= 0:
            classes = self._grid.fields[self._label].categories
            own_weights = own.class_weights(self._label, classes)  # With a budget, these rows come from the release.
            received_weights = received.class_weights(self._label, classes)
            self._prior_ratios = prior_ratios(self._prior, own_weights, received_weights)
            self._class_weights = own_weights + received_weights

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Draws n rows."""
        return self._batch(self._fitted, inference.sample(self._fitted, self._rules, n, rng), rng)

    def _generate_message(self, n: int, rng: np.random.Generator) -> Batch:
        """Draws the n rows of a message. With `resample`, these include received rows."""
        if self._resampler is None:
            return self.generate(n, rng)
        cells = self._resampler.sample(self._rules, n, rng)
        return self._batch(self._resampler.private, cells, rng)

    def _message_noise(self, n: int) -> MessageNoise:
        """Returns the noise of a message of n rows."""
        return MessageNoise() if self._resampler is None else self._resampler.noise(n)

    def _expected_variance(self, concentration: float, *, balanced: bool) -> float:
        """Returns the factor of `_message_noise` if all messages have one size, and their rows have equal weights."""
        return 1 - concentration if self._resamples and not balanced else 1.0

    def generate_given(self, condition: Batch, n: int, rng: np.random.Generator) -> Batch:
        """Draws n rows that agree with a condition, which is one row over some of the variables.

        Raises:
            ValueError: under the fitted model, rows that satisfy the condition are impossible or too rare to sample.
        """
        given = self._grid.cells([condition])
        drawn = inference.sample_given(self._fitted, self._rules, given, n, rng)
        return self._batch(self._fitted, drawn, rng, free=given.states[0] == UNKNOWN)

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
        if self._label < 0:
            raise SpaceError("this model has no class variable; name one as its `label`")
        return self._fitted.class_probabilities(self._grid.cells([batch]), self._prior_ratios)

    def _classifier_prior(self) -> Array | None:
        """Returns the prior of `class_probabilities` up to a factor, `[classes]`, or None if it is unknown."""
        if self._class_weights is None or not self._class_weights.any():
            return None
        return self._class_weights if self._prior_ratios is None else self._class_weights * self._prior_ratios

    def state(self) -> State:
        """Returns the fitted trees and histograms, for a checkpoint.

        With a privacy budget, the state also has the synthetic rows that were sampled from the noisy marginals and that
        replace the private rows.
        """
        if self._pending is not None and not self._pending.own:  # The resampler has all rows of the fit.
            return self._postponed_state(self._pending)
        return self._state_with({"chain": None if self._chain is None else asdict(self._fitted)})

    def _state_given(self, private: Sequence[Batch]) -> State:
        """Returns the state without carrying out a postponed fit, for a player that can supply its rows again."""
        pending = self._pending
        if pending is None or not pending.own.equals(replace(pending.own, cells=self._grid.cells(private))):
            return self.state()
        return self._postponed_state(pending)

    def _postponed_state(self, pending: PostponedFit) -> State:
        postponed = {"weights": pending.own.weights.copy(), **without(pending._asdict(), "own")}
        return self._state_with({"chain": None, "postponed": postponed})

    def _load_given(self, state: State, private: Sequence[Batch]) -> None:
        """Restores a result of `_state_given` exactly."""
        self.load(state)
        if self._pending is not None and self._pending.own:
            own = WeightedRows(self._grid.cells(private), self._pending.own.weights)
            self._pending = self._pending._replace(own=own)

    def _state_with(self, state: dict[str, Any]) -> State:
        if self._resamples:
            state["resampler"] = None if self._resampler is None else self._resampler.state()
            state["seed"] = self._seed
        if self._prior_ratios is not None:
            state["prior_ratios"] = self._prior_ratios.copy()
        if self._class_weights is not None:
            state["class_weights"] = self._class_weights.copy()
        if self.accountant is None:
            return state
        released = None if self._released is None else [array.copy() for array in self._released]
        return {**state, "privacy": {**self.accountant.state(), "released": released}}

    def load(self, state: State) -> None:
        """Restores the model from a result of `state()`.

        A player's checkpoint may hold a postponed fit. Rows of the model of its private rows then stand for these.
        """
        state = copy.deepcopy(state)
        self._chain = None if state["chain"] is None else restored(Chain, state["chain"])
        self._pending = self._private_fit = None
        self._resampler = None if state.get("resampler") is None else Resampler.load(state["resampler"])
        self._seed = state.get("seed")
        if self._resampler is not None and (postponed := state.get("postponed")):
            self._chain = self._resampler.private
            weights, seed = postponed["weights"], postponed["seed"]
            drawn = self._grid.cells([])
            if self._chain is not None:
                drawn = inference.sample(self._chain, self._rules, len(weights), np.random.default_rng(seed))
            own = WeightedRows(drawn, weights)
            self._pending = PostponedFit(own, postponed["unit"], seed, postponed.get("stand_ins", 0))
        self._prior_ratios = state.get("prior_ratios")
        self._class_weights = state.get("class_weights")
        if self.accountant is not None:
            self.accountant.load(state["privacy"])
            released = state["privacy"]["released"]
            self._released = None if released is None else Cells(*released)

    @property
    def _uses_stand_ins(self) -> bool:
        return self.accountant is None and not self._faithful

    @property
    def _is_adaptive(self) -> bool:
        return self.accountant is not None and self.accountant.budget.adaptive

    @property
    def _fitted(self) -> Chain:
        """The model of all training rows."""
        if (pending := self._pending) is not None:
            assert self._resampler is not None
            rows = self._resampler.received.unpacked()
            own = pending.own or rows.select(slice(pending.stand_ins))
            received = rows.select(slice(pending.stand_ins, None))
            # A row that arrives along several paths would look like a frequent one. Some tables do repeat their rows.
            if len(own.distinct()) >= _DISTINCT * len(own):
                received = received.distinct()
            received = received.thinned(max(_FITTED_ROWS, _FITTED_PER_PRIVATE * len(own)) if own else _RELEASED_ROWS)
            with limited_threads(1):  # The result must not depend on which caller needs it first.
                self._chain = self._fit(
                    own, received, pending.unit, self._resampler.private, np.random.default_rng(pending.seed)
                )
            self._pending = None
        if self._chain is None:
            raise not_learned("TreeModel")
        return self._chain

    def _private_rows(self, own: Sequence[Source]) -> tuple[WeightedRows, float]:
        """Returns the private rows or the synthetic rows that replace them, and the mean weight of a row."""
        rows = WeightedRows.of(self._grid, own)
        if self._uses_stand_ins:
            rows = self._stand_ins_for(rows)
        if not rows:
            return rows, 0.0
        if self.accountant is None:
            return rows, float(rows.weights.mean())
        if self._released is None:
            count = len(rows) if self._plan is None else self._plan.rows
            target = -1 if self._target is None else self._grid.places[self._target].start
            budget = self.accountant.budget
            self._released = private_rows(self._grid.fields, rows.cells, count, self._label, budget, target=target)
        self.accountant.used = True
        # The last bits of the sum depend on how missing values divide the private rows into sources.
        unit = float(f"{sum(s.weight for s in own):.12g}") / len(self._released.values)
        return WeightedRows(self._released, np.full(len(self._released.values), unit)), unit

    def _stand_ins_for(self, private: WeightedRows) -> WeightedRows:
        """Returns the stand-ins with the total weight of the private rows. Too few rows get none."""
        if len(private) < FEWEST_ROWS:
            return private.select(slice(0))
        digest = digest_of(private)
        if self._stand_ins is None or self._stand_ins[0] != digest:
            fit = partial(self._fit_alone, smooth=True)
            self._stand_ins = digest, draw_stand_ins(self._grid.fields, private.normalised(), self._label, fit)
        rows = self._stand_ins[1]
        return WeightedRows(rows.cells, rows.weights * private.weights.sum())

    def _resample(self, own: WeightedRows, received: WeightedRows, unit: float, seed: int) -> None:
        """Fits the private rows unless they are unchanged, and postpones the fit of all rows until it is needed."""
        if self._seed is None:  # A restored model repeats the fit of its private rows with this seed.
            self._seed = seed
        alone = own.normalised()
        if self._private_fit is None or not alone.equals(self._private_fit[0]):
            self._private_fit = alone, self._fit_alone(alone, np.random.default_rng(self._seed))
        self._chain = self._private_fit[1]
        self._resampler = Resampler(self._chain, float(own.weights.sum()), PackedRows.of(received))
        self._pending = PostponedFit(own, unit, seed) if received else None

    def _pass_on(self, synthetic: WeightedRows, received: WeightedRows, unit: float, seed: int) -> None:
        """Passes the synthetic rows on like received ones, because a model of them could only lose detail."""
        rows = WeightedRows(joined(synthetic.cells, received.cells), np.r_[synthetic.weights, received.weights])
        self._resampler = Resampler(None, 0.0, PackedRows.of(rows))
        self._chain = None
        self._pending = PostponedFit(WeightedRows.of(self._grid, []), 0.0, seed)
        if self._uses_stand_ins:
            self._pending = self._pending._replace(unit=unit, stand_ins=len(synthetic))

    def _fit_alone(self, own: WeightedRows, rng: np.random.Generator, *, smooth: bool = False) -> Chain:
        return self._fit(own, WeightedRows.of(self._grid, []), 1.0, None, rng, smooth=smooth)

    def _fit(
        self,
        own: WeightedRows,
        received: WeightedRows,
        unit: float,
        previous: Chain | None,
        rng: np.random.Generator,
        *,
        smooth: bool = False,
    ) -> Chain:
        """Fits a chain. `unit` is the weight of a private row, and `previous` imputes unknown cells."""

        cells = joined(own.cells, received.cells)
        weights = np.r_[own.weights, received.weights]
        real_row = max(unit, effective_row(weights))
        one_row = counted_row(weights, len(own))
        return fit_chain(
            self._grid.fields,
            cells,
            self._imputed(cells, previous, rng),
            weights / one_row,
            real=len(own),
            label=self._label,
            leaf=(max(self._leaf, USUAL_LEAF) if smooth else self._leaf) * real_row / one_row,
            rows=weights.sum() / real_row,
            declared=self._rules,
            rng=rng,
            effect_scale=self._effect_scale,
            clustered=self._clustered,
            noisy=self._is_adaptive,
            smooth=smooth,
            synthetic=self._uses_stand_ins and not smooth,
        )

    def _batch(self, chain: Chain | None, cells: Cells, rng: np.random.Generator, *, free: Mask | bool = True) -> Batch:
        """Converts sampled cells to a batch that keeps the declared rules. Only the `free` columns may change.

        If a column had no known cell in the training rows, its cells are marked `UNKNOWN`, so that receivers ignore
        them. `chain` is None if all cells are passed on.
        """
        if chain is not None:
            columns = zip(chain.codings, self._grid.fields, strict=True)
            cells.states[:, [not coding.known and field.gap is not None for coding, field in columns]] = UNKNOWN
        if self._rules:
            ranks = np.arange(1, len(self._grid.fields) + 1) if chain is None else _ranks(chain)
            cells = mended(self._rules, cells, ranks * free, rng)
            broken = self._rules.broken(cells)
            if (left := np.asarray(broken.any(axis=0))).any():
                if left.all():
                    rule = self._rules.clauses[int(broken[:, 0].argmax())].text
                    raise inference.ConditionError(f"the model finds no row that keeps {rule!r} and the other rules")
                cells = cells.select(np.where(left, rng.choice(np.flatnonzero(~left), len(left)), np.arange(len(left))))
        return self._grid.batch(cells)

    def _imputed(self, cells: Cells, previous: Chain | None, rng: np.random.Generator) -> Cells:
        """Returns the training rows with their unknown cells imputed.

        The cells are sampled from the previously fitted model. If there is no such model, or it has never seen one of
        the columns, each unknown cell is copied from a random known cell of its column.
        """
        unknown = cells.states == UNKNOWN
        columns = [int(j) for j in np.flatnonzero(unknown.any(axis=0) & ~unknown.all(axis=0)) if j != self._label]
        if columns and previous is not None and all(previous.codings[j].known for j in columns):
            return inference.complete(previous, self._rules, cells, rng, quick=True)
        values, states = cells.values.copy(), np.where(unknown, PRESENT, cells.states)
        for j in columns:
            donors = rng.choice(np.flatnonzero(~unknown[:, j]), unknown[:, j].sum())
            values[unknown[:, j], j], states[unknown[:, j], j] = cells.values[donors, j], cells.states[donors, j]
        return Cells(values, states)


def _ranks(chain: Chain) -> Indices:
    """Returns the order, from 1, in which columns keep their values when a row is mended."""
    order = sorted((link.column for link in chain.links), key=lambda j: not chain.codings[j].known)
    return np.asarray(np.argsort(order) + 1, np.int64)
