"""The story of a run as an animated picture: what each player of the graph generates, moment by moment."""

import io
from collections.abc import Iterator

from PIL import Image, ImageDraw, ImageFont

from ..runs.run import Run, read_run
from ..runs.samples import read_story
from ..storage.paths import RunPath, run_path, write_whole
from .layout import draw_plan

_WIDTH, _HEIGHT, _HEAD, _MARGIN = 900, 600, 56, 16
"""Of the picture, of the line above the graph, and around the graph, in pixels."""

_FIRST, _STEP, _LAST = 1500, 400, 3000
"""Milliseconds that the first moment is shown, each of the others, and the last."""

_INK, _QUIET = "#1a1a1a", "#c8ccd0"
_LONGEST = 16
"""Letters of a name."""


class NoStoryError(ValueError):
    """A run of which no story was kept.

    Not `RunDirectoryError`: the directory is that of a run, and whole.
    """


def animate(run: RunPath | str | Run, out: RunPath | str | None = None) -> RunPath:
    """Writes the story of a run as a moving picture: what each player of the graph generates, moment by moment.

    Arguments:
        run: a run directory, its URL, or what was read from it.
        out: the file, `.gif` or `.webp`; `story.gif` in the directory if None.

    Returns:
        The file.

    Raises:
        RunDirectoryError: `run` is no run directory.
        NoStoryError: the run has no story: its players generate neither images nor classes, or are more than 60.
        ValueError: another kind of file.
    """
    view = read_run(run, 2) if isinstance(run, str | RunPath) else run
    out = view.path / "story.gif" if out is None else run_path(out)
    kind = out.suffix.lower().removeprefix(".")
    if kind not in ("gif", "webp"):
        raise ValueError(f"the picture is {out.name}, expected a name that ends in .gif or .webp")
    frames = list(_frames(view))
    if not frames:
        raise NoStoryError(
            f"{view.path} has no story to show: that takes at most 60 players that generate images or classes"
        )
    times = [_FIRST, *[_STEP] * (len(frames) - 2), _LAST][-len(frames) :]
    buffer = io.BytesIO()
    frames[0].save(buffer, kind.upper(), save_all=True, append_images=frames[1:], duration=times, loop=0)
    write_whole(out, buffer.getvalue())
    return out


def _frames(view: Run) -> Iterator[Image.Image]:
    """A picture of the graph for each moment of the story."""
    sheets, plan = read_story(view.folder), draw_plan(view)
    if not sheets or plan is None:
        return
    order = {name: k for k, name in enumerate(sheets[0].players)}
    drawn = [k for k, name in enumerate(plan.names) if name in order]
    first = Image.open(io.BytesIO(sheets[0].png))
    wide, high = first.width, first.height // len(order)
    # The samples cover a fifth of the picture. They are enlarged by whole factors, so that pixels stay sharp.
    room = (_WIDTH * (_HEIGHT - _HEAD) / max(len(drawn), 1) / 5) ** 0.5
    scale = max(0.25, room / (wide * high) ** 0.5)
    scale = round(scale) if scale >= 1 else scale
    size = round(wide * scale), round(high * scale)
    left, top = _MARGIN + size[0] / 2, _HEAD + size[1] / 2
    across, down = _WIDTH - 2 * left, _HEIGHT - top - size[1] / 2 - _MARGIN - 14
    places = [(left + x * across, top + y * down) for x, y in zip(plan.x, plan.y, strict=True)]
    large, small = ImageFont.load_default(22), ImageFont.load_default(13)
    end = sheets[-1].time
    for sheet in sheets:
        picture = Image.new("RGB", (_WIDTH, _HEIGHT), "white")
        draw = ImageDraw.Draw(picture)
        for i, j, alpha in plan.edges:
            draw.line([places[i], places[j]], _QUIET, width=1 + round(4 * alpha))
        cells = Image.open(io.BytesIO(sheet.png)).convert("RGB")
        for k in drawn:
            line = order[plan.names[k]]
            cell = cells.crop((0, line * high, wide, (line + 1) * high))
            x, y = round(places[k][0] - size[0] / 2), round(places[k][1] - size[1] / 2)
            frame = (x - 4, y - 4, x + size[0] + 3, y + size[1] + 3)
            draw.rounded_rectangle(frame, 5, "white", _INK, 1)
            picture.paste(cell.resize(size, Image.Resampling.NEAREST if scale >= 1 else Image.Resampling.BOX), (x, y))
            draw.text((places[k][0], frame[3] + 8), plan.names[k][:_LONGEST], _INK, small, anchor="mm")
        moment = "before listening" if sheet.time == 0 else f"after {sheet.time:.3g} moves"
        draw.text((_MARGIN, 12), f"What each player generates {moment}", _INK, large)
        done = _WIDTH * (sheet.time / end if end else 1)
        draw.rectangle((0, _HEIGHT - 4, done, _HEIGHT), "#0072B2")
        yield picture
