"""Reads recordings as mono waveforms of one sample rate."""

import io
from fractions import Fraction
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from .....topology._support.extras import install_command
from .....topology._support.notes import Note
from ...errors import DatasetCorrupt, DatasetNotFound

RATE = 16_000
"""The sample rate of every waveform that an encoder receives, in Hz."""

_MOST_SECONDS, _MOST_SAMPLES = 300, 60_000_000
"""The limits of one recording: its duration, and its samples per channel at the stored rate."""

_BLOCK = 1 << 20
"""The number of values that are decoded at once."""


def read_audio(file: Path | bytes, place: str) -> NDArray[np.float32]:
    """Returns a recording as a mono waveform at 16 kHz, `[samples]`. Channels are averaged.

    Arguments:
        file: the path or the content of a file in a format of libsndfile, such as WAV, FLAC, Ogg or MP3.
        place: the name of the recording in errors.

    Raises:
        DatasetNotFound: soundfile is not installed.
        DatasetCorrupt: the file is damaged, has no samples, or lasts more than five minutes.
    """
    try:
        import soundfile
    except (ModuleNotFoundError, OSError) as error:  # an OSError reports a missing libsndfile
        raise DatasetNotFound(
            Note(f"recordings need the extra 'audio' ({error}): {install_command('audio')}", kind="missing extra")
        ) from None
    try:
        with soundfile.SoundFile(io.BytesIO(file) if isinstance(file, bytes) else file) as sound:
            rate, most = sound.samplerate, min(_MOST_SECONDS * sound.samplerate, _MOST_SAMPLES)
            if sound.frames > most:
                raise DatasetCorrupt(
                    f"{place} lasts {sound.frames / rate:,.0f} s, expected at most {most / rate:.0f} s; a recording "
                    "is one row, so cut it into pieces"
                )
            blocks = []
            while len(block := sound.read(max(_BLOCK // sound.channels, 1), "float32", always_2d=True)):
                blocks.append(block.mean(axis=1))
    except soundfile.SoundFileError as error:
        raise DatasetCorrupt(
            f"{place} is not a readable recording, or is damaged ({getattr(error, 'error_string', error)!s:.200}); "
            "save it as WAV or FLAC, or remove it"
        ) from error
    if not blocks or not np.isfinite(wave := np.concatenate(blocks)).all():
        raise DatasetCorrupt(f"{place} is a recording without samples, or with samples that are not finite; remove it")
    if rate == RATE:
        return np.asarray(wave, np.float32)
    from scipy.signal import resample_poly

    ratio = Fraction(RATE, rate).limit_denominator(max(1000, rate // RATE + 1))  # bounds the length of the filter
    return np.asarray(resample_poly(wave, ratio.numerator, ratio.denominator), np.float32)
