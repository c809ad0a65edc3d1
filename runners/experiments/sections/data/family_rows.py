"""The rows of players that train an exponential family, from a data set or drawn from the family."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from .....games import ExponentialFamily, Space, family_for
from .....games.data.partition.parts import Part
from .....games.data.partition.shards import Shard
from .....games.data.preprocessing.conversion import unbounded
from .....games.data.sources.options import naming_options
from .....games.data.streams import Purpose, spawned_rng
from .....games.families.registry import synthetic_data, synthetic_family
from .....games.space import over_space
from ...experiment import Experiment, ExperimentError
from .loading import as_experiment_errors

type FamilyShard = tuple[ExponentialFamily, Shard]


_MOST_ROWS, _MOST_VALUES = 10_000_000, 500_000_000
"""The size limits of synthetic data.

`_MOST_ROWS` is the maximum number of rows of one player. `_MOST_VALUES` is the maximum number of values of all players
together.
"""


def family_shards(experiment: Experiment, parts: Mapping[int, Part]) -> dict[int, FamilyShard]:
    """Returns each player's exponential family and rows. Players of the same data set share one family object."""
    name = str(experiment.model.family)
    families: dict[int, ExponentialFamily] = {}
    shards = {}
    for k, part in parts.items():
        dataset, shard, space = part.dataset, part.shard, part.dataset.batch.space
        if id(dataset) not in families:
            label = dataset.label if name.startswith("class-conditional-") else None
            if name.endswith("bernoulli") and any(v.kind == "real" and len(v.shape) > 1 for v in space):
                raise ExperimentError(
                    f"family {name} needs bits, but {dataset.name!r} holds intensities; set data.options.binarize=0.5 "
                    "to convert them"
                )
            if name.endswith("exponential"):  # its support begins at 0
                space = Space(tuple(replace(v, low=0.0) if v.kind == "real" and v.low is None else v for v in space))
            if "gaussian" in name and not experiment.privacy.has_budget:  # A release uses the bounds.
                space = unbounded(space)  # Gaussian samples exceed any bounds, such as those of pixels.
            with as_experiment_errors(), naming_options("model.options"):
                families[id(dataset)] = family_for(name, space, **{"label": label, **experiment.model.options})
        family = families[id(dataset)]
        if shard.gaps is not None:
            raise ExperimentError(
                f"rows of {dataset.name!r} have missing values, but the family {name} needs complete rows; use a "
                "model.kind that completes rows: default, naive-bayes, conditional-gaussian, table or "
                "dependency-network"
            )
        train, holdout = (over_space(family.space, rows) for rows in (shard.train, shard.holdout))
        shards[k] = family, replace(shard, train=train, holdout=holdout)
    return shards


def synthetic_shards(experiment: Experiment, n_players: int, wanted: Sequence[int]) -> dict[int, FamilyShard]:
    """Generates synthetic data, and returns the exponential family and the rows of each player in `wanted`.

    The requested amount of data is first checked against the size limits.
    """
    section, family = experiment.data, family_of_synthetic(experiment)
    if section.rows > _MOST_ROWS:
        raise ExperimentError(
            f"data.rows is {section.rows:,}, expected at most {_MOST_ROWS:,} if the rows are generated; lower it, or "
            "use runner fleet with a generator of arrays"
        )
    values = n_players * section.rows * sum(v.size for v in family.space)
    if values > _MOST_VALUES:
        raise ExperimentError(
            f"the private rows of all players are {values:.3g} values, expected at most {_MOST_VALUES:.3g}; lower "
            "data.rows, model.dimension or the number of players, or use runner fleet with a generator of arrays"
        )
    rng = spawned_rng(experiment.seed, Purpose.SYNTHETIC)
    batches = synthetic_data(family, n_players, section.rows, rng, spread=section.spread)
    cut = max(1, round(section.rows * (1 - section.holdout_share)))  # independent rows need no shuffling
    return {k: (family, Shard(batches[k].select(slice(0, cut)), batches[k].select(slice(cut, None)))) for k in wanted}


def family_of_synthetic(experiment: Experiment) -> ExponentialFamily:
    """Returns the exponential family from which the rows of `data.source: synthetic` are drawn."""
    model = experiment.model
    with as_experiment_errors(), naming_options("model.options"):
        return synthetic_family(str(model.family), model.dimension, classes=model.classes, **model.options)
