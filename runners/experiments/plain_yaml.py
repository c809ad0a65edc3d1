"""A YAML reader and writer that are restricted to plain values."""

import re
from typing import Any

import yaml

from ...topology.old_names import forward_moved_names

_LONGEST, _MOST_VALUES, _LONGEST_NUMBER, _DEEPEST = 1 << 24, 1_000_000, 100, 100
_TOO_DEEP = f"it is nested more than {_DEEPEST} deep; make it flatter"

_TAG = "tag:yaml.org,2002:"
_PLAIN = {f"{_TAG}{name}" for name in ("str", "int", "float", "bool", "null", "seq", "map", "merge")}

_NAMES = re.compile(
    r"(.*\.)?(assignment|commons|edges|events|groups|listener|observed|player|sender)"
    r"|label|(.*\.)?data\.(.*\.)?label"  # that of a model is a switch
    r"|(experiment\.)?(data\.(columns|drop)|cluster\.(labels|nodes\..*))"
    r"|schema|(.*\.)?data\.(options\.)?schema(\..*)?"
)
"""Dotted keys below which words are names: of players, classes, columns and machines."""

_SWITCHES = re.compile(r"(.*\.)?(arguments|mlflow|observe|options|set|tensorboard|variants|vary|wandb)")
"""Keys of free sections, below which yes, no, on and off are true and false. Others know themselves what they take."""

_INT = re.compile(r"[-+]?(?:0|[1-9]\d*|[1-9]\d{0,2}(?:_\d{3})+|0x[0-9a-fA-F]+)")
_FLOAT = re.compile(
    r"[-+]?(?:(?:0|[1-9]\d*)(?:\.\d*)?(?:[eE][-+]?\d+)?|\.\d+(?:[eE][-+]?\d+)?|\.(?:inf|Inf|INF))|\.(?:nan|NaN|NAN)"
)
_NUMBER_OF_PLAYER = re.compile(r"0|-?[1-9]\d*")
_SWITCH = re.compile(r"yes|Yes|no|No|on|On|off|Off")
_RESOLVER = yaml.SafeLoader("")


class YamlError(ValueError):
    """A text that is not YAML of plain values: it breaks the grammar, or holds what no setting can be.

    Not `ExperimentError` or `StudyError`, which also say where the text comes from.
    """


def read_yaml(text: str, *, key: str = "", stored: bool = False) -> Any:
    """The dictionaries, lists, texts, numbers, booleans and None that a text in YAML holds.

    Words mean what YAML 1.2 says: `1e-3` is a number, `12:30`, `010`, `NO` and dates are texts. Names, which are keys
    and what stands below keys such as `edges`, stay as they are written: `1.10` is not 1.1. Only whole numbers are
    numbers there.

    Arguments:
        text: at most 16 MiB, of at most 1,000,000 values once its aliases are written out.
        key: the dotted key whose value the text is, if it is one.
        stored: whether the program wrote the text, by the rules of YAML 1.1.

    Raises:
        YamlError: it is not YAML, gives a key twice, holds a tag or a number of more than 100 digits, or refers to
            itself; or it is too long, or more than 100 deep.

    >>> read_yaml("{edges: [[SE, NO], [1.10, 010]], rate: 1e-3}")
    {'edges': [['SE', 'NO'], ['1.10', '010']], 'rate': 0.001}
    """
    if len(text) > _LONGEST:
        raise YamlError(f"it has {len(text)} characters, expected at most {_LONGEST}; put long lists into files")
    try:
        loader = yaml.SafeLoader(text)
        node = loader.get_single_node()
        if node is None:
            return None
        if not stored:
            _resolve_tags(node, key, set())
        count = _count_values(node, {})
        if count > _MOST_VALUES:
            raise YamlError(f"it has {count:.3g} values once aliases are written out, expected at most {_MOST_VALUES}")
        return loader.construct_document(node)
    except YamlError:
        raise
    except RecursionError:
        raise YamlError(_TOO_DEEP) from None
    except Exception as error:  # PyYAML raises whatever its constructors meet
        words = " ".join(str(error).split()) if isinstance(error, yaml.YAMLError) else "a value does not fit its tag"
        raise YamlError(words) from None


def dump_yaml(content: Any, **layout: Any) -> str:
    """The text in YAML that holds plain values, for readers by the rules of YAML 1.1 and of 1.2.

    `layout` takes options of `yaml.dump`.
    """
    return str(yaml.dump(content, Dumper=_Dumper, sort_keys=False, allow_unicode=True, **layout))


class _Dumper(yaml.SafeDumper):
    """Puts texts into quotes that are numbers by the rules of YAML 1.2 alone, such as 12e4."""


_Dumper.add_implicit_resolver(f"{_TAG}float", _FLOAT, list("-+.0123456789"))


def _resolve_tags(
    node: yaml.Node, key: str, visited: set[int], *, naming: bool = False, switching: bool = False
) -> None:
    """Sets the tag of each plain scalar according to the keys above it; refuses duplicate keys."""
    if id(node) in visited or len(visited) > _MOST_VALUES:
        return
    visited.add(id(node))
    naming = naming or _NAMES.fullmatch(key) is not None
    switching = switching or _SWITCHES.fullmatch(key) is not None
    if isinstance(node, yaml.ScalarNode):
        implicit = _RESOLVER.resolve(yaml.ScalarNode, node.value, (True, False))  # type: ignore[no-untyped-call]
        if node.style is None and node.tag == implicit:  # else a tag stands in the file
            node.tag = _TAG + _scalar_type(node.value, naming=naming, switching=switching)
    elif isinstance(node, yaml.SequenceNode):
        for part in node.value:
            _resolve_tags(part, "", visited, naming=naming, switching=switching)
    elif isinstance(node, yaml.MappingNode):
        lines: dict[tuple[str, str], int] = {}
        for name, value in node.value:
            _resolve_tags(name, "", visited, naming=True)
            word = name.value if isinstance(name, yaml.ScalarNode) else ""
            if word and name.tag != f"{_TAG}merge":
                line, first = name.start_mark.line + 1, lines.get((name.tag, word))
                if first is not None:
                    again = f"line {line} gives {word!r:.80} again, after line {first}"
                    raise YamlError(f"{again}; leave one, or join them")
                lines[name.tag, word] = line
            _resolve_tags(value, f"{key}.{word}" if key else word, visited, naming=naming, switching=switching)


def _scalar_type(word: str, *, naming: bool, switching: bool) -> str:
    if word in ("", "~", "null", "Null", "NULL"):
        return "null"
    if word == "<<":
        return "merge"
    if naming:
        return "int" if _NUMBER_OF_PLAYER.fullmatch(word) else "str"
    if word.lower() in ("true", "false") or (switching and _SWITCH.fullmatch(word)):
        return "bool"
    if _INT.fullmatch(word):
        return "int"
    return "float" if _FLOAT.fullmatch(word) else "str"


def _count_values(node: yaml.Node, counts: dict[int, int | None], depth: int = 0) -> int:
    """The number of values in a node with aliases expanded; refuses cycles and values that are not plain."""
    count = counts.get(id(node), 0)
    if count is None:
        raise YamlError("it holds an alias of what the alias is in; write it out")
    if count:
        return count
    if depth > _DEEPEST:
        raise YamlError(_TOO_DEEP)
    counts[id(node)] = None  # being counted: meeting it again means a cycle
    _require_plain(node)
    inner: list[Any] = node.value if isinstance(node, yaml.CollectionNode) else []
    parts = [part for pair in inner for part in pair] if isinstance(node, yaml.MappingNode) else inner
    count = counts[id(node)] = 1 + sum(_count_values(part, counts, depth + 1) for part in parts)
    return count


def _require_plain(node: yaml.Node) -> None:
    if node.tag == f"{_TAG}timestamp":  # stored files alone
        raise YamlError(f"it holds {node.value}, which YAML takes for a date; put it in quotes")
    if node.tag not in _PLAIN:
        raise YamlError(f"it holds the tag {node.tag!r:.80}, expected plain values; leave the tag out")
    if isinstance(node, yaml.ScalarNode):
        if node.tag.endswith((":int", ":float")) and len(node.value) > _LONGEST_NUMBER:
            raise YamlError(f"it holds a number of {len(node.value)} digits, expected at most {_LONGEST_NUMBER}")
        try:
            node.value.encode()
        except UnicodeEncodeError:
            raise YamlError(f"it holds {node.value!r:.40}, which is no text; leave surrogates out") from None


forward_moved_names(__name__)
