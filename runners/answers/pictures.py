"""The common style of all figures."""

import functools
import io
import logging
import math
import re
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np
from matplotlib import rc_context
from matplotlib.axes import Axes
from matplotlib.axis import Axis, XAxis
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from matplotlib.text import Text
from matplotlib.ticker import Formatter, FuncFormatter, LogLocator, MaxNLocator, NullFormatter
from numpy.typing import NDArray

from ...topology._support.characters import NOT_PRINTED, escaped
from ..engines.clocks import Timeline
from .colours import COLOURS as COLOURS

MARKS = ("o", "s", "^", "D", "v", "P", "X", "*", "<", ">", "p", "d")
"""The markers of successive series."""

LINE_STYLES: Sequence[Any] = ("-", "--", ":", "-.")
"""The styles of lines that share a colour."""

BESIDE: dict[str, Any] = {"fontsize": 8, "loc": "center left", "bbox_to_anchor": (1.02, 0.5), "frameon": False}
"""The options that place a legend beside the axes."""

_ACROSS = 3
"""The largest number of panels in a row. With more, their text is too small to read on a page."""

_LONGEST, _MOST_LINES = 200, 10
"""The most characters in a line, and the most lines in a text. Matplotlib takes minutes to draw a very long text."""

_COMPRESSION = 3
"""The zlib level of PNG files. The default takes up to twice as long, for files that are a tenth smaller."""

_MARKERS_PER_CURVE = 8


_SUPERSCRIPTS = str.maketrans("-0123456789", "⁻⁰¹²³⁴⁵⁶⁷⁸⁹")

_NO_GLYPH = re.compile(rf"{NOT_PRINTED.pattern}|[\t\r]")


type Panels = Axes | Sequence[Axes] | NDArray[Any]
"""The axes that a caller passes as `ax`: one, or several in a list or an array."""


class Picture(Figure):
    """A matplotlib figure that a notebook displays without `%matplotlib inline`."""

    panels: Sequence[Axes] = ()
    """The axes that show the data. If the caller gave `ax`, they are in another figure, and this one is discarded."""

    def encoded(self, kind: str = "png", dpi: int = 150) -> bytes:
        """Returns the figure as the bytes of a `png`, `svg` or `pdf` file. Control characters become escapes."""
        _escape_controls(self)
        buffer = io.BytesIO()
        if kind == "png":
            self._write_png(buffer, dpi)
        else:
            with rc_context({"pdf.fonttype": 42}):  # many publishers refuse the default Type 3 fonts
                self.savefig(buffer, format=kind, dpi=dpi)
        return buffer.getvalue()

    def _write_png(self, buffer: io.BytesIO, dpi: int) -> None:
        """Draws the figure once. `savefig` draws it twice if it has a layout engine."""
        canvas, own_dpi = self.canvas, self.dpi
        try:
            self.set_dpi(dpi)
            raster: Any = FigureCanvasAgg(self)
            raster.print_png(buffer, pil_kwargs={"compress_level": _COMPRESSION})
        finally:
            self.set_canvas(canvas)
            self.set_dpi(own_dpi)

    def _repr_png_(self) -> bytes:
        return self.encoded(dpi=100)


def new_picture(
    width: float, height: float, panels: int = 1, *, ax: Panels | None = None
) -> tuple[Picture, list[Axes]]:
    """Returns an empty figure and its panels, at most three in a row. `width` and `height` are inches per panel.

    If `ax` is given, these axes are the panels, and they keep their style.
    """
    rows, columns = math.ceil(panels / _ACROSS), min(panels, _ACROSS)
    figure, axes = bare_picture((width * columns, height * rows), panels, columns=columns, ax=ax)
    for panel in figure.axes:
        panel.set_prop_cycle(color=COLOURS)
        panel.grid(linewidth=0.4, alpha=0.6)
        panel.spines[["top", "right"]].set_visible(False)
    return figure, axes


def bare_picture(
    size: tuple[float, float], panels: int = 1, *, columns: int | None = None, ax: Panels | None = None
) -> tuple[Picture, list[Axes]]:
    """Returns a figure of `size` inches and its unstyled panels, which are `ax` if given, and by default in one row.

    Raises:
        ValueError: `ax` holds another number of axes.
    """
    figure, axes = Picture(figsize=size, layout="constrained"), panels_in(ax)
    if ax is None:
        grid = figure.add_gridspec(math.ceil(panels / (columns or panels)), columns or panels)
        axes = [figure.add_subplot(grid[k]) for k in range(panels)]
    elif len(axes) != panels:
        raise ValueError(f"ax holds {len(axes)} axes, expected {panels}, one for each panel of this figure")
    figure.panels = axes
    return figure, axes


def panels_in(ax: object) -> list[Axes]:
    """Returns the argument `ax` as a list, which is empty for None. Raises `TypeError` for anything but axes."""
    panels = [] if ax is None else list(np.asarray(ax, object).flat)
    if not all(isinstance(panel, Axes) for panel in panels):
        raise TypeError(f"ax is a {type(ax).__name__}, expected matplotlib Axes, as from `figure, ax = plt.subplots()`")
    return panels


def series_style(number: int) -> dict[str, Any]:
    """Returns the colour and the marker of a series. Both vary, so that series can be distinguished in greyscale."""
    colours = (*COLOURS, "#999933", "#000000")
    cycle, place = divmod(number, len(colours))  # a colour that is used again gets another marker
    return {"color": colours[place], "marker": MARKS[(place + 2 * cycle) % len(MARKS)]}


def curve_style(number: int, points: int) -> dict[str, Any]:
    """Returns the plot style of a line through many points. The style is `series_style` with only a few markers.

    Each series places its markers at different positions along the line.
    """
    gap = 1 / _MARKERS_PER_CURVE
    every = None if points <= 2 * _MARKERS_PER_CURVE else (gap * (0.382 * number % 1), gap)
    return series_style(number) | {"markevery": every, "markersize": 4.5}


def show_image(panel: Axes, pixels: Any, names: Sequence[str] = (), title: str = "", **options: Any) -> None:
    """Shows an image without axes. `names` label horizontal strips of equal height, from top to bottom."""
    panel.imshow(pixels, interpolation="nearest", **options)
    height = len(pixels) / max(1, len(names))
    panel.set_xticks([])
    panel.set_yticks([height * (k + 0.5) - 0.5 for k in range(len(names))], names, fontsize=8)
    panel.tick_params(length=0)
    panel.spines[:].set_visible(False)
    panel.set_title(title, fontsize=10)


def plain_texts[**Arguments](draw: Callable[Arguments, Picture | None]) -> Callable[Arguments, Picture | None]:
    """Decorates a plotting function so that its texts are shown literally, without reading `$x$` as mathematics.

    Tick labels that matplotlib generates during rendering, such as powers of ten, are not affected.

    If the function is given `ax`, the caller's own texts are left alone. The result is then None, because a notebook
    would show a returned pyplot figure twice, and a figure without values raises `ValueError`.
    """

    @functools.wraps(draw)
    def drawn(*args: Arguments.args, **kwargs: Arguments.kwargs) -> Picture | None:
        given = panels_in(kwargs.get("ax"))
        before = {text: text.get_text() for panel in given for text in panel.figure.findobj(Text)}
        figure = draw(*args, **kwargs)
        if figure is None:
            if given:
                raise ValueError("nothing can be drawn on ax, because the run or study has no values for this figure")
            return None
        for canvas in {panel.figure for panel in given} or {figure}:
            for text in canvas.findobj(Text):
                if (written := text.get_text()) and written != before.get(text):
                    lines = [line[:_LONGEST] for line in written.split("\n")[:_MOST_LINES]]
                    text.set_text("\n".join(lines))
                    if "$" in written:  # Any other label can still be replaced by a formula.
                        text.set_parse_math(False)
        for panel in given:
            _escape_controls(panel)
        _escape_controls(figure)
        return None if given else figure

    return drawn


def _escape_controls(figure: Figure | Axes) -> None:
    """Replaces control characters by escapes, with a warning: fonts have no glyphs for them, and SVG forbids them."""
    found = []
    for artist in figure.findobj():
        if isinstance(artist, Axis):  # It writes its tick labels anew when it is drawn.
            formatter = artist.get_major_formatter()
            if labels := list(filter(_NO_GLYPH.search, formatter.format_ticks(list(artist.get_majorticklocs())))):
                found += labels
                artist.set_major_formatter(FuncFormatter(functools.partial(_escaped_label, formatter)))
        elif isinstance(artist, Text) and _NO_GLYPH.search(text := artist.get_text()):
            found.append(text)
            artist.set_text(escaped(text, _NO_GLYPH))
    if found:
        logging.getLogger(__name__).warning("a figure shows control characters as escapes, as in %r", found[0][:40])


def _escaped_label(formatter: Formatter, value: float, position: int | None) -> str:
    return escaped(formatter(value, position), _NO_GLYPH)


def round_ticks(axis: Axis) -> None:
    """Puts the ticks of a logarithmic axis at round numbers such as 0.002, 0.005 and 0.01."""
    axis.set_major_locator(_RoundNumbers())
    axis.set_major_formatter(FuncFormatter(functools.partial(_tick_label, axis)))
    axis.set_minor_formatter(NullFormatter())


class _RoundNumbers(LogLocator):
    """Places ticks at 1, 2 and 5 in each decade. On a crowded axis, it places them at 1 and 3, or only at 1."""

    def tick_values(self, vmin: float, vmax: float) -> Any:
        """Returns the tick positions between two limits; see `matplotlib.ticker.Locator`."""
        vmin, vmax = sorted((vmin, vmax))  # The axis may be inverted.
        ratio = vmax / vmin if vmin > 0 else 1.0
        subs = [1.0]
        if ratio <= (25 if isinstance(self.axis, XAxis) else 1000):  # Labels need more room side by side.
            subs = [1.0, 2.0, 5.0]
        elif ratio <= 100:
            subs = [1.0, 3.0]
        self.set_params(subs=subs, numticks=9)
        return super().tick_values(vmin, vmax)


def _tick_label(axis: Axis, value: float, _: int | None) -> str:
    """Formats a tick. If the axis reaches very small or large values, all its ticks use powers of ten."""
    low, high = sorted(axis.get_view_interval())
    if low > 5e-5 and high < 1e5:
        return f"{value:g}"
    mantissa, exponent = f"{value:e}".split("e")
    return f"{float(mantissa):g}×10{str(int(exponent)).translate(_SUPERSCRIPTS)}".removeprefix("1×")


def label_time(panel: Axes, timeline: Timeline) -> None:
    """Labels the horizontal axis. Its ticks are whole numbers if it spans two of them, since rounds have no halves."""
    panel.set_xlabel(timeline.label)
    panel.xaxis.set_major_locator(MaxNLocator("auto", steps=[1, 2, 5, 10], integer=True))
