"""The packages of the optional extras, and the advice on how to install them."""

import sys

from .notes import Note

_NEURAL = ("torch>=2.16", "torchmetrics>=1.9", "zuko>=1.6")

EXTRAS = {
    "audio": ("soundfile>=0.14",),
    "diffusion": (*_NEURAL, "diffusers>=0.44"),
    "language-models": (*_NEURAL, "datasets>=5.3", "httpx2>=2.18,!=2.19.0", "peft>=0.22", "transformers>=5.27"),
    "languages": ("wordfreq>=3.1",),
    "mlflow": ("mlflow-skinny>=3.19",),
    "neural": _NEURAL,
    "photographs": ("scikit-image>=0.26",),
    "privacy": ("dp-accounting>=0.6", "opacus>=1.6"),
    "sas-spss": ("pyreadstat>=1.3",),
    "tensorboard": ("tensorboardX>=2.6",),
    "wandb": ("wandb>=0.32",),
}
"""The requirements of each extra that a feature needs. A test compares them with `pyproject.toml`."""


def missing_extra(what: str, extra: str, module: str | None) -> str:
    """Returns the message for a feature, `what`, that cannot import a module of an extra.

    >>> print(missing_extra("a word list", "languages", "wordfreq"))
    a word list needs the extra 'languages', and wordfreq is not installed: pip install "wordfreq>=3.1"
    """
    return Note(
        f"{what} needs the extra {extra!r}, and {module} is not installed: {install_command(extra)}",
        kind="missing extra",
    )


def install_command(extra: str) -> str:
    """Returns the command that installs an extra.

    It names the packages themselves, because nashgossip is not on PyPI, and the user may have no checkout.
    """
    return "pip install " + " ".join(f'"{requirement}"' for requirement in EXTRAS[extra])


def is_instance(value: object, module: str, name: str) -> bool:
    """Tests for a class of an optional library, without importing it."""
    return isinstance(value, getattr(sys.modules.get(module), name, ()))
