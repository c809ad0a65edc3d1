"""Derives from an experiment's settings which metrics it cannot measure, and why.

Only certain obstacles are reported. What depends on the data or on the user's code shows in the first trial.
"""

from collections.abc import Callable
from dataclasses import dataclass

from ....agents import ExponentialFamilyModel, HasClasses
from ....games.families.registry import FAMILIES
from ....games.personal import NETWORKS, SAME
from ...experiments.experiment import Experiment, ExperimentError
from ...experiments.sections.model.kinds import BLACK_BOXES, ModelKind, find_kind
from ..training_time import plays_game
from .models import generators_of, personal_models_of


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


def obstacles_of(plan: Experiment) -> Obstacles:
    """Returns the metrics that an experiment cannot measure."""
    data, play, personal = plan.data, plan.play, personal_models_of(plan)
    generators = {kind for kind, _ in generators_of(plan)}
    scored = {kind for one in personal for kind in (generators if one["kind"] == SAME else [one["kind"]])} or generators
    key = "data.test" if data.split.kind == "indices" else "data.test_share=0.2, or data.test"
    key = "data.test_share=0.2" if data.source in ("table", "text") else key
    remedy = "choose a data set as data.source, and set" if data.source == "synthetic" else "set"
    no_tests = "" if data.tested else f"there are no test rows; {remedy} {key}"
    holds_out = data.holdout or data.train_rows or data.options.get("flamby_split") or data.players
    no_holdout = "" if holds_out or data.source == "synthetic" else "no rows are held out; set data.holdout=0.2"

    expensive = _all_lack(_is_cheap, scored.difference(NETWORKS))
    no_classifier = no_baseline = no_theory = ""
    if _all_lack(_classifies, scored):
        no_classifier = f"the model {min(scored)} does not classify; set model.personal.kind, for example to mlp"
    elif scored == {"family"} and (labelled := f"class-conditional-{plan.model.family}") in FAMILIES:
        no_classifier = f"the family {plan.model.family} does not classify; set model.family={labelled}"
    if data.pool or data.distil:
        no_baseline = "with data.pool or data.distil, no player trains alone; compare the accuracy instead"
    elif play.baseline is False or (play.baseline == "auto" and expensive):
        no_baseline = "the models are not also trained alone; set play.baseline=true"
    if _all_lack(_is_family, generators):
        no_theory = f"the equilibrium of the model {min(generators)} is unknown; use the accuracy or held_out instead"
    # Without test rows, the final accuracy comes from the comparison with training alone on the held-out rows.
    no_pool = no_holdout or no_baseline or (not personal and expensive)
    no_density = "a classifier has no log-likelihood; use accuracy_mean" if scored <= set(NETWORKS) else ""
    no_rows = "" if play.measure else "no rows are generated for evaluation; set play.measure=1000"

    few = "" if play.measurements > 2 else "play.measurements is 2; raise it"
    late = few if personal else ""
    if personal and plays_game(plan) and not any(one["curve"] for one in personal):
        late = (
            f"personal models are trained last; set model.personal.curve=true{few and ' and raise play.measurements'}"
        )
    return Obstacles(
        table=_by_column(
            (
                "accuracy_mean accuracy_max accuracy_min mean_accuracy auc_mean auc_max mean_auc",
                _both(no_classifier, no_tests if no_pool else ""),
            ),
            ("gain_mean gain_worst mean_gain", no_density or no_baseline or (no_tests and no_holdout)),
            ("gain_accuracy gain_auc", no_classifier or no_baseline or (no_tests and no_holdout)),
            ("held_out mean_held_out", no_holdout),
            ("bits_per_byte bits_together mean_bits_per_byte mean_log_density", no_tests),
            ("equilibrium_error_rms equilibrium_error_max nash_gap_max nash_gap_mean", no_theory),
            ("total_variation_mean total_variation_max", no_rows),
        ),
        curves=_by_column(
            ("accuracy", _both(no_classifier, no_tests)),
            ("bits_per_byte bits_together", no_tests),
            ("held_out", no_holdout),
            ("error_rms nash_gap", no_theory),
            ("total_variation", no_rows),
        ),
        until_end=_by_column(("accuracy", late), (" ".join(["held_out", *play.metrics]), few))
        if play.moves > 1
        else {},
        measures_midway=not few,
    )


def _all_lack(ability: Callable[[ModelKind], bool], names: set[str]) -> bool:
    """Returns whether all of these kinds are built-in models that are known to lack an ability."""
    if not names.issubset(BLACK_BOXES):
        return False
    try:
        return not any(ability(find_kind(name)) for name in names)
    except ExperimentError:  # A package is not installed, which `missing_extras` reports.
        return False


def _classifies(kind: ModelKind) -> bool:
    return issubclass(kind.model, HasClasses)


def _is_cheap(kind: ModelKind) -> bool:
    return kind.tags.refits or _is_family(kind)


def _is_family(kind: ModelKind) -> bool:
    return issubclass(kind.model, ExponentialFamilyModel)


def _both(one: str, other: str) -> str:
    return f"{one}. Also, {other}" if one and other else one or other


def _by_column(*reasons: tuple[str, str]) -> dict[str, str]:
    return {column: reason for columns, reason in reasons if reason for column in columns.split()}
