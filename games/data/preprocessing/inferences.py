"""Finds what was inferred from several rows of a source. A privacy budget covers none of it."""

from collections.abc import Collection, Iterator, Mapping
from typing import Any

from ....topology._support.notes import has_kind
from ....topology._support.phrases import abridged
from ...metadata.inferences import Inference, of_columns
from ..dataset import Dataset
from ..spec import OWN_FILES, DataSpec, Source


def inferences_of(dataset: Dataset, source: Source, spec: DataSpec) -> tuple[Inference, ...]:
    """Returns what reading and converting a source has inferred. The rows of built-in data sets are public."""
    if source.is_public:
        return ()
    return (
        *_of_task(dataset, spec),
        *_of_variables(dataset, source, spec),
        *_of_loader(source),
        *_of_encoders(dataset, source),
    )


def _of_task(dataset: Dataset, spec: DataSpec) -> Iterator[Inference]:
    """Yields the inference of a numeric target. That of classes is part of the inference of the label's categories."""
    if dataset.target is not None and spec.preprocessing.task_is_assumed:
        yield Inference(
            "the task of regression, which was inferred from the values of {}",
            "declare its kind in data.options.kinds or data.schema",
            (dataset.target,),
        )


def _of_variables(dataset: Dataset, source: Source, spec: DataSpec) -> Iterator[Inference]:
    space = dataset.batch.space
    if source.kind in ("table", "census"):
        is_class = {dataset.label} if spec.chosen else set()  # Its kind is known, and its categories are chosen.
        columns = [column for column in dataset.columns if column.name not in is_class]
        standardised = spec.preprocessing.standardises or source.kind == "census"
        yield from of_columns(columns, standardised=standardised, chosen=bool(spec.chosen))
        names = [v.name for v in space if v.shape and _is_nearly_empty(dataset, v.name)]
    else:
        named = {column.variable for column in dataset.columns if column.words}
        names = [v.name for v in space if v.name in named or dataset.origin(v.name).inferred]
        if source.kind == "npz" and any(has_kind(note, "left out") for note in dataset.notes):
            yield Inference("which arrays hold identifiers, as the private rows suggest", "list them in data.drop")
    names = [name for name in names if name not in spec.chosen]
    if spec.classes:
        names = [name for name in names if name != dataset.label]
    if names:
        yield Inference(
            "the kinds and categories of {}, which were taken from the private rows",
            _remedy_for_kinds(dataset, names),
            tuple(names),
        )


def _remedy_for_kinds(dataset: Dataset, names: Collection[str]) -> str:
    """Returns the ways to declare the kinds and categories of the named variables."""
    others = [dataset.batch.space[name] for name in names if name != dataset.label]
    if not others:
        return "list the classes in data.classes"
    remedies = ["list the classes in data.classes"] if dataset.label in names else []
    if any(v.kind != "categorical" for v in others):
        remedies.append("save bits as booleans")
    return ", or ".join([*remedies, "give the data as a table and declare them in data.schema"])


def _is_nearly_empty(dataset: Dataset, name: str) -> bool:
    """Returns whether at most one row has a variable. A column of paths or texts is recognised by its filled cells."""
    if dataset.gaps is None:
        return False
    return bool(dataset._having(name).sum() <= 1)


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


def _of_encoders(dataset: Dataset, source: Source) -> Iterator[Inference]:
    if names := [name for name in dataset.encoders if _is_own_code(source.encoders.get(name))]:
        yield Inference(
            f"your own encoder of {abridged(names, 8)} if it was fitted to private rows, or mixes the rows of a batch",
            "check that it is public, and treats each row on its own",
        )


def _is_own_code(encoder: Any) -> bool:
    kind = encoder.get("kind") if isinstance(encoder, Mapping) else encoder
    return ":" in str(kind)
