"""Plays a module, texts, a transformer, functions, a fork and a designed graph into the working directory.

An archive holds this file beside its runs, which import it as `own_games`.
"""

import numpy as np
import pandas as pd
import torch
from sklearn.datasets import load_digits

import nashgossip as ng

SMALL = {"play.moves": 2, "play.samples": 100, "play.runner": "rounds", "after_play": [], "seed": 3}


class Noisy(torch.nn.Module):
    """Generates the mean image with noise."""

    def __init__(self, shape):
        super().__init__()
        self.mean = torch.nn.Parameter(torch.zeros(shape))

    def loss(self, x):
        return (x - self.mean).square().mean()

    def sample(self, n):
        return self.mean + 0.1 * torch.randn(n, *self.mean.shape)


class Shrinking:
    """Sends ten rows fewer in each call, so it has a state."""

    def __init__(self):
        self.rows = 100

    def __call__(self, context):
        self.rows -= 10
        return context.rows.select(np.arange(self.rows))


def first_half(context):
    return context.rows.select(np.arange(len(context.rows) // 2))


def play():
    digits = load_digits()
    images = {"x": digits.images[:200], "site": digits.target[:200] % 2}
    module = {"model.kind": Noisy, "model.options": {"steps": 40, "rate": 0.05}}
    ng.run_data(images, player="site", settings=SMALL | module, out="module")

    rng = np.random.default_rng(0)
    words = {"sea": ["tide", "gull", "sail", "rope"], "land": ["hill", "barn", "mill", "lane"]}
    texts = {site: [" ".join(rng.choice(own, 6)) for _ in range(60)] for site, own in words.items()}
    ng.run_data(texts, settings=SMALL, out="texts")
    architecture = {"model_type": "gpt2", "n_embd": 8, "n_layer": 1, "n_head": 1, "n_positions": 160}
    options = {"model": architecture, "warmup": 60, "steps": 20, "rate": 0.05}
    transformer = {"model.kind": "causal-lm", "model.options": options}
    ng.run_data(texts, settings=SMALL | transformer | {"play.samples": 20}, out="transformer")

    table = {"x": rng.normal(size=(200, 2)), "site": np.arange(200) % 2}
    functions = {"gossip.send": Shrinking, "gossip.receive": first_half}
    ng.run_data(table, player="site", settings=SMALL | functions, out="functions")

    sites = np.arange(400) % 4
    frame = pd.DataFrame({"site": np.take(list("abcd"), sites), "u": rng.normal(sites), "v": rng.normal(-sites)})
    design = ng.design(frame, player="site", max_neighbours=1)
    designed = design.settings | SMALL
    ng.run_data(frame, player="site", graph=design.graph, settings=designed, out="designed")

    game = ng.start(frame, player="site", graph="ring", settings=SMALL).advance(moves=1)
    game.fork(graph="complete", out="fork").finish()
