"""What the driver leaves to the process of each player, and the few numbers that it gets back."""

from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from ...games.metadata.columns import Column
from ...games.model_hooks import Computation
from ..models.protocol import Array, State
from .gains import Rows
from .results import NashCheck

if TYPE_CHECKING:
    from ..releases.omissions import Omissions

type StoreModel = Callable[[int, State], State | None]
"""A function that writes the state of a model, given the position of its player in the graph.

It returns a mapping that loads the state on demand, or None if it leaves the state to the driver. Several threads may
call it at once.
"""


@dataclass(frozen=True)
class Finishing:
    """The work on a player's models and generated rows that is done in place, so that they need not be sent.

    Arguments:
        columns: the columns of the table whose rows are searched for copies; empty for no search.
        returned: the number of generated rows that a player returns for each of its private rows, or None for all.
        shown: the number of players, from the first, that return all generated rows nevertheless.
        label: the variable whose class shares are counted if not all rows are returned.
        store_generator, store_personal: where the final models go, or None if the run stores none.
        unchecked: the players that skip the check of the Nash condition, because they are not in its sample.
    """

    columns: Sequence[Column] = ()
    returned: float | None = None
    shown: int = 0
    label: str | None = None
    store_generator: StoreModel | None = None
    store_personal: StoreModel | None = None
    unchecked: frozenset[Hashable] = frozenset()


class CopySearch(NamedTuple):
    """The result of one search for a player's private rows among generated rows.

    Arguments:
        counts: the matches among the tested rows, the number of these rows, and the same for the control rows. It is
            None if the player has too few rows for a test, but its rows are obviously repeated.
        share, baseline: as for `Copied`.
        evidence: a description for the user.
    """

    counts: Sequence[int] | None
    share: float
    baseline: float
    evidence: str


@dataclass(frozen=True, eq=False)
class Findings:
    """The results of `Finishing` for one player.

    Arguments:
        shares: the class shares of all generated rows, `[k]`, if only some of the rows were returned.
        copies: the searches among the player's own generated rows, or None if there was none.
        generator: the stored state of the generator, or None.
        scores: the prediction metrics of a model that has neither test rows nor a baseline, by kind of rows.
        failure: the error that prevented these scores, or None.
        losses: the training losses of the generator; see `RecordsLosses`.
        computation: how the generator was computed, if it is a network.
        nash_check: the comparison of generated rows with the training mixture at the end, or None.
        kept_private_images: whether the personal model fell back on the private images; see `Personal.own_rows`.
        omissions: what the player's release has left out, or None.
    """

    shares: Array | None = None
    copies: Sequence[CopySearch] | None = None
    generator: State | None = None
    scores: Mapping[Rows, Mapping[str, float]] = field(default_factory=dict)
    failure: str | None = None
    losses: Sequence[tuple[int, float]] = ()
    computation: Computation | None = None
    nash_check: NashCheck | None = None
    kept_private_images: bool = False
    omissions: Omissions | None = None
