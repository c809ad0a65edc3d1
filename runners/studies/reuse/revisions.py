"""Decides whether a directory holds another revision of a study, and moves that revision to `earlier/NUMBER`."""

from collections.abc import Iterator

from ...experiments.files.input_record import forget_checksums
from ...storage.paths import RunPath, listing, run_path
from ...storage.stored import holds_study
from ..definition.study_file import StudyFile, load_study
from ..directory import (
    DEFINING_FILES,
    RESULT_FILES,
    TUNING_FOLDER,
    differing_keys,
    finished_trials,
    played_definition,
    read_study,
    read_tuning,
    refuse_other,
    write_about,
    write_file,
)
from ..planning.plans import Plans
from ..planning.within_budgets import keeps_settings
from ..ranking.budgets import budgets_of
from .sources import edited_sources

_EARLIER = "earlier"


def continued(study: StudyFile, out: RunPath | str | None) -> StudyFile:
    """Returns a study with the seeds of the study in `out`, as far as they still apply."""
    if out is None or not holds_study(run_path(out)):
        return study
    stored = load_study(run_path(out) / "study.yaml")
    if stored.seed_streams is None or study.seed_streams not in (None, stored.seed_streams):
        return study
    same = study.model_copy(update={"seed_streams": stored.seed_streams})
    return study.model_copy(update={"seed_streams": None}) if differing_keys(run_path(out), same) else same


def revised_keys(out: RunPath | str | None, study: StudyFile) -> list[str]:
    """Returns the keys in which a study defines other trials than the study in `out`, if there is one.

    Raises:
        StudyError: the stored study has another name or seed, or its experiment has another name. Such a difference is
            no correction, so `out` is probably wrong.
    """
    if out is None or not (keys := differing_keys(where := run_path(out), study)):
        return []
    if {"name", "seed"} & set(keys) or load_study(where / "study.yaml").base()["name"] != study.base()["name"]:
        refuse_other(where, keys)
    return keys


def changed_sources(where: RunPath, plans: Plans, candidates: Plans) -> list[str]:
    """Names the code and the files that have changed since the trials in a directory of this study were played."""
    changed = set[str]()
    for folder, stage in _stages(where, plans, candidates):
        if any(stage.digests.values()) or any(stage.inputs.values()):
            for result in finished_trials(folder, stage.file):
                changed |= edited_sources(result, stage.digests.get(result["row"]["point"], {}))
            changed |= stage.sources.changed_inputs(where, (one for own in stage.inputs.values() for one in own))
    return sorted(changed)


def budget_changes_settings(where: RunPath, plans: Plans, candidates: Plans) -> bool:
    """Returns whether a changed budget derives other settings for a finished trial in a directory of this study."""
    if not holds_study(where):
        return False
    if budgets_of(load_study(played_definition(where)).budget) == budgets_of(plans.file.budget):
        return False
    return any(
        not keeps_settings(stage.base, stage.trials[result["row"]["trial"]], result["row"])
        for folder, stage in _stages(where, plans, candidates)
        for result in finished_trials(folder, stage.file)
    )


def _stages(where: RunPath, plans: Plans, candidates: Plans) -> list[tuple[RunPath, Plans]]:
    """Returns the folders of the trials on test rows and on validation rows, each with the plans as they were tuned."""
    if (tuning := read_tuning(where)) is not None:
        plans = Plans.of(plans.file, plans.base, plans.sources, tuning)
    return [(where, plans), (where / TUNING_FOLDER, candidates)]


def earlier_revisions(where: RunPath) -> list[RunPath]:
    """Returns the directories of the earlier revisions of a study, the newest first."""
    folders = (where / _EARLIER / str(number) for number in sorted(_numbers(where), reverse=True))
    return [folder for folder in folders if (folder / "study.yaml").is_file()]


def retire(where: RunPath) -> RunPath | None:
    """Moves the results of a study to a new earlier revision, which it returns. That is None if no trial succeeded.

    The copy counts only once its `study.yaml` exists, and nothing is removed before then. If the removal is
    interrupted, the directory still holds the old definition, with some of its trials. The user's own files stay.
    """
    write_file(where / "study.yaml", played_definition(where).read_bytes())
    study, target = read_study(where), None
    figures = [f"{name}.{suffix}" for name in study.figures for suffix in ("png", "svg")]
    results = [file for name in (*RESULT_FILES, *figures) for file in _files(where, name)]
    if len(study.table) > study.failed or finished_trials(where / TUNING_FOLDER, study.file):
        target = where / _EARLIER / str(max(_numbers(where), default=0) + 1)
        for name in (*results, *(one for one in DEFINING_FILES if (where / one).is_file())):
            write_file(target / name, (where / name).read_bytes())
    for name in results:
        (where / name).unlink()
    forget_checksums(where)
    write_about(where, study.file)
    return target


def _numbers(where: RunPath) -> list[int]:
    return [int(folder.name) for folder in listing(where / _EARLIER) if folder.name.isdecimal()]


def _files(where: RunPath, name: str) -> Iterator[str]:
    """Yields the relative paths of the files at or below a relative path."""
    if (where / name).is_file():
        yield name
    else:
        for inner in listing(where / name):
            yield from _files(where, f"{name}/{inner.name}")
