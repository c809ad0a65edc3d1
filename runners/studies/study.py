"""Study files: their keys, how they are read and written, and whether the claim that one quotes holds."""

import difflib
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any, Literal

import yaml
from pydantic import AfterValidator, BeforeValidator, Field, ValidationError, field_validator, model_validator

from ...topology import UnknownNameError
from ..experiments.built_in import built_in_names, built_in_text
from ..experiments.experiment import Experiment, Section
from ..experiments.loading import (
    dump_experiment,
    experiment_names,
    experiment_of,
    file_name,
    load_experiment,
    used_by,
    with_stored_split,
)
from ..experiments.old_keys import is_whole_of_format_1, renewed, renewed_column, renewed_settings, renewed_variants
from ..experiments.plain_yaml import YamlError, dump_yaml, read_yaml
from ..reports.numbers import number_text
from ..storage.credentials import without_credentials
from ..storage.directory import format_of, require_readable
from ..storage.file_names import require_file_name
from ..storage.paths import RunPath, run_path

_MOST_SEEDS = 10_000


class StudyError(ValueError):
    """An invalid study file or setting.

    Not `ExperimentError`: that is about a key or value of the experiment that is studied.
    """


class FigureSection(Section):
    """A figure of the table: columns `y` over column `x`, a colour for each value of `by`.

    `lines` joins the means over seeds and shows their 95 % confidence band, `dots` shows every trial, `scatter` shows
    them beside the diagonal of what is predicted, `curves` shows column `y` of `curves.parquet` over time, or over its
    column `x`. `map` shows settings as places, over `x` and the first of `y`, shaded by the second, and the line on
    which the third, a prediction, has the value `level`. `where` keeps the trials that have these values: column →
    value. `best` keeps of each setting the value of a varied key with the largest mean of a column: key → column.
    """

    kind: Literal["lines", "scatter", "dots", "curves", "map"] = "lines"
    x: str = ""
    y: list[str] = Field(min_length=1)
    by: str | None = None
    where: dict[str, Any] = Field(default_factory=dict)
    best: dict[str, str] = Field(default_factory=dict)
    x_scale: Literal["linear", "log"] = "linear"
    y_scale: Literal["linear", "log"] = "linear"
    title: str = ""
    level: float = 0.5

    @model_validator(mode="after")
    def _map_of_three(self) -> "FigureSection":
        if self.kind == "map" and len(self.y) != 3:
            raise ValueError(f"a map has {len(self.y)} columns y, expected a height, one measured and one predicted")
        return self


class Expectation(Section):
    """What the claim says of one setting: column `of` is above, below or near a number, or above that of another one.

    `where` is the setting, varied key → value. `more_than` and `less_than` name the other one, as far as it differs.
    """

    of: str
    where: dict[str, Any] = Field(default_factory=dict)
    above: float | None = None
    below: float | None = None
    near: float | None = None
    more_than: dict[str, Any] | None = None
    less_than: dict[str, Any] | None = None

    @model_validator(mode="after")
    def _one_comparison(self) -> "Expectation":
        given = (self.above, self.below, self.near, self.more_than, self.less_than)
        if sum(value is not None for value in given) != 1:
            raise ValueError("give one of `above`, `below`, `near`, `more_than` and `less_than`")
        return self

    @property
    def other(self) -> dict[str, Any] | None:
        """The setting that it is compared with; None for a number."""
        return self.more_than if self.less_than is None else self.less_than

    @property
    def rises(self) -> bool:
        """Whether more is expected, and not less."""
        return self.above is not None or self.more_than is not None

    @property
    def words(self) -> str:
        """What is expected, as text."""
        if self.other is not None:
            return f"{'more' if self.rises else 'less'} than with {_setting_text(self.other)}"
        if self.near is not None:
            return f"{self.near:g}"
        return f"above {self.above:g}" if self.above is not None else f"below {self.below:g}"


class ClaimSection(Section):
    """A claim and where it was published."""

    says: str
    source: str
    expected: list[Expectation] = Field(min_length=1)


def _options_by_name(value: Any) -> Any:
    """Converts a list of names, or of mappings from a name to its options, into one mapping."""
    if not isinstance(value, list):
        return value
    options: dict[str, Any] = {}
    for entry in value:
        options |= entry if isinstance(entry, dict) else {str(entry): {}}
    return options


def _figure_name(name: str) -> str:
    """The name of a figure, which is that of its files too."""
    require_file_name(f"{name}.svg")
    return name


class StudyFile(Section):
    """A whole study: a grid, or a sample, of settings of one experiment, each played with several seeds.

    `experiment` is a name, a file, or a whole experiment; `variants` are added to its own; `set` changes keys for all
    trials, and `vary` takes them through lists of values (`grid`: all combinations) or laws (`sample`: `trials` draws).
    `claim` is what was published about it.
    """

    name: str = Field("study", pattern=r"^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$")
    description: str = ""
    experiment: str | dict[str, Any]
    variants: dict[str, dict[str, dict[str, Any]]] = Field(default_factory=dict)
    settings: dict[str, Any] = Field(default_factory=dict, alias="set")
    vary: dict[str, list[Any] | dict[str, Any]] = Field(default_factory=dict)
    mode: Literal["grid", "sample"] = "grid"
    trials: int | None = Field(None, ge=1)
    seeds: int | list[int] = 3
    seed: int = Field(0, ge=0)
    paired: bool = False
    measure: Annotated[dict[str, dict[str, Any]], BeforeValidator(_options_by_name)] = Field(default_factory=dict)
    curves: bool = True
    figures: dict[Annotated[str, AfterValidator(_figure_name)], FigureSection] = Field(default_factory=dict)
    claim: ClaimSection | None = None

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
        """Runs at each point."""
        return self.seeds if isinstance(self.seeds, int) else len(self.seeds)

    @property
    def points(self) -> int:
        """Settings that are played, each with all seeds."""
        if self.mode == "sample":
            return self.trials or 0
        return math.prod(map(len, self.vary.values()))

    @property
    def planned(self) -> int:
        """Runs in all."""
        return self.points * self.replicates

    def base(self) -> dict[str, Any]:
        """The experiment that is varied, as a mapping, with the variants of the study.

        Raises:
            ValueError: see `load_experiment`; an experiment that is given whole cannot be played.
        """
        if isinstance(self.experiment, str):
            experiment = load_experiment(self.experiment, to_play=False)  # trials join no cluster, and have no trackers
        else:
            experiment = experiment_of(self.experiment, f"the experiment of study {self.name}")
        content: dict[str, Any] = yaml.safe_load(dump_experiment(experiment))
        content["variants"] = {**content["variants"], **self.variants}
        return content

    def whole(self) -> "StudyFile":
        """The same study with the experiment written out, which means the same wherever and whenever it is read."""
        return self.model_copy(update={"experiment": self.base(), "variants": {}})


# --- reading and writing ----------------------------------------------------------------------------------------------

_KEYS = [field.alias or name for name, field in StudyFile.model_fields.items()]

_OF_EXPERIMENTS = ("name", "description", "mode", "measure", "seed", "variants")
"""Keys that experiments have too, or a section of them: of the experiment, when they are set from outside."""

_MAPPINGS = ("measure", "variants")
"""Those of them that hold keys in a study alone."""


def study_names() -> dict[str, str]:
    """The built-in studies: name → description, sorted."""
    return built_in_names("studies")


def claim_names() -> dict[str, str]:
    """The built-in claims: name → what is claimed, sorted."""
    return {name: claim for name, claim in study_names().items() if "\nclaim:\n" in built_in_text("studies", name)}


def load_study(source: str | RunPath, settings: Sequence[str] = ()) -> StudyFile:
    """A built-in study by name, or one from a YAML file or the directory of a study, with settings applied.

    An experiment, built in or in a file, is as good as a study of it in which nothing varies but the seed.

    Arguments:
        source: a name of `study_names()` or `experiment_names()`, or the path or URL of a file, or of a directory that
            holds a `study.yaml`.
        settings: `key=value` each: of the study, where only a study has such a key (`seeds=5`, `vary.KEY=[…]`,
            `measure.NAME={}`), else of its experiment, as `nashgossip run --set` takes them.

    Raises:
        UnknownNameError: no built-in study has this name, and there is no such file.
        StorageError: nothing here can reach the storage of the URL.
        StudyError: the file cannot be read, or a key or value is wrong; the nearest key is suggested.
        NewerVersionError: it is of a study that a newer version played.
    """
    names, where = study_names(), run_path(source)
    source = str(source)
    if isinstance(where, Path) and source in names:
        return parse_study(built_in_text("studies", source), source, settings)
    if isinstance(where, Path) and source in experiment_names():
        return parse_study({"name": source, "experiment": source}, source, settings)
    if where.is_dir():
        where = where / "study.yaml"
        if not where.is_file():
            raise StudyError(f"{source} is a directory without study.yaml, expected that of a study, or a YAML file")
    if where.is_file():
        require_readable(where.parent, format_of(where.parent))
        try:
            text = where.read_text(encoding="utf-8")
        except (OSError, UnicodeDecodeError) as error:
            raise StudyError(f"{where} cannot be read as text: {error}") from None
        return parse_study(_file_content(text, where), str(where), settings)
    if where.suffix in (".yaml", ".yml"):
        raise StudyError(f"there is no file {source}; `nashgossip list` shows the built-in studies")
    raise UnknownNameError("study", source, [*names, *experiment_names()])


def parse_study(content: str | Mapping[str, Any], source: str = "the study", settings: Sequence[str] = ()) -> StudyFile:
    """Parses a study from YAML text or from a mapping.

    Arguments, Raises as `load_study`; `source` is where it comes from, for errors.
    """
    if isinstance(content, str):
        try:
            content = read_yaml(content)
        except YamlError as error:
            raise StudyError(f"{source} is not YAML: {error}") from None
    if not isinstance(content, Mapping):
        what = "nothing" if content is None else type(content).__name__
        raise StudyError(f"{source} holds {what}, expected keys such as experiment and vary")
    tree = dict(content)
    for setting in settings:
        _apply_setting(tree, setting)
    try:
        return StudyFile.model_validate(_renewed(tree))
    except ValidationError as error:
        raise StudyError(f"{source}: " + "; ".join(_explain(e) for e in error.errors()[:5])) from None


def dump_study(study: StudyFile) -> str:
    """The study with every default written out, as YAML without the credentials in its URLs."""
    return dump_yaml(without_credentials(study.model_dump(mode="json", by_alias=True)))


def _file_content(text: str, where: RunPath) -> str | dict[str, Any]:
    """The study in a file, or a study of the experiment in it; the text itself for `parse_study` to refuse."""
    stored = (where.parent / "about.json").is_file()
    try:
        content = read_yaml(text, stored=stored)
    except YamlError:
        return text
    if not isinstance(content, dict):
        return text
    name = content.get("name", file_name(where))
    if "experiment" not in content and "topology" in content:
        return {"name": name, "experiment": str(where)}
    if stored and isinstance(content.get("experiment"), dict):
        content["experiment"] = with_stored_split(content["experiment"])
    return {"name": name, **content}


def _apply_setting(tree: dict[str, Any], setting: str) -> None:
    """Applies one `key=value` to a study; a key that only experiments have goes under `set`."""
    key, equals, text = setting.partition("=")
    if not equals:
        raise StudyError(f"--set {setting!r} has no '='; expected key=value, such as seeds=5 or alpha.self_weight=0.1")
    try:
        value = read_yaml(text, key=f"set.{key.strip()}")
    except YamlError as error:
        raise StudyError(f"the value of --set {setting!r:.200} is not YAML: {error}") from None
    key = key.strip()
    first, _, rest = key.partition(".")
    if first not in _KEYS or (first in _OF_EXPERIMENTS and not (rest and first in _MAPPINGS)):
        first, rest = "set", key
    if rest:
        inner = _options_by_name(tree.get(first)) if first == "measure" else tree.get(first)
        tree[first] = {**(inner if isinstance(inner, dict) else {}), rest: value}
    else:
        tree[first] = value


def _renewed(tree: dict[str, Any]) -> dict[str, Any]:
    """A study whose settings, varied keys and columns have the names of today; see `experiments.files`."""
    study, experiment = dict(tree), tree.get("experiment")
    whole = isinstance(experiment, dict) and is_whole_of_format_1(experiment)
    if isinstance(experiment, dict):
        study["experiment"] = renewed(experiment)
    for key in ("set", "vary"):
        if key in tree:
            study[key] = renewed_settings(tree[key], warn=not whole)
    if "variants" in tree:
        study["variants"] = renewed_variants(tree["variants"], warn=not whole)
    fixed, vary = study.get("set") or {}, study.get("vary") or {}
    if isinstance(experiment, dict) and whole and "play.runner" not in vary:
        runner = fixed.get("play.runner") or fixed.get("runner") or experiment["play"].get("runner")
        study["experiment"] = used_by(study["experiment"], runner, network=True)
    if isinstance(vary, dict) and isinstance(figures := tree.get("figures"), dict):
        study["figures"] = {name: _renewed_figure(vary, figure) for name, figure in figures.items()}
    return study


def _renewed_figure(vary: Mapping[str, Any], figure: Any) -> Any:
    """A figure whose columns have today's names of the varied keys."""
    if not isinstance(figure, dict):
        return figure
    section = {key: renewed_column(value, vary) if key in ("x", "by") else value for key, value in figure.items()}
    if isinstance(where := figure.get("where"), dict):
        section["where"] = {renewed_column(key, vary): value for key, value in where.items()}
    return section


def _explain(error: Any) -> str:
    """An error of pydantic as a sentence; for an unknown key the nearest one is suggested."""
    key = ".".join(str(part) for part in error["loc"] if part != "[key]")
    if error["type"] == "extra_forbidden":
        last = str(error["loc"][-1])
        inside = error["loc"][0] == "figures" and len(error["loc"]) > 1
        near = difflib.get_close_matches(last, FigureSection.model_fields if inside else _KEYS, n=1, cutoff=0.4)
        if near:
            return f"unknown key {key!r}; did you mean {near[0]!r}?"
        hint = "keys of the experiment go under `set` and `vary`; " if last in Experiment.model_fields else ""
        return f"unknown key {key!r}; {hint}see docs/studies.md for the keys"
    if error["type"] == "missing":
        return f"{key} is missing"
    value = f" (came: {error['input']!r:.60})" if not isinstance(error["input"], dict) else ""
    return f"{key or 'the study'}: {error['msg'].removeprefix('Value error, ')}{value}"


# --- whether a claim holds --------------------------------------------------------------------------------------------

_SURE = 2.0
"""Standard errors by which a mean has to be on one side of what it is compared with."""

_SAME, _CLOSE = 3.0, 0.05
"""Standard errors, or share of a published number, within which a mean counts as that number."""

_Verdict = Literal["agrees", "does not agree", "undecided", "not measured"]


@dataclass(frozen=True)
class ClaimFinding:
    """One expectation beside what was measured.

    Arguments:
        setting: what was played.
        figure: the column that was looked at.
        expected: what the claim says of it.
        measured: mean over seeds; None if no trial has a value for it.
        error: its standard error; None of a single seed.
        verdict: `agrees`, `does not agree`, `undecided` where the seeds do not tell, or `not measured`.
    """

    setting: str
    figure: str
    expected: str
    measured: float | None
    error: float | None
    verdict: _Verdict


def check_claim(claim: ClaimSection, points: list[dict[str, Any]]) -> list[ClaimFinding]:
    """Compares the points of a study with a claim.

    A mean counts as above or below if it is so by two standard errors, and as near a number within three of them, or
    within 5 %. Of a single seed the mean decides.

    Arguments:
        points: rows of `Study.points`.
    """
    findings = []
    for expected in claim.expected:
        mean, error = _mean(points, expected.where, expected.of)
        if expected.other is not None:
            other, other_error = _mean(points, expected.where | expected.other, expected.of)
        else:
            other, other_error = next(v for v in (expected.near, expected.above, expected.below) if v is not None), None
        spread = math.hypot(error or 0.0, other_error or 0.0)
        verdict: _Verdict = "undecided"
        if mean is None or other is None:
            verdict = "not measured"
        elif expected.near is not None:
            verdict = "agrees" if abs(mean - other) <= max(_SAME * spread, _CLOSE * abs(other)) else "does not agree"
        elif abs(mean - other) > _SURE * spread:
            verdict = "agrees" if (mean > other) == expected.rises else "does not agree"
        setting = _setting_text(expected.where) or "every setting"
        findings.append(ClaimFinding(setting, expected.of, expected.words, mean, error, verdict))
    return findings


def finding_cells(finding: ClaimFinding) -> tuple[str, str, str, str, str]:
    """A finding as the cells of a table: setting, figure, what is claimed, what was measured, verdict."""
    error = "" if finding.error is None else f" ± {finding.error:.1g}"
    measured = number_text(finding.measured, ".3g") + error
    return finding.setting, finding.figure.replace("_", " "), finding.expected, measured, finding.verdict


def _mean(points: list[dict[str, Any]], where: Mapping[str, Any], column: str) -> tuple[float | None, float | None]:
    """The mean of a column over the points with these settings, and its standard error."""
    points = [p for p in points if p.get(column) is not None and all(p.get(key) == where[key] for key in where)]
    if not points:
        return None, None
    errors: list[Any] = [p.get(f"{column}_error") for p in points]
    error = None if None in errors else math.sqrt(sum(e**2 for e in errors)) / len(points)
    return sum(p[column] for p in points) / len(points), error


def _setting_text(where: Mapping[str, Any]) -> str:
    return ", ".join(f"{key.rpartition('.')[2]}={value}" for key, value in where.items())
