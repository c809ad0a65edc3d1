"""Draws the "story" of a run, an animation of about 30 frames that shows which classes each player generates."""

import math
from collections.abc import Hashable
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, FleetGame, Game
from ...answers.colours import COLOURS
from ...engines.observation import Observation
from ...evaluation.player_outcome import CAN_GENERATE
from ...scoring.examiner import Examiner
from ..samples import SUMMARY, Sheet, encode_sheet, full_scale_of, image_variable

_MOST_IN_STORY, _MOST_CLASSES = 60, 30
"""The largest numbers of players and of classes that the animation of a run can show legibly."""

_PICTURES = 30
"""The approximate number of frames in the animation of a run."""

_ROWS = 300
"""The number of rows that are sampled from a player's mean parameters to draw one animation frame."""

_LARGEST = 28
"""The maximum side length of an image in a frame, in pixels."""

_COARSE = 12
"""If images have at most this side length in pixels, an animation frame shows the mean image of each class.

A single generated image of this size would be unrecognisable.
"""

_RING, _HOLE = 128, 52
"""The outer and inner diameters of a ring chart of class proportions, in pixels."""

_MEANS = "class averages of generated images"
_EXAMPLES = "one generated image per class"
_SHARES = "class shares of generated rows"
"""The captions of frames."""

Pixels = NDArray[np.uint8]


@dataclass
class AnimationRecorder:
    """Records about 30 animation frames of what players generate during a run, more densely at its beginning.

    For a player that generates images, a frame has one cell per class. A cell shows one generated image, or the class
    average if the images are tiny. It is fainter the less often the player generates that class. For other data, a ring
    chart shows the class proportions. Only the variables that a player may publish are shown.

    Arguments:
        examiner: the object that classifies the generated rows.
        moves: the length of the run, in moves per player.
    """

    game: Game | FleetGame
    examiner: Examiner | None
    moves: float
    _due: float = 0.0  # The time of the next frame.

    def frame(self, observed: Observation, *, last: bool = False) -> Sheet | None:
        """Returns a frame for this observation, if one is due and the generated rows can be shown.

        The `last` observation of a run is always due. After an error, only that frame is drawn.
        """
        is_due = last or observed.time >= self._due
        if not is_due or not isinstance(self.game, Game) or len(self.game.players) > _MOST_IN_STORY:
            return None
        self._due = math.inf
        sheet = None
        self.examiner = self.examiner or Examiner(self.game)
        samples = observed.samples or _from_means(self.game, observed)
        pictures = [_player_picture(batch, self.examiner) for batch in samples.values()]
        if cells := [(k, *picture) for k, picture in enumerate(pictures) if picture is not None]:
            shape = np.max([cell.shape for _, cell, _ in cells], axis=0)
            canvas = np.full((len(pictures), *shape), 255, np.uint8)  # [players, height, width, 3]
            for k, cell, _ in cells:
                scale = min(shape[:2] // cell.shape[:2])  # small images would vanish beside a ring chart
                enlarged = cell.repeat(scale, axis=0).repeat(scale, axis=1)
                canvas[k, : enlarged.shape[0], : enlarged.shape[1]] = enlarged
            captions = {caption for *_, caption in cells}
            shows = captions.pop() if len(captions) == 1 else SUMMARY
            sheet = encode_sheet(observed.time, tuple(samples), np.concatenate(canvas), shows=shows)
        self._due = max(observed.time * max(self.moves, 2.0) ** (1 / _PICTURES), observed.time + 0.5)
        return sheet


def _from_means(game: Game, observed: Observation) -> dict[Hashable, Batch | None]:
    """Samples rows from the recorded mean parameters of exponential-family players, without calling the players."""
    rng = np.random.default_rng(round(1000 * observed.time))
    samples: dict[Hashable, Batch | None] = dict.fromkeys(game.players)
    for player, view in zip(game.players, observed.players, strict=True):
        family = game.specs[player].family
        mean = view.mean
        if family is not None and mean is not None and mean.shape == (family.size,) and np.isfinite(mean).all():
            samples[player] = family.sample(mean, _ROWS, rng)
    return samples


def _player_picture(batch: Batch | None, examiner: Examiner) -> tuple[Pixels, str] | None:
    """Returns a player's part of a frame and its caption, or None if its published rows cannot be classified."""
    if batch is None or (space := batch.space.publishable()) is None:
        return None
    batch = batch.restrict(space)
    shares = examiner.class_shares.of(batch)
    image = image_variable(batch)
    if shares is None or not 1 < len(shares) <= _MOST_CLASSES:
        return None
    if image is None:
        return _ring(shares), _SHARES
    classes = examiner.class_shares.classes(batch)
    return None if classes is None else _class_grid(batch[image], np.asarray(classes), shares)


def _class_grid(
    images: NDArray[np.generic], classes: NDArray[np.int64], shares: NDArray[np.float64]
) -> tuple[Pixels, str]:
    """Returns a grid with one generated image per class, and its caption.

    The image of a rare class is fainter, and the cell of a very rare class is blank.

    For tiny images, a cell shows the mean of all generated images of the class.
    """
    full_scale = full_scale_of(images)
    thin = -(-max(images.shape[-2:]) // _LARGEST)
    images = images[..., ::thin, ::thin]
    height = images.shape[-2] + 1
    width = images.shape[-1] + 1
    count = len(shares)
    lines = max(1, round(math.sqrt(count / 2)))
    across = -(-count // lines)
    shown = np.ones((lines * height, across * width, 3))
    averaged = max(height, width) <= _COARSE
    for k in np.flatnonzero(shares >= CAN_GENERATE):
        of_class = np.flatnonzero(classes == k)
        if len(of_class):
            drawn = _colours(images[of_class if averaged else of_class[:1]], full_scale).mean(axis=0)
            top = k // across * height
            left = k % across * width
            strength = min(1.0, math.sqrt(count * shares[k]))
            shown[top : top + height - 1, left : left + width - 1] = 1 - strength * (1 - drawn)
    return (255 * shown).round().astype(np.uint8), _MEANS if averaged else _EXAMPLES


def _colours(images: NDArray[np.generic], full_scale: float) -> NDArray[np.float64]:
    """Returns the RGB values of images in [0, 1], `[n, rows, columns, 3]`. Greyscale images become dark on white."""
    pixels = (images.astype(np.float64) / full_scale).clip(0, 1)
    return 1 - np.stack([pixels] * 3, axis=-1) if pixels.ndim == 3 else pixels.transpose(0, 2, 3, 1)


def _ring(shares: NDArray[np.float64]) -> Pixels:
    """Returns a ring chart of the class proportions."""
    from PIL import Image, ImageDraw  # Few runs need PIL.

    image = Image.new("RGB", (_RING, _RING), "white")
    draw = ImageDraw.Draw(image)
    turn = -90.0
    for k, share in enumerate(shares / shares.sum()):
        if share > 0:
            draw.pieslice((1, 1, _RING - 2, _RING - 2), turn, turn + 360 * share, COLOURS[k % len(COLOURS)], "white")
        turn += 360 * share
    edge = (_RING - _HOLE) / 2
    draw.ellipse((edge, edge, _RING - edge, _RING - edge), "white")
    return np.asarray(image)
