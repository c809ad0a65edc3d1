"""Formatting is no edit of the user's code, and the hashes that release 0.11 stored remain valid."""

import ast
import dis
import inspect
import linecache
import os
import sys
import textwrap
from itertools import count
from pathlib import Path
from types import CodeType

import pytest

from nashgossip.runners.storage.formats import current_code_hash
from nashgossip.runners.storage.model_cache import cache_model
from nashgossip.runners.studies.reuse.sources import METRIC_CODE, Sources
from nashgossip.topology._support.user_code.identity import identify
from nashgossip.topology._support.user_code.layout import standard_code

# Each pair defines `f` in two layouts. An edit replaces the number at `$`.
LAYOUTS = {
    "call": ("def f(g, a, b): return g(a, b, $)", "def f(g, a, b):\n return g(\n  a,\n  b,\n  $,\n )"),
    "swap": ("def f(a):\n b, c = a, $\n return b, c", "def f(a):\n (b,\n  c) = (\n  a,\n  $)\n return (b, c)"),
    "semicolon": ("def f(a):\n b = a; return b + $", "def f(a):\n b = a\n\n return b + $"),
    "condition": (
        "def f(a, b):\n if a and b or not a: pass\n return a if b else $",
        "def f(a, b):\n if (\n  a\n  and b\n  or not a\n ):\n  pass\n return (\n  a\n  if b\n  else $\n )",
    ),
    "comprehension": ("def f(a): return [x for x in a if x > $]", "def f(a): return [\n x\n for x in a\n if x > $\n]"),
    "lambda": ("f = [lambda a, b: a + b + $, lambda a: a]", "f = [\n lambda a, b: (a\n + b + $),\n lambda a: a,\n]"),
    "with": (
        "def f(a):\n with a as x, a as y: del x, y, a[$]",
        "def f(a):\n with (a as x,\n a as y): del (x,\n y, a[$])",
    ),
    "strings": ("def f(a): return u'x' 'y', f'{a}$'", 'def f(a): return "xy", f"{a}" "$"'),
    "inner docstring": ("def f():\n def g():\n  ' Doc. '\n  return $", 'def f():\n def g():\n  """Doc."""\n  return $'),
    "inner class": ("def f():\n @id\n class C(): k = $", "# A comment.\ndef f():\n\n @id\n class C:\n  k = $"),
    "imported module": (
        "import math\nclass f:\n def g(self, a): return math.pow(a, a + $)",
        "import math\n\nclass f:\n def g(self, a):\n  return math.pow(\n   a,\n   a + $)",
    ),
    "future": (
        "from __future__ import annotations\ndef f(a: A, b): return a, b, $",
        "from __future__ import annotations\ndef f(a: A, b): return (a,\n b, $)",
    ),
    "decorated": (
        "import functools\n@functools.cache\ndef f(a, b): return a, b, $",
        "import functools\n@functools.cache\ndef f(a, b): return (a,\n b, $)",
    ),
}
COMPACT, WRAPPED = (source.replace("$", "1") for source in LAYOUTS["call"])

DIGEST_OF_RELEASE = "307882a890d027843068a35669c441c2"
"""The digest that release 0.11 computed for `WRAPPED` on Python 3.14."""

_VERSIONS = count(1)


def write(file, source):
    file.write_text(source)
    os.utime(file, (0, next(_VERSIONS)))  # Two writes may fall into one tick of the clock.


@pytest.fixture
def script(tmp_path):
    def run(source):
        write(tmp_path / "script.py", source)
        namespace = {"__name__": "__main__"}
        exec(compile(source, str(tmp_path / "script.py"), "exec"), namespace)
        return namespace["f"]

    return run


@pytest.fixture
def cell(monkeypatch):
    """Compiles each statement apart, as IPython does."""

    def run(source):
        name = f"<cell {next(_VERSIONS)}>"
        monkeypatch.setitem(linecache.cache, name, (len(source), None, source.splitlines(True), name))
        namespace = {"__name__": "__main__"}
        for statement in ast.parse(source).body:
            exec(compile(ast.Module([statement], []), name, "exec"), namespace)
        return namespace["f"]

    return run


@pytest.mark.parametrize("place", ["script", "cell"])
@pytest.mark.parametrize("name", LAYOUTS)
def test_formatting_keeps_the_identity_and_an_edit_changes_it(name, place, request):
    define = request.getfixturevalue(place)
    compact, wrapped = LAYOUTS[name]
    first = identify(define(compact.replace("$", "1")))
    formatted = identify(define(wrapped.replace("$", "1")))
    edited = identify(define(wrapped.replace("$", "2")))
    assert first.doubt is None
    assert first.digest == formatted.digest != edited.digest
    assert first.lasting == formatted.lasting != edited.lasting


def test_the_hash_of_the_source_ignores_formatting_too(script):
    for compact, wrapped in (LAYOUTS[name] for name in ("call", "with", "inner docstring")):
        first = identify(script(compact.replace("$", "1"))).source
        assert first == identify(script(wrapped.replace("$", "1"))).source
        assert first != identify(script(wrapped.replace("$", "2"))).source


def test_indentation_that_changes_the_meaning_is_an_edit(script):
    inside = identify(script("def f(a):\n for x in a:\n  print(x)\n  print(a)"))
    assert inside.digest != identify(script("def f(a):\n for x in a:\n  print(x)\n print(a)")).digest


@pytest.mark.parametrize("later", [WRAPPED.replace("1", "2"), "def f(:", ""])
def test_loaded_code_counts_instead_of_its_edited_file(script, tmp_path, later):
    function = script(WRAPPED)
    write(tmp_path / "script.py", later)
    digest = identify(function).digest
    edited = identify(script(WRAPPED.replace("1", "2")))
    restored = identify(script("# A comment.\n" + WRAPPED))
    assert current_code_hash(digest, edited) != edited.digest
    assert current_code_hash(digest, restored) == restored.digest


def test_a_comment_after_the_import_changes_nothing(script, tmp_path):
    function = script(WRAPPED)
    write(tmp_path / "script.py", "# A comment.\n" + WRAPPED)
    assert identify(function).digest == identify(script(COMPACT)).digest


def test_formatting_the_file_of_identified_code_changes_nothing(script, tmp_path):
    function = script(WRAPPED)
    before = identify(function)
    write(tmp_path / "script.py", COMPACT)
    assert identify(function) == before


def test_a_real_module_has_the_same_code_in_another_layout(tmp_path):
    def instructions(code):
        for step in dis.get_instructions(code):
            yield step.opname, list(instructions(step.argval)) if inspect.iscode(step.argval) else step.argval

    def functions(name, source):
        (tmp_path / name).write_text(source)
        module = compile(source, str(tmp_path / name), "exec")
        return [list(instructions(standard_code(one))) for one in module.co_consts if isinstance(one, CodeType)]

    source = Path(textwrap.__file__).read_text("utf-8")
    assert functions("written.py", source) == functions("printed.py", ast.unparse(ast.parse(source)))


@pytest.mark.skipif(sys.version_info[:2] != (3, 14), reason="the digest depends on the version of Python")
def test_a_trial_of_the_last_release_is_reused_until_its_code_is_edited(script, tmp_path):
    for source, changes in [(WRAPPED, set()), (WRAPPED.replace("1", "2"), {"own"})]:
        sources = Sources()
        sources.add_metrics({"own": script(source)})
        assert sources.metrics["own"] != DIGEST_OF_RELEASE
        assert sources.changes(tmp_path, {METRIC_CODE: {"own": DIGEST_OF_RELEASE}}, {}, []) == changes


@pytest.mark.skipif(sys.version_info[:2] != (3, 14), reason="the digest depends on the version of Python")
def test_a_model_object_keeps_the_name_that_the_last_release_gave_it(script, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    assert cache_model(script(WRAPPED), "f") == cache_model(script(COMPACT), "f")
    (tmp_path / "nashgossip" / "models" / f"{DIGEST_OF_RELEASE[:12]}.pickle").touch()
    assert cache_model(script(WRAPPED), "f") == f"f@{DIGEST_OF_RELEASE[:12]}"
