"""The selection of AMD GPUs in the form that Ray accepts."""

from collections.abc import Mapping


def hip_variables(variables: Mapping[str, str]) -> dict[str, str]:
    """Returns the environment variables that Ray needs in addition to `variables`.

    Slurm selects AMD GPUs with `ROCR_VISIBLE_DEVICES`, which Ray refuses unless `HIP_VISIBLE_DEVICES` is set too. The
    second variable selects among the GPUs that the first leaves visible, so its indices start at 0.

    >>> hip_variables({"ROCR_VISIBLE_DEVICES": "2,3"})
    {'HIP_VISIBLE_DEVICES': '0,1'}
    """
    selected = variables.get("ROCR_VISIBLE_DEVICES")
    if selected is None or "HIP_VISIBLE_DEVICES" in variables:
        return {}
    # Slurm gives CUDA's variable the same value. Another value is the user's own selection, which HIP also reads.
    if (own := variables.get("CUDA_VISIBLE_DEVICES", selected)) != selected:
        return {"HIP_VISIBLE_DEVICES": own}
    count = 0 if selected in ("", "-1", "NoDevFiles") else len(selected.split(","))
    return {"HIP_VISIBLE_DEVICES": ",".join(map(str, range(count)))}
