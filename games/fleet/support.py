"""The features that a game of arrays supports. Unlike the game itself, this module does not import SciPy."""

from ..game_features import Support


class NoShortcutError(ValueError):
    """A game cannot be played as a `FleetGame`, because the mean of a message cannot be sampled without its rows.

    It differs from `NoClosedFormError`, as such a game may still have an equilibrium in closed form.
    """


AS_ARRAYS = Support(
    "a fleet",
    {"gossip.fan_out", "gossip.fresh", "gossip.sampling", "gossip.encoding"},
    error=NoShortcutError,
)
"""The features of players that a `FleetGame` and its `FleetSchedule` can represent."""
