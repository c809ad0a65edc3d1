"""Collects what an experiment states about the columns of its graph, event and latency files."""

from dataclasses import replace

from .....topology._support.roles import Columns, Roles
from ...experiment import Experiment


def topology_roles(experiment: Experiment) -> Roles:
    """Returns what the experiment states about the columns of `topology.file`."""
    roles = file_roles(experiment, experiment.topology.columns, "topology.columns")
    return replace(roles, timed=experiment.changes.kind == "contacts")


def file_roles(experiment: Experiment, columns: Columns, key: str) -> Roles:
    """Returns the roles that the setting `key` of an experiment gives to the columns of a file."""
    return Roles(columns, key, rules=experiment.topology.rules)
