"""A peer sampler that chooses the neighbour whose newest message is the oldest. Run the file, or in this folder:

    nashgossip run ring --trust oldest --set gossip.order=oldest:Oldest

`context.ages` holds the age of each peer's newest message in the player's moves, or infinity if there is none.
"""

from collections import Counter

import numpy as np

from nashgossip import Game, Gaussian, PlayerSpec, attach_alpha, generate_graph, play
from nashgossip.games import Gossip


class Oldest:
    def __init__(self):
        self.chosen = Counter()  # each player has its own copy, which is checkpointed

    def __call__(self, context):
        peer = max(context.peers, key=lambda j: (context.ages[j], -self.chosen[j]))
        self.chosen[peer] += 1
        return [peer]


if __name__ == "__main__":
    graph, rng = attach_alpha(generate_graph("ring", n=6), 0.3), np.random.default_rng(0)
    gossip = Gossip(order=Oldest())
    specs = {i: PlayerSpec(Gaussian((2,)), data=rng.normal(i, 1, (200, 2)), gossip=gossip) for i in graph}
    print(play(Game(graph, specs), moves=200))
