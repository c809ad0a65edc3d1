"""The encoders that the key `data.encoders` names."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from types import ModuleType
from typing import Any, ClassVar, final

from .....games.data.errors import is_whole, require_option
from .....games.data.media.encoders import Encoder, EncoderError, load_encoder
from .....topology._support.extras import missing_extra
from ...experiment import Experiment, ExperimentError


def encoders_of(experiment: Experiment, own: Mapping[str, Any]) -> dict[str, Encoder | None]:
    """Returns the encoder of each variable for the players with the options `own`. None stands for the default.

    No network is loaded until it has to encode a value that is not cached.
    """
    if not isinstance(more := own.get("encoders", {}), Mapping):
        raise ExperimentError(f"`encoders` in data.players is {more!r}, expected a mapping such as {{speech: log-mel}}")
    encoders: dict[str, Encoder | None] = {}
    for name, given in {**experiment.data.encoders, **more}.items():
        if not isinstance(given, str | Mapping | None):
            raise ExperimentError(f"the encoder of {name} is {given!r}, expected a name or {{kind: …, options: {{…}}}}")
        encoders[name] = None if given is None else load_encoder(given, _PRETRAINED)
    return encoders


@dataclass(frozen=True, kw_only=True)
class _Pretrained(ABC):
    """An encoder whose network is loaded at its first call, so that cached features need neither torch nor a hub."""

    name: str
    revision: str | None = None

    def __post_init__(self) -> None:
        require_option("name", self.name, isinstance(self.name, str), "a name on the hub, or a folder")

    @property
    def version(self) -> list[tuple[str, int, int]]:
        """The sizes and times of the files of a local network, so that new weights invalidate cached features."""
        files = sorted(Path(self.name).iterdir()) if Path(self.name).is_dir() else []
        return [(file.name, file.stat().st_size, file.stat().st_mtime_ns) for file in files]

    def __call__(self, values: Sequence[Any]) -> Any:
        return self._network(values)

    @cached_property
    def _network(self) -> Callable[[Sequence[Any]], Any]:
        try:
            from .....agents.models.neural import encoders, pretrained
        except ModuleNotFoundError as error:
            raise EncoderError(missing_extra(f"the encoder {self.name}", "language-models", error.name)) from None
        try:
            return self._load(encoders)
        except pretrained.PretrainedError as error:
            raise EncoderError(str(error)) from error

    @abstractmethod
    def _load(self, networks: ModuleType) -> Callable[[Sequence[Any]], Any]:
        """Returns the network, given the module `agents.models.neural.encoders`."""


@final
@dataclass(frozen=True, kw_only=True)
class _Sentence(_Pretrained):
    takes: ClassVar[str] = "text"

    name: str = "sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2"
    tokens: int = 128

    def __post_init__(self) -> None:
        super().__post_init__()
        require_option("tokens", self.tokens, is_whole(self.tokens, 3), "a whole number of at least 3")

    def _load(self, networks: ModuleType) -> Any:
        return networks.SentenceNetwork(self.name, self.revision, self.tokens)


@final
@dataclass(frozen=True, kw_only=True)
class _Image(_Pretrained):
    takes: ClassVar[str] = "image"

    name: str = "facebook/dinov2-small"

    def _load(self, networks: ModuleType) -> Any:
        return networks.ImageNetwork(self.name, self.revision)


_PRETRAINED = {"image": _Image, "sentence": _Sentence}
