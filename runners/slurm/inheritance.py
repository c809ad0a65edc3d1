"""The environment variables that a job inherits when it is submitted from inside another job."""

from collections.abc import Mapping

_MEMORY = {"SLURM_MEM_PER_NODE": "MinMemoryNode", "SLURM_MEM_PER_CPU": "MinMemoryCPU"}

_GPUS = ("SLURM_GPUS_ON_NODE", "SLURM_JOB_GPUS", "SLURM_STEP_GPUS")

RESOURCE_VARIABLES = frozenset({*_MEMORY, *_GPUS})
"""The variables from which a job reads its memory and GPUs. Slurm overwrites only those that apply to the job."""


def stale_variables(job: Mapping[str, str]) -> set[str]:
    """Returns the `RESOURCE_VARIABLES` that do not apply to a job, given the fields of its record.

    >>> stale_variables({"MinMemoryNode": "16G", "JOB_GRES": "gpu:2"})
    {'SLURM_MEM_PER_CPU'}
    """
    stale = {name for name, field in _MEMORY.items() if job.get(field, "0") == "0"}
    resources = [value for field, value in job.items() if "GRES" in field.upper() or "TRES" in field.upper()]
    return stale if any("gpu" in value for value in resources) else stale | set(_GPUS)
