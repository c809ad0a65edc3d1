"""Compares the figures in the manual with the recorded studies, and lists the figures that no record backs.

    python benchmarks/manual/check.py [--write] [PAGE ...]

With --write, figures that differ from their record are replaced in the page. README.md beside this file describes the
files in pages/.
"""

import argparse
import json
import re
import sys
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml
from expressions import Record, evaluate
from record import RECORDS, ROOT

SOURCES = Path(__file__).parent / "pages"
PAGES = {page.stem: page for page in [ROOT / "README.md", *sorted((ROOT / "docs").glob("*.md"))]}

_OTHER_KINDS = ("unrecorded", "timings", "published")
_DIGITS = r"\d+(?:,\d{3})*(?:\.\d+)?"
_FIGURE = rf"(?<![\d.−+])([−+]?{_DIGITS})(?![.,]?\d)(?: ± ({_DIGITS}))?"
_NUMBER = re.compile(rf"(?<![\w.])({_DIGITS})(?![.,]?\d|\w)(?: ± {_DIGITS})?( ?%)?")
_NOT_PROSE = re.compile(r"^ *```.*?^ *```|\$\$.*?\$\$|`[^`\n]*`|\]\([^)\s]*\)|\b\d{4}\.\d{4,5}\b", re.M | re.S)


@dataclass
class Findings:
    """What was found on a page.

    Arguments:
        text: the page, with the recorded values in place of those that differ.
        recorded: the number of figures that a record backs. A mean and its standard error count as one figure.
        others: the other figures, by their kind and source.
        problems: the differences from the records, and the numbers without a source.
    """

    text: str
    recorded: int = 0
    others: dict[tuple[str, str], list[str]] = field(default_factory=dict)
    problems: list[str] = field(default_factory=list)


def main() -> None:
    """Prints the figures without a record, the totals and the problems."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pages", nargs="*", default=list(PAGES), help="names such as images or README")
    parser.add_argument("--write", action="store_true")
    given = parser.parse_args()
    if unknown := set(given.pages).difference(PAGES):
        parser.error(f"there is no page {min(unknown)}; give its name without the folder and .md")
    totals, problems = Counter[str](), list[str]()
    for name in given.pages:
        if given.write:
            PAGES[name].write_text(check_page(name).text, "utf-8")
        found = check_page(name)
        totals["recorded"] += found.recorded
        problems += [f"{name}: {problem}" for problem in found.problems]
        for (kind, source), numbers in found.others.items():
            totals[kind] += len(numbers)
            print(f"{kind:10} {name}: {source}: {' '.join(numbers)}")
    print("Figures:", ", ".join(f"{totals[kind]} {kind}" for kind in ("recorded", *_OTHER_KINDS)))
    if problems:
        sys.exit("\n".join(problems))


def sources_of(name: str) -> dict[str, Any]:
    """Reads the file that says where the figures of a page come from. All its values are texts."""
    file = SOURCES / f"{name}.yaml"
    return yaml.load(file.read_text("utf-8"), yaml.BaseLoader) if file.exists() else {}


def check_page(name: str) -> Findings:
    """Checks a page of the manual."""
    sources = sources_of(name)
    records = {key: json.loads((RECORDS / f"{key}.json").read_text("utf-8")) for key in sources.get("recorded", {})}
    return check(PAGES[name].read_text("utf-8"), sources, records)


def check(text: str, sources: Mapping[str, Any], records: Mapping[str, Record]) -> Findings:
    """Compares a text with its records, and accounts for its other numbers."""
    found = Findings(text)
    known = {"recorded", "checked_tables", "constants", *_OTHER_KINDS}
    found.problems += [f"unknown key {key}, expected one of {sorted(known)}" for key in sources.keys() - known]
    expected = dict[tuple[int, int], str]()
    for name, passages in sources.get("recorded", {}).items():
        for passage in passages:
            try:
                expected.update(_expected(text, passage, records[name]))
            except (ValueError, NameError, KeyError, AttributeError) as error:
                found.problems.append(f"{error}: {passage}")
    rest = text
    for (start, end), figure in sorted(expected.items(), reverse=True):
        if text[start:end] != figure:
            line = text.count("\n", 0, start) + 1
            found.problems.append(f"line {line} has {text[start:end]}, but the record gives {figure}")
        found.text = found.text[:start] + figure + found.text[end:]
        rest = rest[:start] + rest[end:]
    found.recorded = len(expected)
    for heading in sources.get("checked_tables", []):
        if table := re.search(rf"^{re.escape(heading)}.*\n(?:\|.*\n)+", rest, re.M):
            found.recorded += sum(map(_needs_source, _numbers(table[0])))
            rest = rest.replace(table[0], "")
        else:
            found.problems.append(f"no table begins with {heading}")
    _account_for(_numbers(rest), sources, found)
    return found


def _expected(text: str, passage: str, record: Record) -> Iterator[tuple[tuple[int, int], str]]:
    """Finds a passage in the text, and yields the position and the recorded value of each of its figures."""
    parts = re.split(r"\{(.*?)\}", passage)
    literals = [re.escape(part).replace(r"\ ", r"\s+").replace("…", ".*?") for part in parts[::2]]
    matches = list(re.finditer(rf"\**{_FIGURE}\**".join(literals), text))
    if len(matches) != 1:
        raise ValueError(f"the passage occurs {len(matches)} times, expected once")
    [match] = matches
    for index, expression in enumerate(parts[1::2]):
        mean, error = evaluate(expression, record)
        first, second = 2 * index + 1, 2 * index + 2
        if match[second] is None:
            yield match.span(first), _like(match[first], mean)
        elif error is None:
            raise ValueError(f"{expression} is a single value, which has no standard error")
        else:
            figure = f"{_like(match[first], mean)} ± {_like(match[second], error)}"
            yield (match.start(first), match.end(second)), figure


def _like(written: str, value: float) -> str:
    """Formats a value with the decimals and the explicit sign of a number in the text."""
    sign = "+" if written.startswith("+") else ""
    return f"{value:{sign}z,.{len(written.partition('.')[2])}f}".replace("-", "−")


def _numbers(text: str) -> list[re.Match[str]]:
    return list(_NUMBER.finditer(_NOT_PROSE.sub(" ", text)))


def _needs_source(number: re.Match[str]) -> bool:
    return any(mark in number[0] for mark in ".%±")


def _account_for(numbers: list[re.Match[str]], sources: Mapping[str, Any], found: Findings) -> None:
    listed = set(sources.get("constants", "").split())
    for kind in _OTHER_KINDS:
        for source, figures in sources.get(kind, {}).items():
            found.others[kind, source] = figures.split()
            listed.update(figures.split())
    if unlisted := dict.fromkeys(n[1] for n in numbers if _needs_source(n) and n[1] not in listed):
        found.problems.append(f"these numbers have no source: {' '.join(unlisted)}")
    if absent := listed.difference(number[1] for number in numbers):
        found.problems.append(f"these numbers are listed, but not on the page: {' '.join(sorted(absent))}")


if __name__ == "__main__":
    main()
