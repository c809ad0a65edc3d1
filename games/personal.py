"""The specification of a personal model, which learns from a player's rows and messages and never sends anything."""

from collections.abc import Mapping
from dataclasses import KW_ONLY, dataclass, field
from typing import Any, Literal, get_args

from ..topology._support.plugins import plugin_name
from .errors import GameError
from .model_traits import ModelFactory

ClassWeights = Literal["auto", "equal", "unchanged"]
OwnRows = Literal["auto", "private", "generated"]
SourceWeights = Literal["auto", "learned", "unchanged"]
Training = Literal["final", "continual"]

_CHOICES = {"training": Training, "source_weights": SourceWeights, "class_weights": ClassWeights, "own_rows": OwnRows}

NETWORKS = ("cnn", "mlp")
"""The names of the built-in personal networks."""

SAME = "same"
"""The kind of a personal model that is a new model like the player's generator, without its privacy budget."""

ENSEMBLE = "ensemble"
"""The kind of the built-in predictor."""

ONLY_NETWORKS_CONTINUE = (
    "continual training needs a classifier network; use cnn, mlp or a torch.nn.Module, or set training=final"
)


@dataclass(frozen=True, eq=False)
class Personal:
    """A player's personal model, and how it is trained.

    The model is trained on the player's exact private rows and stored messages. No message depends on it, so it needs
    no privacy noise. Test scores and gains refer to it, and all other metrics to the generator that plays.

    Learned source weights fit the player's own distribution, so they do not suit a classifier that must also know the
    classes of others. They gain most from first messages, which differ more between senders than later ones. A model
    with a log-density, other than an exponential family or a network, checks them by its own cross-validation, and
    keeps all, a fifth or none of the weight of the received rows.

    If only the player's own classes have real images, a network can learn to recognise these classes by their realism.
    It then assigns real test images of other classes to them, which `own_rows="generated"` prevents.

    Arguments:
        kind: `same` for a new model like the player's generator but without its privacy budget, `cnn` for the network
            of NIID-Bench, `mlp` for one hidden layer of `width` units, a `torch.nn.Module` that returns one logit per
            class, a scikit-learn classifier, or a generative model. `ensemble` is the default predictor of tables.
            For a numeric target, a network returns one value, and an estimator must be a regressor.
            A class or function is called, and an object is copied. Parameters with the names `classes`, `shape`,
            `space`, `label` and `seed` are filled in, unless `options` has them.
        options: keyword arguments of the class or function. The remaining options configure training: `steps`, `batch`,
            `rate`, `weight_decay`, `label_smoothing` and `device` for a network, and `rows` for scikit-learn.
        training: `final` trains the model from scratch after the last move. With `continual`, a network takes `steps`
            gradient steps in every move, so it also learns from messages that newer ones have since replaced.
        source_weights: `learned` weights the private rows and each sender by cross-validation on the private rows, as
            `LearnedWeights` does. `unchanged` keeps the weights of a move. `auto` is `learned` for the kind `same`, and
            `unchanged` otherwise.
        class_weights: `equal` gives each class the same total weight, and `unchanged` keeps the weights of the sources.
            `auto` is `equal` for a classifier of images, and `unchanged` otherwise.
        own_rows: `private` trains on the private rows. `generated` replaces them by rows of the player's generator, so
            that looking real is no clue to the class. `auto` is `generated` for a classifier of images under label
            skew, and `private` otherwise. Under label skew, `ensemble` takes the protected stand-ins of any long rows,
            and only the covariance of the private ones. If such a classifier misclassifies too many of the private
            rows, it is trained again on these, and the run warns.
        curve: whether the `final` training is repeated at each measurement after the first. A `continual` network is
            always scored at these measurements.
        label: the class variable. The default is the player's label, or its only scalar categorical variable.
        variables: the variables that the model may use. It gets those of them that occur in the private rows, or all of
            them if the player has no rows. The default is the variables of the generator.

    Raises:
        GameError: a setting has an unknown value, or the kind `same` has options or continual training.

    >>> Personal("cnn", {"steps": 500}, own_rows="private").name
    'cnn'
    """

    kind: Any
    options: Mapping[str, Any] = field(default_factory=dict)
    _: KW_ONLY
    source_weights: SourceWeights = "auto"
    class_weights: ClassWeights = "auto"
    own_rows: OwnRows = "auto"
    curve: bool = False
    label: str | None = None
    variables: tuple[str, ...] | None = None
    training: Training = "final"

    def __post_init__(self) -> None:
        if isinstance(self.kind, str | Mapping) and self.kind not in (SAME, ENSEMBLE, *NETWORKS):
            raise GameError(
                f"the personal model is {self.kind!r:.60}, expected 'same', 'cnn', 'mlp', 'ensemble', a "
                "torch.nn.Module, a scikit-learn classifier or a generative model; give the object or its class"
            )
        if self.like_generator and (self.options or self.variables):
            raise GameError(
                "the personal model 'same' has options, but takes its settings and variables from the generator; leave "
                "them out, or name the kind of the model"
            )
        if self.like_generator and self.training == "continual":
            raise GameError(f"the personal model is 'same', but {ONLY_NETWORKS_CONTINUE}")
        for name, kind in _CHOICES.items():
            if getattr(self, name) not in get_args(kind):
                raise GameError(f"{name} is {getattr(self, name)!r}, expected {', '.join(get_args(kind))}")

    @property
    def like_generator(self) -> bool:
        """Whether the kind is `same`."""
        return isinstance(self.kind, str) and self.kind == SAME

    @property
    def device(self) -> str | None:
        """The option `device` of the model, or None if it is not set. No model is built."""
        device = self.kind.device if isinstance(self.kind, ModelFactory) else self.options.get("device")
        return device if isinstance(device, str) else None

    @property
    def name(self) -> str:
        """The name of the model in results and messages."""
        if isinstance(self.kind, ModelFactory):
            return self.kind.sampling[0]
        return self.kind if isinstance(self.kind, str) else plugin_name(self.kind).partition(":")[2].rpartition(".")[2]


def is_continual(personal: object) -> bool:
    """Returns whether a player has a personal model that learns in every move."""
    return isinstance(personal, Personal) and personal.training == "continual"


def standardises_arrays(personal: object) -> bool:
    """Returns whether a personal model has the option `standardise`, for which an exchange needs pooled moments."""
    return isinstance(personal, Personal) and bool(personal.options.get("standardise"))
