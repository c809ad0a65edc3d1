"""Warns if the relative path of an input means different files in the folders that are searched."""

import os
from collections.abc import Collection

from ....games.data.errors import warn_misread
from .input_record import have_same_content
from .inputs import Input, Inputs, exists, normalised


def warn_of_namesakes(inputs: Inputs, given: Collection[str]) -> None:
    """Warns of each input for which the working directory and the experiment's folder hold different files.

    `given` holds the `normalised` paths that come from settings, and not from the experiment file.
    """
    by_name = {normalised(one.name): one for one in reversed(inputs.entries)}
    for name, one in by_name.items():
        if name not in given and (other := _namesake(one, inputs)) is not None:
            warn_misread(
                f"{one.key} is {one.name}, so {one.location} is read, and not {other}, which differs from it; give the "
                "full path to choose one"
            )


def _namesake(one: Input, inputs: Inputs) -> str | None:
    if one.folder is None or one.location is None:
        return None
    if one.role == "unchecked" and not os.path.isfile(one.location):  # All copies of a public data set are alike.
        return None
    folders = [os.path.abspath(place) for place in inputs.search.places(one.name) if exists(place, one.name, one.role)]
    here = os.path.abspath("")
    if len(folders) < 2 or here not in folders[:2]:
        return None
    if have_same_content(folders[0], folders[1], one.name):
        return None
    return os.path.join(folders[1], one.name)
