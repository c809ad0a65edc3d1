"""The packages of the optional extras, and the advice on how to install them."""

import sys

from .notes import Note

_NEURAL = ("torch>=2.9", "torchmetrics>=1.4", "zuko>=1.3")

EXTRAS = {
    "audio": ("soundfile>=0.13",),
    "diffusion": (*_NEURAL, "diffusers>=0.35"),
    "language-models": (*_NEURAL, "datasets>=4", "peft>=0.17", "transformers>=5"),
    "languages": ("wordfreq>=3.1",),
    "mlflow": ("mlflow-skinny>=3.4",),
    "neural": _NEURAL,
    "photographs": ("scikit-image>=0.24",),
    "privacy": ("dp-accounting>=0.6", "opacus>=1.6"),
    "sas-spss": ("pyreadstat>=1.2.8",),
    "tensorboard": ("tensorboardX>=2.6.2",),
    "wandb": ("wandb>=0.22",),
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
