"""Typesets the LaTeX tables from pandas, so that they compile with pdfLaTeX and read well in print."""

import re
import textwrap
from typing import Any

_HEADING_WIDTH = 16
"""The number of characters after which a column heading continues on a new line."""

_CHARACTER, _COLUMN_GAP = 5.0, 12.0
"""The width of a digit in a font of 10 points, and the space that `tabular` adds to each column, in points."""

_MATHEMATICS = {
    "α": "alpha",
    "β": "beta",
    "γ": "gamma",
    "δ": "delta",
    "ε": "varepsilon",
    "η": "eta",
    "θ": "theta",
    "λ": "lambda",
    "μ": "mu",
    "π": "pi",
    "ρ": "rho",
    "σ": "sigma",
    "τ": "tau",
    "±": "pm",
    "÷": "div",
    "×": "times",
    "≤": "leq",
    "≥": "geq",
    "≈": "approx",
    "∞": "infty",
}
"""The LaTeX commands for mathematical symbols. pdfLaTeX stops with an error at most of these characters."""

_SIGNS = str.maketrans(
    {"<": r"\textless{}", ">": r"\textgreater{}", "|": r"\textbar{}", "−": "$-$"}
    | {sign: rf"$\{command}$" for sign, command in _MATHEMATICS.items()}
)
"""Replacements for the characters that pandas leaves unchanged, and that LaTeX misprints or rejects."""


def typeset(table: str, note: str = "") -> str:
    """Wraps the long headings of an escaped `tabular`, and sets its symbols, minus signs and exponents in math mode.

    Arguments:
        table: the output of `DataFrame.to_latex` with `escape=True`.
        note: a line of text. The line becomes a comment above the table.
    """
    table = re.sub(r"(?<=\\toprule\n).*(?= \\\\\n)", lambda row: " & ".join(map(_wrapped, row[0].split(" & "))), table)
    # After the `\\` of the previous row, LaTeX would read `[` and `*` as arguments.
    table = re.sub(r"(?m)^(?= *[\[*])", "{}", table)
    table = re.sub(r"(?<=[\d)])e([-+]\d\d+)\b", lambda power: rf"${{}}\times 10^{{{int(power[1])}}}$", table)
    table = re.sub(r"(?m)(?:^|(?<=[ (]))-(?=\d)", "−", table)
    return (f"% {note}\n" if note else "") + table.translate(_SIGNS)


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
