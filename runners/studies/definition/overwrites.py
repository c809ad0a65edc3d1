"""Orders the settings of a study, and detects settings that overwrite each other."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from ...experiments.experiment import DESCRIPTIVE_KEYS
from ...experiments.files.overrides import dotted_settings, full_key, overlap, put_key
from ..rows import ReadOnlyRows, Rows
from .study_file import StudyError, StudyFile

_NOT_OF_TRIALS = ("name", *DESCRIPTIVE_KEYS, "audit.batches", "audit.stride", "play.checkpoint_seconds", "chosen")
"""The keys of an experiment that do not affect the result of a trial."""


def applying_order(study: StudyFile, variants: Mapping[str, Any]) -> list[str]:
    """Returns the varied keys of a study in the order in which their values are applied.

    This is the order of the study file, except that a varied section comes before any varied key inside it.

    Raises:
        StudyError: two varied keys are names of the same setting, and have different values.
        ExperimentError: a key is unknown.
    """
    full = {key: full_key(key) for key in study.vary if key not in variants}
    order: list[str] = []
    for key in study.vary:
        for other in order:
            if key in full and full[key] == full.get(other) and not _is_one_value(study.vary[key], study.vary[other]):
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
    warnings: dict[str, str] = {}
    unused = {f"set.{key}": "" for key in study.settings if key not in variants or key in study.vary}
    losses = Counter[tuple[str, str, str]]()
    results = Rows()
    for point in points:
        kept, replaced = _apply(_writes(study, base, point))
        results.append({key: value for key, (_, value) in kept.items()})
        for source, _ in kept.values():
            unused.pop(source, None)
        for source, key, winner in replaced:
            if source in unused and winner.startswith("vary."):
                unused[source] = winner
            elif source.startswith("vary."):
                losses[source, key, winner] += 1
    for (source, key, winner), count in losses.items():
        name = source.removeprefix("vary.")
        if count < len(points) and winner.removeprefix("vary.") in variants:
            continue  # some choices of a variant, such as a baseline, override another variant on purpose
        if name not in variants or _tells_apart(variants[name], study.vary[name], key):
            warnings.setdefault(
                source, f"{source} does not determine {key}: {winner} replaces it; leave one of them out"
            )
    for source, winner in unused.items():
        name = source.removeprefix("set.")
        if winner := winner or (f"vary.{name}" if name in study.vary else ""):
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


class _Write(NamedTuple):
    """One assignment of a value to a full dotted key of the experiment.

    `source` is the key of the study file that causes the assignment, such as `vary.scale`.
    """

    source: str
    key: str
    value: Any


def _writes(study: StudyFile, base: Mapping[str, Any], point: Mapping[str, Any]) -> Iterator[_Write]:
    """Yields the assignments to experiment keys that a study makes at one point, in the order in which they apply.

    The assignments of variants come first, then those of `set`, and then those of the varied keys.
    """
    variants, settings = base.get("variants") or {}, {**study.settings, **point}
    chosen = {name: str(settings[name]) for name in variants if name in settings}
    conditions = {f"{name}={choice}" for name, choice in {**(base.get("chosen") or {}), **chosen}.items()}
    for name, choice in chosen.items():
        source = f"vary.{name}" if name in point else f"set.{name}"
        yield from (_Write(source, key, value) for key, value in _settings_of(variants[name][choice], conditions))
    for section, values in (("set", study.settings), ("vary", point)):
        yield from (_Write(f"{section}.{k}", full_key(k), v) for k, v in values.items() if k not in variants)


def _settings_of(group: Mapping[str, Any], conditions: set[str] | None = None) -> Iterator[tuple[str, Any]]:
    """Yields the full keys and values that a variant sets under these conditions, or under any if they are None."""
    for key, value in group.items():
        if "=" not in key:
            yield full_key(key), value
        elif conditions is None or key in conditions:
            yield from _settings_of(value, conditions)


def _apply(writes: Iterator[_Write]) -> tuple[dict[str, tuple[str, Any]], list[tuple[str, str, str]]]:
    """Applies assignments in order, and tracks which ones are overwritten.

    Returns:
        A pair of a mapping and a list. The mapping gives the final (source, value) of each dotted key. The list has an
        entry (old source, key, new source) for each value that was overwritten.
    """
    kept, replaced = dict[str, tuple[str, Any]](), list[tuple[str, str, str]]()
    for write in writes:
        new = dotted_settings({write.key: write.value})
        for key in [key for key in kept if overlap(key, write.key)]:
            source, value = kept.pop(key)
            if short_for := _expanded(key, value, write.key):
                kept[short_for], key = (source, value), short_for
                if not overlap(key, write.key):
                    continue
            if source != write.source and (key not in new or new[key] != value) and value != {}:
                replaced.append((source, key, write.source))
        kept |= {key: (write.source, value) for key, value in new.items()}
    return kept, replaced


def _expanded(key: str, value: Any, inner: str) -> str | None:
    """Returns the dotted key under which the scalar `value` of `key` ends up when the nested key `inner` is set.

    The result is None if the value is not moved.

    A scalar can be shorthand for a whole section. For example, the value of `alpha.rule` moves to `alpha.rule.kind`
    when an option of the rule is set.
    """
    if not inner.startswith(f"{key}.") or not isinstance(value, str | int | float):
        return None
    tree: dict[str, Any] = {}
    put_key(tree, key, value)
    put_key(tree, inner, None)
    return next((name for name, leaf in dotted_settings(tree).items() if leaf is not None), None)


def _tells_apart(choices: Mapping[str, Mapping[str, Any]], varied: Any, key: str) -> bool:
    """Returns whether the choices of a variant set `key` to different values.

    A variant is a named set of alternative settings (choices). Only the choices that the study plays are compared.
    """
    names = [str(name) for name in varied] if isinstance(varied, list) else list(choices)
    values = set()
    for name in names:
        leaves: dict[str, Any] = {}
        for setting, value in _settings_of(choices.get(name, {})):
            leaves |= dotted_settings({setting: value})
        values.add(repr(leaves.get(key)))
    return len(values) > 1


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


def _is_one_value(one: Any, other: Any) -> bool:
    return isinstance(one, list) and len(one) == 1 and one == other
