"""Applies the migration of `old_keys` to the definition of a study and to its stored trials."""

from collections.abc import Container, Mapping
from typing import Any

from ...experiments.files.loading import used_by
from ..old_keys import is_whole_of_format_1, renewed, renewed_column, renewed_settings, renewed_variants


def renewed_study(content: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a copy of a study's mapping in which old keys and columns have their current names."""
    study = dict(content)
    is_format_1 = False
    if isinstance(experiment := study.get("experiment"), dict):
        is_format_1 = is_whole_of_format_1(experiment)
        study["experiment"] = renewed(experiment)
    for key, renew in (("set", renewed_settings), ("vary", renewed_settings), ("variants", renewed_variants)):
        if key in study:
            study[key] = renew(study[key], warn=not is_format_1)
    vary = study.get("vary") or {}
    if is_format_1 and "play.runner" not in vary:
        study["experiment"] = used_by(study["experiment"], _fixed_runner(study), network=True)
    if isinstance(vary, dict) and isinstance(figures := study.get("figures"), dict):
        study["figures"] = {name: _renewed_figure(vary, figure) for name, figure in figures.items()}
    return study


def renewed_result(result: Mapping[str, Any], varied: Container[str]) -> dict[str, Any]:
    """Returns the stored result of a trial, with the current names of the varied keys in its row."""
    row = {renewed_column(name, varied): value for name, value in result["row"].items()}
    return {**result, "row": row}


def _fixed_runner(study: Mapping[str, Any]) -> Any:
    fixed = study.get("set") or {}
    return fixed.get("play.runner") or fixed.get("runner") or study["experiment"]["play"].get("runner")


def _renewed_figure(vary: Mapping[str, Any], figure: Any) -> Any:
    """Returns a figure's definition with the deprecated names of varied keys replaced by their current names."""
    if not isinstance(figure, dict):
        return figure
    section = {key: renewed_column(value, vary) if key in ("x", "by") else value for key, value in figure.items()}
    if isinstance(where := figure.get("where"), dict):
        section["where"] = {renewed_column(key, vary): value for key, value in where.items()}
    return section
