"""Grids of the images that players generate."""

import io

import numpy as np
from PIL import Image

from ....games.game import titles_of
from ....topology._support.phrases import counted
from ...answers.pictures import Panels, Picture, bare_picture, panels_in, plain_texts, show_image
from ...evaluation.outcome import Outcome
from ...runs.record_tables.records import evenly_spaced
from ...runs.run import Run, as_run
from ...runs.samples import MOST_SHOWN, plan_sheet, read_sheets
from ...storage.stored import Stored
from .modalities import GREY, SIDE_INCHES, Sides, draw_modalities, has_modalities, on_white

_MOST_SHEETS = 6


@plain_texts
def draw_samples(outcome: Outcome | Stored, *, ax: Panels | None = None) -> Picture | None:
    """Draws images that the players generate before the first move and after the last, ordered by class.

    The difference between the two panels reflects all training, both on the players' own data and on messages. To
    isolate the effect of the messages, set `alpha.self_weight=1` in a second run of the same length, and compare the
    two runs. The first panel is left out if the outcome has no samples from the start, as after resuming.

    For a `Run` or its directory, the stored sample sheets are drawn instead, from the first to the last.

    With several modalities, each variable gets a block with the players that generate it. Images and log-mel
    spectrograms are drawn as samples, and other features as class means. If the rows have a second categorical
    variable, such as a style, each of its values gets a line of images. The result is None for a plain table, for
    texts, and for exponential families over vectors.

    With `ax`, the samples are drawn on the given axes, and nothing is returned. One axes shows the end of the run, and
    two show its start and its end. Several modalities need two axes for each block.
    """
    if not isinstance(outcome, Outcome):
        return _sheets(as_run(outcome), ax)
    if not outcome.after:  # as for a game of arrays, whose millions of players must not be listed
        return None
    sides = _sides(outcome, len(panels_in(ax)))
    if has_modalities(outcome):
        return draw_modalities(outcome, sides, ax)
    plan = plan_sheet({p.player: outcome.after.get(p.player) for p in outcome.players}, outcome.examiner)
    if plan is None:
        return None
    titles = titles_of(outcome.graph)
    names = [titles.get(str(player), str(player)) for player in plan.players]
    size = SIDE_INCHES * len(sides), 0.55 + 0.52 * len(names) * plan.lines
    figure, panels = bare_picture(size, len(sides), ax=ax)
    for panel, (title, batches) in zip(panels, sides.items(), strict=True):
        show_image(panel, on_white(plan.pixels(batches, outcome.examiner)), names, title, **GREY)
    is_cut = len(names) == MOST_SHOWN < len(outcome.players)
    panels[0].set_ylabel(f"{MOST_SHOWN} of {len(outcome.players):,} players" if is_cut else "player", fontsize=9)
    return figure


def _sides(outcome: Outcome, given_axes: int) -> Sides:
    """Returns the samples that are drawn side by side. Axes that the caller gave keep their meaning in every run."""
    moves = counted(round(outcome.last.moves or outcome.last.time), "move")
    end = {f"at the end, after {moves} of training per player": outcome.after}
    if given_axes == 1:
        return end
    if any(outcome.before.values()):
        return {"at the start, before the first move": outcome.before, **end}
    if given_axes:
        return {"no samples from the start": {}, **end}
    return end


def _sheets(run: Run, ax: Panels | None) -> Picture | None:
    """Draws evenly spaced sample sheets of a run side by side, or returns None if it has stored none."""
    sheets = read_sheets(run.folder)
    if not sheets:
        return None
    most = len(panels_in(ax)) or _MOST_SHEETS
    kept = [len(sheets) - 1] if most == 1 else list(evenly_spaced(len(sheets), most))
    images = [np.asarray(Image.open(io.BytesIO(sheets[k].png)).convert("RGB")) for k in kept]
    height = max(3.4, 0.25 * len(sheets[0].players))
    width = height * images[0].shape[1] / images[0].shape[0]
    figure, panels = bare_picture((len(kept) * width + 0.4, height + 0.4), len(kept), ax=ax)
    for panel, k, image in zip(panels, kept, images, strict=True):
        title = run.clock.count(sheets[k].time)
        show_image(panel, image, sheets[k].players if k == kept[0] else (), title)
    return figure
