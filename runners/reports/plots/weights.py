"""The plot of the weights that a weighting rule chose."""

from ...answers.pictures import COLOURS, Picture, curve_style, new_picture, plain_texts
from ...runs.run import Run
from .parts import MOST_NAMED, draw_matrix, draw_spread

_MOST_IN_MATRIX = 500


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
        draw_spread(panels[0], own)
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
