"""A YAML reader and writer that are restricted to plain values."""

import re
from typing import Any

import yaml

from ....topology._support.input_files import require_shallow, shallow_parsing
from ....topology._support.phrases import on_one_line

_LONGEST = 1 << 24

_TAG = "tag:yaml.org,2002:"

_NAMES = re.compile(
    r"(.*\.)?(assignment|commons|edges|events|groups|listener|observed|player|sender)"
    r"|(set\.|vary\.)*label|(.*\.)?data\.(.*\.)?label"  # the `label` option of a model is a boolean
    r"|(.*\.)?(data\.(columns|drop)|cluster\.(labels|nodes\..*))"
    r"|schema|(.*\.)?data\.(options\.)?schema(\..*)?"
)
"""The dotted keys whose values are names of players, classes, columns or machines."""

_FREE_FORM = re.compile(r"(.*\.)?(arguments|mlflow|observe|options|set|tensorboard|variants|vary|wandb)")
"""The dotted keys of free-form sections. Sections with typed fields convert yes, no, on and off themselves."""

_FLOAT = r"[-+]?(((0|[1-9]\d*)(\.\d*)?|\.\d+)([eE][-+]?\d+)?|\.(inf|Inf|INF))|\.(nan|NaN|NAN)"
_NULL = "(?P<null>|~|null|Null|NULL)"
_NUMBER = r"(?P<int>[-+]?(0|[1-9]\d*|[1-9]\d{0,2}(_\d{3})+|0x[0-9a-fA-F]{1,99}))" f"|(?P<float>{_FLOAT})"

# The name of the group that matches an unquoted scalar is its type. Any other scalar is a string.
_AS_NAME = re.compile(rf"{_NULL}|(?P<int>0|-?[1-9]\d*)")
_AS_VALUE = re.compile(f"{_NULL}|{_NUMBER}|(?P<bool>(?i:true|false))")
_AS_OPTION = re.compile(f"{_NULL}|{_NUMBER}|(?P<bool>(?i:true|false)|[yY]es|[nN]o|[oO]n|[oO]ff)")

_SCALAR_TAGS = {_TAG + kind for kind in _AS_VALUE.groupindex}
_CONSTRUCTOR = yaml.constructor.SafeConstructor()


class YamlError(ValueError):
    """A text is not valid YAML, or contains something other than plain values.

    Unlike `ExperimentError` and `StudyError`, it does not name the source of the text.
    """


def read_yaml(text: str, *, key: str = "", stored: bool = False) -> Any:
    """Parses YAML text into dictionaries, lists, strings, numbers, booleans and None.

    Scalars follow YAML 1.2: `1e-3` is a number, while `12:30`, `010`, `NO` and dates are strings. Mapping keys, and the
    values under keys such as `edges`, are treated as names. A name is kept as written, so `1.10` does not become 1.1.
    The only exception is an integer name, which becomes a number. In free-form sections, such as `options` and
    `arguments`, unquoted `yes`, `no`, `on` and `off` are booleans.

    Arguments:
        text: at most 16 MiB of text, with at most 1,000,000 values after aliases are expanded.
        key: the dotted experiment key that the text is the value of. It is empty for a whole file.
        stored: whether this package wrote the text, in which case the rules of YAML 1.1 apply.

    Raises:
        YamlError: the text is not YAML, repeats a key, contains a tag, refers to itself, is too long, or is nested more
            than 100 levels deep.

    >>> read_yaml("{edges: [[SE, NO], [1.10, 010]], rate: 1e-3}")
    {'edges': [['SE', 'NO'], ['1.10', '010']], 'rate': 0.001}
    """
    if len(text) > _LONGEST:
        raise YamlError(f"it has {len(text)} characters, expected at most {_LONGEST}; put long lists into files")
    try:
        with shallow_parsing():
            root = _Parser(text).get_single_node()
            if root is None:
                return None
            # This constructor shares the values of aliases, whereas `_value` writes them out.
            require_shallow(yaml.constructor.BaseConstructor().construct_document(root))
        return _value(root, key, _AS_VALUE, stored)
    except (yaml.YAMLError, ValueError) as error:
        raise YamlError(on_one_line(error)) from None


def dump_yaml(content: Any, **layout: Any) -> str:
    """Serialises plain values to text that has the same meaning in YAML 1.1 and YAML 1.2.

    `layout` holds options for `yaml.dump`.
    """
    return str(yaml.dump(content, Dumper=_Dumper, sort_keys=False, allow_unicode=True, **layout))


class _Dumper(yaml.SafeDumper):
    """A dumper that also quotes strings which only YAML 1.2 reads as numbers, such as 12e4."""


_Dumper.add_implicit_resolver(f"{_TAG}float", re.compile(_FLOAT), list("-+.0123456789"))


class _Parser(yaml.composer.Composer, yaml.CSafeLoader):
    """Parses with libyaml, but nests the nodes in Python, because deep nesting would overflow the stack in C."""

    def __init__(self, text: str) -> None:
        yaml.CSafeLoader.__init__(self, text)
        yaml.composer.Composer.__init__(self)

    def compose_node(self, parent: Any, index: Any) -> Any:
        if tag := getattr(self.peek_event(), "tag", None):
            raise ValueError(f"it holds the tag {tag!r:.80}, expected plain values; leave the tag out")
        return super().compose_node(parent, index)


def _value(node: yaml.Node, key: str, types: re.Pattern[str], stored: bool) -> Any:
    """Returns the value of a node under a dotted key. `types` is the rule for scalars in the surrounding section."""
    if _NAMES.fullmatch(key):
        types = _AS_NAME
    elif types is _AS_VALUE and _FREE_FORM.fullmatch(key):
        types = _AS_OPTION
    if isinstance(node, yaml.SequenceNode):
        return [_value(item, "", types, stored) for item in node.value]
    if isinstance(node, yaml.ScalarNode):
        tag = node.tag
        if not stored and not node.style:
            match = types.fullmatch(node.value)
            tag = f"{_TAG}{match.lastgroup if match else 'str'}"
        if tag not in _SCALAR_TAGS:
            return node.value
        return _CONSTRUCTOR.yaml_constructors[tag](_CONSTRUCTOR, node)

    merged: dict[Any, Any] = {}
    mapping = {}
    for name_node, inner in node.value:
        line = name_node.start_mark.line + 1
        if name_node.tag == f"{_TAG}merge":
            for base in inner.value if isinstance(inner, yaml.SequenceNode) else [inner]:
                if not isinstance(base, yaml.MappingNode):
                    raise ValueError(f"line {line} merges a value, expected a mapping after <<")
                merged = _value(base, key, types, stored) | merged
            continue
        name = _value(name_node, "", _AS_NAME, stored)
        if name in mapping:
            raise ValueError(f"line {line} gives {name!r:.80} again; remove one, or merge them")
        mapping[name] = _value(inner, f"{key}.{name}".removeprefix("."), types, stored)
    return merged | mapping
