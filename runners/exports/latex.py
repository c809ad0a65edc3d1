"""Writes LaTeX tables that compile with pdfLaTeX and read well in print."""

import re
import textwrap
from functools import partial
from typing import Any

from ...topology._support.characters import NOT_PRINTED, escaped
from ..storage.atomic import write_whole
from ..storage.export import map_texts
from ..storage.paths import RunPath

_HEADING_WIDTH = 16
"""The number of characters after which a column heading continues on a new line."""

_CHARACTER, _COLUMN_GAP = 5.0, 12.0
"""The width of a digit in a font of 10 points, and the space that `tabular` adds to each column, in points."""

_NOT_IN_LATEX = re.compile(rf"{NOT_PRINTED.pattern}|[\t\n\r]")

_SYMBOLS = "αβγδεηθλμπρστ±÷×≤≥≈∞"
_COMMANDS = "alpha beta gamma delta varepsilon eta theta lambda mu pi rho sigma tau pm div times leq geq approx infty"
"""The LaTeX commands for mathematical symbols. pdfLaTeX stops with an error at most of these characters."""

_SIGNS = str.maketrans(
    {"<": r"\textless{}", ">": r"\textgreater{}", "|": r"\textbar{}", "−": "$-$"}
    | {sign: rf"$\{command}$" for sign, command in zip(_SYMBOLS, _COMMANDS.split(), strict=True)}
)
"""Replacements for the characters that pandas leaves unchanged, and that LaTeX misprints or rejects."""


def write_latex(path: RunPath, frame: Any, note: str) -> None:
    """Writes a pandas frame atomically as a booktabs `tabular`, with `note` as a comment in the first line.

    Text is escaped, so that it cannot run a command. Long headings are wrapped, and symbols, minus signs and exponents
    are set in math mode.
    """
    frame = map_texts(frame, partial(escaped, characters=_NOT_IN_LATEX))
    table = frame.to_latex(index=False, escape=True, float_format="%.4g", na_rep="–")
    table = re.sub(r"(?<=\\toprule\n).*(?= \\\\\n)", lambda row: " & ".join(map(_wrapped, row[0].split(" & "))), table)
    # After the `\\` of the previous row, LaTeX would read `[` and `*` as arguments.
    table = re.sub(r"(?m)^(?= *[\[*])", "{}", table)
    table = re.sub(r"(?<=[\d)])e([-+]\d\d+)\b", lambda power: rf"${{}}\times 10^{{{int(power[1])}}}$", table)
    table = re.sub(r"(?m)(?:^|(?<=[ (]))-(?=\d)", "−", table)
    write_whole(path, f"% {note}\n{table.translate(_SIGNS)}".encode())


def fitting_columns(frame: Any, inches: float, *, at_least: int) -> Any:
    """Returns the first columns of a pandas frame whose estimated width in print is at most `inches`.

    The first `at_least` columns are kept in any case.
    """
    width = 0.0
    for number, (heading, values) in enumerate(frame.items()):
        cells = [format(value, ".4g") if isinstance(value, float) else str(value) for value in values]
        width += _COLUMN_GAP + _CHARACTER * max(map(len, [*cells, *_heading_lines(str(heading))]), default=0)
        if number >= at_least and width > 72 * inches:
            return frame.iloc[:, :number]
    return frame


def _heading_lines(heading: str) -> list[str]:
    return textwrap.wrap(heading, _HEADING_WIDTH, break_long_words=False, break_on_hyphens=False)


def _wrapped(heading: str) -> str:
    lines = _heading_lines(heading)
    if len(lines) < 2:
        return heading
    return r"\begin{tabular}[b]{@{}l@{}}" + r"\\{}".join(lines) + r"\end{tabular}"
