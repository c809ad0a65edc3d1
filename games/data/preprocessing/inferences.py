"""Finds what was inferred from several rows of a source. A privacy budget covers none of it."""

from collections.abc import Iterator, Mapping
from typing import Any

from ....topology._support.notes import has_kind
from ....topology._support.phrases import abridged
from ...metadata.inferences import Inference, of_columns
from ...variables.variable import is_text
from ..dataset import Dataset
from ..spec import OWN_FILES, DataSpec, Source


def inferences_of(dataset: Dataset, source: Source, spec: DataSpec) -> Iterator[Inference]:
    """Yields what reading and converting a source has inferred. The rows of built-in data sets are public."""
    if source.is_public:
        return
    # The task of classification is part of the inference of the label's categories.
    if dataset.target is not None and spec.preprocessing.task_is_assumed:
        yield Inference(
            "the task of regression, which was inferred from the values of {}",
            "declare its kind in data.options.kinds or data.schema",
            (dataset.target,),
        )
    yield from _of_variables(dataset, source, spec)
    yield from _of_loader(source)
    if names := [name for name in dataset.encoders if _is_own_code(source.encoders.get(name))]:
        yield Inference(
            f"your own encoder of {abridged(names, 8)} if it was fitted to private rows, or mixes the rows of a batch",
            "check that it is public, and treats each row on its own",
        )


def _of_variables(dataset: Dataset, source: Source, spec: DataSpec) -> Iterator[Inference]:
    space = dataset.batch.space
    if source.kind in ("table", "census"):
        # The kind of the label is known, and its categories may have been chosen.
        columns = [column for column in dataset.columns if not (spec.chosen and column.name == dataset.label)]
        standardised = spec.preprocessing.standardises or source.kind == "census"
        yield from of_columns(columns, standardised=standardised, chosen=bool(spec.chosen))
        if texts := tuple(v.name for v in space if is_text(v)):
            yield Inference(
                "the choice of {} as the column of texts, if the run has assumed it from the private rows",
                "name it in data.columns and data.encoders",
                texts,
            )
        # A column of paths or texts is recognised by its filled cells, so a single one decides.
        names = [v.name for v in space if v.shape and dataset.gaps is not None and dataset._having(v.name).sum() <= 1]
    else:
        named = {column.variable for column in dataset.columns if column.words}
        names = [v.name for v in space if v.name in named or dataset.origin(v.name).inferred]
        if source.kind == "npz" and any(has_kind(note, "left out") for note in dataset.notes):
            yield Inference("which arrays hold identifiers, as the private rows suggest", "list them in data.drop")
    names = [name for name in names if name not in spec.chosen]
    if spec.classes:
        names = [name for name in names if name != dataset.label]
    if names:
        remedy = "list the classes in data.classes"
        if names != [dataset.label]:
            remedy += ", save bits as booleans, or give the data as a table and declare them in data.schema"
        yield Inference("the kinds and categories of {}, which were taken from the private rows", remedy, tuple(names))


def _of_loader(source: Source) -> Iterator[Inference]:
    if source.kind == "medmnist":
        if source.options.get("classes") is None:
            yield Inference("the number of classes, which the largest label gives", "set the option classes")
    elif source.kind not in (*OWN_FILES, "census"):
        yield Inference(
            f"what the loader {source.kind} computes from several rows, such as scales, classes or their order",
            "check that it treats each row on its own",
        )
    if source.kind == "text":
        yield Inference("a whole text that was split into several rows, or skipped as empty", "it holds for each row")
    if source.kind == "images" and source.is_parquet and source.options.get("colour") is None:
        yield Inference("whether any image is stored in colour", "set the option colour to true or false")


def _is_own_code(encoder: Any) -> bool:
    kind = encoder.get("kind") if isinstance(encoder, Mapping) else encoder
    return ":" in str(kind)
