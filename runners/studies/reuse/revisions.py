"""Decides whether a directory holds another revision of a study, and moves that revision to `earlier/NUMBER`."""

import itertools
from collections.abc import Iterator

from ....topology._support.values.mappings import by_key
from ...experiments.files.input_record import forget_checksums
from ...storage.paths import RunPath, listing
from ..definition.loading import dump_study, load_study, parse_study
from ..definition.study_file import MOST_TRIALS, StudyFile
from ..directory import (
    DEFINING_FILES,
    RESULT_FILES,
    TUNING_FOLDER,
    differing_keys,
    finished_trials,
    played_definition,
    read_study,
    refuse_other,
    write_about,
    write_file,
)
from ..log import warn
from ..planning.points import varied_values

_EARLIER = "earlier"

_OTHER_SEEDS = (
    "settings that have moved keep their seeds, so a new directory would give other seeds; study.yaml records these "
    "as seed_streams, and with paired: true no seed depends on the position"
)


def with_earlier_seeds(study: StudyFile, where: RunPath) -> StudyFile:
    """Returns a study in which each point keeps the seeds that the same varied values have in a directory.

    Any other point gets the seed stream of its position if that is free. No two points share a stream.
    """
    stored = load_study(played_definition(where))
    if study.planned > MOST_TRIALS or study.shares_seeds or stored.shares_seeds:
        return study
    if study.seed_streams not in (None, stored.seed_streams):
        return study
    earlier = by_key((repr(values), stored.seed_stream(point)) for point, values in enumerate(varied_values(stored)))
    kept = {}
    for point, values in enumerate(varied_values(parse_study(dump_study(study)))):
        if streams := earlier.get(repr(values)):
            kept[point] = streams.pop(0)
    taken = set(kept.values())
    unused = (stream for stream in itertools.count(study.points) if stream not in taken)
    chosen = []
    for point in range(study.points):
        is_displaced = point in taken and point not in kept
        chosen.append(next(unused) if is_displaced else kept.get(point, point))
    if chosen == list(range(study.points)):
        return study.model_copy(update={"seed_streams": None})
    if chosen != stored.seed_streams:
        warn(_OTHER_SEEDS)
    return study.model_copy(update={"seed_streams": chosen})


def revised_keys(where: RunPath, study: StudyFile) -> list[str]:
    """Returns the keys in which a study defines other trials than the study in a directory, if there is one.

    Raises:
        StudyError: the stored study has another name or seed, or its experiment has another name. Such a difference is
            no correction, so the directory is probably wrong.
    """
    if not (keys := differing_keys(where, study)):
        return []
    if {"name", "seed"} & set(keys) or load_study(where / "study.yaml").base()["name"] != study.base()["name"]:
        refuse_other(where, keys)
    return keys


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
