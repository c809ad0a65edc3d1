"""The figure of generated samples for players with several variables, or with features."""

import math
import re
import textwrap
from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Space, Variable
from ....games.families.base import Array
from ....games.game import title_of, titles_of
from ....topology.graph import first_names
from ...answers.pictures import Panels, Picture, bare_picture, show_image
from ...evaluation.outcome import Outcome
from ...runs.samples import MOST_SHOWN, is_image, plan_sheet
from ...scoring.examiner import Examiner

type _Samples = Mapping[Hashable, Batch | None]

type Sides = Mapping[str, _Samples]
"""The players' samples under the heading of each side of a figure. The last side is the end of the run."""

SIDE_INCHES = 5.25
"""The width of one side."""

GREY: Mapping[str, Any] = {"cmap": "gray_r", "vmin": 0, "vmax": 1}
"""The style of sample sheets."""

_SIDE_CHARACTERS = 60
"""The number of characters of a caption that fit above one side."""

_MOST_BLOCKS, _MOST_CLASSES = 12, 30

_FEWEST_ROWS = 5
"""The smallest number of generated rows whose mean is shown. Some models generate copies of private rows."""

_LOG_MEL = re.compile(r"log-mel\(bands=(\d+), frames=(\d+)")


@dataclass(frozen=True, eq=False)
class _Block:
    """One variable: its name and description, a strip of equal height for each player, and the values of each side."""

    name: str
    description: str
    players: tuple[Hashable, ...]
    values: list[Array]
    inches: float
    style: Mapping[str, Any]

    @property
    def caption(self) -> str:
        return f"{self.name}: {self.description}"


def has_modalities(outcome: Outcome) -> bool:
    """Returns whether one grid of images would leave out a modality of a run, or show features as pixels.

    It is false for a plain table, for texts, and for exponential families over the same vectors.
    """
    spaces = {batch.space for batch in outcome.after.values() if batch}
    arrays = {v for space in spaces for v in space if v.shape and v.kind != "categorical"}
    if not arrays or outcome.examiner is None:
        return False
    specs = outcome.examiner.game.specs.values()
    if any(spec.encoders for spec in specs) or len({frozenset(space.names) for space in spaces}) > 1:
        return True
    if any(map(is_image, arrays)):
        return len(arrays) > 1 or any(not v.shape and v.kind != "categorical" for space in spaces for v in space)
    return any(spec.family is None for spec in specs)


def draw_modalities(outcome: Outcome, sides: Sides, ax: Panels | None = None) -> Picture | None:
    """Draws a block for each variable, with the players that generate it, before and after play.

    Images and log-mel spectrograms are drawn as grids of samples. Other numbers are drawn as a heat map of their class
    means. A last line names whatever is not drawn.
    """
    assert outcome.examiner is not None  # `has_modalities` is true
    omitted: list[str] = []
    blocks = list(_blocks(sides, outcome.examiner, omitted))
    omitted += [block.name for block in blocks[_MOST_BLOCKS:]]
    if not (blocks := blocks[:_MOST_BLOCKS]):
        return None
    names, heights = titles_of(outcome.graph), [block.inches + 0.65 for block in blocks]
    across = len(sides)
    characters = _SIDE_CHARACTERS * across
    size = SIDE_INCHES * across, sum(heights) + 0.3
    if ax is None:
        figure = Picture(figsize=size, layout="constrained")
        parts = figure.subfigures(len(blocks), squeeze=False, height_ratios=heights)[:, 0]
        axes = [panel for part in parts for panel in part.subplots(1, across, squeeze=False)[0]]
        for block, part in zip(blocks, parts, strict=True):
            part.suptitle(textwrap.fill(block.caption, characters), fontsize=10, fontweight="bold")
    else:
        figure, axes = bare_picture(size, across * len(blocks), ax=ax)
    for k, block in enumerate(blocks):
        panels = axes[k * across : (k + 1) * across]
        players = [names.get(str(player), str(player)) for player in block.players]
        panels[0].set_label(block.caption)
        for panel, title, values in zip(panels, sides, block.values, strict=True):
            show_image(panel, values, players, title, **block.style)
        if "aspect" in block.style:
            panels[-1].figure.colorbar(panels[-1].images[0], ax=panels, fraction=0.02, pad=0.01)
    if omitted:
        figure.supxlabel(textwrap.fill(f"Not drawn: {first_names(omitted, 12)}.", characters), fontsize=9)
    return figure


def on_white(sheet: Array) -> Array:
    """Makes the gaps of a coloured sample sheet white. In a grey sheet, they are transparent."""
    return np.where(np.isnan(sheet), 1.0, sheet.clip(0, 1)) if sheet.ndim == 3 else sheet


def _blocks(samples: Sides, examiner: Examiner, omitted: list[str]) -> Iterator[_Block]:
    """Yields the block of each array variable, and of each set of scalar variables. Adds the rest to `omitted`."""
    holders: dict[tuple[tuple[Variable, ...], str | None], list[Hashable]] = {}
    others: dict[str, None] = {}
    *_, final = samples.values()
    for player in examiner.game.players:
        if not (batch := final.get(player)):
            omitted.append(f"player {title_of(examiner.game.graph, player)} (no samples)")
            continue
        numbers = [replace(v, publish=True) for v in batch.space if v.kind != "categorical"]
        others |= {v.name: None for v in batch.space if v.kind == "categorical" and v.name != examiner.label}
        for variable in (v for v in numbers if v.shape):
            holders.setdefault(((variable,), examiner.game.specs[player].encoders.get(variable.name)), []).append(
                player
            )
        if scalars := tuple(v for v in numbers if not v.shape):
            holders.setdefault((scalars, None), []).append(player)
    omitted += [f"{name} (text or categories)" for name in others]
    for (variables, encoder), players in holders.items():
        first = variables[0]
        if len(players) > MOST_SHOWN:
            omitted.append(f"{first.name} of {len(players) - MOST_SHOWN:,} more players")
        sides: list[_Samples] = [
            {player: side.get(player) for player in players[:MOST_SHOWN]} for side in samples.values()
        ]
        mel = _LOG_MEL.match(encoder or "")
        if mel and first.size == math.prod(shape := (int(mel[1]), int(mel[2]))):
            description = "generated log-mel spectrograms (time runs right, pitch rises, dark is loud)"
            yield _grid(description, first.name, _as_spectrograms(sides, first.name, shape), examiner)
        elif is_image(first) and encoder is None:
            yield _grid("generated images", first.name, sides, examiner)
        else:
            yield _means([v.name for v in variables], encoder, sides, examiner)


def _grid(description: str, name: str, sides: list[_Samples], examiner: Examiner) -> _Block:
    plan = plan_sheet(sides[-1], examiner, name)
    assert plan is not None  # every player has generated this image
    plan = plan if plan.style is not None else replace(plan, lines=min(plan.lines, 2))
    sheets = [on_white(plan.pixels(side, examiner)) for side in sides]
    inches = min(4.7 * sheets[-1].shape[0] / sheets[-1].shape[1], 1.0 * len(plan.players) * plan.lines)
    return _Block(name, description, plan.players, sheets, max(inches, 0.2 * len(plan.players)), GREY)


def _as_spectrograms(sides: list[_Samples], name: str, shape: tuple[int, int]) -> list[_Samples]:
    """Returns the batches with the flat features `name` as images from 0 to 1, with the lowest band at the bottom."""
    low, high = _colour_range(batch[name] for side in sides for batch in side.values() if batch)

    def converted(batch: Batch) -> Batch:
        space = Space(tuple(Variable(name, "real", shape) if v.name == name else v for v in batch.space))
        return space.batch({**batch.arrays, name: (batch[name].reshape(-1, *shape)[:, ::-1] - low) / (high - low or 1)})

    return [{player: converted(batch) if batch else None for player, batch in side.items()} for side in sides]


def _means(names: list[str], encoder: str | None, sides: list[_Samples], examiner: Examiner) -> _Block:
    """Returns a heat map with a column for each number, and with a line for each class of each player."""
    final, label = [batch for batch in sides[-1].values() if batch], examiner.label
    total = max((b.space[label].categories or 1 for b in final if label is not None and label in b.space), default=1)
    count, width = min(total, _MOST_CLASSES), final[0].matrix(names).shape[1]

    def strip(batch: Batch | None) -> Array:
        means = np.full((count + 1, width), np.nan)  # the last line separates the players
        if batch:
            values = batch.matrix(names)
            for c in range(count):
                rows = values[batch[label] == c] if label is not None and label in batch.space else values
                means[c] = rows.mean(axis=0) if len(rows) >= _FEWEST_ROWS else np.nan
        return means

    maps = [np.concatenate([strip(batch) for batch in side.values()]) for side in sides]
    low, high = _colour_range(maps)
    what = "generated values" if encoder is None else f"generated features of {encoder:.50}"
    if width > 1:
        what = f"{width:,} {what}"
    units = [final[0].space[name].units for name in names]
    if any(one is not None and (one.mean, one.deviation) != (0, 1) for one in units):
        what += " (standardised)"
    description = f"means of {what}{', one line per class' if count > 1 else ''}; blank below {_FEWEST_ROWS} rows"
    inches = len(final) * min(0.7, max(0.3, 0.06 * (count + 1)))
    style = {"aspect": "auto", "vmin": low, "vmax": high}
    return _Block(first_names(names, 4), description, tuple(sides[-1]), maps, inches, style)


def _colour_range(arrays: Iterable[NDArray[Any]]) -> tuple[float, float]:
    """Returns the limits of a colour scale that covers each array, except for 1 % of outliers at either end."""
    known = (values[np.isfinite(values)] for values in arrays)
    limits = [np.percentile(values, [1, 99]) for values in known if values.size]
    if not limits:
        return 0.0, 1.0
    return float(np.min(limits)), float(np.max(limits))
