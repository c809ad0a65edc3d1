"""The keys of the section `data`."""

import warnings
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import Field, field_validator, model_validator

from .....games import fleet
from .....games.data.partition.splits import counts_rows
from .....games.data.preprocessing.schemas.schema import Schema
from .....games.data.sets.registry import DECLARABLE
from .....games.data.spec import OWN_FILES
from .....games.player_spec import Stream
from .....topology._support.plugins import split_reference
from .....topology._support.values.mappings import without
from ...files.plain_yaml import read_yaml
from ..input_path import InputPath
from ..section import Conflict, Key, NoEffect, NoEffectInGame, Section, expecting, key, means_nothing

_FILE_KEYS = ("file", "label", "player", "columns", "drop")
_KEYS_OF_DATA_SETS = {"census": ("file", "label", "columns"), "medmnist": ("file", "label")}
"""The keys that describe a user's file, for each built-in data set whose loader can read one."""

PLAYER_KEYS = ("source", "variable", "encoders", "unlabelled", "test")
"""The keys of an entry in `data.players` that are not options of its loader."""

NO_DATA_SET = "data.source is 'synthetic', which makes rows only for an exponential family; name a data set or a file"
"""The error message for features that need a data set: black-box models, evaluation classifiers and test rows."""

NOT_WITH_FAMILY = Conflict(
    lambda s, e: e.model.family is not None and e.topology.generator not in fleet.ARRAY_GRAPHS,
    means_nothing("model.family"),
)
"""The condition of the keys that only black-box models use."""

_NOT_WITH_SYNTHETIC = Conflict(
    lambda s, e: s.source == "synthetic" and NOT_WITH_FAMILY.when(s, e), means_nothing("data.source synthetic")
)
_ONLY_WITH_SYNTHETIC = Conflict(lambda s, e: s.source != "synthetic", means_nothing("data.source {s.source}"))
_NOT_WITH_MIXED = Conflict(
    lambda s, e: s.source == "mixed", "{key} needs data.source; set that, or move it to the entries of data.players"
)
_NOT_WITH_DISTIL = Conflict(lambda s, e: s.distil, means_nothing("data.distil"))
_NEEDS_TABLE = NoEffect(lambda s, e: s.source == "synthetic", "data.source is 'synthetic'", "set data.source=table")
_NEEDS_DRIVER = Conflict(
    lambda s, e: s.where == "players",
    "{key} needs rows in the driver, which has none with data.where=players; leave it out, or set data.where=driver",
)
_SHARES_ROWS = (
    Conflict(
        lambda s, e: e.commons,
        "{key} gives players the private rows of others, and a shared data pool (commons) sends out all its rows; "
        "leave one of them out",
    ),
    Conflict(
        lambda s, e: True,
        "{key} trains players on the rows of other players, which no privacy budget covers; leave it out, or set "
        "privacy.epsilon=.inf",
        "budget",
    ),
    Conflict(
        lambda s, e: e.audit.batches,
        "audit.batches is {e.audit.batches}, but {key} gives players rows that come from others, which an audit "
        "cannot distinguish from their own; set {key}=false, or audit.batches=0",
        "play",
    ),
)


def _file_keys(source: str) -> tuple[str, ...]:
    """Returns the keys of the section that the loader of a source gets as options."""
    if source in OWN_FILES or ":" in source:
        return _FILE_KEYS
    return _KEYS_OF_DATA_SETS.get(source, ())


def _taken_by_source(name: str) -> Conflict:
    def is_refused(section: DataSection, _: object) -> bool:
        names_common_label = name == "label" and section.separate
        return section.source != "synthetic" and name not in _file_keys(section.source) and not names_common_label

    return Conflict(is_refused, means_nothing("data.source {s.source}"))


def _replaced_by_option(name: str) -> NoEffect:
    return NoEffect(
        lambda s, e: name in s.options and str(s.options[name]) != str(getattr(s, name)),
        f"data.options.{name} replaces it",
        f"remove data.options.{name}",
    )


class SplitSection(Section):
    """How the rows are partitioned among the players (IID or non-IID). `options` are passed to the split."""

    kind: str = key(
        "iid",
        "The [partition](formats.md#splits) of the rows among players, such as `iid`, or the non-IID `label` and "
        "`dirichlet`.",
    )
    options: dict[str, Any] = key({}, "The partition's options.")


_Size = Annotated[int, Field(ge=1, le=1_000_000_000_000)]


class SizeRange(Section):
    """A range of training set sizes for the players.

    The sizes form a geometric progression from `min` to `max` rows, and are assigned to the players at random.
    """

    min: _Size
    max: _Size

    @model_validator(mode="after")
    def _ascending(self) -> SizeRange:
        if self.min > self.max:
            raise ValueError("min is above max")
        return self


with warnings.catch_warnings():
    warnings.filterwarnings("ignore", 'Field name "schema"')  # the field shadows a deprecated pydantic method

    class _WithSchema(Section):
        """A base class that adds the key `schema`, which declares the columns of a table, to a section.

        If the value names a file, the file is read immediately, so that a stored experiment includes its content.
        """

        schema: dict[str, Any] | None = key(  # type: ignore[assignment]
            None, "The schema of a table's columns, as a mapping or a YAML file (inferred from the rows)."
        )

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
    """The section `data` of an experiment, which defines the players' private data."""

    source: str = key(
        "synthetic",
        "`synthetic`, a built-in data set, or your own `table`, `npz`, `images`, `audio` or `text`. It is `mixed` if "
        "only `data.players` names sources.",
        label="data set",
    )
    options: dict[str, Any] = key(
        {},
        "The source's options. `classes` sets the number of classes if a file lacks the highest labels.",
        _NOT_WITH_SYNTHETIC,
        _NOT_WITH_MIXED,
    )
    file: InputPath | None = key(
        None, "Your file.", _NOT_WITH_SYNTHETIC, _taken_by_source("file"), _replaced_by_option("file")
    )
    label: str | None = key(
        None,
        "The column or array to predict: classes, or a [numeric target](formats.md#numeric-targets).",
        _NOT_WITH_SYNTHETIC,
        _taken_by_source("label"),
        _replaced_by_option("label"),
    )
    classes: list[str] | Annotated[int, Field(ge=0, le=100_000)] | None = key(
        None,
        "The names of the classes, or their number (found in the players' files). With 0, no player has labels.",
        _NOT_WITH_SYNTHETIC,
    )
    encoders: dict[str, str | dict[str, Any] | None] = key(
        {},
        "The [encoder](formats.md#encoders) of each variable: `log-mel`, `patches`, `image`, `sentence` or "
        "your own function.",
        _NOT_WITH_SYNTHETIC,
    )
    player: str | None = key(
        None,
        "The column or array that assigns rows to players.",
        _taken_by_source("player"),
        _NEEDS_TABLE,
        _replaced_by_option("player"),
    )
    sites: list[str] | None = key(
        None,
        "The sites in the column `player`. They [name the nodes](networks.md#names-of-players) of a numbered graph.",
        _NOT_WITH_SYNTHETIC,
    )
    columns: list[str] | None = key(
        None,
        "The columns or arrays to keep.",
        _taken_by_source("columns"),
        _NEEDS_TABLE,
        _replaced_by_option("columns"),
    )
    drop: list[str] = key(
        [], "The columns or arrays to remove.", _taken_by_source("drop"), _NEEDS_TABLE, _replaced_by_option("drop")
    )
    split: SplitSection = key(SplitSection(), "", _NOT_WITH_SYNTHETIC, label="data partition")
    group: str | None = key(
        None,
        "The column or array whose equal values [keep rows together](formats.md#groups-of-rows) in every split, such "
        "as a patient (found in your own data). `folder` is that of `CLASS/GROUP/FILE`, and `*` keeps equal rows "
        "together. With a privacy budget, only the first row of each group is used.",
        _NOT_WITH_SYNTHETIC,
        _NEEDS_TABLE,
        Conflict(
            lambda s, e: counts_rows(s.split.kind, s.split.options),
            "data.group divides whole groups, but data.split gives numbers or lists of rows; use another split, with "
            "data.train_rows to limit the rows",
        ),
    )
    plain_split: bool = key(
        False,
        "Whether only `group` keeps rows together, and test rows and held-out rows are scored even if they [repeat "
        "training rows](formats.md#groups-of-rows).",
        _NOT_WITH_SYNTHETIC,
    )
    holdout: Annotated[float, Field(ge=0, lt=1)] | Literal["test"] = key(
        0.2,
        "The fraction of each player's rows that is held out. With `test`, each player holds out `test_share`, and "
        "these rows are also the test rows.",
        Conflict(
            lambda s, e: s.holdout == "test" and (not s.test_share or s.split.kind == "whole"),
            "data.holdout is test, which needs data.test_share and players with different rows; set data.holdout=0.2",
        ),
        label="held-out fraction of the rows",
    )
    declared: bool | None = key(
        None,
        "Whether a built-in data set is read with its [declared schema](formats.md#built-in-data-sets) "
        "(if a player has a privacy budget).",
        NoEffect(
            lambda s, e: s.declared and s.sources.isdisjoint(DECLARABLE),
            f"only {', '.join(DECLARABLE)} have two forms",
            "declare your own table in data.schema",
        ),
    )
    blind: bool | None = key(
        None,
        "Whether test rows, held-out rows and the variables of private players are chosen [without regard to the "
        "rows' values](../explanation/privacy.md#your-own-data) (for your own data, if a player has a privacy budget).",
        NoEffect(lambda s, e: s.blind and s.source == "synthetic", "data.source is 'synthetic'", "name a data set"),
    )
    train_rows: _Size | list[_Size] | SizeRange | None = key(
        None,
        "The maximum number of training rows: a number, one per player, or a geometric range `{min: 20, max: 500}`. "
        "Further rows are held out.",
        _NOT_WITH_SYNTHETIC,
        label="training set size",
        unit="rows per player",
    )
    rows: int = key(
        200,
        "Rows per player of `synthetic` data.",
        _ONLY_WITH_SYNTHETIC,
        label="data size",
        unit="rows per player",
        ge=1,
        le=1_000_000_000_000,
    )
    spread: float = key(
        1.0,
        "The heterogeneity of `synthetic` data.",
        _ONLY_WITH_SYNTHETIC,
        label="heterogeneity of the players' data",
        gt=0,
    )
    noise: float = key(
        0.0,
        "For black boxes: the standard deviation of noise that is added once to continuous variables.",
        Conflict(_NOT_WITH_SYNTHETIC.when, means_nothing("model.family")),
        NoEffectInGame(
            lambda s, e, game: not any(v.kind == "real" for player in game.players for v in game.space(player)),
            "the models have no real-valued variable",
            "use real-valued data, without binarize",
        ),
        label="standard deviation of the added noise",
        ge=0,
        allow_inf_nan=False,
    )
    judge: bool = key(
        False,
        "For black boxes: trains an evaluation classifier on all rows to label generated rows.",
        _NEEDS_DRIVER,
        NoEffect(
            lambda s, e: not e.play.measure,
            "play.measure is 0, so no rows are generated for the classifier",
            "set play.measure=1000",
        ),
        label="evaluation classifier",
    )
    test: dict[str, Any] | None = key(
        None,
        "The options that load [test rows](formats.md#test-rows), such as `part: test` or `file: test.csv`.",
        replace(_NEEDS_DRIVER, when=lambda s, e: s.where == "players" and not s.separate),
    )
    test_share: float = key(
        0.0,
        "The fraction of the rows to set aside as test rows, for any model. An accuracy curve needs test rows.",
        _NEEDS_DRIVER,
        _NOT_WITH_SYNTHETIC,
        Conflict(lambda s, e: s.test is not None, means_nothing("data.test")),
        Conflict(
            lambda s, e: s.split.kind == "indices",
            "data.test_share removes rows that the index lists of data.split count; use data.test or data.holdout",
        ),
        label="test fraction of the rows",
        ge=0,
        lt=1,
    )
    test_groups: str | None = key(
        None,
        "For black boxes: a categorical variable by which test accuracy is broken down.",
        _NEEDS_DRIVER,
        NoEffect(
            lambda s, e: not s.tested,
            "there are no test rows",
            "set data.test or data.test_share",
        ),
    )
    distil: bool = key(
        False,
        "For black boxes: adds copies of each player's rows, labelled by classifiers trained on the other players' "
        "rows. These are the personal models, unless the model has the option `learns`.",
        _NEEDS_DRIVER,
        *_SHARES_ROWS,
        NOT_WITH_FAMILY,
        Conflict(lambda s, e: s.pool, means_nothing("data.pool")),
        label="distillation",
    )
    pool: bool = key(
        False,
        "Gives every player the rows of all players, as a centralised baseline for families and black boxes.",
        _NEEDS_DRIVER,
        *_SHARES_ROWS,
        label="pooled data",
    )
    players: dict[str, dict[str, Any]] = key(
        {},
        "Data set options by player or `default`, also with an "
        "[own `source`](formats.md#a-source-for-each-player). "
        "Players with equal options receive parts of the same data set.",
        _NOT_WITH_SYNTHETIC,
        _NOT_WITH_DISTIL,
        Conflict(lambda s, e: s.judge, means_nothing("data.judge"), "play"),
    )
    observed: dict[str, list[str]] = key(
        {},
        "For black boxes, by player or `default`: the [variables that the player's rows "
        "contain](formats.md#variables-of-players).",
        NOT_WITH_FAMILY,
    )
    missing: dict[str, dict[str, float]] = key(
        {},
        "For black boxes, by player or `default`: the fraction of rows that lack each variable.",
        NOT_WITH_FAMILY,
        _NOT_WITH_DISTIL,
        label="fraction of missing values",
    )
    where: Literal["driver", "players"] = key("driver", "Rows are read by the `driver` or, on `ray`, by the `players`.")
    stream: Stream | dict[str, Stream | None] | None = key(
        None,
        "`{rows: 100}` draws 100 new private rows for each move. With `shared: true`, all players draw the same "
        "rows from the pooled data. A mapping by player, such as `{Oslo: {rows: 100}}`, may have a `default`.",
        Conflict(
            lambda s, e: s.shares_stream and s.where == "players",
            "data.stream gives each player the rows of all players, but with data.where=players no process has them "
            "all; leave `shared` out, or set data.where=driver",
        ),
        Conflict(
            lambda s, e: True,
            "data.stream draws new private rows in each move, which no privacy budget covers; leave it out, or set "
            "privacy.epsilon=.inf",
            "budget",
        ),
        parts={"rows": Key(label="new real data", unit="rows per move")},
    )

    @property
    def sources(self) -> set[str]:
        """The sources that the section names, for all players or for some."""
        return {self.source, *(str(own["source"]) for own in self.players.values() if "source" in own)} - {"mixed"}

    @property
    def source_options(self) -> dict[str, Any]:
        """`options`, with the keys such as `file` that a data set or a user's loader takes as options."""
        if self.source in OWN_FILES:  # For these, see `file_options`.
            return self.options
        keys = {name: getattr(self, name) for name in _file_keys(self.source) if getattr(self, name)}
        if "file" in keys:
            keys["file"] = self.file if isinstance(self.file, str) else str(self.file)
        if self.separate:
            keys.pop("label", None)  # It is then the name that all players give their label.
        return {**keys, **self.options}

    @property
    def separate(self) -> bool:
        """Whether the section uses keys with which each player's data is read on its own, and matched afterwards."""
        entries = any(own.keys() & PLAYER_KEYS for own in self.players.values())
        return entries or bool(self.encoders) or self.classes is not None or self.source in ("audio", "mixed")

    @property
    def shares_stream(self) -> bool:
        """Whether all players draw their new rows from the pooled data."""
        return isinstance(self.stream, Stream) and self.stream.shared

    @property
    def holdout_share(self) -> float:
        """The fraction of each player's rows that is held out."""
        return self.test_share if self.holdout == "test" else self.holdout

    @property
    def tested(self) -> bool:
        """Whether any player has test rows."""
        own = any(entry.get("test") is not None for entry in self.players.values())
        return own or self.test is not None or self.test_share > 0

    @model_validator(mode="before")
    @classmethod
    def _sources_of_players(cls, value: Any) -> Any:
        """Merges the `options` of each player into its entry, and makes the source `mixed` if only players name one."""
        if not (isinstance(value, dict) and isinstance(value.get("players"), dict)):
            return value
        players = {}
        for name, own in value["players"].items():
            if isinstance(own, dict) and isinstance(own.get("source"), dict):
                source, options = split_reference("data source", own["source"])
                own = {**options, **own, "source": source}
            if isinstance(own, dict) and isinstance(own.get("options"), dict):
                own = {**own["options"], **without(own, "options")}
            players[name] = own
        mixed = "source" not in value and any(isinstance(own, dict) and "source" in own for own in players.values())
        return {**value, "players": players, **({"source": "mixed"} if mixed else {})}

    @field_validator("classes", mode="before")
    @classmethod
    def _classes_as_names(cls, value: Any) -> Any:
        if not isinstance(value, list | tuple):
            return value
        if any(isinstance(one, bool) or not isinstance(one, str | int) for one in value):
            raise ValueError("expected names or whole numbers; write a name such as 'yes' in quotes")
        if len(set(map(str, value))) < max(len(value), 2):
            raise ValueError("expected at least two names, each of them once")
        return [str(one) for one in value]

    @model_validator(mode="before")
    @classmethod
    def _source_by_reference(cls, value: Any) -> Any:
        """Accepts `source: {kind: …, options: …}`, to which a function or a class in a dictionary is converted."""
        if not (isinstance(value, dict) and isinstance(value.get("source"), dict)):
            return value
        source, options = split_reference("data source", value["source"])
        more = value.get("options", {})
        return {**value, "source": source, "options": {**options, **more} if isinstance(more, dict) else more}

    _holdout_forms = field_validator("holdout", mode="wrap")(
        expecting("a fraction of at least 0 and less than 1, or `test`")
    )
    _train_rows_forms = field_validator("train_rows", mode="wrap")(
        expecting(
            "a whole number of at least 1, a list with one such number per player, or an ascending range such as "
            "{min: 20, max: 500}"
        )
    )
    _stream_forms = field_validator("stream", mode="wrap")(
        expecting(
            "`rows` of at least 1 and an optional `shared`, such as {rows: 100}, or a mapping by player such as "
            "{Oslo: {rows: 100}, default: null}"
        )
    )

    @field_validator("stream")
    @classmethod
    def _streams_of_players(cls, value: Any) -> Any:
        if not isinstance(value, dict):
            return value
        streams = [stream for stream in value.values() if stream is not None]
        if any(stream.shared for stream in streams):
            raise ValueError("a shared stream is that of all players; write {rows: …, shared: true} without names")
        return value if streams else None

    @model_validator(mode="after")
    def _schema_of_table(self) -> DataSection:
        if self.schema is not None and "table" not in self.sources:
            raise ValueError(f"source is {self.source!r}, but a schema declares a table; leave it out")
        return self
