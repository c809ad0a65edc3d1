"""Encoders: frozen public functions that turn recordings, images, texts or arrays into features."""

import hashlib
import json
import pickle
import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, fields, is_dataclass
from functools import lru_cache
from importlib.metadata import version
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....topology import UnknownNameError
from .....topology._support.cache import cache_folder
from .....topology._support.permissions import make_private
from .....topology._support.phrases import error_text, first_names
from .....topology._support.plugins import Reference, load_plugin, split_reference
from .....topology._support.user_code.identity import CodeIdentity, accept_side_effects, identify
from ....metadata.same_encoders import EncoderError
from ...readers.media.values import RawValues
from ...values import as_array
from .log_mel import LogMel
from .patches import Patches
from .pixels import channels_of

BUNDLED_ENCODERS: Mapping[str, Callable[..., Any]] = {"log-mel": LogMel, "patches": Patches}
"""The built-in encoders that need no download, by kind."""

_MOST_ROWS, _MOST_VALUES = 32, 20_000_000
"""An encoder is called as soon as this many rows, or this many decoded values, are waiting."""

_Features = dict[bytes, NDArray[np.float32]]
"""The features of values, by the `RawValues.digest` of each."""


@dataclass(frozen=True)
class Encoder:
    """A loaded encoder.

    Arguments:
        identity: its name and options. Features are comparable only if their encoders have the same identity.
        function: takes a list of n decoded values, and returns their features, `[n, *shape]`. Its optional attribute
            `takes` names the only medium that it accepts, and `version` is a further key of its cache.
        code: the identity of the function when it was loaded, so that an edit invalidates the cached features.
    """

    identity: str
    function: Callable[[list[Any]], Any]
    code: CodeIdentity

    @property
    def takes(self) -> str | None:
        """The medium that the encoder accepts; None if it does not say."""
        return getattr(self.function, "takes", None)

    @property
    def is_users(self) -> bool:
        """Whether the encoder is not a built-in one."""
        return type(self.function).__module__.partition(".")[0] != __name__.partition(".")[0]

    def encode(self, variable: str, values: RawValues) -> NDArray[np.float64]:
        """Returns the features of a variable's values, `[n, *shape]`. Only values that are not cached are decoded.

        Features of private rows are private, so they are cached only in the memory of this process. Those of a built-in
        data set and encoder are also stored in the user's cache.

        Raises:
            EncoderError: the encoder takes another medium, fails, or returns invalid features.
            DatasetNotFound, DatasetCorrupt: a file is missing, empty or damaged.
        """
        are_images = values.medium == "array" and self._is_image(values.items[0])
        if self.takes not in (None, "image" if are_images else values.medium):
            raise EncoderError(
                f"the encoder {self.identity} takes {self.takes} data, but {variable} holds {values.medium} data, such "
                f"as {values.place(0)}; choose another encoder"
            )
        digests = [values.digest(k) for k in range(len(values.items))]
        is_stored = values.public and not self.is_users
        key = self._cache_key()
        features = _known_features(key, is_stored)
        waiting = list({digest: k for k, digest in enumerate(digests) if digest not in features}.values())
        if values.medium == "text":
            waiting.sort(key=lambda k: len(values.items[k]))  # Texts of similar length need little padding.
        if waiting:
            for rows, decoded in _chunks(values, waiting, f"encoding {variable}"):
                arrays = self._features(decoded, [values.place(k) for k in rows])
                features.update(zip([digests[k] for k in rows], arrays, strict=True))
            if is_stored:
                _store(key, features)
            if self.is_users:
                accept_side_effects(self.function, self.code)
        if len(shapes := {features[digest].shape for digest in digests}) > 1:
            raise EncoderError(f"the encoder {self.identity} gives the shapes {shapes}, expected one for all rows")
        return np.array([features[digest] for digest in digests], np.float64)

    def _is_image(self, array: NDArray[Any]) -> bool:
        if self.is_users:  # It expects only the two shapes to which image files are decoded.
            return array.ndim == 2 or (array.ndim == 3 and len(array) == 3)
        return channels_of(array) is not None

    def _cache_key(self) -> str:
        own_version = getattr(self.function, "version", None)
        if self.is_users:
            return repr((self.identity, self.code.digest, self.code.source, own_version))
        return repr((version("nashgossip"), own_version or self.identity))  # A network's version covers its options.

    def _features(self, decoded: list[Any], places: Sequence[str]) -> NDArray[np.float32]:
        where = first_names(places, 1)
        try:
            arrays = np.asarray(as_array(self.function(decoded)), np.float32)
        except EncoderError:
            raise
        except Exception as error:  # the user's code may raise anything
            raise EncoderError(
                f"the encoder {self.identity} fails on {where} ({error_text(error):.200}); an encoder gets a list of "
                "values, and must return an array with one row of features for each"
            ) from error
        if arrays.shape[:1] != (len(decoded),) or not arrays.size:
            raise EncoderError(
                f"the encoder {self.identity} returns the shape {arrays.shape} for {where}, expected "
                f"({len(decoded)}, features)"
            )
        for array, place in zip(arrays, places, strict=True):
            if not np.isfinite(array).all():
                raise EncoderError(f"the encoder {self.identity} returns NaN or an infinity for {place}")
        return arrays


def load_encoder(given: Reference, known: Mapping[str, Any] | None = None) -> Encoder:
    """Loads an encoder from its name, or from `{kind: name, options: {...}}`. `known` adds further built-in kinds.

    Raises:
        UnknownNameError: the kind or an option is unknown, or the module is not trusted.
        EncoderError: the encoder cannot be imported or created.

    >>> load_encoder({"kind": "log-mel", "options": {"frames": 8}}).identity
    'log-mel(bands=16, frames=8, highest=4000)'
    """
    kinds = {**BUNDLED_ENCODERS, **(known or {})}
    kind, options = split_reference("encoder", given)
    try:
        function = load_plugin("encoder", given, kinds)
    except UnknownNameError:
        raise
    except Exception as error:  # importing the user's module may raise anything
        cause = error.__cause__ or error
        raise EncoderError(f"the encoder {kind} cannot be loaded ({error_text(cause):.300})") from error
    if is_dataclass(function):  # so that an option with its default value does not change the identity
        options = {one.name: getattr(function, one.name) for one in fields(function) if one.init}
    texts = {name: json.dumps(value, sort_keys=True, default=str).strip('"') for name, value in options.items()}
    listed = ", ".join(f"{name}={texts[name]}" for name in sorted(texts) if options[name] is not None)
    return Encoder(f"{kind}({listed})" if listed else kind, function, identify(function))


def _chunks(values: RawValues, rows: Sequence[int], title: str) -> Iterator[tuple[list[int], list[Any]]]:
    """Yields the indices and the decoded values of a few rows at a time, and shows the progress on standard error."""
    from rich.console import Console
    from rich.markup import escape
    from rich.progress import track

    console = Console(stderr=True)
    if not console.is_terminal:
        console.out(f"{title}: {len(rows):,} values")
    indices: list[int] = []
    decoded: list[Any] = []
    for k in track(rows, escape(title), console=console, transient=True) if console.is_terminal else rows:
        indices.append(k)
        decoded.append(values.decoded(k))
        if k == rows[-1] or len(indices) == _MOST_ROWS or sum(map(np.size, decoded)) >= _MOST_VALUES:
            yield indices, decoded
            indices, decoded = [], []


@lru_cache(maxsize=8)
def _known_features(key: str, is_stored: bool) -> _Features:
    """Returns the features of an encoder that this process knows, to which the caller adds."""
    if is_stored:
        with suppress(OSError, EOFError, pickle.UnpicklingError):
            return dict(pickle.loads(_file_of(key).read_bytes()))
    return {}


def _store(key: str, features: _Features) -> None:
    """Writes public features to the user's cache, if that is writable. Other processes see only a whole file."""
    file = _file_of(key)
    draft = file.with_suffix(f".{uuid.uuid4().hex}")
    with suppress(OSError):
        make_private(file.parent)
        draft.write_bytes(pickle.dumps(features))
        draft.replace(file)


def _file_of(key: str) -> Path:
    return cache_folder("public-features") / hashlib.sha256(key.encode()).hexdigest()[:32]
