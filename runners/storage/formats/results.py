"""Converts the records, summaries and preprocessors of earlier releases."""

import re
from collections.abc import Iterable, Mapping
from typing import Any

from ....topology._support.json_text import load_json
from ..paths import RunPath


def version_of(folder: RunPath) -> str | None:
    """Returns the version that began a run or study. The releases of the formats 1 to 4 were all called 0.1.0."""
    try:
        return str(load_json(folder / "about.json")["versions"]["nashgossip"])
    except OSError, ValueError, LookupError, TypeError:  # Damage is reported where the whole file is read.
        return None


def encoder_options(run: RunPath, kind: str) -> dict[str, str]:
    """Returns the options that reproduce the features of an encoder in a run without `encoders.json`."""
    pooling = {"image": "cls", "sentence": "mean"}.get(kind)
    return {"pooling": pooling} if pooling and version_of(run) == "0.5.0" else {}


def numbered_parts(paths: Iterable[RunPath], table: str) -> dict[int, RunPath]:
    """Returns the numbered files into which the formats 1 to 4 could divide a table of records, in their order.

    Format 1 called the measurements `looks`, and kept its newest rows in a stream after the last Parquet file.
    """
    names = "measurements|looks" if table == "measurements" else re.escape(table)
    parts: dict[int, RunPath] = {}
    for path in paths:
        match = re.fullmatch(rf"(?:{names})-([0-9]+)", path.stem)
        if match and (path.suffix == ".parquet" or (path.suffix == ".arrows" and int(match[1]) not in parts)):
            parts[int(match[1])] = path
    return dict(sorted(parts.items()))


def status_in(headline: str) -> dict[str, str]:
    """Returns the status of a run before format 8, which is its headline without the sentences on scores."""
    scores = " (Compared with training alone|The players care about|Always answering the).*"
    return {"ending": re.sub(scores, "", headline)}


def with_caveats(privacy: Mapping[str, Any], *, has_own_files: bool) -> dict[str, Any]:
    """Returns the section `privacy` of a summary with its sentences on what the budgets do not cover."""
    caveats = list(privacy.get("not_covered") or ())
    if "not_covered" not in privacy and privacy["epsilon_max"] is not None and has_own_files:  # There were no schemas.
        caveats = [
            "ε does not cover the kinds, categories and scales of the data, which were taken from the private rows."
        ]
    in_rows = [one for one in caveats if not one.startswith(("ε does not cover personal models", "the player metrics"))]
    return {"not_covered_in_rows": in_rows, **privacy, "not_covered": caveats}


def was_repaired(run: RunPath) -> bool:
    """Returns whether a run was played with `Preprocessing.repairs`, which releases up to 0.10 did not have."""
    file = run / "preprocessor.json"
    return file.is_file() and b'"repairs": true' in file.read_bytes()


def current_preprocessors(stored: Mapping[str, Any], *, reads_texts: bool) -> dict[str, Any]:
    """Returns the content of `preprocessor.json` with the current keys and values.

    Before format 11, only a run that `reads_texts` with the source `text` normalised them.
    """
    replaced = {"integers": {"kept": "counts"}, "imputation": {"none": "row mean"}}
    settings = {"normal_texts": reads_texts, **stored["settings"]}
    for key, values in replaced.items():
        settings[key] = values.get(settings[key], settings[key])
    fitted = []
    for entry in stored["fitted"]:
        scales = {name: [0.0, 1.0, typical, True] for name, typical in entry.get("pixels", {}).items()}
        fitted.append({"orders": [], "limits": {}, "scales": scales, **entry})
    return {"settings": settings, "fitted": fitted}
