"""Orders the settings of a study, and detects settings that overwrite each other."""

import copy
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from typing import Any

from ...experiments.experiment import DESCRIPTIVE_KEYS
from ...experiments.files.overrides import dotted_settings, full_key, overlap, put_key
from ..rows import ReadOnlyRows, Rows
from .experiment_settings import variant_settings
from .study_file import StudyError, StudyFile

_NOT_OF_TRIALS = ("name", *DESCRIPTIVE_KEYS, "audit.batches", "audit.stride", "play.checkpoint_seconds", "chosen")
"""The keys of an experiment that do not affect the result of a trial."""


def applying_order(study: StudyFile, variants: Mapping[str, Any]) -> list[str]:
    """Returns the varied keys of a study in the order in which their values are applied.

    This is the order of the study file, except that a varied section comes before any varied key inside it.

    Raises:
        StudyError: two varied keys are names of the same setting.
        ExperimentError: a key is unknown.
    """
    full = {key: full_key(key) for key in study.vary if key not in variants}
    order: list[str] = []
    for key in study.vary:
        for other in order:
            if key in full and full[key] == full.get(other):
                raise StudyError(f"vary.{other} and vary.{key} both set {full[key]}; leave one of them out")
        inside = [k for k, other in enumerate(order) if key in full and full.get(other, "").startswith(f"{full[key]}.")]
        order.insert(min(inside, default=len(order)), key)
    return order


def overwrite_warnings(study: StudyFile, base: Mapping[str, Any], points: ReadOnlyRows) -> list[str]:
    """Returns warnings about study settings that are overwritten by other settings, or that have no effect.

    A varied key is reported if any part of its value is overwritten at any point of the study, because the table would
    still show the original value. A key of `set` is reported if it is completely overwritten at every point. A varied
    key is also reported if all of its values give the same trials.

    Arguments:
        base: the experiment of the study.
        points: the value of each varied key at each point, in `applying_order`.
    """
    variants = base.get("variants") or {}
    effective = set()
    losses = Counter[tuple[str, str, str]]()
    results = Rows()
    for point in points:
        writes = list(_writes(study, base, point))
        tree: dict[str, Any] = {}
        for _, key, value in writes:
            put_key(tree, key, copy.deepcopy(value))
        results.append(result := dotted_settings(tree))
        for source, section, given in writes:
            for key, value in dotted_settings({section: given}).items():
                winner = next(other for other, name, _ in reversed(writes) if overlap(name, key))
                # A scalar can be short for a section: `alpha.rule` moves to `alpha.rule.kind` if an option is set.
                is_moved = any(value == inner for name, inner in result.items() if name.startswith(f"{key}."))
                if winner == source or is_moved:
                    effective.add(source)
                elif value != {} and (key not in result or result[key] != value):
                    losses[source, key, winner] += 1

    warnings: dict[str, str] = {}
    winners = {f"set.{name}": f"vary.{name}" for name in study.settings if name in study.vary}
    for (source, key, winner), count in losses.items():
        place, _, name = source.partition(".")
        # Some choices of a variant, such as a baseline, override another variant on purpose.
        is_intended = count < len(points) and winner.removeprefix("vary.") in variants
        if place == "set":
            if winner.startswith("vary.") and name not in variants:
                winners[source] = winner
        elif not is_intended and (name not in variants or _tells_apart(variants[name], study.vary[name], key)):
            text = f"{source} does not determine {key}: {winner} replaces it; leave one of them out"
            warnings.setdefault(source, text)
    for source, winner in winners.items():
        if source not in effective:
            warnings[source] = f"{source} has no effect: {winner} replaces it in every trial; leave one of them out"
    for name in study.vary:
        if _changes_nothing(name, points, results):
            text = f"vary.{name} has no effect: trials are the same for all of its values; vary another key"
            warnings.setdefault(f"vary.{name}", text)
    return list(warnings.values())


def replaces_key(one: str, other: str, variants: Mapping[str, Any]) -> bool:
    """Returns whether the key `one` names the same variant or setting as `other`, or a section that contains it."""
    if one in variants or other in variants:
        return one == other
    return f"{full_key(other)}.".startswith(f"{full_key(one)}.")


def _writes(study: StudyFile, base: Mapping[str, Any], point: Mapping[str, Any]) -> Iterator[tuple[str, str, Any]]:
    """Yields the source (such as `vary.scale`), the full key and the value of each assignment at one point.

    The assignments of variants come first, then those of `set`, and then those of the varied keys.
    """
    variants, settings = base.get("variants") or {}, {**study.settings, **point}
    chosen = {name: str(settings[name]) for name in variants if name in settings}
    conditions = {f"{name}={choice}" for name, choice in {**(base.get("chosen") or {}), **chosen}.items()}
    for name, choice in chosen.items():
        source = f"vary.{name}" if name in point else f"set.{name}"
        yield from ((source, full_key(k), v) for k, v in variant_settings(variants[name][choice], conditions))
    for section, values in (("set", study.settings), ("vary", point)):
        yield from ((f"{section}.{k}", full_key(k), v) for k, v in values.items() if k not in variants)


def _tells_apart(choices: Mapping[str, Mapping[str, Any]], varied: Any, key: str) -> bool:
    """Returns whether the choices of a variant set `key` to different values.

    A variant is a named set of alternative settings (choices). Only the choices that the study plays are compared.
    """
    names = [str(name) for name in varied] if isinstance(varied, list) else list(choices)
    groups = ({full_key(k): v for k, v in variant_settings(choices.get(name, {}))} for name in names)
    return len({repr(dotted_settings(group).get(key)) for group in groups}) > 1


def _changes_nothing(name: str, points: ReadOnlyRows, results: ReadOnlyRows) -> bool:
    """Returns whether the varied key `name` has no effect.

    The key has no effect if changing only this key between points leaves the experiment settings the same.
    """
    groups = defaultdict[str, dict[str, str]](dict)
    for point, result in zip(points, results, strict=True):
        relevant = sorted((k, repr(v)) for k, v in result.items() if not any(overlap(k, n) for n in _NOT_OF_TRIALS))
        groups[repr([value for key, value in point.items() if key != name])][repr(point[name])] = repr(relevant)
    compared = [group for group in groups.values() if len(group) > 1]
    return bool(compared) and all(len(set(group.values())) == 1 for group in compared)
