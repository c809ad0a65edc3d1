"""The plain description of the data of a game, from which `prepare_data` makes the rows of its players."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from ...topology._support.values.mappings import without

OWN_FILES = ("audio", "images", "npz", "table", "text")
"""The kinds of sources that read a user's files."""

FOLDER = "folder"
"""The name that stands for a folder where a table has a column, such as the group in `CLASS/GROUP/FILE`."""

DOCUMENT = "document"
"""The group of the rows into which one text was split."""

ALL_FEATURES = "*"
"""The group of the rows that are equal in all variables but the label."""

Task = Literal["classification", "regression"]

InferredTargets = Literal["likely", "clear", "none"]


@dataclass(frozen=True, kw_only=True)
class Source:
    """A file, a folder or a data set, with the options that read it.

    Arguments:
        kind: one of `OWN_FILES`, the name of a built-in data set, or `my_module:function`.
        options: the options of its loader, such as `file` and `label`.
        players: the positions of the players among which its rows are divided.
        test: the source of its test rows, or None.
        label: whether a source that is read separately must have the label, may lack it, or is read without it.
        unlabelled: the class that stands for a missing label.
        variable: the name that its only variable beside the label gets.
        encoders: the name and options of the encoder of each variable. None stands for the default.
        noise_stream: the key of the random stream for `Preprocessing.noise`.
        key: the experiment key that holds its options, for error messages.
    """

    kind: str
    options: Mapping[str, Any] = field(default_factory=dict)
    players: tuple[int, ...] = ()
    test: Source | None = None
    label: Literal["required", "optional", "hidden"] = "optional"
    unlabelled: str | None = None
    variable: str | None = None
    encoders: Mapping[str, Any] = field(default_factory=dict)
    noise_stream: tuple[int, ...] = ()
    key: str = "data.options"

    @property
    def is_public(self) -> bool:
        """Whether the rows are those of a built-in data set, and not a user's."""
        return self.kind not in OWN_FILES and ":" not in self.kind and self.options.get("file") is None

    @property
    def is_parquet(self) -> bool:
        """Whether the file is a Parquet or Arrow file."""
        return str(self.options.get("file")).lower().endswith((".parquet", ".arrow"))


@dataclass(frozen=True, kw_only=True)
class Preprocessing:
    """How raw values become variables. The defaults are those of a new experiment without a privacy budget.

    Arguments:
        separate: whether each source is converted on its own, and matched to the others afterwards. Tables then keep
            their own units, and their columns of paths are opened. Otherwise they are standardised together.
        joins_plain_tables: whether tables with the same ordinary columns are standardised together despite `separate`.
        optional_label: whether a file may lack the label. All sources are separate if one does.
        private: whether a player has a privacy budget.
        standardises: whether undeclared real columns of tables are standardised. Otherwise they keep their numbers.
        robust_kinds: see `dataset_of`.
        blind: whether the values of one row must not affect the split, or the variables that players have.
        at_players: whether each source is read in the process of its players, which does not see the other sources.
        declared_sets: whether built-in data sets are read with their declared schemas.
        has_schema: whether any table has a schema, whose categories keep their order.
        gap_variables: whether tables get the variables with which a model reproduces missing values.
        detailed_kinds: see `dataset_of`. It does not suit models that take only numbers.
        integers: whether arrays of integers become `real` variables or categorical `tokens`, or must be `counts`.
        imputation: the value of a missing cell of an array.
        noise: the standard deviation of the Gaussian noise that is added to real variables.
        numbered_classes: whether the user's code or a split may rely on labels being the positions of their classes.
        normal_texts: whether the texts of tables were `normalised`, so that those of further rows must be.
        task: whether the label holds classes or a numeric target; None until `with_task` has decided.
        task_is_assumed: whether nothing declares the task, and the values of the label would allow the other one.
        inferred_targets: the undeclared labels that become targets: all `likely` amounts, only the `clear` ones, which
            have fractions or at least 100 values, or `none`.
        repairs: whether a user's data is `repaired`, numeric classes are sorted by value, and the split `dirichlet`
            keeps rows without a label. It is false only for a stored run that was played without this.
    """

    separate: bool = False
    joins_plain_tables: bool = False
    optional_label: bool = False
    private: bool = False
    standardises: bool = True
    robust_kinds: bool = False
    blind: bool = False
    at_players: bool = False
    declared_sets: bool = False
    has_schema: bool = False
    gap_variables: bool = False
    detailed_kinds: bool = True
    integers: Literal["real", "tokens", "counts"] = "counts"
    imputation: Literal["median", "row mean"] = "median"
    noise: float = 0.0
    numbered_classes: bool = False
    normal_texts: bool = True
    task: Task | None = None
    task_is_assumed: bool = False
    inferred_targets: InferredTargets = "likely"
    repairs: bool = True

    @property
    def compares_sources(self) -> bool:
        """Whether the content of one file may decide how another is read.

        Under a privacy budget, one row must not change other rows. A player that reads only its own file must get the
        same rows as in the driver.
        """
        return not self.private and not self.at_players


@dataclass(frozen=True, kw_only=True)
class Partitioning:
    """How rows are divided among the players, and into training, held-out and test rows.

    Arguments:
        split, split_options: the kind of the split among players and its options; see `split_dataset`.
        test_share: the fraction of the rows that are test rows.
        holdout: the fraction of each player's rows that is held out. With `test`, each player holds out `test_share`
            of its rows, and these rows are also the test rows.
        stratified: whether test rows and held-out rows are drawn from each class in turn.
        common_tests: whether the players of all sources are tested on the test rows of all sources.
        group: the column or array whose equal values keep rows together, or `FOLDER`, `DOCUMENT` or
            `ALL_FEATURES`. With None, it is chosen among the row keys of each source.
        plain_split: whether `group` alone keeps rows together, and all test rows and held-out rows are scored.
        ordered_sites: whether the players 0, 1, … get their owners in order, and not by their numbers.
        sorts_owners: whether owners draw their held-out rows in sorted order, and not in that of their players.
        given: the fields that the user has set, although a source with owners or published parts may not use them.
    """

    split: str = "iid"
    split_options: Mapping[str, Any] = field(default_factory=dict)
    test_share: float = 0.0
    holdout: float | Literal["test"] = 0.2
    stratified: bool = True
    common_tests: bool = False
    group: str | None = None
    plain_split: bool = False
    ordered_sites: bool = False
    sorts_owners: bool = False
    given: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class PlayerData:
    """The limits on the rows of one player.

    Arguments:
        name: the name of the player.
        train_rows: the maximum number of its training rows.
        observed: the variables that its rows have; None for all.
        missing: the fraction of its rows from which each variable is removed.
        observed_key, missing_key: the experiment keys that set `observed` and `missing`, for error messages.
    """

    name: str
    train_rows: int | None = None
    observed: Sequence[str] | None = None
    missing: Mapping[str, float] = field(default_factory=dict)
    observed_key: str = "data.observed.default"
    missing_key: str = "data.missing.default"


@dataclass(frozen=True, kw_only=True)
class DataSpec:
    """Everything that determines the rows of the players, apart from the content of the files.

    Arguments:
        sources: the distinct sources. Each player has one.
        players: the players, in the order of the graph.
        seed: the seed of the split and of the noise.
        label: the name of the label that separate sources share.
        needs_label: whether some source must have the label.
        classes: the names of the classes, or their number, or None to find them in the rows.
        chosen: the categories that were chosen within a privacy budget; see `with_chosen`.
        encoder_kinds: the constructors of further built-in encoders, by kind.
    """

    sources: tuple[Source, ...]
    players: tuple[PlayerData, ...] = ()
    seed: int = 0
    label: str = "label"
    needs_label: bool = False
    classes: Sequence[str] | int | None = None
    chosen: Mapping[str, Sequence[str]] = field(default_factory=dict)
    preprocessing: Preprocessing = Preprocessing()
    partitioning: Partitioning = Partitioning()
    encoder_kinds: Mapping[str, Callable[..., Any]] = field(default_factory=dict, repr=False, compare=False)

    def finds_repeats(self, source: Source) -> bool:
        """Returns whether the rows of a source are searched for repeats. Built-in data sets keep their rows."""
        return not (source.is_public or self.partitioning.plain_split)

    def switches(self) -> dict[str, Any]:
        """Returns the fields of `preprocessing` and `partitioning` as plain values, as they are printed and stored."""
        return without(vars(self.preprocessing) | vars(self.partitioning), "split_options", "given")
