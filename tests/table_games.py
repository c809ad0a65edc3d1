"""Random games of joint tables and the law of their noise."""

from dataclasses import replace
from functools import partial
from itertools import islice, pairwise
from typing import Literal

import networkx as nx
import numpy as np
from scipy.special import ndtr

from nashgossip.agents import JointTable
from nashgossip.agents.models.seeding import draw_seed
from nashgossip.games import Batch, Game, GameError, PlayerSpec, Space, StepSize, Variable
from nashgossip.games.families import Cells
from nashgossip.games.families.base import Array
from nashgossip.games.theory.joint_tables import Linearised, TableGame
from nashgossip.topology import attach_alpha

VALUES = {"a": 2, "b": 2, "c": 3, "d": 2, "e": 3, "f": 2}


def random_table_game(
    players: int,
    rng: np.random.Generator,
    *,
    variables: int = 3,
    whole: int = 60,
    partial_rows: int = 40,
    samples: int = 400,
    self_weight: float = 0.3,
    smoothing: float = 5.0,
    step: StepSize | None = None,
    start: Literal["data", "reference"] = "data",
) -> Game:
    """Returns a game in which each player has a joint table over some of six variables, and its own distribution.

    A player has `whole` complete rows, and `partial_rows` rows that lack one variable. It receives from at least one
    player with which it shares a variable.
    """
    pool = [Variable(n, "binary") if k == 2 else Variable(n, "categorical", categories=k) for n, k in VALUES.items()]
    for _ in range(1000):
        spaces = [
            Space(tuple(pool[k] for k in sorted(rng.choice(len(pool), variables, replace=False))))
            for _ in range(players)
        ]
        graph = nx.gnp_random_graph(players, 0.6, seed=draw_seed(rng), directed=True)
        graph.remove_edges_from([(j, i) for j, i in graph.edges if not {*spaces[j].names} & {*spaces[i].names}])
        if all(degree for _, degree in graph.in_degree()):
            break
    else:
        raise GameError(
            f"no graph found in which {players} players share some of {variables} variables; use more variables"
        )
    specs = {}
    for player, space in enumerate(spaces):
        cells = Cells(space)
        law = rng.dirichlet(np.ones(cells.count))
        rows = cells.rows(rng.choice(cells.count, whole + partial_rows, p=law))
        parts: list[Batch] = [rows.select(slice(0, whole))] if whole else []
        if partial_rows:
            parts.append(rows.select(slice(whole, None)).restrict(Space(space.variables[:-1])))
        model = partial(JointTable, space, smoothing=smoothing, step=step)
        specs[player] = PlayerSpec(model=model, data=tuple(parts) or None, samples=samples, start=start)
    return Game(attach_alpha(graph, self_weight), specs)


def predicted_tables(game: Game, rounds: int) -> tuple[tuple[Array, ...], tuple[Array, ...]]:
    """Returns the mean and the covariance of each player's table after some rounds, to first order in the noise."""
    exact = TableGame.of(game)
    path = list(islice(exact.rounds(), rounds + 1))
    ends = np.cumsum([0, *map(len, path[0])])
    covariance = np.zeros((ends[-1], ends[-1]))
    for move, tables in enumerate(path[:-1]):
        steps = tuple(StepSize(s.at(move + 1 - k)) for s, k in zip(exact.steps, exact.knows, strict=True))
        linear = Linearised.of(replace(exact, steps=steps), tables)
        covariance = linear.step @ covariance @ linear.step.T + linear.drive
    return tuple(path[-1]), tuple(covariance[a:b, a:b] for a, b in pairwise(ends))


def total_variation_law(shift: Array, covariance: Array) -> tuple[float, float]:
    """Returns the mean and the standard deviation of the total variation ½ Σ_c |δ_c| for δ ~ N(shift, covariance).

    The mean is that of folded normal distributions. The standard deviation is estimated from 10,000 draws.
    """
    sigma = np.sqrt(np.maximum(np.diag(covariance), 0.0))
    ratio = np.divide(shift, sigma, out=np.zeros_like(sigma), where=sigma > 0)
    folded = sigma * np.sqrt(2 / np.pi) * np.exp(-(ratio**2) / 2) + shift * (1 - 2 * ndtr(-ratio))
    mean = np.where(sigma > 0, folded, np.abs(shift)).sum() / 2
    values, vectors = np.linalg.eigh(covariance)
    normal = np.random.default_rng(0).standard_normal((10_000, len(sigma)))
    # The symmetric root: unlike the eigenvectors, whose signs differ between processors, it is unique.
    drawn = shift + normal @ (vectors * np.sqrt(np.maximum(values, 0.0))) @ vectors.T
    return float(mean), float((np.abs(drawn).sum(axis=1) / 2).std())
