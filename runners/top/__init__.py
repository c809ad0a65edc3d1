"""A simulator for networks of generative models that learn from each other's synthetic data.

This file is the package `nashgossip` itself. It exports the names that most programs need.

>>> from nashgossip import Game, PlayerSpec, attach_alpha, generate_graph, play
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from nashgossip.games import Game, Gaussian, PlayerSpec, load_dataset
    from nashgossip.runners import (
        design,
        draw_convergence,
        forecast,
        generate,
        load_experiment,
        play,
        predict,
        read_run,
        read_study,
        run_data,
        run_experiment,
        start,
        study,
        study_data,
    )
    from nashgossip.topology import attach_alpha, generate_graph, read_graph

_SUBPACKAGES = ("agents", "games", "runners", "topology")

_PLACES = {
    "games": ("Game", "Gaussian", "PlayerSpec", "load_dataset"),
    "runners": (
        "design",
        "draw_convergence",
        "forecast",
        "generate",
        "load_experiment",
        "play",
        "predict",
        "read_run",
        "read_study",
        "run_data",
        "run_experiment",
        "start",
        "study",
        "study_data",
    ),
    "topology": ("attach_alpha", "generate_graph", "read_graph"),
}
"""The names that are imported from each subpackage on first use."""

__all__ = [
    "Game",
    "Gaussian",
    "PlayerSpec",
    "attach_alpha",
    "design",
    "draw_convergence",
    "forecast",
    "generate",
    "generate_graph",
    "load_dataset",
    "load_experiment",
    "play",
    "predict",
    "read_graph",
    "read_run",
    "read_study",
    "run_data",
    "run_experiment",
    "start",
    "study",
    "study_data",
]


def __getattr__(name: str) -> Any:
    if name == "__version__":
        from importlib.metadata import version

        return version("nashgossip")
    if name in _SUBPACKAGES:
        return import_module(f"nashgossip.{name}")
    for folder, names in _PLACES.items():
        if name in names:
            from nashgossip.agents.garbage import allocating_in_bulk

            with allocating_in_bulk():  # A collection during the imports would visit all objects of torch.
                return getattr(import_module(f"nashgossip.{folder}"), name)
    raise AttributeError(f"module 'nashgossip' has no attribute {name!r}")


def __dir__() -> list[str]:
    return [*__all__, "__version__", *_SUBPACKAGES]
