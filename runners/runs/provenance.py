"""The content of `about.json`: when, how and with which versions a result was computed."""

import platform
import sys
from contextlib import suppress
from datetime import UTC, datetime
from importlib.metadata import PackageNotFoundError, version
from typing import Any

from ..storage.credentials import without_credentials, without_folders
from ..storage.directory import FORMAT

FINDINGS = "data_warnings"
"""An optional key of `about.json`. It holds the findings of the checks of the data."""

IGNORED = "ignored_settings"
"""An optional key of `about.json`. It holds the warnings about settings that have no effect."""

LEFT_OUT = "left_out"
"""An optional key of `about.json`. It lists the keys of the model and its messages that the user did not give."""

ROWS_HASH = "rows_hash"
"""A key in the `about.json` of a run. It holds a hash of the private and the held-out rows of its players."""

_PACKAGES = (
    *("nashgossip", "numpy", "scipy", "networkx", "ray", "torch", "scikit-learn", "pyarrow", "pandas", "pillow"),
    *("transformers", "tokenizers", "peft", "diffusers", "zuko", "opacus", "dp-accounting", "soundfile", "datasets"),
)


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
