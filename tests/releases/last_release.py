"""The release whose manual programs may rely on, and the exceptions. A new release starts without exceptions."""

from .recorded import RECORDED

LAST = RECORDED / "0.11.0"

COMMIT = "b2311582"
"""The newest release that has a folder among the published ones."""

BREAKS = {
    "The release and the sender are stages of the player: use model.release, model.sender and privacy.": [
        *(f"agents.TreeModel({name}=)" for name in ("faithful", "resample", "target", "privacy", "plan")),
        *(f"agents.LowRankMixtureModel({name}=)" for name in ("faithful", "resample", "privacy", "plan", "bounds")),
        *(f"agents.NaiveBayesModel({name}=)" for name in ("privacy", "plan", "bounds")),
    ],
}
"""The reason for each deliberate break, and what it breaks."""

STOPPED = {"guides-modalities.md": "has no option 'faithful'; set model.release=public"}
"""The examples, programs and stored functions that a deliberate break stops, with a part of the error that they get."""


def is_exempt(broken: str) -> bool:
    """Returns whether something that `test_contract.py` misses is a deliberate break, or was never promised."""
    return "(_" in broken or any(broken in names for names in BREAKS.values())  # A private argument is no promise.
