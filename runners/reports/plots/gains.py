"""The figure of each player's gain over training alone."""

from collections.abc import Mapping, Sequence
from typing import Any

from matplotlib.axes import Axes

from ....agents.metrics.gains import CLEAR
from ...answers.pictures import COLOURS, Picture, plain_texts
from ...answers.scores.comparisons import DISPLAYS
from ...answers.scores.gain_sentences import population_phrase
from ...evaluation.player_outcome import titles_in
from ...runs.run import Run
from ...scoring.gain_summary import ROWS
from .parts import MOST_NAMED, name_rows, shared_legend

_STYLES = {
    "gained": ("gained", COLOURS[0], "^"),
    "lost": ("lost", COLOURS[1], "v"),
    "unclear": ("no clear difference", COLOURS[7], "o"),
}
"""The label, colour and marker for a player that gained, lost, or shows no clear difference from training alone."""


@plain_texts
def draw_gains(run: Run) -> Picture | None:
    """Draws each honest player's gain over training alone, with error bars of two standard errors.

    There is a row of panels for each evaluation set, and a column for each metric. The result is None if no gain was
    measured.
    """
    players = [p for p in run.players or () if p["gains"] and p.get("conduct") is None]
    kinds = [rows for rows in ROWS if any(rows in p["gains"] for p in players)]
    metrics = [m for m in DISPLAYS if any(m in gains for p in players for gains in p["gains"].values())]
    if not players:
        return None
    titles = titles_in(players)
    named = len(players) <= MOST_NAMED
    height = max(2.2, 1.2 + 0.16 * len(players)) if named else 3.5
    figure = Picture(figsize=(max(5.0, 3.6 * len(metrics)), height * len(kinds)), layout="constrained")
    for rows, part in zip(kinds, figure.subfigures(len(kinds), squeeze=False)[:, 0], strict=True):
        part.suptitle(f"for {population_phrase(rows)}", fontsize=10)
        panels = part.subplots(1, len(metrics), squeeze=False, sharey=named)[0]
        panels[0].set_ylabel("player" if named else "players, sorted by gain")
        if named:
            name_rows(panels[0], list(titles.values()))
        for metric, panel in zip(metrics, panels, strict=True):
            gains = {titles[p["player"]]: p["gains"].get(rows, {}).get(metric) for p in players}
            display = DISPLAYS[metric]
            _draw_panel(panel, gains, abs(display.factor), named=named)
            panel.set_xlabel(f"{'gain' if display.better == 'higher' else 'reduction'} in {display.heading}")
    shared_legend(figure, loc="outside lower center", ncols=3)
    return figure


def _draw_panel(panel: Axes, gains: Mapping[str, Mapping[str, Any] | None], scale: float, *, named: bool) -> None:
    """Draws each player's gain over training alone, for one metric, multiplied by `scale`.

    If there are too many players to show their names, the players are sorted by their gain.
    """
    measured = {name: gain for name, gain in gains.items() if gain is not None and gain["gain"] is not None}
    order: Sequence[str] = list(gains) if named else sorted(measured, key=lambda name: -measured[name]["gain"])
    for verdict, (label, colour, marker) in _STYLES.items():
        shown = [(y, measured[n]) for y, n in enumerate(order) if n in measured and measured[n]["verdict"] == verdict]
        if shown:
            panel.errorbar(
                [scale * gain["gain"] for _, gain in shown],
                [y for y, _ in shown],
                xerr=[scale * CLEAR * (gain["error"] or 0.0) for _, gain in shown],
                fmt=marker,
                color=colour,
                markersize=4.5 if named else 1.5,
                elinewidth=1.0 if named else 0.3,
                label=label,
            )
    for y, name in enumerate(order):
        if name not in measured:
            text = "not measured" if (gain := gains[name]) is None else f"infinite: {gain['verdict']}"
            panel.text(0.5, y, text, fontsize=7, ha="center", va="center", transform=panel.get_yaxis_transform())
    panel.axvline(0.0, color="black", linewidth=0.8)
    panel.grid(linewidth=0.4, alpha=0.6)
    panel.spines[["top", "right"]].set_visible(False)
    panel.locator_params(axis="x", nbins=5)
    panel.set_ylim(len(order) - 0.4, -0.6)
