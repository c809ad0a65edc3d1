"""Generators of numeric tables for the study of convergence: two faulty ones, and a small torch network."""

from collections.abc import Sequence

import numpy as np
import torch

from nashgossip.agents import Source, State
from nashgossip.games import Batch, ModelTags, Space

_ROWS = 4000


def _mixture(space: Space, sources: Sequence[Source], rng: np.random.Generator) -> np.ndarray:
    parts = [rng.choice(one.batch.matrix(space.names), round(_ROWS * one.weight)) for one in sources]
    return rng.permutation(np.concatenate(parts))


def _batch(space: Space, values: np.ndarray) -> Batch:
    return space.batch(dict(zip(space.names, values.T, strict=True)))


class Faulty:
    """Resamples its training rows. It can ignore all messages, or multiply the variance by a factor."""

    model_tags = ModelTags(label=True, release="public")

    def __init__(self, space: Space, deaf: bool = False, variance: float = 1.0) -> None:
        self.space = space
        self._deaf = deaf
        self._variance = variance
        self._rows = np.zeros(0)

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Keeps a sample of the mixture."""
        rows = _mixture(self.space, [one for one in sources if one.own or not self._deaf], rng)
        mean = rows.mean(axis=0)
        self._rows = mean + np.sqrt(self._variance) * (rows - mean)

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Draws n of the kept rows."""
        return _batch(self.space, rng.choice(self._rows, n))

    def state(self) -> State:
        """Returns the kept rows."""
        return {"rows": self._rows}

    def load(self, state: State) -> None:
        """Restores them."""
        self._rows = state["rows"]


class EnergyNetwork:
    """Maps normal noise to rows. Each move takes 100 gradient steps on the energy distance to the mixture."""

    model_tags = ModelTags(label=True)

    def __init__(self, space: Space, seed: int = 0) -> None:
        self.space = space
        with torch.random.fork_rng():
            torch.manual_seed(seed)
            layers = torch.nn.Linear(8, 64), torch.nn.SiLU(), torch.nn.Linear(64, len(space.names))
            self.network = torch.nn.Sequential(*layers).double()

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Continues the training."""
        rows = _mixture(self.space, sources, rng)
        optimiser = torch.optim.Adam(self.network.parameters(), 3e-3)
        for _ in range(100):
            real = torch.from_numpy(rng.choice(rows, 128))
            generated = self._draw(128, rng)
            loss = 2 * torch.cdist(generated, real).mean() - torch.pdist(generated).mean()
            optimiser.zero_grad()
            loss.backward()
            optimiser.step()

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Draws n rows."""
        return _batch(self.space, self._draw(n, rng).detach().numpy())

    def state(self) -> State:
        """Returns the weights."""
        return {name: values.numpy().copy() for name, values in self.network.state_dict().items()}

    def load(self, state: State) -> None:
        """Restores them."""
        self.network.load_state_dict({name: torch.tensor(values) for name, values in state.items()})

    def _draw(self, n: int, rng: np.random.Generator) -> torch.Tensor:
        return self.network(torch.from_numpy(rng.standard_normal((n, 8))))
