"""Lets a study keep the trials whose code an earlier version has identified."""

import json
import logging
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from typing import Any

from ....topology._support.json_text import load_json
from ....topology._support.user_code.identity import CodeIdentity
from ...storage.atomic import write_whole
from ...storage.paths import RunPath, listing
from ..code_digest import code_digest

_OLD_LENGTH = 16
"""The length of a `code_digest`. Current digests are longer."""


def upgrade_digests(revisions: Sequence[RunPath], code: Mapping[tuple[str, str], tuple[Any, CodeIdentity]]) -> None:
    """Replaces each stored `code_digest` that still matches the user's code by the current digest.

    Any other old digest stays, and so counts as an edit.

    Arguments:
        revisions: the locked directory of a study, and those of its earlier revisions.
        code: each object with its identity, by the key and the name under which a trial's result holds its digest.
    """
    if not code:
        return

    @cache
    def old_digest(key: str, name: str) -> str | None:
        try:
            return code_digest(code[key, name][0], plug_in=key == "sources")
        except Exception:  # The code had a digest when it was stored, so it has changed.
            return None

    upgraded = set()
    for file, content in _stored_files(revisions):
        records = {"metric_code": content} if file.name == "metric_code.json" else content
        for (key, name), (_, identity) in code.items():
            stored = records.get(key, {}).get(name, "")
            if len(stored) == _OLD_LENGTH and stored == old_digest(key, name):
                records[key][name] = identity.digest
                write_whole(file, (json.dumps(content) + "\n").encode())
                upgraded.add(name)
    if upgraded:
        logging.getLogger(__name__).warning(
            "the trials of an earlier version are kept, but some parts of %s, such as networks, are not checked, "
            "because that version did not record them; if you have edited these since, choose another --out",
            " and ".join(sorted(upgraded)),
        )


def _stored_files(revisions: Sequence[RunPath]) -> Iterator[tuple[RunPath, dict[str, Any]]]:
    for folder in revisions:
        files = [*listing(folder / "trials"), *listing(folder / "tuning" / "trials"), folder / "metric_code.json"]
        for file in files:
            if file.suffix != ".json" or not file.is_file():
                continue
            try:
                content = load_json(file, dict)
            except ValueError:  # The study reports a damaged file when it reads it.
                continue
            yield file, content
