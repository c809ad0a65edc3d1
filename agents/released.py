"""Functions, protocols and arguments of released versions that have no successor of their shape."""

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from functools import partial
from typing import Any, Protocol, final, runtime_checkable

from .. import games
from ..games import Batch, Gossip, PlayerSpec, Privacy, Space
from ..games.adversaries import Attack
from ..games.player_spec import MAX_ROWS
from ..games.privacy import PrivacySpent
from .guard import Guard
from .models.protocol import GenerativeModel, State, accountant_of
from .player import Neighbour, Player
from .plugins import Plugin
from .weighting import RuleWeighting, Weighting, Weights

# --- privacy ---------------------------------------------------------------------------------------------------------


@runtime_checkable
class HasPrivacy(Protocol):
    """Give the model an `accountant`, see `agents.models.Accountant`."""

    def privacy_spent(self) -> PrivacySpent | None:
        """What all calls of `learn` so far have spent; None of a model that was made without a budget."""
        ...


@runtime_checkable
class KeepsSpending(Protocol):
    """Give the model an `accountant`, see `agents.models.Accountant`."""

    def spending(self) -> tuple[float, ...]:
        """Numbers that grow with every look at private rows, also where ε does not; nothing without a budget."""
        ...

    def keep_spending(self, spending: Sequence[float]) -> None:
        """Counts as spent what was, once: its own `spending()` before it was taken back."""
        ...


@runtime_checkable
class LiftsPrivacy(Protocol):
    """Give the model an `accountant`, see `agents.models.Accountant`."""

    def lift_privacy(self) -> None:
        """Learns without a budget from now on: for clones that serve measurements and publish nothing."""
        ...


@final
class OwnAccountant:
    """Asks a model that counts its spending by methods of its own, as `HasPrivacy` and `KeepsSpending` say."""

    def __init__(self, model: Any) -> None:
        self._model = model

    def spent(self) -> PrivacySpent:
        """See `Accountant`."""
        spent: PrivacySpent = self._model.privacy_spent()
        return spent

    def state(self) -> State:
        """See `Accountant`."""
        if isinstance(self._model, KeepsSpending):
            return {"spending": [float(number) for number in self._model.spending()]}
        return {"epsilon": self.spent().epsilon}

    def keep(self, state: State) -> None:
        """See `Accountant`."""
        if isinstance(self._model, KeepsSpending):
            self._model.keep_spending(tuple(state["spending"]))


def budget(model: GenerativeModel) -> Privacy | None:
    """The budget of privacy of a model; None for one without."""
    accountant = accountant_of(model)
    return None if accountant is None else accountant.budget


def privacy_spent(model: GenerativeModel) -> PrivacySpent | None:
    """What a model has spent of its budget; None for one without."""
    accountant = accountant_of(model)
    return None if accountant is None else accountant.spent()


def spending(model: GenerativeModel) -> State:
    """What `keep_spending` takes: plain values that change with every look at private rows."""
    accountant = accountant_of(model)
    return {} if accountant is None else accountant.state()


def keep_spending(model: GenerativeModel, state: State) -> None:
    """Counts as spent what had been in an earlier `spending`."""
    accountant = accountant_of(model)
    if accountant is not None and state:
        accountant.keep(state)


def lift_privacy(model: Any) -> None:
    """Lets a model learn without its budget from now on."""
    model.accountant = None


# --- players ---------------------------------------------------------------------------------------------------------


def way_of(conduct: Attack, space: Space) -> Attack:
    """Call the attack itself, which is a function of the occasion."""
    return conduct


def player(
    init: Callable[..., None],
    name: Hashable,
    model: GenerativeModel,
    *,
    data: Batch | Sequence[Batch] | None,
    holdout: Batch | None = None,
    self_weight: float,
    neighbours: Mapping[Hashable, Neighbour],
    listeners: Mapping[Hashable, Space],
    samples: int,
    seed: int,
    index: int,
    start: Any = "data",
    gossip: Gossip | None = None,
    max_rows: int = MAX_ROWS,
    clone: Callable[[], GenerativeModel] | None = None,
    way: Attack | None = None,
    guard: Weighting | None = None,
) -> None:
    """Give `Player` a `PlayerSpec`, and then its place in the graph by `connect`.

    Arguments are those that `Player` had; `clone` makes another model of the same kind, for estimates of regret.
    """
    spec = PlayerSpec(
        model=clone or partial(_no_clone, type(model).__name__),
        data=data if data is None or isinstance(data, Batch) else tuple(data),
        holdout=holdout,
        samples=samples,
        start=start,
        gossip=gossip or Gossip(),
        conduct=way,
        space=model.space,
    )
    init(name, model, spec, seed=seed, index=index, weighting=guard)
    instance: Player = init.__self__  # type: ignore[attr-defined]  # the bound `__init__`
    instance.max_rows = max_rows
    instance.connect(self_weight, neighbours, listeners)


def guard(
    init: Callable[..., None],
    settings: games.Defence,
    data: Sequence[Batch],
    neighbours: Iterable[Hashable],
    *,
    seed: int,
    index: int,
) -> None:
    """Tell the guard its neighbours by `resize`."""
    init(settings, data, seed=seed, index=index)
    instance: Guard = init.__self__  # type: ignore[attr-defined]  # the bound `__init__`
    instance.resize(neighbours)


def weigh(guard: Guard, weights: Weights, *, commit: bool) -> Weights:
    """Call the guard with a `WeightContext`, since it is a weighting rule."""
    weighting = RuleWeighting(Plugin("weighting rule", guard, shared=False), None, int, guard._data)
    weighting.resize(guard.shares)
    return weighting.weigh(weights, commit=commit)


Defence = Weighting
"""The protocol that `agents.guard` had under this name."""


def judge(call: Callable[..., Any], *arguments: Any, folder: object = None, **options: Any) -> Any:
    """Leave the folder out: judges are kept in the user's own cache, since they are pickles."""
    return call(*arguments, **options)


def _no_clone(name: str) -> GenerativeModel:
    raise ValueError(f"nobody said how to make another {name}; give `Player` a `PlayerSpec` with `model`")
