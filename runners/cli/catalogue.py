"""The built-in experiments and studies, grouped by purpose."""

from typing import TypedDict

from ..experiments.files.built_in import built_in_names

_GROUPS = {
    "First steps": ("ring mixed-models demo digits", "alpha-sweep baselines"),
    "Images": (
        "niid-bench data-or-parameters x-rays digits-hvae three-kinds painters crowd",
        "niid-bench data-or-parameters x-rays",
    ),
    "Tables": ("census heart-disease hospitals tables", ""),
    "Texts": ("languages eight-languages writers two-bases", "eight-languages"),
    "Several views or modalities": ("six-views speech-and-images hospitals-images", "six-views"),
    "Graphs and weights": (
        "two-anchors rewiring failing-edges elastic",
        "topology-zoo neural-zoo changing-graphs overlays averaging",
    ),
    "Asynchrony and unreliable networks": (
        "poisson delay loss stragglers churn partition",
        "sync-or-async delay-loss staleness",
    ),
    "Traffic and sampling noise": ("one-neighbour fresh damping decreasing-step", "communication"),
    "Large games": ("fleet fleet-million", "scale"),
    "Privacy and attacks": ("private private-images poisoned", "privacy privacy-utility private-images"),
    "Model collapse": (
        "collapse",
        "collapse collapse-condition collapse-map collapse-and-sampling replacing vanishing-words",
    ),
    "Remedies for model collapse": (
        "",
        "real-share golden-ratio two-tasks accumulating bounded-error memory neural-memory verifiers neural-verifiers "
        "curation writers-ecosystem neural-ecosystem",
    ),
    "The original paper": (
        "mnist-split fashion polymnist",
        "equilibrium split-digits few-labels figure-1-small figure-2-small figure-1 figure-2 figure-3",
    ),
}
"""The names of the experiments and of the studies for each purpose, in the order in which they are listed."""


class Group(TypedDict):
    """The descriptions of the experiments and studies that share a purpose, by name."""

    purpose: str
    experiments: dict[str, str]
    studies: dict[str, str]


def catalogue() -> list[Group]:
    """Returns the groups of built-in experiments and studies, beginning with those for new users."""
    experiments, studies = built_in_names("experiments"), built_in_names("studies")
    return [
        Group(
            purpose=purpose,
            experiments={name: experiments[name] for name in experiment_names.split()},
            studies={name: studies[name] for name in study_names.split()},
        )
        for purpose, (experiment_names, study_names) in _GROUPS.items()
    ]
