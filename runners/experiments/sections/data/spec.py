"""Translates an experiment into the `DataSpec` of its data."""

import hashlib
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Literal

from .....games.data.spec import OWN_FILES, DataSpec, Partitioning, Preprocessing, Source
from ...experiment import Experiment, ExperimentError, inputs_of, stored_preprocessing
from ..model.entries import releases_gaussians, tags_in, takes_tokens
from ..section import given
from .encoders import PRETRAINED, encoders_in
from .entries import (
    has_schema,
    inherited_options,
    is_blind,
    is_declared,
    is_table,
    label_name,
    options_of,
    reads_separately,
    selects_categories,
    source_of,
)
from .evaluation_entries import entry_of_tests
from .keys import NO_DATA_SET
from .task import inferred_targets

_PLUG_IN = re.compile(r'"[\w.]+:[\w.]+"')
"""Matches a name `my_module:Name` in JSON."""


def spec_of_groups(experiment: Experiment, groups: Sequence[tuple[dict[str, Any], Sequence[int]]]) -> DataSpec:
    """Returns a specification without players, given the entry and the positions of each group."""
    section = experiment.data
    if section.source == "synthetic":
        raise ExperimentError(NO_DATA_SET)
    sources = []
    for own, members in groups:
        of_tests = entry_of_tests(experiment, own)
        test = None if of_tests is None else _source(experiment, of_tests, "data.test")
        source = _source(experiment, own, "data.players" if own else "data.options")
        sources.append(replace(source, players=tuple(members), test=test))
    spec = DataSpec(
        sources=tuple(sources),
        seed=experiment.seed,
        label=label_name(experiment),
        needs_label=section.label is not None,
        classes=section.classes,
        chosen=experiment.privacy.categories if selects_categories(experiment) else {},
        preprocessing=_preprocessing(experiment),
        partitioning=_partitioning(experiment, sources),
        encoder_kinds=PRETRAINED,
    )
    return replace(spec, preprocessing=stored_preprocessing(experiment) or spec.preprocessing)


def estimates_scales(experiment: Experiment) -> bool:
    """Returns whether the generators estimate the scales of undeclared columns within their privacy budgets."""
    privacy = experiment.privacy
    if privacy.uses_recipe:
        return True
    clips = any(one.clip is not None for one in (privacy, *privacy.players.values()))
    has_table = any(is_table(experiment, own) for own in ({}, *experiment.data.players.values()))
    can_estimate = experiment.model.family is None and not clips and has_table
    return can_estimate and selects_categories(experiment) and releases_gaussians(experiment)


def _source(experiment: Experiment, own: Mapping[str, Any], key: str) -> Source:
    kind = "table" if is_table(experiment, own) else source_of(experiment, own)
    options = options_of(experiment, own)
    if kind in OWN_FILES:
        options = {**inherited_options(experiment, own), **options}

    variable = own.get("variable")
    if variable is not None and not (isinstance(variable, str) and variable):
        raise ExperimentError(f"`variable` in data.players is {variable!r}, expected a name such as speech")
    return Source(
        kind=kind,
        options=options,
        label=_role_of_label(own),
        unlabelled=None if own.get("unlabelled") is None else str(own["unlabelled"]),
        variable=variable,
        encoders=encoders_in(experiment, own),
        noise_stream=_noise_stream(experiment, own),
        key=key,
    )


def _role_of_label(own: Mapping[str, Any]) -> Literal["required", "optional", "hidden"]:
    if own.get("label"):
        return "required"
    return "hidden" if own.get("label", "") is None else "optional"


def _noise_stream(experiment: Experiment, own: Mapping[str, Any]) -> tuple[int, ...]:
    """Returns a key that differs between entries, and does not depend on the folder in which their files were found."""
    if not own or not experiment.data.noise:
        return ()
    written = {key: inputs_of(experiment).as_written(value) for key, value in own.items()}
    return tuple(hashlib.sha256(repr(sorted(written.items())).encode()).digest()[:4])


def _preprocessing(experiment: Experiment) -> Preprocessing:
    section = experiment.data
    models = tags_in(experiment)
    numbers: Literal["real", "counts"] = "real" if any(tags.numeric or tags.multimodal for tags in models) else "counts"
    separate = reads_separately(experiment)
    private = experiment.privacy.has_budget
    blind = is_blind(experiment)
    at_players = section.where == "players"
    only_lists_classes = bool(section.classes) and not section.model_copy(update={"classes": None}).separate
    return Preprocessing(
        separate=separate,
        # Under a privacy budget, a scale that is taken from the rows would weaken the guarantee.
        joins_plain_tables=only_lists_classes and not (private or blind or at_players),
        optional_label=_may_lack_label(experiment),
        private=private,
        standardises=not estimates_scales(experiment),
        robust_kinds=selects_categories(experiment),
        blind=blind,
        at_players=at_players,
        declared_sets=is_declared(experiment),
        has_schema=has_schema(experiment),
        gap_variables=any(tags.gaps for tags in models),
        detailed_kinds=experiment.model.family is None and not any(tags.numeric for tags in models),
        integers="tokens" if takes_tokens(experiment) else numbers,
        imputation="row mean" if private or blind else "median",
        noise=section.noise,
        numbered_classes=_may_use_class_numbers(experiment),
        inferred_targets=inferred_targets(experiment),
        repairs=experiment._repairs,
    )


def _may_lack_label(experiment: Experiment) -> bool:
    section = experiment.data
    some_may_lack_it = bool(section.players) and section.label is not None
    has_default_label = section.source == "images" and not (section.label or section.options.get("label"))
    return section.source in OWN_FILES and (some_may_lack_it or has_default_label)


def _may_use_class_numbers(experiment: Experiment) -> bool:
    """Returns whether a listed split or the user's code, such as a network, may rely on the numbers in the file."""
    split = experiment.data.split
    if isinstance(split.options.get("assignment"), list):
        return True
    if not experiment.data.sources.issubset(OWN_FILES):
        return False  # Only files have integer labels that name their classes.
    sections = [
        section.model_dump_json() for section in (split, experiment.model, experiment.conduct, experiment.verifier)
    ]
    sections.append(experiment.play.model_dump_json(include={"metrics"}))
    return any(map(_PLUG_IN.search, sections))


def _partitioning(experiment: Experiment, sources: Sequence[Source]) -> Partitioning:
    section = experiment.data
    # With a schema or a budget, one row's class must not affect which others are held out.
    stratified = not (is_blind(experiment) or has_schema(experiment))
    return Partitioning(
        split=section.split.kind,
        split_options=section.split.options,
        test_share=section.test_share,
        holdout=section.holdout,
        stratified=stratified,
        common_tests=section.sources.issubset(OWN_FILES) and _are_different_files(sources),
        group=section.group,
        plain_split=section.plain_split,
        ordered_sites=experiment.topology._is_own,
        sorts_owners=experiment.player_order != "listed",
        given=tuple(name for name in given(section) if name in ("split", "holdout")),
    )


def _are_different_files(sources: Sequence[Source]) -> bool:
    """Sources that read one file in different ways share no test rows, as one may train on those of another."""
    places = {(Path(str(one.options.get("file"))).resolve(), str(one.options.get("sheet"))) for one in sources}
    return len(places) == len(sources) > 1
