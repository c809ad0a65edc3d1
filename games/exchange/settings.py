"""The settings of an exchange of parameters: the method, and the local training between two messages."""

from collections.abc import Callable, Mapping
from dataclasses import KW_ONLY, dataclass, field, fields
from functools import cached_property
from typing import Any, Literal

from ...topology._support.plugins import check_reference, load_plugin, plugin_name, split_reference
from ...topology._support.values.counts import require_count, require_number
from .context import ExchangeMethod

SERVER = "server"
"""The name by which a network refers to the server of a federated method."""

_ROLE = "exchange method"

_LIMITS: dict[str, dict[str, float]] = {
    "horizon": {"above": 0},
    "epochs": {"above": 0},
    "rate": {"least": 0},
    "weight_decay": {"least": 0},
    "proximal": {"least": 0},
    "momentum": {"least": 0, "below": 1},
    "fine_tune": {"least": 0, "most": 1},
}
"""The limits of the numeric settings; see `require_number`."""


class ExchangeError(ValueError):
    """The players cannot exchange parameters, or not with these settings.

    Unlike `ModelError`, this does not mean that a model failed. The players can still exchange synthetic data.
    """


@dataclass(frozen=True)
class Exchange:
    """An exchange of parameters in place of synthetic rows, as a baseline for the game.

    In each move, a player merges the parameters that it has received, trains on its private rows, and sends the result.
    Metrics refer to the merged parameters. If the players have a personal network, they train it by SGD, from common
    initial weights. Otherwise they train their generative models, by one call of `learn`.

    The methods `relay` and `flooding` merge nothing, and take only `options`. Each player fits its generator once. They
    forward its rows or the generator itself, and personal models learn from these as they do in the game.

    Arguments:
        method: `d-psgd`, `gossip-learning`, `pairwise`, `push-sum`, `relay-sgd`, `fedavg`, `parameters`, `relay`,
            `flooding`, or your own function, object or class, which gets an `ExchangeContext`.
        options: keyword arguments of the method, such as `fraction` or `aggregation`.
        rate: the learning rate of a personal network, by default 0.03. For other models it is the share of the way
            towards the result of `learn` that a move goes, by default 1. With 0 there is no local training.
        horizon: the number of moves after which the rate has halved, as in `StepSize`. By default the rate is constant,
            except for an exponential family whose step size is 1, which would forget all that it has received. It gets
            the horizon 1, unless a `rate` is given, the method is `parameters`, or a server samples all players.
        steps: the number of gradient steps of a personal network in each move, by default 20.
        epochs: the number of passes over the private rows in each move, in place of `steps`.
        batch, momentum, weight_decay: the settings of SGD. The momentum starts at 0 in each move.
        proximal: the weight μ of FedProx's term, μ ‖θ − θ_merged‖² / 2. An exponential family uses the KL divergence
            in place of the squared distance, which divides its step by 1 + μ.
        fine_tune: the share of the next local update that a player keeps in the model that it uses. With 1 it uses the
            fine-tuned model. With `auto`, an exponential family is mixed with its private statistics, by a share that
            each player chooses by cross-validation. Messages do not depend on this setting.
        bits: 8 to send each parameter of a network as one byte, with unbiased rounding and a scale for each block of
            128 values. Buffers, such as batch statistics, are not rounded. By default, parameters are sent in the
            precision of the model.

    Raises:
        ExchangeError: a number is out of range, or both `steps` and `epochs` are given.
        UnknownNameError: the method or one of its options is unknown.

    Source of the proximal term: Li et al., *Federated Optimization in Heterogeneous Networks*, 2020.

    >>> Exchange("fedavg", {"fraction": 0.5}, epochs=2).has_server
    True
    """

    method: Any
    options: Mapping[str, Any] = field(default_factory=dict, hash=False)
    _: KW_ONLY
    rate: float | None = None
    horizon: float | None = None
    steps: int | None = None
    epochs: float | None = None
    batch: int = 64
    momentum: float = 0.9
    weight_decay: float = 0.0
    proximal: float = 0.0
    fine_tune: float | Literal["auto"] = 0.0
    bits: Literal[8] | None = None

    def __post_init__(self) -> None:
        if self._reference is not None:
            check_reference(_ROLE, self._reference, _built_in())
        else:
            load_plugin(_ROLE, self.method, options=self.options)
        if self.forwards:
            self._refuse_training()
        require_count("batch of the exchange is", self.batch, error=ExchangeError)
        if self.steps is not None:
            require_count("steps of the exchange are", self.steps, error=ExchangeError)
            if self.epochs is not None:
                raise ExchangeError("the exchange has both steps and epochs; leave one out")
        if self.bits not in (None, 8):
            raise ExchangeError(f"bits of the exchange is {self.bits!r}, expected 8; leave it out for full precision")
        for name, limits in _LIMITS.items():
            value = getattr(self, name)
            if value is not getattr(Exchange, name) and (name, value) != ("fine_tune", "auto"):
                require_number(f"{name} of the exchange is", value, **limits, error=ExchangeError)

    @staticmethod
    def of(given: Any) -> Exchange | None:
        """Converts a value of `play.exchange` or `PlayerSpec.exchange`. The result is None for `data`.

        In `{kind: name, options: {...}}`, the options that `Exchange` takes go to it, and all others to the method.
        A method that is not built in gets the option `bits` itself.

        >>> Exchange.of({"kind": "fedavg", "options": {"fraction": 0.5, "epochs": 2}}).epochs
        2
        """
        if given is None or isinstance(given, Exchange):
            return given
        if callable(given) or not isinstance(given, str | Mapping):
            return Exchange(given)
        kind, options = split_reference(_ROLE, given)
        if kind == "data":
            if options:
                raise ExchangeError(f"the exchange 'data' has no options, got {', '.join(options)}; see `gossip`")
            return None
        taken = {one.name for one in fields(Exchange) if one.kw_only}
        if kind not in _built_in():
            taken.remove("bits")
        training = {name: options.pop(name) for name in taken & options.keys()}
        return Exchange(kind, options, **training)

    @property
    def name(self) -> str:
        """The name of the method."""
        return self.method if isinstance(self.method, str) else plugin_name(self.method)

    @cached_property
    def loaded(self) -> ExchangeMethod:
        """The method as a callable, of which each player gets a copy."""
        return load_plugin(_ROLE, self._reference or self.method, _built_in(), options=self.options)

    @property
    def has_server(self) -> bool:
        """Whether the players exchange parameters with a server, and not along the graph."""
        return bool(getattr(self.loaded, "server", False))

    @property
    def needs_tree(self) -> bool:
        """Whether the players use only the edges of a spanning tree."""
        return bool(getattr(self.loaded, "needs_tree", False))

    @property
    def forwards(self) -> str | None:
        """What the method forwards, `rows` or `generators`, or None if it merges parameters."""
        return getattr(_built_in().get(self.name), "forwards", None)

    @property
    def is_plain(self) -> bool:
        """Whether the method is `parameters` or `fedavg`, which adapt none of the players' other settings.

        The models then keep their own initial weights, and gossip settings have no effect.
        """
        return self.name in ("parameters", "fedavg")

    def _refuse_training(self) -> None:
        for one in fields(self):
            if one.kw_only and getattr(self, one.name) != one.default:
                raise ExchangeError(
                    f"the option {one.name} applies to an exchange of parameters, but {self.name!r} forwards "
                    f"{self.forwards}; leave it out, and see model.personal.options and gossip.encoding"
                )

    @property
    def _reference(self) -> Mapping[str, Any] | None:
        return {"kind": self.method, "options": dict(self.options)} if isinstance(self.method, str) else None


def merges_parameters(given: Any) -> bool:
    """Returns whether a value of `play.exchange` merges parameters. If not, personal models learn from rows."""
    exchange = Exchange.of(given)
    return exchange is not None and not exchange.forwards


def _built_in() -> Mapping[str, Callable[..., Any]]:
    from .methods import METHODS  # Imported late, so that the actors of a game start without the baselines.

    return METHODS
