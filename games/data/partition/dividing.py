"""Divides one data set among simulated sites."""

from dataclasses import replace
from typing import Any

import numpy as np

from ....topology import named, require_name
from ....topology._support.signatures import parameters_of
from ..dataset import Dataset
from ..preprocessing.classes import classes_of
from ..preprocessing.columns.columns import key_of
from .shards import Shard, random_shard, shard_of
from .splits import SPLITS, SplitError


def split_dataset(
    dataset: Dataset,
    players: int,
    rng: np.random.Generator,
    *,
    kind: str,
    holdout_fraction: float = 0.2,
    holdout_gaps: bool = False,
    keeps_unlabelled: bool = False,
    **options: Any,
) -> list[Shard]:
    """Splits a data set among the players, and each player's part into training rows and held-out rows.

    The quintiles of a numeric target take the place of classes.

    Arguments:
        players: the number of players.
        rng: the random generator. It is used first for the split, and then to choose each player's held-out rows in
            turn. The held-out rows are stratified by class if the data set has a label.
        kind: the name of the split function. The built-in names are `label`, `dirichlet`, `quantity`, `iid`, `few`,
            `sizes`, `indices` and `whole`, which select `split_by_label` and the other functions of `splits`.
            `my_module:function` selects a function of a trusted module. That function must have the signature of a
            built-in split function.
        holdout_fraction: the fraction of each player's rows that is held out, unless `Dataset.held_out` is set.
        holdout_gaps: whether rows with missing values can be held out. If False, they are all training rows.
        keeps_unlabelled: whether a split that reads the labels divides the rows without one equally and at random.
            If False, they go to no player.
        options: keyword arguments of the split function.

    Raises:
        UnknownNameError: the kind or an option is unknown. The message suggests the nearest name.
        SplitError: an option is missing, the split needs labels that the data set lacks, or the split function failed.

    >>> from nashgossip.games.data import load_digits
    >>> rng = np.random.default_rng(0)
    >>> shards = split_dataset(load_digits(binarize=0.5), 10, rng, kind="label", classes_per_player=2)
    >>> [np.unique(shard.train["label"]).tolist() for shard in shards[:3]], len(shards[0].holdout)
    ([[0, 1], [1, 2], [2, 3]], 36)
    """
    split = named("split", kind, SPLITS)
    parameters = parameters_of(split)
    keywords = {name: p for name, p in parameters.items() if p.kind is p.KEYWORD_ONLY}
    for option in options:
        require_name(f"option of split {kind!r},", option, keywords)
    for name, parameter in keywords.items():
        if parameter.default is parameter.empty and name not in options:
            raise SplitError(f"split {kind!r} needs the option {name!r}")
    if isinstance(options.get("assignment"), list | tuple):
        options["assignment"] = [_classes_named(dataset, owned) for owned in options["assignment"]]
    if dataset.owners is not None:
        raise SplitError(f"data set {dataset.name!r} already names each row's owner; omit `player` to split the rows")
    strata = dataset.strata
    if "classes" in keywords:
        options.setdefault("classes", dataset.classes)
    if "labels" not in parameters:
        parts = split(len(dataset), players, rng, **options)
    elif strata is None:
        raise SplitError(f"split {kind!r} needs labels, and data set {dataset.name!r} has none")
    else:
        labelled = np.flatnonzero(dataset.labelled)
        parts = [labelled[rows] for rows in split(strata[labelled], players, rng, **options)]
        if keeps_unlabelled and len(labelled) < len(dataset):
            others = np.array_split(rng.permutation(np.flatnonzero(~dataset.labelled)), players)
            parts = [np.union1d(own, more) for own, more in zip(parts, others, strict=True)]
    shards = [random_shard(dataset, rows, holdout_fraction, rng, player) for player, rows in enumerate(parts)]
    if holdout_gaps or dataset.gaps is None:
        return shards
    for k, shard in enumerate(shards):
        held = shard.holdout_indices[~dataset.gaps[shard.holdout_indices].any(axis=1)]
        shards[k] = replace(shard_of(dataset, np.setdiff1d(shard.indices, held), held, None), holdout_gaps=None)
    return shards


def _classes_named(dataset: Dataset, owned: Any) -> Any:
    """Returns a player's list of classes with each class name replaced by the index of that class."""
    words = 0 if dataset.label is None else classes_of(dataset, dataset.label)
    if isinstance(words, int) or not isinstance(owned, list | tuple):
        return owned
    numbers = {key_of(word): k for k, word in enumerate(words)}
    for one in owned:
        if isinstance(one, str) and key_of(one) not in numbers:
            require_name(f"class of {dataset.name},", one, words)
        if isinstance(one, int) and numbers.get(str(one), one) != one:
            raise SplitError(f"class {one} is a name in {dataset.name}, and not number {one}; write '{one}' in quotes")
    return [numbers[key_of(one)] if isinstance(one, str) else one for one in owned]
