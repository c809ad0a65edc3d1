"""Finds the input files of a study, and checks that they are unchanged when the study is resumed."""

import os
from collections.abc import Mapping
from typing import Any

from ...experiments.files.built_in import built_in_list
from ...experiments.files.input_record import search_beside, verified_search
from ...experiments.files.inputs import SEARCH, Search, locate, objects_in
from ...experiments.files.written_file import pinned_inputs
from ...storage.paths import RunPath, run_path


def experiment_beside(experiment: Any, study: RunPath) -> Any:
    """Resolves the value of `experiment` in a study file relative to the location of that file, `study`.

    The returned path or mapping can be loaded even if the study file is not in the working directory.
    """
    search = search_beside(study)
    if isinstance(experiment, dict):
        elsewhere = any(one.path != one.name for one in locate(experiment, search)[1].entries)
        return {**experiment, SEARCH: vars(search)} if elsewhere else experiment
    if not isinstance(experiment, str) or experiment in built_in_list("experiments") or "://" in experiment:
        return experiment
    paths = (os.path.join(folder, experiment) for folder in search.places(experiment))
    return next(filter(os.path.isfile, paths), experiment)


def study_search(source: Any, study: Any, out: RunPath | str | None) -> tuple[Search, str | None]:
    """Returns the folders that are searched for the study's input files, and an error message.

    The message is None unless an input file has changed or gone missing since the study began.

    Arguments:
        source: the study as the user specified it: a name, a path or a mapping.
        study: its `StudyFile`.
        out: the directory of the study, if it is known.
    """
    experiment = study.experiment
    objects = objects_in(dict(study))
    given = {} if isinstance(experiment, str) else experiment.get(SEARCH, {})
    folders = list(given.get("folders", ()))
    pinned = dict(given.get("pinned", {}))
    for named in (experiment, source, out):
        if named is not None and not isinstance(named, Mapping):
            path = run_path(named)
            file = path / "study.yaml" if path.is_dir() else path
            beside = search_beside(file) if file.is_file() else Search()
            folders += beside.folders
            objects = {**beside.objects, **objects}
            pinned |= pinned_inputs(file)
    search = Search(list(dict.fromkeys(folders)), pinned, objects=objects)
    return (search, None) if out is None else verified_search(run_path(out), search)
