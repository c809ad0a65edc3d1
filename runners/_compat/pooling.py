"""Version 0.5.0 pooled the tokens of all pretrained encoders in one way. Its stored models need those features."""

from collections.abc import Iterable, Mapping
from typing import Any

from ...topology._support.json_text import load_json
from ..storage.paths import RunPath

_POOLING = {"image": "cls", "sentence": "mean"}


def options_of_unrecorded(run: RunPath, kind: str) -> dict[str, str]:
    """Returns the options that reproduce the features of an encoder in a run without `encoders.json`."""
    if kind not in _POOLING:
        return {}
    versions = load_json(run / "about.json", dict).get("versions", {})
    if versions.get("nashgossip") != "0.5.0":
        return {}
    return {"pooling": _POOLING[kind]}


def pooling_note(finished: Iterable[Mapping[str, Any]], digests: Mapping[int, Mapping[str, str]]) -> str | None:
    """Returns a warning if a study keeps trials whose networks were not recorded. `digests` are those of its points."""
    unrecorded = set[str]()
    for result in finished:
        unrecorded |= digests.get(result["row"]["point"], {}).keys() - result.get("sources", {}).keys()
    networks = sorted(name for name in unrecorded if name.startswith("the network "))
    if not networks:
        return None
    return (
        "trials of nashgossip 0.5.0 are kept, which took the mean token of a text and the first token of an image; if "
        f"{' or '.join(networks)} has another pooling of its own, new trials are not comparable with them, so choose "
        "another --out"
    )
