"""The kinds of splits, each of which assigns row indices to players."""

import math
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Literal

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ....topology import require_name
from ....topology._support.json_text import parse_json
from ....topology._support.values.counts import require_count
from ....topology._support.values.mappings import by_key
from ....topology.graph import name_some
from ..errors import DatasetCorrupt, refuse_pickle, unreadable
from ..preprocessing.columns.columns import array_of_cells, key_of
from ..readers.arrays.npz import read_archive
from .shards import Rows as Rows
from .shards import SplitError as SplitError
from .shards import largest_remainders

_ATTEMPTS = 1000
_MOST_CONCENTRATION = 1e9  # much larger values make sums overflow


def counts_rows(kind: str, options: Mapping[str, Any]) -> bool:
    """Returns whether a split gives numbers or lists of rows, so that it cannot divide whole groups."""
    return kind in ("few", "sizes", "indices") or "rows" in options


def split_by_label(
    labels: ArrayLike,
    players: int,
    rng: np.random.Generator,
    *,
    classes_per_player: int | None = None,
    classes: int | None = None,
    assignment: Sequence[Sequence[int]] | Literal["random", "niid-bench"] | None = None,
) -> list[Rows]:
    """Splits rows with label skew (non-IID), so that each player gets the rows of only some classes.

    If several players own the same class, its rows are divided evenly among them.

    By default, player i owns the classes i, i+1, …, i + `classes_per_player` - 1, modulo `classes`. This ties a
    player's data to its position in the graph, so use `assignment="random"` to compare topologies. The rows of a class
    without an owner are omitted. `class_counts` shows such classes.

    Arguments:
        labels: the class of each row, `[n]`, from 0 to `classes` - 1.
        players: the number of players.
        rng: the generator that shuffles the rows, and that draws a random assignment.
        classes_per_player: the number of classes that each player owns.
        classes: the number of classes; None for the largest label plus one.
        assignment: the classes of each player, as an alternative to `classes_per_player`; or `random`, to draw
            `classes_per_player` classes for each player. The numbers of owners of the classes that have rows then
            differ by at most one. All of them have an owner if `players` · `classes_per_player` is at least their
            number. With `niid-bench`, player i owns class i modulo the number of classes, and its other classes are
            drawn uniformly and independently of the other players.

    Returns:
        The row indices of each player. The sets are disjoint.

    Raises:
        SplitError: more classes are requested than exist, a class has fewer rows than owners, or the assignment or the
            labels are invalid.

    Source: Q. Li, Y. Diao, Q. Chen and B. He, Federated Learning on Non-IID Data Silos: An Experimental Study, 2022
    (NIID-Bench).

    >>> split_by_label([0, 0, 1, 1, 2, 2], 3, np.random.default_rng(0), classes_per_player=2)
    [array([0, 2]), array([3, 4]), array([1, 5])]
    """
    labels = _check_labels(labels)
    require_count("players is", players, error=SplitError)
    number = int(labels.max()) + 1
    classes = number if classes is None else classes
    if classes < number:
        raise SplitError(f"the labels hold class {number - 1}, expected 0 to {classes - 1}; correct classes")
    if assignment is None or isinstance(assignment, str):
        available = np.arange(classes) if assignment is None else np.unique(labels)
        if not isinstance(classes_per_player, int) or not 1 <= classes_per_player <= len(available):
            raise SplitError(f"classes_per_player is {classes_per_player}, expected 1 to {len(available)} (classes)")
        if assignment is None:
            assignment = [[(i + k) % classes for k in range(classes_per_player)] for i in range(players)]
        else:
            draw = _ASSIGNMENTS[require_name("assignment", assignment, _ASSIGNMENTS)]
            assignment = draw(available, players, classes_per_player, rng)
    elif classes_per_player is not None:
        raise SplitError("give exactly one of classes_per_player and assignment, unless assignment is random")

    parts: list[list[Rows]] = [[] for _ in range(players)]
    for label, owning in sorted(_class_owners(assignment, players, classes).items()):
        rows = np.flatnonzero(labels == label)
        if len(rows) < len(owning):
            raise SplitError(
                f"class {label} has {len(rows)} rows, fewer than its {len(owning)} owners; give it to fewer players"
            )
        for player, some in zip(owning, np.array_split(rng.permutation(rows), len(owning)), strict=True):
            parts[player].append(some)
    return [np.sort(np.concatenate(part)) for part in parts]


def split_dirichlet(
    labels: ArrayLike,
    players: int,
    rng: np.random.Generator,
    *,
    concentration: float,
    minimum: int = 1,
    capped: bool = False,
) -> list[Rows]:
    """Splits rows with Dirichlet label skew (non-IID): each class is divided in its own random proportions.

    For each class c, the proportions are p_c ~ Dirichlet(a, …, a) over the players, and the numbers of rows are
    multinomial(n_c, p_c). A small `concentration` a gives each class to few players, and a large one approaches an IID
    split. The draw is repeated, up to 1,000 times, until every player has at least `minimum` rows, so the distribution
    is conditioned on this minimum size.

    Arguments:
        labels, players, rng: the class of each row, the number of players and the random generator; see
            `split_by_label`.
        concentration: the parameter a of the Dirichlet distribution, above 0.
        minimum: the smallest number of rows per player; 0 allows players without rows.
        capped: whether to divide as NIID-Bench does. The classes are divided in order, and a player that already has
            n / `players` rows gets no share of the remaining classes. The numbers of rows are the rounded proportions.

    Returns:
        The row indices of each player. Every row belongs to exactly one player.

    Raises:
        SplitError: a player stays below `minimum`, `concentration` is out of range, or there are too few rows.

    Sources: T.-M. H. Hsu, H. Qi and M. Brown, Measuring the Effects of Non-Identical Data Distribution for Federated
    Visual Classification, 2019; Q. Li, Y. Diao, Q. Chen and B. He, Federated Learning on Non-IID Data Silos: An
    Experimental Study, 2022 (NIID-Bench).

    >>> parts = split_dirichlet([0, 0, 0, 1, 1, 1], 2, np.random.default_rng(0), concentration=1.0)
    >>> sorted(np.concatenate(parts).tolist())
    [0, 1, 2, 3, 4, 5]
    """
    labels = _check_labels(labels)
    _check_share(len(labels), players, minimum)
    if not isinstance(capped, bool):
        raise SplitError(f"capped is {capped!r}, expected true or false")
    totals = np.unique(labels, return_counts=True)[1]
    counts = _draw_counts(totals, players, rng, concentration, minimum, capped=capped)
    order = rng.permutation(len(labels))
    order = order[np.argsort(labels[order], kind="stable")]  # by class, shuffled within
    owner = np.concatenate([np.repeat(np.arange(players), row) for row in counts])
    return [np.sort(order[owner == player]) for player in range(players)]


def split_quantity(
    n: int,
    players: int,
    rng: np.random.Generator,
    *,
    exponent: float | None = None,
    concentration: float | None = None,
    minimum: int = 1,
) -> list[Rows]:
    """Splits rows with quantity skew: the players get different numbers of rows from the same distribution.

    With `exponent`, the sizes follow a power law. Player i gets a fraction proportional to (i+1)^-`exponent`, rounded
    by largest remainders, so player 0 gets the most. With `concentration` = a, the fractions are p ~ Dirichlet(a, …, a)
    and the sizes are multinomial(n, p). This draw is repeated, up to 1,000 times, until every player has `minimum`
    rows.

    Arguments:
        n: the number of rows.
        players, rng: the number of players and the random generator.
        exponent: the exponent of the power law, at least 0. With 0, all sizes are equal.
        concentration: the parameter a of the Dirichlet distribution, above 0.
        minimum: the smallest number of rows per player; 0 allows players without rows.

    Returns:
        The row indices of each player. Every row belongs to exactly one player.

    Raises:
        SplitError: a player stays below `minimum`, a value is out of range, or `exponent` and `concentration` are both
            given or both missing.

    Source: Q. Li, Y. Diao, Q. Chen and B. He, Federated Learning on Non-IID Data Silos: An Experimental Study, 2022
    (the Dirichlet variant).

    >>> [len(part) for part in split_quantity(22, 3, np.random.default_rng(0), exponent=1.0)]
    [12, 6, 4]
    """
    _check_share(n, players, minimum)
    if exponent is not None and concentration is None:
        if not isinstance(exponent, int | float) or not 0 <= exponent < math.inf:
            raise SplitError(f"exponent is {exponent!r}, expected a finite number, at least 0")
        shares = np.arange(1.0, players + 1) ** -exponent
        sizes = largest_remainders(n * shares / shares.sum(), n, np.arange(players))
        if sizes.min() < minimum:
            raise _too_few(sizes, minimum, "lower exponent")
    elif concentration is not None and exponent is None:
        sizes = _draw_counts(np.array([n]), players, rng, concentration, minimum, capped=False)[0]
    else:
        raise SplitError("give exactly one of exponent and concentration")
    return [np.sort(part) for part in np.split(rng.permutation(n), np.cumsum(sizes)[:-1])]


def split_iid(n: int, players: int, rng: np.random.Generator, *, rows: int | None = None) -> list[Rows]:
    """Splits rows uniformly at random (IID) into parts of equal size.

    Arguments:
        n: the number of rows.
        players, rng: the number of players and the random generator.
        rows: the number of rows per player, with the remaining rows omitted; None to use all rows.

    Returns:
        The row indices of each player. The sets are disjoint, and their sizes differ by at most one.

    Raises:
        SplitError: there are fewer rows than players, or too few to give each player `rows`.

    >>> split_iid(5, 2, np.random.default_rng(0))
    [array([2, 3, 4]), array([0, 1])]
    """
    if rows is not None:
        require_count("rows is", rows, error=SplitError)
    _check_share(n, players, rows or 1)
    dealt = rng.permutation(n)[: None if rows is None else players * rows]
    return [np.sort(part) for part in np.array_split(dealt, players)]


def split_few(labels: ArrayLike, players: int, rng: np.random.Generator, *, rows_per_class: int) -> list[Rows]:
    """Gives each player the same number of rows from every class, without overlap. The remaining rows are omitted.

    Arguments:
        labels, players, rng: the class of each row, the number of players and the random generator; see
            `split_by_label`.
        rows_per_class: the number of rows of each class that each player gets.

    Raises:
        SplitError: `rows_per_class` or `players` is below 1, or a class has too few rows.

    >>> split_few([0, 0, 0, 1, 1, 1], 2, np.random.default_rng(0), rows_per_class=1)
    [array([2, 5]), array([0, 4])]
    """
    labels = np.asarray(labels)
    require_count("rows_per_class is", rows_per_class, error=SplitError)
    _check_share(len(labels), players, 1)
    dealt = []  # one array per class, `[players, rows_per_class]`
    for label in np.unique(labels):
        rows = rng.permutation(np.flatnonzero(labels == label))
        if len(rows) < rows_per_class * players:
            raise SplitError(
                f"class {label} has {len(rows)} rows, fewer than {rows_per_class} for each of {players} players; "
                "make rows_per_class smaller"
            )
        dealt.append(rows[: players * rows_per_class].reshape(players, rows_per_class))
    return list(np.sort(np.concatenate(dealt, axis=1), axis=1))


def split_sizes(labels: ArrayLike, players: int, rng: np.random.Generator, *, sizes: Sequence[int]) -> list[Rows]:
    """Gives each player a specified number of rows, without overlap, with classes as balanced as the data allows.

    Arguments:
        labels, players, rng: the class of each row, the number of players and the random generator; see
            `split_by_label`.
        sizes: the number of rows of each player, in order.

    Raises:
        SplitError: there is not one size per player, a size is below 1, or the sizes exceed the number of rows.

    >>> split_sizes([0, 0, 0, 1, 1, 1], 2, np.random.default_rng(0), sizes=[2, 4])
    [array([2, 3]), array([0, 1, 4, 5])]
    """
    labels = np.asarray(labels)
    if len(sizes) != players or any(not isinstance(size, int) or size < 1 for size in sizes):
        raise SplitError(f"sizes is {list(sizes)}, expected {players} whole numbers of at least 1, one per player")
    if sum(sizes) > len(labels):
        raise SplitError(f"sizes are {sum(sizes)} rows in all, but there are {len(labels)}; make them smaller")
    order = rng.permutation(len(labels))
    turn = np.empty(len(labels), np.int64)  # how many rows of the same class come before
    for label in np.unique(labels):
        rows = order[labels[order] == label]
        turn[rows] = np.arange(len(rows))
    dealt = order[np.argsort(turn[order], kind="stable")]
    parts = np.split(dealt, np.cumsum(sorted(sizes)))  # The smallest come first, before classes run out.
    ranks = np.argsort(np.argsort(sizes, kind="stable"))
    return [np.sort(parts[rank]) for rank in ranks]


def split_indices(
    n: int,
    players: int,
    rng: np.random.Generator,
    *,
    indices: Sequence[ArrayLike] | Mapping[Any, ArrayLike] | None = None,
    file: str | Path | None = None,
    names: Sequence[str] | None = None,
) -> list[Rows]:
    """Gives each player the rows that a list names, as in the partitions of FedLab and NIID-Bench.

    Arguments:
        n, players: the number of rows and the number of players.
        rng: unused, because the split is not random.
        indices: a list of row indices from 0 for each player, in the players' order or in a mapping. The keys of a
            mapping are the players' names. If they are numbers or other names, they are taken in natural sort order.
        file: a JSON or `.npz` file that holds `indices`.
        names: the names of the players; None for 0, 1, …. Experiments pass the names in the graph.

    Raises:
        SplitError: a list is missing or empty, or an index is out of range or occurs twice.
        DatasetError: the file cannot be read.

    >>> split_indices(4, 2, np.random.default_rng(0), indices={"client_10": [3, 0], "client_9": [1]})
    [array([1]), array([0, 3])]
    """
    if (indices is None) == (file is None):
        raise SplitError("give exactly one of indices and file")
    names = [str(k) for k in range(players)] if names is None else names
    where = "indices" if file is None else str(file)
    lists = _lists_in_order(where, indices if file is None else _read_lists(Path(file).expanduser()), names)
    parts = [_checked_indices(f"{where}: player {name}", listed, n) for name, listed in zip(names, lists, strict=True)]
    counts = np.bincount(np.concatenate(parts))
    if counts.max() > 1:
        raise SplitError(f"{where} has row {counts.argmax()} more than once, expected one owner for each row")
    return parts


def _read_lists(path: Path) -> Any:
    """Returns the content of a JSON file, or the arrays of a `.npz` file by name. The caller validates them."""
    if path.suffix.lower() == ".npz":
        arrays = read_archive(path)
        first = next(iter(arrays.values()))
        return first if len(arrays) == 1 and first.ndim == 2 else arrays  # one row of a matrix for each player
    refuse_pickle(path)
    try:
        return parse_json(path.read_text("utf-8-sig"))
    except OSError as error:
        raise unreadable(path, error) from error
    except ValueError as error:
        raise DatasetCorrupt(f"{path} is not valid JSON ({error!s:.100}), expected JSON or a .npz file") from error


def _lists_in_order(where: str, lists: Any, names: Sequence[str]) -> list[Any]:
    """Returns the index lists in the order of the players `names`; see `split_indices`."""
    is_collection = isinstance(lists, Mapping | list | tuple) or np.ndim(lists)
    if not is_collection or len(lists) != len(names):
        raise SplitError(f"{where} is {lists!r:.40}, expected a list of indices for each of the {len(names)} players")
    if not isinstance(lists, Mapping):
        return list(lists)
    keys, wanted = {key_of(str(key)): key for key in lists}, [key_of(name) for name in names]
    if keys.keys() == set(wanted):
        return [lists[keys[name]] for name in wanted]
    if keys.keys() & set(wanted) and not all(map(str.isdecimal, keys)):
        lacking = [name for name in names if key_of(name) not in keys]
        raise SplitError(f"{where} has no list for {name_some(lacking)}; spell the names as in the graph")
    return [lists[key] for key in sorted(lists, key=lambda key: natural_key(str(key)))]


def _checked_indices(whose: str, listed: Any, n: int) -> Rows:
    """Returns one player's indices in sorted order, after checking that they are rows out of `n`."""
    try:
        rows = array_of_cells(listed, whose) if isinstance(listed, list) else np.asarray(listed)
    except ValueError:  # lists of different lengths, or a very long text
        rows = np.asarray(None)
    if rows.ndim != 1 or not rows.size or rows.dtype.kind not in "iu":
        raise SplitError(f"{whose} has {listed!r:.40}, expected a list of integers, at least one")
    if rows.min() < 0 or rows.max() >= n:
        raise SplitError(f"{whose} has an index outside 0 to {n - 1}; load the rows for which the lists were made")
    return np.sort(rows.astype(np.int64))


def split_whole(n: int, players: int, rng: np.random.Generator) -> list[Rows]:
    """Gives all rows to every player. This is the pooled-data baseline for players that train alone.

    Arguments:
        n, players: the number of rows and the number of players.
        rng: unused, because the split is not random.

    >>> split_whole(3, 2, np.random.default_rng(0))
    [array([0, 1, 2]), array([0, 1, 2])]
    """
    return [np.arange(n) for _ in range(players)]


SPLITS: Mapping[str, Callable[..., list[Rows]]] = {
    "label": split_by_label,
    "dirichlet": split_dirichlet,
    "quantity": split_quantity,
    "iid": split_iid,
    "few": split_few,
    "sizes": split_sizes,
    "indices": split_indices,
    "whole": split_whole,
}


def natural_key(name: str) -> list[Any]:
    """Returns a key for natural sorting, in which clinic 9 comes before clinic 10."""
    return [
        int(part) if part.isdecimal() else part for part in re.split(r"(\d+)", name)
    ]  # Texts and numbers alternate.


def _random_assignment(
    classes: NDArray[np.int64], players: int, each: int, rng: np.random.Generator
) -> list[list[int]]:
    """Draws `each` of the `classes` for every player, always among the classes with the fewest owners so far."""
    owners, drawn = np.zeros(len(classes), np.int64), []
    for _ in range(players):
        chosen = np.lexsort((rng.random(len(classes)), owners))[:each]
        owners[chosen] += 1
        drawn.append(classes[chosen].tolist())
    return [drawn[k] for k in rng.permutation(players)]  # consecutive draws avoid each other's classes


def _niid_bench_assignment(
    classes: NDArray[np.int64], players: int, each: int, rng: np.random.Generator
) -> list[list[int]]:
    """Gives player i the class at position i modulo the number of `classes`, and `each` - 1 others at random."""
    firsts = np.arange(players) % len(classes)
    return [[int(classes[k]), *rng.choice(np.delete(classes, k), each - 1, replace=False).tolist()] for k in firsts]


_ASSIGNMENTS = {"random": _random_assignment, "niid-bench": _niid_bench_assignment}


def _class_owners(assignment: Sequence[Sequence[int]], players: int, classes: int) -> dict[int, list[int]]:
    """Validates `assignment`, which lists the classes of each player, and returns the players that own each class."""
    if len(assignment) != players:
        raise SplitError(f"assignment lists the classes of {len(assignment)} players, expected {players}")
    for player, owned in enumerate(assignment):
        valid = {label for label in owned if label in range(classes)}
        if not 0 < len(valid) == len(owned):
            raise SplitError(f"player {player} is given {owned}, expected different classes from 0 to {classes - 1}")
    return by_key((label, player) for player, owned in enumerate(assignment) for label in owned)


def _draw_counts(
    totals: NDArray[np.int64],
    players: int,
    rng: np.random.Generator,
    concentration: float,
    minimum: int,
    *,
    capped: bool,
) -> NDArray[np.int64]:
    """Divides each row count in `totals` among the players, in proportions drawn from a Dirichlet distribution.

    Returns the numbers of rows, `[len(totals), players]`. The draw is repeated until every player has at least
    `minimum` rows.
    """
    if not isinstance(concentration, int | float) or not 0 < concentration <= _MOST_CONCENTRATION:
        raise SplitError(f"concentration is {concentration!r}, expected above 0, at most {_MOST_CONCENTRATION:g}")
    for _ in range(_ATTEMPTS):
        if capped:
            counts = _capped_counts(totals, players, rng, concentration)
        else:
            counts = rng.multinomial(totals, rng.dirichlet(np.full(players, concentration), size=len(totals)))
        sizes = counts.sum(axis=0)
        if sizes.min() >= minimum:
            return counts
    raise _too_few(sizes, minimum, f"all {_ATTEMPTS} random draws failed: raise concentration")


def _capped_counts(
    totals: NDArray[np.int64], players: int, rng: np.random.Generator, concentration: float
) -> NDArray[np.int64]:
    """Divides each total in turn among the players that have less than an equal share of all rows so far."""
    counts = np.zeros((len(totals), players), np.int64)
    for row, total in zip(counts, totals, strict=True):
        below = np.flatnonzero(counts.sum(axis=0) * players < totals.sum())
        # Renormalising some components of a Dirichlet vector gives a Dirichlet vector, so only these are drawn.
        shares = rng.dirichlet(np.full(len(below), concentration))
        row[below] = largest_remainders(total * shares, int(total), below)
    return counts


def _too_few(sizes: NDArray[np.int64], minimum: int, remedy: str) -> SplitError:
    short = name_some(np.flatnonzero(sizes < minimum).tolist())
    return SplitError(f"players {short} get fewer rows than the minimum {minimum}; {remedy}, or take fewer players")


def _check_labels(labels: ArrayLike) -> NDArray[Any]:
    array = np.asarray(labels)
    if array.ndim != 1 or array.dtype.kind not in "iu" or not len(array) or array.min() < 0:
        raise SplitError(f"the labels are {array!r:.60}, expected [n] of integers 0, 1, …")
    return array


def _check_share(n: int, players: int, minimum: int) -> None:
    require_count("players is", players, error=SplitError)
    require_count("minimum is", minimum, least=0, error=SplitError)
    least = max(minimum, 1)
    if n < players * least:
        raise SplitError(f"{n} rows are too few for {players} players with at least {least} each")
