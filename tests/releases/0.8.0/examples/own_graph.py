"""
A graph of your own
===================

The graph and its weights determine how much each player's data contributes to each model at equilibrium. This example
computes these contributions for a hand-written graph, and then plays a game on it.
"""

# %%
# Any networkx graph can be used. An edge (j, i) means that player i learns from player j. Here Lyon sends to Oslo, Rome
# and Bern, and Bern learns only from Lyon. The second argument of ``attach_alpha`` is the weight that each player gives
# to its own data.

import networkx as nx
import numpy as np

from nashgossip.topology import attach_alpha, effective_sources, influence, spectral_radius

labs = nx.DiGraph(
    [
        ("Lyon", "Oslo"),
        ("Lyon", "Rome"),
        ("Lyon", "Bern"),
        ("Oslo", "Rome"),
        ("Rome", "Oslo"),
        ("Oslo", "Lyon"),
        ("Rome", "Lyon"),
        ("Kiel", "Lyon"),
    ]
)
G = attach_alpha(labs, {"Oslo": 0.3, "Rome": 0.3, "Lyon": 0.2, "Bern": 0.5, "Kiel": 1.0})
for player, row, sources in zip(G, influence(G), effective_sources(G), strict=True):
    print(f"{player}: {dict(zip(G, row.round(2).tolist(), strict=True))}, {sources:.1f} effective sources")
print("the error shrinks by a factor of", round(spectral_radius(G), 3), "per round")

# %%
# Kiel has no incoming edge, so its model depends only on its own data. Kiel and Oslo are both two edges away from Bern,
# but Kiel's data has more influence on Bern's model, because Kiel gives its own data a larger weight.
#
# A game places a player at every node. These players fit Gaussians, for which the equilibrium has a closed form.

from nashgossip.games import Game, Gaussian, PlayerSpec, equilibrium
from nashgossip.runners import Rounds, play

family, rng = Gaussian((2,)), np.random.default_rng(0)
centres = {"Oslo": (0.0, 4.0), "Rome": (0.0, -4.0), "Lyon": (0.0, 0.0), "Bern": (4.0, 0.0), "Kiel": (-4.0, 2.0)}
specs = {p: PlayerSpec(family, data=family.sample(np.array(centres[p]), 500, rng), samples=500) for p in G}
game = Game(G, specs)
outcome = play(game, Rounds(), moves=60, measure=500)
outcome

# %%
# The left panel shows the influence matrix. The right panel shows the final samples of each player, together with the
# mean of its own data and its mean at equilibrium.

import matplotlib.pyplot as plt

figure, panels = plt.subplots(1, 2, figsize=(10, 4), layout="constrained")
shares = panels[0].imshow(influence(G), cmap="cividis", vmin=0, vmax=1)
panels[0].set_xticks(range(len(G)), list(G))
panels[0].set_yticks(range(len(G)), list(G))
panels[0].set(xlabel="owner of the data", ylabel="owner of the model", title="Influence matrix")
figure.colorbar(shares, ax=panels[0], label="fraction of the model")
for p, mean, colour in zip(
    G, equilibrium(game), ("tab:blue", "tab:orange", "tab:green", "tab:red", "tab:purple"), strict=True
):
    x = outcome.after[p]["x"]
    panels[1].scatter(x[:, 0], x[:, 1], s=3, alpha=0.3, color=colour)
    panels[1].plot(*centres[p], "s", color=colour, markerfacecolor="none")
    panels[1].plot(*mean, "o", color=colour, markeredgecolor="black", label=p)
panels[1].plot([], [], "ks", markerfacecolor="none", label="mean of own data")
panels[1].plot([], [], "o", color="0.7", markeredgecolor="black", label="mean at equilibrium")
panels[1].set(xlabel="$x_1$ (data units)", ylabel="$x_2$ (data units)", title="Generated samples")
panels[1].legend(frameon=False, loc="center left", bbox_to_anchor=(1, 0.5))
panels[1].set_aspect("equal")
plt.show()

# %%
# A graph file stores the weights α without rounding, and any experiment can use it:
# ``nashgossip run ring --set "topology={file: labs.graphml}"``.

import tempfile
from pathlib import Path

from nashgossip.topology import read_graph, write_graph

with tempfile.TemporaryDirectory() as folder:
    write_graph(G, Path(folder) / "labs.graphml")
    same = (influence(read_graph(Path(folder) / "labs.graphml")) == influence(G)).all()
    print("the graph from the file has the same influence matrix:", same)
