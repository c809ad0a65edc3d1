"""The schema of a study file, and the experiment that it defines."""

import itertools
import math
from collections.abc import Container, Mapping
from typing import Annotated, Any, Literal, get_args

from pydantic import AfterValidator, BeforeValidator, Field, field_validator, model_validator

from ....topology._support.notes import has_kind
from ....topology._support.values.mappings import without
from ...engines.clocks import Axis
from ...experiments.default_models import DEFAULTS, exchanges_models
from ...experiments.experiment import Experiment, ExperimentError, inputs_of, needs_simulation
from ...experiments.files.inputs import objects_in, with_objects_named
from ...experiments.files.loading import experiment_of, load_experiment, open_content
from ...experiments.files.overrides import Override
from ...experiments.left_out import DEFAULT_KIND
from ...experiments.sections.section import Section
from ...storage.cache_references import with_cache_references
from ...storage.file_names import require_file_name
from ..columns.metric_references import metric_entries, stored_entries
from ..ranking.budgets import budgets_of
from ..ranking.objective import Objective
from ..rows import selects, value_name
from .experiment_settings import Setting, experiment_settings, first_graph
from .graph_choices import GRAPHS, graph_choices

MOST_TRIALS = 100_000

_MOST_SEEDS = 10_000


class StudyError(ValueError):
    """An invalid study file or setting.

    An invalid key or value of the underlying experiment raises `ExperimentError` instead.
    """


class FigureSection(Section):
    """A figure of the columns `y` against the column `x`, with a colour for each value of `by`.

    `kind` selects the type of figure. `lines` joins the means over seeds and shows 95 % intervals, which come from
    within-seed differences if the seeds are paired. `dots` shows the individual trials and their means. `scatter` plots
    each trial's measured `y` against the prediction `x`, together with the diagonal.

    `curves` plots the column `y` of `curves.parquet` against `x`, which by default is a clock that all trials share. If
    `y` also names `predicted_error_rms`, the predicted band is added.

    `map` needs three columns in `y`. Each setting is a dot whose position is given by `x` and the first column, and
    whose colour is given by the second column. The third column is a prediction, and a contour line shows where it
    equals `level`.

    `where` maps columns to the value, or to a list of the values, that a trial must have to be shown. `best` maps a
    varied key to a column. For each combination of the other varied keys, `best` keeps only one value of this key: the
    value with the largest mean in the column. `labels` maps columns to the texts that replace their default names on
    axes and in legends. By default, an axis of bytes is logarithmic, and any other axis is linear.
    """

    kind: Literal["lines", "scatter", "dots", "curves", "map"] = "lines"
    x: str = ""
    y: Annotated[list[str], BeforeValidator(lambda y: [y] if isinstance(y, str) else y)] = Field(min_length=1)
    by: str | None = None
    where: dict[str, Any] = Field(default_factory=dict)
    best: dict[str, str] = Field(default_factory=dict)
    x_scale: Literal["linear", "log"] | None = None
    y_scale: Literal["linear", "log"] | None = None
    title: str = ""
    labels: dict[str, str] = Field(default_factory=dict)
    level: float = 0.5

    @property
    def _log_x(self) -> bool:
        return self.x_scale == "log"

    @property
    def _log_y(self) -> bool:
        return self.y_scale == "log"

    @model_validator(mode="after")
    def _map_of_three(self) -> FigureSection:
        if self.kind == "map" and len(self.y) != 3:
            raise ValueError(f"a map has {len(self.y)} columns y, expected a height, one measured and one predicted")
        return self

    @model_validator(mode="after")
    def _labels_of_shown_columns(self) -> FigureSection:
        clocks = get_args(Axis) if self.kind == "curves" else ()
        shown = dict.fromkeys(name for name in (self.x, *self.y, self.by, *clocks) if name)
        if unknown := [name for name in self.labels if name not in shown]:
            raise ValueError(f"labels has {unknown[0]!r}, expected a column of the figure: {', '.join(shown)}")
        return self


class Expectation(Section):
    """One expectation of a claim, which compares the column `of` with a number or with another setting.

    `where` selects the setting by the values of its varied keys. `above`, `below` and `near` compare the column with a
    number. `more_than` and `less_than` compare it with the same column in a second setting. They list only the keys and
    values in which the second setting differs from the first. `within` replaces the default tolerance of `near` by an
    absolute one, for results that are exact.
    """

    of: str
    where: dict[str, Any] = Field(default_factory=dict)
    above: float | None = None
    below: float | None = None
    near: float | None = None
    within: float | None = Field(None, gt=0)
    more_than: dict[str, Any] | None = None
    less_than: dict[str, Any] | None = None

    @model_validator(mode="after")
    def _one_comparison(self) -> Expectation:
        given = (self.above, self.below, self.near, self.more_than, self.less_than)
        if sum(value is not None for value in given) != 1:
            raise ValueError("give one of `above`, `below`, `near`, `more_than` and `less_than`")
        if self.within is not None and self.near is None:
            raise ValueError("`within` is the tolerance of `near`; give both, or leave it out")
        return self

    @property
    def other(self) -> dict[str, Any] | None:
        """The setting to compare with, or None if the comparison is with a number."""
        return self.more_than if self.less_than is None else self.less_than

    @property
    def rises(self) -> bool:
        """Whether the value is expected to be higher than a given number, or higher than in another setting."""
        return self.above is not None or self.more_than is not None

    @property
    def setting(self) -> str:
        """The setting that `where` selects, in words."""
        return _setting_text(self.where)

    @property
    def words(self) -> str:
        """The expectation in words, such as `above 0.5`."""
        if self.other is not None:
            return f"{'more' if self.rises else 'less'} than with {_setting_text(self.other)}"
        if self.near is not None:
            return f"{self.near:g}" if self.within is None else f"{self.near:g} ± {self.within:g}"
        return f"above {self.above:g}" if self.above is not None else f"below {self.below:g}"


class ClaimSection(Section):
    """A published claim: its text, its source, and the expectations by which it is tested."""

    says: str
    source: str
    expected: list[Expectation] = Field(min_length=1)


class TuneSection(Section):
    """The choice of each method's settings on validation rows.

    `for` lists varied keys, and a separate choice is made for each combination of their values. `candidates` maps each
    value of the first of these keys to a list of settings. `set` holds the settings that replace the test rows by
    validation rows. Each candidate is played with all `seeds`. `reuse` names values that are not tuned: with
    `{regime: {ring: base}}`, the regime `ring` gets the choices of `base`.
    """

    keys: Annotated[list[str], BeforeValidator(lambda keys: [keys] if isinstance(keys, str) else keys)] = Field(
        alias="for", min_length=1
    )
    settings: dict[str, Any] = Field(alias="set")
    seeds: list[Annotated[int, Field(ge=0)]] = Field([0], min_length=1, max_length=_MOST_SEEDS)
    candidates: dict[str, Annotated[list[dict[str, Any]], Field(min_length=1)]] = Field(min_length=1)
    reuse: dict[str, dict[str, Any]] = Field(default_factory=dict)

    def group_of(self, values: Mapping[str, Any]) -> dict[str, Any]:
        """Returns the values of the keys in `for` at which the choice for a point is made."""
        return {key: self.tuned_value(key, values[key]) for key in self.keys}

    def tuned_value(self, key: str, value: Any) -> Any:
        """Returns the value whose choices a value of a varied key uses, by default the value itself."""
        return self.reuse.get(key, {}).get(value_name(value), value)

    @model_validator(mode="after")
    def _reuse_of_tuned_values(self) -> TuneSection:
        for key, sources in self.reuse.items():
            if key not in self.keys:
                raise ValueError(f"reuse has {key!r}, expected a key of `for`; other keys always share their choices")
            for source in map(value_name, sources.values()):
                if source in sources:
                    raise ValueError(f"reuse takes choices from {key}={source}, expected a value that is tuned itself")
        return self

    @model_validator(mode="after")
    def _equal_terms(self) -> TuneSection:
        if len({len(options) for options in self.candidates.values()}) > 1:
            counts = ", ".join(f"{name} has {len(options)}" for name, options in self.candidates.items())
            raise ValueError(f"of the candidates, {counts}; expected the same number for every method")
        if len(set(self.seeds)) < len(self.seeds) or len(set(self.keys)) < len(self.keys):
            raise ValueError("`seeds` or `for` repeats an entry, expected different ones")
        return self


def _budget(section: dict[str, Any]) -> dict[str, Any]:
    budgets_of(section)
    return section


def stored_measures(value: Any) -> Any:
    """Converts any accepted form of a study's key `measure` to the form in which it is stored."""
    return value if value is None else stored_entries(metric_entries(value))


def _objective(text: str) -> str:
    return str(Objective.parse(text))


def _figure_name(name: str) -> str:
    """Checks that the name of a figure is usable as a file name."""
    require_file_name(f"{name}.svg")
    return name


class StudyFile(Section):
    """The definition of a study: a grid or a random sample of experiment settings, each played with several seeds.

    `experiment` is a name, a file or a complete experiment. `variants` are added to the variants of that experiment.
    `set` changes keys for all trials. `vary` maps each varied key to a list of values or to a distribution. The mode
    `grid` plays all combinations of the listed values. The mode `sample` draws `trials` settings at random. `measure`
    adds metrics, and `objective` (`max:COLUMN` or `min:COLUMN`) ranks the settings. `claim` is a published result to
    check. `budget` compares the trials at equal bytes or simulated seconds, and `tune` chooses settings on validation
    rows. `seed_streams` is written when points of a changed study keep their seeds; see `seed_stream`.

    `target_pooled` is the distance to the pooled data by which the settings are timed.

    `exclude` lists the combinations that a grid leaves out. Each entry maps varied keys to a value or a list of values.
    """

    name: str = Field("study", pattern=r"^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$")
    description: str = ""
    experiment: str | dict[str, Any]
    variants: dict[str, dict[str, dict[str, Any]]] = Field(default_factory=dict)
    settings: dict[str, Any] = Field(default_factory=dict, alias="set")
    vary: dict[str, list[Any] | dict[str, Any]] = Field(default_factory=dict)
    exclude: list[dict[str, Any]] = Field(default_factory=list)
    mode: Literal["grid", "sample"] = "grid"
    trials: int | None = Field(None, ge=1)
    seeds: int | list[int] = 3
    seed: int = Field(0, ge=0)
    paired: bool = False
    seed_streams: list[Annotated[int, Field(ge=0)]] | None = None
    measure: Annotated[dict[str, dict[str, Any]], BeforeValidator(stored_measures)] = Field(default_factory=dict)
    objective: Annotated[str, AfterValidator(_objective)] | None = None
    target_pooled: float | None = Field(None, gt=0, allow_inf_nan=False)
    curves: bool = True
    figures: dict[Annotated[str, AfterValidator(_figure_name)], FigureSection] = Field(default_factory=dict)
    claim: ClaimSection | None = None
    budget: Annotated[dict[str, Any], AfterValidator(_budget)] | None = None
    tune: TuneSection | None = None

    @model_validator(mode="after")
    def _curves_for_budget(self) -> StudyFile:
        if not self.curves and (self.budget or self.target_pooled):
            key = "a budget" if self.budget else "target_pooled"
            raise ValueError(f"{key} is read from the curves, but curves is false; leave one of them out")
        return self

    @model_validator(mode="after")
    def _exclusions_from_grid(self) -> StudyFile:
        if not self.exclude:
            return self
        if self.mode != "grid":
            raise ValueError("exclude needs mode: grid, because it leaves out combinations of listed values")
        if math.prod(map(len, self.vary.values())) > MOST_TRIALS:
            raise ValueError(f"exclude needs a grid of at most {MOST_TRIALS} combinations; use fewer values")
        if not self.points:
            raise ValueError("exclude leaves out every combination of the varied values, expected at least one to play")
        return self

    @field_validator("seeds")
    @classmethod
    def _valid_seeds(cls, value: int | list[int]) -> int | list[int]:
        if isinstance(value, int):
            fits = 1 <= value <= _MOST_SEEDS
        else:
            fits = 0 < len(set(value)) == len(value) <= _MOST_SEEDS and min(value) >= 0
        if not fits:
            raise ValueError(f"expected a number of seeds from 1 to {_MOST_SEEDS}, or a list of different seeds")
        return value

    @property
    def replicates(self) -> int:
        """The number of trials per setting. This number equals the number of seeds."""
        return self.seeds if isinstance(self.seeds, int) else len(self.seeds)

    @property
    def points(self) -> int:
        """The number of settings, each of which is played with all seeds."""
        if self.mode == "sample":
            return self.trials or 0
        if self.exclude:
            return len(self.grid())
        return math.prod(map(len, self.vary.values()))

    @property
    def planned(self) -> int:
        """The total number of trials."""
        return self.points * self.replicates

    @property
    def shares_seeds(self) -> bool:
        """Whether all points have the same seeds."""
        return self.paired or not isinstance(self.seeds, int)

    def grid(self) -> list[dict[str, Any]]:
        """Returns the combinations of the varied values that are not excluded. The last key varies fastest."""
        points = (dict(zip(self.vary, values, strict=True)) for values in itertools.product(*self.vary.values()))
        return [point for point in points if not any(selects(excluded, point) for excluded in self.exclude)]

    def seed_stream(self, point: int) -> int:
        """Returns the number from which the seeds of an unpaired point derive, by default the point's position."""
        return point if self.seed_streams is None else self.seed_streams[point]

    def base(self) -> dict[str, Any]:
        """Returns the experiment as a mapping, including the variants of the study.

        All keys are written out, except those that are left for each trial to derive.

        Raises:
            ValueError: the experiment cannot be loaded or is invalid; see `load_experiment`.
        """
        content = self._written_out()
        variants = {**content["variants"], **self.variants}
        if self._leaves_simulator_open(variants):  # All trials share it, also those without a network.
            content = self._written_out("play.runner=virtual")
        content["variants"] = variants
        has_default_of_tables = content["model"].get(DEFAULT_KIND) == DEFAULTS["table"].name
        if has_default_of_tables and any(exchanges_models(one.nested) for one in self._settings(variants)):
            # That default has no parameters to exchange, so each trial gets the default of its own exchange.
            content["model"] = without(content["model"], DEFAULT_KIND)
        return content

    def _leaves_simulator_open(self, variants: Mapping[str, Any]) -> bool:
        """Returns whether some trials need a simulation, and neither the study nor its experiment names an engine."""
        settings = [one.nested for one in self._settings(variants)]
        plays = [one["play"] for one in settings if isinstance(one.get("play"), dict)]
        if any("runner" in play for play in plays) or not any(map(needs_simulation, settings)):
            return False
        return "runner" not in self._loaded().play.model_fields_set

    def _settings(self, variants: Mapping[str, Any]) -> list[Setting]:
        sections = self.model_dump(by_alias=True, include={"settings", "vary", "tune"})
        return experiment_settings(sections | {"variants": variants}, variants)

    def _written_out(self, *settings: Override) -> dict[str, Any]:
        experiment = self._loaded(*settings)
        content = with_cache_references(open_content(experiment))
        objects = inputs_of(experiment).objects | objects_in(experiment.variants)
        return dict(with_objects_named(content, objects))

    def _loaded(self, *settings: Override) -> Experiment:
        """Loads the experiment. As in `nashgossip run`, it may leave its graph to the settings."""
        try:
            return self._loaded_with(*settings)
        except ExperimentError as error:
            lacks_graph = has_kind(error.invalid_keys.get("topology"), "missing key")
            if not lacks_graph or (graph := first_graph(self._settings(self.variants))) is None:
                raise
        return self._loaded_with(("topology", graph), *settings)

    def _loaded_with(self, *settings: Override) -> Experiment:
        if isinstance(self.experiment, str):  # trials join no cluster, and have no trackers
            return load_experiment(self.experiment, list(settings), to_play=False)
        return experiment_of(self.experiment, f"the experiment of study {self.name}", settings)

    def whole(self) -> StudyFile:
        """Returns a copy of the study that contains its complete experiment, instead of a name or a file path."""
        base = self.base()
        study = self.with_named_graphs(base["variants"])
        base["variants"] |= study.variants
        return study.model_copy(update={"experiment": base, "variants": {}})

    def with_named_graphs(self, variants: Container[str]) -> StudyFile:
        """Turns `vary.topology` into a variant if it lists a generator or a file by name; see `graph_choices`.

        `variants` are the names of the existing variants, which take precedence.
        """
        graphs = self.vary.get(GRAPHS)
        if GRAPHS in variants or not isinstance(graphs, list) or not any(isinstance(one, str) for one in graphs):
            return self
        choices = graph_choices(graphs)
        changes = {"vary": self.vary | {GRAPHS: list(choices)}, "variants": {GRAPHS: choices, **self.variants}}
        return self.model_copy(update=changes)


def _setting_text(where: Mapping[str, Any]) -> str:
    return ", ".join(f"{key.rpartition('.')[2]}={value}" for key, value in where.items())
