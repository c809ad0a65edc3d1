"""Derives from an experiment's settings which metrics it cannot measure, and why.

Only certain obstacles are reported. What depends on the data or on the user's code shows in the first trial.
Each function `_no_…` returns the reason why something is lacking, or an empty string.
"""

from collections.abc import Callable
from dataclasses import dataclass

from ....agents.models.describing.description import Description, describe
from ....games.exchange.settings import merges_parameters
from ....games.families.registry import FAMILIES
from ....games.personal import ENSEMBLE, NETWORKS, SAME
from ...experiments.derived.curves import leaves_curve_open
from ...experiments.derived.predictor import may_add_classifier
from ...experiments.experiment import Experiment, ExperimentError, left_out
from ...experiments.sections.model.entries import generators_of, personal_models_of
from ...experiments.sections.model.kinds import BLACK_BOXES, find_kind


@dataclass(frozen=True)
class Obstacles:
    """The reasons, each with its remedy, why metrics have no values.

    Arguments:
        table: the reasons by column of the table of trials.
        curves: the reasons by column of the curves.
        until_end: the reasons why a curve has no value before the end of a run.
        measures_midway: whether the run has measurements between its start and its end.
    """

    table: dict[str, str]
    curves: dict[str, str]
    until_end: dict[str, str]
    measures_midway: bool


def obstacles_of(experiment: Experiment) -> Obstacles:
    """Returns the metrics that an experiment cannot measure."""
    return Obstacles(
        table=_of_table(experiment),
        curves=_of_curves(experiment),
        until_end=_until_end(experiment),
        measures_midway=not _no_midway_measurement(experiment),
    )


def _of_table(experiment: Experiment) -> dict[str, str]:
    return _by_column(
        (
            "accuracy_mean accuracy_max accuracy_min mean_accuracy auc_mean auc_max auc_min mean_auc",
            _no_final_accuracy(experiment),
        ),
        ("gain_mean gain_worst mean_gain", _no_density(experiment) or _no_gain(experiment)),
        ("gain_accuracy gain_auc", _no_classifier(experiment) or _no_gain(experiment)),
        ("r2_mean r2_max r2_min rmse_mean rmse_max rmse_min", _no_final_score(experiment)),
        ("gain_r2 gain_rmse", _no_gain(experiment)),
        ("held_out mean_held_out", _no_holdout(experiment)),
        ("bits_per_byte bits_together mean_bits_per_byte mean_log_density", _no_test_rows(experiment)),
        ("nash_gap_max nash_gap_mean", _no_regret(experiment)),
        ("total_variation_mean total_variation_max", _no_generated_rows(experiment)),
    )


def _of_curves(experiment: Experiment) -> dict[str, str]:
    return _by_column(
        ("accuracy", _both(_no_classifier(experiment), _no_test_rows(experiment))),
        (_regression_curves(experiment), _no_test_rows(experiment)),
        ("bits_per_byte bits_together", _no_test_rows(experiment)),
        ("held_out", _no_holdout(experiment)),
        ("nash_gap", _no_regret(experiment)),
        ("total_variation", _no_generated_rows(experiment)),
    )


def _until_end(experiment: Experiment) -> dict[str, str]:
    if experiment.play.moves <= 1:
        return {}
    return _by_column(
        ("accuracy", _no_midway_accuracy(experiment)),
        (_regression_curves(experiment), _no_midway_personal_score(experiment)),
        (" ".join(["held_out", *experiment.play.metrics]), _no_midway_measurement(experiment)),
    )


def _no_final_accuracy(experiment: Experiment) -> str:
    # Without test rows, the final accuracy comes from the comparison with training alone on the held-out rows.
    scores_expensive_generators = not personal_models_of(experiment) and _all_lack(
        lambda one: one.learns_in_one_move, _scored_kinds(experiment)
    )
    if _no_holdout(experiment) or _no_baseline(experiment) or scores_expensive_generators:
        return _both(_no_classifier(experiment), _no_test_rows(experiment))
    return _no_classifier(experiment)


def _no_final_score(experiment: Experiment) -> str:
    if _no_holdout(experiment) or _no_baseline(experiment):
        return _no_test_rows(experiment)
    return ""


def _regression_curves(experiment: Experiment) -> str:
    """Returns the curves of a numeric target, except for those whose names the user's metrics have."""
    return " ".join(name for name in ("r2", "rmse") if name not in experiment.play.metrics)


def _no_gain(experiment: Experiment) -> str:
    if experiment.data.tested:
        return _no_baseline(experiment)
    return _no_baseline(experiment) or _no_holdout(experiment)


def _no_test_rows(experiment: Experiment) -> str:
    data = experiment.data
    if data.tested:
        return ""
    key = "data.test" if data.split.kind == "indices" else "data.test_share=0.2, or data.test"
    if data.source == "synthetic":
        return f"there are no test rows; choose a data set as data.source, and set {key}"
    return f"there are no test rows; set {key}"


def _no_holdout(experiment: Experiment) -> str:
    data = experiment.data
    holds_out = data.holdout or data.train_rows or data.options.get("flamby_split") or data.players
    if holds_out or data.source == "synthetic":
        return ""
    return "no rows are held out; set data.holdout=0.2"


def _no_generated_rows(experiment: Experiment) -> str:
    if experiment.play.measure:
        return ""
    return "no rows are generated for evaluation; set play.measure=1000"


def _no_classifier(experiment: Experiment) -> str:
    scored = _scored_kinds(experiment)
    if _all_lack(lambda one: one.classifies, scored):
        return f"the model {min(scored)} does not classify; set model.personal.kind, for example to mlp"
    labelled = f"class-conditional-{experiment.model.family}"
    if scored == {"family"} and labelled in FAMILIES:
        return f"the family {experiment.model.family} does not classify; set model.family={labelled}"
    return ""


def _no_density(experiment: Experiment) -> str:
    scored = _scored_kinds(experiment)
    if scored <= set(NETWORKS):
        return "a classifier has no log-likelihood; use accuracy_mean, or r2_mean for a regressor"
    generators = scored - {ENSEMBLE}  # The log-likelihood beside this predictor is that of the generator.
    if generators and _all_lack(lambda one: one.has_density, generators):
        return f"the model {min(generators)} has no log-likelihood; use gain_accuracy, or gain_r2 for a numeric target"
    return ""


def _no_baseline(experiment: Experiment) -> str:
    if experiment.data.pool or experiment.data.distil:
        return "with data.pool or data.distil, no player trains alone; compare the accuracy instead"
    too_expensive = experiment.play.baseline == "auto" and _scores_expensive_models(experiment)
    if experiment.play.baseline is False or too_expensive:
        return "the models are not also trained alone; set play.baseline=true"
    return ""


def _no_regret(experiment: Experiment) -> str:
    generators = _generator_kinds(experiment)
    if _all_lack(lambda one: one.is_family, generators):
        return f"the regret of the model {min(generators)} is unknown; use the distance to the equilibrium instead"
    return ""


def _no_midway_measurement(experiment: Experiment) -> str:
    if experiment.play.measurements > 2 or leaves_curve_open(experiment):
        return ""
    return "play.measurements is 2; raise it"


def _no_midway_accuracy(experiment: Experiment) -> str:
    kinds = {one["kind"] for one in personal_models_of(experiment)}
    scores_generators = not kinds or (kinds == {ENSEMBLE} and experiment.play.exchange == "data")
    if scores_generators and not _all_lack(lambda one: one.classifies, _generator_kinds(experiment)):
        return ""
    return _no_midway_personal_score(experiment)


def _no_midway_personal_score(experiment: Experiment) -> str:
    personal = personal_models_of(experiment) or [dict(experiment.model.personal)]  # The kind may be derived later.
    has_curve = any(one["curve"] or one["training"] == "continual" for one in personal)
    if leaves_curve_open(experiment) and "model.personal.curve" in left_out(experiment):
        has_curve = True
    trained_last = not merges_parameters(experiment.play.exchange) and not has_curve
    if not trained_last:
        return _no_midway_measurement(experiment)
    reason = "personal models are trained last; set model.personal.curve=true"
    if _no_midway_measurement(experiment):
        return f"{reason} and raise play.measurements"
    return reason


def _generator_kinds(experiment: Experiment) -> set[str]:
    return {kind for kind, _ in generators_of(experiment)}


def _scored_kinds(experiment: Experiment) -> set[str]:
    """Returns the kinds of the personal models, or those of the generators if there are no personal models."""
    kinds = {one["kind"] for one in personal_models_of(experiment)}
    if not kinds and may_add_classifier(experiment) and _may_model_label(experiment):
        kinds = {ENSEMBLE, SAME}
    if not kinds or SAME in kinds:
        return (kinds - {SAME}) | _generator_kinds(experiment)
    return kinds


def _may_model_label(experiment: Experiment) -> bool:
    """Returns whether a generator that does not classify may have the label, and so gets a derived predictor."""
    if experiment.model.family is not None:
        return False
    if any(options.keys() & {"label", "variables"} for _, options in generators_of(experiment)):
        return True
    return not _all_lack(lambda one: one.tags.label and not one.classifies, _generator_kinds(experiment))


def _scores_expensive_models(experiment: Experiment) -> bool:
    kinds = _scored_kinds(experiment).difference(NETWORKS)
    if experiment.data.tested:  # The driver then rebuilds a model and its baseline.
        return _all_lack(lambda one: one.learns_in_one_move, kinds)
    return _all_lack(lambda one: one.tags.refits or one.is_family, kinds)


def _all_lack(ability: Callable[[Description], bool], names: set[str]) -> bool:
    """Returns whether all of these kinds are built-in models that are known to lack an ability."""
    if not names.issubset(BLACK_BOXES):
        return False
    try:
        return not any(ability(describe(find_kind(name).model)) for name in names)
    except ExperimentError:  # A package is not installed, which `missing_extras` reports.
        return False


def _both(one: str, other: str) -> str:
    return f"{one}. Also, {other}" if one and other else one or other


def _by_column(*reasons: tuple[str, str]) -> dict[str, str]:
    return {column: reason for columns, reason in reasons if reason for column in columns.split()}
