"""The description of a generator, from which the settings and the engine of a run are derived.

A built-in generator declares its description beside its code. That of a user's model follows from its tags and its
methods. The runners read descriptions, and never ask which generator they have.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Protocol, TypeAlias, runtime_checkable

from ....games import PlayerSpec
from ....games.model_traits import ModelTags, tags_of
from ..exponential_family import ExponentialFamilyModel
from ..protocol import HasClasses, HasLogDensity
from .summary import GameSummary

Options: TypeAlias = dict[str, Any]

COSTLY_ROWS = 250
"""The `most_rows` of a network that generates each row token by token."""


@dataclass(frozen=True, kw_only=True)
class Recommendation:
    """What a generator recommends for one game.

    Arguments:
        options: options of the generator. Those that the experiment gives, or that a subclass lacks, are not applied.
        message_factor: the factor on the usual number of rows in a message. Below 1, it also shortens the samples of
            an evaluation.
        wants_predictor: whether a personal model should predict the label, although the generator classifies.
        standardise: whether a personal network should standardise its inputs.
        nearby_suffices: whether distant players matter only for the classes that nearer ones lack.
    """

    options: Options = field(default_factory=dict)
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
        has_density: whether it has `log_density`, or is an estimator of scikit-learn with `score_samples`.
        is_family: whether it is an exponential family, which is fitted in closed form.
        cost: its CPU time, or None if that is unknown.
        recommend: returns what it recommends for a game in which it is the common generator.
        implied_options: returns the options that follow from one player, from its given options, and from the number
            of private rows in the game that no privacy budget protects.
        announce: logs any long preparation that the given options call for. The driver calls it before play.
        most_rows: the limit on the derived rows of a message and of an evaluation, if generating them is costly.
        takes_tokens: whether it needs arrays of integers to be read as categories.
        passes_rows_on: whether its option `resample` sends received rows on, even without a privacy budget.
        keeps_rules: whether its rows keep the rules that the schema of a table declares.
        gaussian_release: whether a privacy budget lets it read private rows only through Gaussian mechanisms, which
            together have the noise multiplier σ.
        trains_on_release: whether a privacy budget makes it train on rows of a built-in generator's private release.
        takes_pixels: whether it is written for images, so that no encoder is assumed for photographs.
        takes_texts: whether it is written for texts. Its players then get the predictor on hashed n-grams, and the leak
            of a game of such players is measured by copied passages alone.
        without_scores: the note for a run in which it has no scores, if the general one would not help.
    """

    tags: ModelTags = field(default_factory=ModelTags)
    classifies: bool = False
    has_density: bool = False
    is_family: bool = False
    cost: Cost | None = None
    recommend: Callable[[GameSummary], Recommendation] = lambda game: Recommendation()
    implied_options: Callable[[PlayerSpec, Mapping[str, Any], int], Options] = lambda spec, options, rows: {}
    announce: Callable[[Mapping[str, Any]], None] = lambda options: None
    most_rows: int | None = None
    takes_tokens: bool = False
    passes_rows_on: bool = False
    keeps_rules: bool = False
    gaussian_release: bool = False
    trains_on_release: bool = False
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
    classifies = isinstance(model, HasClasses)
    has_density = isinstance(model, HasLogDensity) or hasattr(model, "score_samples")
    return replace(declared, tags=tags_of(model), classifies=classifies, has_density=has_density, is_family=is_family)


def describe_player(spec: PlayerSpec) -> Description:
    """Returns the description of a player's black box. A built model can show more than its class or its factory."""
    if spec.traits is None:
        return Description()
    return replace(describe(spec.traits.model_class), classifies=spec.traits.classifies)
