"""Converts raw data to variables, with the kinds, categories and scales that its own rows suggest."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from ....topology._support.notes import Note, as_note
from ....topology._support.values.mappings import only, without
from ...space import Space
from ...variables.variable import COUNTS, INTEGERS, TEXT_BYTES, holds_integers
from ..dataset import Dataset, renamed, with_gaps, with_variables
from ..errors import DataSpecError
from ..readers.media.paired import dataset_of_paired
from ..readers.media.variables import with_encoders
from ..sources.groups import cells_of_variable, column_keys, is_omitted_person, omitted_identifiers, without_persons
from ..sources.options import arguments_of, encoders_of, naming_options
from ..sources.parsed import parsed
from ..sources.reading import RawData, with_optional_label
from ..sources.tables import OF_FILES, dataset_of_cells, datasets_of_cells
from ..spec import ALL_FEATURES, DataSpec, Preprocessing, Source
from ..streams import Purpose, spawned_rng
from .classes import without_label, without_placeholder
from .columns.columns import Table, key_of
from .columns.number_cells import number_in
from .equal_rows import features_of, with_digests
from .imputation import with_row_means
from .targets import target_numbers
from .unmeasured import with_measured_columns


def are_joined(sources: Sequence[Source], spec: DataSpec) -> bool:
    """Returns whether several sources are parts of one table, so that they share their categories and scales."""
    return len(sources) > 1 and not spec.preprocessing.separate and all(one.kind == "table" for one in sources)


def converted_together(raw: Sequence[RawData], spec: DataSpec) -> list[Dataset]:
    """Converts each source. Tables that are not separate are converted as one."""
    if not are_joined([one.source for one in raw], spec):
        persons = person_arrays(raw, spec)
        datasets = [converted(one, spec, persons) for one in raw]
        if spec.preprocessing.separate and spec.preprocessing.compares_sources:
            numbers = {v.name for one in datasets for v in features_of(one) if v.kind == "real"}
            datasets = [_with_numbers(one, dataset, numbers, spec) for one, dataset in zip(raw, datasets, strict=True)]
        if spec.preprocessing.compares_sources:
            datasets = with_measured_columns(datasets)
    else:
        tables = [one.content for one in raw if isinstance(one.content, Table)]
        with naming_options("data.players"):
            files = [_without_group(arguments_of(one.source, spec), tables, spec) for one in raw]
            datasets = _with_row_keys(datasets_of_cells(tables, files), tables, spec)
    return [with_noise(dataset, one.source, spec) for dataset, one in zip(datasets, raw, strict=True)]


def person_arrays(raw: Sequence[RawData], spec: DataSpec) -> list[str]:
    """Returns the arrays that identify individuals in any of the archives, unless the user has listed the arrays."""
    names = set()
    for one in raw:
        is_searched = one.source.kind == "npz" and spec.finds_repeats(one.source)
        if is_searched and isinstance(one.content, Dataset) and one.source.options.get("columns") is None:
            scalars = [v.name for v in features_of(one.content) if not v.shape]
            names |= {name for name in scalars if is_omitted_person(name, cells_of_variable(one.content, name))}
    return sorted(names)


def converted(raw: RawData, spec: DataSpec, persons: Collection[str] = ()) -> Dataset:
    """Converts one source on its own. Apart from the columns of a table, each step treats a row on its own.

    The arrays in `persons` are not modelled, and become row keys.
    """
    source = raw.source
    how = spec.preprocessing
    with naming_options(source.key):
        dataset = _of_table(raw.content, source, spec) if isinstance(raw.content, Table) else raw.content
        if source.kind == "npz":
            dataset = without_persons(dataset, persons)
        if how.separate:
            dataset = _with_common_names(dataset, source, spec)
        if dataset.missing_cells:
            dataset = with_row_means(dataset)
        if source.encoders:
            dataset = with_encoders(dataset, encoders_of(source, spec), public=source.is_public)
        return _with_real_integers(dataset, how)


def with_noise(dataset: Dataset, source: Source, spec: DataSpec) -> Dataset:
    """Adds `Preprocessing.noise` to the real variables, and removes their bounds. Each source has its own noise."""
    sigma = spec.preprocessing.noise
    if sigma == 0:
        return dataset
    if spec.partitioning.group == ALL_FEATURES or spec.finds_repeats(source):
        dataset = with_digests(dataset, spec)  # Equal rows can be recognised only before the noise.
    rng = spawned_rng(spec.seed, Purpose.NOISE, *source.noise_stream)
    space = Space(tuple(replace(v, units=None) if holds_integers(v) else v for v in unbounded(dataset.batch.space)))
    arrays = dict(dataset.batch.arrays)
    for name in (v.name for v in space if v.kind == "real" and v.name != dataset.target):
        arrays[name] = arrays[name] + sigma * rng.standard_normal(arrays[name].shape)
    return replace(dataset, batch=space.batch(arrays))


def unbounded(space: Space) -> Space:
    """Returns the space without the bounds of its real variables. Black-box models use this form of the space."""
    variables = []
    for v in space:
        is_bounded = v.kind == "real" and (v.low, v.high) != (None, None)
        variables.append(replace(v, low=None, high=None) if is_bounded else v)
    return Space(tuple(variables))


def _with_real_integers(dataset: Dataset, how: Preprocessing) -> Dataset:
    """Returns a data set whose arrays of counts are real variables or tokens, if a model needs that."""
    variables = {v.name: v for v in dataset.batch.space}
    for name, v in only(variables, dataset.origins).items():  # The columns of a table have no origin.
        if how.private and how.integers == "counts" and holds_integers(v):
            raise DataSpecError(
                f"{name} of {dataset.name} has negative integers, expected counts for this model under a privacy "
                "budget; save it as floats"
            )
        if how.private and how.integers == "tokens" and (v.kind == "count" or holds_integers(v)):
            raise DataSpecError(
                f"the number of tokens in {dataset.name} would reveal its largest value, which a privacy budget "
                "forbids; use a model without the parameter vocab_size"
            )
        if v.kind == "count" and how.integers == "tokens":
            size = int(dataset.batch[name].max()) + 1
            size += size == TEXT_BYTES  # That number marks texts.
            variables[name] = replace(v, kind="categorical", categories=size)
        elif v.kind == "count" and how.integers == "real":
            # Only the rows show that no value is negative.
            variables[name] = replace(v, kind="real", units=COUNTS if how.compares_sources else INTEGERS)
            dataset = replace(dataset, notes=tuple(as_note(note).without("pixel advice") for note in dataset.notes))
    return with_variables(dataset, variables.values())


def _with_numbers(raw: RawData, dataset: Dataset, numbers: Collection[str], spec: DataSpec) -> Dataset:
    """Converts a table again if its few distinct values made categories of what other sources read as `numbers`."""
    declared = raw.source.options.get("kinds") or {}
    inferred = [one for one in dataset.columns if one.words and one.decimals is not None and not one.public]
    kinds = {one.name: "real" for one in inferred if one.name in numbers and one.name not in declared}
    if not kinds or not isinstance(raw.content, Table):
        return dataset
    source = replace(raw.source, options={**raw.source.options, "kinds": {**declared, **kinds}})
    return converted(RawData(source, raw.content), spec)


def _of_table(table: Table, source: Source, spec: DataSpec) -> Dataset:
    arguments = _without_group(arguments_of(source, spec), [table], spec)
    options = without(arguments, *OF_FILES)
    if spec.preprocessing.separate:
        load = partial(dataset_of_paired, table, Path(arguments["file"]).parent, encoders=encoders_of(source, spec))
        dataset = with_optional_label(load, options, source, spec)
    else:
        dataset = parsed((table, repr(options)), partial(dataset_of_cells, table, **options))
    return _with_row_keys([dataset], [table], spec)[0]


def _without_group(arguments: Mapping[str, Any], tables: Sequence[Table], spec: DataSpec) -> dict[str, Any]:
    """Returns the arguments of a table's loader, with the column of groups among those that are dropped."""
    group = spec.partitioning.group
    if group is None or not any(table.has(group) for table in tables):
        return dict(arguments)
    for role in ("label", "player"):
        if key_of(str(arguments.get(role))) == key_of(group):
            raise DataSpecError(
                f"data.group and data.{role} both name {group!r}; name a column of patients, speakers or other groups "
                "of which each player has several"
            )
    return {**arguments, "drop": [*arguments.get("drop", ()), group]}


def _with_row_keys(datasets: Sequence[Dataset], tables: Sequence[Table], spec: DataSpec) -> list[Dataset]:
    """Adds the column of groups, and the omitted identifiers of any table, to the data set of each."""
    group = spec.partitioning.group
    names = [] if group in (None, ALL_FEATURES) else [str(group)]
    for dataset, table in zip(datasets, tables, strict=True):
        found = omitted_identifiers(table, dataset, declared=spec.preprocessing.blind)
        names += [name for name in found if key_of(name) not in map(key_of, names)]
    keyed = []
    for dataset, table in zip(datasets, tables, strict=True):
        columns = list(dataset.columns)
        for k, column in enumerate(columns):
            if group is not None and key_of(column.name) == key_of(group):
                columns[k] = replace(column, note=Note("the group of each row", about=column.name))
        keyed.append(replace(dataset, columns=tuple(columns), row_keys=column_keys(table, names)))
    return keyed


def _with_common_names(dataset: Dataset, source: Source, spec: DataSpec) -> Dataset:
    """Applies the keys `label`, `unlabelled` and `variable` of a separate source, and names its label like all."""
    if source.label == "hidden":
        dataset = without_label(dataset)
    if source.unlabelled is not None and dataset.target is not None:
        if number := number_in(source.unlabelled):  # Words are missing values already.
            dataset = with_gaps(dataset, dataset.target, target_numbers(dataset) == number.value)
    elif source.unlabelled is not None:
        dataset = without_placeholder(dataset, source.unlabelled, spec)
    if source.variable is not None and source.variable not in dataset.batch.space:
        others = [name for name in dataset.batch.space.names if name != dataset.predicted]
        if len(others) != 1:
            raise DataSpecError(
                f"`variable` is {source.variable!r}, but {dataset.name} has the variables {', '.join(others)}, "
                "expected one beside the label; leave it out"
            )
        dataset = renamed(dataset, others[0], source.variable)
    if dataset.predicted is not None:
        dataset = renamed(dataset, dataset.predicted, spec.label)
    return dataset
