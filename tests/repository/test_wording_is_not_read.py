"""No code searches or rewrites a note or an error of this package. It asks for a kind; see `_support/notes.py`.

The test finds the plain forms: a search in `str(error)`, or in a variable that is named like a message.
"""

import ast
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]

SEARCHES = {"startswith", "endswith", "partition", "rpartition", "removeprefix", "removesuffix", "replace", "find"}
PATTERNS = {"search", "match", "fullmatch", "findall", "sub"}
MESSAGE = re.compile(r"str\(error\)|(?:\w+\.)*(?:note|caveat|warning|reason|sentence|headline)")
CANDIDATE = re.compile(rf"(?:{MESSAGE.pattern})\.\w+\(|(?: in|,) (?:{MESSAGE.pattern})(?!\w)|\((?:{MESSAGE.pattern})\)")

EXCEPTIONS = {
    "agents/models/neural/modules/lightning.py": "an error of Python",
    "agents/models/neural/modules/placing.py": "errors of torch",
    "agents/models/neural/trainer/errors.py": "an error of torch",
    "games/data/readers/arrays/npz.py": "an error of NumPy",
    "runners/bench/run.py": "results.json stores a note as the text `task: sentence`",
    "runners/engines/cluster/session.py": "errors of Ray",
    "runners/storage/formats/results.py": "the sentences that old formats stored in place of kinds",
}


def searched_messages(tree):
    for node in ast.walk(tree):
        match node:
            case ast.Compare(ops=[ast.In() | ast.NotIn()], comparators=[text]):
                pass
            case ast.Call(func=ast.Attribute(value=text, attr=method)) if method in SEARCHES:
                pass
            case ast.Call(func=ast.Attribute(attr=method), args=[*_, text]) if method in PATTERNS:
                pass
            case _:
                continue
        if MESSAGE.fullmatch(ast.unparse(text)):
            yield ast.unparse(node)


def test_only_the_messages_of_other_libraries_are_searched():
    found = set()
    for layer in ("topology", "games", "agents", "runners"):
        for file in (ROOT / layer).rglob("*.py"):
            lines = file.read_text("utf-8")
            if CANDIDATE.search(lines) and any(searched_messages(ast.parse(lines))):
                found.add(file.relative_to(ROOT).as_posix())
    assert found == EXCEPTIONS.keys()


@pytest.mark.parametrize(
    "code",
    ['"--" in str(error)', 'reason.partition(" of ")', "c.note.removeprefix(name)", "_REMARK.search(note)"],
)
def test_the_plain_forms_are_found(code):
    assert CANDIDATE.search(code)
    assert any(searched_messages(ast.parse(code)))
