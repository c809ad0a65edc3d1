"""The content of `about.json`: when, how, from which rows and with which versions a result was computed."""

import platform
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from enum import StrEnum, auto
from hashlib import sha256
from importlib.metadata import PackageNotFoundError, version
from typing import Any

import numpy as np

from ...games import Batch, FleetGame, Game, PlayerSpec
from ...topology._support.phrases import first_names
from ..storage.credentials import without_credentials, without_folders
from ..storage.directory import FORMAT

ASSUMPTIONS = "assumptions"
"""An optional key of `about.json`. It holds the notes on how the data, the graph and the network were read."""

FINDINGS = "data_warnings"
"""An optional key of `about.json`. It holds the findings of the checks of the data."""

FORKS = "forks"
"""A key in the `about.json` of a branch. It lists the `time`, the `changes` and the earlier `outages` of each fork."""

IGNORED = "ignored_settings"
"""An optional key of `about.json`. It holds the warnings about settings that have no effect."""

LEFT_OUT = "left_out"
"""An optional key of `about.json`. It lists the keys of the model and its messages that the user did not give."""

OUTAGES = "outages"
"""An optional key of `about.json`. It lists each `Outage` that the network of the run's experiment plans."""

REQUESTS = "requests"
"""An optional key of `about.json`. It lists each `Request`, so that a resumed run fulfils it too."""

ROWS_HASH = "rows_hash"
"""A key in the `about.json` of a run. It holds a hash of the private and the held-out rows of its players."""

_PACKAGES = (
    *("nashgossip", "numpy", "scipy", "networkx", "ray", "torch", "scikit-learn", "pyarrow", "pandas", "pillow"),
    *("transformers", "tokenizers", "peft", "diffusers", "zuko", "opacus", "dp-accounting", "soundfile", "datasets"),
)


class Request(StrEnum):
    """A step that follows play, from the experiment's `after_play` or from the options of the command."""

    POOLED = auto()
    """Training one model on the rows of all players."""
    LEAK = auto()
    """Attacking the first messages, which the run keeps for this step and for an audit."""
    PLOTS = auto()
    """Writing the plots."""
    REPORT = auto()
    """Writing the report."""
    DETAILS = auto()
    """Printing the results in full."""


def about(seed: int) -> dict[str, Any]:
    """Returns the content of `about.json`: the format, start time, seed, command, platform and versions."""
    return {
        "format": FORMAT,
        "started": datetime.now(UTC).isoformat(timespec="seconds"),
        "seed": seed,
        "command": without_credentials(without_folders(sys.argv)),
        "python": platform.python_version(),
        "platform": platform.platform(),
        "versions": versions(),
    }


def versions() -> dict[str, str | None]:
    """Returns the versions of this package and of the packages that affect results.

    The version of a package that is not installed is None.
    """
    installed: dict[str, str | None] = dict.fromkeys(_PACKAGES)
    for name in _PACKAGES:
        with suppress(PackageNotFoundError):
            installed[name] = version(name)
    return installed


def requests_in(about: Mapping[str, Any]) -> frozenset[Request]:
    """Returns the requests in the `about.json` of a run."""
    return frozenset(request for request in Request if request in about.get(REQUESTS, ()))


def rows_hash(game: Game | FleetGame) -> str:
    """Returns a hash of the private and the held-out rows of each player."""
    checksum = sha256()
    if isinstance(game, FleetGame):
        checksum.update(np.ascontiguousarray(game.anchors, np.float32).data)
        return checksum.hexdigest()
    for spec in game.specs.values():
        held_out = () if spec.holdout is None else (spec.holdout,)
        for batches in (spec.parts, held_out, spec.holdout_with_gaps):
            checksum.update(repr([len(batch) for batch in batches]).encode())
            for batch in batches:
                for content in _contents(batch, spec):
                    checksum.update(content)
    return checksum.hexdigest()


def _contents(batch: Batch, spec: PlayerSpec) -> Iterator[bytes]:
    """Yields the bytes that identify a batch.

    Other processors round in other ways, so real numbers count in single precision, and an encoder's features only by
    their shape. Seeded privacy noise depends on every bit of the rows, so these then count exactly.
    """
    if spec.privacy is not None and not spec.privacy.secret:
        yield batch.digest()
        return
    for name, values in sorted(batch.arrays.items()):
        yield repr((name, values.shape)).encode()
        if name not in spec.encoders:
            yield values.astype(np.float32 if values.dtype.kind == "f" else values.dtype, copy=False).tobytes()


def fork_line(about: Mapping[str, Any]) -> dict[str, str]:
    """Returns the line that tells the reader of a branch's results about its last fork, by its title."""
    if not (forks := about.get(FORKS)):
        return {}
    keys = first_names(list(forks[-1]["changes"]), 4)
    return {"fork": f"{keys} changed at time {forks[-1]['time']:g}; the status and the theory count from there"}
