"""The user's code without its layout: line breaks, parentheses, quotes, comments and docstrings.

Bytecode depends on line breaks, because the compiler merges instructions and jumps only within a line. The source is
therefore printed from its syntax tree, and compiled again.
"""

import __future__

import ast
import linecache
import warnings
from collections.abc import Iterator
from contextlib import suppress
from functools import cache, lru_cache
from types import CodeType

_DOCSTRING = "This text stands for any docstring."

_UNREADABLE = (SyntaxError, ValueError, RecursionError)
"""The errors for a file that is being edited, that is not Python, or whose expressions are nested too deeply."""


def standard_code(code: CodeType) -> CodeType:
    """Returns the code as it compiles in a standard layout, or unchanged if its file or cell does not define it.

    The source is missing for a string that was passed to `exec`, and differs if it was edited after the import.
    """
    return _standard_code(code, code.co_filename)  # Code from different files can be equal.


@lru_cache(maxsize=256)
def standard_source(source: str | bytes) -> str:
    """Returns Python source in a standard layout. Other text is only quoted.

    >>> standard_source('f(\\n    "a",  # A comment.\\n    (1),\\n)')
    "f('a', 1)"
    """
    try:
        with warnings.catch_warnings(action="ignore"):  # The import has shown them.
            tree = ast.parse(source)
        for node in ast.walk(tree):
            match node:
                case ast.Expr(ast.Constant(str())):
                    node.value = ast.Constant(_DOCSTRING)
                case ast.Constant(kind="u"):
                    node.kind = None
                case ast.Delete([ast.Tuple(targets)]):  # A long statement `del a, b` gets parentheses.
                    node.targets = targets
        return ast.unparse(tree)
    except _UNREADABLE:
        return repr(source)


@cache  # Code that has been loaded keeps its form if its file is edited later.
def _standard_code(code: CodeType, file: str) -> CodeType:
    linecache.checkcache(file)
    source = "".join(linecache.getlines(file))
    flags = code.co_flags & __future__.annotations.compiler_flag
    return _standard_forms(source, flags).get(_without_positions(code), code)


@lru_cache(maxsize=256)
def _standard_forms(source: str, flags: int) -> dict[CodeType, CodeType]:
    """Maps the code of each function in a source, without its positions, to its code in the standard layout."""
    forms: dict[CodeType, CodeType] = {}
    flags |= ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
    with suppress(*_UNREADABLE), warnings.catch_warnings(action="ignore"):
        written = ast.parse(source)
        standard = _without_class_lines(ast.parse(standard_source(source)))
        for trees in zip(_units(written), _units(standard), strict=True):
            compiled = [compile(tree, "<source>", "exec", flags, dont_inherit=True) for tree in trees]
            for before, after in zip(*map(_inner_code, compiled), strict=True):
                forms[_without_positions(before)] = after
    return forms


def _units(tree: ast.Module) -> list[ast.Module]:
    """Returns a module and each of its statements. A notebook compiles them one by one, which gives other bytecode."""
    return [*(ast.Module([statement], []) for statement in tree.body), tree]


def _without_class_lines(tree: ast.Module) -> ast.Module:
    """Moves the head of each class to the first line, whose number the bytecode assigns to `__firstlineno__`."""
    for node in ast.walk(tree):
        if isinstance(node, ast.ClassDef):
            node.lineno = 1
            for decorator in node.decorator_list:
                decorator.lineno = 1
    return tree


def _inner_code(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _inner_code(constant)


def _without_positions(code: CodeType) -> CodeType:
    constants = tuple(_without_positions(one) if isinstance(one, CodeType) else one for one in code.co_consts)
    return code.replace(co_firstlineno=1, co_linetable=b"", co_consts=constants)
