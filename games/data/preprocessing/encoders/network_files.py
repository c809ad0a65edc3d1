"""Finds the files of a pretrained network in a folder or on the Hugging Face Hub, without loading it."""

from contextlib import suppress
from functools import cache
from pathlib import Path

_CONFIGS = ("config.json", "model_index.json", "tokenizer_config.json")
"""The files of which a network, a pipeline of diffusers and a tokenizer each have one."""


def network_file(name: str, revision: str | None, file: str) -> Path | None:
    """Returns the local path of a network's file, or None if it does not exist or cannot be downloaded."""
    if Path(name).is_dir():
        path = Path(name, file)
        return path if path.is_file() else None
    try:
        from huggingface_hub import try_to_load_from_cache

        _download_once(name, revision, file)
        found = try_to_load_from_cache(name, file, revision=revision)
    except ModuleNotFoundError, ValueError:  # Loading the network reports a missing library or an invalid name.
        return None
    return Path(found) if isinstance(found, str) else None


def hub_commit(name: str, revision: str | None) -> str | None:
    """Returns the commit that a revision stands for. Without a connection, that is the last one that was downloaded.

    The result is None for a folder, and for a network that cannot be found.
    """
    if Path(name).is_dir():
        return None
    for file in _CONFIGS:
        if config := network_file(name, revision, file):
            return config.parent.name
    return None


def folder_state(folder: Path) -> list[tuple[str, int, int, int]]:
    """Returns the names, sizes and times of all files below a folder. Writing or replacing a file changes them."""
    state = []
    for file in sorted(folder.resolve().rglob("*")):
        if file.is_file():
            status = file.stat()
            state.append((str(file), status.st_size, status.st_mtime_ns, status.st_ctime_ns))
    return state


@cache
def _download_once(name: str, revision: str | None, file: str) -> None:
    """Updates a file in the cache of the Hub. Each player loads its encoder, and only the first one waits for this."""
    from huggingface_hub import hf_hub_download

    with suppress(Exception):  # The errors of the HTTP client have no common class. The caller sees what is cached.
        hf_hub_download(name, file, revision=revision)
