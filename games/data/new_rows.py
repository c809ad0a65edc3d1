"""Opens the files, frames and arrays that a trained model predicts, and passes them to its preprocessor."""

from collections.abc import Callable, Container, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import groupby, starmap
from os import PathLike
from os.path import exists
from pathlib import Path
from typing import Any

import numpy as np

from ...topology import require_name
from ...topology._support.values.mappings import only, without
from ..metadata.texts import normalised
from ..space import Space
from ..variables.variable import is_text
from .dataset import Dataset, as_table, values_by_name
from .errors import DatasetCorrupt, DatasetNotFound, abridged
from .file_types import Medium, media_type
from .free_texts import strings_in
from .hugging_face import class_names, is_hugging_face
from .preprocessing.columns.columns import Table, key_of
from .preprocessing.encoders.encoder import Encoder
from .preprocessing.preprocessor import Preprocessor
from .preprocessing.unmeasured import vector_names
from .python_data import arrays_of_parts, frames_in, has_rows, is_table, named_parts, split_arrays, table_of_parts
from .readers.arrays.conversion import dataset_of_arrays
from .readers.arrays.npz import read_archive
from .readers.folder_parts import files_in
from .readers.media.parquet_images import encoded_images, image_columns, read_parquet_table
from .readers.media.values import RawValues
from .readers.tables.statistical_files import STATISTICAL_SUFFIXES
from .readers.texts import read_text, split_bytes
from .sources.cells import TABLE_SUFFIXES, read_cells
from .sources.reading import RawData
from .sources.tables import reading_options
from .spec import Source
from .values import Values

_CELL_OPTIONS = ("decimal", "day_first", "schema", "size", "binarize", "colour")
"""The options of a source that interpret values, and therefore apply to new rows of any format."""


Rows = tuple[list[str], list[Values]]
"""The name of each row, and the values of each variable. The pieces of a long text are consecutive rows.

Only the first piece has a name, and the others have an empty one.
"""


@dataclass(frozen=True)
class NewRows:
    """Reads rows of any format with `Preprocessor.transform`.

    Arguments:
        preprocessor: that of the player's source. Its template has the variables that the model takes.
        encoders: the encoder of each variable that holds features.
        variable: the variable that a recording, an image or a text file becomes; None to find the one that fits.
        optional: the variables that a table or arrays may lack.
        impute: a function that fills the missing cells of arrays.
    """

    preprocessor: Preprocessor
    encoders: Mapping[str, Encoder]
    variable: str | None
    optional: Container[str]
    impute: Callable[[Dataset], Dataset]

    @property
    def space(self) -> Space:
        """The variables that the model takes."""
        return self.preprocessor.template.batch.space

    @property
    def options(self) -> Mapping[str, Any]:
        """The options of the player's source, such as `size` and `decimal`."""
        return self.preprocessor.source.options

    @property
    def _array_names(self) -> list[str]:
        return [*self.space.names, *sorted(vector_names(self.space.names))]

    @property
    def _takes_texts(self) -> bool:
        return any(map(is_text, self.space)) or any(one.takes == "text" for one in self.encoders.values())

    def read(self, inputs: Sequence[Any]) -> list[Rows]:
        """Reads paths and data objects. Consecutive files of one medium form one group, and each other input its own.

        For a model of texts, strings are the texts themselves, unless one exists as a path or ends like a data file.

        Raises:
            DatasetError: a file is missing or damaged, or has none of the variables.
        """
        if self._takes_texts and all(map(_is_literal_text, inputs)):
            return [self._media("text", inputs)]
        items = []
        for one in inputs:
            items += self._files(Path(one)) if isinstance(one, str | PathLike) else [one]
        groups: list[Rows] = []
        for medium, alike in groupby(items, _medium_of):
            if medium is None:
                groups += map(self._rows, alike)
            else:
                groups.append(self._media(medium, list(alike)))
        return groups

    def _files(self, path: Path) -> list[Any]:
        """Returns a file, or the recordings, images or texts of a folder, whichever the model can take."""
        if not path.exists():
            raise DatasetNotFound(f"there is no file or folder {path}")
        if not path.is_dir():
            return [path]
        media: tuple[Medium, ...] = ("audio", "image", "text")
        taken = {medium for medium in media if self._candidates(medium)}
        if files := [file for file in files_in(path) if _medium_of(file) in taken and media_type(file)]:
            return files
        raise DatasetNotFound(f"{path} holds no recording, image or text for {', '.join(self.space.names)}")

    def _media(self, medium: Medium, files: Sequence[Any]) -> Rows:
        name = self._variable_for(medium, files[0])
        items = [read_text(file) if medium == "text" and isinstance(file, Path) else file for file in files]
        names = [str(file) or "''" for file in files]
        if self._splits_texts:
            names, items = self._pieces(names, items)
        raw = RawValues(medium, items, names.__getitem__)
        return names, [self.preprocessor.media_values(name, raw, None, self.preprocessor.source)]

    @property
    def _splits_texts(self) -> bool:
        """Whether the model was trained on the pieces of long texts, and not on their beginnings."""
        are_bytes = self.preprocessor.source.kind == "text" and all(map(is_text, self.space))
        return are_bytes and self.options.get("long") != "cut"

    def _pieces(self, names: Sequence[str], texts: Sequence[str]) -> tuple[list[str], list[str]]:
        """Splits long texts between words; see `Rows`."""
        first_names: list[str] = []
        pieces: list[str] = []
        for name, text in zip(names, texts, strict=True):
            own = split_bytes(normalised(text).strip().encode(errors="replace"), self.space.variables[0].size) or [""]
            first_names += [name] + [""] * (len(own) - 1)
            pieces += own
        return first_names, pieces

    def _rows(self, item: Any) -> Rows:
        """Transforms a table or arrays like the test rows of a separate source."""
        if self._takes_texts and (texts := strings_in(item)) and len(texts) == len(item):
            return self._media("text", texts)
        place = item if isinstance(item, Path) else Path("input")
        own = self.preprocessor
        kinds = only(self.options.get("kinds") or {}, self.space.names)
        options = only(self.options, _CELL_OPTIONS) | {"file": place, "kinds": kinds}
        source = Source(kind="table", options=options, encoders=own.source.encoders)
        spec = replace(own.spec, preprocessing=replace(own.spec.preprocessing, separate=True, noise=0.0))
        content = self._content(item, place)
        rows = Preprocessor(source, spec, own.template).transform(RawData(source, content), self.optional)
        names = [f"{place}:{k + 1}" for k in range(len(rows))]
        if self._splits_texts and isinstance(content, Table) and rows.gaps is None:
            texts = content.frame[content.find(self.space.names[0])].astype(str)
            return self._pieces(names, texts)[0], self._media("text", list(texts))[1]
        return names, list(values_by_name(self.impute(rows)).values())

    def _content(self, item: Any, place: Path) -> Table | Dataset:
        if isinstance(item, Path):
            return self._arrays(read_archive(item), item) if item.suffix.lower() == ".npz" else self._cells(item)
        name = self.variable or self._default_name(item)
        own = self.preprocessor
        is_tabular = own.source.kind == "table"
        to_table = partial(as_table, name="the frame", detailed_kinds=own.spec.preprocessing.detailed_kinds)
        are_columns = isinstance(item, Mapping) and any(self._is_column(part) for part in item.values())
        if isinstance(item, Mapping) and not (is_tabular or are_columns):
            return self._arrays(named_parts(only(item, self._array_names), own.spec.label), place)
        if is_hugging_face(item) and self._knows_class_numbers(item):
            item = to_table(item).frame
        parts = named_parts(item, own.spec.label, name=name, tabular=is_tabular or is_table(item))
        if any(has_rows(part) and not len(part) for part in parts.values()):
            raise DatasetCorrupt("the input holds no row, expected at least one")
        if not are_columns and all(starmap(self._is_array, frames_in(parts).items())):
            return self._arrays(parts, place)
        arrays = only(split_arrays(parts, own.spec.label)[1], [v.name for v in self.space if v.shape])
        table = to_table(table_of_parts(without(parts, *arrays), own.spec.label))
        return replace(table, arrays=arrays_of_parts(arrays))

    def _is_column(self, part: Any) -> bool:
        """Returns whether a value of a dictionary holds cells, which are read like those of a table."""
        if strings_in(part) and self._takes_texts:
            return True
        return self.preprocessor.source.kind == "table" and np.ndim(part) == 1

    def _default_name(self, item: Any) -> str:
        """Returns the variable that an array without a name stands for."""
        arrays = [v.name for v in self.space if v.shape] or sorted(vector_names(self.space.names))
        return arrays[0] if len(arrays) == 1 and hasattr(item, "ndim") and not is_table(item) else "x"

    def _knows_class_numbers(self, dataset: Any) -> bool:
        """Returns whether the run has read a `ClassLabel` feature as numbers, as a Parquet file holds it."""
        names = class_names(dataset)
        features = [one for one in self.preprocessor.template.columns if one.variable and one.name in names]
        return any(set(one.words).isdisjoint(names[one.name]) for one in features)

    def _is_array(self, name: str, frame: Any) -> bool:
        """Returns whether a frame stands for the array `name`, as a frame of numbers may in `data.source`."""
        fits = name in self.space and self.space[name].shape == frame.shape[1:]
        return fits and not self._names_a_variable(frame.columns)

    def _arrays(self, given: Mapping[str, Any], place: Path) -> Dataset:
        arrays = arrays_of_parts(only(given, self._array_names), self.preprocessor.template.coding.orders)
        if not arrays:
            raise DatasetCorrupt(
                f"{place} has none of {abridged(self.space.names, 12)}; give its columns or arrays these names"
            )
        how = only(self.options, ("binarize", "channels_first"))
        # An array cannot hold recordings or texts, so such a variable already holds their features.
        encoded = {name: one.identity for name, one in self.encoders.items() if one.takes in ("audio", "text")}
        return replace(dataset_of_arrays(place, arrays, **how), name=place.name, encoders=encoded)

    def _cells(self, file: Path) -> Table:
        """Reads a table with the sheet, header, encoding and decimal separator of the source, where they fit."""
        options = self.options
        how: dict[str, Any] = {
            "decimal": options.get("decimal"),
            "detailed_kinds": self.preprocessor.spec.preprocessing.detailed_kinds,
            "usual_sheet": options.get("sheet") or self.preprocessor.sheet,
            "usual_encoding": options.get("encoding"),
        }
        if file.suffix.lower() in STATISTICAL_SUFFIXES:  # The schema decides between values and their labels.
            how["schema"] = reading_options(options)["schema"]
        table = read_cells(file, header=options.get("header"), **how)
        if options.get("header") is False and self._names_a_variable(table.frame.iloc[0]):
            table = read_cells(file, header=True, **how)
        return self._with_images(table, file) if file.suffix.lower() == ".parquet" else table

    def _with_images(self, table: Table, file: Path) -> Table:
        """Unpacks the images of a Parquet file. If no column names a variable, their column may have any name."""
        stored = read_parquet_table(file)
        found = image_columns(stored)
        columns: dict[str, str | None] = {name: name for name in found if name in self._candidates("image")}
        if found and not self._names_a_variable(table.frame.columns):
            columns = {self._variable_for("image", file): self.options.get("column")}
        images = {name: encoded_images(file, stored, column)[1] for name, column in columns.items()}
        return replace(table, frame=table.frame.assign(**images))

    def _names_a_variable(self, cells: Any) -> bool:
        return not {key_of(str(cell)) for cell in cells}.isdisjoint(map(key_of, self.space.names))

    def _variable_for(self, medium: Medium, file: Path) -> str:
        """Returns the only variable that a file of this medium can become."""
        candidates = self._candidates(medium)
        preferred = self.preprocessor.source.variable
        names = [preferred] if preferred in candidates else candidates
        if len(names) != 1:
            remedy = f"choose one of {', '.join(candidates)} as `variable`" if names else "choose another player"
            raise DatasetCorrupt(
                f"{file} is read as {medium}, which fits {len(names) or 'none'} of the model's variables "
                f"({abridged(self.space.names, 12)}); {remedy}"
            )
        return str(names[0])

    def _candidates(self, medium: Medium) -> list[str]:
        """Returns the variables that a file of this medium can become."""
        if self.variable is not None:
            return [require_name("variable of the model,", self.variable, self.space.names)]
        pixels = [v.name for v in self.space if len(v.shape) > 1 and medium == "image"]
        plain = pixels + [v.name for v in self.space if is_text(v) and medium == "text"]
        encoded = [name for name, encoder in self.encoders.items() if encoder.takes in (None, medium)]
        return [name for name in self.space.names if name in (encoded if name in self.encoders else plain)]


def _is_literal_text(item: Any) -> bool:
    return isinstance(item, str) and not exists(item) and not item.lower().endswith(TABLE_SUFFIXES)


def _medium_of(item: Any) -> Medium | None:
    """Returns the medium of a file that is one row, or None for a table or arrays."""
    if not isinstance(item, Path):
        return None
    name = item.name.lower().removesuffix(".gz")
    if name.endswith((".npz", *TABLE_SUFFIXES)) and not name.endswith(".txt"):
        return None
    if media_type(item) == "audio":
        return "audio"
    return "image" if media_type(item) == "image" else "text"
