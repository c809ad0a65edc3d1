from .live import WatchError as WatchError
from .live import watch_app as watch_app
from .plots.samples import draw_sheets as draw_sheets
from .run_page import render_report as render_report
