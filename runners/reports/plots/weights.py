"""Plots that show which weights a weighting rule chose."""

from typing import Any

import networkx as nx
import numpy as np

from ...answers.pictures import COLOURS, Picture, curve_style, new_picture, plain_texts
from ...runs.run import Run
from .parts import MOST_NAMED, draw_matrix, name_nodes

_MOST_IN_GRAPH, _MOST_IN_MATRIX = 200, 500

_MOST_EDGES, _STRONG = 4, 0.1
"""The limits on the incoming edges that are drawn for each player.

At most `_MOST_EDGES` edges are drawn. Each must have at least `_STRONG` times the weight of the player's strongest
incoming edge.
"""


@plain_texts
def draw_weights(run: Run) -> Picture | None:
    """Draws the players' self-weights over time, and the last recorded matrix of aggregation weights.

    The result is None if no weighting rule set any weights.
    """
    weights = run.frame("weights")
    if weights.empty:
        return None
    own = weights[weights["player"] == weights["source"]].pivot(index="time", columns="player", values="weight")
    figure, panels = new_picture(5.0, 4.0, 2 if own.shape[1] <= _MOST_IN_MATRIX else 1)
    names = list(run._titles.values())
    players = [name for name in names if name in own]
    if len(players) <= len(COLOURS):
        for k, player in enumerate(players):
            panels[0].plot(own[player], linewidth=1, label=f"player {player:.20}", **curve_style(k, len(own)))
    else:
        panels[0].plot(own.mean(axis=1), label=f"mean of {len(players):,} players")
        low, high = own.quantile([0.05, 0.95], axis=1).to_numpy()
        panels[0].fill_between(own.index, low, high, alpha=0.25, linewidth=0, label="5th to 95th percentile")
    panels[0].set(xlabel=run.clock.label(), ylabel="self-weight α (weight of own data)", ylim=(0, 1.02))
    panels[0].legend(fontsize=8, ncols=2)
    if len(panels) > 1:
        last = weights[weights["time"] == weights["time"].max()]
        matrix = last.pivot(index="player", columns="source", values="weight").reindex(index=players, columns=names)
        senders = names if len(names) <= MOST_NAMED else ()
        draw_matrix(panels[1], matrix.fillna(0.0), players, senders, "weight")
        panels[1].set(xlabel="sender", ylabel="receiver", title="last recorded weights")
        panels[1].grid(visible=False)
    return figure


@plain_texts
def draw_learned_graph(run: Run) -> Picture | None:
    """Draws the graph of the last recorded weights, and one player's weights over time.

    The result is None if no player gave any weight to a neighbour in the last record, or if there are too many players
    to draw.
    """
    weights = run.frame("weights")
    names = list(run._titles.values())
    last = weights[weights["time"] == weights["time"].max()]
    edges = last[(last["player"] != last["source"]) & (last["weight"] > 0)]
    if edges.empty or len(names) > _MOST_IN_GRAPH:
        return None
    figure, (left, right) = new_picture(6.0, 5.0, 2)
    own = last[last["player"] == last["source"]].set_index("player")["weight"]
    strong = edges[edges["weight"] >= _STRONG * edges.groupby("player")["weight"].transform("max")]
    strong = strong.sort_values("weight", ascending=False, kind="stable").groupby("player").head(_MOST_EDGES)

    graph: nx.DiGraph[str] = nx.DiGraph()
    graph.add_nodes_from(names)
    graph.add_weighted_edges_from(strong[["source", "player", "weight"]].itertuples(index=False))
    places, size = nx.spring_layout(graph, seed=0, k=2 / len(graph) ** 0.5), max(25.0, min(160.0, 3000.0 / len(graph)))
    widths = [0.3 + 7 * graph.edges[edge]["weight"] for edge in graph.edges]
    style: dict[str, Any] = {"edge_color": "0.45", "alpha": 0.7, "connectionstyle": "arc3,rad=0.1", "arrowsize": 9}
    nx.draw_networkx_edges(graph, places, ax=left, width=widths, node_size=size, **style)
    x, y = np.array([places[name] for name in names]).T
    colours = own.reindex(names)
    dots = left.scatter(x, y, c=colours, cmap="cividis", vmin=0, vmax=1, s=size, edgecolor="black", plotnonfinite=True)
    name_nodes(left, [name[:20] for name in names], zip(x, y, strict=True))
    shown = f"all {len(edges):,}" if len(strong) == len(edges) else f"the strongest {len(strong):,} of {len(edges):,}"
    left.set_title(f"{shown} edges, from sender to receiver", fontsize=10)
    left.set_axis_off()
    figure.colorbar(dots, ax=left, label="self-weight", shrink=0.8)

    player = own.idxmin()
    course = weights[weights["player"] == player].pivot(index="time", columns="source", values="weight").fillna(0.0)
    used = course.drop(columns=player).loc[:, lambda columns: columns.max() > 0]
    named = used.iloc[-1].sort_values(ascending=False, kind="stable").index[: len(COLOURS) - 2]
    bands = {"own rows": course[player], **{name[:20]: course[name] for name in named}}
    if len(named) < used.shape[1]:
        bands["all others"] = used.drop(columns=named).sum(axis=1)
    right.stackplot(course.index, *bands.values(), labels=list(bands), colors=["0.8", *COLOURS], step="post")
    right.set(xlabel=run.clock.label(), ylabel="weight", ylim=(0, 1))
    right.set_title(f"sources of player {player:.20}, which has the lowest self-weight", fontsize=10)
    right.margins(x=0)
    right.legend(fontsize=8, loc="center left", bbox_to_anchor=(1, 0.5), reverse=True)
    return figure
