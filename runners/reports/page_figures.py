"""The figures in the report of a run.

Matplotlib takes most of a report's time. Small matrices are therefore shaded tables, which also show their numbers,
and the plots of small games are SVG, whose text the browser renders.
"""

from typing import NamedTuple

import pandas as pd
from markupsafe import Markup

from ..answers.facts import seeks_equilibrium
from ..answers.pictures import Picture
from ..engines.clocks import Axis
from ..runs.run import Run
from .frame import png_url, svg_markup
from .plots.convergence import draw_pooled_distance
from .plots.curves import draw_consensus, draw_measurements, draw_training_losses
from .plots.gains import draw_gains
from .plots.matrices import draw_influence, draw_resemblance, draw_sources, influence_shares, source_shares
from .plots.mixtures import draw_mixtures
from .plots.parts import MOST_NAMED
from .plots.weights import draw_weights

_WIDE = 6.0
"""The width in inches above which a plot takes the full width of the page."""

_MOST_TABULATED = 10
"""The largest number of columns of a matrix that is shown as a table."""

type _Tables = dict[str, pd.DataFrame]


class PageFigure(NamedTuple):
    """A figure of a page.

    Arguments:
        content: an image, or matrices of fractions by their titles.
        wide: whether it takes the full width of the page.
        shows_mixing: whether it shows how far the data of the sites has mixed.
    """

    caption: str
    content: Markup | _Tables
    wide: bool
    shows_mixing: bool


def page_figures(run: Run, axis: Axis | None) -> list[PageFigure]:
    """Returns the figures for which a run has values, except that of the gains."""
    is_small = len(run.names) <= _MOST_TABULATED
    sources = draw_sources(run, axis, with_matrices=not is_small)
    weights = draw_weights(run)
    influences = _influence(run) if weights is None else None
    mixing = {
        "Whose data (column) each player (row) generates at the end. The shares are estimated from mean features, "
        "without labels, and are rough if the model's own error is large.": source_shares(run) if is_small else sources,
        "The distance to the pooled data. Its target is the same for all graphs, weights and rules.": (
            draw_pooled_distance(run, axis)
        ),
    }
    figures = {
        **mixing,
        "The difference between the estimated and the predicted shares of the sources.": sources if is_small else None,
        "Similarity of generated and real rows, by column (diagonal) and by pair of columns.": _resemblance(run),
        "Metrics at each measurement during the run.": draw_measurements(run, axis),
        "The training loss of each generator. It may jump when new rows arrive.": draw_training_losses(run),
        "How far the players' parameters are from their mean.": draw_consensus(run, axis),
        "Predicted and measured class shares of the generated rows.": draw_mixtures(run),
        "The aggregation weights that the weighting rule chose.": weights,
        "Influence: the share of each player's data (column) in each player's model (row) at equilibrium.": influences,
    }
    return [_on_page(run, caption, figure, caption in mixing) for caption, figure in figures.items() if figure]


def gain_figure(run: Run) -> PageFigure | None:
    """Returns the figure of the gains over training alone, if any were measured."""
    caption = "The gain of each player over the same model trained on its private rows alone, ± 2 standard errors."
    figure = draw_gains(run)
    return None if figure is None else _on_page(run, caption, figure, shows_mixing=False)


def _on_page(run: Run, caption: str, figure: Picture | _Tables, shows_mixing: bool) -> PageFigure:
    if isinstance(figure, dict):
        return PageFigure(caption, figure, len(figure) > 1, shows_mixing)
    if len(run.names) <= MOST_NAMED:
        image = svg_markup(figure, caption, caption)
    else:  # An SVG would grow with the number of players.
        image = Markup('<img src="{}" alt="{}">').format(png_url(figure.encoded(dpi=120)), caption)
    return PageFigure(caption, image, figure.get_figwidth() > _WIDE, shows_mixing)


def _resemblance(run: Run) -> Picture | _Tables | None:
    found = run.resemblance
    if found is None or len(found.names) > _MOST_TABULATED:
        return draw_resemblance(run)
    return {"resemblance to real rows": pd.DataFrame(found.scores, found.names, found.names, dtype=float)}


def _influence(run: Run) -> Picture | _Tables | None:
    if not seeks_equilibrium(run.experiment.play.exchange):
        return None
    if len(run.names) > _MOST_TABULATED:
        return draw_influence(run)
    shares = influence_shares(run)
    return None if shares is None else {"share of the model": shares}
