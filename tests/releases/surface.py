"""What programs of users can rely on: names, arguments, members, commands, keys and columns, as plain data."""

import dataclasses
import importlib
import inspect
import json
import re
from pathlib import Path

import pyarrow.parquet as pq
from pydantic import BaseModel

PUBLIC = Path(__file__).resolve().parents[2] / "docs" / "reference" / "public-names.txt"


def surface():
    """Everything that a released version promises, in a form that JSON can hold."""
    return {
        "names": {name: described(value) for name, value in sorted(public_names().items())},
        "commands": _commands(),
        "keys": sorted(_keys(_experiment())),
        "study_keys": sorted(_study().model_fields),
    }


def public_names():
    """Returns the objects in the list of public names, and those that `nashgossip` exports, by their dotted names."""
    names = [f"nashgossip.{line}" for line in PUBLIC.read_text("utf-8").splitlines() if not line.startswith("#")]
    names += [f"nashgossip.{name}" for name in importlib.import_module("nashgossip").__all__]
    return {name: found(name) for name in names}


def found(name):
    """Returns the object that a dotted name stands for."""
    package, _, last = name.rpartition(".")
    return getattr(importlib.import_module(package), last)


def described(value):
    """Arguments and, of a class, members; nothing of a constant."""
    if inspect.isclass(value):
        return {"arguments": _arguments(value), "members": _members(value)}
    return {"arguments": _arguments(value)} if callable(value) else {}


def _arguments(call):
    """As in a signature, without types and values: `game runner= * seed=`; None where Python does not tell."""
    try:
        parameters = inspect.signature(call).parameters.values()
    except TypeError, ValueError:
        return None
    words, named = [], False
    for p in parameters:
        if p.kind is p.KEYWORD_ONLY and not named:
            words.append("*")
        named = named or p.kind in (p.KEYWORD_ONLY, p.VAR_POSITIONAL)
        stars = {p.VAR_POSITIONAL: "*", p.VAR_KEYWORD: "**"}.get(p.kind, "")
        words.append(f"{stars}{p.name}" + ("" if stars or p.default is p.empty else "="))
    return " ".join(words)


def _members(value):
    """Public attributes → the arguments of methods, null for others; not those that Python's own types have."""
    fields = {field.name for field in dataclasses.fields(value)} if dataclasses.is_dataclass(value) else set()
    fields |= set(value.model_fields) if issubclass(value, BaseModel) else set()
    for base in value.__mro__:
        if base.__module__.startswith("nashgossip"):
            fields |= set(vars(base)) | set(getattr(base, "__annotations__", ()))
    members = {}
    for name in sorted(fields):
        if not name.startswith("_") and name != "model_config":
            member = inspect.getattr_static(value, name, None)
            plain = inspect.isfunction(member) or isinstance(member, (staticmethod, classmethod))
            members[name] = _arguments(getattr(value, name)) if plain else None
    return members


def _experiment():
    return importlib.import_module("nashgossip.runners").Experiment


def _study():
    return importlib.import_module("nashgossip.runners.studies.definition.study_file").StudyFile


def _commands():
    """Command → flags and arguments, with whether they take a value."""
    import typer

    from nashgossip.runners.cli.main import app

    group = typer.main.get_command(app)
    return {
        name: sorted(text for option in command.params for text in (*option.opts, *option.secondary_opts))
        for name, command in sorted(group.commands.items())
    }


def _keys(section, prefix=""):
    from typing import get_type_hints

    for name in section.model_fields if issubclass(section, BaseModel) else section.__dataclass_fields__:
        kind = get_type_hints(section)[name]
        yield prefix + name
        if isinstance(kind, type) and (issubclass(kind, BaseModel) or dataclasses.is_dataclass(kind)):
            yield from _keys(kind, f"{prefix}{name}.")


def code_of(page):
    """The fenced blocks of a page that a user runs or saves."""
    blocks = re.findall(r"^```(?:python|sh|yaml)\n.*?^```\n", page, re.MULTILINE | re.DOTALL)
    return "\n".join(blocks)


def stored(runs):
    """What the files of recorded runs hold: `run/summary.json` → its dotted keys, `run/records/run` → its columns."""
    files = {}
    for file in sorted(runs.rglob("*")):
        place = file.relative_to(runs).as_posix()
        if file.suffix == ".json":
            files[place] = sorted(set(_json_keys(json.loads(file.read_text("utf-8")))))
        elif file.suffix == ".parquet":
            files[place] = pq.read_schema(file).names
    return files


def _json_keys(value, prefix=""):
    if isinstance(value, dict):
        for key, inner in value.items():
            yield prefix + key
            yield from _json_keys(inner, f"{prefix}{key}.")
    elif isinstance(value, list):
        for inner in value:
            yield from _json_keys(inner, prefix)
