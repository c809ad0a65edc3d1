"""The figure of the weights that a weighting rule chose."""

from ..evaluation.pictures import COLOURS, Picture, new_picture, plain_texts
from ..runs.run import Run

_MOST_NAMED, _MOST_IN_MATRIX = 40, 500


@plain_texts
def draw_weights(run: Run) -> Picture | None:
    """Draws the self-weights over time and the last recorded weights, or returns None if no rule set any."""
    weights = run.frame("weights")
    if weights.empty:
        return None
    own = weights[weights["player"] == weights["source"]].pivot(index="time", columns="player", values="weight")
    figure, panels = new_picture(5.0, 4.0, 2 if own.shape[1] <= _MOST_IN_MATRIX else 1)
    players = [name for name in run.names if name in own]
    if len(players) <= len(COLOURS):
        for player, colour in zip(players, COLOURS, strict=False):
            panels[0].plot(own[player], color=colour, linewidth=1, label=f"player {player:.20}")
    else:
        panels[0].plot(own.mean(axis=1), label=f"mean of {len(players):,} players")
        low, high = own.quantile([0.05, 0.95], axis=1).to_numpy()
        panels[0].fill_between(own.index, low, high, alpha=0.25, linewidth=0, label="90 % of them")
    panels[0].set(xlabel="moves per player", ylabel="weight of private rows", ylim=(0, 1.02))
    panels[0].legend(fontsize=8, ncols=2)
    if len(panels) > 1:
        last = weights[weights["time"] == weights["time"].max()]
        matrix = last.pivot(index="player", columns="source", values="weight").reindex(index=players, columns=run.names)
        image = panels[1].imshow(matrix.fillna(0.0), cmap="cividis", interpolation="nearest", vmin=0, aspect="auto")
        if len(run.names) <= _MOST_NAMED:
            panels[1].set_xticks(range(len(run.names)), [name[:20] for name in run.names], rotation=90, fontsize=8)
            panels[1].set_yticks(range(len(players)), [name[:20] for name in players], fontsize=8)
        panels[1].set(xlabel="source", ylabel="player", title="last recorded weights")
        panels[1].grid(visible=False)
        figure.colorbar(image, ax=panels[1], label="weight")
    return figure
