"""Rendering of self-contained HTML pages, with a Content-Security-Policy that blocks external content."""

import base64
import hashlib
import io
import json
import re
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from importlib import resources
from typing import Any

import jinja2
import yaml
from markupsafe import Markup, escape
from matplotlib import rc_context
from matplotlib.backends.backend_svg import FigureCanvasSVG

from ...topology._support.characters import NOT_PRINTED, escaped
from ..answers.pictures import Picture
from ..experiments.files.overwriting import replacing_own
from ..runs.run import RunDirectoryError
from ..storage.atomic import write_whole
from ..storage.credentials import without_credentials
from ..storage.paths import RunPath, run_path

MOST_ROWS, MOST_FAILURES = 1_000, 50
"""The maximum numbers of rows that a page shows in an ordinary table and in a table of failures."""

_ESCAPES_NOTE = "Some text contains control characters. This page shows them as escapes, such as \\x01."


@dataclass(frozen=True)
class PageTable:
    """A table as `pages/tables.html` shows it.

    Arguments:
        caption: the description of the table.
        heads: the column headings.
        cells: the rows. Each cell is a text, or a mapping with its `text` and the `value` by which it is sorted.
        left_out: the number of further rows that are not shown.
    """

    caption: str
    heads: Sequence[str]
    cells: Sequence[Sequence[Any]]
    left_out: int = 0

    @staticmethod
    def first(caption: str, heads: Sequence[str], cells: Sequence[Sequence[Any]]) -> PageTable:
        """Returns the table of the first `MOST_ROWS` rows."""
        return PageTable(caption, heads, cells[:MOST_ROWS], len(cells[MOST_ROWS:]))


def render_page(
    template: str,
    *,
    settings: Any,
    scripts: Sequence[str] = ("report_table.js",),
    data: dict[str, Any] | None = None,
    live: bool = False,
    **fields: Any,
) -> str:
    """Renders a self-contained HTML page, with credentials removed and no external style, script, font or image.

    A Content-Security-Policy allows only the page's own scripts, which it identifies by hash. It forbids all
    connections, except connections from a live page to its own server.

    Arguments:
        template: the file in `pages/` that extends `report_frame.html`.
        settings: the settings of the experiment or study, which are shown as YAML.
        scripts: the file names of the scripts, in order.
        data: the data for the scripts, which is embedded as JSON, or None.
        live: whether the page polls its server for updates.
        fields: the variables of the template.
    """
    sources = [_source(name) for name in scripts]
    digests = " ".join(f"'sha256-{base64.b64encode(hashlib.sha256(s.encode()).digest()).decode()}'" for s in sources)
    policy = [
        "default-src 'none'",
        f"script-src {digests}",
        "style-src 'unsafe-inline'",
        "img-src data:",
        *(["connect-src 'self'"] if live else []),
        "base-uri 'none'",
        "form-action 'none'",
    ]
    environment = jinja2.Environment(
        loader=jinja2.FunctionLoader(_source), autoescape=True, undefined=jinja2.StrictUndefined, trim_blocks=True
    )
    render = partial(
        environment.get_template(template).render,
        policy=Markup("; ".join(policy)),
        style=Markup(_source("report_page.css")),
        scripts=[Markup(source) for source in sources],
        data=None if data is None else Markup(_json(data)),
        settings=settings and yaml.safe_dump(without_credentials(settings), sort_keys=False, allow_unicode=True),
        live=live,
    )
    page = render(**fields)
    if NOT_PRINTED.search(page):
        page = escaped(render(**{**fields, "notes": [*fields["notes"], _ESCAPES_NOTE]}))
    return without_credentials(page)  # type: ignore[no-any-return]


def write_page(page: str, directory: RunPath, out: RunPath | str | None) -> RunPath:
    """Writes an HTML page atomically to `out`, by default to `report.html` in `directory`, and returns the path.

    Raises:
        OverwriteError: the file exists, and is no earlier report.
        RunDirectoryError: the file cannot be written.
    """
    file = directory / "report.html" if out is None else run_path(out)
    try:
        with replacing_own("report", [file], directory, own=["report.html"]):
            write_whole(file, page.encode("utf-8", "replace"))
    except OSError as error:
        why = error.strerror or error
        raise RunDirectoryError(f"{file} cannot be written: {why}; choose another --out") from None
    return file


def png_url(png: bytes) -> str:
    """Returns a PNG image as a data URL."""
    return "data:image/png;base64," + base64.b64encode(png).decode()


def svg_markup(figure: Picture, label: str, salt: str) -> Markup:
    """Returns a figure as inline SVG, with text kept as text and with element IDs that are unique on the page.

    Arguments:
        label: a description of the figure for screen readers.
        salt: the salt of the element IDs, which must differ between the figures of a page.
    """
    buffer = io.StringIO()
    with rc_context({"svg.fonttype": "none", "svg.hashsalt": salt}):
        # `savefig` would draw the figure twice.
        FigureCanvasSVG(figure).print_svg(buffer)  # type: ignore[no-untyped-call]
    text = buffer.getvalue()
    text = text[text.index("<svg") :]
    used = set(re.findall(r"#([\w.-]+)", text))
    text = re.sub(r' id="([^"]*)"', lambda match: match[0] if match[1] in used else "", text)
    text = re.sub(r"<metadata>.*?</metadata>", "", text, flags=re.DOTALL)
    return Markup(text.replace("<svg ", f'<svg role="img" aria-label="{escape(label)}" ', 1))


def _json(value: Any) -> str:
    """Returns JSON that is safe inside a script element, because `<`, `>` and `&` are escaped."""
    text = json.dumps(value, allow_nan=False, separators=(",", ":"))
    return text.replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026")


def _source(name: str) -> str:
    return resources.files(__package__).joinpath("pages", name).read_text("utf-8")
