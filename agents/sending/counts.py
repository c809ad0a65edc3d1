"""The names of a sender's counts. Like all counts of a player, they reach checkpoints and the driver."""

PASSED_ON = "passed_on"
"""The moves whose mixture could be passed on."""

NOT_PASSED_ON = "not_passed_on"
"""The moves whose mixture could not be passed on, so that their messages were generated."""

WITHHELD = "withheld"
"""The copies that were not sent."""

SILENCED = "silenced"
"""The messages that were not sent, because all their rows were copies."""
