"""Notices changes in the user's code and files, which an experiment refers to only by name."""

import hashlib
import os
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache
from typing import Any, final

from ....topology._support.user_code.identity import CodeIdentity, accept_side_effects, identify
from ...experiments.experiment import Experiment, inputs_of
from ...experiments.files.code_record import plug_ins
from ...experiments.files.hub_record import hub_revisions
from ...experiments.files.input_record import verified_search
from ...experiments.files.inputs import Input, Search, normalised
from ...experiments.sections.data.encoders import encoder_references, pretrained_encoder
from ...storage.formats import current_code_hash
from ...storage.paths import RunPath
from ..columns.trial_results import Result
from ..log import warn

METRIC_CODE = "metric_code"
"""The optional key under which a trial's result holds the digest of each of the user's metrics."""

SOURCES = "sources"
"""The optional key under which a trial's result holds the `Sources.digests` of its experiment."""


@final
class Sources:
    """The state of the user's code and files during one call of `study`. Each of them is read once.

    `code` holds each object with its identity, by name. `metrics` holds the digest of each of the user's metrics.
    """

    def __init__(self) -> None:
        self.code: dict[str, tuple[Any, CodeIdentity]] = {}
        self.metrics: dict[str, str] = {}
        self._file_digest = cache(_file_digest)
        self._is_recorded = cache(_is_recorded)

    def digests(self, experiment: Experiment) -> dict[str, str]:
        """Returns a hash of each `module:Name`, each network, and each file that `inputs.json` does not cover.

        Metrics have their own digests. What cannot be loaded is left out, and fails in the trial.
        """
        digests = _network_commits(experiment) | hub_revisions(experiment)
        for name, code in plug_ins(experiment, lambda key: not key.startswith("play.metrics")).items():
            digests[name] = self._digest(name, code)
        for one in inputs_of(experiment).entries:
            if one.role == "unchecked" and os.path.isfile(path := os.path.expanduser(one.path)):
                with suppress(OSError):
                    digests[f"the file of {one.key}"] = self._file_digest(path)
        return digests

    def add_metrics(self, metrics: Mapping[str, Any]) -> None:
        """Computes the digests of the user's loaded metrics, by name."""
        self.metrics = {name: self._digest(name, metric) for name, metric in metrics.items()}

    def changes(
        self, directory: RunPath, result: Result, digests: Mapping[str, str], inputs: Iterable[Input]
    ) -> set[str]:
        """Names the metrics, `digests` and `inputs` that have changed since a study directory stored a trial.

        An empty digest is unknown, and is not compared. Code of which the trial has no record counts as changed, and a
        missing input does not.
        """
        recorded = dict.fromkeys(self.code, "unrecorded") | result.get(SOURCES, {}) | result.get(METRIC_CODE, {})
        for name, (_, identity) in self.code.items():
            recorded[name] = current_code_hash(recorded[name], identity)
        current = {**digests, **self.metrics}
        changed = {name for name, digest in current.items() if digest and recorded.get(name, "") not in ("", digest)}
        for one in inputs:
            if one.folder is not None and not self._is_recorded(directory, normalised(one.name), one.folder):
                changed.add(normalised(one.name))
        return changed

    def accept_side_effects(self) -> None:
        """Lets the next study in this process ignore what the trials have changed in the state of the user's code."""
        for code, identity in self.code.values():
            accept_side_effects(code, identity)

    def _digest(self, name: str, code: Any) -> str:
        if name not in self.code:
            identity = identify(code)
            self.code[name] = (code, identity)
            if identity.doubt is not None:
                warn(
                    f"{name} cannot be checked for edits ({identity.doubt}), so it counts as changed whenever the "
                    "study is run again"
                )
        return self.code[name][1].digest


def _file_digest(path: str) -> str:
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()[:16]


def _is_recorded(directory: RunPath, name: str, folder: str) -> bool:
    """Returns whether an input in a folder has the checksum that a study directory has recorded, if there is one."""
    found, problem = verified_search(directory, Search(pinned={name: folder}), [name])
    return problem is None and found.pinned.get(name, folder) == folder


def _network_commits(experiment: Experiment) -> dict[str, str]:
    """Returns the commit of each pretrained encoder. It is empty for a folder, or if this machine cannot know it."""
    commits = {}
    for key, given in encoder_references(experiment).items():
        if (network := pretrained_encoder(given)) is not None:
            options = {} if experiment.data.where == "players" else network.resolved_options
            commits[f"the network of {key}"] = " ".join(options.values())
    return commits
