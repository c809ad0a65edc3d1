"""Experiment and study files as plain values: the built-in ones, safe YAML, and the keys of earlier versions."""

import json
import logging
import re
from collections.abc import Container, Mapping
from functools import cache
from importlib import resources
from pathlib import Path
from typing import Any

import yaml

# --- built-in files --------------------------------------------------------------------------------------------------

_YAML = ".yaml"
_KEY = "description: "


def built_in_names(folder: str) -> dict[str, str]:
    """The built-in `experiments` or `studies`: name → description, sorted.

    >>> built_in_names("experiments")["ring"]
    'Ten players on a ring, the smallest game.'
    """
    texts = {name: built_in_text(folder, name) for name in built_in_list(folder)}
    return {  # built-in files keep the description on one line
        name: next(line.removeprefix(_KEY) for line in text.splitlines() if line.startswith(_KEY))
        for name, text in texts.items()
    }


def built_in_list(folder: str) -> list[str]:
    """The names alone, sorted: no file is read."""
    entries = resources.files("nashgossip.runners").joinpath(folder, "library").iterdir()
    return sorted(entry.name.removesuffix(_YAML) for entry in entries if entry.name.endswith(_YAML))


def built_in_text(folder: str, name: str) -> str:
    """The YAML text of a built-in experiment or study."""
    return resources.files("nashgossip.runners").joinpath(folder, "library", f"{name}{_YAML}").read_text("utf-8")


# --- YAML of plain values --------------------------------------------------------------------------------------------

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


# --- keys of earlier versions ----------------------------------------------------------------------------------------

_NEW_KEYS = {
    "changes.file": "changes.files",
    "gossip.keep": "gossip.memory",
    "play.looks": "play.measurements",
}
"""Old key → today's, in the same section."""

_NEW_VALUES = {
    "cluster.placement": {"pack": "default"},
    "model.kind": {"conditionals": "dependency-network"},
}
"""Key → its old values → today's. `model.players.NAME.kind` has those of `model.kind`."""


def renewed(content: Mapping[str, Any]) -> dict[str, Any]:
    """The mapping of an experiment file with today's keys and values; the old one is not modified.

    A warning names the new key once in a process, unless a run of format 1 wrote the file.

    >>> renewed({"play": {"moves": 10, "measurements": 5}, "model": {"kind": "hvae"}})
    {'play': {'moves': 10, 'measurements': 5}, 'model': {'kind': 'hvae'}}
    """
    whole = is_whole_of_format_1(content)
    current = _renewed(content, "", warn=not whole)
    if "variants" in current:
        current["variants"] = renewed_variants(current["variants"], warn=not whole)
    if whole and isinstance(topology := current.get("topology"), dict) and topology.get("directed") is False:
        topology["directed"] = None  # the default then; what GraphML says of itself held all the same
    cluster, play = current.get("cluster"), current.get("play")
    elsewhere = not (isinstance(play, dict) and play.get("runner") == "ray")
    if elsewhere and isinstance(cluster, dict) and cluster.get("players_per_actor") == 1:
        del cluster["players_per_actor"]  # the default then, which runs name whatever plays them
    return current


def renewed_variants(variants: Any, *, warn: bool = True) -> Any:
    """The section `variants` of an experiment or a study: name → choice → settings."""
    if not isinstance(variants, dict):
        return variants
    return {
        name: {choice: renewed_settings(settings, warn=warn) for choice, settings in choices.items()}
        if isinstance(choices, dict)
        else choices
        for name, choices in variants.items()
    }


def renewed_settings(settings: Any, *, warn: bool = True) -> Any:
    """A mapping from dotted keys, or short ones, to values or lists of values."""
    if not isinstance(settings, dict):
        return settings
    return _renewed({_old_key(str(key), value): value for key, value in settings.items()}, "", warn=warn)


def renewed_column(name: Any, varied: Container[str]) -> Any:
    """The current name of a study column that is named after a varied key.

    >>> renewed_column("play.looks", {"play.measurements"}), renewed_column("trial", {"play.measurements"})
    ('play.measurements', 'trial')
    """
    if name in varied or not isinstance(name, str):
        return name
    new = _NEW_KEYS.get("gossip.keep" if name == "keep" else _old_key(name))
    return new if new in varied else name


def is_whole_of_format_1(content: Mapping[str, Any]) -> bool:
    """Whether a run or study of format 1 wrote an experiment: these write out every default, all old keys included."""
    sections = (key.split(".") for key in _NEW_KEYS)
    return all(isinstance(content.get(section), dict) and key in content[section] for section, key in sections)


def _old_key(key: str, value: Any = None) -> str:
    """The old key that a short one stands for; else the key itself.

    Only one of today's keys ends in `keep`, and it is a share: whole numbers above 1 are of `gossip.keep`.
    """
    if key == "keep":
        counts = value if isinstance(value, list) else [value]
        return "gossip.keep" if any(type(count) is int and count > 1 for count in counts) else key
    return next((old for old in _NEW_KEYS if key == old.rpartition(".")[2] and key != "file"), key)


def _renewed(tree: Mapping[str, Any], prefix: str, *, warn: bool) -> dict[str, Any]:
    """The mapping below a dotted `prefix` with today's keys and values; `warn` says whether to warn of old ones."""
    current: dict[str, Any] = {}
    for name, value in tree.items():
        key = f"{prefix}{name}"
        if key in _NEW_KEYS:
            name = _NEW_KEYS[key].removeprefix(prefix)
            if warn:
                _tell(f"{key} is called {_NEW_KEYS[key]} now; it is read as that")
        if key == "gossip.keep" and value == 1:
            value = None  # the default, by whatever name
        elif isinstance(value, list):  # a study varies the key
            value = [_renewed_value(key, each, warn=warn) for each in value]
        else:
            value = _renewed_value(key, value, warn=warn)
        current[name] = _renewed(value, f"{prefix}{name}.", warn=warn) if isinstance(value, dict) else value
    return current


def _renewed_value(key: str, value: Any, *, warn: bool) -> Any:
    if key == "changes.file":
        return _graph_files(value)
    new = _NEW_VALUES.get("model.kind" if key.startswith("model.players.") and key.endswith(".kind") else key, {})
    if not isinstance(value, str) or value not in new:
        return value
    if warn:
        _tell(f"{key}: {value} is {new[value]} now; it is read as that")
    return new[value]


def _graph_files(file: Any) -> list[Any]:
    """The times and graph files in a JSON list of `{"time": 0, "file": "ring.graphml"}`, named from its folder.

    An unreadable list is treated as a graph file: playing then reports the error, and stored runs still open.
    """
    if file is None:
        return []
    try:
        entries = json.loads(Path(file).read_text("utf-8-sig"))
        return [[entry["time"], str(Path(file).parent / entry["file"])] for entry in entries]
    except (OSError, ValueError, RecursionError, LookupError, TypeError):
        return [[0.0, file]]


@cache
def _tell(sentence: str) -> None:
    """Logs a warning once per process."""
    logging.getLogger(__name__).warning("%s", sentence)
