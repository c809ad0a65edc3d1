"""Games in which groups of players with one module each send to an observer, and receive nothing."""

from itertools import islice

import networkx as nx
import numpy as np

import nashgossip as ng
from nashgossip.agents import blueprints

from .ways import SIZE, WAYS

GROUP, ROWS, MOVES = 20, 12, 2

OBSERVER = "observer"


def played(names, settings, **options):
    """Returns a run with a group for each of the named ways. Each player has rows of another shape."""
    sites = [f"{name} {k}" for name in names for k in range(GROUP)]
    rng = np.random.default_rng(0)
    x = np.concatenate([rng.exponential(size=(ROWS, SIZE)) @ rng.normal(size=(SIZE, SIZE)) for _ in [*sites, OBSERVER]])
    data = {"x": x, "site": np.repeat([*sites, OBSERVER], ROWS)}
    own = {"steps": 3, "batch": 8, "rate": 0.3} | options
    players = {site: {"kind": WAYS[site.split()[0]].module, "options": own} for site in sites}
    common = {"model.kind": "conditional-gaussian", "model.players": players, "play.moves": MOVES, "play.samples": 6}
    common |= {"data.holdout": 0, "data.test_share": 0, "play.measure": 0, "play.baseline": False, "after_play": []}
    graph = nx.DiGraph((site, OBSERVER) for site in sites)
    return ng.run_data(data, player="site", graph=graph, settings=common | settings, progress=False)


def assert_sent_as_alone(run, *, in_rounds):
    """Compares the message that the observer holds from each player with that of the player built by itself."""
    game = ng.start(run, progress=False)
    held = game.messages(OBSERVER)
    differing = set()
    for blueprint in blueprints(game._game, game.experiment.seed):
        site = blueprint.spec.owner
        if site == OBSERVER:
            continue
        # In asynchronous play, the number of a player's moves is random.
        candidates = islice(_messages_of(blueprint.build()), *((MOVES - 1, MOVES) if in_rounds else (10 * MOVES,)))
        if not any(np.allclose(held[site]["x"], one, atol=1e-3) for one in candidates):
            differing.add(site.split()[0])
    assert not differing


def _messages_of(player):
    move = player.open()
    while True:
        (message,) = move.messages.values()
        yield message.content["x"]
        move = player.move()
