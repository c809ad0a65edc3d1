"""Private rows of an experiment: data sets, splits, missing values, pools, and a view of how they were understood.

`players` are all nodes of the graph, in its order. `wanted` has the positions of those whose rows are needed,
ascending; the data of others is not opened.
"""

import hashlib
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from enum import IntEnum, unique
from pathlib import Path
from typing import Any, TypeAlias, TypeVar

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, Dataset, ExponentialFamily, FleetGame, Game, Space, family_for, load_dataset, split_dataset
from ...games.data.dataset import with_same_words
from ...games.data.images import load_images, media_type
from ...games.data.npz import load_npz
from ...games.data.splits import Shard, holdout, owner_notes, split_by_owner
from ...games.data.table import TABLE_SUFFIXES, load_table, load_tables
from ...games.data.texts import load_texts
from ...games.data.words import Lexicon
from ...games.families.registry import synthetic_data, synthetic_family
from ...games.fleet.game import ARRAY_GRAPHS
from ...games.game import title_of
from ...games.space import is_text
from ...topology import require_name
from .experiment import Experiment, ExperimentError, experiment_of
from .graph import bare_graph, by_player
from .needs import NO_DATA_SET, require_game, require_unused

T = TypeVar("T")
PrivateRows: TypeAlias = Batch | tuple[Batch, ...]
FamilyShard: TypeAlias = tuple[ExponentialFamily, Shard]

_LOADERS: Mapping[str, tuple[Callable[..., Dataset], str]] = {
    "npz": (load_npz, "file label classes binarize"),
    "table": (load_table, "file label player kinds columns drop decimal day_first header encoding sheet"),
    "images": (load_images, "file size binarize"),
    "text": (load_texts, "file label player hub column by length long encoding"),
}
"""Source that is a user's file → its loader, and the loader's options."""


@unique
class Purpose(IntEnum):
    """The first spawn key of each random stream that is drawn from before play. Results depend on these numbers."""

    SYNTHETIC = 1001
    SPLIT = 1002
    NOISE = 1003
    WEIGHTS = 1004
    TEACHING = 1005
    REFERENCES = 1006
    MISSING = 1007
    TESTS = 1008
    CANARIES = 1021
    PRIVACY = 1031


def spawned_rng(experiment: Experiment, purpose: Purpose, *key: int) -> np.random.Generator:
    """The random stream for a purpose, spawned from the seed of an experiment; `key` tells several apart."""
    return np.random.default_rng(np.random.SeedSequence(experiment.seed, spawn_key=(purpose, *key)))


@contextmanager
def naming_options(where: str) -> Iterator[None]:
    """Names the section `where` whose options are at fault, for errors that do not say so themselves.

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


# --- data sets, and each player's part -------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class Part:
    """The data set that a player has a part of, and that part."""

    dataset: Dataset
    shard: Shard


def parts_of(experiment: Experiment, players: Sequence[Hashable], wanted: Sequence[int]) -> dict[int, Part]:
    """Each player's part of its data set. Players with the same options split one data set, less its test rows."""
    section = experiment.data
    groups = groups_of(experiment, players)
    if len(groups) > 1 and _is_table(experiment, groups[0][0]) and section.where == "players":
        raise ExperimentError(
            "tables of several players are read together, for one set of categories and one scale, and with "
            "data.where=players no process reads them all; set data.where=driver, or give each player an .npz file"
        )
    needed = {number: options for number, (options, members) in enumerate(groups) if set(members).intersection(wanted)}
    parts: dict[int, Part] = {}
    for number, dataset in zip(needed, _load_groups(experiment, list(needed.values())), strict=True):
        _, members = groups[number]
        private, _ = _split_off_tests(experiment, dataset)
        rng = spawned_rng(experiment, Purpose.SPLIT, number) if number else spawned_rng(experiment, Purpose.SPLIT)
        if private.owners is not None:
            require_unused("data.player", section, ("split",))
            shards = split_by_owner(private, [str(players[k]) for k in members], rng, holdout_fraction=section.holdout)
        else:
            kind, more = section.split.kind, section.split.options
            with naming_options("data.split.options"):
                shards = split_dataset(private, len(members), rng, kind=kind, holdout_fraction=section.holdout, **more)
        parts |= {k: Part(dataset, shard) for k, shard in zip(members, shards, strict=True)}
    return {k: parts[k] for k in wanted}


def groups_of(experiment: Experiment, players: Sequence[Hashable]) -> list[tuple[dict[str, Any], list[int]]]:
    """Groups the players by their options in `data.players`: options and positions. Reads no data."""
    groups: dict[str, tuple[dict[str, Any], list[int]]] = {}
    for k, (_, own) in enumerate(_entries("data.players", experiment.data.players, players)):
        options = {**experiment.data.options, **(own or {})}
        groups.setdefault(repr(sorted(options.items())), (own or {}, []))[1].append(k)
    return list(groups.values())


def _entries(key: str, section: Mapping[str, T], players: Sequence[Hashable]) -> list[tuple[str, T | None]]:
    """For each player, the dotted key and the value of its entry in a section, or of the entry `default`."""
    names = [str(player) for player in players]
    own = by_player({name: value for name, value in section.items() if name != "default"}, names, key)
    default = (f"{key}.default", section.get("default"))
    return [(f"{key}.{name}", own[name]) if name in own else default for name in names]


def _load_groups(experiment: Experiment, groups: Sequence[dict[str, Any]]) -> list[Dataset]:
    """The data set of each group, given its options. Tables are read as one; others share their words."""
    if len(groups) < 2 or not all(_is_table(experiment, options) for options in groups):
        return with_same_words([load_data(experiment, **options) for options in groups])
    with naming_options("data.players"):
        datasets = load_tables([_file_options(experiment, options)[1] for options in groups])
    return [_noisy(experiment, dataset, options) for dataset, options in zip(datasets, groups, strict=True)]


def load_data(experiment: Experiment, **options: Any) -> Dataset:
    """The data set of an experiment, with `data.noise` added; `options` override `data.options`."""
    section = experiment.data
    if section.source == "synthetic":
        raise ExperimentError(NO_DATA_SET)
    with naming_options("data.options"):
        if section.source in _LOADERS:
            source, arguments = _file_options(experiment, options)
            return _noisy(experiment, _LOADERS[source][0](**arguments), options)
        try:
            dataset = load_dataset(section.source, **{**section.options, **options})
        except OSError as error:
            raise ExperimentError(
                f"the files of data set {section.source!r} cannot be read ({error!s:.200}); check their disk, and "
                "`file` and `root` in data.options"
            ) from error
    return _noisy(experiment, dataset, options)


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
    arguments = {**{key: value for key, value in keys.items() if value}, **section.options, **options}
    for option in arguments:
        require_name(f"option of data.source {source},", option, _LOADERS[source][1].split())
    if "file" not in arguments and "hub" not in arguments:
        raise ExperimentError(f"data.source is {source}: give data.file, the path of the file")
    return source, arguments


def _noisy(experiment: Experiment, dataset: Dataset, options: dict[str, Any]) -> Dataset:
    """Real values with independent normal noise, and without bounds, so that they have a density.

    Rows loaded with other `options`, for tests or single players, get other noise.
    """
    sigma = experiment.data.noise
    if sigma == 0:
        return dataset
    loading = hashlib.sha256(repr(sorted(options.items())).encode()).digest()[:4] if options else b""
    rng = spawned_rng(experiment, Purpose.NOISE, *loading)
    space = unbounded(dataset.batch.space)
    arrays = dict(dataset.batch.arrays)
    for name in (v.name for v in space if v.kind == "real"):
        arrays[name] = arrays[name] + sigma * rng.standard_normal(arrays[name].shape)
    return replace(dataset, batch=space.batch(arrays))


def unbounded(space: Space) -> Space:
    """The same variables, the real ones without bounds: so black boxes have them."""
    return Space(tuple(replace(v, low=None, high=None) if v.kind == "real" else v for v in space))


def lexicon_of(experiment: Experiment) -> Lexicon:
    """The word lists of an experiment with `data.source: words`."""
    options = experiment.data.options
    return Lexicon.read(options["languages"], **{k: v for k, v in options.items() if k in ("length", "top")})


# --- rows for tests --------------------------------------------------------------------------------------------------


def rows_to_deal(experiment: Experiment) -> Dataset:
    """All rows that are dealt out to players: the data set less what is set aside for tests."""
    return _split_off_tests(experiment, load_data(experiment))[0]


def load_tests(experiment: Experiment, players: Sequence[Hashable]) -> list[Dataset] | None:
    """The rows on which each player is tested; those of players of one data set are the same object. None for none.

    They depend on the experiment's seed, and on nothing else that tells one method from another.
    """
    section = experiment.data
    if section.test is None and section.test_share == 0:
        return None
    groups = groups_of(experiment, players)
    for own, _ in groups:
        _require_other_rows({**section.options, **own}, section.test)
    test_sets: dict[int, Dataset] = {}
    loaded = _load_groups(experiment, [{**own, **(section.test or {})} for own, _ in groups])
    for dataset, (_, members) in zip(loaded, groups, strict=True):
        if dataset.label is None and not any(map(is_text, dataset.batch.space)):
            key = "data.test" if section.test is not None else "data.test_share"
            raise ExperimentError(f"{key} needs labels, which data set {dataset.name!r} has not")
        tests = dataset if section.test is not None else _split_off_tests(experiment, dataset)[1]
        if tests.gaps is not None:
            tests = tests.select(np.flatnonzero(tests.classed))
        test_sets |= dict.fromkeys(members, tests)
    return [test_sets[k] for k in range(len(players))]


def _split_off_tests(experiment: Experiment, dataset: Dataset) -> tuple[Dataset, Dataset]:
    """The rows that are dealt out, and those for tests: `test_share` of each class."""
    share = experiment.data.test_share
    if share == 0:
        return dataset, dataset
    kept, tests = holdout(np.arange(len(dataset)), share, spawned_rng(experiment, Purpose.TESTS), dataset.strata)
    return dataset.select(kept), dataset.select(tests)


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
    selectors = ("part", "file", "root", "seed")
    if all(test.get(key, private.get(key)) == private.get(key) for key in selectors):
        raise ExperimentError(
            f"data.test chooses the same rows as data.options; change one of {', '.join(selectors)}, or take test_share"
        )


# --- rows of exponential families ------------------------------------------------------------------------------------


_MOST_ROWS, _MOST_VALUES = 10_000_000, 500_000_000
"""Limits of synthetic data: rows of one player, values of all players. A game of arrays only counts its rows."""


def family_shards(experiment: Experiment, players: Sequence[Hashable], wanted: Sequence[int]) -> dict[int, FamilyShard]:
    """Each player's exponential family, and its rows over the family's variables. A data set has one family."""
    if experiment.data.source == "synthetic":
        return synthetic_shards(experiment, len(players), wanted)
    name = str(experiment.model.family)
    families: dict[int, ExponentialFamily] = {}
    shards = {}
    for k, part in parts_of(experiment, players, wanted).items():
        dataset, shard, space = part.dataset, part.shard, part.dataset.batch.space
        if id(dataset) not in families:
            label = dataset.label if name.startswith("class-conditional-") else None
            if name.endswith("bernoulli") and any(v.kind == "real" and len(v.shape) > 1 for v in space):
                raise ExperimentError(
                    f"family {name} needs bits, and {dataset.name!r} holds intensities; data.options.binarize=0.5 "
                    "makes bits of them"
                )
            if name.endswith("exponential"):  # its support begins at 0
                space = Space(tuple(replace(v, low=0.0) if v.kind == "real" and v.low is None else v for v in space))
            with naming_options("model.options"):
                families[id(dataset)] = family_for(name, space, **{"label": label, **experiment.model.options})
        family = families[id(dataset)]
        if shard.gaps is not None:
            raise ExperimentError(
                f"rows of {dataset.name!r} lack values, and the family {name} needs whole ones; take a model.kind that "
                "completes rows: naive-bayes, conditional-gaussian, table or dependency-network"
            )
        train, holdout = (family.space.batch(rows.arrays) for rows in (shard.train, shard.holdout))
        shards[k] = family, replace(shard, train=train, holdout=holdout)
    return shards


def synthetic_shards(experiment: Experiment, n_players: int, wanted: Sequence[int]) -> dict[int, FamilyShard]:
    """The exponential family, and each player's rows drawn from it; refuses more rows than memory holds."""
    section, family = experiment.data, family_of_synthetic(experiment)
    if section.rows > _MOST_ROWS:
        raise ExperimentError(
            f"data.rows is {section.rows:,}, expected at most {_MOST_ROWS:,} where rows are made; lower it, or take "
            "runner fleet with a generator of arrays"
        )
    values = n_players * section.rows * sum(v.size for v in family.space)
    if values > _MOST_VALUES:
        raise ExperimentError(
            f"the private rows of all players are {values:.3g} values, expected at most {_MOST_VALUES:.3g}; lower "
            "data.rows, model.dimension or the number of players, or take runner fleet with a generator of arrays"
        )
    rng = spawned_rng(experiment, Purpose.SYNTHETIC)
    batches = synthetic_data(family, n_players, section.rows, rng, spread=section.spread)
    cut = max(1, round(section.rows * (1 - section.holdout)))  # independent rows need no shuffling
    return {k: (family, Shard(batches[k].select(slice(0, cut)), batches[k].select(slice(cut, None)))) for k in wanted}


def family_of_synthetic(experiment: Experiment) -> ExponentialFamily:
    """The family that synthetic rows are drawn from."""
    model = experiment.model
    with naming_options("model.options"):
        return synthetic_family(str(model.family), model.dimension, classes=model.classes, **model.options)


# --- rows of black boxes ---------------------------------------------------------------------------------------------


def private_rows(
    experiment: Experiment, players: Sequence[Hashable], parts: Mapping[int, Part], spaces: Sequence[Space]
) -> list[tuple[PrivateRows, Batch]]:
    """Each player's rows to learn from, and its holdout.

    Rows hold the variables of the player's model that the data set has and, with `data.observed`, that it observes.
    With `data.missing` some rows to learn from lack some of them: of n rows, round(share · n) lack a variable, drawn at
    random for each player and variable. Rows that lack everything are left out. Those which hold the same variables
    make a batch, whole ones first. Held-out rows lack nothing.

    `spaces` has the variables of each player's model; it and the result are in the order of `parts`.
    """
    variables = list(dict.fromkeys(name for part in parts.values() for name in part.dataset.batch.space.names))
    titles = ", ".join(dict.fromkeys(repr(part.dataset.name) for part in parts.values()))
    all_observed = _entries("data.observed", experiment.data.observed, players)
    all_missing = _entries("data.missing", experiment.data.missing, players)
    result: list[tuple[PrivateRows, Batch]] = []
    for (k, part), space in zip(parts.items(), spaces, strict=True):
        for key, names in (all_observed[k], all_missing[k]):
            if len(parts) == len(players) or not key.endswith(".default"):  # a default may name others' data
                for name in names or ():
                    require_name(f"variable of data set {titles} in {key},", name, variables)
        shard, available = part.shard, part.dataset.batch.space.names
        key, observed = all_observed[k]
        _require_modelled(key, observed or (), players[k], space)
        visible = available if observed is None else observed
        held = tuple(v for v in space if v.name in available and v.name in visible)
        if not held:
            raise ExperimentError(
                f"player {players[k]} observes nothing of its model: the model is over {', '.join(space.names)}, the "
                f"rows hold {', '.join(visible) or 'nothing'}; change data.observed or the model's `variables`"
            )
        over = Space(held)
        train, holdout = (over.batch({v.name: rows[v.name] for v in over}) for rows in (shard.train, shard.holdout))
        gaps = None if shard.gaps is None else shard.gaps[:, [available.index(v.name) for v in over]]
        key, missing = all_missing[k]
        if missing or gaps is not None:
            _require_modelled(key, missing or (), players[k], over)
            shares = {name: share for name, share in (missing or {}).items() if name in over}
            rng = spawned_rng(experiment, Purpose.MISSING, k)
            result.append((_with_missing(train, shares, key, rng, gaps), holdout))
        else:
            result.append((train, holdout))
    return result


def _require_modelled(key: str, names: Iterable[str], player: Hashable, space: Space) -> None:
    """Refuses variables that the player's model lacks, unless they come from `default`."""
    unknown = [name for name in names if name not in space]
    if unknown and not key.endswith(".default"):
        raise ExperimentError(
            f"{key} names {', '.join(unknown)}, but player {player} has {', '.join(space.names)}; leave it out, or "
            "give its model this variable"
        )


def _with_missing(
    rows: Batch, shares: Mapping[str, float], key: str, rng: np.random.Generator, gaps: NDArray[np.bool_] | None
) -> PrivateRows:
    """Removes a share of each variable's values at random, and groups the rows as `by_variables` does."""
    present: NDArray[np.bool_] = np.ones((len(rows), len(rows.space.names)), bool) if gaps is None else ~gaps
    for name, share in shares.items():
        if not 0 <= share <= 1:
            raise ExperimentError(f"{key}.{name} is {share}, expected a share of the rows between 0 and 1")
        chosen = rng.permutation(len(rows))[: round(share * len(rows))]
        present[chosen, rows.space.names.index(name)] = False
    parts = by_variables(rows, present)
    if not parts:
        raise ExperimentError(f"{key} leaves nothing of the rows; make a share smaller")
    return parts[0] if len(parts) == 1 else parts


def by_variables(rows: Batch, present: NDArray[np.bool_]) -> tuple[Batch, ...]:
    """Groups rows by the variables that they hold, complete rows first; empty rows are left out.

    Arguments:
        rows: with placeholders in the gaps.
        present: `[n, variables]`, which values are present.
    """
    kinds, kind_of = np.unique(present, axis=0, return_inverse=True)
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
    pools = []
    for k, space in enumerate(spaces):
        ordered = [parts[k], *parts[:k], *parts[k + 1 :]]
        shared = [(rows, space.intersection(rows.space)) for part in ordered for rows in part]
        pools.append(tuple(rows.restrict(over) for rows, over in shared if over is not None))
    return pools


# --- how the data was understood -------------------------------------------------------------------------------------

_MOST_NAMED = 12
"""Players whose rows are counted one by one in a line."""

_WIDE = 79
"""Characters in a line of `data_lines`."""


@dataclass(frozen=True, eq=False)
class DataView:
    """How data was understood. It holds data sets, but prints none of their rows.

    Arguments:
        datasets: each once, however many share it.
        notes: what was left out, guessed or decided, besides what `Dataset.columns` says of each column.
        rows: player → its number of rows, held-out ones included.
        unplayed: owner without a player → its number of rows.
        spare: rows that are for tests, or that the split gives to no player.
    """

    datasets: tuple[Dataset, ...]
    notes: tuple[str, ...]
    rows: Mapping[str, int]
    unplayed: Mapping[str, int]
    spare: int

    def as_json(self) -> dict[str, Any]:
        """Plain values, for JSON."""
        data = []
        for dataset in self.datasets:
            words = {c.name: list(c.words) for c in dataset.columns if c.kind == "categorical"}
            columns = [{**vars(view), "categories": words.get(view.column)} for view in dataset.views]
            data.append({"name": dataset.name, "rows": len(dataset), "label": dataset.label, "columns": columns})
        rows, unplayed = dict(self.rows), dict(self.unplayed)
        return {"data": data, "notes": list(self.notes), "rows": rows, "unplayed": unplayed, "spare": self.spare}


def view_data(plan: Experiment) -> DataView:
    """How the data of an experiment is understood. No model is made."""
    if plan.data.where == "players":
        raise ExperimentError("data.where is 'players', so that rows are not read here; add --set data.where=driver")
    if plan.topology.generator in ARRAY_GRAPHS:
        raise ExperimentError(f"generator {plan.topology.generator} makes arrays, for which no rows are made")
    require_game(plan)
    players = [str(player) for player in bare_graph(plan.topology)]
    if plan.data.source == "synthetic":
        shards = [shard for _, shard in synthetic_shards(plan, len(players), range(len(players))).values()]
        batch = Batch.concatenate([rows for shard in shards for rows in (shard.train, shard.holdout)])
        synthetic = Dataset(f"made for the family {plan.model.family}", batch)
        parts = [Part(synthetic, shard) for shard in shards]
    else:
        parts = list(parts_of(plan, players, range(len(players))).values())
    datasets = tuple({id(part.dataset): part.dataset for part in parts}.values())
    unplayed = Counter(owner for dataset in datasets if dataset.owners is not None for owner in dataset.owners.tolist())
    rows = {}
    for player, part in zip(players, parts, strict=True):
        title = player if part.shard.owner in (None, player) else f"{player} {part.shard.owner}"
        rows[title] = len(part.shard.train) + len(part.shard.holdout)
        unplayed.pop(part.shard.owner, None)
    spare = sum(map(len, datasets)) - sum(rows.values()) - sum(unplayed.values())
    return DataView(datasets, _remarks(datasets, data_notes(plan)), rows, dict(unplayed), max(0, spare))


def view_file(file: str, settings: Sequence[str] = ()) -> DataView:
    """How a file or a folder of data is understood, as experiments read it.

    Arguments:
        file: a table, a file of arrays, or a folder of images or texts.
        settings: `key=value` of the section `data`, such as `data.label=illness`.
    """
    content = {
        "name": "data",
        "topology": {"generator": "cycle_graph"},  # nothing is played, but an experiment has players and models
        "model": {"kind": "naive-bayes"},
        "data": {"source": _source_of(Path(file)), "file": file},
    }
    plan = experiment_of(content, file, settings)
    require_game(plan)
    dataset = load_data(plan)
    owners = Counter(() if dataset.owners is None else dataset.owners.tolist())
    return DataView((dataset,), _remarks((dataset,), dataset.notes), owners, {}, 0)


def _source_of(path: Path) -> str:
    """The `data.source` that reads a file or a folder."""
    if path.is_dir():
        return "images" if any(media_type(inner) == "image" for inner in path.rglob("*")) else "text"
    name = path.name.lower().removesuffix(".gz")
    if name.endswith(TABLE_SUFFIXES):
        return "table"
    return "npz" if name.endswith(".npz") else "text"


def data_notes(experiment: Experiment) -> tuple[str, ...]:
    """Notes on how a user's file was read; empty for other data, and with `data.where: players`."""
    if experiment.data.source not in _LOADERS or experiment.data.where != "driver":
        return ()
    players = [str(player) for player in bare_graph(experiment.topology)]
    groups = groups_of(experiment, players)
    notes: list[str] = []
    for dataset, (_, members) in zip(_load_groups(experiment, [own for own, _ in groups]), groups, strict=True):
        notes += [*dataset.notes, *owner_notes(dataset, [players[k] for k in members])]
        if dataset.label is not None and not dataset.classed.all():
            count = int((~dataset.classed).sum())
            notes.append(f"{count:,} rows have no {dataset.label}: players learn from them, and no class owns them")
    return tuple(dict.fromkeys(notes))


def _remarks(datasets: Sequence[Dataset], notes: Sequence[str]) -> tuple[str, ...]:
    """The notes, less those that only repeat the description of a column."""
    column_notes = {f"{view.column}: {view.meaning}" for dataset in datasets for view in dataset.views}
    return tuple(note for note in notes if note not in column_notes)


def data_lines(game: Game | FleetGame, notes: Sequence[str], more: str, most: int = 9) -> list[str]:
    """At most `most` lines about the data, shown before a run.

    What was left out or decided comes before columns that are as one expects them.

    Arguments:
        game: whose players have the rows.
        notes: as `data_notes` gives them; without any there is nothing to say.
        more: the command that shows everything.
    """
    if not notes or isinstance(game, FleetGame):
        return []
    plain = {c.note for spec in game.specs.values() for c in spec.columns if c.variable is not None}
    room = most - 1 if len(notes) < most else most - 2  # one line is for the rows, and one for "and more"
    first = sorted(range(len(notes)), key=lambda k: notes[k] in plain)[:room]
    lines = [notes[k] if notes[k] not in plain else shorten(notes[k], _WIDE) for k in sorted(first)]
    if len(first) < len(notes):
        lines.append(f"and {len(notes) - len(first)} lines more: {more}")
    owned = {p: spec.rows + (0 if spec.holdout is None else len(spec.holdout)) for p, spec in game.specs.items()}
    return [*lines, rows_line({title_of(game.graph, p): owned[p] for p in game.players})]


def shorten(text: str, most: int) -> str:
    """The text, cut to `most` characters with an ellipsis."""
    return text if len(text) <= most else f"{text[: most - 1]}…"


def rows_line(rows: Mapping[str, int]) -> str:
    """The number of rows of each player, in one line.

    >>> rows_line({"Bristol": 120, "Leeds": 80})
    'rows: Bristol 120, Leeds 80'
    >>> rows_line({str(player): 10 + player for player in range(100)})
    'rows: 5,950 in all, 10 to 109 for each of 100 players'
    """
    line = f"rows: {', '.join(f'{player} {count:,}' for player, count in rows.items())}"
    if len(rows) <= _MOST_NAMED and len(line) <= _WIDE:
        return line
    low, high = min(rows.values()), max(rows.values())
    each = f"{low:,}" if low == high else f"{low:,} to {high:,}"
    return f"rows: {sum(rows.values()):,} in all, {each} for each of {len(rows):,} players"
