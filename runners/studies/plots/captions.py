"""The notes below a figure, and the caption that repeats them."""

from collections.abc import Sequence

from ...evaluation.pictures import Picture
from ..columns.notes import column_notes
from ..columns.titles import reference_of
from ..definition.study_file import FigureSection
from ..results import Study, successful_trials
from .labels import Labels
from .layout import can_wrap
from .trials import shown_trials


def describe(figure: Picture, found: Study, section: FigureSection, shows: str, notes: Sequence[str]) -> None:
    """Writes notes below a finished figure, and sets its caption as the label of its panels.

    `shows` describes what the markers represent.
    """
    trials, notes = successful_trials(found), list(filter(None, notes))
    notes += column_notes([section.x, *section.y], shown_trials(found, section))
    if failed := len(found.table) - len(trials):
        notes.append(f"{failed} of the study's {len(found.table)} trials failed, and no failed trial is shown")
    if notes:
        figure.supxlabel("\n".join(notes), fontsize=8, color="0.35", wrap=all(map(can_wrap, notes)))
    figure.shows = shows
    figure.set_label("; ".join(notes))
    for panel in figure.panels:
        panel.set_label(caption_of(section, figure, reference_of(trials)))


def remove_notes(figure: Picture) -> None:
    """Removes the notes below a figure. Its caption keeps them."""
    figure.supxlabel("", in_layout=False)


def caption_of(section: FigureSection, figure: Picture | None = None, reference: str = "equilibrium") -> str:
    """Returns the caption of a figure.

    If the drawn `figure` is given, the caption also explains the markers and the confidence intervals.
    """
    labels = Labels(section.labels, reference=reference)
    shown, over = labels.shared(section.y)[0], labels.axis(section.x or "time")
    by = labels.axis(section.by) if section.by else ""
    if figure is not None:  # the drawn labels have the units of the trials' clocks
        panel = (figure.panels or figure.axes)[0]
        shown, over = panel.get_ylabel(), panel.get_xlabel()
        if section.kind == "map":
            shown, over = labels.axis(section.y[1]), f"{over} and {shown}"
        elif legend := panel.get_legend():
            by = legend.get_title().get_text()
    title = " ".join((section.title.strip() or f"{shown} against {over}{f', by {by}' if by else ''}").split())
    details = "; ".join(filter(None, [figure.shows, str(figure.get_label())])) if figure is not None else ""
    first = title[0].upper() if title[0].isascii() else title[0]  # Greek symbols keep their case
    return f"{first}{title[1:]}{f': {details}' if details else ''}."
