"""The keys of the section `model`."""

from typing import Any, Literal, get_args

from pydantic import model_validator

from .....games.model_traits import ReleaseKind
from .....games.personal import ClassWeights, OwnRows, SourceWeights, Training
from .....games.player_spec import MAX_ROWS, SenderKind
from .....games.step_size import StepSize
from .....topology._support.values.mappings import without
from ....storage.model_cache import is_cached_name
from ..data.keys import NO_DATA_SET, NOT_WITH_FAMILY
from ..section import Conflict, Key, NoEffect, NoEffectInGame, Section, key, means_nothing

_NEEDS_FAMILY = Conflict(lambda s, e: not s.family, means_nothing("black boxes"))
_NEEDS_SYNTHETIC = NoEffect(
    lambda s, e: e.data.source != "synthetic",
    "data.source {e.data.source!r} determines the variables",
    "set data.source=synthetic",
)


_NEEDS_PERSONAL = NoEffectInGame(  # The kind may be derived.
    lambda s, e, game: s.kind is None and not any(own.get("personal") for own in e.model.players.values()),
    "no player has a personal model",
    "set model.personal.kind",
)

_PASSES_REAL_ROWS = "would pass on the real rows that the pools in `commons` send; leave it out"

_OF_ANY_MODEL = {"personal", "send", "receive"}
"""The keys of an entry of `model.players` that apply to exponential families too."""


class PersonalSection(Section):
    """The section `model.personal`, which gives players a second model that never sends anything."""

    kind: str | None = key(
        None,
        "The kind of a [personal model](models.md#personal-models), to which scores and gains then refer.",
        label="personal model",
    )
    options: dict[str, Any] = key(
        {},
        "Arguments of the model and of its training, such as a network's `steps`, `batch` and `rate`.",
        _NEEDS_PERSONAL,
    )
    sample: int | None = key(
        None,
        "The number of randomly chosen honest players that get the model. By default all players do.",
        NoEffect(lambda s, e: s.kind is None, "model.personal has no kind", "set model.personal.kind"),
        label="players with a personal model",
        ge=1,
    )
    training: Training = key(
        "final",
        "Whether the model has one `final` training after the last move, or a network has "
        "[`continual` training](models.md#continual-training) of `steps` steps in every move.",
        _NEEDS_PERSONAL,
        label="training of the personal model",
    )
    source_weights: SourceWeights = key(
        "auto",
        "Whether the weights of the private rows and of each sender are `learned` by cross-validation, or stay "
        "`unchanged` from the game. `auto` learns them for the kind `same`.",
        _NEEDS_PERSONAL,
        label="source weights",
    )
    class_weights: ClassWeights = key(
        "auto",
        "Whether the weights of the classes are made `equal` or stay `unchanged`. `auto` makes them equal for a "
        "classifier of images.",
        _NEEDS_PERSONAL,
        label="class weights",
    )
    own_rows: OwnRows = key(
        "auto",
        "Whether the model trains on the `private` rows, or on `generated` rows of the player's generator in their "
        "place. `auto` replaces them for a classifier of images under label skew.",
        _NEEDS_PERSONAL,
        label="own rows",
    )
    curve: bool = key(
        False,
        "Whether the model is trained and scored at each measurement after the first, and not only at the end.",
        _NEEDS_PERSONAL,
        NoEffect(lambda s, e: e.play.measurements <= 2, "play.measurements is 2", "raise it"),
    )


class ModelSection(Section):
    """The section `model` of an experiment, which defines the model that the players train."""

    kind: str = key(
        "family",
        "A [built-in generator](models.md#generators) or [your own](../guides/models.md), instead of a family. The "
        "default is `trees` for tables, `low-rank-mixture` for arrays, and `text-ngram` for texts. `default` is "
        "the same as leaving the key out.",
        Conflict(lambda s, e: e.data.source == "synthetic", NO_DATA_SET),
        label="model",
    )
    family: str | None = key(
        None,
        "`gaussian` (known variance), `gaussian-diagonal`, `gaussian-full`, `bernoulli`, `categorical`, `poisson`, "
        "`exponential` or `product` (one family per variable). Each accepts the prefix `class-conditional-`.",
    )
    players: dict[str, dict[str, Any]] = key(
        {},
        "`kind`, `options`, `release`, `sender`, `publish` and `personal` by player. `personal: null` leaves a "
        "player without a personal model. `samples` replaces `play.samples` for its messages, and `balanced`, `send` "
        "and `receive` replace these keys of `gossip`.",
        Conflict(
            lambda s, e: NOT_WITH_FAMILY.when(s, e) and any(own.keys() - _OF_ANY_MODEL for own in s.players.values()),
            NOT_WITH_FAMILY.error,
        ),
        Conflict(
            lambda s, e: e.commons and any(own.get("sender") == "pass-on" for own in s.players.values()),
            f"sender=pass-on in model.players {_PASSES_REAL_ROWS}",
        ),
    )
    release: ReleaseKind | None = key(
        None,
        "What a generator [learns from](models.md#releases): `protected` stand-ins, the `real` rows, real rows that "
        "are `public`, or stand-ins under a `budget`, which `privacy.epsilon` implies. The default generators get "
        "`protected`, and others `real`.",
        NOT_WITH_FAMILY,
        label="release",
    )
    sender: SenderKind = key(
        "generate",
        "Whether players [`generate` their messages, or `pass-on`](models.md#senders) rows of their training mixture.",
        NOT_WITH_FAMILY,
        Conflict(lambda s, e: e.commons and s.sender == "pass-on", f"model.sender=pass-on {_PASSES_REAL_ROWS}"),
        label="sender",
    )
    publish: list[str] | Literal["observed"] | None = key(
        None,
        "For black boxes: the [variables that players send](formats.md#variables-of-players). `observed` "
        "means those that a player's rows have, and the label. It is the default unless `variables` lists others.",
        NOT_WITH_FAMILY,
    )
    personal: PersonalSection = key(PersonalSection())
    dimension: int = key(4, "The dimension of `synthetic` data.", _NEEDS_FAMILY, _NEEDS_SYNTHETIC, ge=1, le=10_000)
    classes: int = key(
        3,
        "The number of classes of `synthetic` data.",
        _NEEDS_FAMILY,
        _NEEDS_SYNTHETIC,
        NoEffect(
            lambda s, e: not str(s.family).startswith("class-conditional-") and ":" not in str(s.family),
            "family {s.family!r} has no class label",
            "use a class-conditional family",
        ),
        label="number of classes",
        ge=1,
        le=10_000,
    )
    options: dict[str, Any] = key(
        {},
        "Options of the model. Every kind accepts `variables` (the player's own and usually the label) and "
        "`generator` (a second model that generates the rows instead).",
        parts={
            "rate": Key(label="learning rate"),
            "batch": Key(label="batch size", unit="rows"),
            "steps": Key(label="gradient steps per move"),
        },
    )
    smoothing: float = key(
        0.0,
        "The pseudo-count of the conjugate prior on private data.",
        _NEEDS_FAMILY,
        label="smoothing",
        unit="pseudo-counts",
        ge=0,
        allow_inf_nan=False,
    )
    step: StepSize = key(
        StepSize(),
        "",
        _NEEDS_FAMILY,
        parts={
            "size": Key("An exponential family's initial learning rate.", label="step size η"),
            "horizon": Key(
                "With a horizon, the learning rate decays as size · horizon / (horizon + t).",
                label="step size horizon",
                unit="moves",
            ),
        },
    )
    start: Literal["data", "reference", "common"] = key(
        "data",
        "Players start from their `data`, an uninformed `reference` model, or, on array graphs, one `common` random "
        "model.",
        label="initial model",
    )

    @model_validator(mode="before")
    @classmethod
    def _networks_as_kinds(cls, value: Any) -> Any:
        if not isinstance(value, dict) or not isinstance(value.get("players", {}), dict):
            return value
        players = {name: _with_network_as_kind(entry) for name, entry in value.get("players", {}).items()}
        return _with_network_as_kind(value) | ({"players": players} if players else {})

    @model_validator(mode="after")
    def _valid_messages(self) -> ModelSection:
        for name, entry in self.players.items():
            samples = entry.get("samples", 1)
            if type(samples) is not int or not 1 <= samples <= MAX_ROWS:
                raise ValueError(f"players.{name}.samples is {samples!r}, expected a whole number from 1 to {MAX_ROWS}")
            for part, choices in (("release", (None, *get_args(ReleaseKind))), ("sender", get_args(SenderKind))):
                if entry.get(part, choices[0]) not in choices:
                    expected = ", ".join(filter(None, choices))
                    raise ValueError(f"players.{name}.{part} is {entry[part]!r}, expected one of {expected}")
            if not isinstance(entry.get("balanced", False), bool):
                raise ValueError(f"players.{name}.balanced is {entry['balanced']!r}, expected true or false")
        return self

    @model_validator(mode="after")
    def _family_or_kind(self) -> ModelSection:
        if self.kind == "family" and self.family is None:
            raise ValueError("give `family`, or the `kind` of a black-box model")
        if self.kind != "family" and self.family is not None:
            raise ValueError(
                f"family is {self.family!r} and kind {self.kind!r}, expected one of them; to change from one to the "
                "other replace the whole section, as with the setting 'model={kind: NAME}'"
            )
        return self


def _with_network_as_kind(entry: Any) -> Any:
    """Makes the network of a `diffusion` model its kind, if it was given as an object. It then plays as a module."""
    match entry:
        case {"kind": "diffusion", "options": {"model": str() as name} as options} if is_cached_name(name):
            return {**entry, "kind": name, "options": without(options, "model", "label")}
    return entry
