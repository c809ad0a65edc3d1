"""Creates graphs by name, from the generators of networkx and of this package."""

import inspect
import math
from collections.abc import Callable, Mapping
from functools import cache
from random import SystemRandom
from typing import Any

import networkx as nx

from ._support.names import named
from ._support.signatures import parameters_of
from ._support.values.mappings import by_position, without
from .data_graphs import d_cliques, nearest_neighbours
from .graph import AnyGraph, GeneratorError
from .overlays import overlay_optimised, overlay_ring, overlay_star, overlay_tree


def generate_graph(name: str, *, seed: int | None = None, **arguments: Any) -> AnyGraph:
    """Creates a graph with a named generator, as in `generate_graph("star_graph", n=5)`.

    If a public function of `networkx.generators` builds a graph from numbers, it is available under its own name and
    with its own arguments. There are also the short names `ring, path, star, complete, tree, grid, torus`,
    `directed_cycle` and `exponential` (deterministic), and `small_world, scale_free, regular` (random). Their `n` is
    the number of players, except that a grid or torus has `m` × `n` players. `edges` takes pairs of player names.
    `d_cliques` and `nearest_neighbours` take the arguments of the functions with these names. `overlay_star`,
    `overlay_ring` and `overlay_tree` take a matrix of `delays`.

    Parallel edges are merged. Self-loops are dropped, because a self-loop represents the weight of a player's own data.
    If the nodes are neither integers nor strings, as in lattices, they are renamed 0, 1, … in order. `create_using` may
    be given as "Graph" or "DiGraph".

    Arguments are rejected if they could exhaust the memory. A numeric argument may be at most 3,000. For generators of
    sparse graphs, it may be up to 1,000,000, but the number of players times the number of neighbours may be at most
    10,000,000. For a list, these limits apply to the sum of its entries.

    Arguments:
        name: one of `generator_names()`, or `my_module:function` in a trusted module. The size limits do not apply to
            such a function.
        seed: the random seed, which deterministic generators ignore. With `None`, a seed is drawn from the system.
        arguments: the arguments of the generator.

    Returns:
        An undirected or directed graph without `alpha`; see `attach_alpha`.

    Raises:
        UnknownNameError: no generator has this name.
        GeneratorError: the arguments are unknown, missing, invalid or too large.

    >>> len(generate_graph("small_world", n=30, k=4, p=0.1, seed=1))
    30
    >>> list(generate_graph("edges", edges=[["en", "fr"], ["fr", "es"]]))
    ['en', 'fr', 'es']
    >>> generate_graph("watts_strogatz", n=30)  # doctest: +IGNORE_EXCEPTION_DETAIL
    Traceback (most recent call last):
    UnknownNameError: unknown generator 'watts_strogatz'; did you mean 'watts_strogatz_graph'?
    """
    make = named("generator", name, _generators())
    parameters = {
        key: p
        for key, p in parameters_of(make).items()
        if key != "backend" and p.kind not in (p.VAR_KEYWORD, p.VAR_POSITIONAL)
    }
    if name in _SHAPES:
        _require_counts(name, arguments)
    if isinstance(kind := arguments.get("create_using"), str):
        if kind not in ("Graph", "DiGraph"):
            raise GeneratorError(f"create_using is {kind!r}, expected 'Graph' or 'DiGraph'")
        arguments["create_using"] = nx.Graph if kind == "Graph" else nx.DiGraph
    options = without(parameters, "seed")
    usage = ", ".join(k if p.default is p.empty else f"{k}={p.default!r}" for k, p in options.items()) or "no arguments"
    required = {key for key, p in options.items() if p.default is p.empty}
    if not required <= arguments.keys() <= options.keys():
        raise GeneratorError(f"{name} got {', '.join(arguments) or 'nothing'}, expected {usage}; change its arguments")
    if name in _generators() and name != "edges" and name not in _FROM_DATA:
        _require_small(name, arguments)
    if "seed" in parameters:
        arguments["seed"] = SystemRandom().getrandbits(32) if seed is None else int(seed)
    try:
        result = make(**arguments)
    except GeneratorError:
        raise
    except (nx.NetworkXException, ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as reason:
        shown = ", ".join(f"{key}={value!r:.60}" for key, value in arguments.items() if key != "seed") or "to run"
        raise GeneratorError(f"{name} refuses {shown}: {reason}; it takes {usage}") from reason
    if not isinstance(result, nx.Graph) or not len(result):
        raise GeneratorError(
            f"{name} made an empty graph or no graph, expected a graph of at least one player; change its arguments"
        )
    G: AnyGraph = nx.DiGraph(result) if result.is_directed() else nx.Graph(result)
    G.remove_edges_from(list(nx.selfloop_edges(G)))
    if not all(isinstance(player, int | str) for player in G):
        return nx.relabel_nodes(G, by_position(G))
    return G


def is_deterministic(name: str) -> bool:
    """Returns whether `name` is a built-in generator that takes no seed."""
    make = _generators().get(name)
    return make is not None and "seed" not in parameters_of(make)


def generator_parameters(name: str) -> Mapping[str, inspect.Parameter]:
    """Returns the parameters of the generator `name`. Raises `UnknownNameError` if there is no such generator."""
    return parameters_of(named("generator", name, _generators()))


def generator_names() -> list[str]:
    """Returns the sorted names of the generators of `generate_graph`.

    >>> {"ring", "barabasi_albert_graph"} <= set(generator_names())
    True
    """
    return sorted(_generators())


def _require_counts(name: str, arguments: Mapping[str, Any]) -> None:
    """Checks the argument types for a generator that has a short name, such as `ring`.

    Without this check, networkx would treat a string as a list of nodes.
    """
    for key, value in arguments.items():
        if key == "edges":
            if not isinstance(value, list | tuple) or not all(
                isinstance(p, list | tuple) and len(p) == 2 for p in value
            ):
                raise GeneratorError(f"edges are {value!r:.80}, expected pairs of players, such as [[a, b], [b, c]]")
        elif key == "directed":
            if not isinstance(value, bool):
                raise GeneratorError(f"directed is {value!r:.80}, expected true or false")
        elif key != "p" and name != "edges" and (not isinstance(value, int) or value < 1):
            raise GeneratorError(f"{name} has {key}={value!r}, expected a whole number of at least 1")


def _require_small(name: str, arguments: Mapping[str, Any]) -> None:
    """Raises `GeneratorError` if the arguments could produce a graph that exhausts the memory."""
    factors, most = _PRODUCTS.get(name, ((), math.inf))
    largest = 1_000_000 if factors else 3_000
    for key, value in arguments.items():
        if key not in ("max_iters", "max_tries", "tries") and _amount(value) > largest:
            raise GeneratorError(f"{name} has {key}={value!r:.60}, expected at most {largest:,}; make a smaller graph")
    product = math.prod(_amount(arguments[key]) for key in factors if key in arguments)
    if product > most:
        raise GeneratorError(
            f"{name} has {' times '.join(factors)} = {product:,.10g}, expected at most {most:,}; make a smaller graph"
        )


def _amount(value: object) -> float:
    """Returns the size of an argument: the magnitude of a number, or the larger of a list's sum and length."""
    if isinstance(value, dict):
        return _amount(list(value.values()))
    if isinstance(value, list | tuple):
        return max(len(value), sum(map(_amount, value)))
    if isinstance(value, str):
        return len(value)
    return min(abs(value), 1e12) if isinstance(value, int | float) else 0


_PRODUCTS = {
    name: (tuple(factors.split()), most)
    for factors, most, names in (
        # sparse graphs
        ("n", 1_000_000, "cycle_graph directed_cycle full_rary_tree gn_graph path path_graph random_labeled_tree"),
        ("n", 1_000_000, "ring scale_free_graph star star_graph tree"),
        ("n", 500_000, "exponential"),
        ("m", 1_000_000, "gnm_random_graph"),
        ("m n", 1_000_000, "grid grid_2d_graph hexagonal_lattice_graph torus triangular_lattice_graph"),
        ("n k", 10_000_000, "connected_watts_strogatz_graph newman_watts_strogatz_graph random_k_out_graph"),
        ("n k", 10_000_000, "small_world watts_strogatz_graph"),
        ("n m", 10_000_000, "barabasi_albert_graph powerlaw_cluster_graph scale_free"),
        ("n d", 10_000_000, "random_regular_graph regular"),
        ("n n p", 10_000_000, "fast_gnp_random_graph"),
        ("deg_sequence", 1_000_000, "configuration_model havel_hakimi_graph"),
        # graphs with more players than any single argument suggests
        ("l k", 3_000, "caveman_graph connected_caveman_graph planted_partition_graph relaxed_caveman_graph"),
        ("num_cliques clique_size", 3_000, "ring_of_cliques"),
        ("n k", 3_000, "windmill_graph"),
        ("n m", 1_000_000, "general_random_intersection_graph k_random_intersection_graph"),
        ("n m", 1_000_000, "uniform_random_intersection_graph"),
        ("n", 1_000, "margulis_gabber_galil_graph"),
        ("r h", 40, "balanced_tree"),
        ("dim", 36, "grid_graph"),
        ("n dim", 22, "navigable_small_world_graph"),
        ("n", 16, "binomial_tree hypercube_graph"),
        ("n", 11, "dorogovtsev_goltsev_mendes_graph kneser_graph mycielski_graph random_cograph sudoku_graph"),
    )
    for name in names.split()
}
"""For each generator, the arguments whose product bounds the size of the graph, and the limit on that product."""


@cache
def _generators() -> dict[str, Callable[..., Any]]:
    """Returns the graph generators by name: this package's own, and those of networkx that need no input graph."""
    generators = {
        name: make
        for name, make in inspect.getmembers(nx.generators, callable)
        if make.__module__.startswith("networkx.generators.")
        and not inspect.isclass(make)
        and not name.startswith(("is_", "number_of", "_"))
        and "G" not in parameters_of(make)
    }
    return generators | _SHAPES | _FROM_DATA


def _exponential(n: int) -> AnyGraph:
    """Returns the static exponential graph, in which player i sends to i + 1, i + 2, i + 4, … modulo n.

    Source: Assran et al., *Stochastic gradient push for distributed deep learning*, 2019; Ying et al., *Exponential
    graph is provably efficient for decentralized deep training*, 2021.
    """
    G: AnyGraph = nx.empty_graph(n, create_using=nx.DiGraph)
    G.add_edges_from((i, (i + 2**k) % n) for i in range(n) for k in range((n - 1).bit_length()))
    return G


_FROM_DATA: dict[str, Callable[..., Any]] = {
    make.__name__: make
    for make in (d_cliques, nearest_neighbours, overlay_star, overlay_ring, overlay_tree, overlay_optimised)
}
"""The graph generators that take an array with one row per player. They check the size of the array themselves."""


_SHAPES: dict[str, Callable[..., Any]] = {
    "ring": lambda n: nx.cycle_graph(n),
    "directed_cycle": lambda n: nx.cycle_graph(n, create_using=nx.DiGraph),
    "exponential": _exponential,
    "path": lambda n: nx.path_graph(n),
    "star": lambda n: nx.star_graph(n - 1),
    "complete": lambda n: nx.complete_graph(n),
    "tree": lambda n, r=2: nx.full_rary_tree(r, n),
    "grid": lambda m, n: nx.grid_2d_graph(m, n),
    "torus": lambda m, n: nx.grid_2d_graph(m, n, periodic=True),
    "small_world": lambda n, k=4, p=0.1, seed=None: nx.connected_watts_strogatz_graph(n, k, p, seed=seed),
    "scale_free": lambda n, m=2, seed=None: nx.barabasi_albert_graph(n, m, seed=seed),
    "edges": lambda edges, directed=False: (nx.DiGraph if directed else nx.Graph)([tuple(pair) for pair in edges]),
    "regular": lambda n, d=4, seed=None: nx.random_regular_graph(d, n, seed=seed),
}
