"""The Free Spoken Digit Dataset: 3,000 recordings of the digits 0 to 9 by six speakers."""

import hashlib
import re
import tarfile
import zlib
from collections.abc import Mapping, Sequence
from pathlib import Path

from ....topology import require_name
from ....topology._support.cache import cache_folder
from ...space import Space
from ...variables.variable import Variable
from ..dataset import Dataset
from ..errors import DatasetCorrupt, DatasetOptionError, is_whole, require_option
from ..preprocessing.encoders.encoder import Encoder
from ..readers.media.values import RawValues
from ..readers.media.variables import converted, joined
from .downloads import locate

_URL = "https://github.com/Jakobovski/free-spoken-digit-dataset/archive/26eb9aaf76e81b692f806f9140c2d2777410d7a1"

_SHA256 = "45a9b976ba3397a2fd5c70a9f2e43c34f442a3a6be47392ecfc41174b678f37e"
"""The checksum of the names and contents of all recordings. GitHub does not keep the bytes of an archive constant."""

_NAME = re.compile(r"(?:^|/)recordings/((\d)_([a-z]+)_(\d+)\.wav)$")

_PARTS = {"all": (0, 49), "test": (0, 4), "train": (5, 49), "validation": (5, 9), "fit": (10, 49)}
"""The first and the last take of each part."""

type _Key = tuple[int, str, int]
"""The digit, the speaker and the take of a recording."""


def load_fsdd(
    *,
    part: str = "train",
    speakers: Sequence[str] | None = None,
    takes: Sequence[int] | None = None,
    variable: str = "speech",
    encoders: Mapping[str, Encoder | None] | None = None,
    root: str | Path | None = None,
    base_url: str = _URL,
) -> Dataset:
    """Loads spoken digits, with the digit as `label` and the features of each recording as `speech`.

    Each speaker says each digit 50 times. The archive `recordings.tar.gz` is searched for in `$NASHGOSSIP_DATA/fsdd`
    and in the user's cache. If it is missing, it is downloaded to the cache and its recordings are verified.

    Arguments:
        part: `test` (the official takes 0 to 4), `train` (5 to 49), `all`, or one of the two pieces of `train`:
            `validation` (5 to 9) and `fit` (10 to 49).
        speakers: some of george, jackson, lucas, nicolas, theo and yweweler; None for all.
        takes: the first and the last take to keep, which gives players different recordings. It narrows only `train`,
            `fit` and `all`, so that these players are evaluated on the same rows.
        variable: the name of the variable with the features.
        encoders: the encoders by variable, which experiments pass. The default is the log-mel spectrogram.
        root, base_url: see `load_census`.

    Raises:
        UnknownNameError: an unknown part or speaker.
        DatasetOptionError: `takes` is outside the part.
        DatasetNotFound: the archive is missing and cannot be downloaded.
        DatasetCorrupt: the archive is damaged.

    Source: Zohar Jackson and contributors, https://github.com/Jakobovski/free-spoken-digit-dataset; CC BY-SA 4.0.
    """
    first, last = _PARTS[require_name("part of fsdd,", part, _PARTS)]
    if takes is not None and part not in ("test", "validation"):
        is_pair = isinstance(takes, list | tuple) and len(takes) == 2
        valid = is_pair and is_whole(takes[0], first) and is_whole(takes[1], takes[0], last)
        require_option("takes", takes, valid, f"[first, last] from {first} to {last} for part {part}")
        first, last = takes
    listed = speakers is None or (isinstance(speakers, list | tuple) and len(speakers) > 0)
    require_option("speakers", speakers, listed, "a list of names, such as [george, theo]")
    [archive] = locate("fsdd", {"recordings.tar.gz": None}, base_url, root=root)
    recordings = _recordings(archive)
    known = {speaker for _, speaker, _ in recordings}
    chosen = {require_name("speaker of fsdd,", speaker, known) for speaker in speakers or known}
    keys = [key for key in sorted(recordings) if key[1] in chosen and first <= key[2] <= last]
    if not keys:
        raise DatasetOptionError(f"{archive} has none of the takes {first} to {last}; choose another part")
    raw = RawValues("audio", [recordings[key] for key in keys], lambda k: f"{_name(keys[k])} in {archive}", public=True)
    dataset = converted(variable, raw, (encoders or {}).get(variable))
    digits = [digit for digit, _, _ in keys]
    labels = Space((Variable("label", "categorical", categories=10),)).batch({"label": digits})
    return joined(Dataset("fsdd", labels, "label"), dataset)


def _name(key: _Key) -> str:
    return "{}_{}_{}.wav".format(*key)


def _recordings(archive: Path) -> dict[_Key, bytes]:
    """Returns the content of each recording by its digit, speaker and take. Nothing is extracted to the disk."""
    recordings = {}
    try:
        with tarfile.open(archive) as members:
            for member in members:
                if (found := _NAME.search(member.name)) and member.isfile() and (file := members.extractfile(member)):
                    recordings[int(found[2]), found[3], int(found[4])] = file.read()
    except (tarfile.TarError, EOFError, OSError, zlib.error) as error:
        raise DatasetCorrupt(f"{archive} is damaged ({error!s:.100}); delete it, and try again") from error
    if archive.is_relative_to(cache_folder("fsdd")):
        content = b"".join(_name(key).encode() + recordings[key] for key in sorted(recordings, key=_name))
        if hashlib.sha256(content).hexdigest() != _SHA256:
            raise DatasetCorrupt(f"{archive} does not hold the published recordings; delete it, and try again")
    return recordings
