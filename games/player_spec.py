"""The specification of one player."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from ..topology.old_names import compatible, forward_moved_names, warn_old
from ..topology.plugins import Reference, load_plugin
from .adversaries import RULES, Attack, Defence, Screen, Trust, Verifier
from .data.columns import Column
from .errors import GameError
from .families.base import Array, ExponentialFamily
from .families.discrete import MOST_CELLS
from .gossip import Gossip
from .model_traits import ModelFactory, ModelTraits, Tabulated
from .privacy import Privacy, released_mean
from .space import Batch, Space, require_count
from .step_size import StepSize

MAX_ROWS = 100_000
"""The longest message that players accept, in rows."""


@dataclass(frozen=True)
class Stream:
    """Real rows that are new in each move: drawn at random from all that a player has, which stand for their source.

    Arguments:
        rows: how many a move learns from.
        shared: whether players with the same rows draw the same ones in the n-th move.

    Raises:
        ValueError: fewer rows than 1.
    """

    rows: int
    shared: bool = False

    def __post_init__(self) -> None:
        require_count("rows of a stream are", self.rows)


@compatible
@dataclass(frozen=True, eq=False)
class PlayerSpec:
    """What one player brings to the game.

    Arguments:
        family: the exponential family that the player learns; None for another black box.
        model: a function without arguments that makes the black box; None for the family's own model.
        data: private rows to learn from; None for a player that has none. Besides a batch it may be a dictionary of
            arrays by variable, `[n, *shape]` each, or the array of the only variable; `parts` has the batch. Rows that
            lack different variables (a label, a modality) come as several batches, each over a part of the model's
            space.
        holdout: complete private rows that are kept for evaluation and not learned from.
        smoothing: pseudo-count λ of the conjugate prior on the private data.
        step: step size of the family's own model.
        start: where the family's own model starts: at the best response to the private data alone (`data`), or at the
            family's reference member, which knows nothing (`reference`).
        samples: rows in every message it publishes.
        gossip: whom it tells or asks, and how often.
        class_shares: share of each class among the private rows, `[k]`, where the rows hold no label: what the
            laboratory knows for its predictions. The player never sees it.
        label: the variable that is the class of the rows, where the laboratory knows it; the player is not told
            which variable that is.
        summary: instead of `data` and `holdout`, where the rows are not known: see `without_rows`. Theory goes by it;
            only a player with rows can be built and play.
        conduct: its attack: what it sends instead of its model's rows; None for an honest player. Predictions
            take every player for honest, except `predict_poisoned`.
        defence: a combination of screening, trust and clipping, in place of a `rule`. It may also be a function
            `(parts, seed=…, index=…)` that creates an `agents.weighting.Weighting` for the private rows `parts`.
        verifier: drops rows of what it hears before it learns from them; None for nothing.
        privacy: budget of differential privacy of its private rows; None for no privacy. Of a family, theory goes by
            the statistics that are released.
        space: the variables of the black box that `model` makes. Where it is None, one model more is built to ask for
            them.
        commons: whether this is a shared pool of rows and no learner. It stores what it is sent, and gives it out
            again, together with its own rows, which are public. `family` or `model` then only say which variables it
            has.
        columns: of the table that the rows come from, which say what the numbers of categories mean. The player never
            sees them.
        owner: the name in the table's player column; None if there is no such column.
        stream: new private rows for each move; None to learn from all of them each time.
        holdout_with_gaps: where rows of `data` lack variables, all held-out rows, in batches like those of `data`.
            Their gaps must arise in the same way as those of `data`, because audits compare the two. If it is empty,
            audits test complete rows only.
        rule: the weighting rule, which chooses the player's weights anew at each move: `screen`, `trust`, or your own
            function or object, which gets an `agents.WeightContext`. With None the weights are those of the graph.
        metrics: name → a function or object that gets an `agents.MetricContext` at measurements and returns a number.
    """

    family: ExponentialFamily | None = None
    model: Callable[[], Any] | None = None
    data: Batch | tuple[Batch, ...] | Mapping[str, Any] | NDArray[Any] | None = None
    holdout: Batch | None = None
    smoothing: float = 0.0
    step: StepSize = field(default_factory=StepSize)
    start: Literal["data", "reference"] = "data"
    samples: int = 100
    gossip: Gossip = field(default_factory=Gossip)
    class_shares: NDArray[np.float64] | None = None
    label: str | None = None
    summary: "DataSummary | None" = None
    conduct: Attack | None = None
    defence: Defence | Callable[..., Any] | None = None
    verifier: Verifier | None = None
    privacy: Privacy | None = None
    space: Space | None = None
    commons: bool = False
    columns: tuple[Column, ...] = ()
    owner: str | None = None
    stream: Stream | None = None
    holdout_with_gaps: tuple[Batch, ...] = ()
    rule: Callable[..., Any] | Screen | Trust | Reference | None = None
    metrics: Mapping[str, Callable[..., float | None] | Reference] = field(default_factory=dict)

    def __repr__(self) -> str:
        traits: ModelTraits | None = vars(self.model).get("traits") if self.model is not None else None  # builds none
        known = traits or self.family
        model = "a model" if known is None else known.name
        owner = "" if self.owner is None else f" of {self.owner}"
        return f"<PlayerSpec: {model} with {self.rows:,} private rows{owner}>"

    def __post_init__(self) -> None:
        if isinstance(self.verifier, Privacy):  # which was the fifteenth argument
            warn_old("PlayerSpec() with privacy in fifteenth place", "give it by name")
            object.__setattr__(self, "privacy", self.verifier)
            object.__setattr__(self, "verifier", None)
        if self.model is not None and not isinstance(self.model, ModelFactory):
            object.__setattr__(self, "model", ModelFactory(self.model))
        if self.rule is not None and self.defence is not None:
            raise GameError("a player has a weighting rule and a defence, which both set its weights; leave one out")
        if self.rule is not None and not isinstance(self.rule, Screen | Trust):
            object.__setattr__(self, "rule", load_plugin("weighting rule", self.rule, RULES))
        if self.metrics or not isinstance(self.metrics, dict):
            object.__setattr__(self, "metrics", _loaded_metrics(self.metrics))
        has_budget = self.privacy is not None and self.privacy.finite
        if self.commons:  # it has no secrets, forgets nothing by default, and takes whole steps
            if has_budget:
                raise GameError(
                    "a commons gives its rows away, so that it cannot have a budget of privacy; leave one out"
                )
            if self.gossip.memory is None:
                object.__setattr__(self, "gossip", replace(self.gossip, memory="accumulate"))
            object.__setattr__(self, "step", StepSize())
        if self.family is None and self.model is None:
            raise GameError("a player needs a family or a model")
        require_count("samples of a message are", self.samples, error=GameError)
        if isinstance(self.data, np.ndarray):
            if len(self.variables.names) != 1:
                names = ", ".join(self.variables.names)
                raise GameError(f"data is one array, but the model has several variables: give a dictionary of {names}")
            object.__setattr__(self, "data", {self.variables.names[0]: self.data})
        if isinstance(self.data, Mapping):
            object.__setattr__(self, "data", self.variables.batch(self.data))
        if self.start not in ("data", "reference"):
            raise GameError(f"start is {self.start!r}, expected 'data' or 'reference'")
        if self.family is not None and isinstance(self.data, tuple):
            raise GameError(
                f"data of the {self.family.name} family came in {len(self.data)} batches, but an exponential family "
                "learns from whole rows: give it one batch, or take a model with `complete`"
            )
        if not self.smoothing >= 0 or not np.isfinite(self.smoothing):
            raise GameError(f"smoothing is {self.smoothing}, expected a pseudo-count of at least 0")
        if self.stream is not None and (self.smoothing or has_budget):
            raise GameError("a player with a stream of new rows has smoothing or a budget of privacy; leave one out")
        shares = self.class_shares
        if shares is not None and not (np.ndim(shares) == 1 and (shares >= 0).all() and abs(shares.sum() - 1) < 1e-6):
            raise GameError(f"class shares are {shares}, expected numbers of at least 0 that sum to 1")
        if self.summary is not None:
            if self.data is not None or self.holdout is not None or self.holdout_with_gaps:
                raise GameError("a player has rows and a summary of rows, expected one of them; leave the summary out")
            shape = None if self.summary.statistics is None else self.summary.statistics.shape
            if self.family is not None and shape != (self.family.size,):
                raise GameError(
                    f"the summary of a player of the {self.family.name} family has statistics of shape {shape}, "
                    f"expected {(self.family.size,)}; make it by without_rows"
                )

    @property
    def traits(self) -> ModelTraits | None:
        """The traits of the black box; None for the family's own model."""
        return self.model.traits if isinstance(self.model, ModelFactory) else None

    @property
    def variables(self) -> Space:
        """The variables of the player's model."""
        if self.family is not None and self.model is None:
            return self.family.space
        if self.space is not None:
            return self.space
        assert self.traits is not None  # a player has a family or a model
        return self.traits.space

    @property
    def table(self) -> Tabulated | None:
        """The player's model as made, if it is a joint table; models over too many cells to be one are not asked."""
        if self.model is None or self.variables.cells > MOST_CELLS or self.traits is None:
            return None
        return self.traits.table

    @property
    def weighting(self) -> Any:
        """The `rule` or the `defence`, with the built-in rules as a `Defence`; None if the player has neither."""
        if isinstance(self.rule, Screen):
            return Defence(screen=self.rule)
        if isinstance(self.rule, Trust):
            return Defence(trust=self.rule)
        return self.defence if self.rule is None else self.rule

    @property
    def compares(self) -> bool:
        """Whether the weights depend on private rows. A custom defence does, unless its attribute `compares` is False.

        A custom rule does not count, because it has no access to the rows of a player with a privacy budget.
        """
        if self.rule is not None:
            return isinstance(self.rule, Screen | Trust)
        return self.defence is not None and bool(getattr(self.defence, "compares", True))

    @property
    def parts(self) -> tuple[Batch, ...]:
        """The private rows, those that hold the same variables together; nothing where there are none, or not here.

        A player learns from each part with a share of α_ii in proportion to its rows.
        """
        batches = self.data if isinstance(self.data, tuple) else (self.data,)
        return tuple(batch for batch in batches if isinstance(batch, Batch) and batch)

    @property
    def holdout_parts(self) -> tuple[Batch, ...]:
        """All held-out rows for evaluation: `holdout`, unless `holdout_with_gaps` has more rows."""
        complete = (self.holdout,) if self.holdout else ()
        return max(complete, self.holdout_with_gaps, key=lambda parts: sum(map(len, parts)))

    @property
    def rows(self) -> int:
        """Number of private rows, wherever they are."""
        return sum(map(len, self.parts)) if self.summary is None else self.summary.rows

    @property
    def private(self) -> Privacy | None:
        """The budget of privacy, where there are rows and it is finite."""
        return self.privacy if self.privacy is not None and self.privacy.finite and self.rows else None

    def mean_statistics(self) -> NDArray[np.float64]:
        """Mean statistics of the private rows before smoothing, `[size]`; with privacy, those that are released.

        Raises:
            GameError: there is no family, or no row.
            PrivacyError: see `games.privacy.released_mean`.
        """
        if self.family is None or not self.rows:
            raise GameError("only players with an exponential family and rows have mean statistics")
        if self.summary is not None:
            return np.asarray(self.summary.statistics, np.float64)
        if self.private is not None:
            return released_mean(self.family, self.parts[0], self.private)
        return self.family.mean_statistics(self.parts[0])

    def private_mean(self) -> NDArray[np.float64]:
        """μ̂, the smoothed mean statistics of the private data; the reference where there is none: `[size]`."""
        if self.family is None:
            raise GameError("only players with an exponential family have mean statistics")
        if not self.rows:
            return self.family.reference
        return self.family.smooth(self.mean_statistics(), self.rows, self.smoothing)

    def initial_mean(self) -> NDArray[np.float64] | None:
        """μ before the first move, `[size]`; None where the private rows decide it."""
        if self.family is not None and (self.start == "reference" or not self.rows):
            return self.family.reference
        return None


def _loaded_metrics(metrics: Any) -> dict[str, Callable[..., Any]]:
    if not isinstance(metrics, Mapping) or not all(isinstance(name, str) and name.isidentifier() for name in metrics):
        raise GameError(
            f"metrics are {metrics!r:.80}, expected a mapping from names of letters, digits and _ to functions"
        )
    return {name: load_plugin("player metric", metric) for name, metric in metrics.items()}


@dataclass(frozen=True, eq=False)
class DataSummary:
    """Stands for private rows in a `PlayerSpec`: all that the closed forms need of them, and no row.

    Of very few rows it tells much: the mean statistics of a single row are the row.

    Arguments:
        rows: number of private rows, at least 1.
        statistics: their mean statistics before smoothing, `[size]`; None for a black box.
        class_shares: share of each class among them, `[k]`; None where they do not all hold `label`.
        label: the variable that is their class; None where there is none.
        variables: what the rows hold: one space for each batch of `PlayerSpec.parts`, and that of held-out rows.

    Raises:
        ValueError: no rows, or statistics or class shares that are no vectors of finite numbers.
    """

    rows: int
    statistics: NDArray[np.float64] | None
    class_shares: NDArray[np.float64] | None
    label: str | None
    variables: tuple[Space, ...]

    def __post_init__(self) -> None:
        if self.rows < 1 or not self.variables:
            raise ValueError(
                f"a summary of {self.rows} rows over {len(self.variables)} spaces, expected at least 1 of each; "
                "a player without rows has no summary"
            )
        for name in ("statistics", "class_shares"):
            value = getattr(self, name)
            if value is not None and (np.ndim(value) != 1 or not np.isfinite(value).all()):
                raise ValueError(f"{name} of a summary are {value}, expected a vector of finite numbers")


def without_rows(spec: PlayerSpec) -> PlayerSpec:
    """The specification with a `DataSummary` in the place of the rows, those held out included.

    Whatever theory says of a game is the same, to the last bit, of the game without rows; only joint tables need more
    than the summary. A specification that holds no rows is handed back as it is. Of a player with privacy there are the
    statistics that it releases, and no class shares, in the summary or beside it.

    The class is `spec.label`; where that is None, the only scalar categorical variable of the rows.

    >>> import numpy as np
    >>> from nashgossip.games import Gaussian
    >>> family = Gaussian((2,))
    >>> spec = PlayerSpec(family, data=family.space.batch({"x": [[1.0, 2.0], [3.0, 6.0]]}))
    >>> lean = without_rows(spec)
    >>> lean.data, lean.rows, lean.private_mean()
    (None, 2, array([2., 4.]))
    """
    lean, secret = replace(spec, data=None, holdout=None, holdout_with_gaps=()), spec.private is not None
    if secret:
        lean = replace(lean, class_shares=None, columns=())
    if not spec.parts:
        return lean
    spaces = tuple(rows.space for rows in spec.parts)
    labels = {spec.label} if spec.label is not None else {label_of(space) for space in spaces} - {None}
    label = labels.pop() if len(labels) == 1 else None
    labelled = label is not None and all(label in space for space in spaces)
    summary = DataSummary(
        rows=spec.rows,
        statistics=None if spec.family is None else spec.mean_statistics(),
        class_shares=class_shares_among(spec.parts, str(label)) if labelled and not secret else None,
        label=label,
        variables=(spec.variables,) if secret else row_spaces(spec),  # the pattern of gaps is private too
    )
    return replace(lean, summary=summary)


def row_spaces(spec: PlayerSpec) -> tuple[Space, ...]:
    """The variables that a player's rows hold: those of each part, and those of held-out rows."""
    if spec.summary is not None:
        return spec.summary.variables
    return tuple(rows.space for rows in (*spec.parts, spec.holdout, *spec.holdout_with_gaps) if rows is not None)


def exchangeable_rows(spec: PlayerSpec) -> tuple[tuple[Batch, ...], tuple[Batch, ...]]:
    """Training rows and held-out rows that differ only in whether the player learned from them.

    Rows with gaps may differ from complete rows in their other values too, and they match other rows more easily. If
    only complete rows were held out, the training rows with gaps are therefore left out.
    """
    if spec.holdout_with_gaps:
        return spec.parts, spec.holdout_with_gaps
    held = spec.holdout
    shared = tuple(v for v in (held.space if held else ()) if any(v.name in part.space for part in spec.parts))
    if not held or not shared:
        return (), ()
    complete = [part for part in spec.parts if all(v.name in part.space for v in shared)]
    space = Space(tuple(v for v in complete[0].space if v.name in held.space) if complete else shared)
    return tuple(part.restrict(space) for part in complete), (held.restrict(space),)


def label_of(space: Space) -> str | None:
    """The name of the space's only scalar categorical variable; None if there is none or more than one."""
    return space.labels[0] if len(space.labels) == 1 else None


def class_histogram(batch: Batch, label: str) -> Array:
    """The share of each class among the rows: `[k]`, all 0 for no rows."""
    counts = np.bincount(batch[label].reshape(-1), minlength=batch.space[label].categories or 0)
    return np.asarray(counts / max(len(batch), 1))


def class_shares_among(parts: Sequence[Batch], label: str) -> Array:
    """The share of each class among the rows of several batches, at least one row in all: `[k]`."""
    counts = sum(len(rows) * class_histogram(rows, label) for rows in parts)
    return np.asarray(counts / sum(map(len, parts)))


forward_moved_names(__name__)
