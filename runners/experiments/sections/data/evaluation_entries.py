"""The options that load a group's test rows, and the check that they do not select its private rows."""

from pathlib import Path
from typing import Any

from .....games.data.spec import OWN_FILES
from .....topology._support.values.mappings import only, without
from ...experiment import Experiment, ExperimentError
from .entries import is_table, options_of, reads_separately, source_of

_PIECES = {
    "train": {"fit", "validation"},
    "train+val": {"fit", "validation", "val"},
    "all": {"fit", "validation", "val", "test"},
}
"""The parts of built-in data sets that consist of other parts."""


def entry_of_tests(experiment: Experiment, own: dict[str, Any]) -> dict[str, Any] | None:
    """Returns the entry that loads the test rows of the group with the entry `own`, or None if it names none."""
    test = own.get("test", experiment.data.test)
    if test is None:
        return None
    if not isinstance(test, dict):
        raise ExperimentError(f"`test` in data.players is {test!r}, expected options such as {{file: test.npz}}")
    source = source_of(experiment, own)
    if test.get("source", source) != source:
        kept = ("encoders", "variable") if test["source"] not in ("table", "npz") else ("encoders",)
        pixels = ("size", "binarize", "colour") if {source, test["source"]} == {"images", "table"} else ()
        return only(own, (*kept, *pixels)) | test

    if not reads_separately(experiment):
        if source not in OWN_FILES:
            return {**own, **test}
        if is_table(experiment, own):
            of_own_file = ("label", "header", "encoding", "sheet") if "file" in test else ()
            return without(own, *of_own_file) | test

    options = {key: value for key, value in own.items() if key != "test" and (key != "label" or value is not None)}
    is_folder_of_media = source in ("audio", "images") and not str(test.get("file")).lower().endswith(".parquet")
    has_owners = experiment.data.player or options_of(experiment, own).get("player")
    if has_owners and not is_folder_of_media and _is_other_file(experiment, own, test):
        options["player"] = None  # Test rows need no owners.
    return {**options, **test}


def require_new_rows(experiment: Experiment, own: dict[str, Any]) -> None:
    """Raises `ExperimentError` if the test rows of the group with the entry `own` are among its private rows."""
    test = own.get("test", experiment.data.test)
    source = source_of(experiment, own)
    if test is None or test.get("source", source) != source or _is_other_file(experiment, own, test):
        return
    if source in OWN_FILES and experiment.data.where == "players":
        raise ExperimentError(
            "the driver reads the test rows, so with data.where=players they need a `file` of their own"
        )
    _require_other_rows(experiment, own, test)


def _is_other_file(experiment: Experiment, own: dict[str, Any], test: dict[str, Any]) -> bool:
    private = {"file": experiment.data.file, **options_of(experiment, own)}
    return "file" in test and Path(str(test["file"])).resolve() != Path(str(private["file"])).resolve()


def _require_other_rows(experiment: Experiment, own: dict[str, Any], test: dict[str, Any]) -> None:
    """Raises `ExperimentError` if `test` selects rows that also belong to the players with the options `own`."""
    section = experiment.data
    source = own.get("source", section.source)
    private = options_of(experiment, own)
    pieces = _PIECES
    if source in OWN_FILES:
        private = {"file": section.file, "part": "train", **private}
        pieces = {}
        if any(key in private and test.get(key, private[key]) != private[key] for key in ("sheet", "hub")):
            return
        if "part" in test and (source != "npz" or is_table(experiment, own)):
            raise ExperimentError(
                "data.test names a part, but only .npz files and built-in data sets have parts; name another `file`, "
                "or use data.test_share"
            )
        test = without(test, "file")
    elif ":" in source or source == "sib200":  # their validation rows are not among the training rows
        pieces = {}
    part = private.get("part", "train" if source in ("fsdd", "sib200") else "all")
    tested = str(test.get("part"))
    if "part" in test and (part == "all" or pieces.get(part, {part}) & pieces.get(tested, {tested})):
        raise ExperimentError(
            f"data.test is part {test['part']!r}, which is among the private rows (part {part!r}); "
            "set data.options.part"
        )
    selectors = ("part", "file", "root", "seed")
    compared = test if ":" in source else selectors  # any option of a user's loader may select rows
    if all(test.get(key, private.get(key)) == private.get(key) for key in compared):
        raise ExperimentError(
            f"data.test chooses the same rows as data.options; change one of {', '.join(selectors)}, or use test_share"
        )
