"""Stored samples of what players generate: image grids and texts.

A "sheet" is a grid of generated images at one measurement. The "story" is an animation of about 30 frames that shows
which classes each player generates during the run. Sheets and frames are both stored as a `Sheet`, in separate folders.
"""

import io
import json
import unicodedata
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass
from itertools import zip_longest
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, Variable
from ...games.metadata.texts import decode_texts
from ...games.variables.variable import is_text
from ...topology._support.json_text import parse_json
from ..evaluation.player_outcome import CAN_GENERATE
from ..scoring.examiner import Examiner
from ..storage.paths import RunPath, listing
from .record_tables.records import evenly_spaced

SHEETS, STORY = "sheets", "story"
"""Two subfolders of a run directory, one for the grids of generated images and one for the animation frames."""

_PLAYERS_KEY = "players"
"""The key of the PNG text chunk that lists the players."""

_SHOWS_KEY = "shows"
"""The key of the PNG text chunk that states what an animation frame shows."""

SUMMARY = "summary of generated classes"
"""The caption of a frame that mixes several kinds of pictures, or that was stored without a caption."""

_MOST_SHEETS = 60
"""The maximum number of image grids (sheets) that are read from a run."""


@dataclass(frozen=True)
class Sheet:
    """An image grid of the samples that players generated at one time.

    Arguments:
        time: the `time` of the record.
        players: the names of the players, from top to bottom. Each player's part of the image has the same height.
        png: the image, encoded as PNG.
        shows: what a frame of the animation shows of each player, for use in a caption.
    """

    time: float
    players: tuple[str, ...]
    png: bytes
    shows: str


def sheet_name(sheet: Sheet, kind: str) -> str:
    """Returns the path `KIND/TIME.png` of a sheet within its run."""
    return f"{kind}/{sheet.time:014.4f}.png"


def read_sheets(run: RunPath, kind: str = SHEETS) -> list[Sheet]:
    """Returns the stored image grids (sheets) of a run, in order of time.

    If there are more than 60 sheets, 60 evenly spaced sheets are returned, including the first and the last.

    Arguments:
        run: the run directory.
        kind: the subfolder that holds the sheets.
    """
    from PIL import Image

    files = [file for file in listing(run / kind) if file.suffix == ".png"]
    files.sort(key=lambda file: float(file.stem))
    sheets = []
    for file in (files[k] for k in evenly_spaced(len(files), _MOST_SHEETS).tolist()):
        png = file.read_bytes()
        about = Image.open(io.BytesIO(png)).info
        shows = str(about.get(_SHOWS_KEY, SUMMARY))
        sheets.append(Sheet(float(file.stem), tuple(parse_json(about[_PLAYERS_KEY])), png, shows))
    return sheets


def read_story(run: RunPath) -> list[Sheet]:
    """Returns the frames of a run's animation in order of time. Each frame has one row of equal height per player."""
    return read_sheets(run, STORY)


def encode_sheet(
    time: float, players: Sequence[Hashable], pixels: NDArray[np.uint8], *, enlarge: int = 0, shows: str = SUMMARY
) -> Sheet:
    """Encodes an image as the PNG of a `Sheet`, after enlarging it up to a width of `enlarge` pixels.

    `pixels` has the shape `[rows, columns]` or `[rows, columns, 3]`.
    """
    from PIL import Image, PngImagePlugin  # few runs generate images

    image = Image.fromarray(pixels)
    scale = max(1, enlarge // image.width)
    image = image.resize((image.width * scale, image.height * scale), Image.Resampling.NEAREST)
    names = tuple(str(player) for player in players)
    about = PngImagePlugin.PngInfo()
    about.add_itxt(_PLAYERS_KEY, json.dumps(names))
    about.add_itxt(_SHOWS_KEY, shows)
    buffer = io.BytesIO()
    image.quantize(64).save(buffer, format="PNG", pnginfo=about)
    return Sheet(time, names, buffer.getvalue(), shows)


# --- sheets of images ------------------------------------------------------------------------------------------------

_WIDTH = 720
"""The width in pixels up to which small image grids (sheets) are enlarged."""

MOST_SHOWN = 20
"""The largest number of players in a grid."""

_PER_LINE = 10
_FEW_LINES = 6
"""The target number of image rows in a sheet. With few players, each player gets several rows."""

_FAINT = 0.25
"""Images without any value above this, such as 12-bit values in 16-bit files, are drawn with more contrast."""

_BRIGHT = 3.0
"""Images with many values above this, such as floats up to 255, are drawn on their own scale."""


def draw_sheet(time: float, samples: Mapping[Hashable, Batch | None], examiner: Examiner | None) -> Sheet | None:
    """Draws a grid with one or more rows of generated images per player, or returns None if there are no images.

    `time` is the time of the record. `plan_sheet` determines the layout.
    """
    plan = plan_sheet(samples, examiner)
    if plan is None:
        return None
    pixels = plan.pixels(samples, examiner)
    brightness = pixels if pixels.ndim == 3 else 1.0 - pixels
    shown = np.nan_to_num(brightness, nan=1.0).clip(0, 1)  # white between the images
    return encode_sheet(time, plan.players, (shown * 255).round().astype(np.uint8), enlarge=_WIDTH)


@dataclass(frozen=True, eq=False)
class SheetPlan:
    """The layout of a sheet, which is a grid of the images that players generated.

    Arguments:
        image: the name of the variable that holds the images.
        players: the players that are shown, from top to bottom.
        style: a categorical variable other than the class, or None. Each of its values gets one row of images.
        lines: the number of image rows per player.
        blank: the pixels of an empty grid cell.
        full_scale: the pixel value that is drawn at full intensity.
    """

    image: str
    players: tuple[Hashable, ...]
    style: Variable | None
    lines: int
    blank: NDArray[np.float64]
    full_scale: float = 1.0

    def pixels(self, samples: Mapping[Hashable, Batch | None], examiner: Examiner | None) -> NDArray[np.float64]:
        """Returns the pixels of the grid of generated images (the sheet), with NaN between images.

        For a greyscale sheet, the shape is `[rows, columns]`, and the value 1 is black. For a colour sheet, the shape
        is `[rows, columns, 3]`.
        """
        gap = 2 if self.lines > 1 else 0  # separates the players
        rows = [self._player_pixels(samples.get(player), examiner) for player in self.players]
        width = max(row.shape[1] for row in rows)
        margins = [((0, gap), (0, width - row.shape[1])) + ((0, 0),) * (row.ndim - 2) for row in rows]
        return np.concatenate([np.pad(r, m, constant_values=np.nan) for r, m in zip(rows, margins, strict=True)])

    def _player_pixels(self, batch: Batch | None, examiner: Examiner | None) -> NDArray[np.float64]:
        """Returns the pixels of one player's part of the image grid. The part has `lines` rows of up to ten images.

        The images are balanced over the player's classes if the classes are known.
        """
        if not batch:
            return np.concatenate([self.blank[:, :1]] * self.lines)
        classes = None if examiner is None else examiner.class_shares.classes(batch)
        if self.style is not None and self.style.name in batch.space and classes is not None:
            chosen = []
            for value in range(self.lines):  # the first row of each class in this style
                rows = [np.flatnonzero((batch[self.style.name] == value) & (classes == c)) for c in range(_PER_LINE)]
                chosen.append([int(of_class[0]) if len(of_class) else None for of_class in rows])
        else:
            even: list[int | None] = [*_even_choice(batch, self.lines * _PER_LINE, classes)]
            even += [None] * (-len(even) % self.lines)
            chosen = [even[k :: self.lines] for k in range(self.lines)]  # column by column, so that a class is stacked
        shown = [k for line in chosen for k in line if k is not None]
        tiles = dict(zip(shown, _tiles(batch[self.image][shown]) / self.full_scale, strict=True))
        lines = [[self.blank if k is None else tiles[k] for k in line] for line in chosen]
        return np.concatenate([np.concatenate(line, axis=1) for line in lines])


def plan_sheet(
    samples: Mapping[Hashable, Batch | None], examiner: Examiner | None, image: str | None = None
) -> SheetPlan | None:
    """Returns the layout of an image grid for at most twenty players, or None if no player generates images.

    The grid shows the variable `image`. The default is the first variable with colour images, or else the first image
    variable. A player is shown only if it has the chosen variable.

    If the rows have exactly one categorical variable besides the class, such as a style, each value of that variable
    gets a row of images.

    Players keep the order of `samples`. `examiner` assigns a class to each image.
    """
    batches = {player: batch for player, batch in samples.items() if batch is not None}
    images = {player: name for player, batch in batches.items() if (name := image or image_variable(batch))}
    if not images:
        return None
    coloured = [name for player, name in images.items() if batches[player][name].ndim > 3]
    image = (coloured or list(images.values()))[0]
    players = tuple(player for player in images if image in batches[player].space)[:MOST_SHOWN]
    first = batches[players[0]]
    label = None if examiner is None else examiner.label
    others = [first.space[name] for name in first.space.labels if name != label]
    few = label is not None and len(others) == 1 and (others[0].categories or 0) <= _PER_LINE
    style = others[0] if few else None
    lines = max(1, _FEW_LINES // len(players)) if style is None else style.categories or 1
    full_scale = max(full_scale_of(batches[player][image]) for player in players)
    return SheetPlan(image, players, style, lines, np.full_like(_tiles(first[image][:1])[0], np.nan), full_scale)


def image_variable(batch: Batch | None) -> str | None:
    """Returns the name of the last image variable of a batch, or None if the batch has no image variable."""
    images = [] if batch is None else [v.name for v in batch.space if is_image(v)]
    return images[-1] if images else None


def is_image(variable: Variable) -> bool:
    """Returns whether a variable is binary or real-valued, and has the shape (rows, columns) or (3, rows, columns)."""
    shape = variable.shape
    return variable.kind in ("binary", "real") and (len(shape) == 2 or (len(shape) == 3 and shape[0] == 3))


def full_scale_of(images: NDArray[Any]) -> float:
    """Returns the pixel value to draw at full intensity, which is 1 unless the images have another range."""
    largest = images.max(initial=0)
    if not largest > 0 or _FAINT < largest <= _BRIGHT:
        return 1.0
    high = float(np.quantile(images[images > 0], 0.99))  # Generated values overshoot the range of the data.
    return high if largest <= _FAINT or high > _BRIGHT else 1.0


def _even_choice(batch: Batch, count: int, classes: NDArray[Any] | None) -> list[int]:
    """Selects up to `count` rows of a batch, and returns their indices.

    If the classes are known, the rows are balanced over the classes and sorted by class. Otherwise the first rows are
    selected.
    """
    if classes is None:
        return list(range(min(count, len(batch))))
    shares = np.bincount(classes) / len(batch)
    rows = [np.flatnonzero(classes == c) for c in np.flatnonzero(shares >= CAN_GENERATE)]
    in_turn = [int(k) for turn in zip_longest(*(of_class[:count] for of_class in rows)) for k in turn if k is not None]
    return sorted(in_turn[:count], key=lambda k: (int(classes[k]), k))


def _tiles(images: NDArray[Any]) -> NDArray[np.float64]:
    """Returns the images, each with a margin of NaN on the right and below.

    The shape is `[n, rows, columns]` for greyscale images, and `[n, rows, columns, 3]` for colour images.
    """
    values = images.astype(float)
    if values.ndim == 4:
        values = values.transpose(0, 2, 3, 1)
    margins = ((0, 0), (0, 2), (0, 2)) + ((0, 0),) * (values.ndim - 3)
    return np.pad(values, margins, constant_values=np.nan)


# --- texts -----------------------------------------------------------------------------------------------------------

_WORDS, _TEXTS = 12, 4
"""The numbers of words and of texts that are stored per player and measurement."""


def written(samples: Mapping[Hashable, Batch | None], examiner: Examiner | None) -> dict[str, list[str]]:
    """Returns the first four texts of each player that generates text, or one line with its first twelve words.

    If a word is generated in several writing systems, all its spellings are shown, as in `za=за`.
    """
    return {str(player): texts for player, batch in samples.items() if batch and (texts := _texts(batch, examiner))}


def word_sheet(by_time: Mapping[float, Mapping[str, list[str]]]) -> str | None:
    """Formats what players generated before and after play, given `Run.written`, or returns None if that is empty."""
    if not by_time:
        return None
    lines = []
    for player, after in by_time[max(by_time)].items():
        for time, texts in (("before", by_time.get(0, {}).get(player)), ("after", after)):
            if texts:
                lines.append(f"{player} {time}: " + "\n\n    ".join(texts))
        lines.append("")
    return "\n".join(lines)


def _texts(batch: Batch, examiner: Examiner | None) -> list[str]:
    if variable := next(filter(is_text, batch.space), None):
        return [text.strip() or "(nothing)" for text in decode_texts(batch[variable.name][:_TEXTS])]
    alphabets = {} if examiner is None else examiner.alphabets
    spellings = [alphabets[v.name].decode(batch[v.name][:_WORDS]) for v in batch.space if v.name in alphabets]
    # NFKC splits Unicode digraphs, such as `ǉ` into `lj`.
    words = [unicodedata.normalize("NFKC", "=".join(word)) for word in zip(*spellings, strict=True)]
    return [" ".join(words)] if words else []
