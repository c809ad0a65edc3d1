"""Divides one data set among simulated sites, if the data names none."""

from typing import Any

from ....topology._support.notes import Note, Remedy
from .file_kinds import MEDIA
from .layout import Layout

SIMULATED_SITES = 3
"""The number of sites among which one data set is divided. The time of a run grows with its square."""

_CONCENTRATION = 0.5
"""The parameter of the label skew, as in NIID-Bench."""

_FEWEST_ROWS = 5
_FEWEST_GROUPS = 2
"""The smallest numbers of rows and of groups that leave each site some to train on and some to hold out."""


def simulate_sites(data: dict[str, Any], layout: Layout, *, has_label: bool) -> str:
    """Adds the default split to the section `data`, and returns the note that says so."""
    split = data.get("split", {})
    method = "by data.split" if split else "at random into equal parts (IID), which differ only by chance"
    if has_label and split.get("kind", "dirichlet") == "dirichlet":
        minimum = _FEWEST_GROUPS if data.get("group") else _FEWEST_ROWS
        options = {"concentration": _CONCENTRATION, "minimum": minimum, **split.get("options", {})}
        data["split"] = {"kind": "dirichlet", **split, "options": options}
        method = f"at random, with label skew (Dirichlet {options['concentration']})"
    by_column = Note("add ", Remedy("data.player", "COLUMN"), ", or use one file per site")
    remedy = "use folders SITE/CLASS, or SITE/FILE" if layout.kind in MEDIA else by_column
    return Note(f"the sites are simulated: the rows are divided {method}; for real sites, ", remedy)
