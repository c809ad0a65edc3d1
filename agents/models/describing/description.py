"""The description of a generator, from which the settings and the engine of a run are derived.

A built-in generator declares its description beside its code. That of a user's model follows from its tags and its
methods. The runners read descriptions, and never ask which generator they have.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Protocol, runtime_checkable

import numpy as np

from ....games import PlayerSpec
from ....games.model_traits import ModelTags, tags_of
from ..exponential_family import ExponentialFamilyModel
from ..numerics import total_variation
from ..protocol import Array, HasClasses

type Options = dict[str, Any]

COSTLY_ROWS = 250
"""The `most_rows` of a network that generates each row token by token."""


_SMALLEST_SKEW = 0.1
"""The excess over chance at which the mean distance of the players' class shares from the pooled ones is label skew."""

_REMAINING_SKEW = 1 / 3
"""Roughly the part of the skew that remains in the rows that a player receives on a sparse graph."""

_ROWS_OF_CLUSTER = 64
"""The private rows of the whole game that each cluster needs. The mean of fewer would reveal more of single rows."""

_MOST_GROUPS = 50
"""The limit on classes × clusters. With more, the running covariance of a group rests on too few rows."""


@dataclass(frozen=True, kw_only=True)
class GameSummary:
    """What a generator may know about a game. Under a privacy budget, it must not use the values of private rows.

    Arguments:
        players: the players that have the generator. They may have summaries in place of their rows.
        everyone: all players of the game.
        targets: the names of the players' numeric targets, with None for a player that has none.
        given: the options that the experiment gives.
        is_built_in: whether the generator is the built-in one itself, and not a user's class that derives from it.
        has_budget: whether any player has a privacy budget.
        uses_recipe: whether `privacy.recipe` asks for the options that suit a budget.
    """

    players: Sequence[PlayerSpec]
    everyone: Sequence[PlayerSpec]
    targets: Collection[str | None]
    given: Mapping[str, Any]
    is_built_in: bool
    has_budget: bool
    uses_recipe: bool


@dataclass(frozen=True, kw_only=True)
class Recommendation:
    """What a generator recommends for one game.

    Arguments:
        options: options of the generator. Those that the experiment gives, or that a subclass lacks, are not applied.
        passes_on: whether the players should pass rows on, instead of generating their messages.
        message_factor: the factor on the usual number of rows in a message. Below 1, it also shortens the samples of
            an evaluation.
        wants_predictor: whether a personal model should predict the label, although the generator classifies.
        standardise: whether a personal network should standardise its inputs.
        nearby_suffices: whether distant players matter only for the classes that nearer ones lack.
    """

    options: Options = field(default_factory=dict)
    passes_on: bool = False
    message_factor: float = 1
    wants_predictor: bool = False
    standardise: bool = False
    nearby_suffices: bool = False


@dataclass(frozen=True, kw_only=True)
class Cost:
    """The CPU time of a generator that gains little from more than one thread, in seconds on a core of 2 GHz.

    The values are rough. They only have to distinguish seconds from minutes.

    Arguments:
        start: the cost of a player's first fit and of its measurements.
        move: the cost of a move, however few rows it has.
        row: the further cost of each training row in a move, however few values it has.
        value: the further cost of each value of these rows.
        libraries: the modules with thread pools that the generator imports on first use.
    """

    start: float
    move: float = 0.01
    row: float = 0.0
    value: float = 0.0
    libraries: tuple[str, ...] = ()

    def seconds(self, moves: int, rows: int, width: int) -> float:
        """Returns the time of one player that trains on rows of `width` values. Its final scores cost one move."""
        return self.start + (moves + 1) * (self.move + rows * (self.row + self.value * width))


@dataclass(frozen=True, kw_only=True)
class Description:
    """What is known about a generator without building it.

    Arguments:
        tags: how it trains, and which variables it accepts.
        classifies: whether it has `class_probabilities`.
        is_family: whether it is an exponential family, which is fitted in closed form.
        cost: its CPU time, or None if that is unknown.
        recommend: returns what it recommends for a game in which it is the common generator.
        implied_options: returns the options that follow from one player, from its given options, and from the number
            of private rows in the game that no privacy budget protects.
        announce: logs any long preparation that the given options call for. The driver calls it before play.
        most_rows: the limit on the derived rows of a message and of an evaluation, if generating them is costly.
        takes_tokens: whether it needs arrays of integers to be read as categories.
        keeps_rules: whether its rows keep the rules that the schema of a table declares.
        takes_pixels: whether it is written for images, so that no encoder is assumed for photographs.
        takes_texts: whether it is written for texts. Its players then get the predictor on hashed n-grams, and the leak
            of a game of such players is measured by copied passages alone.
        without_scores: the note for a run in which it has no scores, if the general one would not help.
    """

    tags: ModelTags = field(default_factory=ModelTags)
    classifies: bool = False
    is_family: bool = False
    cost: Cost | None = None
    recommend: Callable[[GameSummary], Recommendation] = lambda game: Recommendation()
    implied_options: Callable[[PlayerSpec, Mapping[str, Any], int], Options] = lambda spec, options, rows: {}
    announce: Callable[[Mapping[str, Any]], None] = lambda options: None
    most_rows: int | None = None
    takes_tokens: bool = False
    keeps_rules: bool = False
    takes_pixels: bool = False
    takes_texts: bool = False
    without_scores: str = ""

    @property
    def learns_in_one_move(self) -> bool:
        """Whether one call of `learn` takes up all that its sources hold. Otherwise the generator trains gradually."""
        return self.tags.few_exchanges or self.tags.refits or self.is_family


@runtime_checkable
class Described(Protocol):
    """The protocol of the model classes that declare more than their tags. A subclass inherits the declaration."""

    _model_description: Description


def describe(model: Any) -> Description:
    """Returns the description of a model class or a factory function.

    >>> from nashgossip.agents import NaiveBayesModel, PPCAModel
    >>> [(describe(model).classifies, describe(model).learns_in_one_move) for model in (NaiveBayesModel, PPCAModel)]
    [(True, True), (False, False)]
    """
    is_family = isinstance(model, type) and issubclass(model, ExponentialFamilyModel)
    declared = model._model_description if isinstance(model, Described) else Description()
    return replace(declared, tags=tags_of(model), classifies=isinstance(model, HasClasses), is_family=is_family)


def describe_player(spec: PlayerSpec) -> Description:
    """Returns the description of a player's black box. A built model can show more than its class or its factory."""
    if spec.traits is None:
        return Description()
    return replace(describe(spec.traits.model_class), classifies=spec.traits.classifies)


def trains_on_release(spec: PlayerSpec) -> bool:
    """Returns whether a generator has a budget and no scores, so that no copy of it ever sees a private row."""
    if not spec.is_measured or spec.traits is None:
        return False
    return not spec.traits.classifies and not hasattr(spec.traits.model_class, "log_density")


# --- what recommendations read from a game ----------------------------------------------------------------------------


def class_count(spec: PlayerSpec) -> int:
    """Returns the number of classes of a player's label, or 1 if it has none."""
    if spec.label is None or spec.label not in spec.variables:
        return 1
    return spec.variables[spec.label].categories or 1


def class_shares_of(spec: PlayerSpec) -> Array | None:
    """Returns the class shares of a player's rows, also if the driver has only their summary."""
    if spec.class_shares is None and spec.summary is not None:
        return spec.summary.class_shares
    return spec.class_shares


def prior_under_skew(players: Collection[PlayerSpec]) -> str | None:
    """Returns the class prior that is likely to be closest to the pooled class shares, or None without label skew.

    The pooled shares themselves would be the best prior, but no player knows them.
    """
    labelled = [(spec, shares) for spec in players if (shares := class_shares_of(spec)) is not None and spec.rows]
    tasks = {(spec.label, len(shares)) for spec, shares in labelled}
    if len(tasks) != 1:
        return None
    rows = np.array([spec.rows for spec, _ in labelled], np.float64)
    return _closest_prior(np.array([shares for _, shares in labelled]), rows)


def _closest_prior(shares: Array, rows: Array) -> str | None:
    """Chooses by total variation distances, from the players' class shares, `[N, classes]`, and row counts, `[N]`."""
    pooled = np.average(shares, axis=0, weights=rows)
    skew = np.abs(shares - pooled).sum(axis=1).mean() / 2
    by_chance = np.sqrt(pooled * (1 - pooled) / rows[:, None]).sum(axis=1).mean() / 2
    if skew - by_chance < _SMALLEST_SKEW:
        return None
    imbalance = total_variation(pooled, 1 / len(pooled))
    return "equal" if imbalance < _REMAINING_SKEW * skew else "received"


def cluster_options(spec: PlayerSpec, options: Mapping[str, Any], rows: int) -> Options:
    """Returns the option `clusters` of a player, unless it is given; see `Description.implied_options`."""
    if "clusters" in options:
        return {}
    groups = min(rows // _ROWS_OF_CLUSTER, _MOST_GROUPS)
    return {"clusters": max(groups // class_count(spec), 1)}
