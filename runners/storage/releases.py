"""The file in which a run keeps the releases of its players with secret privacy noise."""

from collections.abc import Hashable, Mapping
from pathlib import Path
from typing import Any

from ...games import PlayerSpec
from ...games.privacy import PrivacyError
from .directory import NewerVersionError
from .paths import RunPath
from .tree_files import read_tree, write_tree

RELEASES = "releases.safetensors"
"""The name of the file. It holds the releases and their public settings, and no noise, seed or checksum of rows."""


def write_releases(folder: Path, specs: Mapping[Hashable, PlayerSpec], releases: Mapping[Hashable, Any]) -> None:
    """Writes the releases of the given players atomically, and synchronises them to disk."""
    entries = {str(p): {"settings": _settings(specs[p]), "release": release} for p, release in releases.items()}
    write_tree(folder / RELEASES, {"players": entries})


def read_releases(folder: RunPath, specs: Mapping[Hashable, PlayerSpec]) -> dict[Hashable, Any]:
    """Returns the stored release of each player with secret noise.

    Raises:
        PrivacyError: the file is missing or damaged, or has no release for a player's budget and number of rows.
    """
    secret = {player: spec for player, spec in specs.items() if spec.kept_release is not None}
    if not secret:
        return {}
    file = folder / RELEASES
    try:
        stored = {name: (one["settings"], one["release"]) for name, one in read_tree(file)["players"].items()}
    except NewerVersionError:
        raise
    except FileNotFoundError:
        raise _refusal(file, "is missing") from None
    except Exception as error:
        raise _refusal(file, f"is damaged ({error})") from None
    releases = {}
    for player, spec in secret.items():
        settings, releases[player] = stored.get(str(player), (None, None))
        if settings != _settings(spec) or releases[player] is None:
            raise _refusal(file, f"has no release of player {player} for its budget and its {spec.rows:,} rows")
    return releases


def _settings(spec: PlayerSpec) -> dict[str, Any]:
    budget = spec.private
    assert budget is not None  # only a player with a budget has a release
    size = None if spec.family is None else spec.family.size
    return {"epsilon": budget.epsilon, "delta": budget.delta, "clip": budget.clip, "rows": spec.rows, "size": size}


def _refusal(file: RunPath, problem: str) -> PrivacyError:
    return PrivacyError(
        f"{file} {problem}, and a release with secret noise cannot be drawn again; restore the run's files, or start "
        "a new run, which spends ε again"
    )
