"""The rows that each player trains on and holds out, restricted to the variables of its model."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import chain, compress
from typing import TypeAlias

import numpy as np
from numpy.typing import NDArray

from ....topology import require_name
from ...metadata.row_groups import RowGroups
from ...space import Batch, Groups, Space, groups_of, over_space
from ..errors import DataSpecError
from ..spec import DataSpec
from ..streams import Purpose, spawned_rng
from .parts import Part
from .splits import Rows

PrivateRows: TypeAlias = Batch | tuple[Batch, ...]


def private_rows(parts: Mapping[int, Part], spaces: Sequence[Space], spec: DataSpec) -> list[tuple[PrivateRows, Batch]]:
    """Returns each player's training rows and held-out rows.

    The rows contain the variables that are in both the player's model and the data set. If `data.observed` is set, they
    are further restricted to the variables that the player observes. `data.missing` removes a variable from
    round(share · n) of the n training rows. The affected rows are drawn at random for each player and variable.

    Rows without any value are dropped. Rows with the same variables form one batch, and the complete rows come first.
    Only complete held-out rows are returned. Use `holdouts_with_gaps` to get the incomplete ones as well.

    `spaces` lists the variables of each player's model. Both `spaces` and the result are in the order of `parts`.
    """
    variables = list(dict.fromkeys(name for part in parts.values() for name in part.dataset.batch.space.names))
    titles = ", ".join(dict.fromkeys(repr(part.dataset.name) for part in parts.values()))
    result = []
    for (k, part), space in zip(parts.items(), spaces, strict=True):
        player = part.player
        for key, names in ((player.observed_key, player.observed), (player.missing_key, player.missing)):
            # If only some players are loaded, `default` may name variables that only the other players have.
            if len(parts) == len(spec.players) or not key.endswith(".default"):
                for name in names or ():
                    require_name(f"variable of data set {titles} in {key},", name, variables)
        observed = _observed_space(part, space)
        _require_modelled(player.missing_key, player.missing, player.name, observed)
        train = _training_rows(part, observed, spawned_rng(spec.seed, Purpose.MISSING, k))
        result.append((train, _complete_holdout(part, observed)))
    return result


def holdouts_with_gaps(
    parts: Mapping[int, Part], holdouts: Sequence[Batch], spec: DataSpec
) -> dict[int, tuple[Batch, ...]]:
    """Returns each player's held-out rows including incomplete ones (`PlayerSpec.holdout_with_gaps`), by position.

    Held-out rows keep the missing values of the data set, and `data.missing` removes the same share of values from them
    as from the training rows. A player's entry is empty if no value is missing.
    `holdouts` are the held-out rows that `private_rows` returns.
    """
    result: dict[int, tuple[Batch, ...]] = dict.fromkeys(parts, ())
    for (k, part), complete in zip(parts.items(), holdouts, strict=True):
        shard = part.shard
        over = complete.space
        missing = part.player.missing
        if shard.holdout and (shard.holdout_gaps is not None or missing):
            rows = over_space(over, shard.holdout)
            rng = spawned_rng(spec.seed, Purpose.MISSING, k, 1)
            result[k] = by_variables(rows, _present(part, over, len(rows), shard.holdout_gaps, rng))
    return result


def row_groups(part: Part, position: int, space: Space, spec: DataSpec) -> RowGroups | None:
    """Returns the groups of a player's rows in the order of their batches, or None if they have none.

    `space` holds the variables of the player's model.
    """
    shard = part.shard
    training = groups_of([shard.train])
    held_out = groups_of([shard.holdout])
    if training is None or held_out is None:
        return None

    def by_batch(groups: Groups, gaps: NDArray[np.bool_] | None, *stream: int) -> Groups:
        rng = spawned_rng(spec.seed, Purpose.MISSING, position, *stream)
        present = _present(part, _observed_space(part, space), len(groups), gaps, rng)
        return groups[list(chain(*_by_pattern(present)))]

    return RowGroups(
        training=by_batch(training, shard.gaps),
        held_out=by_batch(held_out, shard.holdout_gaps, 1),
        kept_share=len(shard.train) / (len(np.asarray(shard.indices)) - len(shard.holdout)),
    )


def _observed_space(part: Part, space: Space) -> Space:
    """Returns the variables of a model's `space` that the player's rows have."""
    player = part.player
    available = part.dataset.batch.space.names
    visible: Sequence[str] = available
    if player.observed is not None:
        _require_modelled(player.observed_key, player.observed, player.name, space)
        visible = player.observed
    if part.lacks_labels:
        visible = [name for name in visible if name != part.dataset.predicted]
    observed = tuple(v for v in space if v.name in available and (v.gap_of or v.name) in visible)
    if not observed:
        raise DataSpecError(
            f"player {player.name} observes no variable of its model: the model has {', '.join(space.names)}, and "
            f"the rows hold {', '.join(visible) or 'nothing'}; change data.observed or the model's `variables`"
        )
    return Space(observed)


def _training_rows(part: Part, space: Space, rng: np.random.Generator) -> PrivateRows:
    """Returns a player's training rows, grouped by their variables."""
    rows = _over(space, part.shard.train)
    gaps = _gaps_over(space, part, part.shard.gaps)
    grouped_by_gaps = gaps is not None and (gaps.any() or part.dataset.labelled.any())
    if not part.player.missing and not grouped_by_gaps:
        return rows
    groups = by_variables(rows, _present(part, space, len(rows), part.shard.gaps, rng))
    if not groups:
        raise DataSpecError(f"{part.player.missing_key} removes all values from the rows; lower one of its shares")
    return groups[0] if len(groups) == 1 else groups


def _over(space: Space, rows: Batch) -> Batch:
    """Returns the rows with a model's variables. They need no new validation if these are their own."""
    if list(map(id, space)) == list(map(id, rows.space)):
        return rows
    return over_space(space, rows)


def _complete_holdout(part: Part, space: Space) -> Batch:
    """Returns the held-out rows of a player that have all variables of `space`."""
    rows = _over(space, part.shard.holdout)
    gaps = _gaps_over(space, part, part.shard.holdout_gaps)
    if gaps is None:
        return rows
    return rows.select(np.flatnonzero(~gaps.any(axis=1)))


def _gaps_over(space: Space, part: Part, gaps: NDArray[np.bool_] | None) -> NDArray[np.bool_] | None:
    """Returns the columns of the missing-value mask `gaps` that belong to the variables in `space`.

    `gaps` has one column for each variable of the data set.
    """
    return None if gaps is None else gaps[:, [part.dataset.batch.space.names.index(name) for name in space.names]]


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


def _present(
    part: Part, space: Space, n: int, gaps: NDArray[np.bool_] | None, rng: np.random.Generator
) -> NDArray[np.bool_]:
    """Returns the mask of the values of n rows, `[n, variables]`, that neither `gaps` nor `data.missing` removes."""
    player = part.player
    gaps = _gaps_over(space, part, gaps)
    present: NDArray[np.bool_] = np.ones((n, len(space.names)), bool) if gaps is None else ~gaps
    for name, share in player.missing.items():
        if name not in space:
            continue
        if not 0 <= share <= 1:
            raise DataSpecError(f"{player.missing_key}.{name} is {share}, expected a share of the rows between 0 and 1")
        chosen = rng.permutation(n)[: round(share * n)]
        present[chosen, space.names.index(name)] = False
    return present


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
