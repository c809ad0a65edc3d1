from .plots.samples import draw_sheets as draw_sheets
