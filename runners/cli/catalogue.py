"""The built-in experiments and studies, grouped by purpose."""

from typing import TypedDict

from ..experiments.files.built_in import built_in_names

_GROUPS = {
    "First steps": ("ring mixed-models demo digits", "alpha-sweep baselines"),
    "Images": (
        "niid-bench data-or-parameters x-rays three-kinds painters crowd",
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
        "digits-hvae mnist-split fashion polymnist",
        "equilibrium split-digits few-labels figure-1-small figure-2-small figure-1 figure-2 figure-3",
    ),
}
"""The names of the experiments and of the studies for each purpose, in the order in which they are listed."""


_SHOWN_GROUPS = ("First steps", "The original paper")
_IN_GUIDES = ("hospitals", "speech-and-images", "churn", "fleet", "poisoned")
"""The experiments of the other groups that the README, the tutorials and the guides play."""


class Group(TypedDict):
    """The descriptions of the experiments and studies that share a purpose, by name."""

    purpose: str
    experiments: dict[str, str]
    studies: dict[str, str]


def catalogue(*, complete: bool) -> list[Group]:
    """Returns the groups of built-in experiments and studies, beginning with those for new users.

    Unless the result is `complete`, it has only the first steps, the paper, and the experiments of the guides.
    """
    experiments, studies = built_in_names("experiments"), built_in_names("studies")
    groups = []
    for purpose, (experiment_names, study_names) in _GROUPS.items():
        is_whole = complete or purpose in _SHOWN_GROUPS
        runs = {name: experiments[name] for name in experiment_names.split() if is_whole or name in _IN_GUIDES}
        if runs or is_whole:
            sweeps = {name: studies[name] for name in study_names.split() if is_whole}
            groups.append(Group(purpose=purpose, experiments=runs, studies=sweeps))
    return groups
