"""The encoders that the key `data.encoders` names."""

import logging
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from copy import deepcopy
from dataclasses import asdict, dataclass
from functools import cached_property
from pathlib import Path
from types import ModuleType
from typing import Any, ClassVar, final

from .....games.data.errors import is_whole, require_option
from .....games.data.preprocessing.encoders.network_files import folder_state, hub_commit, network_file
from .....games.metadata.same_encoders import EncoderError
from .....topology._support.extras import missing_extra
from .....topology._support.plugins import Reference, split_reference
from ...experiment import Experiment, ExperimentError


def encoders_in(experiment: Experiment, own: Mapping[str, Any]) -> dict[str, Reference | None]:
    """Returns the encoder of each variable for the players with the options `own`. None stands for the default."""
    if not isinstance(more := own.get("encoders", {}), Mapping):
        raise ExperimentError(f"`encoders` in data.players is {more!r}, expected a mapping such as {{speech: log-mel}}")
    encoders = {**experiment.data.encoders, **more}
    for name, given in encoders.items():
        if not isinstance(given, str | Mapping | None):
            raise ExperimentError(f"the encoder of {name} is {given!r}, expected a name or {{kind: …, options: {{…}}}}")
    return encoders


def encoder_references(experiment: Experiment) -> dict[str, Reference]:
    """Returns the encoders that an experiment names, by their dotted keys."""
    return {key: encoders[name] for key, encoders, name in _places("data", dict(experiment.data))}


def with_encoder_references(experiment: Experiment, change: Callable[[str, Reference], Reference]) -> Experiment:
    """Returns a copy of an experiment in which each encoder is replaced by `change(key, reference)`."""
    data = deepcopy(experiment.data)
    for key, encoders, name in list(_places("data", dict(data))):
        encoders[name] = change(key, encoders[name])
    return experiment.model_copy(update={"data": data})


def pretrained_encoder(given: Reference) -> _Pretrained | None:
    """Returns the encoder of the kind `image` or `sentence` that a reference names, or None if it names no such one."""
    try:
        kind, options = split_reference("encoder", given)
        return PRETRAINED[kind](**options) if kind in PRETRAINED else None
    except TypeError, ValueError:  # Loading the encoder reports invalid options.
        return None


def _places(key: str, section: Any) -> Iterator[tuple[str, dict[str, Any], str]]:
    """Yields the dotted key of each encoder in a data section, the mapping that holds it, and its name there."""
    if not isinstance(section, dict):
        return
    if isinstance(encoders := section.get("encoders"), dict):
        for name, given in encoders.items():
            if isinstance(given, str | Mapping):
                yield f"{key}.encoders.{name}", encoders, name
    yield from _places(f"{key}.test", section.get("test"))
    if key == "data":
        for player, own in section["players"].items():
            yield from _places(f"data.players.{player}", own)


@dataclass(frozen=True, kw_only=True)
class _Pretrained(ABC):
    """An encoder whose network is loaded at its first call, so that cached features do not need torch."""

    takes: ClassVar[str]

    name: str
    revision: str | None = None
    pooling: str | None = None

    def __post_init__(self) -> None:
        require_option("name", self.name, isinstance(self.name, str), "a name on the hub, or a folder")
        require_option("pooling", self.pooling, self.pooling in (None, "cls", "mean"), "cls, mean or null")

    @cached_property
    def resolved_options(self) -> dict[str, str]:
        """The options that select the present state of a network on the hub, even after the hub has changed."""
        commit = hub_commit(self.name, self.revision)
        if commit is None:
            return {}
        options = {"revision": commit}
        needs_modules = self.takes == "text" and self.pooling is None
        if needs_modules and network_file(self.name, commit, "modules.json") is None:
            options["pooling"] = "mean"
        return options

    @cached_property
    def version(self) -> str:
        """The options and the state of the network's files, so that new weights invalidate cached features."""
        options = asdict(self)
        if Path(self.name).is_dir():
            return repr((options, folder_state(Path(self.name))))
        return repr(options | self.resolved_options)

    def __call__(self, values: Sequence[Any]) -> Any:
        return self._network(values)

    @cached_property
    def _network(self) -> Callable[[Sequence[Any]], Any]:
        try:
            from .....agents.models.neural import encoders, pretrained
        except ModuleNotFoundError as error:
            raise EncoderError(missing_extra(f"the encoder {self.name}", "language-models", error.name)) from None
        if "pooling" in self.resolved_options:
            logging.getLogger(__name__).warning(
                "the encoder %s takes the mean token, because its modules.json does not exist or cannot be downloaded; "
                "to choose the pooling yourself, set the encoder's option `pooling` to mean or cls",
                self.name,
            )
        options = {"revision": self.revision, "pooling": self.pooling, **self.resolved_options}
        try:
            return self._load(encoders, options)
        except pretrained.PretrainedError as error:
            raise EncoderError(str(error)) from error

    @abstractmethod
    def _load(self, networks: ModuleType, options: Mapping[str, Any]) -> Callable[[Sequence[Any]], Any]:
        """Returns the network, given the module `agents.models.neural.encoders`, its revision and its pooling."""


@final
@dataclass(frozen=True, kw_only=True)
class _Sentence(_Pretrained):
    takes: ClassVar[str] = "text"

    name: str = "sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2"
    tokens: int = 128

    def __post_init__(self) -> None:
        super().__post_init__()
        require_option("tokens", self.tokens, is_whole(self.tokens, 3), "a whole number of at least 3")

    def _load(self, networks: ModuleType, options: Mapping[str, Any]) -> Any:
        return networks.SentenceNetwork(self.name, tokens=self.tokens, **options)


@final
@dataclass(frozen=True, kw_only=True)
class _Image(_Pretrained):
    takes: ClassVar[str] = "image"

    name: str = "facebook/dinov2-small"
    size: int | None = None

    def __post_init__(self) -> None:
        super().__post_init__()
        if self.size is not None:
            require_option("size", self.size, is_whole(self.size, 1, 1024), "a whole number from 1 to 1024, or null")

    def _load(self, networks: ModuleType, options: Mapping[str, Any]) -> Any:
        return networks.ImageNetwork(self.name, size=self.size, **options)


PRETRAINED: dict[str, Callable[..., _Pretrained]] = {"image": _Image, "sentence": _Sentence}
"""The built-in encoders that need a network, by kind."""
