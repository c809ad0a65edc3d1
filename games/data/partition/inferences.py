"""Records the ways in which one row can move other rows when they are divided, or is linked to them."""

from collections.abc import Iterator
from pathlib import Path

from ...metadata.inferences import Inference
from ..dataset import Dataset
from ..spec import DataSpec, Source
from .repeats import noun_of, repeated_persons
from .shards import Shard

BLIND_SPLITS = ("iid", "indices", "quantity")
"""The kinds of split that assign each row to at most one player, independently of the row's values."""


def split_inferences(
    dataset: Dataset, shard: Shard, source: Source, spec: DataSpec, *, medians: bool
) -> Iterator[Inference]:
    """Yields what a player's share of a user's rows depends on. `medians` is whether these filled missing cells."""
    if source.is_public:
        return
    how = spec.partitioning
    if not spec.preprocessing.blind:
        yield Inference(
            "data.blind=false, with which one row can change the rows that players train on and the variables that "
            "they send",
            "leave it out in a new run",
        )
    if shard.owner is None and how.split not in BLIND_SPLITS:
        yield Inference(
            f"the split {how.split!r}, in which one row can affect several players",
            "set data.split.kind=iid, or name the owner of each row in data.player",
        )
    if how.group is not None and how.plain_split:
        yield Inference("the group of a row, which decides where other rows go", "leave data.plain_split out")
    for name in repeated_persons(dataset):
        yield Inference(
            f"a person or other group with several rows: rows share their {noun_of(name)}, but ε holds for one row, "
            "and is at least m times as large for m rows",
            f"keep one row for each {noun_of(name)}",
        )
    file = source.options.get("file")
    if file is not None and Path(str(file)).is_dir() and len(shard.train) < len(dataset):
        yield Inference(
            "the paths of the files, and so their class folders, because the order of the paths determines the split",
            "list the files in a table, or give each player its own folder, with data.holdout=0 and without "
            "data.test_share",
        )
    if medians:
        yield Inference("the medians that replace missing cells", "set data.blind=true")
