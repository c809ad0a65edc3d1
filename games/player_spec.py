"""The specification of one player."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Literal, cast, get_args

import numpy as np
from numpy.typing import NDArray

from ..topology._support.plugins import Reference, load_plugin
from ..topology._support.values.arrays import Array
from ..topology._support.values.counts import require_count, require_number
from .adversaries import RULES, Attack, Defence, Screen, Trust, Verifier
from .errors import GameError
from .exchange.settings import Exchange
from .families.base import ExponentialFamily
from .families.discrete import MOST_CELLS
from .gossip import Gossip
from .learned_weights import NOT_PRIVATE, LearnedWeights
from .messages.encoding import is_lossy
from .metadata.columns import Column
from .metadata.row_groups import RowGroups
from .model_traits import ModelFactory, ModelTraits, ReleaseKind, Tabulated, require_adapted, tags_of
from .named.rows import Codebook
from .personal import Personal
from .privacy import Privacy, PrivacyError, released_mean
from .releases.kept import Query, Release
from .space import Batch, Space
from .specs.data_summary import DataSummary
from .step_size import StepSize

SenderKind = Literal["generate", "pass-on"]
"""Where the rows of a message come from; see `PlayerSpec.sender`."""

MAX_ROWS = 100_000
"""Players accept a message only if it has at most this many rows."""


@dataclass(frozen=True)
class Stream:
    """A stream of real data, simulated by sampling new rows from the player's private rows at each move.

    Arguments:
        rows: the number of rows that each move trains on.
        shared: whether players with the same private rows draw the same sample in their n-th move. Players with
            different rows draw from the same relative positions.

    Raises:
        ValueError: `rows` is below 1.
    """

    rows: int
    shared: bool = False

    def __post_init__(self) -> None:
        require_count("rows of a stream are", self.rows)


@dataclass(frozen=True, eq=False)
class PlayerSpec:
    """The model, data and behaviour of one player.

    Arguments:
        family: the exponential family that the player fits; None for a black-box model.
        model: a function that takes no arguments and creates the black-box model; None to use the model of the family.
        data: the private training rows, or None. It may be a batch, a dictionary with an array `[n, *shape]` for each
            variable, or one array if there is only one variable; `parts` has the resulting batch. If rows lack
            different variables, such as a label or a modality, give several batches, each over a subset of the model's
            variables.
        holdout: complete private rows that are used for evaluation and not for training.
        smoothing: the pseudo-count λ of the conjugate prior on the private data.
        step: the step size of the family's model.
        start: the initial state of the family's model. With `data`, the model starts at the best response to the
            private data alone. With `reference`, it starts at the family's reference distribution, which does not
            depend on data.
        samples: the number of rows in each message that the player sends.
        gossip: the push or pull policy, fan-out, interval and memory.
        class_shares: the class proportions of unlabelled private rows, `[k]`. The driver uses them for predictions, and
            the player never sees them.
        label: the name of the class variable, if the driver knows it. The player does not use it.
        summary: a `DataSummary` that replaces `data` and `holdout` where the rows are not available; see
            `without_rows`. The summary is enough for theoretical predictions, but building and running a player
            requires its rows.
        conduct: the attack of a Byzantine player; None for an honest player. The attack replaces the rows that the
            player's model generates. All predictions except `predict_poisoned` assume honest players.
        defence: a combination of screening, trust and clipping, in place of a `rule`. It may also be a function
            `(parts, seed=…, index=…)` that creates an `agents.weighting.rules.Weighting` for the private rows `parts`.
        verifier: filters received rows before training; None to keep all rows.
        privacy: the differential privacy budget for the private rows; None for no privacy. For a family, the theory
            uses the released statistics.
        space: the variables of the model that `model` creates. If it is None, an extra model is built to read them.
        commons: whether the player is a shared pool of rows rather than a learner. A commons stores the rows that it
            receives and redistributes them together with its own rows. The commons' own rows are public. `family` or
            `model` then only defines its variables.
        columns: the columns of the source table. The columns map category codes to their values. Only the user's
            functions see them.
        owner: the player's name in the player column of the source table; None if there is no such column.
        stream: the settings for sampling new private rows at each move; None to train on all private rows in every
            move.
        holdout_with_gaps: all held-out rows, including those with missing variables, grouped into batches in the same
            way as `data`. It is used if some rows of `data` lack variables. Values must be missing for the same reasons
            as in `data`, because privacy audits compare the two sets. If this tuple is empty, the audits test complete
            rows only.
        rule: the weighting rule, which chooses the player's weights anew at each move: `learned`, `screen`, `trust`,
            or your own function or object, which gets an `agents.WeightContext`. With None the weights are those of
            the graph.
        metrics: player metrics by name. Each is a function or object that gets an `agents.MetricContext` whenever
            metrics are recorded, and returns a number.
        personal: a second model that learns from the private and the received rows, and never sends anything. Test
            scores and gains then refer to it. Give a `Personal`, or just its `kind`, such as a `torch.nn.Module`.
        exchange: None in the game. For a baseline that exchanges parameters, give an `Exchange` or just its method,
            such as `d-psgd`. All players need the same value.
        encoders: a short text that identifies the encoder of each variable that holds features, by variable name.
            Players that share a variable need the same encoder for it.
        awaits: the names of variables that the private rows lack, such as the label. The player sends nothing until it
            has trained on each of them, because it could only send random values.
        release: what a black-box model learns from. `protected` stand-ins hide the private rows, but guarantee no ε.
            With `real`, it gets the rows themselves, and copies of identifiable ones are withheld from the messages.
            With `public`, not even these are. None means `ModelTags.release`. A finite `privacy` always means `budget`.
        sender: where the rows of a black-box model's messages come from: the model (`generate`), or its training
            mixture (`pass-on`). Rows of a model of the real rows alone then stand for these. A move whose mixture has
            rows that lack variables generates its messages.
        target: the name of the numeric variable that is predicted, which a release describes in more detail.
        bounds: public bounds `[low, high]` by variable, or a list of them with one for each value of an array. The
            release of arrays under a budget clips the private values to them. The default is the bounds that the
            variables declare. Experiments convert them from the units of the file to the scale of the variables.
        kept_release: holds the player's one release if its privacy noise is secret, unless it uses DP-SGD. It is set
            automatically. A copy by `dataclasses.replace` shares it, unless the copy has other rows, another model or
            another budget.
        groups: the groups of the rows, for privacy audits. An experiment with `data.group` sets it.
        pixels: the names of the images that were scaled from bytes. `Rows` have them on the scale from 0 to 255.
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
    class_shares: Array | None = None
    label: str | None = None
    summary: DataSummary | None = None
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
    rule: Callable[..., Any] | LearnedWeights | Screen | Trust | Reference | None = None
    metrics: Mapping[str, Callable[..., float | None] | Reference] = field(default_factory=dict)
    personal: Personal | Any = None
    exchange: Exchange | Any = None
    encoders: Mapping[str, str] = field(default_factory=dict)
    awaits: tuple[str, ...] = ()
    release: ReleaseKind | None = field(default=None, kw_only=True)
    sender: SenderKind = field(default="generate", kw_only=True)
    target: str | None = field(default=None, kw_only=True)
    bounds: Mapping[str, Any] = field(default_factory=dict, kw_only=True)
    kept_release: Release | None = field(default=None, kw_only=True)
    groups: RowGroups | None = field(default=None, kw_only=True)
    pixels: tuple[str, ...] = field(default=(), kw_only=True)
    _initial: Array | None = field(default=None, kw_only=True)  # The start of a branch, for theory.

    def __repr__(self) -> str:
        # Only cached traits are read, so that no model is built.
        known = getattr(self.model, "known_traits", None) or self.family
        model = "a model" if known is None else known.name
        owner = "" if self.owner is None else f" of {self.owner}"
        return f"<PlayerSpec: {model} with {self.rows:,} private rows{owner}>"

    def __post_init__(self) -> None:
        if isinstance(cast("object", self.gossip), str | Mapping):
            raise GameError(f"gossip is {self.gossip!r}, expected a games.Gossip, such as Gossip(fan_out=2)")
        self._expand_shorthands()
        if self.personal is not None and self.commons:
            raise GameError("a commons does not train a model, so it cannot have a personal one; leave one out")
        if self.rule is not None and self.defence is not None:
            raise GameError("a player has a weighting rule and a defence, which both set its weights; leave one out")
        if isinstance(self.rule, LearnedWeights):
            self._prepare_learned_weights()
        if self.commons:
            self._prepare_commons()
        if self.family is None and self.model is None:
            raise GameError("a player needs a family or a model")
        require_count("samples of a message are", self.samples, error=GameError)
        self._convert_data()
        self._check_training()
        self._check_summary()
        self._check_stages()
        self._set("kept_release", self._own_release())

    def _set(self, name: str, value: Any) -> None:
        """Sets a field of this frozen object during its construction."""
        object.__setattr__(self, name, value)

    @property
    def _has_budget(self) -> bool:
        return self.privacy is not None and self.privacy.finite

    def _expand_shorthands(self) -> None:
        if self.model is not None and not isinstance(self.model, ModelFactory):
            if not isinstance(self.model, type):
                require_adapted(self.model)
            self._set("model", ModelFactory(self.model))
        if self.personal is not None and not isinstance(self.personal, Personal):
            self._set("personal", Personal(self.personal))
        if self.exchange is not None:
            self._set("exchange", Exchange.of(self.exchange))
        if not isinstance(self.rule, LearnedWeights | Screen | Trust | None):
            self._set("rule", load_plugin("weighting rule", self.rule, RULES))
        if self.metrics != {}:
            self._set("metrics", _loaded_metrics(self.metrics))

    def _prepare_commons(self) -> None:
        """Applies the rules of a commons: its rows are public, it keeps all by default, and its step size is 1."""
        if self._has_budget:
            raise GameError("a commons shares its rows, so it cannot have a privacy budget; leave one out")
        if self.gossip.memory is None:
            self._set("gossip", replace(self.gossip, memory="accumulate"))
        self._set("step", StepSize())

    def _convert_data(self) -> None:
        """Converts an array or a dictionary of arrays to a batch."""
        if isinstance(self.data, np.ndarray):
            if len(self.variables.names) != 1:
                names = ", ".join(self.variables.names)
                raise GameError(f"data is one array, but the model has several variables: give a dictionary of {names}")
            self._set("data", {self.variables.names[0]: self.data})
        if isinstance(self.data, Mapping):
            self._set("data", self.variables.batch(self.data))

    def _check_training(self) -> None:
        if self.start not in ("data", "reference"):
            raise GameError(f"start is {self.start!r}, expected 'data' or 'reference'")
        if self.family is not None and isinstance(self.data, tuple):
            raise GameError(
                f"data of the {self.family.name} family is in {len(self.data)} batches, but an exponential family "
                "learns from whole rows: give it one batch, or take a model with `complete`"
            )
        require_number("smoothing is", self.smoothing, least=0, error=GameError)
        if self.stream is not None and (self.smoothing or self._has_budget):
            raise GameError("a player with a stream of new rows has smoothing or a privacy budget; leave one out")
        shares = self.class_shares
        if shares is not None and not (np.ndim(shares) == 1 and (shares >= 0).all() and abs(shares.sum() - 1) < 1e-6):
            raise GameError(f"class shares are {shares}, expected numbers of at least 0 that sum to 1")

    def _check_summary(self) -> None:
        if self.summary is None:
            return
        if self.data is not None or self.holdout is not None or self.holdout_with_gaps:
            raise GameError("a player has rows and a summary of rows, expected one of them; leave the summary out")
        shape = None if self.summary.statistics is None else self.summary.statistics.shape
        if self.family is not None and shape != (self.family.size,):
            raise GameError(
                f"the summary of a player of the {self.family.name} family has statistics of shape {shape}, "
                f"expected {(self.family.size,)}; make it by without_rows"
            )

    def _check_stages(self) -> None:
        if self.release is None and self.sender == "generate":
            return
        if self.release not in (*get_args(ReleaseKind), None):
            raise GameError(f"release is {self.release!r}, expected one of {', '.join(get_args(ReleaseKind))}")
        if self.sender not in get_args(SenderKind):
            raise GameError(f"sender is {self.sender!r}, expected one of {', '.join(get_args(SenderKind))}")
        if self.family is not None and (self.release == "protected" or self.sender == "pass-on"):
            raise GameError(
                "an exponential family neither learns from protected stand-ins nor passes rows on, because its exact "
                "predictions would not hold; take a black-box model, such as naive-bayes"
            )

    def _own_release(self) -> Release | None:
        """Returns the release for this player's rows, model and budget, or None if it keeps none."""
        if self.privacy is None or not self.privacy.secret or self.private is None:
            return None
        if self.family is not None and self.model is not None:
            raise PrivacyError(
                "a player with a budget has a family and a model, which would each make a release; leave one out"
            )
        if self.traits is not None and not (self.traits.keeps_release or self.is_measured):
            return None
        return (self.kept_release or Release()).for_query(Query(self.model or self.family, self.privacy, self.parts))

    def _prepare_learned_weights(self) -> None:
        """Checks the settings for the rule `learned`, and switches a player with a neighbour limit to pull gossip."""
        if self._has_budget and (self.data is not None or self.summary is not None):
            raise GameError(NOT_PRIVATE)
        if self.gossip.echo:
            raise GameError(
                "learned weights cannot judge a player's own output, which repeats the rows that they are validated "
                "on; leave the rule or gossip.echo out"
            )
        if not self.neighbour_limit:
            return
        gossip = self.gossip
        if (
            gossip.style == "push-pull"
            or gossip.fan_out is not None
            or gossip.order != "random"
            or gossip.every is None
        ):
            raise GameError(
                "a player that chooses its neighbours decides whom to ask at each exchange; leave `neighbours` out, or "
                "the gossip settings fan_out, order, style: push-pull and every: null"
            )
        self._set("gossip", replace(gossip, style="pull"))

    @property
    def codebook(self) -> Codebook:
        """A new converter of the player's batches to the names and units of the user's data."""
        return Codebook(self.columns, self.pixels)

    @property
    def neighbour_limit(self) -> int | None:
        """The number of incoming edges that the player may choose during play, or None if there is no limit."""
        return self.rule.neighbours if isinstance(self.rule, LearnedWeights) else None

    @property
    def stratified(self) -> bool:
        """Whether the player sends stratified rows. Both its gossip policy and its model must allow stratification."""
        if self.gossip.sampling != "stratified" or self.commons:  # a commons resamples its rows independently
            return False
        if isinstance(self.model, ModelFactory):
            return self.model.sampling[1]
        return bool(getattr(self.family, "stratifies", False))

    @property
    def balanced(self) -> bool:
        """Whether the player sends class-balanced messages. An attacker sends the rows of its attack, unweighted."""
        return self.gossip.balanced and self.conduct is None

    @property
    def rounded(self) -> bool:
        """Whether the encoding of the player's messages rounds any of their values."""
        return self.gossip.encoding not in ("plain", "compact") and is_lossy(self.variables, self.gossip.encoding)

    @property
    def traits(self) -> ModelTraits | None:
        """The traits of the black-box model, or None if the player uses the model of its family."""
        return self.model.traits if isinstance(self.model, ModelFactory) else None

    @property
    def release_kind(self) -> ReleaseKind:
        """What the player's model learns from, which follows from its budget, its `release` and the model's tags."""
        if self.private is not None:
            return "budget"
        if self.commons:
            return "public"
        if self.release not in (None, "budget"):
            return self.release
        return self.model.default_release if isinstance(self.model, ModelFactory) else "real"

    @property
    def is_measured(self) -> bool:
        """Whether the player's release spends its privacy budget, because its black-box model does not."""
        if self.private is None or (traits := self.traits) is None:
            return False
        return traits.budget is None and tags_of(traits.model_class).privacy is None

    @property
    def passes_on(self) -> bool:
        """Whether the player's messages hold rows of its training mixture. A commons and a baseline have no sender."""
        return self.sender == "pass-on" and not self.commons and self.exchange is None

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
        """The player's untrained model if that model is a joint probability table, and otherwise None.

        If the variables have too many cells for a table, the result is None and no model is built.
        """
        if self.model is None or self.variables.cells > MOST_CELLS or self.traits is None:
            return None
        return self.traits.table

    @property
    def weighting(self) -> Any:
        """The player's `rule` or `defence`, which adapts its weights, or None if the player has neither.

        The built-in rules `Screen` and `Trust` are returned wrapped in a `Defence`.
        """
        if isinstance(self.rule, Screen):
            return Defence(screen=self.rule)
        if isinstance(self.rule, Trust):
            return Defence(trust=self.rule)
        return self.defence if self.rule is None else self.rule

    @property
    def compares(self) -> bool:
        """Whether the player uses its private rows to choose the weights of messages.

        A custom defence is assumed to use the private rows, unless its attribute `compares` is False.

        A custom weighting rule never counts as using the private rows, because it has no access to the rows of a player
        with a privacy budget.
        """
        if self.rule is not None:
            return isinstance(self.rule, Screen | Trust)
        return self.defence is not None and bool(getattr(self.defence, "compares", True))

    @property
    def parts(self) -> tuple[Batch, ...]:
        """The private rows, grouped into batches so that the rows of a batch have the same variables.

        The tuple is empty if this process holds no rows of the player.

        In training, the self-weight α_ii is divided among the batches in proportion to their numbers of rows.
        """
        if isinstance(self.data, Batch):
            return (self.data,) if self.data else ()
        batches = self.data if isinstance(self.data, tuple) else ()
        return tuple(batch for batch in batches if isinstance(batch, Batch) and batch)

    @property
    def holdout_parts(self) -> tuple[Batch, ...]:
        """The batches of held-out rows that are used for evaluation.

        The result is `holdout_with_gaps` if these batches have more rows than `holdout`. Otherwise `holdout` is the
        only batch.
        """
        complete = (self.holdout,) if self.holdout else ()
        return max(complete, self.holdout_with_gaps, key=lambda parts: sum(map(len, parts)))

    @property
    def rows(self) -> int:
        """The number of private rows. It is read from the summary if the rows are in another process."""
        return sum(map(len, self.parts)) if self.summary is None else self.summary.rows

    @property
    def private(self) -> Privacy | None:
        """The privacy budget if it is finite and the player has rows, and otherwise None."""
        return self.privacy if self._has_budget and self.rows else None

    def mean_statistics(self) -> Array:
        """Returns the mean statistics of the private rows before smoothing, `[size]`.

        For a player with a privacy budget, it returns the differentially private release of these statistics.

        Raises:
            GameError: there is no family, or no row.
            PrivacyError: see `games.privacy.released_mean`.
        """
        if self.family is None or not self.rows:
            raise GameError("only players with an exponential family and rows have mean statistics")
        if self.summary is not None:
            return np.asarray(self.summary.statistics, np.float64)
        if self.private is None:
            return self.family.mean_statistics(self.parts[0])
        release = self.kept_release or Release()
        if release.value is None:
            release.value = released_mean(self.family, self.parts[0], self.private)
        return np.array(release.value, np.float64)

    def private_mean(self) -> Array:
        """Returns μ̂, the smoothed mean statistics of the private rows, `[size]`.

        For a player without rows, it returns the mean parameters of the family's reference distribution.
        """
        if self.family is None:
            raise GameError("only players with an exponential family have mean statistics")
        if not self.rows:
            return self.family.reference
        return self.family.smooth(self.mean_statistics(), self.rows, self.smoothing)

    def initial_mean(self) -> Array | None:
        """Returns the mean parameters μ before the first move, `[size]`, or None if they depend on the private rows."""
        if self._initial is None and self.family is not None and (self.start == "reference" or not self.rows):
            return self.family.reference
        return self._initial


def _loaded_metrics(metrics: Any) -> dict[str, Callable[..., Any]]:
    if not isinstance(metrics, Mapping) or not all(isinstance(name, str) and name.isidentifier() for name in metrics):
        raise GameError(
            f"metrics are {metrics!r:.80}, expected a mapping from names of letters, digits and _ to functions"
        )
    return {name: load_plugin("player metric", metric) for name, metric in metrics.items()}
