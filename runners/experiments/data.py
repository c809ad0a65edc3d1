"""Private rows of an experiment: data sets, splits, missing values, pools.

`players` are all of them by name, in the order of the graph. `only` has the positions of those whose rows are wanted,
ascending, and None stands for all; the data of others is not opened.
"""

import hashlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any, TypeAlias, TypeVar

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, Dataset, ExponentialFamily, Space, family_for, load_dataset, split_dataset
from ...games.data.dataset import with_same_words
from ...games.data.images import load_images
from ...games.data.npz import load_npz
from ...games.data.splits import Shard, holdout, split_by_owner, told_owners
from ...games.data.table import TABLE_SUFFIXES, load_table, load_tables
from ...games.data.texts import is_text, load_texts
from ...games.data.words import Lexicon
from ...games.families.registry import synthetic_data, synthetic_family
from ...topology import require_name
from .experiment import Experiment, ExperimentError
from .graph import bare_graph, by_player, of_each_player
from .needs import require_source, require_unused

T = TypeVar("T")
PrivateRows: TypeAlias = Batch | tuple[Batch, ...]

DATA, _SPLIT, _NOISE, _MISSING, _TESTS = 1001, 1002, 1003, 1007, 1008
"""Keys of the random streams for synthetic rows, splits, noise, missing values and test rows."""


@dataclass(frozen=True, eq=False)
class Part:
    """The data set that a player has a part of, and that part."""

    dataset: Dataset
    shard: Shard


def parts_of(experiment: Experiment, players: Sequence[str], only: Sequence[int] | None = None) -> list[Part]:
    """Each player's part of its data set. Players whose options are the same share one out among them."""
    wanted = range(len(players)) if only is None else only
    found: dict[int, Part] = {}
    groups = groups_of(experiment, players)
    asked = [number for number, (_, members) in enumerate(groups) if set(members).intersection(wanted)]
    if len(groups) > 1 and _is_table(experiment, groups[0][0]) and experiment.data.where == "players":
        raise ExperimentError(
            "tables of several players are read together, for one set of categories and one scale, and with "
            "data.where=players no process reads them all; set data.where=driver, or give each player an .npz file"
        )
    datasets = _load_parts(experiment, [groups[number][0] for number in asked])
    for number, dataset in zip(asked, datasets, strict=True):
        members = groups[number][1]
        shards = _split(experiment, dataset, [players[k] for k in members], number)
        found |= {k: Part(dataset, shard) for k, shard in zip(members, shards, strict=True)}
    return [found[k] for k in wanted]


def groups_of(experiment: Experiment, players: Sequence[str]) -> list[tuple[dict[str, Any], list[int]]]:
    """Groups the players by their options in `data.players`: options and positions. Each group splits one data set.

    Nothing is read for it.
    """
    groups: dict[str, tuple[dict[str, Any], list[int]]] = {}
    for k, own in enumerate(of_each_player(experiment.data.players, players, "data.players").values()):
        whole = {**experiment.data.options, **(own or {})}
        groups.setdefault(repr(sorted(whole.items())), (own or {}, []))[1].append(k)
    return list(groups.values())


_LOADERS: Mapping[str, tuple[Callable[..., Dataset], str]] = {
    "npz": (load_npz, "file label classes binarize"),
    "table": (load_table, "file label player kinds columns drop decimal day_first header encoding sheet"),
    "images": (load_images, "file size binarize"),
    "text": (load_texts, "file label player hub column by length long encoding"),
}
"""Source that is a user's file → its loader, and the loader's options."""


def _load_parts(experiment: Experiment, parts: Sequence[dict[str, Any]]) -> list[Dataset]:
    """The data sets that the options of single players make. Tables are read as one; others share their words."""
    if len(parts) < 2 or not all(_is_table(experiment, options) for options in parts):
        return with_same_words([load_data(experiment, **options) for options in parts])
    with naming_options("data.players"):
        datasets = load_tables([_file_options(experiment, options)[1] for options in parts])
    return [_noisy(experiment, dataset, options) for dataset, options in zip(datasets, parts, strict=True)]


def load_data(experiment: Experiment, **options: Any) -> Dataset:
    """The data set of an experiment, with the noise that it asks for, and with more options than it names."""
    section = experiment.data
    require_source(section.source)
    if section.source == "synthetic":
        raise ExperimentError("data.source is 'synthetic', which makes rows for a family; name a data set or take npz")
    if section.source in _LOADERS:
        source, named = _file_options(experiment, options)
        with naming_options("data.options"):
            return _noisy(experiment, _LOADERS[source][0](**named), options)
    with naming_options("data.options"):
        try:
            dataset = load_dataset(section.source, **{**section.options, **options})
        except OSError as error:
            raise ExperimentError(
                f"the files of data set {section.source!r} cannot be read ({error!s:.200}); check their disk, and "
                "`file` and `root` in data.options"
            ) from error
    return _noisy(experiment, dataset, options)


def lexicon_of(experiment: Experiment) -> Lexicon:
    """The word lists of an experiment with `data.source: words`."""
    options = experiment.data.options
    return Lexicon.read(options["languages"], **{k: v for k, v in options.items() if k in ("length", "top")})


def _is_table(experiment: Experiment, options: Mapping[str, Any]) -> bool:
    """Whether the file of an experiment, or of some of its players, is a table."""
    section = experiment.data
    file = str({"file": section.file, **section.options, **options}["file"]).lower().removesuffix(".gz")
    return section.source == "table" or (section.source == "npz" and file.endswith(TABLE_SUFFIXES))


def _file_options(experiment: Experiment, options: Mapping[str, Any]) -> tuple[str, dict[str, Any]]:
    """The source that reads a user's file, and the arguments of its loader."""
    section = experiment.data
    source = "table" if _is_table(experiment, options) else section.source
    keys = {key: getattr(section, key) for key in ("file", "label", "player", "columns", "drop")}
    named = {**{key: value for key, value in keys.items() if value}, **section.options, **options}
    for option in named:
        require_name(f"option of data.source {source},", option, _LOADERS[source][1].split())
    if "file" not in named and "hub" not in named:
        raise ExperimentError(f"data.source is {source}: give data.file, the path of the file")
    return source, named


def data_notes(experiment: Experiment) -> tuple[str, ...]:
    """Notes on how a user's file was read; empty for other data, and with `data.where: players`."""
    if experiment.data.source not in _LOADERS or experiment.data.where != "driver":
        return ()
    players = [str(player) for player in bare_graph(experiment.topology)]
    groups = groups_of(experiment, players)
    notes: list[str] = []
    for dataset, (_, members) in zip(_load_parts(experiment, [own for own, _ in groups]), groups, strict=True):
        notes += [*dataset.notes, *told_owners(dataset, [players[k] for k in members])]
        if dataset.label is not None and not dataset.classed.all():
            count = int((~dataset.classed).sum())
            notes.append(f"{count:,} rows have no {dataset.label}: players learn from them, and no class owns them")
    return tuple(dict.fromkeys(notes))


def _noisy(experiment: Experiment, dataset: Dataset, options: dict[str, Any]) -> Dataset:
    """Real values with independent normal noise, and without bounds, so that they have a density.

    Rows loaded with other `options`, for tests or single players, get other noise.
    """
    sigma = experiment.data.noise
    if sigma == 0:
        return dataset
    loading = hashlib.sha256(repr(sorted(options.items())).encode()).digest()[:4] if options else b""
    rng = spawned_rng(experiment, _NOISE, *loading)
    space = Space(tuple(replace(v, low=None, high=None) if v.kind == "real" else v for v in dataset.batch.space))
    arrays = {
        v.name: rows + sigma * rng.standard_normal(rows.shape) if v.kind == "real" else rows
        for v in space
        for rows in [dataset.batch[v.name]]
    }
    return replace(dataset, batch=space.batch(arrays))


def spawned_rng(experiment: Experiment, *key: int) -> np.random.Generator:
    """The random stream with this key, spawned from the seed of an experiment."""
    return np.random.default_rng(np.random.SeedSequence(experiment.seed, spawn_key=key))


def _split(experiment: Experiment, dataset: Dataset, players: Sequence[str], number: int) -> list[Shard]:
    """Splits the data set of group `number`, without its test rows, among the players of the group."""
    section = experiment.data
    kept, _ = _set_aside(experiment, dataset)
    rng = spawned_rng(experiment, *((_SPLIT, number) if number else (_SPLIT,)))
    if kept.owners is not None:
        require_unused("data.player", section, ("split",))
        return split_by_owner(kept, players, rng, holdout_fraction=section.holdout)
    kind, options = section.split.kind, section.split.options
    with naming_options("data.split.options"):
        return split_dataset(kept, len(players), rng, kind=kind, holdout_fraction=section.holdout, **options)


def rows_to_deal(experiment: Experiment) -> Dataset:
    """All rows that are dealt out to players: the data set less what is set aside for tests."""
    return _set_aside(experiment, load_data(experiment))[0]


def _set_aside(experiment: Experiment, dataset: Dataset) -> tuple[Dataset, Dataset]:
    """The rows that are dealt out, and those for tests: `test_share` of each class."""
    share = experiment.data.test_share
    if share == 0:
        return dataset, dataset
    kept, tests = holdout(np.arange(len(dataset)), share, spawned_rng(experiment, _TESTS), dataset.strata)
    return dataset.select(kept), dataset.select(tests)


def load_tests(experiment: Experiment, players: Sequence[str]) -> list[Dataset] | None:
    """The rows on which each player is tested; those of players of one data set are the same object. None for none.

    They depend on the experiment's seed, and on nothing else that tells one method from another.
    """
    section = experiment.data
    if section.test is None and section.test_share == 0:
        return None
    groups = groups_of(experiment, players)
    for own, _ in groups:
        _require_other_rows({**section.options, **own}, section.test)
    found: dict[int, Dataset] = {}
    loaded = _load_parts(experiment, [{**own, **(section.test or {})} for own, _ in groups])
    for dataset, (_, members) in zip(loaded, groups, strict=True):
        if dataset.label is None and not any(map(is_text, dataset.batch.space)):
            named = "data.test" if section.test is not None else "data.test_share"
            raise ExperimentError(f"{named} needs labels, which data set {dataset.name!r} has not")
        tests = dataset if section.test is not None else _set_aside(experiment, dataset)[1]
        found |= dict.fromkeys(members, tests if tests.gaps is None else tests.select(np.flatnonzero(tests.classed)))
    return [found[k] for k in range(len(players))]


_CHOOSING = ("part", "file", "root", "seed")
"""Options of data sets that choose their rows."""


def _require_other_rows(private: dict[str, Any], test: dict[str, Any] | None) -> None:
    """Refuses tests on the rows that are dealt out: `part: test` beside all parts, or nothing that chooses rows."""
    if test is None:
        return
    part = private.get("part", "all")
    if "part" in test and part in ("all", test["part"]):
        raise ExperimentError(
            f"data.test is part {test['part']!r}, which is among the private rows (part {part!r}); "
            "set data.options.part"
        )
    if all(test.get(key, private.get(key)) == private.get(key) for key in _CHOOSING):
        raise ExperimentError(
            f"data.test chooses the same rows as data.options; change one of {', '.join(_CHOOSING)}, or take test_share"
        )


def families_and_shards(
    experiment: Experiment, players: Sequence[str], only: Sequence[int] | None = None
) -> list[tuple[ExponentialFamily, Shard]]:
    """The exponential family of each player, and its rows over the family's variables.

    Players of one data set have the same family.
    """
    section, model = experiment.data, experiment.model
    name = str(model.family)
    if section.source == "synthetic":
        with naming_options("model.options"):
            family = synthetic_family(name, model.dimension, classes=model.classes, **model.options)
        _require_room(len(players), section.rows, family.space)
        rng = spawned_rng(experiment, DATA)
        batches = synthetic_data(family, len(players), section.rows, rng, spread=section.spread)
        wanted = range(len(players)) if only is None else only
        return [(family, _cut(batches[k], section.holdout)) for k in wanted]
    families: dict[int, ExponentialFamily] = {}
    found = []
    for part in parts_of(experiment, players, only):
        dataset, shard = part.dataset, part.shard
        if id(dataset) not in families:
            label = dataset.label if name.startswith("class-conditional-") else None
            if name.endswith("bernoulli") and any(v.kind == "real" and len(v.shape) > 1 for v in dataset.batch.space):
                raise ExperimentError(
                    f"family {name} needs bits, and {dataset.name!r} holds intensities; data.options.binarize=0.5 "
                    "makes bits of them"
                )
            space = dataset.batch.space
            if name.endswith("exponential"):  # its support begins at 0
                space = Space(tuple(replace(v, low=0.0) if v.kind == "real" and v.low is None else v for v in space))
            with naming_options("model.options"):
                families[id(dataset)] = family_for(name, space, **{"label": label, **model.options})
        family = families[id(dataset)]
        if shard.gaps is not None:
            raise ExperimentError(
                f"rows of {dataset.name!r} lack values, and the family {name} needs whole ones; take a model.kind that "
                "completes rows: naive-bayes, conditional-gaussian, table or dependency-network"
            )
        held = family.space
        train, holdout = (held.batch(rows.arrays) for rows in (shard.train, shard.holdout))
        found.append((family, replace(shard, train=train, holdout=holdout)))
    return found


_MOST_ROWS = 10_000_000
"""Synthetic rows of a player, where they are made: a game of arrays only counts them."""


_MOST_VALUES = 500_000_000
"""Of synthetic rows, of all players together."""


def _require_room(players: int, rows: int, space: Space) -> None:
    """Refuses private rows of more values than a machine's memory holds, before any is made."""
    if rows > _MOST_ROWS:
        raise ExperimentError(
            f"data.rows is {rows:,}, expected at most {_MOST_ROWS:,} where rows are made; lower it, or take runner "
            "fleet with a generator of arrays"
        )
    values = players * rows * sum(v.size for v in space)
    if values > _MOST_VALUES:
        raise ExperimentError(
            f"the private rows of all players are {values:.3g} values, expected at most {_MOST_VALUES:.3g}; lower "
            "data.rows, model.dimension or the number of players, or take runner fleet with a generator of arrays"
        )


def _cut(batch: Batch, fraction: float) -> Shard:
    """Independent rows need no shuffling: the last ones are held out."""
    kept = max(1, round(len(batch) * (1 - fraction)))
    return Shard(batch.select(slice(0, kept)), batch.select(slice(kept, None)))


def private_rows(
    experiment: Experiment,
    players: Sequence[str],
    spaces: Sequence[Space],
    parts: Sequence[Part],
    only: Sequence[int] | None = None,
) -> list[tuple[PrivateRows, Batch]]:
    """Each player's rows to learn from, and its holdout.

    Rows hold the variables of the player's model that the data set has and, with `data.observed`, that it observes.
    With `data.missing` some rows to learn from lack some of them: of n rows, round(share · n) lack a variable, drawn at
    random for each player and variable. Rows that lack everything are left out. Those which hold the same variables
    make a batch, whole ones first. Held-out rows lack nothing.

    `spaces` has the variables of the model of each player that is wanted, and `parts` its part of a data set.
    """
    known = list(dict.fromkeys(name for part in parts for name in part.dataset.batch.space.names))
    titles = ", ".join(dict.fromkeys(repr(part.dataset.name) for part in parts))
    observed = _of_players("data.observed", experiment.data.observed, players)
    missing = _of_players("data.missing", experiment.data.missing, players)
    wanted = range(len(players)) if only is None else only
    found: list[tuple[PrivateRows, Batch]] = []
    for k, space, part in zip(wanted, spaces, parts, strict=True):
        (observing, seen), (lacking, lacked) = observed[k], missing[k]
        for key, listed in ((observing, seen), (lacking, lacked)):
            for name in (listed or ()) if only is None or not key.endswith(".default") else ():
                require_name(f"variable of data set {titles} in {key},", name, known)  # a default may name others' data
        shard, there = part.shard, part.dataset.batch.space
        held = [v for v in space if v.name in there]
        if seen is not None:
            _require_modelled(observing, seen, players[k], space)
            held = [v for v in held if v.name in seen]
        if not held:
            raise ExperimentError(
                f"player {players[k]} observes nothing of its model: the model is over {', '.join(space.names)}, the "
                f"rows hold {', '.join(there.names if seen is None else seen) or 'nothing'}; change data.observed or "
                "the model's `variables`"
            )
        over = Space(tuple(held))
        train, holdout = (over.batch({v.name: rows[v.name] for v in over}) for rows in (shard.train, shard.holdout))
        gaps = None if shard.gaps is None else shard.gaps[:, [there.names.index(v.name) for v in over]]
        if lacked or gaps is not None:
            _require_modelled(lacking, lacked or {}, players[k], over)
            shares = {name: share for name, share in (lacked or {}).items() if name in over}
            found.append((_lacking(train, shares, lacking, spawned_rng(experiment, _MISSING, k), gaps), holdout))
        else:
            found.append((train, holdout))
    return found


def _of_players(key: str, section: Mapping[str, T], players: Sequence[str]) -> list[tuple[str, T | None]]:
    """The entry of a section that holds for each player, after its dotted key."""
    own = by_player({name: value for name, value in section.items() if name != "default"}, players, key)
    default = (f"{key}.default", section.get("default"))
    return [(f"{key}.{player}", own[player]) if player in own else default for player in players]


def _require_modelled(key: str, listed: Sequence[str] | Mapping[str, float], player: str, space: Space) -> None:
    """Refuses variables that the player's model lacks, unless they come from `default`."""
    strange = [name for name in listed if name not in space]
    if strange and not key.endswith(".default"):
        raise ExperimentError(
            f"{key} names {', '.join(strange)}, but player {player} has {', '.join(space.names)}; leave it out, or "
            "give its model this variable"
        )


def _lacking(
    rows: Batch, shares: Mapping[str, float], key: str, rng: np.random.Generator, gaps: NDArray[np.bool_] | None
) -> PrivateRows:
    """Removes a share of each variable's values at random, and groups the rows as `by_variables` does."""
    there: NDArray[np.bool_] = np.ones((len(rows), len(rows.space.names)), bool) if gaps is None else ~gaps
    for name, share in shares.items():
        if not 0 <= share <= 1:
            raise ExperimentError(f"{key}.{name} is {share}, expected a share of the rows between 0 and 1")
        chosen = rng.permutation(len(rows))[: round(share * len(rows))]
        there[chosen, rows.space.names.index(name)] = False
    parts = by_variables(rows, there)
    if not parts:
        raise ExperimentError(f"{key} leaves nothing of the rows; make a share smaller")
    return parts[0] if len(parts) == 1 else parts


def by_variables(rows: Batch, there: NDArray[np.bool_]) -> tuple[Batch, ...]:
    """Groups rows by the variables that they hold, complete rows first; empty rows are left out.

    Arguments:
        rows: with placeholders in the gaps.
        there: `[n, variables]`, which values are present.
    """
    kinds, kind_of = np.unique(there, axis=0, return_inverse=True)
    order = np.argsort(kind_of.reshape(-1), kind="stable")
    groups = np.split(order, np.cumsum(np.bincount(kind_of.reshape(-1), minlength=len(kinds)))[:-1])
    return tuple(
        rows.select(group).restrict(Space(tuple(v for v, held in zip(rows.space, kind, strict=True) if held)))
        for kind, group in zip(kinds[::-1], groups[::-1], strict=True)
        if kind.any()
    )


def pooled_rows(spaces: Sequence[Space], data: Sequence[PrivateRows]) -> list[tuple[Batch, ...]]:
    """Each player's own rows, and those of all others, less the variables that its model has not.

    A row stays as partial as it is. Rows that share nothing with the model are left out. Every row counts alike. Real
    rows never leave a player of the game; pooling is a baseline that shows how much can be gained.

    >>> from nashgossip.games import Variable
    >>> c, x, y = Variable("c", "categorical", categories=2), Variable("x", "real"), Variable("y", "real")
    >>> rows = [Space((c, v)).batch({"c": [0, 1], v.name: [0.5, 1.5]}) for v in (x, y)]
    >>> [part.space.names for part in pooled_rows([Space((c, x)), Space((c, y))], rows)[0]]
    [('c', 'x'), ('c',)]
    """
    parts = [(rows,) if isinstance(rows, Batch) else rows for rows in data]
    found = []
    for k, space in enumerate(spaces):
        ordered = [parts[k], *parts[:k], *parts[k + 1 :]]
        shared = [(rows, space.intersection(rows.space)) for part in ordered for rows in part]
        found.append(tuple(rows.restrict(over) for rows, over in shared if over is not None))
    return found


@contextmanager
def naming_options(where: str) -> Iterator[None]:
    """Names the section whose options are at fault, for errors that do not say so themselves.

    Arguments:
        where: the section, such as `data.options`.

    Raises:
        ExperimentError: in place of what was raised over the type of a value or its size. Errors of the package's own
            go through, and so do those of the machine: `OSError`, `MemoryError`, `RuntimeError`.

    >>> with naming_options("data.options"):
    ...     [1.0] * "2"
    Traceback (most recent call last):
    nashgossip.runners.experiments.experiment.ExperimentError: data.options has a value that cannot be taken (TypeError: can't multiply sequence by non-int of type 'str'); see docs/experiment-keys.md for what it may be
    """  # noqa: E501
    try:
        yield
    except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
        if isinstance(error, ValueError) and type(error) is not ValueError:
            raise
        raise ExperimentError(
            f"{where} has a value that cannot be taken ({type(error).__name__}: {error!s:.200}); "
            "see docs/experiment-keys.md for what it may be"
        ) from error
