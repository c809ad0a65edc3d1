"""
A run in a notebook
===================

This example displays the result of a run in a notebook, converts it to data frames and plots it. Each plotting function
creates one figure.
"""

# %%
# Every experiment of the command line is also available in Python, with the same keys. This is the ``digits``
# experiment of ``make demo``, played in synchronous rounds in the current process instead of on Ray actors.

from nashgossip.runners import build_game, load_experiment, play

digits = load_experiment("digits", ["runner=rounds", "play.moves=60", "play.measure=1000"])
game = build_game(digits)
outcome = play(game, digits.play.runner, seed=digits.seed, moves=digits.play.moves, measure=digits.play.measure)
outcome

# %%
# The data frame has one row per player. Each player has real images of only two digits (label skew), and learns to
# generate all ten. ``error`` is the distance to the equilibrium, and ``floor`` is its predicted value, the noise floor.

outcome.frame()[["player", "own_classes", "generates", "error", "floor"]].round(4)

# %%
# The next plot compares the class proportions of each player's generated digits with the proportions that the influence
# matrix predicts.

from nashgossip.runners import draw_mixtures

mixtures = draw_mixtures(outcome)

# %%
# These are samples from the players' models before and after the game.

from nashgossip.runners import draw_samples

samples = draw_samples(outcome)

# %%
# The command ``nashgossip run`` writes a run directory. ``read_run`` opens it, and gives access to the recorded metrics
# as pandas data frames and to the graph, which some plots need.

import tempfile

from nashgossip.runners import draw_graph, read_run
from nashgossip.runners.cli.main import app

folder = tempfile.TemporaryDirectory()
app(["run", "ring", "--out", f"{folder.name}/ring", "--json"], standalone_mode=False)
view = read_run(f"{folder.name}/ring")
view.frame("players").tail()

# %%
# The last plot shows the ring, with each player coloured by its final regret.

graph = draw_graph(view, by="regret")
folder.cleanup()
