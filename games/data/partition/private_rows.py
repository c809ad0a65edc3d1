"""The rows that each player trains on and holds out, restricted to the variables of its model."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import chain, compress

import numpy as np
from numpy.typing import NDArray

from ....topology import require_name
from ....topology._support.values.mappings import only
from ...metadata.row_groups import RowGroups
from ...space import Batch, Space, groups_of, over_space
from ..errors import DataSpecError
from ..spec import DataSpec
from ..streams import Purpose, spawned_rng
from .parts import Part, lacks_labels
from .shards import Rows

PrivateRows = Batch | tuple[Batch, ...]


def private_rows(parts: Mapping[int, Part], spaces: Sequence[Space], spec: DataSpec) -> list[tuple[PrivateRows, Batch]]:
    """Returns each player's training rows and held-out rows.

    The rows contain the variables that are in both the player's model and the data set. If `data.observed` is set, they
    are further restricted to the variables that the player observes. `data.missing` removes a variable from
    round(share · n) of the n training rows. The affected rows are drawn at random for each player and variable.

    Rows without any value are dropped. Rows with the same variables form one batch, and the complete rows come first.
    Only complete held-out rows are returned. Use `holdouts_with_gaps` to get the incomplete ones as well.

    `spaces` lists the variables of each player's model. Both `spaces` and the result are in the order of `parts`.
    """
    variables = dict.fromkeys(name for part in parts.values() for name in part.dataset.batch.space.names)
    titles = ", ".join(dict.fromkeys(repr(part.dataset.name) for part in parts.values()))
    result = []
    for part, space in zip(parts.values(), spaces, strict=True):
        player = part.player
        for key, names in ((player.observed_key, player.observed), (player.missing_key, player.missing)):
            # If only some players are loaded, `default` may name variables that only the other players have.
            if len(parts) == len(spec.players) or not key.endswith(".default"):
                for name in names or ():
                    require_name(f"variable of data set {titles} in {key},", name, variables)
        observed = _observed_space(part, space)
        _require_modelled(player.missing_key, player.missing, player.name, observed)
        shard = part.shard
        train = shard.train
        held_out = shard.holdout
        if list(map(id, observed)) != list(map(id, train.space)):  # Their own variables need no new validation.
            train = over_space(observed, train)
            held_out = over_space(observed, held_out)
        present = _present(part, observed, held_out=False)
        batches = (train,) if present.all() else by_variables(train, present)
        if not batches:
            raise DataSpecError(f"{player.missing_key} removes all values from the rows; lower one of its shares")
        if shard.holdout_gaps is not None:
            held_out = held_out.select(np.flatnonzero(~shard.holdout_gaps[:, _positions(part, observed)].any(axis=1)))
        result.append((batches[0] if len(batches) == 1 else batches, held_out))
    return result


def holdouts_with_gaps(parts: Mapping[int, Part], holdouts: Sequence[Batch]) -> dict[int, tuple[Batch, ...]]:
    """Returns each player's held-out rows including incomplete ones (`PlayerSpec.holdout_with_gaps`), by position.

    Held-out rows keep the missing values of the data set, and `data.missing` removes the same share of values from them
    as from the training rows. A player's entry is empty if no value is missing.
    `holdouts` are the held-out rows that `private_rows` returns.
    """
    result: dict[int, tuple[Batch, ...]] = dict.fromkeys(parts, ())
    for (k, part), complete in zip(parts.items(), holdouts, strict=True):
        if part.shard.holdout and (part.dataset.gaps is not None or part.player.missing):
            rows = over_space(complete.space, part.shard.holdout)
            result[k] = by_variables(rows, _present(part, complete.space, held_out=True))
    return result


def row_groups(part: Part, space: Space) -> RowGroups | None:
    """Returns the groups of a player's rows in the order of their batches, given the variables of its model."""
    training = groups_of([part.shard.train])
    held_out = groups_of([part.shard.holdout])
    if training is None or held_out is None:
        return None
    observed = _observed_space(part, space)
    first, second = (list(chain(*_by_pattern(_present(part, observed, held_out=side)))) for side in (False, True))
    return RowGroups(training[first], held_out[second], part.kept_share)


def _observed_space(part: Part, space: Space) -> Space:
    """Returns the variables of a model's `space` that the player's rows have."""
    player = part.player
    available = part.dataset.batch.space.names
    visible: Sequence[str] = available
    if player.observed is not None:
        _require_modelled(player.observed_key, player.observed, player.name, space)
        visible = player.observed
    if lacks_labels(part.dataset, part.preprocessor.spec):
        visible = [name for name in visible if name != part.dataset.predicted]
    observed = tuple(v for v in space if v.name in available and (v.gap_of or v.name) in visible)
    if not observed:
        raise DataSpecError(
            f"player {player.name} observes no variable of its model: the model has {', '.join(space.names)}, and "
            f"the rows hold {', '.join(visible) or 'nothing'}; change data.observed or the model's `variables`"
        )
    return space if len(observed) == len(space.variables) else Space(observed)


def _require_modelled(key: str, names: Iterable[str], player: str, space: Space) -> None:
    """Raises `DataSpecError` if a setting names variables that the player's model does not have.

    The check is skipped if the setting is the `default` entry for all players.
    """
    unknown = [name for name in names if name not in space]
    if unknown and not key.endswith(".default"):
        raise DataSpecError(
            f"{key} names {', '.join(unknown)}, but player {player} has {', '.join(space.names)}; leave it out, or "
            "give its model this variable"
        )


def _present(part: Part, space: Space, *, held_out: bool) -> NDArray[np.bool_]:
    """Returns the mask of the values, `[n, variables]`, that the rows have and `data.missing` does not remove."""
    rows = part.held_out_rows if held_out else part.training_rows
    present = np.ones((len(rows), len(space.names)), bool)
    if part.dataset.gaps is not None:
        present = ~part.dataset.gaps[rows][:, _positions(part, space)]
    rng = spawned_rng(part.preprocessor.spec.seed, Purpose.MISSING, part.position, *[1] * held_out)
    for name, share in only(part.player.missing, space.names).items():
        if not 0 <= share <= 1:
            raise DataSpecError(f"{part.player.missing_key}.{name} is {share}, expected a share between 0 and 1")
        present[rng.permutation(len(rows))[: round(share * len(rows))], space.names.index(name)] = False
    return present


def _positions(part: Part, space: Space) -> list[int]:
    """Returns the columns of the data set's mask of missing values that belong to some variables."""
    return list(map(part.dataset.batch.space.names.index, space.names))


def by_variables(rows: Batch, present: NDArray[np.bool_]) -> tuple[Batch, ...]:
    """Groups rows into batches, so that the rows of a batch have values for the same variables.

    The batch of complete rows comes first. Rows without any value are left out.

    Arguments:
        rows: the rows, with placeholders for missing values.
        present: `[n, variables]`, a mask of the values that are present.
    """
    return tuple(
        rows.select(alike).restrict(Space(tuple(compress(rows.space, present[alike[0]]))))
        for alike in _by_pattern(present)
    )


def _by_pattern(present: NDArray[np.bool_]) -> list[Rows]:
    """Returns the positions of the rows of each batch of `by_variables`."""
    kind_of = np.unique(present, axis=0, return_inverse=True)[1].reshape(-1)
    batches = np.split(np.argsort(kind_of, kind="stable"), np.cumsum(np.bincount(kind_of))[:-1])
    return [alike for alike in reversed(batches) if present[alike].any()]


def pooled_rows(spaces: Sequence[Space], data: Sequence[PrivateRows]) -> list[tuple[Batch, ...]]:
    """Pools the rows of all players, and returns this pool once for each player.

    Each player's pool is restricted to the variables of its model.

    A player's own rows come first, and all rows have equal weight. Missing values stay missing, and a row is dropped if
    it shares no variable with the model. Pooling gives every player the real rows of the others. It is not part of the
    game, but a baseline that shows how much can be gained.

    >>> from nashgossip.games import Variable
    >>> c, x, y = Variable("c", "categorical", categories=2), Variable("x", "real"), Variable("y", "real")
    >>> rows = [Space((c, v)).batch({"c": [0, 1], v.name: [0.5, 1.5]}) for v in (x, y)]
    >>> [part.space.names for part in pooled_rows([Space((c, x)), Space((c, y))], rows)[0]]
    [('c', 'x'), ('c',)]
    """
    parts = [(rows,) if isinstance(rows, Batch) else rows for rows in data]
    pools = []
    for k, space in enumerate(spaces):
        ordered = [parts[k], *parts[:k], *parts[k + 1 :]]
        shared = [(rows, space.intersection(rows.space)) for part in ordered for rows in part]
        pools.append(tuple(rows.restrict(over) for rows, over in shared if over is not None))
    return pools
