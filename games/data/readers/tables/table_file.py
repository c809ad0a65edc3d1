"""The input of the readers of all table formats."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from .....topology._support.encodings import encoding_of
from ...errors import DatasetOptionError
from ...preprocessing.schemas.schema import Schema
from .column_names import require_few_columns


@dataclass(frozen=True)
class TableFile:
    """The content of a file and the options for reading it; see `cells_of`."""

    name: str
    suffix: str
    data: bytes
    header: bool | None = None
    encoding: str | None = None
    sheet: str | None = None
    wide: bool = True
    """Whether the file may have more columns than models can handle, because only some are kept later."""
    schema: Schema | None = None
    """The declared schema. If there is one, no row may affect how other rows are decoded."""
    decimal: str | None = None
    detailed_kinds: bool = True
    is_data_set: bool = True
    """Whether the rows are training data, and not events or latencies. Only then are labelled amounts, missing class
    labels and pairs of integers recognised."""
    is_header: Callable[[Sequence[str]], bool] | None = None
    """A function that decides whether the first row is a header. If given, it replaces the automatic detection."""
    separator: str | None = None
    comments: bool = False
    """Whether a line is skipped if it begins with `#`."""
    blind: bool = False
    """Whether a last row stays if it begins with a declared category, such as `Total`."""
    keeps_empty_rows: bool = False
    """Whether a line of empty cells between the header and the last row is a row."""
    usual_sheet: str | None = None
    """The sheet that is read if `sheet` is None and the workbook has it."""
    usual_encoding: str | None = None
    """The encoding that is assumed if `encoding` is None and the content is not Unicode."""
    dropped: int = 0
    """The number of columns that are dropped later, and so do not count towards the limit."""

    def require_width(self, columns: int) -> None:
        """Raises `DatasetOptionError` if a file with this number of columns is too wide."""
        if not self.wide:
            require_few_columns(self.name, columns, self.dropped)

    def found_encoding(self) -> str | None:
        """Returns the file's text encoding as the user specified it, or else as detected from the content.

        The result is None if no encoding was specified and the content is not text.
        """
        encoding = self.encoding or encoding_of(self.data)
        is_guess = self.encoding is None and encoding is not None and not encoding.startswith("utf")
        if is_guess and self.usual_encoding is not None:
            return self.usual_encoding
        if is_guess and self.schema:
            raise DatasetOptionError(
                f"{self.name} is not UTF-8, and with a schema its encoding is not guessed from the rows; set the "
                f"option encoding, perhaps to {encoding}"
            )
        return encoding
