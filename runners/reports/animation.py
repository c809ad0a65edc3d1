"""An animation of what the players generate during a run."""

import io
from collections.abc import Iterator

from PIL import Image, ImageDraw, ImageFont

from ...topology._support.values.mappings import by_position
from ..answers.pictures import COLOURS
from ..experiments.files.overwriting import replacing_own
from ..runs.run import Run, as_run
from ..runs.samples import read_story
from ..storage.atomic import write_whole
from ..storage.paths import RunPath, run_path
from ..storage.stored import Stored
from .layout import drawing_of

_WIDTH, _HEIGHT, _HEAD, _MARGIN = 900, 600, 56, 16
"""The width and height of an animation frame, the height of its heading, and the margin of the graph, in pixels."""

_FIRST, _STEP, _LAST = 1500, 400, 3000
"""The durations of the first frame, of each frame in between, and of the last frame, in milliseconds."""

_SHORTEST = 4000
"""The duration to which the frames in between are stretched if they are few. None lasts longer than the first."""

_INK, _QUIET = "#1a1a1a", "#c8ccd0"

_LONGEST_LABEL = 16
"""The largest number of characters of a player's name in an animation."""


class NoStoryError(ValueError):
    """The run stored no samples over time, so it cannot be animated.

    Unlike with `RunDirectoryError`, the run directory is valid and complete.
    """


def animate(run: Stored, out: RunPath | str | None = None) -> RunPath:
    """Writes an animation of the graph. The animation shows which classes each player generates during a run.

    Arguments:
        run: a run directory, its URL, or a `Run`.
        out: the `.gif` or `.webp` file to write. The default is `story.gif` in the run directory.

    Returns:
        The path of the file that was written.

    Raises:
        RunDirectoryError: `run` is not a run directory.
        NoStoryError: the players generate neither images nor classes, or there are more than 60 players.
        ValueError: `out` has another suffix, or exists and is no earlier animation.
    """
    view = as_run(run, 2)
    out = view.path / "story.gif" if out is None else run_path(out)
    kind = out.suffix.lower().removeprefix(".")
    if kind not in ("gif", "webp"):
        raise ValueError(f"the animation file is {out.name}, expected a name that ends in .gif or .webp")
    frames = list(_frames(view))
    if not frames:
        raise NoStoryError(
            f"{view.path} cannot be animated: expected at most 60 players that generate images or classes"
        )
    step = min(_FIRST, max(_STEP, _SHORTEST // max(len(frames) - 2, 1)))
    times = [_FIRST, *[step] * (len(frames) - 2), _LAST][-len(frames) :]
    buffer = io.BytesIO()
    frames[0].save(buffer, kind.upper(), save_all=True, append_images=frames[1:], duration=times, loop=0)
    with replacing_own("animation", [out], view.path, own=["story.gif"]):
        write_whole(out, buffer.getvalue())
    return out


def _frames(view: Run) -> Iterator[Image.Image]:
    """Yields a frame of the animation for each time at which samples were stored."""
    sheets, plan = read_story(view.folder), drawing_of(view)
    if not sheets or plan is None:
        return
    order = by_position(sheets[0].players)
    titles = view._titles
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
            name = plan.names[k]
            line = order[name]
            cell = cells.crop((0, line * high, wide, (line + 1) * high))
            x, y = round(places[k][0] - size[0] / 2), round(places[k][1] - size[1] / 2)
            frame = (x - 4, y - 4, x + size[0] + 3, y + size[1] + 3)
            draw.rounded_rectangle(frame, 5, "white", _INK, 1)
            picture.paste(cell.resize(size, Image.Resampling.NEAREST if scale >= 1 else Image.Resampling.BOX), (x, y))
            draw.text((places[k][0], frame[3] + 8), titles.get(name, name)[:_LONGEST_LABEL], _INK, small, anchor="mm")
        moment = "before the first move" if sheet.time == 0 else f"after {view.clock.count(float(f'{sheet.time:.3g}'))}"
        draw.text((_MARGIN, 12), f"{sheet.shows.capitalize()}, {moment}", _INK, large)
        done = _WIDTH * (sheet.time / end if end else 1)
        draw.rectangle((0, _HEIGHT - 4, done, _HEIGHT), COLOURS[0])
        yield picture
