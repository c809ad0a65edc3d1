r"""An encoder that reduces an image to the means of its columns and rows. In this folder:

    nashgossip run digits --trust profiles --runner rounds --moves 3 --set 'model={kind: low-rank-mixture}' \
        --set 'data={source: digits, encoders: {x: "profiles:profiles"}}'

A value is a mono waveform at 16 kHz, an image in [0, 1] (`[rows, columns]` or `[3, rows, columns]`), a string, or one
row of an array. Its features must not depend on the other values, so do not fit a scale.

Cached features are computed again when the code, the options or the function's optional attribute `version` change.
`classify`, `resume` and `audit` refuse a run whose encoder has been edited. To accept the edit, delete the encoder's
entry in the run's `encoders.json`.
"""

import numpy as np


def profiles(images):
    return np.array([np.concatenate([image.mean(0), image.mean(1)]) for image in images])
