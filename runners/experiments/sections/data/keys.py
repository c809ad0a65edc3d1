"""The keys of the section `data`."""

import warnings
from collections.abc import Callable
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import (
    Field,
    ValidationError,
    field_validator,
    model_validator,
)

from .....games.data.tables.schema import Schema
from .....games.player_spec import Stream
from ...files.plain_yaml import read_yaml
from ..section import Section


class SplitSection(Section):
    """How the rows are partitioned among the players (IID or non-IID). `options` are passed to the split."""

    kind: str = "iid"
    options: dict[str, Any] = {}


_Size = Annotated[int, Field(ge=1, le=1_000_000_000_000)]


class SizeRange(Section):
    """A range of training set sizes for the players.

    The sizes form a geometric progression from `min` to `max` rows, and are assigned to the players at random.
    """

    min: _Size
    max: _Size

    @model_validator(mode="after")
    def _ascending(self) -> "SizeRange":
        if self.min > self.max:
            raise ValueError("min is above max")
        return self


with warnings.catch_warnings():
    warnings.filterwarnings("ignore", 'Field name "schema"')  # the field shadows a deprecated pydantic method

    class _WithSchema(Section):
        """A base class that adds the key `schema`, which declares the columns of a table, to a section.

        If the value names a file, the file is read immediately, so that a stored experiment includes its content.
        """

        schema: dict[str, Any] | None = None  # type: ignore[assignment]

        @field_validator("schema", mode="before")
        @classmethod
        def _read_schema(cls, value: Any) -> Any:
            if isinstance(value, str | Path):
                try:
                    value = read_yaml(Path(value).read_text("utf-8-sig"), key="data.schema") or {}
                except OSError as error:
                    raise ValueError(f"its file cannot be read ({error.strerror})") from None
                except ValueError as error:
                    raise ValueError(f"its file is not YAML: {error}") from None
            if value is not None:
                Schema.of(value)
            return value


class DataSection(_WithSchema):
    """The section `data` of an experiment, which defines the players' private data.

    The source is a named data set with options, a file, or `synthetic` rows that are drawn from the model's family.

    A file is a `table`, an archive of arrays (`npz`), or a folder of `images` or of `text`. `label` names the class of
    each row, and `player` names the table column that assigns rows to players. `columns` lists the only columns to
    keep, and `drop` lists columns to remove. `schema` declares the columns of a table, as a mapping or a YAML file.
    `rules_version` is the version of the rules for reading tables and texts, which a stored run keeps.

    The fraction `holdout` of each player's rows is held out. `train_rows` limits the number of remaining training rows.
    It is one number for all players, a list with one number per player, or a `SizeRange`. Rows beyond the limit are
    held out too.

    Several keys are meant for black-box models. `noise` is the standard deviation of Gaussian noise that is added once
    to real-valued variables. With `judge`, the driver trains an evaluation classifier on all rows to classify generated
    rows. `test` holds the options that load the test set (`part: test`); alternatively, the fraction `test_share` of
    the rows is set aside before the rest is partitioned. `test_groups` names a variable by whose values accuracy is
    broken down. `distil` extends each player's data with copies of its rows. The copies are labelled by classifiers
    trained on the other players' rows. `pool` extends each player's data with the other players' real rows. `observed`
    names the variables that each player's rows contain. `missing` gives the share of each player's rows that lack a
    variable. In both mappings, the entry `default` covers the players that are not named.

    `players` gives individual players (or `default`) their own data set options; players with the same options split
    one data set. `where` chooses whether the driver or the players' own processes read the rows. With a `stream`, each
    move draws a new sample from the player's private rows. If the stream is `shared`, every player holds the rows of
    all players, and all players draw the same sample.
    """

    source: str = "synthetic"
    options: dict[str, Any] = {}
    file: Path | None = None
    label: str | None = None
    player: str | None = None
    columns: list[str] | None = None
    drop: list[str] = []
    split: SplitSection = SplitSection()
    holdout: float = Field(0.2, ge=0, lt=1)
    holdout_gaps: bool = True
    rules_version: int = Field(3, ge=1, le=3)
    train_rows: _Size | list[_Size] | SizeRange | None = None
    rows: int = Field(200, ge=1, le=1_000_000_000_000)
    spread: float = Field(1.0, gt=0)
    noise: float = Field(0.0, ge=0, allow_inf_nan=False)
    judge: bool = False
    test: dict[str, Any] | None = None
    test_share: float = Field(0.0, ge=0, lt=1)
    test_groups: str | None = None
    distil: bool = False
    pool: bool = False
    players: dict[str, dict[str, Any]] = {}
    observed: dict[str, list[str]] = {}
    missing: dict[str, dict[str, float]] = {}
    where: Literal["driver", "players"] = "driver"
    stream: Stream | None = None

    @field_validator("train_rows", mode="wrap")
    @classmethod
    def _one_error_for_all_forms(cls, value: Any, validate: Callable[[Any], Any]) -> Any:
        try:
            return validate(value)
        except ValidationError:
            came = f" (got: {value!r:.60})" if isinstance(value, dict) else ""  # other values are shown by the caller
            raise ValueError(
                "expected a whole number of at least 1, a list with one such number per player, or an ascending range "
                f"such as {{min: 20, max: 500}}{came}"
            ) from None

    @model_validator(mode="after")
    def _schema_of_table(self) -> "DataSection":
        if self.schema is not None and self.source != "table":
            raise ValueError(f"source is {self.source!r}, but a schema declares a table; leave it out")
        return self
