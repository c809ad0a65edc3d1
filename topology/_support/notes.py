"""Messages that carry their kind, their subject and their remedies, so that no code has to read their wording."""

import json
import re
import shlex
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Literal, NamedTuple, Self, final

Kind = Literal[
    # Notes on data
    "discarded",  # Data was lost in reading, although no setting asks for that. The note is also a finding.
    "guess",  # Texts were read as missing values, similar spellings were kept apart, or a century was chosen.
    "left out",  # A column is not modelled, for a reason that the note gives.
    "not standardised",
    "pixel advice",  # An array of counts may hold pixels.
    "task",  # The note names the task, classification or regression.
    "unused parts",  # A file has arrays that could be test rows.
    # Findings in prepared data; see `games/data/checks/findings.py`
    "amounts as classes",
    "differing codes",
    "differing scales",
    "extreme targets",
    "identifier",
    "nothing to learn",
    "overlap",
    "placeholder",
    "revealing column",
    "site column",
    "totals",
    "untrained classes",
    # Notes on the gains of a player
    "commons",
    "failed",  # The personal model failed.
    "failed alone",  # The personal model failed when it was trained alone.
    "no labels",  # No training row has the label.
    "no scores",  # The generator has neither a density nor classes.
    # Privacy
    "membership inference",  # A test of this kind found the leak.
    "not about rows",  # The caveat does not concern the generated rows.
    # Errors
    "missing extra",
    "missing key",
    "not loadable",  # A pretrained model is in no folder, and could not be downloaded.
    "places tried",  # The error lists the folders that were searched for a file.
]

_OPTIONS = {
    "cluster.address": "address",
    "data.drop": "drop",
    "data.group": "group",
    "data.label": "label",
    "data.player": "player",
    "play.runner": "runner",
    "privacy.epsilon": "epsilon",
}
"""The keys that have an option of their own in the commands."""

_ARGUMENTS = ("epsilon", "label", "player")
"""The options that are also arguments of `run_data` and `study_data`."""


class Remedy(NamedTuple):
    """A setting that a message recommends. Without a `value`, the reader chooses one.

    >>> for remedy in (Remedy("data.label", "x"), Remedy("data.drop"), Remedy("data.player", None)):
    ...     print(remedy, "or", remedy.in_python())
    --label x or label="x"
    --drop or settings={"data.drop": ...}
    --set data.player=null or settings={"data.player": None}
    """

    key: str
    value: Any = ...

    @property
    def setting(self) -> str:
        """The text `key=value`. A string is quoted only if it begins with a symbol of YAML, or would be null."""
        is_plain = isinstance(self.value, str) and not re.match(r"[-#?*&!%@|>]|(?i:null)$", self.value)
        text = self.value if is_plain else json.dumps(self.value, ensure_ascii=False)
        return f"{self.key}={text}"

    def __str__(self) -> str:
        """Returns the words of the command."""
        if self.key not in _OPTIONS or self.value is None:
            return f"--set {shlex.quote(self.setting)}"
        option = f"--{_OPTIONS[self.key]}"
        if self.value is ...:
            return option
        values = self.value if isinstance(self.value, list) else [self.value]
        return " ".join(f"{option} {shlex.quote(str(value))}" for value in values)

    def in_python(self) -> str:
        """Returns the argument of `run_data`."""
        # None is the default of the arguments, so only a setting can pass it.
        if _OPTIONS.get(self.key) in _ARGUMENTS and self.value is not None:
            return f"{_OPTIONS[self.key]}={_literal(self.value)}"
        return f"settings={{{_literal(self.key)}: {_literal(self.value)}}}"


@final
class Note(str):
    """A message that keeps the parts from which it was joined. Its text words each `Remedy` for the command.

    A note is a string, so it can be the message of any error. It survives pickling and copying. Formatting it into
    another string, or storing it in a file, leaves only its text; to extend a note, make it a part of another one.

    Attributes:
        parts: texts, remedies and other notes.
        kind: what the note reports, if any code needs to know; see `has_kind`.
        about: the column or variable that the note describes. The text begins with this name.

    >>> note = Note("left out; keep it with ", Remedy("data.options.kinds.id", "real"), about="id", kind="left out")
    >>> note
    'id: left out; keep it with --set data.options.kinds.id=real'
    >>> in_python(note)
    'id: left out; keep it with settings={"data.options.kinds.id": "real"}'
    """

    parts: tuple[str | Remedy, ...]
    kind: Kind | None
    about: str | None

    def __new__(
        cls,
        *parts: str | Remedy,
        kind: Kind | None = None,
        about: str | None = None,
        wording: Callable[[Any], str] = str,
    ) -> Self:
        """Joins the `wording` of each part, without a separator."""
        text = "".join(map(wording, parts)).replace("} settings={", ", ")  # A call takes all settings in one argument.
        note = super().__new__(cls, text if about is None else f"{about}: {text}")
        note.parts = parts
        note.kind = kind
        note.about = about
        return note

    def renamed(self, about: str | None) -> Note:
        """Returns the same note on another name, or with None, without the name of its subject."""
        return Note(*self.parts, kind=self.kind, about=about)

    def without(self, kind: Kind) -> Note:
        """Returns the note without its parts of a kind."""
        return Note(*(part for part in self.parts if not has_kind(part, kind)), kind=self.kind, about=self.about)


def as_note(text: str) -> Note:
    """Returns a note as it is. Any other text, such as a user's own note, has no kind and no subject."""
    return text if isinstance(text, Note) else Note(text)


def has_kind(message: object, *kinds: Kind) -> bool:
    """Returns whether a message is a note of one of the kinds, or has such a note among its parts."""
    if not isinstance(message, Note):
        return False
    return message.kind in kinds or any(has_kind(part, *kinds) for part in message.parts)


def reports(error: BaseException, kind: Kind) -> bool:
    """Returns whether the message of an error, or of one of its `causes`, is of a kind."""
    return any(has_kind(message, kind) for cause in causes(error) for message in cause.args)


def causes(error: BaseException | None) -> Iterator[BaseException]:
    """Yields an error, and then those during whose handling it was raised."""
    while error is not None:
        yield error
        error = error.__cause__ or error.__context__


def is_caused_by(error: BaseException, *types: type) -> bool:
    """Returns whether an error or one of its `causes` has one of the types."""
    return any(isinstance(cause, types) for cause in causes(error))


def not_about(name: str, notes: Iterable[str]) -> tuple[str, ...]:
    """Returns the notes that do not describe a variable."""
    return tuple(note for note in notes if as_note(note).about != name)


def in_python(message: str | Remedy) -> str:
    """Returns a message with its remedies worded for a caller in Python."""
    if isinstance(message, Remedy):
        return message.in_python()
    if isinstance(message, Note):
        return Note(*message.parts, kind=message.kind, about=message.about, wording=in_python)
    return message


def for_command(message: str) -> str:
    """Returns a message with its remedies worded for the command, even if it was worded `in_python`."""
    note = as_note(message)
    return note.renamed(note.about)


def _literal(value: Any) -> str:
    if value is ...:
        return "..."
    return json.dumps(value, ensure_ascii=False) if isinstance(value, str) else repr(value)
