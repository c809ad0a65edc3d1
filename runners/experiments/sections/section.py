"""The base class of sections, and the declaration of their keys."""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from types import MappingProxyType
from typing import TYPE_CHECKING, Annotated, Any, Literal

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, ValidationError

if TYPE_CHECKING:
    from ....games import Game


class ExperimentError(ValueError):
    """An experiment file or a `--set` override is invalid.

    Unlike `GameError`, this error is raised for individual keys, before a game exists.
    """

    invalid_keys: Mapping[str, str] = MappingProxyType({})
    """If the keys do not fit the schema, a sentence on each of them, by its dotted name."""


class Section(BaseModel):
    """An immutable section of an experiment file, which rejects unknown keys. Its fields are declared with `key`."""

    model_config = ConfigDict(
        extra="forbid",
        frozen=True,
        validate_default=True,
        coerce_numbers_to_str=True,
        ser_json_inf_nan="constants",  # an infinite epsilon in a variant or a list must not come back as null
    )


ColumnRoles = Annotated[dict[str, Any], AfterValidator(lambda roles: json.loads(json.dumps(roles, default=str)))]
"""The roles of a file's columns; see `topology.read_graph`. Keys become text, as they are in a stored experiment."""


@dataclass(frozen=True)
class Conflict:
    """A condition under which a key must keep its default. Setting the key then raises `ExperimentError`.

    Arguments:
        when: the condition, as a function of the key's section and the experiment.
        error: the message, with the reason and the remedy. `{key}` is the dotted key, `{name}` its last part, `{value}`
            its value, `{s}` the section and `{e}` the experiment.
        stage: when it is checked: before the `game` is built, if a player has a privacy `budget`, or before `play`.
    """

    when: Callable[[Any, Any], object]
    error: str
    stage: Literal["game", "budget", "play"] = "game"


@dataclass(frozen=True)
class NoEffect:
    """A condition under which a key has no effect. A new run or study then refuses the key.

    Arguments:
        when: the condition, as a function of the key's section and the experiment.
        reason: why the key has no effect. `{s}` is the section, `{e}` the experiment, and `{at}` the dotted key of the
            section with a trailing dot.
        remedy: what makes the key take effect, with the same placeholders.
    """

    when: Callable[[Any, Any], object]
    reason: str
    remedy: str = ""


@dataclass(frozen=True)
class NoEffectInGame:
    """A `NoEffect` whose condition needs the game, which it takes as a third argument."""

    when: "Callable[[Any, Any, Game], object]"
    reason: str
    remedy: str = ""


Condition = Conflict | NoEffect | NoEffectInGame


@dataclass(frozen=True, eq=False)
class Key:
    """What an experiment key means.

    Arguments:
        description: the entry in the manual, in Markdown. A section with a description gets one entry for all its keys.
        conditions: when the key is refused or has no effect. The first condition that holds gives the message.
        label: the name in figures.
        unit: the unit that follows the label. `{time}` is the unit of simulated time, and `{tick}` is its singular.
        parts: the keys within a value that is not a `Section`, such as a dataclass or a mapping, by name.
    """

    description: str = ""
    conditions: tuple[Condition, ...] = ()
    label: str | None = None
    unit: str = ""
    parts: Mapping[str, Key] = field(default_factory=dict)


def key(
    default: Any,
    description: str = "",
    *conditions: Condition,
    label: str | None = None,
    unit: str = "",
    parts: Mapping[str, Key] | None = None,
    **constraints: Any,
) -> Any:
    """Declares a field of a section. The default `...` makes it required.

    `constraints` are arguments of `pydantic.Field`, such as `ge=0`. `Key` explains the other arguments.
    """
    declared = Field(default, description=description or None, **constraints)
    declared.metadata.append(Key(description, conditions, label, unit, parts or {}))
    return declared


def expecting(forms: str) -> Callable[[Any, Callable[[Any], Any]], Any]:
    """Returns a wrapping validator that names all `forms` of a key in one error, instead of one error for each."""

    def validated(value: Any, validate: Callable[[Any], Any]) -> Any:
        try:
            return validate(value)
        except ValidationError:
            raise ValueError(f"expected {forms}") from None

    return validated


def means_nothing(beside: str, name: str = "{name}") -> str:
    """Returns the error message for a key that another setting, described by `beside`, leaves without effect."""
    return f"option '{name}' means nothing with {beside}; leave it out"


def only_with_kind(*kinds: str) -> NoEffect:
    """Returns the condition of a key that has an effect only if the key `kind` of its section is one of `kinds`."""
    return NoEffect(lambda s, e: s.kind not in kinds, "{at}kind is {s.kind!r}", f"set {{at}}kind={' or '.join(kinds)}")


REPLACED_FOR_ALL = NoEffectInGame(
    lambda s, e, game: len(getattr(s, "players", ())) == len(game.players),
    "{at}players replaces it for every player",
    "set it there",
)
"""The condition of the keys that the key `players` of their section overrides."""


def require_unused(beside: str, section: Any, names: Sequence[str]) -> None:
    """Raises `ExperimentError` if a section sets one of the keys in `names`.

    `beside` describes the setting that leaves these keys without effect, and appears in the error message.
    """
    for name in given(section):
        if name in names:
            raise ExperimentError(means_nothing(beside, name))


@cache
def keys_of(section: type[Section]) -> dict[str, Key]:
    """Returns the declaration of each key of a class of sections."""
    return {
        name: next((one for one in declared.metadata if isinstance(one, Key)), Key())
        for name, declared in section.model_fields.items()
    }


def all_keys(section: type[Section], prefix: str = "") -> Iterator[tuple[str, Key, Any]]:
    """Yields each dotted key in a class of sections with its declaration and default, followed by the keys within."""
    for name, declared in keys_of(section).items():
        kind, default = section.model_fields[name].annotation, _defaults(section)[name]
        yield prefix + name, declared, default
        if isinstance(kind, type) and issubclass(kind, Section):
            yield from all_keys(kind, f"{prefix}{name}.")
        for part, inner in declared.parts.items():
            yield f"{prefix}{name}.{part}", inner, getattr(default, part, None)


def given(section: Any) -> dict[str, Any]:
    """Returns the keys of a section whose values differ from their defaults, with these values."""
    defaults = _defaults(section.__class__)
    return {name: getattr(section, name) for name, default in defaults.items() if getattr(section, name) != default}


@cache
def _defaults(kind: type) -> dict[str, Any]:
    """Returns the defaults of a class of sections. They are cached because pydantic is slow to build them."""
    if issubclass(kind, BaseModel):
        return {name: one.get_default(call_default_factory=True) for name, one in kind.model_fields.items()}
    return vars(kind())
