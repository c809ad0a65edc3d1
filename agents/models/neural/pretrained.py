"""How models in folders of Hugging Face's format are loaded, and what can be wrong with them."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from .steps import MemoryLimitError


class PretrainedError(ValueError):
    """A pretrained model or tokenizer that cannot be loaded, or is not of the kind that is needed.

    Not `ArchitectureError`, which is about the state of a player's model.
    """


@contextmanager
def loading(what: str, name: Any, extra: str) -> Iterator[None]:
    """Says what to do where a library of Hugging Face cannot load something.

    Arguments:
        what: such as `model` or `tokenizer`.
        name: the folder, the name on the hub, or the settings of something new.
        extra: the extra of this package that brings the library.

    Raises:
        PretrainedError: in place of the error of the library.
    """
    try:
        yield
    except ModuleNotFoundError as error:
        raise PretrainedError(
            f"this needs the extra {extra!r}, and {error.name} is not installed: pip install '.[{extra}]', or "
            "make install-dev in a checkout"
        ) from None
    except (PretrainedError, MemoryLimitError):
        raise
    except Exception as error:
        cause = " ".join(str(error).split())
        if not isinstance(name, str | Path):
            raise PretrainedError(f"{what} cannot be made with the settings {name}: {cause:.300}") from error
        remedy = (
            f"it needs the files that save_pretrained writes, with weights as safetensors; the folder has "
            f"{', '.join(sorted(f.name for f in Path(name).iterdir())[:8]) or 'none'}"
            if Path(name).is_dir()
            else "there is no such folder, and the hub did not give it. Either name a folder that save_pretrained "
            "wrote, or download it where there is a connection (`hf download NAME`) and set HF_HOME to that cache"
        )
        raise PretrainedError(f"{what} {str(name)!r} cannot be loaded: {remedy}. ({cause:.300})") from error


@contextmanager
def without_progress() -> Iterator[None]:
    """Keeps transformers from drawing bars of its own while something is loaded or saved."""
    from transformers.utils import logging

    showing = logging.is_progress_bar_enabled()
    logging.disable_progress_bar()
    try:
        yield
    finally:
        if showing:
            logging.enable_progress_bar()
