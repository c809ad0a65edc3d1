"""The steps from the sources of a game to the rows of its players: read, fit, transform and partition."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from functools import partial

import numpy as np

from .dataset import Dataset
from .errors import abridged, require_few_classes
from .partition.parts import Part, partition
from .partition.shards import Rows
from .preprocessing.chosen_categories import with_chosen
from .preprocessing.common_values import with_common_values
from .preprocessing.preprocessor import Preprocessor, fit_transform
from .sources.parsed import parsed, parsing_once
from .sources.reading import read
from .sources.separation import with_separation
from .sources.task import with_task
from .spec import DataSpec, Source


@dataclass(frozen=True, eq=False)
class PreparedData:
    """The rows of the players, with the fitted preprocessors that made them.

    Arguments:
        spec: the specification, completed with what the layout of the files decides.
        preprocessors, datasets: the fitted preprocessor and all rows of each source that was read.
        test_shares: the indices of the rows that `Partitioning.test_share` takes from each of these data sets.
        parts: the rows of each player, by position.
        unrestricted: the data before `spec.chosen` was applied, or None.
    """

    spec: DataSpec
    preprocessors: Sequence[Preprocessor]
    datasets: Sequence[Dataset]
    test_shares: Sequence[Rows]
    parts: dict[int, Part]
    unrestricted: PreparedData | None = None

    @property
    def is_complete(self) -> bool:
        """Whether the rows of all players are here."""
        return len(self.parts) == len(self.spec.players)


def prepare_data(spec: DataSpec, wanted: Collection[int] | None = None) -> PreparedData:
    """Prepares the rows of the players at the positions `wanted`, by default of all. Other sources are not opened.

    Raises:
        DatasetError: a file cannot be read, or does not fit the specification or the other files.
        SplitError: the rows cannot be divided as requested.

    >>> from nashgossip.games.data.spec import PlayerData, Source
    >>> players = PlayerData(name="north"), PlayerData(name="south")
    >>> prepared = prepare_data(DataSpec(sources=(Source(kind="digits", players=(0, 1)),), players=players))
    >>> [len(part.shard.train) for part in prepared.parts.values()]
    [719, 718]
    """
    positions = tuple(range(len(spec.players)) if wanted is None else wanted)
    return parsed(("prepared", repr(spec), positions), partial(_prepared, spec, positions))


def _prepared(spec: DataSpec, wanted: Collection[int]) -> PreparedData:
    positions = set(wanted)
    numbers = [k for k, source in enumerate(spec.sources) if not positions.isdisjoint(source.players)]
    unrestricted = None
    if spec.chosen:
        unrestricted = prepare_data(replace(spec, chosen={}), wanted)
        spec = replace(unrestricted.spec, chosen=spec.chosen)
        datasets = [with_chosen(dataset, spec.chosen, spec) for dataset in unrestricted.datasets]
        preprocessors = [
            one.restricted(rows, spec) for one, rows in zip(unrestricted.preprocessors, datasets, strict=True)
        ]
    else:
        spec, preprocessors, datasets = preprocess(spec, numbers)
        if len(numbers) == len(spec.sources):
            _require_repeated_classes(datasets, spec)
    datasets, parts, test_shares = partition(dict(zip(numbers, datasets, strict=True)), preprocessors, spec, wanted)
    return _with_common_values(PreparedData(spec, preprocessors, datasets, test_shares, parts, unrestricted))


def _with_common_values(data: PreparedData) -> PreparedData:
    """Counts the people who have each value. It follows the split, which finds the row key that names them."""
    how = data.spec.preprocessing
    if how.private or how.blind:  # One row must not change what is sent of the others.
        return data
    group_of = {id(part.dataset): part.group for part in data.parts.values()}
    datasets = []
    for some in [data.datasets] if how.compares_sources else [[one] for one in data.datasets]:
        datasets += with_common_values(some, [group_of.get(id(one)) for one in some], gaps=how.gap_variables)

    preprocessors = []
    for preprocessor, dataset in zip(data.preprocessors, datasets, strict=True):
        template = replace(dataset.select(np.arange(0)), row_keys=preprocessor.template.row_keys)
        preprocessors.append(replace(preprocessor, template=template))
    number_of = {id(dataset): number for number, dataset in enumerate(data.datasets)}
    parts = {}
    for position, part in data.parts.items():
        number = number_of[id(part.dataset)]
        parts[position] = replace(part, dataset=datasets[number], preprocessor=preprocessors[number])
    return replace(data, preprocessors=preprocessors, datasets=datasets, parts=parts)


def completed(spec: DataSpec, sources: Sequence[Source] = ()) -> DataSpec:
    """Returns the specification with what the content of these sources decides, by default that of all."""
    sources = sources or spec.sources
    return with_task(with_separation(spec, sources), sources)


def preprocess(spec: DataSpec, numbers: Sequence[int]) -> tuple[DataSpec, list[Preprocessor], list[Dataset]]:
    """Reads the sources with these numbers, and returns the completed specification, their preprocessors and rows."""
    sources = [spec.sources[number] for number in numbers]
    with parsing_once():
        spec = completed(spec, sources)
        raw = [read(source, spec) for source in sources]
        preprocessors, datasets = fit_transform(raw, spec)
    return spec, preprocessors, datasets


def _require_repeated_classes(datasets: Sequence[Dataset], spec: DataSpec) -> None:
    """Refuses classes of one row each if the test rows are taken from them, because no test row could be classified."""
    how = spec.partitioning
    labels = [one.labels[one.classed] for one in datasets if one.labels is not None]
    if labels and how.test_share and how.stratified and not spec.classes:
        place = abridged(list(dict.fromkeys(one.name for one in datasets)), 4)
        require_few_classes(place, str(datasets[0].label), np.concatenate(labels), one_row_each=20)
