"""The story of a run: what each player generates at that moment, as one small picture a player."""

import math
from collections.abc import Hashable, Iterator, Mapping

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, FleetGame, Game
from ..engines.observation import Observation
from ..evaluation.examiner import Examiner
from ..evaluation.outcome import CAN_GENERATE
from ..storage.paths import RunPath
from .samples import Sheet, image_variable, read_sheets, sheet_of, write_sheet

_STORY = "story"
"""Where a run directory holds its pictures."""

_MOST_IN_STORY, _MOST_CLASSES = 60, 30
"""Players and classes up to which single ones can be told apart."""

_PICTURES = 30
"""Moments that are kept, about."""

_ROWS = 300
"""Rows that are drawn from the mean parameters of a player."""

_LARGEST = 28
"""Pixels of the side of an image, at most."""

_COARSE = 12
"""Pixels of the side up to which single images cannot be recognised, so that their mean is drawn."""

_RING, _HOLE = 128, 52
"""Pixels of a ring of class shares, and of the hole in it."""

Pixels = NDArray[np.uint8]


class Story:
    """Draws what players generate while a run goes on, and keeps some thirty pictures of it, more of its beginning.

    A player that generates images has a place for the image of each class, which it fills as it learns to generate that
    class. Where there are no images a ring shows the share of each class. Only what may be published is drawn.

    Arguments:
        examiner: tells the classes of what is generated.
        moves: length of the run, in moves per player.
        run: its directory.
    """

    def __init__(self, game: Game | FleetGame, examiner: Examiner | None, moves: float, run: RunPath) -> None:
        self._run, self._moves, self._last = run, moves, -math.inf
        self._growth = max(moves, 2.0) ** (1 / _PICTURES)
        self._game = game if isinstance(game, Game) and len(game.players) <= _MOST_IN_STORY else None
        self._examiner = examiner or (None if self._game is None else Examiner(self._game))

    def tell(self, observed: Observation) -> None:
        """Keeps a picture of this moment, if it is time for one and what players generate can be drawn.

        After an error no more pictures are drawn.
        """
        due = max(self._last * self._growth, self._last + 0.5)
        if self._game is None or self._examiner is None or observed.time < min(due, self._moves):
            return
        game, self._game = self._game, None  # restored below, unless drawing raises
        samples = dict(observed.samples) or dict(self._drawn(game, observed))
        cells = _cells(samples, self._examiner)
        if cells is not None:
            write_sheet(sheet_of(observed.time, tuple(samples), np.concatenate(cells)), self._run, _STORY)
        self._game, self._last = game, observed.time

    def _drawn(self, game: Game, observed: Observation) -> Iterator[tuple[Hashable, Batch | None]]:
        """Samples exponential families from their recorded mean parameters, without calling the players."""
        rng = np.random.default_rng(round(1000 * observed.time))
        for player, view in zip(game.players, observed.players, strict=True):
            family, mean = game.specs[player].family, view.mean
            if family is None or mean is None or mean.shape != (family.size,) or not np.isfinite(mean).all():
                yield player, None
            else:
                yield player, family.sample(mean, _ROWS, rng)


def read_story(run: RunPath | str) -> list[Sheet]:
    """The pictures of a story by time. In each the players stand below each other, all as high."""
    return read_sheets(run, _STORY)


def _cells(samples: Mapping[Hashable, Batch | None], examiner: Examiner) -> list[Pixels] | None:
    """The picture of each player, `[height, width, 3]`, all of one size; None if no player has classes."""
    found = [_cell(batch, examiner) for batch in samples.values()]
    shapes = [cell.shape[:2] for cell in found if cell is not None]
    if not shapes:
        return None
    height, width = (max(sides) for sides in zip(*shapes, strict=True))
    cells = []
    for cell in found:
        whole = np.full((height, width, 3), 255, np.uint8)
        if cell is not None:
            whole[: cell.shape[0], : cell.shape[1]] = cell
        cells.append(whole)
    return cells


def _cell(batch: Batch | None, examiner: Examiner) -> Pixels | None:
    """The picture of a player; None where nothing tells the class of what it publishes."""
    space = None if batch is None else batch.space.publishable()
    if batch is None or space is None:
        return None
    batch = batch.restrict(space)
    shares, image = examiner.shares(batch), image_variable(batch)
    if shares is None or not 1 < len(shares) <= _MOST_CLASSES:
        return None
    if image is None:
        return _ring(shares)
    classes = examiner.classes(batch)
    return None if classes is None else _places(batch[image], np.asarray(classes), shares)


def _places(images: NDArray[np.generic], classes: NDArray[np.int64], shares: NDArray[np.float64]) -> Pixels:
    """A place for each class: an image of it, the stronger the larger its share; empty if it is hardly generated.

    Of tiny images it is the mean of all that are generated of the class.
    """
    pixels = images.astype(np.float64).clip(0, 1)
    pixels = 1 - np.stack([pixels] * 3, axis=-1) if pixels.ndim == 3 else pixels.transpose(0, 2, 3, 1)
    thin = -(-max(pixels.shape[1:3]) // _LARGEST)
    pixels = pixels[:, ::thin, ::thin]
    height, width, count = pixels.shape[1] + 1, pixels.shape[2] + 1, len(shares)
    lines = max(1, round(math.sqrt(count / 2)))
    across = -(-count // lines)
    shown = np.ones((lines * height, across * width, 3))
    for k in np.flatnonzero(shares >= CAN_GENERATE):
        of_class = np.flatnonzero(classes == k)
        if len(of_class):
            drawn = pixels[of_class].mean(axis=0) if max(height, width) <= _COARSE else pixels[of_class[0]]
            top, left = k // across * height, k % across * width
            strength = min(1.0, math.sqrt(count * shares[k]))
            shown[top : top + height - 1, left : left + width - 1] = 1 - strength * (1 - drawn)
    return (255 * shown).round().astype(np.uint8)


def _ring(shares: NDArray[np.float64]) -> Pixels:
    """The share of each class as a part of a ring."""
    from PIL import Image, ImageDraw  # few runs need it, and matplotlib, by which figures are drawn

    from ..evaluation.pictures import COLOURS

    image = Image.new("RGB", (_RING, _RING), "white")
    draw, turn = ImageDraw.Draw(image), -90.0
    for k, share in enumerate(shares / shares.sum()):
        if share > 0:
            draw.pieslice((1, 1, _RING - 2, _RING - 2), turn, turn + 360 * share, COLOURS[k % len(COLOURS)], "white")
        turn += 360 * share
    edge = (_RING - _HOLE) / 2
    draw.ellipse((edge, edge, _RING - edge, _RING - edge), "white")
    return np.asarray(image)
