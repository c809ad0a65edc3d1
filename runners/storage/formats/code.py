"""Converts the hashes by which earlier releases identified the code of users."""

from hashlib import sha256
from typing import Any

from ....topology._support.user_code.identity import CodeIdentity


def current_code_hash(stored: str, code: CodeIdentity) -> str:
    """Converts a stored hash of unchanged code. Up to 0.11, these hashes depended on the formatting."""
    return code.aliases.get(stored, stored)


def earlier_digests(code: CodeIdentity) -> list[str]:
    """Returns the digests under which releases up to 0.11 may have cached a model object."""
    return [alias for alias, current in code.aliases.items() if current == code.digest]


def current_code_entry(entry: Any, code: CodeIdentity) -> dict[str, Any]:
    """Returns the entry of `code.json` or `encoders.json` for `code`. No `environment` reproduces an older digest."""
    if not isinstance(entry, dict):
        entry = {"digest": entry}
    digest = current_code_hash(str(entry.get("digest")), code)
    source = None
    if entry.get("source") not in (None, sha256().hexdigest()[:32]):
        source = current_code_hash(str(entry["source"]), code)
    return {"environment": {"python": None}, **entry, "digest": digest, "source": source}
