"""The specification of a personal model, which learns from a player's rows and messages and never sends anything."""

from collections.abc import Mapping
from dataclasses import KW_ONLY, dataclass, field
from typing import Any, Literal, TypeAlias, get_args

from ..topology._support.plugins import plugin_name
from .errors import GameError
from .model_traits import ModelFactory

ClassWeights: TypeAlias = Literal["auto", "equal", "unchanged"]
OwnRows: TypeAlias = Literal["auto", "private", "generated"]

NETWORKS = ("cnn", "mlp")
"""The names of the built-in personal networks."""


@dataclass(frozen=True, eq=False)
class Personal:
    """A player's personal model, and how it is trained.

    The model is trained from scratch on the player's private rows and stored messages, with the weights of a move. The
    game does not depend on it. Test scores and gains refer to it, and all other metrics to the generator that plays.

    Arguments:
        kind: `cnn` for the network of NIID-Bench, `mlp` for one hidden layer of `width` units, a `torch.nn.Module` that
            returns one logit per class, a scikit-learn classifier, or a generative model.
            A class or function is called, and an object is copied. Parameters with the names `classes`, `shape`,
            `space`, `label` and `seed` are filled in, unless `options` has them.
        options: keyword arguments of the class or function. The remaining options configure training: `steps`, `batch`,
            `rate`, `weight_decay`, `label_smoothing` and `device` for a network, and `rows` for scikit-learn.
        class_weights: `equal` gives each class the same total weight, and `unchanged` keeps the weights of the sources.
            `auto` is `equal` for a classifier of images, and `unchanged` otherwise.
        own_rows: `private` trains on the private rows. `generated` replaces them by rows of the player's generator, so
            that looking real is no clue to the class. `auto` is `generated` for a classifier of images under label
            skew, and `private` otherwise.
        curve: whether to train the model at each measurement after the first, and not only at the end.
        label: the class variable. The default is the player's label, or its only scalar categorical variable.
        variables: the variables that the model may use. It gets those of them that occur in the private rows, or all of
            them if the player has no rows. The default is the variables of the generator.

    Raises:
        GameError: `kind`, `class_weights` or `own_rows` has an unknown value.

    >>> Personal("cnn", {"steps": 500}, own_rows="private").name
    'cnn'
    """

    kind: Any
    options: Mapping[str, Any] = field(default_factory=dict)
    _: KW_ONLY
    class_weights: ClassWeights = "auto"
    own_rows: OwnRows = "auto"
    curve: bool = False
    label: str | None = None
    variables: tuple[str, ...] | None = None

    def __post_init__(self) -> None:
        if isinstance(self.kind, str | Mapping) and self.kind not in NETWORKS:
            raise GameError(
                f"the personal model is {self.kind!r:.60}, expected 'cnn', 'mlp', a torch.nn.Module, a scikit-learn "
                "classifier or a generative model; give the object or its class"
            )
        for name, choices in (("class_weights", get_args(ClassWeights)), ("own_rows", get_args(OwnRows))):
            if getattr(self, name) not in choices:
                raise GameError(f"{name} is {getattr(self, name)!r}, expected {', '.join(choices)}")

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
