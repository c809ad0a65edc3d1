"""
A model of your own
===================

Any object with a ``space`` attribute and four methods can be a player's model. It needs no base class and no
registration. This example implements a histogram in twenty lines.
"""

# %%
# ``learn`` receives the player's private rows and the rows that its neighbours generated, each source with its weight
# α. ``generate`` must take all its randomness from the given generator ``rng``. ``state`` and ``load`` save and restore
# everything that later calls depend on.

import numpy as np

from nashgossip.games import Space, Variable


class Histogram:
    edges = np.linspace(0.0, 1.0, 31)

    def __init__(self):
        self.space = Space((Variable("x", "real", low=0.0, high=1.0),))
        self.shares = np.full(30, 1 / 30)

    def learn(self, sources, rng):
        weighted = [s.weight * np.histogram(s.batch["x"], self.edges)[0] / len(s.batch) for s in sources]
        self.shares = np.sum(weighted, axis=0) / np.sum(weighted)

    def generate(self, n, rng):
        bins = rng.choice(len(self.shares), size=n, p=self.shares)
        return self.space.batch({"x": rng.uniform(self.edges[bins], self.edges[bins + 1])})

    def state(self):
        return {"shares": self.shares.copy()}

    def load(self, state):
        self.shares = np.array(state["shares"])


# %%
# ``check_model`` tests the model interface. For example, it checks that the model respects the weights, that a restored
# model continues exactly as the original does, and that no global random generator is used. If checks fail, it raises
# an error that names each of them.

from nashgossip.agents import check_model

for name in check_model(Histogram):
    print("passed:", name)

# %%
# Four players form a ring. Their data is non-IID: each player's values lie in a different part of the unit interval.

from nashgossip.games import Game, PlayerSpec
from nashgossip.runners import Rounds, play
from nashgossip.topology import attach_alpha, blend, generate_graph, influence

G = attach_alpha(generate_graph("ring", n=4), self_weight=0.4)
space, rng = Histogram().space, np.random.default_rng(0)
data = {i: space.batch({"x": rng.beta(2 + 6 * i, 20 - 6 * i, 2000)}) for i in G}
game = Game(G, {i: PlayerSpec(model=Histogram, data=data[i], samples=1000) for i in G})
outcome = play(game, Rounds(), moves=40, measure=20_000)
outcome

# %%
# A histogram can represent any mixture of histograms, so the equilibrium is known. Each player generates the mixture of
# all players' data, weighted by its row of the influence matrix B. The same result holds for any model that can
# represent these mixtures.

import matplotlib.pyplot as plt

own = np.stack([np.histogram(data[i]["x"], Histogram.edges)[0] / len(data[i]) for i in G])
predicted = blend(G, own)
print("influence matrix:", influence(G).round(2), sep="\n")

figure, panels = plt.subplots(1, 4, figsize=(11, 2.8), sharey=True, layout="constrained")
for i, panel in zip(G, panels, strict=True):
    made = np.histogram(outcome.after[i]["x"], Histogram.edges)[0] / len(outcome.after[i])
    panel.stairs(own[i], Histogram.edges, color="0.8", fill=True, label="own data")
    panel.stairs(made, Histogram.edges, color="tab:blue", label="generated")
    panel.stairs(predicted[i], Histogram.edges, color="black", linestyle="--", label="predicted")
    panel.set(xlabel="value $x$", title=f"Player {i}")
    print(f"player {i}: total variation distance to the prediction {abs(made - predicted[i]).sum() / 2:.3f}")
panels[0].set_ylabel("probability per bin")
panels[0].legend(frameon=False, fontsize="small")
plt.show()
