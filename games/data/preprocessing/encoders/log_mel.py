"""The log-mel spectrogram, an encoder of recordings that needs no download."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import ClassVar, final

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from numpy.typing import NDArray

from .....topology._support.values.blocks import blocks_of
from ...errors import require_whole
from ...readers.media.audio import RATE

_WINDOW, _HOP, _FFT = 400, 160, 512
"""The length of a window (25 ms), the distance between windows (10 ms), and the size of the transform, in samples."""

_AT_ONCE = 2000
"""The number of windows that are transformed at once."""

_SILENCE, _FLOOR = 30.0, 60.0
"""Two levels in dB below the loudest part. Quieter windows at the ends are cut, and quieter values are raised."""

_CENTRE, _SPREAD = -30.0, 12.0
"""The public scale: a level of L dB becomes (L - `_CENTRE`) / `_SPREAD`, which lies in [-2.5, 2.5]."""


@final
@dataclass(frozen=True, kw_only=True)
class LogMel:
    """Encodes each recording as a log-mel spectrogram of a fixed size, flattened to `[bands · frames]`.

    Silence at both ends is cut, and the rest is averaged over `frames` equal spans of time. Levels are relative to the
    loudest value of the same recording, so the features depend neither on the gain nor on any other recording.

    Arguments:
        bands: the number of mel bands.
        frames: the number of spans of time.
        highest: the upper edge of the highest band, in Hz. All recordings with at least 8 kHz cover the default.

    Source: Davis & Mermelstein, *Comparison of Parametric Representations for Monosyllabic Word Recognition in
    Continuously Spoken Sentences*, 1980.

    >>> LogMel()([np.sin(np.arange(8000.0))]).shape
    (1, 64)
    """

    takes: ClassVar[str] = "audio"

    bands: int = 16
    frames: int = 4
    highest: int = 4000

    def __post_init__(self) -> None:
        require_whole("bands", self.bands, 1, 128)
        require_whole("frames", self.frames, 1, 1024)
        require_whole("highest", self.highest, 500, RATE // 2)

    def __call__(self, waves: Sequence[NDArray[np.floating]]) -> NDArray[np.float64]:
        """Returns the features of mono waveforms at 16 kHz, `[n, bands · frames]`."""
        return np.stack([self._features(wave) for wave in waves])

    def _features(self, wave: NDArray[np.floating]) -> NDArray[np.float64]:
        padded = np.pad(wave - wave.mean(), (0, max(_WINDOW - len(wave), 0)))
        windows, taper = sliding_window_view(padded, _WINDOW)[::_HOP], np.hanning(_WINDOW)
        spectra = (np.fft.rfft(block * taper, _FFT) for block in blocks_of(windows, _AT_ONCE))
        power = np.concatenate([np.abs(spectrum) ** 2 @ self._filters for spectrum in spectra])
        loudness = power.sum(axis=1)
        audible = np.flatnonzero(loudness >= loudness.max() * 10 ** (-_SILENCE / 10))
        relative = power[audible[0] : audible[-1] + 1] / (power.max() or 1.0)
        levels = 10 * np.log10(np.maximum(relative, 10 ** (-_FLOOR / 10)))
        # The integral over time gives exact means over spans that begin or end inside a window.
        integral = np.cumsum(np.pad(levels, ((1, 0), (0, 0))), axis=0)
        edges, times = np.linspace(0, len(levels), self.frames + 1), np.arange(len(integral))
        means = np.diff([np.interp(edges, times, band) for band in integral.T]) / edges[1]
        return np.asarray((means.reshape(-1) - _CENTRE) / _SPREAD)

    @cached_property
    def _filters(self) -> NDArray[np.float64]:
        """Triangular filters that are evenly spaced on the mel scale, `[frequencies, bands]`."""
        mels = np.log1p(np.fft.rfftfreq(_FFT, 1 / RATE) / 700)
        step = np.log1p(self.highest / 700) / (self.bands + 1)
        return np.asarray(np.maximum(1 - np.abs(mels[:, None] / step - np.arange(1, self.bands + 1)), 0))
