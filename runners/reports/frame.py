"""The frame of every page: one HTML file that holds all it needs, under a policy that lets nothing else in."""

import base64
import hashlib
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

from ...topology.characters import NOT_PRINTED, escaped
from ..evaluation.pictures import Picture
from ..runs.run import RunDirectoryError
from ..storage.atomic import write_whole
from ..storage.credentials import without_credentials
from ..storage.paths import RunPath, run_path

MOST_ROWS, MOST_FAILURES = 1_000, 50
"""Rows of a table on a page, and of a table of failures."""

_ESCAPES_NOTE = "Some text contains control characters. This page shows them as escapes, such as \\x01."


@dataclass(frozen=True)
class PageTable:
    """A table as `pages/tables.html` shows it.

    Arguments:
        caption: what it holds.
        heads: of the columns.
        cells: row by row; each a text, or a mapping of its `text` and the `value` by which its column sorts.
        left_out: number of rows beyond these.
    """

    caption: str
    heads: Sequence[str]
    cells: Sequence[Sequence[Any]]
    left_out: int = 0


def render_page(
    template: str,
    *,
    settings: Any,
    scripts: Sequence[str] = ("report_table.js",),
    data: dict[str, Any] | None = None,
    live: bool = False,
    **fields: Any,
) -> str:
    """A page as HTML: no style, script, font or picture of it comes from elsewhere, and no password is in it.

    A Content-Security-Policy forbids every script but its own, which their hashes name, and all connections but, of a
    live page, those to its own server.

    Arguments:
        template: the file in `pages/` that extends `report_frame.html`.
        settings: what was played, written as YAML.
        scripts: names of the scripts, in order.
        data: what they draw, for JSON; None for nothing.
        live: whether the page goes on asking its server.
        fields: of the template.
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
        settings=yaml.safe_dump(settings, sort_keys=False, allow_unicode=True),
        live=live,
    )
    page = render(**fields)
    if NOT_PRINTED.search(page):
        page = escaped(render(**{**fields, "notes": [*fields["notes"], _ESCAPES_NOTE]}))
    return without_credentials(page)  # type: ignore[no-any-return]


def write_page(page: str, directory: RunPath, out: RunPath | str | None) -> RunPath:
    """Writes a page to `out`, or else to `report.html` in the directory, whole or not at all, and returns its file.

    Raises:
        RunDirectoryError: it cannot be written.
    """
    file = directory / "report.html" if out is None else run_path(out)
    try:
        write_whole(file, page.encode("utf-8", "replace"))
    except OSError as error:
        why = error.strerror or error
        raise RunDirectoryError(f"{file} cannot be written: {why}; choose another --out") from None
    return file


def png_url(png: bytes) -> str:
    """A PNG image as a data URL."""
    return "data:image/png;base64," + base64.b64encode(png).decode()


def svg_markup(figure: Picture, label: str, salt: str) -> Markup:
    """A figure as SVG that stands in a page: its text stays text, and no name in it is that of another figure.

    Arguments:
        label: what it shows, for screen readers.
        salt: of its element IDs; different for each figure of a page.
    """
    with rc_context({"svg.fonttype": "none", "svg.hashsalt": salt}):
        text = figure.encoded("svg").decode()
    text = text[text.index("<svg") :]
    used = set(re.findall(r"#([\w.-]+)", text))
    text = re.sub(r' id="([^"]*)"', lambda match: match[0] if match[1] in used else "", text)
    text = re.sub(r"<metadata>.*?</metadata>", "", text, flags=re.DOTALL)
    return Markup(text.replace("<svg ", f'<svg role="img" aria-label="{escape(label)}" ', 1))


def _json(value: Any) -> str:
    """JSON that cannot close its script element: `<`, `>` and `&` are written as escapes."""
    text = json.dumps(value, allow_nan=False, separators=(",", ":"))
    return text.replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026")


def _source(name: str) -> str:
    return resources.files(__package__).joinpath("pages", name).read_text("utf-8")
